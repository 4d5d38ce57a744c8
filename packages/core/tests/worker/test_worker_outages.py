"""A `Worker` waits out database errors, and ends on a closed store or an engine bug."""

import asyncio

import pytest
from dict_engine import wait_for
from worker_rig import job, until_quiet

from alkstore_core import (
    Closed,
    DatabaseError,
    QueueOpts,
)
from alkstore_core._store.process.timers import Backoff


async def test_an_unexpectedly_cancelled_claim_fails_the_worker(engine, store, work):
    """A worker's database call to claim jobs raises `CancelledError`, although nobody stopped the
    worker. `Worker.run` raises `RuntimeError` instead of returning normally.
    """
    engine.faults["claim"] += [asyncio.CancelledError()]

    running = work(lambda: None)
    with pytest.raises(RuntimeError, match="cancelled unexpectedly"):
        await running.task


async def test_a_failed_claim_is_retried(engine, store, work, caplog):
    """When claiming fails twice with a database error, the worker logs it, retries and handles the
    job.
    """
    await store.queue("q").enqueue(1)
    engine.faults["claim"] += [DatabaseError("away"), DatabaseError("away")]
    done = asyncio.Event()

    async def handler(_):
        done.set()

    work(handler)
    await asyncio.wait_for(done.wait(), 30)

    assert "cannot claim jobs, retrying: away" in caplog.text


@pytest.mark.parametrize("call", ["ack", "requeue"])
async def test_a_failed_ack_or_retry_is_saved_again(engine, store, work, caplog, call):
    """A handler has finished, and the worker's first try to save the job's ack or retry fails with
    a database error. The worker logs the error and tries the save again, without running the
    handler again.
    """
    await store.queue("q", QueueOpts(backoff_base_s=10)).enqueue(1)
    engine.faults[call] += [DatabaseError("away")]
    calls = []

    async def handler(_):
        calls.append(1)
        if call == "requeue":
            raise ValueError

    work(handler)
    await wait_for(lambda: job(engine) is None or job(engine).last_error)

    assert [1] == calls
    assert "cannot save 1 job outcomes, retrying: away" in caplog.text


async def test_the_pause_between_failed_saves_grows(engine, store, work, monkeypatch):
    """A job's ack fails four times in a row. The worker doubles its pause after each failure."""
    pauses, take = [], Backoff.take

    def record(backoff):
        pauses.append(take(backoff))
        return 0

    monkeypatch.setattr(Backoff, "take", record)
    await store.queue("q").enqueue(1)
    engine.faults["ack"] += [DatabaseError("away")] * 4

    work(lambda _: None)
    await wait_for(lambda: job(engine) is None)

    assert [0.1, 0.2, 0.4, 0.8] == pauses


async def test_a_worker_is_busy_while_it_claims(engine, store, work):
    """A worker's claim has not returned yet. The worker counts as busy, so that a burst does not
    end with a job on its way.
    """
    await store.queue("q").enqueue(1)
    running = work(lambda _: None)
    await wait_for(lambda: job(engine) is None and not running.worker.snapshot().busy)
    gate = engine.hold("after", "claim")
    await store.queue("q").enqueue(2)
    await gate.reached.wait()
    is_busy = running.worker.snapshot().busy
    gate.open()

    assert is_busy


async def test_a_failed_subscription_to_notifications_is_retried(
    engine, store, work, caplog, monkeypatch
):
    """A queue holds one job, and a worker's first try to subscribe to the queue's notifications
    fails. The worker logs the error and subscribes again, and the job is still processed.
    """
    await store.queue("q").enqueue(1)
    subscribe, tries = engine.signals.subscribe, []

    async def failing(topic):
        tries.append(topic)
        if len(tries) == 1:
            raise DatabaseError("away")
        return await subscribe(topic)

    monkeypatch.setattr(engine.signals, "subscribe", failing)

    async def handler(_):
        pass

    work(handler)
    await wait_for(lambda: not engine.data.jobs and len(tries) > 1)

    assert "cannot listen for new jobs, retrying: away" in caplog.text


async def test_closing_the_store_makes_run_raise_closed(engine, store, work):
    """A worker's store is closed while a handler is running. `Worker.run` cancels the handler and
    raises `Closed`.
    """
    await store.queue("q").enqueue(1)
    ends = []
    begun = asyncio.Event()

    async def handler(_):
        begun.set()
        try:
            await asyncio.Event().wait()
        finally:
            ends.append(1)

    running = work(handler)
    await begun.wait()
    await until_quiet(engine)
    await store.close()

    with pytest.raises(Closed, match="notifications for queue 'q' have ended"):
        await running.task
    assert [1] == ends


async def test_an_unexpected_error_in_a_claim_ends_the_worker(engine, store, work):
    """A worker's call to claim jobs raises `ZeroDivisionError`, as a bug in the engine might. Since
    this is not a database error, `Worker.run` raises it instead of retrying.
    """
    engine.faults["claim"] += [ZeroDivisionError("a bug")]

    async def handler(_):
        pass

    running = work(handler)

    with pytest.raises(ZeroDivisionError, match="a bug"):
        await running.task
