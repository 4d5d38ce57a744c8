"""Our asyncio tasks never start eagerly, and a worker fails if one of its own ends early."""

import asyncio
import inspect

import pytest
from dict_engine import until

from alkstore_core._worker.jobs.heartbeat import Heartbeat
from alkstore_core.support.spawning import start_task


async def nothing(_):
    """Return at once."""


@pytest.fixture
async def traced():
    """The coroutine names seen by a task factory that wraps the eager one, if Python has it."""
    names, loop = [], asyncio.get_running_loop()
    eager = {"eager_start": True} if hasattr(asyncio, "eager_task_factory") else {}

    def factory(loop, coro, **options):
        names.append(coro.__qualname__)
        return asyncio.Task(coro, loop=loop, **options | eager)

    loop.set_task_factory(factory)
    yield names
    loop.set_task_factory(None)


async def test_start_task_never_starts_eagerly(traced):
    """An event loop has a custom task factory that starts asyncio tasks eagerly, as soon as they
    are created. alkstore's `start_task` helper still creates its task through that factory, but
    returns before the coroutine has run.
    """
    task = start_task(nothing(1))
    assert not task.done()
    assert "nothing" in traced
    await task


async def test_a_task_cancelled_before_it_starts_closes_its_coroutine(traced):
    """The library's `start_task` helper creates an asyncio task for a coroutine, and the task is
    cancelled before it starts. The coroutine is closed, so Python does not warn that it was never
    awaited.
    """
    task = start_task(work := nothing(1))
    task.cancel()
    await asyncio.wait([task])
    assert task.cancelled()
    assert inspect.CORO_CLOSED == inspect.getcoroutinestate(work)


async def test_a_worker_runs_a_job_with_an_eager_task_factory(traced, engine, store, work):
    """An event loop is set to start asyncio tasks eagerly, as soon as they are created. A worker on
    that loop still claims and completes a job.
    """
    await store.queue("q").enqueue(1)
    work(nothing)
    await until(lambda: not engine.data.jobs)


async def test_a_background_task_that_returns_fails_the_worker(work, monkeypatch):
    """A worker sends heartbeats from a background asyncio task, which should run for as long as the
    worker does. If that task returns early, `Worker.run` raises `RuntimeError` instead of
    continuing without heartbeats.
    """
    monkeypatch.setattr(Heartbeat, "run", nothing)
    with pytest.raises(RuntimeError, match="'nothing' returned unexpectedly"):
        await work(nothing).task


@pytest.mark.parametrize("name", ["Heartbeat.run", "check for paused queues"])
async def test_a_cancelled_background_task_fails_the_worker(work, name):
    """When other code cancels one of a worker's background asyncio tasks (sending heartbeats, or
    checking for paused queues), `Worker.run` raises a `RuntimeError` that names the task.
    """

    def named():
        return [task for task in asyncio.all_tasks() if task.get_name() == name]

    running = work(nothing)
    await until(named)
    named()[0].cancel()
    with pytest.raises(RuntimeError, match=f"{name!r} was cancelled unexpectedly"):
        await running.task
