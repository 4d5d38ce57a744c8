"""The methods of `CurrentJob` that make a task a workflow."""

# ruff: noqa: ASYNC109 - `timeout` limits the job's stored wait, which outlasts the call.
from __future__ import annotations

import copy
import functools
import inspect
from typing import (
    TYPE_CHECKING,
    Any,
    Concatenate,
    Literal,
    ParamSpec,
    Self,
    TypeVar,
    TypeVarTuple,
    overload,
)

from alkstore_core._attempts.validation import check_options
from alkstore_core._tasks.running.factories import transaction_of
from alkstore_core._tasks.running.job_context import StepOptions, TransactionCall
from alkstore_core.errors import InvalidArgument
from alkstore_core.integers import check_i64
from alkstore_core.support.coroutines import run_blocking
from alkstore_core.support.durations import check_duration_text, optional_seconds, round_up
from alkstore_core.support.unawaited import must_be_awaited

if TYPE_CHECKING:
    from collections.abc import AsyncIterable, Awaitable, Callable, Iterable
    from datetime import timedelta

    from alkstore_core._state.flows.counting import ChildCounts
    from alkstore_core._tasks.running.job_context import Child, JobContext, When


P = ParamSpec("P")
R = TypeVar("R")
Ts = TypeVarTuple("Ts")


class Checkpoints:
    """The methods that save a task's progress at named points, called checkpoints.

    Each time the job runs, its function starts from the top, and a checkpoint that has already
    finished returns its saved value. A checkpoint that has to wait raises a `BaseException`, which
    ends the function until the job is resumed.
    """

    _context: JobContext | None
    _options: StepOptions = StepOptions()

    def using(
        self,
        *,
        timeout: float | timedelta | str | None = None,
        max_attempts: int | None = None,
        backoff: float | timedelta | str | None = None,
    ) -> Self:
        """Return this job with other options for `step`, `transaction` and their `_sync` forms.

        Args:
            timeout: The time limit of each attempt. An async function is cancelled, and the thread
                of a plain one is abandoned. The `_sync` forms and blocking transactions reject it.
            max_attempts: How often the function may fail. Crashes, deploys and the task's timeout
                do not count, so the function can run more often. Default: that of the job.
            backoff: The delay before the first retry, which then doubles. Default: that of the job.

        Raises:
            TypeError: `timeout` is not a duration.
            ValueError: An option is invalid.

        """
        check_options(timeout=timeout)
        seconds = self._options.backoff
        try:
            if max_attempts is not None and check_i64("max_attempts", max_attempts) < 1:
                raise ValueError(f"max_attempts must be at least 1, not {max_attempts!r}")
            if backoff is not None:
                check_duration_text("backoff", backoff)
                seconds = max(check_i64("backoff", round_up(backoff)), 0)
        except InvalidArgument as error:
            raise ValueError(str(error)) from None
        job, before = copy.copy(self), self._options
        job._options = StepOptions(  # noqa: SLF001
            optional_seconds(timeout) or before.timeout,
            max_attempts or before.max_attempts,
            seconds,
        )
        return job

    @overload
    async def step(
        self, name: str, function: Callable[P, Awaitable[R]], /, *args: P.args, **kwargs: P.kwargs
    ) -> R: ...
    @overload
    async def step(
        self, name: str, function: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs
    ) -> R: ...
    @must_be_awaited
    async def step(
        self, name: str, function: Callable[..., Any], /, *args: Any, **kwargs: Any
    ) -> Any:
        """Call a function and save its result, or return the result that an earlier run saved.

        The result is encoded according to the function's return annotation, or else its own type.
        If the function raises, the step is retried according to the task's `max_attempts`,
        `backoff` and `retry_on`. Whatever those say, it runs again if a crash or a deploy
        interrupts it before the result is saved. A synchronous function runs in a thread.

        Raises:
            TaskFailed: The last attempt failed.

        """
        if self._context is None:
            return await _resolved(function(*args, **kwargs))
        call = _bound(name, function, args, kwargs)
        return await self._context.step(name, call, self._options, blocks=False)

    def step_sync(
        self, name: str, function: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs
    ) -> R:
        """Call `step` from a plain function."""
        if self._context is None:
            return function(*args, **kwargs)
        call = _bound(name, function, args, kwargs)
        value: R = run_blocking(self._context.step(name, call, self._options, blocks=True))
        return value

    @overload
    async def transaction(
        self,
        name: str,
        factory: Callable[[], object],
        function: Callable[Concatenate[Any, P], Awaitable[R]],
        /,
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> R: ...
    @overload
    async def transaction(
        self,
        name: str,
        factory: Callable[[], object],
        function: Callable[Concatenate[Any, P], R],
        /,
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> R: ...
    @must_be_awaited
    async def transaction(
        self,
        name: str,
        factory: Callable[[], Any],
        function: Callable[..., Any],
        /,
        *args: Any,
        **kwargs: Any,
    ) -> Any:
        """Like `step`, but the function's database changes commit exactly once.

        Args:
            name: The name of the checkpoint.
            factory: Returns a context manager that begins and commits a transaction on the store's
                database, such as `engine.begin`, `Session.begin` or Django's `atomic`.
            function: Called with the transaction's session or connection, followed by `args` and
                `kwargs`. It must not commit.
            args: Positional arguments for `function`.
            kwargs: Keyword arguments for `function`.

        Raises:
            TaskFailed: The last attempt failed.

        """
        if self._context is not None:
            call = TransactionCall(factory, function, args, kwargs, self._options)
            return await self._context.transaction(name, call, blocks=False)
        if not hasattr(manager := factory(), "__aenter__"):
            return self.transaction_sync(name, lambda: manager, function, *args, **kwargs)
        async with manager as entered:
            tx = transaction_of(factory, manager, entered)
            return await _resolved(function(tx, *args, **kwargs))

    def transaction_sync(
        self,
        name: str,
        factory: Callable[[], Any],
        function: Callable[Concatenate[Any, P], R],
        /,
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> R:
        """Call `transaction` from a plain function."""
        if self._context is None:
            with (manager := factory()) as entered:
                return function(transaction_of(factory, manager, entered), *args, **kwargs)
        call = TransactionCall(factory, function, args, kwargs, self._options)
        value: R = run_blocking(self._context.transaction(name, call, blocks=True))
        return value

    @must_be_awaited
    async def sleep(self, name: str, duration: When) -> None:
        """Suspend the job for `duration` seconds, or until a timezone-aware datetime.

        The wait does not occupy a worker or use up an attempt.
        """
        await self._running("sleep", name).sleep(name, duration, blocks=False)

    def sleep_sync(self, name: str, duration: When) -> None:
        """Call `sleep` from a plain function."""
        run_blocking(self._running("sleep", name).sleep(name, duration, blocks=True))

    @overload
    async def wait_for(
        self, name: str, kind: type[R], /, timeout: When | None = None, *, signal: str | None = None
    ) -> R: ...
    @overload
    async def wait_for(
        self,
        name: str,
        kind: Any = ...,
        /,
        timeout: When | None = None,
        *,
        signal: str | None = None,
    ) -> Any: ...
    @must_be_awaited
    async def wait_for(
        self,
        name: str,
        kind: Any = Any,
        /,
        timeout: When | None = None,
        *,
        signal: str | None = None,
    ) -> Any:
        """Wait for the signal `name` from `TaskRef.signal`, and return its value as type `kind`.

        A timeout closes the signal's name. With `signal`, wait for that signal instead, and leave
        it open after a timeout, so that another checkpoint can wait for it again.

        Raises:
            TimeoutError: The signal did not arrive within `timeout`.
            CodecError: Its value does not match `kind`.

        """
        context = self._running("wait_for", name)
        return await context.wait_for(name, kind, timeout, signal, blocks=False)

    @overload
    def wait_for_sync(
        self, name: str, kind: type[R], /, timeout: When | None = None, *, signal: str | None = None
    ) -> R: ...
    @overload
    def wait_for_sync(
        self,
        name: str,
        kind: Any = ...,
        /,
        timeout: When | None = None,
        *,
        signal: str | None = None,
    ) -> Any: ...
    def wait_for_sync(
        self,
        name: str,
        kind: Any = Any,
        /,
        timeout: When | None = None,
        *,
        signal: str | None = None,
    ) -> Any:
        """Call `wait_for` from a plain function."""
        context = self._running("wait_for", name)
        return run_blocking(context.wait_for(name, kind, timeout, signal, blocks=True))

    @overload
    async def gather(
        self, name: str, calls: Iterable[Child[R]], *, return_exceptions: Literal[False] = False
    ) -> list[R]: ...
    @overload
    async def gather(
        self, name: str, calls: Iterable[Child[R]], *, return_exceptions: bool
    ) -> list[R | Exception]: ...
    @must_be_awaited
    async def gather(
        self, name: str, calls: Iterable[Child[Any]], *, return_exceptions: bool = False
    ) -> Any:
        """Enqueue calls as children, wait for all of them, and return their results in order.

        If children fail, raise the exception for the first of them in `calls`. With
        `return_exceptions`, return each failed child's exception in place of its result instead.

        Raises:
            TaskFailed: A child is dead, has expired or was deleted.
            TaskCancelled: A child was cancelled.

        """
        context = self._running("gather", name)
        return await context.gather(name, calls, blocks=False, return_exceptions=return_exceptions)

    @overload
    def gather_sync(
        self, name: str, calls: Iterable[Child[R]], *, return_exceptions: Literal[False] = False
    ) -> list[R]: ...
    @overload
    def gather_sync(
        self, name: str, calls: Iterable[Child[R]], *, return_exceptions: bool
    ) -> list[R | Exception]: ...
    def gather_sync(
        self, name: str, calls: Iterable[Child[Any]], *, return_exceptions: bool = False
    ) -> Any:
        """Call `gather` from a plain function."""
        context = self._running("gather", name)
        return run_blocking(
            context.gather(name, calls, blocks=True, return_exceptions=return_exceptions)
        )

    @must_be_awaited
    async def batch(
        self,
        name: str,
        function: Callable[
            [*Ts],
            Iterable[Child[Any]] | AsyncIterable[Child[Any]] | Awaitable[Iterable[Child[Any]]],
        ],
        /,
        *args: *Ts,
        check: bool = True,
    ) -> ChildCounts:
        """Run each call that a function yields as a child, and wait until all of them have ended.

        Unlike `gather`, it takes up to 16 million calls, and returns counts instead of results.

        Args:
            name: The name of the checkpoint.
            function: Yields or returns calls such as `task.bind(...)`. It runs as the step
                `"NAME: calls"`, so it may query a database, and it may be async. No child starts
                until it has ended.
            args: Positional arguments for `function`.
            check: Whether to raise if a child does not succeed.

        Raises:
            TaskFailed: The last attempt of `function` failed, or `check` is true and a child has
                failed or was cancelled.

        """
        context = self._running("batch", name)
        return await context.batch(name, function, args, check=check, blocks=False)

    def batch_sync(
        self,
        name: str,
        function: Callable[[*Ts], Iterable[Child[Any]]],
        /,
        *args: *Ts,
        check: bool = True,
    ) -> ChildCounts:
        """Call `batch` from a plain function."""
        context = self._running("batch", name)
        return run_blocking(context.batch(name, function, args, check=check, blocks=True))

    @must_be_awaited
    async def call(self, name: str, call: Child[R]) -> R:
        """Enqueue one call as a child job, wait for it, and return its result; see `gather`."""
        context = self._running("call", name)
        results: list[R] = await context.gather(name, [call], blocks=False, kind="call")
        return results[0]

    def call_sync(self, name: str, call: Child[R]) -> R:
        """Call `call` from a plain function."""
        context = self._running("call", name)
        results: list[R] = run_blocking(context.gather(name, [call], blocks=True, kind="call"))
        return results[0]

    def changed(self, *names: str) -> None:
        """Declare the checkpoints that a deploy has inserted, removed or given other work.

        Call it at the top of an `App.workflow`, until the jobs that began before the deploy have
        ended. Without it, those jobs are held. A checkpoint in a branch is named by its whole path,
        such as `"import/3/parse"`, and `*` matches any text.

        Raises:
            TypeError: A name is not a string.

        """
        for name in names:
            if not isinstance(name, str):
                raise TypeError(f'changed() takes names, as in changed("a", "b"), not {name!r}')
        if self._context is not None:
            self._context.declare_changes(names)

    def _running(self, method: str, name: str) -> JobContext:
        if self._context is None:
            raise RuntimeError(
                f"{method} {name!r} needs a job, but the task was called directly; enqueue it, and "
                "in a test run it with drain()"
            )
        if self._options != StepOptions():
            raise TypeError(
                f"using() applies to steps and transactions, not to {method} {name!r}; call that "
                "on the job itself"
            )
        return self._context


def _bound(name: str, function: Any, args: Any, kwargs: Any) -> functools.partial[Any]:
    if not callable(function):
        if inspect.iscoroutine(function):
            function.close()
        raise TypeError(
            f"step {name!r} got a {type(function).__name__}; pass the function and its arguments, "
            "as in step(name, function, x), instead of calling it"
        )
    return functools.partial(function, *args, **kwargs)


async def _resolved(value: Any) -> Any:
    return await value if inspect.isawaitable(value) else value
