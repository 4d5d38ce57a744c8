"""Workers on SQLite that are killed, terminated or locked out lose no job and never overlap."""

import asyncio
import collections
import itertools
import random
import signal
import sqlite3
import time

import attrs
import pytest

from alkstore_core import QueueOpts
from alkstore_core.worker import Worker
from alkstore_sqlite import SqliteStore

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]

VISIBILITY_S = 5
# Allow for whole-second timestamps, the queue's poll once a second, and a busy machine.
SLACK_S = 2 + 15


@attrs.define
class Handling:
    """One call of a handler."""

    attempt: int
    began: float
    ended: float | None = None
    killed: bool = False


class Records:
    """Records from the workers' output when each handler ran."""

    def __init__(self):
        self.of_job = collections.defaultdict(list)
        self.of_child = collections.defaultdict(list)

    async def follow(self, child):
        """Read a worker's output until it exits, and mark its unfinished handlers as killed."""
        while (line := await child.line(within=60)) is not None:
            word, *rest = line.split()
            if word == "began":
                handling = Handling(int(rest[1]), float(rest[2]))
                self.of_job[int(rest[0])].append(handling)
                self.of_child[child].append((int(rest[0]), handling))
            elif word == "ended":
                (mine,) = (
                    h
                    for number, h in self.of_child[child]
                    if (number, h.attempt) == (int(rest[0]), int(rest[1])) and h.ended is None
                )
                mine.ended = float(rest[2])
        for _, handling in self.of_child[child]:
            if handling.ended is None:
                handling.ended, handling.killed = time.monotonic(), True

    def overlaps(self):
        """Return the ids of the jobs that two handlers ran at the same time."""
        return [
            number
            for number, all_of_it in self.of_job.items()
            for one, next_ in itertools.pairwise(sorted(all_of_it, key=lambda h: h.began))
            if next_.began < one.ended
        ]

    def longest_return(self):
        """Return the longest time between a worker's death and the restart of one of its jobs."""
        waits = [
            next_.began - one.ended
            for all_of_it in self.of_job.values()
            for one, next_ in itertools.pairwise(sorted(all_of_it, key=lambda h: h.began))
            if one.killed
        ]
        return max(waits, default=0)


@pytest.fixture
async def crew(spawn_script, path):
    """A function that starts a worker process and records its output."""
    records, following = Records(), []

    async def start(name, grace=20):
        worker = spawn_script("handling_under_load.py", path, name, grace)
        await worker.expect("ready")
        following.append(asyncio.create_task(records.follow(worker)))
        return worker

    start.records = records
    start.following = following
    yield start
    for task in following:
        task.cancel()
    await asyncio.gather(*following, return_exceptions=True)


async def emptied(store, within):
    """Wait until no job is left."""
    async with asyncio.timeout(within):
        while await store.queue("work").jobs(limit=1):  # noqa: ASYNC110 - other processes empty it
            await asyncio.sleep(0.05)


@pytest.mark.slow
@pytest.mark.timeout(300)
@pytest.mark.preloaded
async def test_killed_workers_lose_nothing_and_overlap_nowhere(path, crew, integrity, scaled):
    """Busy worker processes are repeatedly sent SIGKILL, and replaced. Every job is still
    completed, and is never handled by two workers at once. The jobs of a killed worker start again
    once their claims have expired.
    """
    jobs, kills = scaled(400, 6_000), scaled(4, 40)
    dice = random.Random(11)
    options = QueueOpts(visibility_timeout_s=VISIBILITY_S, max_attempts=1_000)
    async with SqliteStore(path) as store:
        queue = store.queue("work", options)
        workers = [await crew(f"w{n}") for n in range(3)]
        ids = []
        for number in range(kills):
            ids += await queue.enqueue_many(range(jobs // kills))
            await asyncio.sleep(dice.uniform(0.05, 0.4))
            victim = workers.pop(dice.randrange(3))
            victim.kill()
            workers.append(await crew(f"w{3 + number}"))
        await emptied(store, within=120)
        stats = await queue.stats()
    for worker in workers:
        worker.process.send_signal(signal.SIGTERM)
    await asyncio.gather(*crew.following)
    for worker in workers:
        await worker.succeed()

    assert 0 == stats.dead
    assert set(ids) == set(crew.records.of_job)
    for all_of_it in crew.records.of_job.values():
        assert any(not handling.killed for handling in all_of_it)
    assert [] == crew.records.overlaps()
    assert any(h.killed for all_of_it in crew.records.of_job.values() for h in all_of_it)
    assert crew.records.longest_return() <= VISIBILITY_S + SLACK_S
    assert "ok" == integrity()


@pytest.mark.slow
@pytest.mark.timeout(300)
async def test_terminated_workers_release_their_jobs_at_once(path, crew, scaled):
    """Busy worker processes get SIGTERM. They exit cleanly and release all their unfinished jobs.
    The interrupted runs do not count as attempts.
    """
    rounds = scaled(2, 20)
    async with SqliteStore(path) as store:
        queue = store.queue("work", QueueOpts(visibility_timeout_s=300))
        for number in range(rounds):
            workers = [await crew(f"r{number}-{n}", grace=0) for n in range(3)]
            await queue.enqueue_many(range(300))
            before = len(crew.records.of_job)
            async with asyncio.timeout(60):
                while len(crew.records.of_job) < before + 30:  # noqa: ASYNC110 - polls workers
                    await asyncio.sleep(0.01)
            for worker in workers:
                worker.process.send_signal(signal.SIGTERM)
            for task in crew.following:
                await task
            for worker in workers:
                await worker.succeed()
            stats = await queue.stats()
            left = await queue.jobs(limit=100_000)

            assert 0 == stats.processing
            assert [] == [job.id for job in left if job.attempts]
            assert [] == crew.records.overlaps()
        # At full size, one worker would need about two minutes for the jobs that are left.
        for number in range(scaled(1, 4)):
            await crew(f"last-{number}")
        await emptied(store, within=120)
        assert 0 == (await queue.stats()).dead
        assert rounds * 300 == len(crew.records.of_job)


@pytest.mark.slow
@pytest.mark.timeout(120)
@pytest.mark.realtime
async def test_worker_that_cannot_renew_its_claims_cancels_its_handlers(path):
    """Another connection holds SQLite's write lock, and a file is in the way of the directory for
    deferred renewals. The workers therefore cancel their jobs' handlers. Once the lock is free,
    each job runs again, after its first run has ended.
    """
    path.with_name(f"{path.name}-renewals").touch()
    visibility, jobs = 3, 5
    began, gone = collections.defaultdict(list), {}
    all_begun = asyncio.Event()
    locked = True

    async def handler(payload):
        began[payload].append(time.monotonic())
        if len(began) == jobs:
            all_begun.set()
        try:
            await asyncio.sleep(60 if locked else 0)
        except asyncio.CancelledError:
            gone[payload] = time.monotonic()
            raise

    async with SqliteStore(path) as store, SqliteStore(path) as near:
        queue = store.queue("work", QueueOpts(visibility_timeout_s=visibility))
        await queue.enqueue_many(range(jobs))
        workers = [
            asyncio.create_task(Worker(store, "work", handler, grace=0).run()),
            asyncio.create_task(Worker(near, "work", handler, grace=0).run()),
        ]
        async with asyncio.timeout(20):
            await all_begun.wait()
        intruder = sqlite3.connect(path, isolation_level=None)
        intruder.execute("BEGIN IMMEDIATE")
        async with asyncio.timeout(30):
            while len(gone) < jobs:  # noqa: ASYNC110 - there is no event to wait for
                await asyncio.sleep(0.01)
        locked = False
        intruder.execute("ROLLBACK")
        intruder.close()
        await emptied(store, within=60)
        assert [] == [task for task in workers if task.done()]
        for task in workers:
            task.cancel()
        await asyncio.gather(*workers, return_exceptions=True)
        assert 0 == (await queue.stats()).dead

    assert [2] * jobs == [len(times) for times in began.values()]
    for payload, (first, second) in began.items():
        # The handler was cancelled before the job started again.
        assert first < gone[payload] < second
