"""The interface between a task function and the worker that runs it."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, Generic, Literal, TypeVar

if TYPE_CHECKING:
    import functools
    from collections.abc import Callable, Iterable, Mapping, Sequence
    from datetime import datetime, timedelta

    from alkstore_core.store import Store
    from alkstore_core.values import Job

R_co = TypeVar("R_co", covariant=True)


class Child(Generic[R_co]):
    """The base class of `Call`: a task call that a workflow can run as a child job."""

    __slots__ = ()


class JobContext(ABC):
    """The state of one attempt, shared by its worker and its `CurrentJob`.

    `Checkpoints` documents the checkpoint methods. `blocks` is true for a synchronous caller, which
    drives the coroutine without an event loop.
    """

    __slots__ = (
        *("cancel_requested", "cancel_seen", "job", "overdue"),
        *("progress", "progress_queued", "ref", "shard", "store"),
    )

    store: Store
    shard: str | None
    job: Job
    ref: str
    cancel_requested: bool
    cancel_seen: bool
    """Whether the task function has been told of the cancellation."""
    overdue: bool
    """Whether a synchronous function has timed out or lost its claim."""
    progress: tuple[float, str | None] | None
    progress_queued: bool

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
    async def step(self, name: str, call: functools.partial[Any], *, blocks: bool) -> Any:
        """Return the saved value of a step, calling it first if there is none."""

    @abstractmethod
    async def transaction(
        self,
        name: str,
        factory: Callable[[], Any],
        function: Callable[..., Any],
        args: Sequence[Any],
        kwargs: Mapping[str, Any],
        *,
        blocks: bool,
    ) -> Any:
        """Like `step`, but save the value in the function's transaction."""

    @abstractmethod
    async def sleep(
        self, name: str, duration: float | timedelta | datetime, *, blocks: bool
    ) -> None:
        """Suspend the job until a deadline."""

    @abstractmethod
    async def wait_for(
        self, name: str, kind: Any, limit: float | timedelta | datetime | None, *, blocks: bool
    ) -> Any:
        """Return the value of a signal, suspending the job until it arrives."""

    @abstractmethod
    async def gather(
        self,
        name: str,
        calls: Iterable[Child[Any]],
        *,
        blocks: bool,
        return_exceptions: bool = False,
        kind: Literal["gather", "call"] = "gather",
    ) -> list[Any]:
        """Return the results of child jobs. `kind` is stored, and shown in errors."""
