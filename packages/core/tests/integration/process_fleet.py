"""Fixtures that run `procs/flow_fleet.py` in several worker processes on one database."""

import asyncio
import os
import time

import pytest
from flow_rig import leftovers
from task_rig import SHARED_ENGINES, url_for

from alkstore_core import ManualClock, open_store
from alkstore_core._store.records import Records
from alkstore_core.support.stored_names import DEATH_PREFIX
from alkstore_core.worker import App

FULL = bool(os.environ.get("ALKSTORE_TEST_FULL"))
STALL_S = 60
pooled_at_full_size = pytest.mark.parametrize(
    "url", SHARED_ENGINES if FULL else ["sqlite", "postgres"], indirect=True
)


class _Fleet:
    def __init__(self, url, store, log, spawn):
        self.url, self.store, self.app = url, store, App(store)
        self.workers, self._log, self._spawn = [], log, spawn

    async def grow(self, count):
        self.workers += await asyncio.gather(*(self._spawn("flow_fleet.py") for _ in range(count)))

    def task(self, name, function=lambda: None, **options):
        options = {"visibility_timeout": int(os.environ["FLOW_LEASE"]), **options}
        return self.app.task(function, name=name, max_attempts=999, backoff=0, **options)

    def notes(self, label=None):
        lines = self._log.read_text().split("\n")[:-1]
        return [words[1:] for words in map(str.split, lines) if label in {None, words[0]}]

    async def wait(self, condition):
        """Poll an async function, for as long as the workers keep writing notes."""
        size, since = 0, time.monotonic()
        while not await condition():
            if size != (size := self._log.stat().st_size):
                since = time.monotonic()
            assert time.monotonic() - since < STALL_S, await leftovers(self.store)
            await asyncio.sleep(0.3 if FULL else 0.03)

    async def progress(self, count, label=None):
        async def reached():
            return len(self.notes(label)) >= count

        await self.wait(reached)

    async def finish(self, dead=()):
        """Wait for every job to end, and check that nothing stays stored."""

        async def is_empty():
            if await self.store.queues() != list(dead):
                return False
            # A parent can finish before its child's death is reported. The report writes a watch,
            # which would stay for the next worker if these workers stopped now.
            if len([each async for each in Records(self.store).scan(DEATH_PREFIX)]) < len(dead):
                return False
            return not any(
                key.startswith(("flow/", "line/")) for key in await leftovers(self.store)
            )

        await self.wait(is_empty)
        for worker in self.workers:
            if worker.returncode is None:
                worker.terminate()
            await worker.wait()
        async with open_store(self.url, clock=ManualClock(int(time.time()) + 3700)) as later:
            await Records(later).prune()
        assert await leftovers(self.store) == []


@pytest.fixture(params=SHARED_ENGINES)
def url(request):
    """The URL of an empty database that several processes can open."""
    return url_for(request.param, request)


@pytest.fixture
async def fleet(url, tmp_path, spawn, monkeypatch):
    """A store whose workers append notes to one file. Unless a test says so, no claim expires."""
    (log := tmp_path / "log").touch()
    for name, value in {"ALKSTORE_URL": url, "FLOW_LOG": log, "FLOW_LEASE": 3600}.items():
        monkeypatch.setenv(name, str(value))
    async with open_store(url) as store:
        yield _Fleet(url, store, log, spawn)
