"""Workflows and groups across real processes. ALKSTORE_TEST_FULL=1 runs them at full size."""

import asyncio
import contextlib
import os
import signal
import statistics
import sys
import time
from collections import defaultdict
from pathlib import Path
from random import Random

import pytest
from flow_rig import leftovers
from sqlalchemy import text
from task_rig import SHARED_ENGINES, url_for
from waiting import until

from alkstore_core import DatabaseError, ManualClock, open_store
from alkstore_core._state.deaths import MARKERS
from alkstore_core._store.records import Records
from alkstore_core.worker import App

FULL = bool(os.environ.get("ALKSTORE_TEST_FULL"))
PROCS = Path(__file__).parents[1] / "procs"
STALL_S = 60

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800 if FULL else 180), pytest.mark.pooler]
_pooled_at_full_size = pytest.mark.parametrize(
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
            if len([each async for each in Records(self.store).scan(MARKERS)]) < len(dead):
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


@pytest.mark.repeat_on("postgres")
async def test_orders_under_kills_and_freezes(fleet, monkeypatch):
    """Every order finishes, and each of its transactions takes effect exactly once."""
    orders, faults, lease = (1000, 8, 3) if FULL else (30, 1, 1)
    random = Random(30)
    monkeypatch.setenv("FLOW_LEASE", str(lease))
    async with fleet.store.transaction() as tx:
        await tx.connection.execute(text("CREATE TABLE ledger (number INTEGER, entry TEXT)"))
    tasks = [fleet.task(name, lambda number: number) for name in ("order", "plain_order")]
    await fleet.grow(3)
    refs = await fleet.app.enqueue_many(tasks[n % 2].bind(n) for n in range(orders))

    async def approve():
        for number in random.sample(range(orders), orders):
            await asyncio.sleep(random.uniform(0, 0.06))
            while True:
                # A frozen worker may hold SQLite's write lock.
                with contextlib.suppress(DatabaseError):
                    async with fleet.store.transaction() as tx:
                        assert await refs[number].signal("approval", -number, tx=tx)
                    break

    async def disturb():
        for fault in range(faults):
            # An order writes six notes.
            await fleet.progress(6 * orders * fault // faults + random.randrange(10, 50))
            random.shuffle(fleet.workers)
            fleet.workers.pop().kill()
            fleet.workers[0].send_signal(signal.SIGSTOP)
            await asyncio.sleep(lease + 1.2)
            fleet.workers[0].send_signal(signal.SIGCONT)
            await fleet.grow(int(FULL))

    await asyncio.gather(approve(), disturb())
    await fleet.finish()
    async with fleet.store.transaction() as tx:
        rows = sorted(map(tuple, await tx.connection.execute(text("SELECT * FROM ledger"))))
    charges = {number: entry.split()[1] for number, entry in rows}
    assert rows == [
        (n, entry)
        for n in range(orders)
        for entry in (f"close {charges[n]} {-n} {[n, n + 1, n + 2]}", f"open {charges[n]}")
    ]


@_pooled_at_full_size
async def test_events_at_any_moment(fleet):
    """Signals and last children race with the parking of their parents, and a child crashes."""
    jobs, together = (1000, 10) if FULL else (30, 15)
    race = fleet.task("race")
    await fleet.grow(3 if FULL else 2)
    for start in range(0, jobs, together):
        await fleet.app.enqueue_many([race.bind()] * together)
        await fleet.progress(2 * (start + together), "resumed")
    if FULL:
        delays = [float(seconds) for (seconds,) in fleet.notes("resumed")]
        assert (statistics.median(delays) < 1, max(delays) < 10) == (True, True)

    async def is_idle():
        return not await fleet.store.queues()

    await fleet.wait(is_idle)
    await fleet.task("survive", visibility_timeout=2).enqueue()
    await fleet.progress(1, "survived")
    await fleet.finish(dead=["crash"])


def _by_group(notes):
    groups = defaultdict(list)
    for group, number, event, pid, moment in notes:
        groups[group].append((int(number), event, int(pid), float(moment)))
    return groups


def _peak(events, killed):
    """Return the most jobs in progress. One whose worker was killed keeps its share."""
    in_progress, peak = {}, 0
    for number, event, pid, _ in events:
        if event == "start":
            assert in_progress.get(number) in {None, *killed}
        in_progress[number] = pid if event == "start" else None
        peak = max(peak, len(in_progress))
        # A job that has ended runs again if its worker is killed before the commit.
        if event == "end":
            del in_progress[number]
    return peak


@_pooled_at_full_size
async def test_groups_under_failures_and_kills(fleet):
    """Under a supervisor, groups run in order, without overlap and within their limits."""
    groups, jobs, kills = (100, 100, 10) if FULL else (6, 12, 1)
    member = fleet.task("member", lambda group, number, seconds: None)  # noqa: ARG005
    wide = member.using(group="wide", group_concurrency=3)
    rated = member.using(group="rated", group_concurrency=9, group_rate_limit="5/s")
    supervisor = await asyncio.create_subprocess_exec(
        *(Path(sys.executable).with_name("alkstore"), "worker", "flow_fleet:app"),
        *("--processes", "3" if FULL else "2", "--log-level", "error"),
        cwd=PROCS,
    )
    fleet.workers.append(supervisor)
    killed = set()
    try:
        for n in range(jobs):
            calls = [member.using(group=g, priority=n).bind(str(g), n, 0.01) for g in range(groups)]
            await fleet.app.enqueue_many([*calls, wide.bind("wide", n, 0.1)])
        await fleet.app.enqueue_many(rated.bind("rated", n, 0) for n in range(jobs))

        async def kill():
            if pids := {int(note[3]) for note in fleet.notes("member")[-20:]} - killed:
                killed.add(victim := pids.pop())
                os.kill(victim, signal.SIGKILL)
                return True
            return False

        for number in range(kills):
            await fleet.progress((2 * number + 1) * groups * jobs // kills // 2)
            await until(kill)
        await fleet.finish()
    finally:
        if supervisor.returncode is None:
            supervisor.terminate()
        await supervisor.wait()
    events = _by_group(fleet.notes("member"))
    assert len(events) == groups + 2
    for group, own in events.items():
        assert {number for number, event, *_ in own if event == "end"} == set(range(jobs))
        assert _peak(own, killed) <= {"wide": 3, "rated": 9}.get(group, 1)
        if group.isdecimal():
            assert (numbers := [number for number, *_ in own]) == sorted(numbers)
    starts = sorted(moment for _, event, _, moment in events["rated"] if event == "start")
    assert min(later - first for first, later in zip(starts, starts[5:], strict=False)) >= 1
