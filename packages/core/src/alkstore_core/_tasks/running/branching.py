"""The methods of `CurrentJob` that run branches of a workflow."""

from __future__ import annotations

import asyncio
import functools
import inspect
from collections.abc import AsyncIterable, Awaitable, Callable, Iterable
from typing import Any, Literal, TypeAlias, TypeVar, overload

from alkstore_core._attempts.validation import check_flag, check_options
from alkstore_core._tasks.running.checkpoints import Checkpoints
from alkstore_core.support.spawning import start_task

A = TypeVar("A")
B = TypeVar("B")
C = TypeVar("C")
D = TypeVar("D")
R = TypeVar("R")
Branch: TypeAlias = Callable[[], Awaitable[R]]
Items: TypeAlias = Iterable[A] | AsyncIterable[A]


class Branching(Checkpoints):
    """The methods that run functions side by side. Each function is a sequential workflow.

    The names of its checkpoints are local to it. Every run of the job calls it again, so it keeps
    its work in steps.
    """

    def skip(self) -> None:
        """Declare that the calling branch has had no effect, and may return without a checkpoint.

        Otherwise an `App.workflow` is held there, because every replay would repeat what the branch
        may have done. Outside a branch, this does nothing.
        """
        if self._context is not None:
            self._context.skip()

    @overload
    async def map(
        self,
        name: str,
        function: Callable[[A], Awaitable[R]],
        items: Items[A],
        *,
        concurrency: int | None = 10,
        return_exceptions: Literal[False] = False,
    ) -> list[R]: ...
    @overload
    async def map(
        self,
        name: str,
        function: Callable[[A], Awaitable[R]],
        items: Items[A],
        *,
        concurrency: int | None = 10,
        return_exceptions: bool,
    ) -> list[R | Exception]: ...
    @overload
    async def map(
        self,
        name: str,
        function: Callable[[A], R],
        items: Items[A],
        *,
        concurrency: int | None = 10,
        return_exceptions: Literal[False] = False,
    ) -> list[R]: ...
    @overload
    async def map(
        self,
        name: str,
        function: Callable[[A], R],
        items: Items[A],
        *,
        concurrency: int | None = 10,
        return_exceptions: bool,
    ) -> list[R | Exception]: ...
    async def map(
        self,
        name: str,
        function: Callable[[Any], Any],
        items: Items[Any],
        *,
        concurrency: int | None = 10,
        return_exceptions: bool = False,
    ) -> Any:
        """Run `function(item)` as a branch for each item, and return the results in item order.

        Every branch finishes, even if others fail. The first failure by position is then raised.

        Args:
            name: The name of the checkpoint.
            function: Called with one item.
            items: A list of values that can be saved. Every run must pass the same ones.
            concurrency: The most unfinished branches, including those that wait. `None` removes
                the limit.
            return_exceptions: Return each failed branch's exception in place of its result.

        """
        _check_functions("map", name, [function])
        check_flag("return_exceptions", return_exceptions)
        if concurrency is not None:
            check_options(concurrency=concurrency)
        if self._context is None:
            listed = [each async for each in items] if isinstance(items, AsyncIterable) else items
            calls = [functools.partial(function, item) for item in listed]
            return await _call_directly(calls, concurrency, return_exceptions)
        context = self._running("map", name)
        return await context.fork("map", name, function, items, concurrency, return_exceptions)

    @overload
    async def parallel(
        self, name: str, a: Branch[A], b: Branch[B], /, *, return_exceptions: Literal[False] = False
    ) -> tuple[A, B]: ...
    @overload
    async def parallel(
        self, name: str, a: Branch[A], b: Branch[B], /, *, return_exceptions: bool
    ) -> tuple[A | Exception, B | Exception]: ...
    @overload
    async def parallel(
        self,
        name: str,
        a: Branch[A],
        b: Branch[B],
        c: Branch[C],
        /,
        *,
        return_exceptions: Literal[False] = False,
    ) -> tuple[A, B, C]: ...
    @overload
    async def parallel(
        self, name: str, a: Branch[A], b: Branch[B], c: Branch[C], /, *, return_exceptions: bool
    ) -> tuple[A | Exception, B | Exception, C | Exception]: ...
    @overload
    async def parallel(
        self,
        name: str,
        a: Branch[A],
        b: Branch[B],
        c: Branch[C],
        d: Branch[D],
        /,
        *,
        return_exceptions: Literal[False] = False,
    ) -> tuple[A, B, C, D]: ...
    @overload
    async def parallel(
        self,
        name: str,
        a: Branch[A],
        b: Branch[B],
        c: Branch[C],
        d: Branch[D],
        /,
        *,
        return_exceptions: bool,
    ) -> tuple[A | Exception, B | Exception, C | Exception, D | Exception]: ...
    @overload
    async def parallel(
        self, name: str, /, *functions: Branch[R], return_exceptions: Literal[False] = False
    ) -> tuple[R, ...]: ...
    @overload
    async def parallel(
        self, name: str, /, *functions: Callable[[], Any], return_exceptions: bool = False
    ) -> tuple[Any, ...]: ...
    async def parallel(
        self, name: str, /, *functions: Callable[[], Any], return_exceptions: bool = False
    ) -> Any:
        """Run each function as a branch, and return their results in order; see `map`.

        Every run must pass the same functions in the same order.
        """
        _check_functions("parallel", name, functions)
        check_flag("return_exceptions", return_exceptions)
        if self._context is None:
            return tuple(await _call_directly(functions, None, return_exceptions))
        context = self._running("parallel", name)
        return await context.fork("parallel", name, functions, return_exceptions)

    @overload
    async def race(self, name: str, /, **functions: Branch[R]) -> tuple[str, R]: ...
    @overload
    async def race(self, name: str, /, **functions: Callable[[], Any]) -> tuple[str, Any]: ...
    async def race(self, name: str, /, **functions: Callable[[], Any]) -> Any:
        """Run each function as a branch, and return the keyword and result of the first to end.

        If that branch raises, so does this method. Each other branch finishes its running step and
        stops at its next checkpoint, before this method returns. A `map` in it first finishes its
        started items, up to their next wait. Its children keep running, as does the thread of a
        step that has timed out.
        """
        _check_functions("race", name, functions.values())
        if not functions:
            raise TypeError(f"race {name!r} needs branches, as in race(name, paid=pay, late=wait)")
        return await self._running("race", name).fork("race", name, functions)


def _check_functions(kind: str, name: str, functions: Iterable[object]) -> None:
    wrong = [each for each in functions if not callable(each)]
    for each in filter(inspect.iscoroutine, wrong):
        each.close()
    if wrong:
        raise TypeError(
            f"{kind} {name!r} got a {type(wrong[0]).__name__}; pass a function without calling it, "
            "or a lambda such as `lambda: job.step(...)`"
        )


async def _call_directly(
    functions: Iterable[Callable[[], Any]], limit: int | None, return_exceptions: bool
) -> list[Any]:
    """Run the branches of a task that is called without a job."""
    calls = list(functions)
    slots = asyncio.Semaphore(limit or len(calls))

    async def run(function: Callable[[], Any]) -> Any:
        async with slots:
            value = function()
            return await value if inspect.isawaitable(value) else value

    tasks = [start_task(run(each)) for each in calls]
    outcomes = await asyncio.gather(*tasks, return_exceptions=True)
    return outcomes if return_exceptions else [task.result() for task in tasks]
