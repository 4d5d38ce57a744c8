"""Closing a store finishes accepted writes, ends open transactions and leaves a single file."""

import asyncio

import pytest

from alkstore_core import Closed
from alkstore_sqlite import SqliteStore


async def test_a_closed_store_stays_closed(path):
    """A store enqueues a job and is then closed several times, without an error. Opening the same
    store object again raises Closed. A new store on the same file finds the job.
    """
    store = SqliteStore(path)
    await store.open()
    await store.queue("work").enqueue("tea")
    await asyncio.gather(store.close(), store.close())
    await store.close()

    with pytest.raises(Closed):
        await store.open()
    async with SqliteStore(path) as another:
        assert 1 == (await another.queue("work").stats()).ready


async def test_closing_an_unopened_store_is_harmless(path):
    """`close` on a store that was never opened raises nothing and creates no file."""
    await SqliteStore(path).close()

    assert not path.exists()


async def test_close_rolls_back_an_open_transaction(path):
    """A transaction enqueues a job, and the store is closed before the commit. `tx.commit` then
    raises Closed, and the job is not stored.
    """
    store = SqliteStore(path)
    await store.open()
    tx = await store.begin_tx()
    await tx.enqueue_tx("work", "tea")
    async with asyncio.timeout(5):
        await store.close()

    with pytest.raises(Closed):
        await tx.commit()
    async with SqliteStore(path) as another:
        assert [] == await another.queue("work").jobs()


async def test_close_leaves_one_file(path):
    """After the last store on a file closes, no `-wal` or `-shm` file remains beside it."""
    async with SqliteStore(path) as store:
        await store.queue("work").enqueue_many(list(range(100)))
        async with store.transaction() as tx:
            await tx.publish_tx("events", 1)

    assert ["app.db"] == [entry.name for entry in path.parent.iterdir()]


async def test_closing_while_others_wait_ends_their_wait(path):
    """Writes that are waiting for the write lock when the store closes raise Closed promptly."""
    store = SqliteStore(path)
    await store.open()
    tx = await store.begin_tx()
    waiting = [
        asyncio.create_task(store.queue("x").enqueue(1)),
        asyncio.create_task(store.with_tx(lambda other: other.enqueue_tx("x", 2))),
    ]
    await asyncio.wait(waiting, timeout=0.05)
    async with asyncio.timeout(3):
        await store.close()
        outcomes = await asyncio.gather(*waiting, return_exceptions=True)

    assert [Closed, Closed] == [type(outcome) for outcome in outcomes]
    with pytest.raises(Closed):
        await tx.commit()


async def test_closing_under_load_loses_no_confirmed_write(path):
    """A store is closed while 25 asyncio tasks keep enqueuing jobs. Each task gets a Closed error.
    When the file is reopened, it has every job that was reported as stored.
    """
    store = SqliteStore(path)
    await store.open()
    promised, refused = [], []

    async def enqueue() -> None:
        while True:
            try:
                promised.append(await store.queue("x").enqueue("auto"))
            except Closed as error:
                refused.append(error)
                return

    async def transact() -> None:
        while True:
            try:
                async with store.transaction() as tx:
                    job_id = await tx.enqueue_tx("x", "handle")
            except Closed as error:
                refused.append(error)
                return
            promised.append(job_id)

    async def receive() -> None:
        async with store.queue("x").wakes() as wakes:
            async for _ in wakes:
                pass

    tasks = [
        asyncio.create_task(work())
        for work, number in ((enqueue, 20), (transact, 5), (receive, 5))
        for _ in range(number)
    ]
    await asyncio.wait(tasks, timeout=0.2)
    async with asyncio.timeout(5):
        await store.close()
        await asyncio.gather(*tasks)

    assert 25 == len(refused)
    assert promised
    async with SqliteStore(path) as another:
        jobs = await another.queue("x").jobs(limit=1_000_000)
    assert set(promised) <= {job.id for job in jobs}


async def test_a_cancelled_close_still_closes_the_store(path):
    """When `close` is cancelled, it finishes closing the store and its files before it raises
    CancelledError.
    """
    store = SqliteStore(path)
    await store.open()
    await store.queue("x").enqueue("tea")
    task = asyncio.create_task(store.close())
    await asyncio.sleep(0)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task

    with pytest.raises(Closed):
        await store.queue("x").jobs()
    assert ["app.db"] == [entry.name for entry in path.parent.iterdir()]
