"""Run each job as soon as it is enqueued."""

# ruff: noqa: SLF001 - the distributions are released together
from __future__ import annotations

import asyncio
import contextlib
import weakref
from typing import TYPE_CHECKING, Any

from alkstore_core import Store
from alkstore_core.testing_support import JoinedStore, RunMode
from alkstore_core.worker import App
from alkstore_mem.testing._commits import after_commit, watch_commits
from alkstore_mem.testing._drain_app import DRAINING
from alkstore_mem.testing._eager_drain import EagerDrain, Scope

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Generator


def eager(app: App) -> Eager:
    """Return a context manager in which each enqueue runs its job before it returns.

    The jobs that this job enqueues run too, as in `drain`. An exception makes its job dead,
    without a retry, and is raised to the caller. Delayed jobs and jobs from before the block stay
    pending. A job that is enqueued in a transaction runs after the commit.

    Use it with `with` or `async with`. It applies to all threads.

    Raises:
        TypeError: `app` is not an App.

    """
    if not isinstance(app, App):
        raise TypeError(f"eager takes an App, not {app!r}")
    return Eager(app)


class Eager(RunMode):
    """The context manager that `eager` returns."""

    def __init__(self, app: App) -> None:
        watch_commits()
        self._app = app
        self._scope = Scope()
        self._locks: weakref.WeakKeyDictionary[object, asyncio.Lock] = weakref.WeakKeyDictionary()
        self._runs_at_exit = False

    def __enter__(self) -> None:
        self._scope, self._runs_at_exit = Scope(), False
        self._app._modes.append(self)

    def __exit__(self, kind: object, *_: object) -> None:
        try:
            if self._runs_at_exit and kind is None:
                self._run_sync()
        finally:
            self._app._modes.remove(self)

    async def __aenter__(self) -> None:
        self.__enter__()

    async def __aexit__(self, kind: object, *_: object) -> None:
        try:
            if self._runs_at_exit and kind is None:
                await self._run()
        finally:
            self._app._modes.remove(self)

    @contextlib.contextmanager
    def writing_sync(self, source: Any, target: object, refs: list[str]) -> Generator[None]:
        """Run the jobs that a synchronous caller writes in the block."""
        self._scope.refs.update(refs)
        yield
        self._scope.refs.update(refs)
        if self._app in DRAINING.get():
            return
        if _is_visible(target) or isinstance(source.open_sync(), JoinedStore):
            self._run_sync()
        else:
            self._defer(target)

    @contextlib.asynccontextmanager
    async def writing(self, source: Any, target: object, refs: list[str]) -> AsyncGenerator[None]:
        """Run the jobs that an async caller writes in the block."""
        self._scope.refs.update(refs)
        is_nested = self._app in DRAINING.get()
        now = not is_nested and (
            _is_visible(target) or isinstance(await source.open(), JoinedStore)
        )
        async with self._lock() if now else contextlib.nullcontext():
            yield
            self._scope.refs.update(refs)
            if now:
                await EagerDrain(self._app, self._scope).awaited(None)
            elif not is_nested:
                self._defer(target)

    def before_result_sync(self, store: Store) -> None:
        """Run a job that nothing else would run while the caller waits for it."""
        if self._would_hang(store):
            self._run_sync()

    async def before_result(self, store: Store) -> None:
        """Call `before_result_sync` from async code."""
        if self._would_hang(store):
            await self._run()

    def _would_hang(self, store: Store) -> bool:
        # On the application's connection, a drain runs no other job while one waits.
        return isinstance(store, JoinedStore) if self._app in DRAINING.get() else self._runs_at_exit

    def _defer(self, handle: object) -> None:
        if not after_commit(handle, self._run_sync, self._run):
            self._runs_at_exit = True

    def _run_sync(self) -> None:
        EagerDrain(self._app, self._scope).blocking(None)

    async def _run(self) -> None:
        async with contextlib.nullcontext() if self._app in DRAINING.get() else self._lock():
            await EagerDrain(self._app, self._scope).awaited(None)

    def _lock(self) -> asyncio.Lock:
        """Return the lock that keeps concurrent callers from running each other's jobs."""
        return self._locks.setdefault(asyncio.get_running_loop(), asyncio.Lock())


def _is_visible(target: object) -> bool:
    """Return whether a write to a store or a transaction handle needs no later commit."""
    return isinstance(target, Store) or not getattr(target, "in_transaction", True)
