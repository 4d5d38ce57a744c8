"""The interface between a task function and the worker that runs it."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Coroutine
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, Generic, Literal, NamedTuple, NoReturn, TypeAlias, TypeVar

if TYPE_CHECKING:
    import functools
    import weakref
    from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
    from contextlib import AbstractContextManager

    from alkstore_core._attempts.decision import RetryPolicy
    from alkstore_core._state.flows.counting import ChildCounts
    from alkstore_core._store.basis import Basis
    from alkstore_core._store.store import Store
    from alkstore_core.support.job_calls import Calls
    from alkstore_core.values import Job

R_co = TypeVar("R_co", covariant=True)
Work: TypeAlias = Coroutine[Any, Any, R_co]
When: TypeAlias = float | str | timedelta | datetime
"""A duration, or a point in time."""


class Child(Generic[R_co]):
    """The base class of `Call`: a task call that a workflow can run as a child job."""

    __slots__ = ()


class StepOptions(NamedTuple):
    """The options of `CurrentJob.using`, with durations in seconds. `None` keeps the default."""

    timeout: float | None = None
    max_attempts: int | None = None
    backoff: int | None = None


class TransactionCall(NamedTuple):
    """The arguments of `CurrentJob.transaction` that follow its name."""

    factory: Callable[[], Any]
    function: Callable[..., Any]
    args: Sequence[Any]
    kwargs: Mapping[str, Any]
    options: StepOptions


class JobContext(ABC):
    """The state of one attempt, shared by its worker and its `CurrentJob`.

    `Checkpoints` documents the checkpoint methods. `blocks` is true for a synchronous caller, which
    drives the coroutine without an event loop.
    """

    __slots__ = (
        *("cancellation", "job", "once_names", "once_orders", "stray"),
        *("overdue", "progress", "progress_queued", "ref", "root", "sets", "shard", "store"),
        *("arguments", "function", "overdue_seen", "workflow"),
    )

    store: Store
    shard: str | None
    job: Job
    ref: str
    cancellation: Literal["requested", "seen"] | None
    """How far a cancel has got. A function that returns without having seen it still succeeds."""
    overdue: bool
    """Whether a synchronous function has timed out or lost its claim."""
    overdue_seen: bool
    """Whether the function was told so. If it returns without that, it still succeeds."""
    once_names: dict[str, tuple[Calls, ...]]
    """The names that `once` has got in this attempt, in order, each with the steps around it."""
    once_orders: Any
    """The `OnceOrders` that inserts the markers of `once`, if they may depend on a set."""
    progress: tuple[float, str | None] | None
    progress_queued: bool
    root: Any
    """The asyncio task or thread of the function, while that is running."""
    stray: str | None
    """The first thing that the function has done outside checkpoints which a wait would repeat."""
    sets: Any
    """The `SetArguments` or `SavedSets` that each checkpoint must call, or `None`."""
    successor: Any
    """The worker's `Successor`, or `None` until the function calls `continue_with`."""
    function: Callable[..., Any]
    """The application's function, which for `django.tasks` differs from that of the task."""
    arguments: object
    """The decoded arguments with which the task's function has been called."""
    workflow: Any
    """The worker's `Workflow`. For an `App.task`, it is `None` until the first checkpoint."""

    @property
    def cancel_seen(self) -> bool:
        """Whether a cancel has reached the task function, or has kept it from starting."""
        return self.cancellation == "seen"

    def accept_cancel(self) -> bool:
        """Mark a requested cancel as seen, and return whether there is one."""
        if self.cancellation is None:
            return False
        self.cancellation = "seen"
        return True

    @abstractmethod
    def accept_overdue(self) -> bool:
        """Return whether the function or its current step should stop, and note that it knows."""

    @property
    @abstractmethod
    def policy(self) -> RetryPolicy:
        """The policy that decides whether this attempt is retried."""

    @property
    @abstractmethod
    def task_name(self) -> str | None:
        """The name of the task, or of the `django.tasks` task that the job calls."""

    @property
    @abstractmethod
    def has_ended(self) -> bool:
        """Whether the attempt is over."""

    @abstractmethod
    def position(self) -> tuple[str | None, bool]:
        """Return the caller's step or branch, and whether it is replaying."""

    @abstractmethod
    def basis(self) -> Basis | None:
        """Return the commits that the attempt relies on, or `None` if its claim has no epoch."""

    @abstractmethod
    def stop(self, ending: Exception) -> NoReturn:
        """Stop the function, which cannot prevent that, and end the attempt with `ending`."""

    @abstractmethod
    def start_over(self) -> NoReturn:
        """Stop the function, which cannot prevent that, and run the job again in this attempt."""

    @abstractmethod
    def may_await(self) -> AbstractContextManager[None]:
        """Keep the `await` in a block from counting as `stray`."""

    @abstractmethod
    async def follow_on_own_loop(self, call: Callable[[], Awaitable[object]]) -> object:
        """Await the application's function on an event loop that the job's thread has started."""

    @abstractmethod
    def check_return(self) -> None:
        """Raise `Suspended` unless the job may succeed, now that its function has returned."""

    @abstractmethod
    def skip_checkpoints(self) -> None:
        """Let the job succeed without a replay, because an earlier run has completed it."""

    @abstractmethod
    def drop_reporter(self, method: object) -> Callable[[], None] | None:
        """Return what to call if this call of a checkpoint's method is never awaited."""

    @abstractmethod
    def declare_changes(self, names: Sequence[str]) -> None:
        """Let these checkpoints differ from the saved ones."""

    @abstractmethod
    def skip(self) -> None:
        """Let the calling branch return without a checkpoint."""

    @abstractmethod
    def progressed(self) -> None:
        """Ask the worker to store `progress`. Safe in any thread."""

    @abstractmethod
    def count_wait(self, task: str, change: int) -> None:
        """Report that a wait for a result of `task` begins (1) or ends (-1). Safe in any thread."""

    @abstractmethod
    def remember(self, part: str, make: Callable[[], object]) -> Any:
        """Return what an earlier run of this workflow saved as `part`, or else save `make()`.

        The value is written with the attempt's outcome. A job without checkpoints saves nothing.
        """

    @abstractmethod
    def sessions(self, owner: object = None) -> weakref.WeakSet[Any]:
        """Return the SQLAlchemy sessions that an asyncio task, or else the caller, has used."""

    @abstractmethod
    def step(
        self, name: str, call: functools.partial[Any], options: StepOptions, *, blocks: bool
    ) -> Work[Any]:
        """Return the saved value of a step, calling it first if there is none."""

    @abstractmethod
    def transaction(self, name: str, call: TransactionCall, *, blocks: bool) -> Work[Any]:
        """Like `step`, but save the value in the function's transaction."""

    @abstractmethod
    def fork(self, kind: Literal["map", "parallel", "race"], name: str, *args: Any) -> Work[Any]:
        """Run the branches of `map`, `parallel` or `race`, given that method's arguments."""

    @abstractmethod
    def sleep(self, name: str, duration: When, *, blocks: bool) -> Work[None]:
        """Suspend the job until a deadline."""

    @abstractmethod
    def wait_for(
        self,
        name: str,
        kind: Any,
        limit: When | None,
        signal: str | None,
        *,
        blocks: bool,
    ) -> Work[Any]:
        """Return the value of a signal, suspending the job until it arrives."""

    @abstractmethod
    def gather(
        self,
        name: str,
        calls: Iterable[Child[Any]],
        *,
        blocks: bool,
        return_exceptions: bool = False,
        kind: Literal["gather", "call"] = "gather",
    ) -> Work[list[Any]]:
        """Return the results of child jobs. `kind` is stored, and shown in errors."""

    @abstractmethod
    def batch(
        self,
        name: str,
        function: Callable[..., Any],
        args: Sequence[Any],
        *,
        check: bool,
        blocks: bool,
    ) -> Work[ChildCounts]:
        """Return the counts of the child jobs that a function yields."""

    @abstractmethod
    def receive(
        self, topic: str, kind: Any, limit: When | None, *, close: bool, blocks: bool
    ) -> Work[Any]:
        """Return a topic's next message, suspending the job until it arrives."""

    @abstractmethod
    def publish(self, name: str, value: object) -> None:
        """Store a value for clients before the job next works, waits or ends."""

    @abstractmethod
    def on_cancel(self, call: Child[Any] | None, name: object) -> None:
        """Like `publish`, for the call to enqueue if the job is cancelled."""

    @abstractmethod
    def continue_with(self, call: Child[Any]) -> None:
        """Enqueue a call if this attempt succeeds."""
