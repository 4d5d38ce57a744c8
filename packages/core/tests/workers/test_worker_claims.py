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


async def test_a_job_whose_handler_returns_is_gone(engine, store, work):
    """The handler got the payload; the job is acknowledged."""
    await store.queue("q").enqueue({"to": "ada"})
    seen = []

    async def handler(payload):
        seen.append(payload)

    work(handler)
    await until(lambda: seen and not engine.data.jobs)

    assert [{"to": "ada"}] == seen


async def test_a_worker_is_woken_by_an_enqueue(engine, store, work):
    """An idle worker asks once as it begins and once as it is attached, and nothing more until a
    job is enqueued, which it then handles.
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
    """With two slots a worker holds two claims of five, and asks again when one is free."""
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


async def test_what_is_there_does_not_wait_for_wakes(engine, store, work, monkeypatch):
    """A worker begins with the jobs that it finds, before it can hear of others."""
    await store.queue("q").enqueue(1)

    async def waiting(_):
        await asyncio.Event().wait()

    monkeypatch.setattr(engine.signals, "subscribe", waiting)

    async def handler(_):
        pass

    work(handler)
    await until(lambda: not engine.data.jobs)


async def test_a_store_that_is_not_open_is_refused(engine, clock):
    """Nothing is waited out there: it is a mistake."""

    async def handler(_):
        pass

    with pytest.raises(Closed, match="not open"):
        await Worker(Store(engine), "q", handler).run()


async def test_a_worker_runs_once(store, work):
    """A second run is refused, as long as the first runs and afterwards."""

    async def handler(_):
        pass

    running = work(handler)
    await running.end()

    with pytest.raises(RuntimeError, match="runs once"):
        await running.worker.run(StopToken())
