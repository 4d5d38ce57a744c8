"""The supervisor kills a process with a blocked event loop only once it can finish no work."""

import asyncio
from types import SimpleNamespace

import pytest

from alkstore_core import open_store
from alkstore_core._supervisor import blocked
from alkstore_core._supervisor.process import Report
from alkstore_core.errors import DatabaseError


@pytest.fixture
async def store(tmp_path, monkeypatch):
    """Provide a store, and make the supervisor check without pausing."""
    monkeypatch.setattr(blocked, "CHECK_S", 0)
    async with open_store(f"sqlite:///{tmp_path}/jobs.db") as store:
        yield store


async def is_killed(store, answers, **report):
    """Return whether a blocked process is killed. `answers` lists which database checks succeed."""
    signals, over = [], asyncio.Event()
    process = SimpleNamespace(
        pid=1, silent_s=100, report=Report(pid=1, **report), send_signal=signals.append
    )

    def opener(each, store):
        async def open_it():
            if not each:
                over.set()
            if each and each.pop(0):
                return store
            raise DatabaseError("down")

        return open_it

    async with open_store("mem:") as other:
        stores = [opener(*pair) for pair in zip(answers, (store, other), strict=False)]
        task = asyncio.create_task(blocked.kill_if_blocked(process, 0, stores, 60))
        task.add_done_callback(lambda _: over.set())
        await over.wait()
        task.cancel()
        await asyncio.wait([task])
    return bool(signals)


@pytest.mark.parametrize("answers", [[[False] * 3], [[True, False, False], [True] * 3]])
async def test_blocked_process_with_a_claim_survives_an_outage(store, answers):
    """A worker process that has claimed a job stops responding while the database that holds the
    job is down. The process's supervisor cannot check whether the claim has expired, so it does not
    kill the process.
    """
    await store.queue("pay").enqueue(1)
    await store.queue("pay").claim_one("worker")
    assert not await is_killed(store, answers, worker_ids=["worker"])


async def test_a_shard_that_is_down_does_not_protect_a_process(store):
    """A worker process stops responding while one of its App's two databases is down. The reachable
    database shows no job claimed by that process. The supervisor kills the process, although it
    cannot check the other database.
    """
    assert await is_killed(store, [[False] * 3, [True] * 3], worker_ids=["worker"])


@pytest.mark.parametrize(("lease", "killed"), [(30, True), (3600, False)])
async def test_silent_process_is_left_alone_during_its_consumers_lease(store, lease, killed):
    """A worker process runs a stream consumer, and has sent its supervisor no heartbeat for 100
    seconds. If the consumer's lock has a one-hour lease, which is still valid, the supervisor does
    nothing. With a 30-second lease, the supervisor goes on to check in the database whether it can
    kill the process.
    """
    checked = []

    async def open_it():
        checked.append(True)
        return store

    process = SimpleNamespace(
        pid=1, silent_s=100, report=Report(pid=1, lease=lease), send_signal=lambda _: None
    )
    task = asyncio.create_task(blocked.kill_if_blocked(process, 60, [open_it], 60))
    for _ in range(10):
        await asyncio.sleep(0)
    task.cancel()
    await asyncio.wait([task])
    assert bool(checked) is killed
