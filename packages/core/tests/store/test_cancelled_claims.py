"""Cancelling a claim or a release leaves no job stranded under a claim that nobody holds."""

import asyncio

import pytest
from dict_engine import until

from alkstore_core import DatabaseError, JobState, QueueOpts, Store


async def test_a_claim_cancelled_in_flight_is_released(engine, store):
    """A `claim_one` call is cancelled after the database has claimed a job for it. The job becomes
    pending again, and the claim does not count as an attempt.
    """
    queue = store.queue("q")
    await queue.enqueue(1)
    gate = engine.hold("after", "claim")
    task = asyncio.create_task(queue.claim_one("w"))
    await gate.reached.wait()
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    gate.open()

    await until(lambda: "release" in engine.calls)
    job = await queue.get_job(1)
    assert (JobState.PENDING, 0, None) == (job.state, job.attempts, job.worker_id)


async def test_a_claim_cancelled_before_its_caller_resumes_is_released(engine, store):
    """An asyncio task calls `claim_batch`, and is cancelled after the claim has finished but before
    it receives the result. The job becomes pending again, with no attempt used.
    """
    queue = store.queue("q")
    await queue.enqueue(1)
    gate = engine.hold("after", "claim")
    task = asyncio.create_task(queue.claim_batch("w", 10))
    await gate.reached.wait()
    gate.open()
    # After one loop iteration the claim has finished, but its caller has not resumed.
    await asyncio.sleep(0)
    assert 1 == engine.data.jobs[1].attempts
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task

    await until(lambda: engine.data.jobs[1].attempts == 0)
    assert JobState.PENDING is engine.data.jobs[1].state


async def test_releasing_a_cancelled_claim_wakes_the_queue(engine, store):
    """When a `claim_one` call is cancelled after the database has claimed a job, the job is
    released, and code that waits on the queue's `wakes()` is woken.
    """
    queue = store.queue("q")
    await queue.enqueue(1)
    gate = engine.hold("after", "claim")
    async with queue.wakes() as wakes:
        task = asyncio.create_task(queue.claim_one("w"))
        await gate.reached.wait()
        waiting = asyncio.ensure_future(wakes.recv())
        task.cancel()
        gate.open()

        assert "q" == (await waiting).channel


async def test_a_cancelled_claim_that_found_no_job_releases_nothing(engine, store):
    """A `claim_one` call on an empty queue is cancelled just after its database query. Since it
    claimed no job, the store does not ask the engine to release one.
    """
    gate = engine.hold("after", "claim")
    task = asyncio.create_task(store.queue("q").claim_one("w"))
    await gate.reached.wait()
    task.cancel()
    gate.open()
    await asyncio.gather(task, return_exceptions=True)
    await until(lambda: not store._runtime._background)

    assert "release" not in engine.calls


async def test_an_error_in_a_cancelled_claim_is_logged(engine, store, caplog):
    """A `claim_one` call is cancelled, but its database query continues in the background and then
    fails. No caller is left to receive that error, so it is logged.
    """
    gate = engine.hold("before", "claim")
    engine.faults["claim"].append(DatabaseError("connection lost"))
    task = asyncio.create_task(store.queue("q").claim_one("w"))
    await gate.reached.wait()
    task.cancel()
    gate.open()
    await asyncio.gather(task, return_exceptions=True)

    await until(lambda: "connection lost" in caplog.text)


async def test_close_waits_for_cancelled_claims_to_be_released(engine):
    """A `claim_one` call is cancelled after the database has claimed a job, and the store is then
    closed. `Store.close` releases that job before it closes the engine.
    """
    store = Store(engine)
    await store.open()
    queue = store.queue("q")
    await queue.enqueue(1)
    gate = engine.hold("after", "claim")
    task = asyncio.create_task(queue.claim_one("w"))
    await gate.reached.wait()
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)
    closing = asyncio.create_task(store.close())
    await asyncio.sleep(0)
    gate.open()
    await closing

    assert JobState.PENDING is engine.data.jobs[1].state
    assert ["release", "close"] == engine.calls[-2:]


async def test_releasing_a_cancelled_claim_waits_for_the_write_lock(engine, store):
    """A `claim_one` call that has claimed a job is cancelled while a transaction holds the store's
    write lock. The job is released only after that transaction has ended.
    """
    queue = store.queue("q")
    await queue.enqueue(1)
    gate = engine.hold("after", "claim")
    task = asyncio.create_task(queue.claim_one("w"))
    await gate.reached.wait()
    async with store.begin_tx() as tx:
        task.cancel()
        gate.open()
        await asyncio.gather(task, return_exceptions=True)
        await until(lambda: store._runtime.slot._queue)
        assert "release" not in engine.calls
        await tx.rollback()

    await until(lambda: "release" in engine.calls)


async def test_a_late_release_does_not_affect_a_newer_claim(engine, clock, store):
    """A `claim_one` call is cancelled, and releasing its job takes so long that the claim expires
    and another worker claims the job. That worker can still ack it.
    """
    queue = store.queue("q", QueueOpts(visibility_timeout_s=5))
    await queue.enqueue(1)
    release = engine.hold("before", "release")
    claim = engine.hold("after", "claim")
    task = asyncio.create_task(queue.claim_one("w"))
    await claim.reached.wait()
    task.cancel()
    claim.open()
    await asyncio.gather(task, return_exceptions=True)
    await release.reached.wait()
    await clock.advance(6)
    handle = await queue.claim_one("other")
    release.open()
    await until(lambda: not store._runtime._background)

    assert 2 == handle.job.attempts
    assert await handle.ack()


async def test_cancelled_claims_leave_no_task_behind(engine, store):
    """A thousand concurrent `claim_one` calls are cancelled. All asyncio tasks that the store
    started for those calls come to an end.
    """
    before = asyncio.all_tasks()
    queue = store.queue("q")
    tasks = [asyncio.create_task(queue.claim_one("w")) for _ in range(1_000)]
    await asyncio.sleep(0)
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)

    await until(lambda: asyncio.all_tasks() == before)


@pytest.mark.parametrize("batch", [False, True])
@pytest.mark.parametrize("how", ["cancelled", "refused"])
async def test_a_handle_is_unusable_after_a_release_with_an_unknown_outcome(
    engine, store, how, batch
):
    """A worker's call to release a job takes effect in the database, but the worker sees it fail or
    be cancelled. A second worker then claims the job. Calls such as `ack` on the first worker's
    `JobHandle` return `False`, and the second worker can still ack the job.
    """
    queue = store.queue("q")
    await queue.enqueue(1)
    handle = await queue.claim_one("w")
    gate = engine.hold("after", "release")
    releasing = asyncio.create_task(queue.release_batch([handle]) if batch else handle.release())
    await gate.reached.wait()
    if how == "cancelled":
        releasing.cancel()
        error = asyncio.CancelledError
    else:
        error = DatabaseError
        gate.error = DatabaseError("nobody knows whether it is done")
    gate.open()
    with pytest.raises(error):
        await releasing
    engine.gates.clear()
    other = await queue.claim_one("x")
    assert handle.claim == other.claim

    assert handle.settled
    assert [False, False, False, False, False] == [
        await handle.release(),
        await handle.ack(),
        await handle.retry(),
        await handle.fail(),
        await handle.heartbeat(10),
    ]
    assert 0 == await queue.release_batch([handle])
    assert 0 == await queue.ack_batch([handle], "w")
    assert await other.ack()
