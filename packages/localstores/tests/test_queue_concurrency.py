"""Several processes on one queue, through its file or over HTTP."""

import asyncio

import pytest
from conftest import Refused

from alkstore_localstores import LocalStoreError
from alkstore_localstores._queue.local import LocalQueue
from alkstore_localstores.owner._admin import ask

# File locking does not depend on the Python version.
pytestmark = [pytest.mark.slow, pytest.mark.preloaded("localstores")]

PROCESSES = 6
MESSAGES = 300


def taken_by(actors) -> list:
    """Have all processes receive at once, and return all their receipts."""
    for actor in actors:
        actor.do("open")
    for actor in actors:
        actor.order("take")
    found = [receipt for actor in actors for receipt in actor.answer()]
    for actor in actors:
        actor.stop()
    return found


def assert_each_once(found) -> None:
    """All messages were delivered, none of them twice."""
    ids = {receipt.split(":")[0] for receipt in found}
    assert MESSAGES == len(found) == len(ids)


async def fill(directory, driver="sqlite3") -> None:
    """Send all messages."""
    async with LocalQueue(directory, driver=driver) as queue:
        outcomes = await queue.send_batch(range(MESSAGES))
        assert {"sent"} == {outcome.status for outcome in outcomes}


async def test_processes_on_one_file_share_its_messages(tmp_path, spawn):
    """Six processes open the same queue file with the sqlite3 driver, and all receive from it at
    once. Each message is delivered exactly once.
    """
    await fill(tmp_path)
    actors = [spawn("taker.py", "file", tmp_path) for _ in range(PROCESSES)]
    assert_each_once(await asyncio.to_thread(taken_by, actors))


@pytest.mark.parametrize("other", ["sqlite3", "turso"])
async def test_a_queue_on_turso_excludes_other_processes(tmp_path, spawn, other):
    """While a queue is open on Turso, another process cannot open it, and the queue
    keeps working.
    """
    async with LocalQueue(tmp_path, driver="turso") as queue:
        await queue.send("before")
        actor = spawn("taker.py", "file", tmp_path, other)
        said = await asyncio.to_thread(actor.do, "refused")
        assert "BINDING_SETUP_FAILED" == said
        await queue.send("after")
        assert 2 == (await queue.stats()).total


async def test_turso_cannot_open_a_file_that_a_sqlite_queue_has_open(tmp_path, spawn):
    """A `LocalQueue` has its file open with the sqlite3 driver. Another process tries to open that
    file with the Turso driver, and gets an error. The queue keeps working.
    """
    async with LocalQueue(tmp_path) as queue:
        actor = spawn("taker.py", "file", tmp_path, "turso")
        assert "BINDING_SETUP_FAILED" == await asyncio.to_thread(actor.do, "refused")
        raw = spawn("actor.py", "turso-single", tmp_path / "localqueue.sqlite")
        with pytest.raises(Refused):
            await asyncio.to_thread(raw.do, "open")
        await queue.send("x")
        assert 1 == (await queue.stats()).total


async def test_a_sqlite_queue_cannot_open_a_file_that_turso_has_open(tmp_path, spawn):
    """Another process has a queue's file open with Turso. Opening that file as a `LocalQueue` with
    the sqlite3 driver raises, and the other process still sees all the messages.
    """
    await fill(tmp_path)
    raw = spawn("actor.py", "turso-single", tmp_path / "localqueue.sqlite")
    await asyncio.to_thread(raw.do, "open")
    with pytest.raises(LocalStoreError) as caught:
        await LocalQueue(tmp_path).open()
    assert "BINDING_SETUP_FAILED" == caught.value.code
    found = await asyncio.to_thread(raw.do, "sql", "SELECT count(*) FROM messages")
    assert [[MESSAGES]] == found


@pytest.mark.repeat_on("sqlite3")
async def test_processes_share_messages_over_http(tmp_path, driver, spawn):
    """Six processes receive from the same queue at once, through one HTTP queue server. Each
    message is delivered exactly once.
    """
    made = await asyncio.to_thread(ask, tmp_path, {"command": "create", "resource": "jobs"})
    await fill(tmp_path / "queue-owned" / "jobs", driver)
    address = await asyncio.to_thread(spawn("owner.py", tmp_path, 0, driver, 0).answer)
    endpoint = f"{address}/queues/jobs"
    actors = [spawn("taker.py", "http", endpoint, made["token"]) for _ in range(PROCESSES)]
    assert_each_once(await asyncio.to_thread(taken_by, actors))
