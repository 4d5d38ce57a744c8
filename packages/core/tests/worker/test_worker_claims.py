"""When a `Worker` claims jobs, and how often it can be run."""

import asyncio

import pytest
from dict_engine import until
from worker_rig import until_quiet

from alkstore_core import (
    Closed,
    JobState,
    StopToken,
    Store,
)
from alkstore_core.worker import Worker


async def test_a_job_is_deleted_when_its_handler_returns(engine, store, work):
    """A job is enqueued, and a worker calls its handler with the job's payload. When the handler
    returns, the job is deleted from the queue.
    """
    await store.queue("q").enqueue({"to": "ada"})
    seen = []

    async def handler(payload):
        seen.append(payload)

    work(handler)
    await until(lambda: seen and not engine.data.jobs)

    assert [{"to": "ada"}] == seen


async def test_a_worker_is_woken_by_an_enqueue(engine, store, work):
    """A worker finds its queue empty and goes idle, without polling the database. When a job is
    then enqueued, the worker wakes up and handles it.
    """
    done = asyncio.Event()

    async def handler(_):
        done.set()

    work(handler)
    await until(lambda: "claim" in engine.calls)
    await until_quiet(engine)
    before = engine.calls.count("claim")
    await store.queue("q").enqueue(1)
    await done.wait()

    assert before == 2
    assert engine.calls.count("claim") > before


async def test_nothing_is_claimed_while_no_slot_is_free(engine, store, work):
    """With `concurrency=2`, a worker claims two of five jobs, and claims again only when a handler
    has finished.
    """
    await store.queue("q").enqueue_many(range(5))
    gates = {n: asyncio.Event() for n in range(5)}
    running = []

    async def handler(n):
        running.append(n)
        await gates[n].wait()

    work(handler, concurrency=2)
    await until(lambda: len(running) == 2)
    await store.queue("q").enqueue(0)
    await until_quiet(engine)
    claims = engine.calls.count("claim")
    claimed = sum(j.state is JobState.PROCESSING for j in engine.data.jobs.values())

    assert [0, 1] == running
    assert claims == 1
    assert claimed == 2

    gates[0].set()
    await until(lambda: running == [0, 1, 2])
    for gate in gates.values():
        gate.set()
    await until(lambda: not engine.data.jobs)


async def test_existing_jobs_are_handled_before_notifications_are_set_up(
    engine, store, work, monkeypatch
):
    """A worker handles the jobs already in its queue even while its subscription to notifications
    hangs.
    """
    await store.queue("q").enqueue(1)

    async def waiting(_):
        await asyncio.Event().wait()

    monkeypatch.setattr(engine.signals, "subscribe", waiting)

    async def handler(_):
        pass

    work(handler)
    await until(lambda: not engine.data.jobs)


async def test_a_store_that_is_not_open_is_refused(engine, clock):
    """`Worker.run` on a store that was never opened raises `Closed` instead of waiting."""

    async def handler(_):
        pass

    with pytest.raises(Closed, match="not open"):
        await Worker(Store(engine), "q", handler).run()


async def test_a_worker_runs_once(store, work):
    """Calling `run` again on a worker that has finished raises `RuntimeError`."""

    async def handler(_):
        pass

    running = work(handler)
    await running.end()

    with pytest.raises(RuntimeError, match="runs once"):
        await running.worker.run(StopToken())
