"""Jobs that crash or hang do not stop healthy ones."""

import asyncio
import collections
import threading

import pytest

from alkstore_core import DatabaseError, QueueOpts
from alkstore_core.worker import Retry, Worker
from alkstore_core.worker._loop.jobs import isolation as _isolation
from alkstore_core.worker._loop.jobs import slots as _slots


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
    """Enqueue one job per letter and let the claims of the whole queue expire."""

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
async def test_when_jobs_are_isolated(store, work, crash, times, max_attempts, expected):
    """One crash slows nothing unless the next is fatal. Waiting suspects are not claimed."""
    await crash("abc", times, max_attempts=max_attempts)
    work(handler := Gated())
    await handler.after("", expected)
    attempts = [job.attempts for job in await store.queue("q").jobs()]
    assert attempts == [times + (name in expected) for name in "abc"]


async def test_other_queues_drain_pause_and_resume(store, runs, work, crash):
    """Suspects wait for running jobs and new jobs wait for suspects."""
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


async def test_a_suspect_waits_for_a_job_that_is_about_to_start(
    store, runs, work, crash, monkeypatch
):
    """Another worker of the process has claimed that job, and has not started it yet."""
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


async def test_long_jobs_do_not_stall_the_process(store, runs, work, crash, monkeypatch):
    """The drain and the pause end, but suspects still never overlap."""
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


async def test_a_stopped_worker_passes_its_turn_on(store, runs, work, crash):
    """Suspects of another queue wait for it, and no longer."""
    await crash("ab", 2)
    await crash("xy", 2, "other")
    first = work(handler := Gated())
    await handler.after("", "a")
    runs(Worker(store, "other", handler))
    first.stop.stop()
    await handler.after("", "a")
    await handler.after("a", "x")


async def test_isolation_resumes_after_a_failed_claim(engine, work, crash):
    """An outage neither strands the remaining suspects nor lets them run together."""
    await crash("abc", 2)
    work(handler := Gated())
    await handler.after("", "a")
    engine.faults["claim"].append(DatabaseError("away"))
    await handler.after("a", "b")


@pytest.mark.parametrize(("error", "wait"), [("failed", 5), ("failed", 5000), (None, 5)])
async def test_ordinary_retries_are_not_isolated(store, work, clock, error, wait):
    """Failed attempts are no crashes."""
    await store.queue("q").enqueue_many(list("abc"))
    for _ in range(2):
        for handle in await store.queue("q").claim_batch("w", 3):
            await handle.retry(error, 5)
        await clock.advance(wait)
    work(handler := Gated())
    await handler.after("", "abc")


async def test_retries_without_a_reason_do_not_serialize_a_backlog(
    engine, work, store, clock, caplog
):
    """They look like crashes only until the worker has seen its handler make one."""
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


async def test_a_job_that_failed_before_the_crash_is_protected(store, work, crash):
    """Its last attempt is not spent beside the job that may crash again."""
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
    """It costs two threads at most and is dead-lettered with the reason."""
    handler, calls = hanging
    await store.queue("q").enqueue_many(["hang", "healthy"])
    work(handler, concurrency=1, timeout=10)
    for count in (1, 2):
        await eventually(lambda count=count: len(calls) == count)
        await clock.advance(10)
        await eventually(lambda: True)
        assert calls == ["hang"] * count
        await clock.advance(291)
    await eventually(lambda: {"ack", "bury"} <= set(engine.calls))
    (dead,) = await store.queue("q").dead_jobs()
    assert calls == ["hang", "hang", "healthy"]
    assert "timed out" in dead.last_error


async def test_too_many_hung_threads_fail_the_worker(store, work, clock, hanging, monkeypatch):
    """The supervisor gets to restart a process that can no longer work."""
    monkeypatch.setattr(_slots, "SPARE_THREADS", 1)
    handler, calls = hanging
    await store.queue("q", QueueOpts(max_attempts=1)).enqueue_many(["hang"] * 3)
    running = work(handler, concurrency=1, timeout=10)
    for count in (1, 2):
        await eventually(lambda count=count: len(calls) == count)
        await clock.advance(301)
    with pytest.raises(RuntimeError, match="2 handler threads are hung"):
        await asyncio.wait_for(running.task, 30)
