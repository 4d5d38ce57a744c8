"""Check groups and waiting parents in turn, for the rare changes that write no watch.

A job that is deleted with plain SQL writes none. Workers of release 0.3 write none when a group's
job ends, and store no later checks, so a quick pass over everything follows the last of them.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from alkstore_core._job_records import layout
from alkstore_core._state.flows.rechecks import CHECK_S
from alkstore_core._store.records import PAGE, record
from alkstore_core.support.stored_names import ACTIVE_PREFIX, AUDIT_CURSOR_KEY

if TYPE_CHECKING:
    from alkstore_core._store.records import Records

AUDIT_S: Final = 60
"""Seconds between checks, except during a quick pass."""

WHEN_IDLE: Final = 3
"""How many subjects a check covers, plus one for each job that the worker has handled meanwhile."""

_CURSOR_TTL: Final = 7 * 86_400
"""The cursor has the last key checked and whether the pass is quick. Without it, the pass is."""


class Audit:
    """Chooses the groups and parents that one worker checks next."""

    def __init__(self, records: Records) -> None:
        self._records = records
        self._due = records.store.mark()
        self.count = PAGE
        """How many subjects the next check covers."""

    async def saw_older_worker(self) -> None:
        """Put the checks off, and begin a quick pass once that worker has gone."""
        self._due = self._records.store.mark() + 3 * CHECK_S
        await (await self._records.writer()).delete_record(AUDIT_CURSOR_KEY, None)

    async def subjects(self) -> list[str]:
        """Return the subjects to check now, which are usually none."""
        records, monotonic_now = self._records, self._records.store.mark()
        if monotonic_now < self._due or records.can_skip_check(AUDIT_S):
            return []
        cursor = await records.get(AUDIT_CURSOR_KEY)
        after, quick = json.loads(cursor.value) if cursor else ("", True)
        count = PAGE if quick else min(self.count, PAGE)
        page = await records.reader().scan_records(ACTIVE_PREFIX, after, count)
        after, quick = (page[-1].key, quick) if len(page) == count else ("", False)
        write = record(AUDIT_CURSOR_KEY, (after, quick), _CURSOR_TTL)
        if cursor is None or cursor.value != write.value:
            await (await records.writer()).put_records((write,))
        self.count, self._due = WHEN_IDLE, monotonic_now + (CHECK_S if quick else AUDIT_S)
        return [layout.subject_in(each.key) for each in page]
