"""Jobs that crash or hang do not stop healthy ones."""

import asyncio
import collections
import threading

import pytest

from alkstore_core import DatabaseError, QueueOpts
from alkstore_core._worker.jobs import isolation as _isolation
from alkstore_core._worker.jobs import slots as _slots
from alkstore_core.worker import Retry, Worker


async def eventually(condition):
    """Wait until a condition holds, then let the workers do whatever else they would."""
    async with asyncio.timeout(30):
        while not condition():  # noqa: ASYNC110
            await asyncio.sleep(0.001)
    for _ in range(200):
        await asyncio.sleep(0)


class Gated:
    """A handler whose jobs run until the test finishes them."""

    def __init__(self):
        self.running = set()
        self.gates = collections.defaultdict(asyncio.Event)

    async def __call__(self, name):
        self.running.add(name)
        try:
            await self.gates[name].wait()
        finally:
            self.running.remove(name)

    async def after(self, finished, expected):
        """Finish some jobs and check that exactly the expected ones run afterwards."""
        for name in finished:
            self.gates[name].set()
        await eventually(lambda: self.running == set(expected))
        assert self.running == set(expected)


@pytest.fixture
def crash(store, clock):
    """Return a function that enqueues one job per letter and lets all claims expire
    `times` times.
    """

    async def run(names, times, queue="q", max_attempts=3):
        source = store.queue(queue, QueueOpts(max_attempts=max_attempts))
        await source.enqueue_many(list(names))
        for _ in range(times):
            await source.claim_batch("crashed", 100)
            await clock.advance(301)

    return run


@pytest.mark.parametrize(
    ("times", "max_attempts", "expected"), [(1, 3, "abc"), (2, 3, "a"), (1, 2, "a"), (2, 25, "a")]
)
async def test_jobs_run_alone_after_two_crashes_or_before_their_last_attempt(
    store, work, crash, times, max_attempts, expected
):
    """A worker crashes while it runs three jobs, so any of them may be the cause. The next worker
    starts only one of them at a time if this has happened twice, or if the jobs have just one
    attempt left. Otherwise it starts all three together.
    """
    await crash("abc", times, max_attempts=max_attempts)
    work(handler := Gated())
    await handler.after("", expected)
    attempts = [job.attempts for job in await store.queue("q").jobs()]
    assert attempts == [times + (name in expected) for name in "abc"]


async def test_jobs_that_crashed_twice_run_alone_across_queues(store, runs, work, crash):
    """Jobs A and B were running during two worker crashes, so each must now run with no other job
    in the process. Job X from another queue is already running, and more jobs are then enqueued in
    both queues. A starts after X ends, B after A ends, and the new jobs only after B ends.
    """
    await crash("ab", 2)
    await store.queue("other").enqueue("x")
    runs(Worker(store, "other", handler := Gated()))
    await handler.after("", "x")
    work(handler)
    await handler.after("", "x")
    await store.queue("other").enqueue_many(["y", "z"])
    await store.queue("q").enqueue_many(["c", "d"])
    await handler.after("x", "a")
    await handler.after("a", "b")
    await handler.after("b", "cdyz")


async def test_a_job_that_must_run_alone_waits_for_one_about_to_start(
    store, runs, work, crash, monkeypatch
):
    """Job A was running during two worker crashes, so it must now run with no other job in the
    process. Another worker in that process has claimed job X, but has not yet called its handler. A
    starts only after X has run and finished.
    """
    claimed, may_start = asyncio.Event(), asyncio.Event()

    async def before_start(_, jobs):
        if jobs and jobs[0].job.queue == "other":
            claimed.set()
            await may_start.wait()

    monkeypatch.setattr(_isolation.Isolation, "before_start", before_start)
    await crash("a", 2)
    await store.queue("other").enqueue("x")
    runs(Worker(store, "other", handler := Gated()))
    await claimed.wait()
    work(handler)
    await eventually(lambda: _isolation._lines[asyncio.get_running_loop()].routes)
    may_start.set()
    await handler.after("", "x")
    await handler.after("x", "a")


async def test_a_job_that_should_run_alone_starts_anyway_after_a_time_limit(
    store, runs, work, crash, monkeypatch
):
    """Job A was running during two worker crashes, so it waits until it can run with no other job
    in the process. Job X from another queue is already running, and does not finish. After a time
    limit, A stops waiting and runs alongside X.
    """
    monkeypatch.setattr(_isolation, "DRAIN_S", 0.01)
    monkeypatch.setattr(_isolation, "PAUSE_S", 0.02)
    await crash("ab", 2)
    await store.queue("other").enqueue("x")
    runs(Worker(store, "other", handler := Gated()))
    await handler.after("", "x")
    work(handler)
    await handler.after("", "ax")
    await store.queue("other").enqueue("y")
    await handler.after("", "axy")
    await store.queue("q").enqueue("c")
    await handler.after("a", "bcxy")


async def test_a_stopped_worker_lets_another_worker_run_a_job_alone(store, runs, work, crash):
    """Jobs that were running during earlier crashes must run alone, with no other job in the
    process. Workers A and B share a process, and each has two such jobs in its queue. A is told to
    stop while it runs its first job. Once that job has finished, B starts one of its jobs.
    """
    await crash("ab", 2)
    await crash("xy", 2, "other")
    first = work(handler := Gated())
    await handler.after("", "a")
    runs(Worker(store, "other", handler))
    first.stop.stop()
    await handler.after("", "a")
    await handler.after("a", "x")


async def test_jobs_still_run_alone_after_a_failed_claim(engine, work, crash):
    """Three jobs were running during two worker crashes, so a new worker runs them one at a time.
    After one job has finished, the worker's call to claim the next fails with a database error. The
    worker tries again, and still starts only one of the two remaining jobs.
    """
    await crash("abc", 2)
    work(handler := Gated())
    await handler.after("", "a")
    engine.faults["claim"].append(DatabaseError("away"))
    await handler.after("a", "b")


@pytest.mark.parametrize(("error", "wait"), [("failed", 5), ("failed", 5000), (None, 5)])
async def test_jobs_that_were_only_retried_run_together(store, work, clock, error, wait):
    """A worker runs jobs one at a time if it suspects them of causing crashes. Three jobs were each
    retried twice with `handle.retry`, without any crash. The worker runs all three together.
    """
    await store.queue("q").enqueue_many(list("abc"))
    for _ in range(2):
        for handle in await store.queue("q").claim_batch("w", 3):
            await handle.retry(error, 5)
        await clock.advance(wait)
    work(handler := Gated())
    await handler.after("", "abc")


async def test_retries_without_a_reason_are_not_mistaken_for_crashes(
    engine, work, store, clock, caplog
):
    """A worker runs jobs one at a time if it suspects them of causing crashes. A handler keeps
    raising `Retry` without a reason, so its jobs use up attempts and store no error, just as after
    a crash. The worker still does not switch to running them one at a time.
    """
    await store.queue("q", QueueOpts(max_attempts=9)).enqueue_many(list("abc"))
    calls = []

    async def handler(name):
        calls.append(name)
        raise Retry(delay=5)

    work(handler)
    for attempt in range(1, 4):
        await eventually(lambda attempt=attempt: engine.calls.count("requeue") >= 3 * attempt)
        await clock.advance(5000)
    assert calls[:9] == list("abc") * 3
    assert "isolation" not in caplog.text


async def test_a_job_on_its_last_attempt_waits_for_another_from_the_same_crash(store, work, crash):
    """Jobs A and P were running when their worker crashed, and either may have caused the crash. A
    has only one attempt left, which a second crash would use up. A new worker therefore runs P
    first, and claims A only after P has finished.
    """
    await store.queue("q").enqueue("a")
    await (await store.queue("q").claim_one("w")).retry("failed", 0)
    await crash("p", 1)
    work(handler := Gated())
    await handler.after("", "p")
    assert (await store.queue("q").stats()).processing == 1
    await handler.after("p", "a")


@pytest.fixture
def hanging():
    """Return a synchronous handler that hangs on the payload `hang`, and its calls."""
    calls, release = [], threading.Event()

    def handler(payload):
        calls.append(payload)
        if payload == "hang":
            release.wait(60)

    yield handler, calls
    release.set()


async def test_a_hung_job_frees_its_slot(engine, store, work, clock, hanging):
    """A worker can run one job at a time, and has two jobs to run. The first job's synchronous
    handler hangs past its timeout. One claim's length later, the second job gets the slot, while
    the first job is still claimed.
    """
    handler, calls = hanging
    await store.queue("q").enqueue_many(["hang", "healthy"])
    work(handler, concurrency=1, timeout=10)
    await eventually(lambda: calls)
    await outlast(clock, 10, 300)
    await eventually(lambda: "ack" in engine.calls)
    assert calls == ["hang", "healthy"]
    assert [(1, 1)] == [(job.id, job.attempts) for job in await store.queue("q").jobs("processing")]


async def outlast(clock, limit, claim):
    """Advance past a job's timeout and one claim's length, with time for each heartbeat."""
    for seconds in (limit, *[claim // 6] * 6):
        await clock.advance(seconds)
        await eventually(lambda: True)


async def test_too_many_hung_threads_fail_the_worker(store, work, clock, hanging, monkeypatch):
    """A worker has a limited number of spare threads to replace those of synchronous handlers that
    hang. When more handlers hang than that, `Worker.run` raises `RuntimeError` so that the process
    can be restarted.
    """
    monkeypatch.setattr(_slots, "SPARE_THREADS", 1)
    handler, calls = hanging
    await store.queue("q", QueueOpts(max_attempts=1)).enqueue_many(["hang"] * 3)
    running = work(handler, concurrency=1, timeout=10)
    for count in (1, 2):
        await eventually(lambda count=count: len(calls) == count)
        await outlast(clock, 10, 300)
    with pytest.raises(RuntimeError, match="2 handler threads are hung"):
        await asyncio.wait_for(running.task, 30)
