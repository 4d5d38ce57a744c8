"""What a copy tells: how far it is, what went where, and what it came to."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Literal, NamedTuple, Protocol, TypeAlias

from attrs import frozen

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core.spi import RecordKind

Numbered = Literal["jobs", "dead_jobs", "events"]


class Moved(NamedTuple):
    """One job or event with its old and new id or offset."""

    kind: Numbered
    name: str
    """The queue or the stream; outboxes by their backing queue."""

    old: int
    new: int


class Writable(Protocol):
    """Something text is written to, such as an open file."""

    def write(self, text: str, /) -> object:
        """Take some text."""


MapTo: TypeAlias = Callable[[Moved], object] | Writable | None


@frozen(kw_only=True)
class CopyProgress:
    """The progress of one step for one kind of row."""

    step: Literal["reading", "copying", "verifying"]
    kind: RecordKind | Literal["records"]
    done: int
    total: int | None
    """`None` while the total is unknown."""


Tell: TypeAlias = Callable[[CopyProgress], object] | None


@frozen(kw_only=True)
class CopyReport:
    """The row counts of a complete, verified copy.

    `jobs` counts live jobs and outbox messages. `digests` holds a SHA-256 for each kind except
    records. Digests omit ids and offsets, so they are equal on both sides; that of `consumers`
    covers their positions in the source.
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
    """Task results, once markers, unique keys, cron positions and pause flags."""
