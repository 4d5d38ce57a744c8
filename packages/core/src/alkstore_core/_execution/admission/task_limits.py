"""Apply one rate limit and global concurrency to a task, or to the tasks that share them.

Tasks that share a limit take turns. In one worker, the task that has waited longest goes first.

That is not enough if workers serve different queues. A worker reuses the room that its own jobs
free before any other can see it, and so could keep the limit for ever. A worker that has waited too
long therefore takes the *next turn*, a record that lists its waiting queues. Until it has started a
job, the workers that do not serve all of those queues claim nothing under that limit.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import json
from typing import TYPE_CHECKING, Final

from alkstore_core._state.limits import RECHECK_S, Limiter
from alkstore_core._store.records import record
from alkstore_core.errors import DatabaseError

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable

    from alkstore_core._state.limits import Limits
    from alkstore_core._store.records import Records
    from alkstore_core._worker.state import Executor, Route, Run
    from alkstore_core.spi import RecordWrite, StoredRecord

WAIT_CHECKS: Final = 4
"""How many checks in a row, `RECHECK_S` apart, a worker waits before it takes the next turn."""

TURN_S: Final = 6
"""The seconds after which the turn of a worker that has died expires."""


class TaskLimit:
    """Tells the executors under one limit how many jobs they may claim, and in which order.

    Args:
        records: The worker's store.
        limits: The limits, and the key of their record.
        wake: Wakes the worker's loop, and adds its argument to `Slots.refills`.

    """

    def __init__(self, records: Records, limits: Limits, wake: Callable[[int], None]) -> None:
        self._records = records
        self._wake = wake
        self._turn_key = f"{limits.key}/next"
        self._last_starts: dict[Executor, int] = {}
        """For each executor, a number that grows with the time of its latest admission."""
        self._admissions = itertools.count(1)
        self._room = self._room_ahead = 0
        self._is_yielding = False
        self._waited = 0
        """The checks since this worker last admitted a job, or had none waiting for the limit."""
        self._turn: RecordWrite | None = None
        """The record of the next turn, if this worker has written it."""
        self.is_shared = False
        self.limiter = Limiter(records, limits, self._allow)

    def add(self, executor: Executor, *, is_shared: bool) -> None:
        """Put the jobs of one more task under the limit."""
        self._last_starts[executor] = 0
        self.is_shared = is_shared
        self._allow(self._room, self._room_ahead)

    async def admit(self, runs: Iterable[Run], prefetched: Collection[Run]) -> list[Run]:
        """Admit as many claimed jobs as the limit allows, and return the others."""
        last = self._last_starts
        ordered = sorted(runs, key=lambda run: (run in prefetched, last[run.route.executor]))
        count = await self.limiter.admit(
            [run.ref for run in ordered],
            sum(run in prefetched for run in ordered),
            {run.route.queue for run in ordered},
        )
        for executor in dict.fromkeys(run.route.executor for run in ordered[:count]):
            last[executor], self._waited = next(self._admissions), 0
        return ordered[count:]

    async def take_turns(
        self, routes: Collection[Route], has_slot: Callable[[Route], bool]
    ) -> None:
        """Take and respect the next turn, until cancelled. `routes` is a live view."""
        while True:
            await asyncio.sleep(RECHECK_S)
            own = [route for route in routes if route.executor in self._last_starts]
            is_yielding = False
            # The limit holds without turns, and the worker's claims report an outage.
            with contextlib.suppress(DatabaseError):
                is_yielding = await self._check_turn(own, has_slot)
            if is_yielding != self._is_yielding:
                self._is_yielding = is_yielding
                self._allow(self._room, self._room_ahead)

    async def close(self) -> None:
        """Give up this worker's turn, and the job starts that it has reserved but not used."""
        await self.limiter.close()
        await self._end_turn()

    async def _check_turn(self, own: list[Route], has_slot: Callable[[Route], bool]) -> bool:
        """Take, renew or end this worker's turn. Return whether it must yield to another's."""
        ready = [route for route in own if route in route.group.ready]
        is_blocked = not self._room or self._is_yielding
        waiting = sorted(route.queue for route in ready if is_blocked and has_slot(route))
        if not (waiting and self._waited):
            await self._end_turn()
        self._waited = self._waited + 1 if waiting else 0
        stored = await self._records.get(self._turn_key) if ready else None
        if stored is not None and not (self._turn and self._turn.version == stored.version):
            return not {route.queue for route in own}.issuperset(json.loads(stored.value))
        if waiting and self._waited % WAIT_CHECKS == 0:
            await self._take_turn(stored, waiting)
        return False

    async def _take_turn(self, stored: StoredRecord | None, queues: list[str]) -> None:
        if stored is None:
            # Without a claim, the worker knows only that these queues may have jobs.
            stats = await self._records.reader().stats_many(queues)
            queues = [queue for queue in queues if stats[queue].ready or stats[queue].lapsed]
        write = record(self._turn_key, json.loads(stored.value) if stored else queues, TURN_S)
        if queues and await self._records.replace(stored, write):
            self._turn = write

    async def _end_turn(self) -> None:
        if (turn := self._turn) is not None:
            self._turn = None
            await (await self._records.writer()).delete_record(turn.key, turn.version)

    def _allow(self, count: int, ahead: int) -> None:
        self._room, self._room_ahead = count, ahead
        if self._is_yielding:
            count, ahead = 0, min(ahead, 0)
        for executor in self._last_starts:
            if count > executor.allowed:
                self._wake(0 if executor.allowed else 1)
            executor.allowed, executor.allowed_ahead = count, ahead
