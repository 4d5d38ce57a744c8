"""Free the unique keys of waiting jobs when transactions keep those keys locked continuously.

A job with `unique_until="started"` must free its key before it starts. If overlapping transactions
keep the key's row locked, polling never finds it unlocked, and the job would never start. This
module blocks on the row lock instead, which the database grants eventually.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
from typing import TYPE_CHECKING, Final

from alkstore_core._state.exclusion import promote_waiter
from alkstore_core.errors import DatabaseError

if TYPE_CHECKING:
    from alkstore_core._store.records import Records

PAUSE_S: Final = 0.5
"""Seconds to pause before blocking on a key's row lock, so other calls can use the connection."""


class BlockedKeys:
    """Frees the unique keys of `unique_until="started"` jobs by queuing for their row locks."""

    def __init__(self, records: Records) -> None:
        self._records = records
        self._waiters: dict[str, None] = {}
        self._added = asyncio.Event()

    def add(self, waiter_key: str) -> None:
        """Schedule a waiting job's unique key to be freed. `waiter_key` is its `waiter/` record."""
        self._waiters[waiter_key] = None
        self._added.set()

    async def run(self) -> None:
        """Free the queued jobs' unique keys and make those jobs ready, until cancelled."""
        while await self._added.wait():
            self._added.clear()
            await asyncio.sleep(PAUSE_S)
            for key in list(self._waiters):
                del self._waiters[key]
                done = False
                with contextlib.suppress(DatabaseError):
                    done = await self._free_key(key)
                if not done:
                    self.add(key)
                    break

    async def _free_key(self, waiter_key: str) -> bool:
        if (waiter := await self._records.get(waiter_key)) is None:
            return True
        value = json.loads(waiter.value)
        if key := value.pop("key"):
            session = await self._records.writer()
            if not await session.discard_in_turn(key, waiter.owner or ""):
                return False
        await promote_waiter(self._records, waiter._replace(value=json.dumps(value)))
        return True
