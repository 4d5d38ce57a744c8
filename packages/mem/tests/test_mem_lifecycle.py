"""`MemStore`'s lifecycle: construction, URLs, opening, closing and garbage collection."""

import asyncio
import gc
import sqlite3
import threading
import time
import weakref
from pathlib import Path

import pytest

from alkstore_core import Closed, DatabaseError, Store, open_store
from alkstore_mem import MemDatabase, MemStore
from alkstore_mem._database import _image
from alkstore_mem._engine import _compiler


async def use(store):
    """Open a store, use its queues, streams and transactions, and close it."""
    async with store:
        await store.queue("q").enqueue(1)
        await (await store.queue("q").claim_one("w")).ack()
        await store.stream("s").publish(1)
        await store.stream("s").read_from_consumer("c", 1)
        await store.with_tx(lambda tx: tx.enqueue_tx("q", 2))


async def test_schema_and_statements_are_built_once_per_process():
    """After one `MemStore` has been used, 20 more are opened and used in the same process. They
    reuse the first store's schema and compiled SQL statements instead of building their own.
    """
    await use(MemStore())
    compiled = len(_compiler._done)
    for _ in range(20):
        await use(MemStore())

    assert _image.cache_info().misses <= 1
    assert compiled == len(_compiler._done)


def held():
    """How many threads and descriptors this process has."""
    return threading.active_count(), len(list(Path("/dev/fd").iterdir()))


async def test_a_store_has_no_file_and_no_thread():
    """Opening 20 `MemStore`s and enqueuing a job in each does not increase the number of open file
    descriptors or threads in the process.
    """
    await use(MemStore())
    before = held()
    stores = [MemStore() for _ in range(20)]
    for store in stores:
        await store.open()
        await store.queue("q").enqueue(1)

    assert before == held()
    for store in stores:
        await store.close()


async def test_the_constructor_creates_no_database():
    """Before `open`, a `MemStore` has no connection, and calls raise `Closed`."""
    store = MemStore()
    with pytest.raises(Closed, match=r"call open\(\) first"):
        await store.queues()

    assert store._runtime.engine._database._connection is None
    await store.close()


async def test_a_closed_store_stays_closed():
    """A `MemStore` can be closed repeatedly, and cannot be opened or used afterwards. Closing also
    discards its private in-memory database.
    """
    store = MemStore()
    await store.open()
    await store.queue("q").enqueue(1)
    database = store._runtime.engine._database
    connection = database.connection
    await asyncio.gather(store.close(), store.close())
    await store.close()

    for call in (store.open, store.queues):
        with pytest.raises(Closed):
            await call()
    with pytest.raises(sqlite3.ProgrammingError, match="closed"):
        connection.execute("SELECT 1")
    with pytest.raises(DatabaseError, match="discarded when its store closed"):
        database.connection  # noqa: B018 - asking is enough


async def test_a_shared_database_outlives_its_stores(database):
    """A new store on a `MemDatabase` finds the jobs that an earlier, closed store committed."""
    for expected in (1, 2):
        async with MemStore(database=database) as store:
            await store.queue("q").enqueue(1)
            assert expected == (await store.queue("q").stats()).ready


async def test_ids_are_not_reused_by_the_next_store(database):
    """A store on a `MemDatabase` enqueues jobs 1 to 3, acknowledges them, which deletes them, and
    is closed. The first job of a new store on that database gets id 4, not id 1.
    """
    async with MemStore(database=database) as store:
        await store.queue("q").enqueue_many([1, 2, 3])
        handles = await store.queue("q").claim_batch("w", 3)
        assert 3 == await store.queue("q").ack_batch(handles, "w")
    async with MemStore(database=database) as store:
        assert 4 == await store.queue("q").enqueue(4)


async def test_an_unreferenced_database_is_closed():
    """When nothing refers to a `MemDatabase` any more, garbage collection closes its connection.
    The database of a store that was dropped without `close` is freed too.
    """
    database = MemDatabase()
    async with MemStore(database=database) as store:
        await store.queue("q").enqueue(1)
    connection = database.connection
    forgotten = MemStore()
    await forgotten.open()
    left = weakref.ref(forgotten._runtime.engine._database)
    del database, store, forgotten
    gc.collect()

    assert left() is None
    with pytest.raises(sqlite3.ProgrammingError, match="closed"):
        connection.execute("SELECT 1")


async def test_an_open_store_keeps_its_database():
    """A `MemStore` is given a `MemDatabase` that nothing else refers to. After a garbage
    collection, the store can still enqueue a job.
    """
    async with MemStore(database=MemDatabase()) as store:
        gc.collect()

        assert 1 == await store.queue("q").enqueue(1)


async def test_diagnose_reports_nothing():
    """`diagnose` returns no findings for a new `MemStore`."""
    async with MemStore() as store:
        assert [] == await store.diagnose()


async def test_the_mem_url_gives_a_working_memstore(clock):
    """`open_store("mem:")` returns a `MemStore`, which can be opened and can store a job."""
    store = open_store("mem:", clock=clock)

    assert isinstance(store, MemStore)
    async with store:
        await store.queue("q").enqueue(1)
        [job] = await store.queue("q").jobs()
        assert 1_000 == job.created_at


@pytest.mark.parametrize("url", ["mem:x", "mem://", "mem:///app.db", "mem+x:"])
def test_a_url_with_extra_text_after_mem_is_rejected(url):
    """The only URL for an in-memory store is `mem:`. `open_store` raises `DatabaseError` for a
    variant such as `mem://` or `mem:///app.db`.
    """
    with pytest.raises(DatabaseError, match="mem: and nothing after it"):
        open_store(url)


def test_database_must_be_a_memdatabase():
    """`MemStore(database="shared")` raises an error that names the expected type."""
    with pytest.raises(DatabaseError, match="database must be a MemDatabase, not str"):
        MemStore(database="shared")


def test_memstore_has_no_join():
    """On other engines, `join` lets a store write in a transaction on the application's own
    connection. `MemStore` has no `join` method, because an application cannot connect to its
    database.
    """
    assert issubclass(MemStore, Store)
    assert not hasattr(MemStore, "join")


async def test_a_transaction_has_no_connection(store):
    """A `MemStore` transaction has no `connection` attribute."""
    async with store.begin_tx() as tx:
        assert not hasattr(tx, "connection")


async def test_a_store_uses_the_system_time_unless_a_clock_is_given(store):
    """A `MemStore` that is created without a clock reports the system time. A `MemStore` that is
    given a manual clock reports that clock's time.
    """
    async with MemStore() as by_the_host:
        before = int(time.time())
        assert before <= await by_the_host._runtime.engine.now() <= int(time.time())
    assert 1_000 == await store._runtime.engine.now()


async def test_notify_accepts_a_large_payload(store):
    """`notify` accepts a payload of 100,000 characters on the memory engine."""
    await store.notify("c", "x" * 100_000)


async def test_a_store_works_on_sqlite_without_serialization(monkeypatch):
    """A `MemStore` normally gets its tables by copying a serialized empty database. On a build of
    SQLite that cannot serialize databases, a store still opens and can enqueue a job.
    """
    monkeypatch.setattr(sqlite3, "Connection", object)
    _image.cache_clear()
    async with MemStore() as store:
        assert 1 == await store.queue("q").enqueue("tea")
    assert 0 == _image.cache_info().misses


async def test_old_sqlite_is_rejected(monkeypatch):
    """Opening a `MemStore` on SQLite 3.34 raises an error that names the required version."""
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 34, 1))
    with pytest.raises(DatabaseError, match=r"SQLite 3\.35 or later is required"):
        async with MemStore():
            pass
