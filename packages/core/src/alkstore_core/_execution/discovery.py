"""Find the stored queues that a worker must serve, besides the usual one of each task.

Any task can be enqueued in any named queue, but most such pairs are never used. A worker subscribes
to a pair once it has seen a job in it. It then stores the record `pair/TASK@QUEUE`, so that the
other workers, and those of later deploys, subscribe to it without having to see a job first.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
from typing import TYPE_CHECKING, Final

from attrs import define, field

from alkstore_core._state.task_names import DAY
from alkstore_core._store.records import PAGE, channel, record, segment
from alkstore_core.spi import Fired
from alkstore_core.support.stored_names import PAIR_PREFIX

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from alkstore_core._execution.routing import Routing
    from alkstore_core._store.records import Records
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._worker.state import Executor, Route

PAIR_CHANNEL: Final = channel("pairs")
KEEP_S: Final = 30 * DAY

NEW_PAIRS_S: Final = 1.0
"""Seconds between searches for the first job of a pair, if the App has named queues."""

FULL_SEARCH_S: Final = 30.0
"""Seconds between searches that include the recorded pairs, and queues no longer declared."""

COST: Final = 10
LONGEST_PAUSE_S: Final = 5.0
"""The pause after a slow search is `COST` times as long as the search, up to this many seconds."""


@define(eq=False, repr=False)
class Discovery:
    """Passes a `Route` to `add` for each queue in use that is not yet among the `known` ones."""

    _records: Records
    _routing: Routing
    _executor_of: Callable[[Definition], Executor]
    _known: Collection[str]
    _add: Callable[[Route], None]
    _unrecorded: list[str] = field(factory=list, init=False)

    async def search(self, *, full: bool = True) -> None:
        """Add the routes of the queues that are in use."""
        records, routing, store = self._records, self._routing, self._records.store
        if full and routing.named:
            recorded = [json.loads(each.value) async for each in records.scan(PAIR_PREFIX)]
            self._add_new(routing.routes(store, self._executor_of, self._unknown(recorded)))
        names = self._unknown(await store.queues())
        self._unrecorded += self._add_new(routing.routes(store, self._executor_of, names))
        if full:
            self._add_new(await routing.former_routes(store, self._executor_of, names))

    async def follow(self) -> None:
        """Keep searching, and record the new pairs, until cancelled or the store is closed."""
        while not self._routing.named:
            await asyncio.sleep(FULL_SEARCH_S)
            await self.search()
        time, records = asyncio.get_running_loop().time, self._records
        due, pause = time() + FULL_SEARCH_S, NEW_PAIRS_S
        async with records.listen(PAIR_CHANNEL) as wakes:
            while True:
                await self._record()
                fired = None
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(pause):
                        fired = await wakes.wait()
                if fired is Fired.CLOSED:
                    return
                began = time()
                if fired or began >= due:
                    await self.search()
                    due = began + FULL_SEARCH_S
                # On standby, leave the search to the worker on duty, unless this worker has no
                # queues yet. It then has no such peers: the store is on standby for other handlers,
                # and the process on duty for those may not serve these tasks.
                elif not (self._known and records.can_skip_check(NEW_PAIRS_S)):
                    await self.search(full=False)
                    pause = min(max(NEW_PAIRS_S, COST * (time() - began)), LONGEST_PAUSE_S)

    def _unknown(self, names: list[str]) -> list[str]:
        return [name for name in names if name not in self._known]

    def _add_new(self, routes: list[Route]) -> list[str]:
        # Check again, because a concurrent search may have added a route meanwhile.
        routes = [route for route in routes if route.queue not in self._known]
        for route in routes:
            self._add(route)
        return [route.queue for route in routes]

    async def _record(self) -> None:
        while names := self._unrecorded[:PAGE]:
            writes = [record(PAIR_PREFIX + segment(name), name, KEEP_S) for name in sorted(names)]
            await (await self._records.writer()).put_records(writes)
            await (await self._records.writer()).signal((PAIR_CHANNEL,))
            del self._unrecorded[: len(names)]
