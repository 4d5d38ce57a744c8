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
    """What a notification is about: a channel, a queue, a stream or the schedules.

    A channel, a queue and a stream with the same name are different topics.
    """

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
    """An id for this write. `swap_record` and `delete_record` compare it to detect changes."""

    ttl: int | None = None
    """Seconds (> 0) until the record expires, or `None` for never. An overflow is clamped."""

    owner: str | None = None
    """The ref (stable id) of a job. The record does not expire while that job is live or dead."""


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
    """The `Session` methods that tasks and the remote control of workers need.

    They are not abstract. On an engine written for contract 0.1, each raises `NotSupported`.

    A record without an owner counts as absent once `expires_at` is reached. A record with an owner
    stays present until `prune_records` deletes it. A job's *ref* is its `alkstore-ref` header. It
    has 32 hexadecimal digits and comes first in the encoded headers, so an engine can index it.
    """

    async def get_records(self, keys: Sequence[str]) -> list[StoredRecord]:
        """Return the records with these keys, ordered by key."""
        raise self._lacks("get_records")

    async def scan_records(self, prefix: str, after: str, limit: int) -> list[StoredRecord]:
        """Return up to `limit` records with the prefix and a key above `after`, in ASCII order."""
        raise self._lacks("scan_records")

    async def put_records(self, writes: Sequence[RecordWrite]) -> None:
        """Create or replace records. The keys in `writes` are distinct."""
        raise self._lacks("put_records")

    async def add_records(self, writes: Sequence[RecordWrite]) -> int:
        """Create the records that do not exist, and return how many. The keys are distinct.

        If another open transaction has written a key, wait for it to end. A key that already exists
        must not abort the caller's transaction.
        """
        raise self._lacks("add_records")

    async def swap_record(self, write: RecordWrite, version: str) -> bool:
        """Replace a record if it exists with this version. Return whether it was replaced."""
        raise self._lacks("swap_record")

    async def delete_record(self, key: str, version: str | None) -> bool:
        """Delete a record if it has `version` (any, if `None`). Return whether it was deleted."""
        raise self._lacks("delete_record")

    async def prune_records(self, limit: int) -> int:
        """Process up to `limit` records past their expiry, and return how many.

        If the job that owns a record still exists, keep the record for another hour. Otherwise
        delete it.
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
        """Like `release`, but the jobs are due in `delay` (> 0) seconds. Clamp an overflow."""
        raise self._lacks("snooze")

    async def promote(self, queue: str, job_id: int, *, wake: Sequence[Topic] = ()) -> bool:
        """Make a pending job due now.

        Return true if it changed, or false if it is missing, not pending or already due.
        """
        raise self._lacks("promote")

    async def delete_unclaimed(self, queue: str, job_id: int) -> bool:
        """Delete a job unless it is dead or has an unexpired claim. Return true if deleted."""
        raise self._lacks("delete_unclaimed")

    def _lacks(self, method: str) -> NotSupported:
        return NotSupported(
            f"this feature needs Session.{method}() from contract 0.2, which "
            f"{type(self).__name__} does not implement; upgrade the engine"
        )
