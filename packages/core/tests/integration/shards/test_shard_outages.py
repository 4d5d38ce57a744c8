"""A shard that is slow, down or frozen does not delay the others, and is served once
it recovers.
"""

import asyncio
import concurrent.futures
import threading

import pytest
from task_rig import running
from waiting import until

from alkstore_core import DatabaseError, StopToken
from alkstore_core._app.activity import Activity
from alkstore_core._app.shard_runner import app_runners
from alkstore_core._tasks.stores.stores import StoreSource
from alkstore_core._worker.jobs import completer, intake, isolation, pool
from alkstore_core._worker.service import run_together
from alkstore_core.support.shards import active_shard
from alkstore_core.worker import App, current_job
from alkstore_mem import MemStore


class Link:
    """Lets a test delay or fail the claims, saved outcomes and probes of the shard `eu`."""

    def __init__(self, monkeypatch):
        self.store = MemStore()
        self.before = {}
        """Maps `claim`, `save` and `probe` to a function that is awaited first."""
        self._intercept(monkeypatch, intake, "claim_many", "claim")
        self._intercept(monkeypatch, completer, "commit", "save")
        self._intercept(monkeypatch, MemStore, "now", "probe")

    def _intercept(self, monkeypatch, owner, name, kind):
        original = getattr(owner, name)

        async def intercepted(*args):
            if active_shard.get() == "eu" and kind in self.before:
                await self.before[kind]()
            return await original(*args)

        monkeypatch.setattr(owner, name, intercepted)

    def app(self, **options):
        return App("mem:", shards={"eu": self.store}, grace=0, **options)


@pytest.fixture
async def link(monkeypatch):
    """A `Link` to the shard `eu`, which works until the test changes it."""
    monkeypatch.setattr(pool, "STALLED_S", 0.05)
    link = Link(monkeypatch)
    async with link.store:
        yield link


async def refuse():
    """Fail like a server that is down."""
    raise DatabaseError("connection refused")


async def test_slow_shards_job_starts_although_the_main_store_is_busy(link, monkeypatch):
    """A worker has one slot, and the main store always has another job ready. A shard has one job,
    but answers claims so slowly that the worker fills its slot from the main store while it waits.
    The shard's job still starts eventually.
    """
    monkeypatch.setattr(pool, "SHORTEST_S", 0.01)
    monkeypatch.setattr(pool, "LONGEST_S", 0.01)
    app, answering, started = link.app(concurrency=1), asyncio.Event(), []

    async def slow():
        answering.clear()
        await asyncio.sleep(0.1)

    @app.task
    async def work() -> None:
        started.append(current_job().shard)
        if current_job().shard is None:
            await work.enqueue()
            await answering.wait()  # Keep the slot until the slow claim has been released.

    async def released():
        answering.set()

    link.before |= {"claim": slow, "save": released}
    await work.enqueue()
    async with running(app):
        await until(lambda: started)
        await work.using(shard="eu").enqueue()
        answering.set()
        await until(lambda: "eu" in started)
    await app.close()


async def test_a_slow_claim_leaves_a_slot_to_the_others(link, monkeypatch):
    """A worker has four free slots, and its query to claim a shard's jobs hangs. A job that is then
    enqueued in the main store still gets a slot and runs.
    """

    async def timed(seat, work):
        seat.timeout = 1 if active_shard.get() == "eu" else 0.1
        await work

    monkeypatch.setattr(pool.Seat, "timed", timed)
    app, claiming, answer = link.app(concurrency=4), asyncio.Event(), asyncio.Event()
    work = app.task(lambda: None, name="work", keep_result=60)

    async def wait():
        claiming.set()
        await answer.wait()

    async with running(app):
        for shard in (None, "eu"):
            await (await work.using(shard=shard).enqueue()).result()
        link.before["claim"] = wait
        await work.using(shard="eu").enqueue()
        await claiming.wait()
        await (await work.enqueue()).result()
        answer.set()
    await app.close()


async def test_a_shard_claims_again_after_a_stall(link, caplog):
    """A worker is running the first of a shard's two jobs when the shard stops answering its health
    checks. The worker logs once that the shard is not responding. When the shard answers again, the
    worker runs the second job.
    """
    app, answer, proceed = link.app(concurrency=1), asyncio.Event(), asyncio.Event()
    started = []

    @app.task(keep_result=60)
    async def work() -> None:
        started.append(current_job().shard)
        await proceed.wait()

    link.before["probe"] = answer.wait
    first, second = [await work.using(shard="eu").enqueue() for _ in range(2)]
    async with running(app):
        await until(lambda: started)
        other = await work.enqueue()
        await until(lambda: None in started)
        proceed.set()
        await asyncio.gather(first.result(), other.result())
        answer.set()
        await second.result()
    assert caplog.text.count("is not responding") == 1
    await app.close()


async def test_shard_that_cannot_save_does_not_hold_a_tasks_limit(link):
    """A task has `concurrency=1`, and the worker cannot save the outcomes of its jobs in one shard.
    Those unsaved jobs do not use up the limit, so the task's jobs in the main store still run.
    """
    app, started = link.app(concurrency=2), []

    @app.task(concurrency=1, keep_result=60)
    async def work() -> None:
        started.append(current_job().shard)

    link.before["save"] = refuse
    await app.enqueue_many(work.using(shard="eu").bind() for _ in range(50))
    async with running(app):
        await until(lambda: len(started) >= 2)
        for _ in range(3):
            await (await work.enqueue()).result()
        link.before.clear()
    await app.close()


@pytest.mark.parametrize("outage", ["down", "frozen"])
async def test_job_that_must_run_alone_does_not_wait_for_an_unavailable_shard(
    link, outage, monkeypatch
):
    """A worker suspects two jobs of having caused a crash, so it must run each with no other job
    running. The job in the shard "eu" is about to run when that shard becomes unavailable. The job
    in the main store runs during the outage, and the job in "eu" runs afterwards.
    """
    monkeypatch.setattr(isolation, "DRAIN_S", 600)
    monkeypatch.setattr(isolation, "PAUSE_S", 600)
    monkeypatch.setattr(isolation.Isolation, "suspects", lambda _, runs: list(runs))
    app, failed, back = link.app(), asyncio.Event(), asyncio.Event()
    work = app.task(lambda: None, name="work", keep_result=60)

    async def fail():
        failed.set()
        await (refuse() if outage == "down" else back.wait())

    async def begin_outage():
        link.before |= {"claim": fail, "probe": fail}

    link.before["save"] = begin_outage
    ref = await work.using(shard="eu").enqueue()
    async with running(app):
        await failed.wait()
        await (await work.enqueue()).result()
        link.before.clear()
        back.set()
        await ref.result()
    await app.close()


async def test_max_jobs_does_not_wait_for_an_unavailable_shard(link):
    """A worker is limited to one job with `max_jobs=1`. It runs a job from a shard, and cannot save
    the outcome because the shard is down. That job still counts towards the limit: the worker is
    ready to stop, and does not start a job that is waiting in the main store.
    """
    app, stop, started = link.app(), StopToken(), []
    work = app.task(lambda: started.append(1), name="work", keep_result=60)
    link.before |= {"save": refuse, "probe": refuse}
    await work.using(shard="eu").enqueue()
    runners = app_runners(app._source, app.runners, await app._source.open(), None)
    activity = Activity(runners, max_jobs=1)
    serving = asyncio.create_task(run_together(runners, None, stop, stop, StopToken()))
    try:
        await until(lambda: started)
        await work.enqueue()
        await until(activity.is_finished)
        assert activity.started() == 1
    finally:
        link.before.clear()
        stop.stop()
        await serving
    await app.close()


async def test_callers_share_the_opening_of_a_frozen_shard(tmp_path, monkeypatch):
    """Five concurrent calls enqueue to a shard whose database hangs while it is being opened. The
    calls share one attempt to open the database, so they do not use up the threads of the event
    loop's pool.
    """
    app = App("mem:", shards={"eu": f"sqlite:///{tmp_path}/eu.db"})
    work = app.task(lambda: None, name="work").using(shard="eu")
    answer, attempts, original = threading.Event(), [], StoreSource._open_own

    def frozen(source, found):
        attempts.append(found)
        answer.wait(60)
        return original(source, found)

    monkeypatch.setattr(StoreSource, "_open_own", frozen)
    asyncio.get_running_loop().set_default_executor(concurrent.futures.ThreadPoolExecutor(2))
    calls = asyncio.gather(*(work.enqueue() for _ in range(5)))
    try:
        await until(lambda: attempts)
        await asyncio.wait_for(asyncio.to_thread(int), 30)
    finally:
        answer.set()
    assert (len(await calls), len(attempts)) == (5, 1)
    await app.close()


async def test_busy_shards_claim_whole_batches(monkeypatch):
    """The main store and two shards each have 100 short jobs, and one worker with ten slots serves
    them all. The worker claims most of the jobs ten at a time, instead of one whenever a slot
    becomes free.
    """
    monkeypatch.setattr(pool.Seat, "_time_out", lambda _: None)
    monkeypatch.setattr(pool.Seat, "timeout", property(lambda _: 1, lambda *_: None), raising=False)
    monkeypatch.setattr(pool.Seat, "cycle", property(lambda _: 0.1, lambda *_: None), raising=False)
    app, sizes, done = App("mem:", shards={"eu": "mem:", "us": "mem:"}, prefetch=False), [], []
    claim_many = intake.claim_many

    async def counted(*args):
        claimed = await claim_many(*args)
        sizes.append(len(claimed.jobs))
        return claimed

    @app.task
    async def work() -> None:
        done.append(1)

    monkeypatch.setattr(intake, "claim_many", counted)
    for shard in (None, *app.shards):
        await app.enqueue_many(work.using(shard=shard).bind() for _ in range(100))
    async with running(app):
        await until(lambda: len(done) == 300)
    assert sizes.count(10) >= 20
    await app.close()
