"""The values with which a copy reports its progress, its id mapping and its result."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Literal, NamedTuple, Protocol, TypeAlias

from attrs import frozen

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import RecordKind

Numbered = Literal["jobs", "dead_jobs", "events"]


class Moved(NamedTuple):
    """One job or event with its old and new id or offset."""

    kind: Numbered
    name: str
    """The queue or stream. For an outbox, this is the name of its backing queue."""

    old: int
    new: int


class Writable(Protocol):
    """A text file, or any object with a `write` method."""

    def write(self, text: str, /) -> object:
        """Write text."""


MapTo: TypeAlias = Callable[[Moved], object] | Writable | None


@frozen(kw_only=True)
class CopyProgress:
    """The progress of one step for one kind of row."""

    step: Literal["reading", "copying", "verifying"]
    kind: RecordKind | Literal["records", "finished_jobs"]
    done: int
    total: int | None
    """`None` while the total is unknown."""


OnProgress: TypeAlias = Callable[[CopyProgress], object] | None


class Stage:
    """A part of a copy, which works on both stores in batches and reports its progress."""

    def __init__(
        self, source: Runtime, target: Runtime, batch: int, on_progress: OnProgress
    ) -> None:
        self._source = source
        self._target = target
        self._batch = batch
        self._on_progress = on_progress

    def _report_progress(
        self,
        step: Literal["copying", "verifying"],
        kind: RecordKind | Literal["records", "finished_jobs"],
        done: int,
        total: int | None,
    ) -> None:
        if self._on_progress is not None:
            self._on_progress(CopyProgress(step=step, kind=kind, done=done, total=total))


@frozen(kw_only=True)
class CopyReport:
    """The row counts of a complete, verified copy.

    `jobs` counts live jobs and outbox messages. `digests` holds a SHA-256 for each kind except
    records and finished jobs. Digests omit ids and offsets, so they are equal for the source and
    the target. The exception is the digest of `consumers`, which has their offsets in the source.
    """

    jobs: int
    dead_jobs: int
    events: int
    consumers: int
    schedules: int
    digests: Mapping[RecordKind, str]
    resumed: bool
    """Whether an earlier call had begun this copy, or finished it."""

    records: int = 0
    """The number of task results, once markers, unique keys, cron positions and pause flags."""

    finished_jobs: int = 0
    """The number of jobs that `keep_finished` has kept."""
