"""Stopping a `Worker`: the grace period, releasing jobs, and shutdown during an outage."""

import asyncio
import contextlib
import threading

import pytest
from dict_engine import asleep, until
from worker_rig import job

from alkstore_core import DatabaseError, JobState
from alkstore_core._worker import runner as runner_module


@pytest.fixture
def endless():
    """A handler that runs until `go` is set, and records which calls began and ended."""

    class Endless:
        def __init__(self):
            self.begun, self.go, self.ended = [], asyncio.Event(), []

        async def __call__(self, payload):
            self.begun.append(payload)
            try:
                await self.go.wait()
            finally:
                self.ended.append(payload)

    return Endless()


async def test_stop_finishes_running_jobs_and_claims_no_more(engine, store, work, endless):
    """A worker is stopped while it runs one job and a second job waits in the queue. It finishes
    and acks the first job, and never claims the second.
    """
    await store.queue("q").enqueue_many([1, 2])

    running = work(endless, concurrency=1)
    await until(lambda: [1] == endless.begun)
    running.stop.stop()
    await until(lambda: running.worker._stopping)
    endless.go.set()
    await running.task

    assert [1] == endless.begun
    assert job(engine, 1) is None
    assert (JobState.PENDING, 0) == (job(engine, 2).state, job(engine, 2).attempts)


async def test_running_jobs_are_released_after_the_grace_period(
    engine, store, work, clock, endless
):
    """A worker is stopped, and two handlers are still running when its grace period ends. It
    cancels them, and their jobs become pending again with no attempt used.
    """
    await store.queue("q").enqueue_many([1, 2])

    running = work(endless, grace=10)
    await until(lambda: [1, 2] == endless.begun)
    running.stop.stop()
    await asleep(clock, 1_010)
    await clock.advance(9)
    meanwhile = list(endless.ended)
    await clock.advance(1)
    await running.task

    assert [] == meanwhile
    assert [1, 2] == sorted(endless.ended)
    for number in (1, 2):
        assert (JobState.PENDING, 0) == (job(engine, number).state, job(engine, number).attempts)
        assert job(engine, number).last_error is None


async def test_a_handler_that_swallows_the_shutdown_cancellation_is_released(
    engine, store, work, clock
):
    """A stopping worker cancels a handler when the grace period ends, and the handler catches the
    cancellation and returns. Its job is not acked, but becomes pending again with no attempt used.
    """
    await store.queue("q").enqueue(1)
    begun = asyncio.Event()

    async def handler(_):
        begun.set()
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.Event().wait()

    running = work(handler, grace=10)
    await begun.wait()
    running.stop.stop()
    await asleep(clock, 1_010)
    await clock.advance(10)
    await running.task

    assert (JobState.PENDING, 0) == (job(engine).state, job(engine).attempts)
    assert job(engine).last_error is None


async def test_abort_ends_the_grace_period(engine, store, work, endless):
    """`Worker.run` takes a `stop` token, which gives running jobs a grace period to finish, and an
    `abort` token, which cancels them. While a job is running, `stop` and then `abort` are
    triggered. The job becomes pending again at once, with no attempt used.
    """
    await store.queue("q").enqueue(1)

    running = work(endless)
    await until(lambda: endless.begun)
    running.stop.stop()
    running.abort.stop()
    await running.task

    assert (JobState.PENDING, 0) == (job(engine).state, job(engine).attempts)


async def test_heartbeats_continue_during_the_grace_period(engine, store, work, clock, endless):
    """A worker is stopped while it runs a job. During the grace period it keeps renewing its claim
    on the job, and it acks the job when the handler returns.
    """
    await store.queue("q").enqueue(1)

    running = work(endless, grace=1_000)
    await until(lambda: endless.begun)
    running.stop.stop()
    await asleep(clock, 1_100)
    await clock.advance(100)
    await until(lambda: job(engine).claim_expires_at == 1_400)
    endless.go.set()
    await running.task

    assert {} == engine.data.jobs


async def test_cancelling_run_releases_jobs_at_once(engine, store, work, endless):
    """The asyncio task that executes `Worker.run` is cancelled while a job is running. The worker
    cancels the job's handler, puts the job back to pending with no attempt used, and raises
    `CancelledError`.
    """
    await store.queue("q").enqueue(1)

    running = work(endless)
    await until(lambda: endless.begun)
    running.task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running.task

    assert [1] == endless.ended
    assert (JobState.PENDING, 0) == (job(engine).state, job(engine).attempts)


async def test_a_claim_that_returns_after_the_worker_has_ended_is_released(
    engine, store, work, clock, monkeypatch
):
    """A worker shuts down while its database call to claim jobs is still unanswered. When that call
    finally returns a job, the job becomes pending again with no attempt used.
    """
    await store.queue("q").enqueue_many([1, 2])
    silence = asyncio.Event()
    telling = asyncio.Event()

    async def tell():
        telling.set()
        await silence.wait()

    async def handler(payload):
        if payload == 1:
            monkeypatch.setattr(running.worker._completer, "flush", tell)
            engine.hold("after", "claim")

    running = work(handler, concurrency=1)
    await until(lambda: engine.held)
    (claim,) = engine.held
    await asyncio.gather(telling.wait(), claim.reached.wait())
    running.abort.stop()
    for now in (1_005, 1_006):
        await asleep(clock, now)
        await clock.advance(now - clock.now())
    await running.task
    claim.open()

    await until(lambda: job(engine, 2).attempts == 0)
    assert JobState.PENDING is job(engine, 2).state


async def test_a_failed_release_at_shutdown_is_not_retried(engine, store, work, endless, caplog):
    """A worker that is shutting down tries to put its running job back to pending, and gets a
    database error. It logs the error and does not try again, because the first try may have worked
    and another worker may have the job by now.
    """
    await store.queue("q").enqueue(1)
    running = work(endless)
    await until(lambda: endless.begun)
    engine.faults["release"] += [DatabaseError("the answer is lost")]

    running.abort.stop()
    await running.task

    assert 1 == engine.calls.count("release")
    assert (JobState.PROCESSING, 1) == (job(engine).state, job(engine).attempts)
    assert "1 jobs may not have been released" in caplog.text
    assert "the answer is lost" in caplog.text


async def test_jobs_claimed_during_the_stop_are_released(engine, store, work, endless):
    """A worker is told to stop while it is claiming a job from the database. The claim succeeds,
    but the worker never starts the handler. The job becomes pending again with no attempt used.
    """
    await store.queue("q").enqueue(1)
    gate = engine.hold("after", "claim")

    running = work(endless)
    await gate.reached.wait()
    running.stop.stop()
    await until(lambda: running.worker._stopping)
    gate.open()
    await running.task

    assert [] == endless.begun
    assert (JobState.PENDING, 0) == (job(engine).state, job(engine).attempts)


async def test_a_job_cancelled_before_its_handler_starts_is_released(engine, store, work, endless):
    """A worker has claimed a job, and is aborted just before it calls the job's handler. The
    handler never starts, and the job becomes pending again with no attempt used.
    """
    await store.queue("q").enqueue(1)
    gate = engine.hold("after", "claim")

    running = work(endless)
    await gate.reached.wait()
    start = running.worker._dispatcher._start

    def start_and_cut(runs):
        start(runs)
        running.worker._stop()
        running.worker._cut_all()

    running.worker._dispatcher._start = start_and_cut
    gate.open()
    await running.task

    assert [] == endless.begun
    assert (JobState.PENDING, 0) == (job(engine).state, job(engine).attempts)


async def test_a_job_still_running_in_a_thread_is_not_released(engine, store, work, caplog):
    """A worker is stopped, and a synchronous handler is still running in its thread when the grace
    period ends. The worker logs this and ends. The job stays claimed, so that no other worker
    starts it yet.
    """
    await store.queue("q").enqueue(1)
    begun, go = threading.Event(), threading.Event()

    def handler(_):
        begun.set()
        go.wait(60)

    running = work(handler, grace=0)
    await asyncio.to_thread(begun.wait, 30)
    running.stop.stop()
    async with asyncio.timeout(30):
        await running.task
    state = job(engine)
    go.set()

    assert (JobState.PROCESSING, 1) == (state.state, state.attempts)
    assert "still running in its thread" in caplog.text
    assert "1 jobs could not be settled" in caplog.text


async def test_a_handler_that_ignores_cancellation_is_abandoned(engine, store, work, clock, caplog):
    """A stopping worker cancels a running handler when the shutdown grace period ends, but the
    handler ignores the cancellation and keeps running. Five seconds later, `Worker.run` returns
    anyway, and the handler's job stays claimed.
    """
    await store.queue("q").enqueue(1)
    begun, go = asyncio.Event(), asyncio.Event()

    async def handler(_):
        begun.set()
        while not go.is_set():
            try:
                await go.wait()
            except asyncio.CancelledError:
                continue

    running = work(handler, grace=10)
    await begun.wait()
    running.stop.stop()
    await asleep(clock, 1_010)
    await clock.advance(10)
    await asleep(clock, 1_010 + int(runner_module.CLEANUP_S))
    await clock.advance(5)
    await running.task
    state = job(engine)
    go.set()
    await asyncio.sleep(0)

    assert (JobState.PROCESSING, 1) == (state.state, state.attempts)
    assert "1 jobs could not be settled" in caplog.text


async def test_an_outage_does_not_block_shutdown(engine, store, work, clock, caplog):
    """A handler has returned, but every database call to ack its job fails. The worker is then told
    to stop. Five seconds after its shutdown grace period ends, the worker logs that it is giving up
    and returns, leaving the job claimed.
    """
    await store.queue("q").enqueue(1)
    engine.faults["ack"] += [DatabaseError("away")] * 10_000
    done = asyncio.Event()

    async def handler(_):
        done.set()

    running = work(handler, grace=10)
    await done.wait()
    await until(lambda: "job outcomes, retrying" in caplog.text)
    running.stop.stop()
    await asleep(clock, 1_010)
    await clock.advance(10)
    await asleep(clock, 1_015)
    await clock.advance(5)
    await running.task

    assert JobState.PROCESSING == job(engine).state
    assert "1 jobs could not be settled" in caplog.text


async def test_a_worker_leaves_no_task_and_no_thread(engine, store, work):
    """After `Worker.run` returns, all of the asyncio tasks and handler threads that it started come
    to an end.
    """
    await store.queue("q").enqueue_many(range(3))
    tasks = len(asyncio.all_tasks())
    threads = threading.active_count()

    def handler(_):
        pass

    running = work(handler)
    async with asyncio.timeout(30):
        while engine.data.jobs:  # noqa: ASYNC110 - threads have no event of this loop.
            await asyncio.sleep(0.001)
        await running.end()
        await until(lambda: len(asyncio.all_tasks()) == tasks)
        while threading.active_count() > threads:  # noqa: ASYNC110
            await asyncio.sleep(0.001)


async def test_a_hanging_claim_does_not_block_shutdown(engine, store, work, clock, endless, caplog):
    """A worker is stopped while its call to claim jobs hangs in the database. Six seconds after the
    grace period, `Worker.run` returns anyway and logs that the database was not responding.
    """
    gate = engine.hold("before", "claim")

    running = work(endless, grace=10)
    await gate.reached.wait()
    running.stop.stop()
    for now in (1_010, 1_015, 1_016):
        await asleep(clock, now)
        await clock.advance(now - clock.now())
    await running.task
    gate.open()

    assert "shut down while the database was not responding" in caplog.text
