"""The engine methods added by contract 0.3 for unique keys and `once`.

The defaults call methods of contract 0.2, and are correct for an engine with one writer at a time.
An engine must override them if its transactions lock single records or read from an old snapshot.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.spi._records import RecordSession

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi._records import RecordWrite, StoredRecord
    from alkstore_core.values import Job


class KeySession(RecordSession):
    """The `Session` methods that coordinate workers with applications' open transactions.

    A key is *busy* while another open transaction has created, changed, deleted or locked its
    record. A method that does not wait may also report a key that changes during the call. With one
    writer at a time no key is ever busy, and each write waits for the write lock as usual.
    """

    if TYPE_CHECKING:
        # `BatchSession` defines and documents this.
        async def locate_jobs(self, refs: Sequence[str]) -> list[Job]: ...

    async def lock_record(self, write: RecordWrite) -> bool:
        """Lock a record until the transaction ends, if it is present with `write.version`.

        Wait if the key is busy. `write` has the stored value and owner, so an engine may store it
        again, as the default does. Repeated calls in one transaction must not become slower.
        """
        return await self.swap_record(write, write.version)

    async def reserve_record(self, write: RecordWrite) -> bool:
        """Create a record if it is absent, and lock it either way until the transaction ends.

        A present record is not changed. Do not wait: if the key is busy, write nothing, return
        false and leave the transaction usable.
        """
        await self.add_records((write,))
        return True

    async def peek_records(self, keys: Sequence[str]) -> tuple[list[StoredRecord], set[str]]:
        """Return the present records whose keys are not busy, in key order, and the busy keys.

        Do not wait. No key repeats.
        """
        return await self.get_records(keys), set()

    async def discard_records(self, versions: Sequence[tuple[str, str]]) -> set[tuple[str, str]]:
        """Delete the records with these keys and versions, without waiting for locks.

        Skip a record that another open transaction has changed or locked. Return the (key, version)
        pairs that matched a committed record but were skipped.
        """
        for key, version in versions:
            await self.delete_record(key, version)
        return set()

    async def discard_in_turn(self, key: str, version: str) -> bool:
        """Like `discard_records` for one record, but wait up to half a second for its lock.

        Return false if another transaction still holds the lock. Without waiting, a caller might
        never succeed while one transaction after another locks the record. The default does not
        wait.
        """
        return not await self.discard_records(((key, version),))

    async def locate_latest(self, ref: str) -> Job | None:
        """Like `locate_jobs` for one job, but never return a state that is out of date.

        If the transaction's snapshot shows a job that a later commit has changed or deleted, raise
        `DatabaseError` (a serialization failure) or return the latest state. Leave no lock on it.
        """
        return next(iter(await self.locate_jobs((ref,))), None)

    async def has_job(self, ref: str) -> bool | None:
        """Return whether a live or dead job has this ref.

        In a transaction that reads from one snapshot, return `None` if the answer could be out of
        date, or if the read could make unrelated transactions conflict.
        """
        return bool(await self.locate_jobs((ref,)))
