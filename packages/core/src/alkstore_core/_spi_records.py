"""The engine interface added by contract 0.2: records, job refs and rescheduling."""

# ruff: noqa: ARG002 - the defaults only report that the engine lacks the method.
from __future__ import annotations

from typing import TYPE_CHECKING, Literal, NamedTuple

from alkstore_core.errors import NotSupported

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.values import Job

TopicKind = Literal["channel", "queue", "stream", "schedules"]


class Topic(NamedTuple):
    """The subject of a wake. A channel, a queue and a stream of one name are three topics."""

    kind: TopicKind
    name: str


class Claim(NamedTuple):
    """One claim of a job. A later claim of the same job has another attempt number."""

    id: int
    attempt: int


class RecordWrite(NamedTuple):
    """A record to store."""

    key: str
    """Printable ASCII, at most 1,024 characters."""

    value: str
    """JSON text."""

    version: str
    """Chosen by the writer, and compared by `swap_record` and `delete_record`."""

    ttl: int | None = None
    """Seconds (> 0, saturating) until the record expires; `None` keeps it."""

    owner: str | None = None
    """A job ref. The record outlives its TTL while a job with this ref exists, live or dead."""


class StoredRecord(NamedTuple):
    """A record as it was read."""

    key: str
    value: str
    version: str
    expires_at: int | None
    owner: str | None
    read_at: int
    """The engine's time at the read."""


class RecordSession:
    """The `Session` methods that tasks and fleet control need.

    None is abstract: each raises `NotSupported` on an engine written for contract 0.1.

    A record without an owner is absent from `expires_at` on. One with an owner is present until
    `prune_records` deletes it. A job's *ref* is its `alkstore-ref` header. It has 32 hexadecimal
    digits and comes first in the encoded headers, so an engine can index it.
    """

    async def get_records(self, keys: Sequence[str]) -> list[StoredRecord]:
        """Return the records with these keys, ordered by key."""
        raise self._lacks("get_records")

    async def scan_records(self, prefix: str, after: str, limit: int) -> list[StoredRecord]:
        """Return up to `limit` records with the prefix and a key above `after`, in ASCII order."""
        raise self._lacks("scan_records")

    async def put_records(self, writes: Sequence[RecordWrite]) -> None:
        """Create or replace records. No key repeats."""
        raise self._lacks("put_records")

    async def add_records(self, writes: Sequence[RecordWrite]) -> int:
        """Create the records that are absent, and return how many. No key repeats.

        If another open transaction has written a key, wait for its outcome. A key that is
        present leaves the transaction usable.
        """
        raise self._lacks("add_records")

    async def swap_record(self, write: RecordWrite, version: str) -> bool:
        """Replace a record if it is present with this version."""
        raise self._lacks("swap_record")

    async def delete_record(self, key: str, version: str | None) -> bool:
        """Delete a record if it is present with this version, or with any for `None`."""
        raise self._lacks("delete_record")

    async def prune_records(self, limit: int) -> int:
        """Process up to `limit` records past their expiry, and return how many.

        A record whose owner exists gets one more hour. Every other one is deleted.
        """
        raise self._lacks("prune_records")

    async def find_jobs(self, refs: Sequence[str]) -> list[Job]:
        """Return the live and dead jobs with these refs from one snapshot, in any order.

        The cost must not grow with the number of stored jobs.
        """
        raise self._lacks("find_jobs")

    async def snooze(
        self, queue: str, claims: Sequence[Claim], delay: int, *, wake: Sequence[Topic] = ()
    ) -> int:
        """Like `release`, but the jobs are due in `delay` (> 0, saturating) seconds."""
        raise self._lacks("snooze")

    async def promote(self, queue: str, job_id: int, *, wake: Sequence[Topic] = ()) -> bool:
        """Make a pending job due now. Return false unless it was due later."""
        raise self._lacks("promote")

    async def delete_unclaimed(self, queue: str, job_id: int) -> bool:
        """Delete a live job unless it is under a live claim."""
        raise self._lacks("delete_unclaimed")

    def _lacks(self, method: str) -> NotSupported:
        return NotSupported(
            f"this feature needs Session.{method}() from contract 0.2, which "
            f"{type(self).__name__} does not implement; upgrade the engine"
        )
