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


async def test_a_call_that_cancels_itself_is_no_orderly_end(engine, store, work):
    """A worker that nobody stopped does not end as if somebody had."""
    engine.faults["claim"] += [asyncio.CancelledError()]

    running = work(lambda: None)
    with pytest.raises(RuntimeError, match="cancelled unexpectedly"):
        await running.task


async def test_a_claim_that_the_database_refuses_is_tried_again(engine, store, work, caplog):
    """An outage is told and waited out; the job is handled afterwards."""
    await store.queue("q").enqueue(1)
    engine.faults["claim"] += [DatabaseError("away"), DatabaseError("away")]
    done = asyncio.Event()

    async def handler(_):
        done.set()

    work(handler)
    await asyncio.wait_for(done.wait(), 30)

    assert "cannot claim jobs, retrying: away" in caplog.text


@pytest.mark.parametrize("call", ["ack", "requeue"])
async def test_an_outcome_that_the_database_refuses_is_told_again(
    engine, store, work, caplog, call
):
    """The handler runs once, and its outcome lands when the database takes it."""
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


async def test_wakes_that_the_database_refuses_are_tried_again(
    engine, store, work, caplog, monkeypatch
):
    """A worker that cannot attach tells so and attaches later."""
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


async def test_a_store_that_closes_ends_its_workers_with_an_error(engine, store, work):
    """`run` raises `Closed`; a handler under way is cancelled."""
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


async def test_a_fault_of_the_engine_ends_the_worker_with_it(engine, store, work):
    """What is no database trouble is not waited out for ever: it is raised."""
    engine.faults["claim"] += [ZeroDivisionError("a bug")]

    async def handler(_):
        pass

    running = work(handler)

    with pytest.raises(ZeroDivisionError, match="a bug"):
        await running.task
