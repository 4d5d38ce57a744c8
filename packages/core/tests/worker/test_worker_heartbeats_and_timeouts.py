"""A worker's heartbeats, lost claims and handler timeouts."""

import asyncio
import threading

import pytest
from dict_engine import asleep, until, wait_for
from worker_rig import job, until_quiet

from alkstore_core import DatabaseError, JobHandle, JobState, QueueOpts
from alkstore_core._worker.jobs import heartbeat
from alkstore_core.worker import ClaimLost


class Endless:
    """A handler that runs until `go` is set, and records the reason if it is cancelled."""

    def __init__(self):
        self.begun = []
        self.go = asyncio.Event()
        self.cancelled = []

    async def __call__(self, payload):
        self.begun.append(payload)
        try:
            await self.go.wait()
        except asyncio.CancelledError as error:
            self.cancelled.append(error.args[0])
            raise


@pytest.fixture
async def endless():
    """A handler that does not end by itself."""
    return Endless()


async def test_one_heartbeat_extends_all_claims_every_third_of_the_timeout(
    engine, store, work, clock, endless
):
    """A worker is running two jobs whose visibility timeout is 30 seconds. Every 10 seconds, it
    extends both claims with a single database call.
    """
    queue = store.queue("q", QueueOpts(visibility_timeout_s=30))
    await queue.enqueue_many([1, 2])

    work(endless)
    await until(lambda: [1, 2] == endless.begun)
    for beat in range(1, 7):
        await asleep(clock, 1_000 + beat * 10)
        await clock.advance(10)
        await until(lambda beat=beat: engine.calls.count("extend") == beat)
        expected = 1_000 + beat * 10 + 30
        await until(lambda due=expected: job(engine, 2).claim_expires_at == due)
    endless.go.set()
    await until(lambda: not engine.data.jobs)

    assert 6 == engine.calls.count("extend")
    assert [] == endless.cancelled


async def test_a_heartbeat_goes_ahead_of_queued_transactions(engine, store, work, clock, endless):
    """A heartbeat is due while one transaction holds the write lock and another waits for it. The
    claim is extended before the waiting transaction begins.
    """
    await store.queue("q", QueueOpts(visibility_timeout_s=30)).enqueue(1)
    work(endless)
    await asleep(clock, 1_010)
    commit = asyncio.Event()

    async def write():
        async with store.transaction():
            await commit.wait()
            return engine.calls.count("extend")

    writers = asyncio.gather(write(), write())
    await until_quiet(engine)
    await clock.advance(10)
    await until_quiet(engine)
    commit.set()

    assert [0, 1] == await writers


async def test_jobs_with_different_timeouts_get_separate_heartbeats(
    engine, store, work, clock, endless
):
    """A worker is running two jobs, with visibility timeouts of 30 and 90 seconds. It renews the
    first job's claim after 10 seconds and the second's after 30. Each renewal lasts for that job's
    own timeout.
    """
    await store.queue("q", QueueOpts(visibility_timeout_s=30)).enqueue(1)
    await store.queue("q", QueueOpts(visibility_timeout_s=90)).enqueue(2)

    work(endless)
    await until(lambda: len(endless.begun) == 2)
    await asleep(clock, 1_010)
    await clock.advance(25)
    await until(lambda: job(engine, 1).claim_expires_at == 1_055)
    between = job(engine, 2).claim_expires_at
    await asleep(clock, 1_030)
    await clock.advance(5)
    await until(lambda: job(engine, 2).claim_expires_at == 1_120)

    assert 1_090 == between
    assert 1_055 == job(engine, 1).claim_expires_at


class Extending:
    """A handler that sends its own heartbeat, and then runs until `go` is set."""

    def __init__(self, seconds):
        self.seconds = seconds
        self.go = asyncio.Event()
        self.extended = asyncio.Event()
        self.cancelled = []

    async def __call__(self, handle: JobHandle):
        assert await handle.heartbeat(self.seconds)
        self.extended.set()
        try:
            await self.go.wait()
        except asyncio.CancelledError as error:
            self.cancelled.append(error.args[0])
            raise


async def test_the_worker_keeps_renewing_a_claim_that_the_handler_shortened(
    engine, store, work, clock
):
    """A handler shortens its job's 300-second claim by calling `heartbeat(30)`. The worker then
    renews the claim every 10 seconds, so that it does not expire.
    """
    await store.queue("q", QueueOpts(visibility_timeout_s=300)).enqueue(1)
    handler = Extending(30)

    work(handler)
    await handler.extended.wait()
    ends = [job(engine).claim_expires_at]
    for beat in (1, 2, 3):
        await asleep(clock, 1_000 + beat * 10)
        await clock.advance(10)
        await until(lambda due=1_030 + beat * 10: job(engine).claim_expires_at == due)
    handler.go.set()
    await until(lambda: not engine.data.jobs)

    assert [1_030] == ends
    assert [] == handler.cancelled


async def test_the_worker_does_not_shorten_a_claim_that_the_handler_extended(
    engine, store, work, clock, endless
):
    """A worker normally renews a running job's claim for 30 seconds at a time. The job's handler
    extends the claim to 120 seconds with `heartbeat(120)`. The worker's own renewals do not make
    that claim expire any earlier.
    """
    await store.queue("q", QueueOpts(visibility_timeout_s=30)).enqueue_many([1, 2])
    handler = Extending(120)

    async def either(handle: JobHandle):
        await (handler(handle) if handle.job.id == 1 else endless(2))

    work(either)
    await handler.extended.wait()
    await until(lambda: endless.begun)
    for second in range(10, 100, 10):
        await asleep(clock, 1_000 + second)
        await clock.advance(10)
        await until(lambda due=1_030 + second: job(engine, 2).claim_expires_at == due)
    kept = job(engine).claim_expires_at
    await asleep(clock, 1_100)
    await clock.advance(10)
    await until(lambda: job(engine).claim_expires_at == 1_130)
    handler.go.set()
    endless.go.set()
    await until(lambda: not engine.data.jobs)

    assert 1_120 == kept
    assert [] == handler.cancelled


async def test_after_two_concurrent_renewals_the_worker_assumes_the_shorter_claim(
    engine, store, work, clock
):
    """A worker renews a job's claim for 300 seconds, while the job's handler renews the same claim
    for 30 seconds. The worker cannot know which renewal the database applied last. It therefore
    schedules its next renewal 10 seconds later, early enough for a 30-second claim.
    """
    await store.queue("q", QueueOpts(visibility_timeout_s=300)).enqueue(1)
    begun, beat, extended, go = (asyncio.Event() for _ in range(4))

    async def handler(handle: JobHandle):
        begun.set()
        await beat.wait()
        assert await handle.heartbeat(30)
        extended.set()
        await go.wait()

    work(handler)
    await begun.wait()
    await asleep(clock, 1_100)
    gate = engine.hold("before", "extend")
    await clock.advance(100)
    await gate.reached.wait()
    engine.gates.clear()
    clock._now += 1
    beat.set()
    await extended.wait()
    gate.open()
    await until(lambda: job(engine).claim_expires_at == 1_401)
    await asleep(clock, 1_111)
    go.set()
    await until(lambda: not engine.data.jobs)


async def test_a_heartbeat_for_a_deleted_job_cancels_its_handler(
    engine, store, work, clock, endless, caplog
):
    """A worker is running two jobs, and one of them is deleted from the queue. At the next
    heartbeat, the worker cancels the deleted job's handler with `ClaimLost`. The other job finishes
    normally.
    """
    queue = store.queue("q", QueueOpts(visibility_timeout_s=30))
    await queue.enqueue_many([1, 2])

    running = work(endless)
    await until(lambda: len(endless.begun) == 2)
    await queue.cancel(1)
    await asleep(clock, 1_010)
    await clock.advance(10)
    await until(lambda: endless.cancelled)
    endless.go.set()
    await until(lambda: not engine.data.jobs)

    (reason,) = endless.cancelled
    assert isinstance(reason, ClaimLost)
    assert "the job was deleted" in str(reason)
    assert "job 1 is cancelled" in caplog.text
    assert "too late" not in caplog.text
    assert 0 == running.worker.running


@pytest.mark.parametrize("trouble", ["refuses", "hangs"])
async def test_a_handler_is_cancelled_before_its_claim_expires_if_heartbeats_fail(
    engine, store, work, clock, endless, monkeypatch, trouble
):
    """A worker cannot renew a running job's claim, because its heartbeats hang or keep failing. It
    cancels the job's handler with `ClaimLost` one second before the claim expires.
    """
    monkeypatch.setattr(heartbeat, "TRY_AGAIN_S", 0.001)
    await store.queue("q", QueueOpts(visibility_timeout_s=30)).enqueue(1)
    if trouble == "hangs":
        engine.hold("before", "extend")
    else:
        engine.faults["extend"] += [DatabaseError("away")] * 10_000

    work(endless)
    await until(lambda: endless.begun)
    await asleep(clock, 1_010)
    await clock.advance(28)
    await until(lambda: "extend" in engine.calls)
    await asleep(clock, 1_029)
    early = list(endless.cancelled)
    await clock.advance(1)
    await until(lambda: endless.cancelled)

    assert [] == early
    assert isinstance(endless.cancelled[0], ClaimLost)
    assert clock.now() <= job(engine).claim_expires_at
    assert JobState.PROCESSING == job(engine).state


async def test_a_late_heartbeat_does_not_cancel_a_handler_twice(engine, store, work, clock):
    """A worker's heartbeat hangs until a job's claim expires, so the worker cancels the job's
    handler. The heartbeat finally returns while the handler is still in its `finally` block. The
    worker does not cancel the handler a second time.
    """
    await store.queue("q", QueueOpts(visibility_timeout_s=30)).enqueue(1)
    gate, cleaned_up, tasks = engine.hold("before", "extend"), asyncio.Event(), []

    async def handler(_):
        tasks.append(asyncio.current_task())
        try:
            await asyncio.Event().wait()
        finally:
            await cleaned_up.wait()

    work(handler, concurrency=1)
    await until(lambda: tasks)
    await asleep(clock, 1_010)
    await clock.advance(10)
    await until(gate.reached.is_set)
    await asleep(clock, 1_029)
    await clock.advance(21)
    await until(tasks[0].cancelling)
    gate.open()
    for _ in range(100):
        await asyncio.sleep(0)
    cancellations = tasks[0].cancelling()
    await store.queue("q").cancel(1)
    cleaned_up.set()

    assert 1 == cancellations


async def test_a_slow_claim_does_not_use_up_the_timeout(engine, store, work, clock, endless):
    """A worker allows each handler 5 seconds, and its database call to claim a job takes 6 seconds.
    The job's handler still starts and gets its full 5 seconds.
    """
    await store.queue("q").enqueue(1)
    gate = engine.hold("before", "claim")

    work(endless, timeout=5)
    await until(gate.reached.is_set)
    await clock.advance(6)
    gate.open()
    await asleep(clock, 1_011)

    assert ([1], []) == (endless.begun, endless.cancelled)


async def test_a_failed_heartbeat_is_retried(
    engine, store, work, clock, endless, monkeypatch, caplog
):
    """When one heartbeat raises a database error, the worker logs it and extends the claim again,
    without cancelling the handler.
    """
    monkeypatch.setattr(heartbeat, "TRY_AGAIN_S", 0.001)
    await store.queue("q", QueueOpts(visibility_timeout_s=30)).enqueue(1)
    engine.faults["extend"] += [DatabaseError("away")]

    work(endless)
    await until(lambda: endless.begun)
    await asleep(clock, 1_010)
    await clock.advance(10)
    await wait_for(lambda: job(engine).claim_expires_at == 1_040)

    assert "heartbeat failed: away" in caplog.text
    assert [] == endless.cancelled


async def test_a_job_that_takes_too_long_is_cancelled_and_retried(
    engine, store, work, clock, endless
):
    """When a handler runs longer than the worker's `timeout`, it is cancelled and its job is left
    pending for a retry, with a "timed out" error. The worker then starts the next job.
    """
    await store.queue("q", QueueOpts(backoff_base_s=10)).enqueue_many([1, 2])

    work(endless, timeout=20, concurrency=1)
    await until(lambda: [1] == endless.begun)
    await asleep(clock, 1_020)
    await clock.advance(20)
    await until(lambda: [1, 2] == endless.begun)

    assert JobState.PENDING == job(engine).state
    assert "timed out after 20 s" == job(engine).last_error
    assert ["it timed out"] == endless.cancelled


async def test_a_job_that_starts_beside_a_running_one_times_out_on_time(
    engine, store, work, clock, endless
):
    """One job has timed out but keeps running, so the worker sleeps until its next heartbeat. A
    second job starts, whose timeout comes sooner. It is cancelled at that timeout.
    """
    queue = store.queue("q", QueueOpts(visibility_timeout_s=300, backoff_base_s=100))
    await queue.enqueue(1)

    async def handler(payload):
        try:
            await endless(payload)
        finally:
            if payload == 1:
                await endless.go.wait()

    work(handler, timeout=20)
    await asleep(clock, 1_020)
    await clock.advance(20)
    await asleep(clock, 1_100)
    await queue.enqueue(2)
    await until(lambda: [1, 2] == endless.begun)
    await clock.advance(20)
    await until(lambda: job(engine, 2).last_error)
    endless.go.set()

    assert "timed out after 20 s" == job(engine, 2).last_error


async def test_a_handler_that_swallows_its_timeout_is_still_retried(engine, store, work, clock):
    """A handler is cancelled for exceeding its timeout, but catches `CancelledError` and returns
    normally. Its job is still left pending for a retry, with a "timed out" error.
    """
    await store.queue("q", QueueOpts(backoff_base_s=10)).enqueue(1)
    begun = asyncio.Event()

    async def handler(_):
        begun.set()
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            return

    work(handler, timeout=20)
    await begun.wait()
    await asleep(clock, 1_020)
    await clock.advance(20)
    await until(lambda: job(engine).state is JobState.PENDING)

    assert "timed out after 20 s" == job(engine).last_error
    assert "ack" not in engine.calls


async def test_a_handler_that_acks_after_its_timeout_is_not_retried(engine, store, work, clock):
    """A handler is cancelled for exceeding its timeout, but catches `CancelledError` and calls
    `handle.ack()`. Its job is deleted as successful, and is not retried.
    """
    await store.queue("q").enqueue(1)
    begun = asyncio.Event()

    async def handler(handle: JobHandle):
        begun.set()
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            await handle.ack()

    work(handler, timeout=20)
    await begun.wait()
    await asleep(clock, 1_020)
    await clock.advance(20)
    await until(lambda: not engine.data.jobs)

    assert "requeue" not in engine.calls


async def test_a_handler_that_ignores_its_timeout_keeps_its_claim(engine, store, work, clock):
    """An async handler is cancelled for exceeding its timeout, but ignores the cancellation and
    keeps running. The worker keeps renewing the job's claim. Once the handler returns, the job
    becomes pending for a retry.
    """
    await store.queue("q", QueueOpts(visibility_timeout_s=30)).enqueue(1)
    begun, go = asyncio.Event(), asyncio.Event()

    async def handler(_):
        begun.set()
        while not go.is_set():
            try:
                await go.wait()
            except asyncio.CancelledError:
                continue

    work(handler, timeout=5)
    await begun.wait()
    for second in range(1_005, 1_100, 5):
        await until(lambda: any(s.due <= clock.now() + 10 for s in clock._sleepers))
        await clock.advance(5)
        await until(lambda at=second: job(engine).claim_expires_at > at + 15)
    go.set()
    await until(lambda: job(engine).state is JobState.PENDING)


@pytest.mark.parametrize("raises", [False, True])
async def test_a_synchronous_handler_that_times_out_is_retried_only_if_it_then_raises(
    engine, store, work, clock, caplog, raises
):
    """A synchronous handler exceeds its timeout, but keeps running because its thread cannot be
    cancelled. Its job stays claimed meanwhile. If the handler returns, the job has succeeded. If it
    raises, the job becomes pending for a retry, with a "timed out" error.
    """
    await store.queue("q", QueueOpts(backoff_base_s=10)).enqueue(1)
    go = threading.Event()

    def handler(_):
        go.wait(30)
        if raises:
            raise ConnectionError

    work(handler, timeout=20)
    await asleep(clock, 1_020)
    await clock.advance(20)
    await until(lambda: "still running in its thread" in caplog.text)
    meanwhile = job(engine).state
    go.set()
    await wait_for(lambda: {"ack", "requeue"} & set(engine.calls))

    assert JobState.PROCESSING == meanwhile
    errors = [each.last_error for each in await store.queue("q").jobs()]
    assert ["timed out after 20 s"] * raises == errors


async def test_a_hung_synchronous_handler_keeps_its_claim(engine, store, work, clock, caplog):
    """A synchronous handler exceeds its timeout and hangs in its thread. The worker keeps renewing
    the job's claim, and reports the job as hung one claim's length after the timeout.
    """
    await store.queue("q", QueueOpts(visibility_timeout_s=90)).enqueue(1)
    go = threading.Event()
    calls = []

    def handler(_):
        calls.append(clock.now())
        go.wait(60)

    work(handler, timeout=20)
    await wait_for(lambda: calls)
    for due in (1_020, 1_030, 1_060, 1_090, 1_110, 1_120):
        assert ("is hung" in caplog.text) == (due > 1_110)
        await asleep(clock, due)
        await clock.advance(due - clock.now())
    await until(lambda: job(engine).claim_expires_at == 1_210)
    go.set()
    await wait_for(lambda: not engine.data.jobs)

    assert [1_000] == calls


async def test_an_ack_after_the_claim_expired_is_logged_and_ignored(
    engine, store, work, clock, caplog, monkeypatch
):
    """A handler blocks the event loop until its job's claim has expired, and then returns
    successfully. The job is not deleted as finished, and the worker logs that the outcome came too
    late.
    """
    monkeypatch.setattr(heartbeat, "TRY_AGAIN_S", 0.001)
    await store.queue("q", QueueOpts(visibility_timeout_s=30)).enqueue(1)

    async def handler(_):
        # Simulate a handler that blocks the event loop, so that no heartbeat is sent.
        clock._now += 31

    work(handler, concurrency=1)
    await until(lambda: "too late" in caplog.text)

    assert job(engine) is not None


async def test_a_job_whose_claim_has_expired_on_its_way_is_not_started(
    engine, store, work, clock, endless, caplog
):
    """The database takes 31 seconds to return a job whose claim lasts 30 seconds. The worker logs
    that the job was not started, and does not call the handler.
    """
    await store.queue("q", QueueOpts(visibility_timeout_s=30)).enqueue(1)
    gate = engine.hold("after", "claim")

    running = work(endless)
    await gate.reached.wait()
    clock._now += 31
    second_claim = engine.hold("before", "claim")
    gate.open()
    await until(lambda: "was not started" in caplog.text)

    assert [] == endless.begun
    assert 0 == running.worker.running
    second_claim.open()


async def test_a_job_whose_claim_is_about_to_expire_starts_after_a_renewal(
    engine, store, work, clock, endless
):
    """The database takes 29 seconds to return a job whose claim lasts 30 seconds. The worker renews
    the claim first, and then calls the handler, so that the job loses no attempt.
    """
    await store.queue("q", QueueOpts(visibility_timeout_s=30)).enqueue(1)
    gate = engine.hold("after", "claim")

    work(endless)
    await gate.reached.wait()
    clock._now += 29
    gate.open()
    await until(lambda: endless.begun)

    assert (1, 1_059) == (job(engine).attempts, job(engine).claim_expires_at)


async def test_an_unexpected_exception_does_not_stop_the_heartbeats(
    engine, store, work, clock, endless, monkeypatch, caplog
):
    """A worker's call to renew a job's claim raises an unexpected `ZeroDivisionError`. The worker
    logs the exception, tries again and renews the claim.
    """
    monkeypatch.setattr(heartbeat, "TRY_AGAIN_S", 0.001)
    await store.queue("q", QueueOpts(visibility_timeout_s=30)).enqueue(1)
    engine.faults["extend"] += [ZeroDivisionError("a bug")]

    work(endless)
    await until(lambda: endless.begun)
    await asleep(clock, 1_010)
    await clock.advance(10)
    await wait_for(lambda: job(engine).claim_expires_at == 1_040)

    assert "ZeroDivisionError: a bug" in caplog.text


async def test_closing_the_store_cancels_a_handler_at_the_next_heartbeat(
    engine, store, work, clock, endless
):
    """A worker's store is closed while a handler is running. When the job's claim is next due for
    renewal, the worker cancels the handler with the reason "the store was closed".
    """
    await store.queue("q", QueueOpts(visibility_timeout_s=30)).enqueue(1)

    running = work(endless)
    await until(lambda: endless.begun)
    monkey = asyncio.Event()
    running.worker._break = lambda _: monkey.set()
    await store.close()
    await monkey.wait()
    await asleep(clock, 1_010)
    await clock.advance(10)
    await until(lambda: endless.cancelled)
    running.task.cancel()

    assert "the store was closed" in str(endless.cancelled[0])
