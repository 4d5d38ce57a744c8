"""The few records that spare idle workers from reading every schedule."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._store.records import new_id, record
from alkstore_core.support.stored_names import (
    CLOCK_READING_PREFIX,
    SCHEDULE_NOTICE_PREFIX,
    SCHEDULES_CHANGED_KEY,
)

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite, StoredRecord

_RENEW_S: Final = 300
_KEEP_S: Final = 366 * 86_400


def change_notice() -> RecordWrite:
    """Build the record that makes workers reread their periodic tasks and the broken schedules."""
    return record(SCHEDULES_CHANGED_KEY, None, _KEEP_S)


def clock_reading(now: int) -> RecordWrite:
    """Build a record that says that task schedules have been saved or fired at about `now`.

    A reading from the future shows that the clock has been set back. Each has its own key, so that
    transactions do not wait for each other, and workers delete all but the latest.
    """
    return record(f"{CLOCK_READING_PREFIX}{now:020d}/{new_id()}", now, _KEEP_S)


def unknown_clock() -> RecordWrite:
    """Build a `clock_reading` that makes a worker check every schedule, as a copied store needs."""
    return clock_reading(2**62)


class Notices(NamedTuple):
    """The latest `change_notice`, if any, and every `clock_reading`, oldest first."""

    change: StoredRecord | None
    readings: list[StoredRecord]

    @classmethod
    async def read(cls, records: Records) -> Notices:
        """Read both kinds of record."""
        found = {stored.key: stored async for stored in records.scan(SCHEDULE_NOTICE_PREFIX)}
        return cls(found.pop(SCHEDULES_CHANGED_KEY, None), list(found.values()))

    def is_ahead(self, seconds: int) -> bool:
        """Return whether a schedule may have been written more than `seconds` in the future."""
        latest = self.readings[-1:]
        return any(int(each.value) + _RENEW_S > each.read_at + seconds for each in latest)

    async def renew(self, records: Records, now: int) -> None:
        """Store a clock reading unless there is a recent one."""
        if all(int(each.value) + _RENEW_S <= now for each in self.readings[-1:]):
            await (await records.writer()).put_records((clock_reading(now),))

    async def trim(self, records: Records, *, keep_latest: bool) -> None:
        """Delete these clock readings."""
        versions = [
            (each.key, each.version) for each in self.readings[: -1 if keep_latest else None]
        ]
        await records.discard(versions)
