"""Read the record of how much of a rate limit and a concurrency limit is in use."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core.spi import StoredRecord

UNCONFIRMED_S: Final = 5
"""Reserved job starts are dated this many seconds ahead, in case a slow commit delays them."""


class Starts(NamedTuple):
    """Job starts at one time. `unconfirmed` is the id of their reservation, until confirmed."""

    time: float
    jobs: int
    unconfirmed: str = ""

    def is_after(self, now: float) -> bool:
        """Return whether these starts were dated by a clock that has since been set back."""
        return self.time > now + UNCONFIRMED_S

    def dated(self, now: float, counts: Mapping[str, int]) -> Starts:
        """Confirm this reservation if it is in `counts`, and correct a time that is too late."""
        if self.unconfirmed in counts:
            return Starts(now, counts[self.unconfirmed])
        if self.is_after(now):
            return self._replace(time=now + UNCONFIRMED_S if self.unconfirmed else now)
        return self


class Usage(NamedTuple):
    """A limit's record as this worker last read or wrote it. `running` may include ended jobs."""

    version: str | None
    starts: list[Starts]
    running: set[str]
    unlisted: Sequence[str] = ()
    """The refs of claimed jobs that are not in the record yet, oldest first."""


def stored_usage(stored: StoredRecord | None) -> Usage:
    """Decode a limit's record."""
    if stored is None:
        return Usage(None, [], set())
    value = json.loads(stored.value)
    starts = [Starts(*entry) for entry in value.get("starts", ())]
    return Usage(stored.version, starts, set(value.get("running", ())))


async def current_usage(
    records: Records, stored: StoredRecord | None, queues: Collection[str] = ()
) -> Usage:
    """Decode a limit's record without its ended jobs, and find the unlisted jobs of `queues`.

    The jobs must be read after the record, or one that was admitted in between could seem ended.
    """
    usage = stored_usage(stored)
    if stored is None or not (usage.running or queues):
        return usage
    claimed = await records.reader().claimed_refs([*usage.running], [*queues], stored.read_at)
    unlisted = [ref for ref in claimed if ref not in usage.running]
    return usage._replace(running=usage.running.intersection(claimed), unlisted=unlisted)
