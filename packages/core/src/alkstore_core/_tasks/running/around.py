"""Call a task's function inside the context managers of `around`."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from typing import TYPE_CHECKING, Any, TypeAlias

from alkstore_core._tasks.running.context import CurrentJob, current_job
from alkstore_core.support.job_calls import keep_log_context
from alkstore_core.support.native_threads import adopt_locals, runs_here
from alkstore_core.support.sentry_scopes import adopt_scopes

if TYPE_CHECKING:
    from collections.abc import Awaitable, Sequence


Around: TypeAlias = Callable[
    [CurrentJob], AbstractContextManager[object] | AbstractAsyncContextManager[object]
]


async def call_async(around: Sequence[Around], call: Callable[[], Awaitable[object]]) -> object:
    """Enter each context manager in the calling asyncio task, and await the call."""
    # The `bool` tells type checkers that the stack may suppress the call's exception.
    stack: contextlib.AsyncExitStack[bool] = contextlib.AsyncExitStack()
    async with stack:
        try:
            for function in around:
                manager = _manager(function)
                if hasattr(manager, "__aenter__"):
                    await stack.enter_async_context(manager)
                else:
                    stack.enter_context(manager)
            adopt_scopes()
            return await call()
        finally:
            keep_log_context()
    return None


def call_plain(
    around: Sequence[Around], call: Callable[[], object], loop: asyncio.AbstractEventLoop
) -> object:
    """Call a synchronous function inside the `around` context managers.

    A synchronous manager is entered in the calling thread. A manager that supports only `async
    with` is entered on the event loop `loop`.
    """
    try:
        if not around:
            adopt_scopes()
            return call()
        return _call_in_first(around, call, loop)
    finally:
        keep_log_context()


def _call_in_first(
    around: Sequence[Around], call: Callable[[], object], loop: asyncio.AbstractEventLoop
) -> object:
    manager = _manager(around[0])
    value: object = None
    if hasattr(manager, "__enter__"):
        with manager:
            value = call_plain(around[1:], call, loop)
    else:
        if runs_here(loop):
            raise TypeError(
                f"around function {around[0]!r} returned an async context manager, which cannot "
                "wrap a plain function on a blocking joined connection"
            )
        with _OnLoop(manager, loop) as context:
            value = context.run(call_plain, around[1:], call, loop)
    return value


def _manager(function: Around) -> Any:
    manager = function(current_job())
    if not (hasattr(manager, "__enter__") or hasattr(manager, "__aenter__")):
        raise TypeError(f"around function {function!r} returned {manager!r}, not a context manager")
    return manager


class _OnLoop:
    """Lets a thread use an async context manager, by holding it open in one asyncio task.

    `__enter__` returns a copy of that task's context, with any variables that the manager has set.
    """

    def __init__(self, manager: Any, loop: asyncio.AbstractEventLoop) -> None:
        self._manager = manager
        self._loop = loop
        self._entered: Future[contextvars.Context] = Future()
        self._ended: Future[tuple[Any, ...]] = Future()
        self._exited: Future[Any] = Future()

    def __enter__(self) -> contextvars.Context:
        self._holding = asyncio.run_coroutine_threadsafe(self._hold(), self._loop)
        context = self._entered.result()
        context.run(adopt_locals)
        return context

    def __exit__(self, *exc_info: object) -> Any:
        if not self._ended.cancelled():
            self._ended.set_result(exc_info)
        return self._exited.result()

    async def _hold(self) -> None:
        try:
            adopt_locals()
            await self._manager.__aenter__()
            self._entered.set_result(contextvars.copy_context())
            try:
                exc_info = await asyncio.wrap_future(self._ended)
            except asyncio.CancelledError as error:
                await self._manager.__aexit__(type(error), error, error.__traceback__)
                raise
            self._exited.set_result(await self._manager.__aexit__(*exc_info))
        except BaseException as error:  # noqa: BLE001 - the thread raises it.
            (self._exited if self._entered.done() else self._entered).set_exception(error)
