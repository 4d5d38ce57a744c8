"""Run an App's workers on each of its shards, whether or not the others can be reached."""

# ruff: noqa: SLF001 - this is the part of `App.run` that serves shards.
from __future__ import annotations

import logging
import time
from typing import TYPE_CHECKING, Any

from alkstore_core._app.database_wait import close_soon
from alkstore_core._app.selection import name_list
from alkstore_core._store.process.shutdown import cancelled_at
from alkstore_core._store.process.timers import Retrier
from alkstore_core._store.registry import open_store
from alkstore_core._tasks.stores.stores import is_local
from alkstore_core._worker.jobs.loop import Loop
from alkstore_core._worker.jobs.pool import Pool
from alkstore_core._worker.runner import Runner
from alkstore_core._worker.service import run_together
from alkstore_core.errors import DatabaseError, InvalidArgument
from alkstore_core.stop import StopToken
from alkstore_core.support.availability import unavailability
from alkstore_core.support.logs import enable_loggers, event
from alkstore_core.support.outages import OutageLog, Outages, outages_of
from alkstore_core.support.shards import MAIN, in_shard

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from alkstore_core._store.store import Store
    from alkstore_core._tasks.stores.stores import StoreSource

_log = logging.getLogger("alkstore_core.worker")


class ShardRunner(Runner):
    """Opens the main store or one shard, and then runs its workers and its stored schedules.

    Args:
        source: The App's `StoreSource` for the main store or shard.
        store: The store, which may not be open yet. If it is a shard given by URL, the runner
            closes it at the end.
        runners: The workers and consumers on `store`.
        schedules: Whether to fire the schedules of `Store.schedule`.
        wait: In a burst, which fires the schedules itself, the seconds to wait for the database.

    """

    def __init__(
        self,
        source: StoreSource,
        store: Store,
        runners: Sequence[Runner],
        *,
        schedules: bool,
        wait: float | None,
    ) -> None:
        super().__init__(store, max((runner.grace for runner in runners), default=0))
        self.name = source.name
        self.runners = runners
        self._label = "the main store" if source.name is None else f"shard {source.name!r}"
        outages_of(store).shard = source.name or MAIN
        self._source = source
        self._is_given = source.given is store or store in source._memory.values()
        self._schedules = schedules
        self._wait = wait

    async def run(self, stop: StopToken | None = None, *, abort: StopToken | None = None) -> None:
        """Run until `stop`, then shut down gracefully."""
        enable_loggers()
        stop, store = stop or StopToken(), self._store
        with in_shard(self.name):
            try:
                async with cancelled_at(stop):
                    await self.open()
                if not stop.stopped:
                    with self._source.serving(store):
                        firing = store if self._schedules and self._wait is None else None
                        await run_together(
                            self.runners, firing, stop, StopToken(), abort or StopToken()
                        )
            finally:
                await self.close()

    async def close(self) -> None:
        """Close the store if it is a shard that this runner opened from a URL."""
        if self.name is not None and not self._is_given:
            await close_soon(self._store)

    async def open(self) -> Store:
        """Open the store, retrying while its database is unavailable, and return it."""
        began, failed = time.monotonic(), False
        extra, text = event("shard.waiting"), "cannot open %s, retrying: %s"
        outage = OutageLog(Outages(), _log, extra, text, self)

        def report(error: DatabaseError) -> None:
            nonlocal failed
            is_down, failed = unavailability(error), True
            if self._wait is not None and (not is_down or time.monotonic() - began >= self._wait):
                raise error
            outage(error, level=logging.WARNING if is_down else logging.ERROR)

        retrier = Retrier(report)
        while not self._store.is_open:
            async with retrier:
                await (self._source.open() if self._is_given else self._store.open())
        if failed:
            _log.info("%s is open", self, extra=event("shard.opened"))
        if not is_local(self._store):
            raise InvalidArgument(
                f"{self} is open on another event loop than the worker; give the App its URL"
            )
        return self._store

    async def _work(self) -> None:
        """Do nothing: `run` delegates to other runners."""

    def _halt(self) -> None:
        """Do nothing: the runners that `run` starts handle their own shutdown."""

    def _cut_all(self) -> None:
        """Do nothing: the runners that `run` starts cancel their own handlers."""


def app_runners(
    sources: StoreSource,
    make: Callable[..., list[Runner]],
    main: Store,
    names: Iterable[str | None] | None,
    wait: float | None = None,
    **options: Any,
) -> list[Runner]:
    """Create runners with `make`, which is `App.runners`.

    With shards, create one `ShardRunner` per selected store.

    Raises:
        ValueError: The App has no such shard, or none is named.

    """
    chosen = chosen_sources(sources, names)
    if sources.shards is None:
        with in_shard(None):
            return list(make(main, **options))
    shards: list[ShardRunner] = []
    for source in chosen:
        store = main if source.name is None else unopened(source)
        with in_shard(source.name):
            runners = make(store, **options)
        schedules = options.get("schedules", True)
        shards.append(ShardRunner(source, store, runners, schedules=schedules, wait=wait))
    loops = [[each for each in shard.runners if isinstance(each, Loop)] for shard in shards]
    for same in zip(*loops, strict=True) if len(shards) > 1 else ():
        for loop, seat in zip(same, Pool([loop._member() for loop in same]).seats, strict=True):
            loop._take_seat(seat)
    return [shard for shard in shards if shard.runners or shard._schedules]


def flattened(runners: Iterable[Runner]) -> list[tuple[str | None, Runner]]:
    """Return each worker and consumer with the name of its shard."""
    found: list[tuple[str | None, Runner]] = []
    for runner in runners:
        if isinstance(runner, ShardRunner):
            found += [(runner.name, each) for each in runner.runners]
        else:
            found.append((None, runner))
    return found


def chosen_sources(main: StoreSource, names: Iterable[str | None] | None) -> list[StoreSource]:
    """Return the App's stores with these shard names, or all of them if `names` is `None`."""
    if names is None:
        names = [source.name for source in main.all()]
    given = names if isinstance(names, str) else [MAIN if n is None else n for n in names]
    if not (chosen := [main.named(name) for name in name_list("shard", given)]):
        raise ValueError("shards is empty; name at least one, or pass None for all")
    return list(dict.fromkeys(chosen))


def unopened(source: StoreSource) -> Store:
    """Return a new, unopened store for a source's URL, or the `Store` that it was given."""
    found = source.configured
    return open_store(found) if isinstance(found, str) else found
