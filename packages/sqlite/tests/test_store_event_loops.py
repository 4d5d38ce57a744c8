"""A store can be used only on the event loop that opened it."""

import asyncio
import threading

import pytest

from alkstore_core import AlkstoreError
from alkstore_sqlite import SqliteStore

pytestmark = pytest.mark.slow


def in_another_loop(call) -> BaseException | None:
    """Await a call on a new event loop in another thread, and return its exception, if any."""
    outcome = []

    async def attempt():
        try:
            async with asyncio.timeout(3):
                await call()
        except BaseException as error:  # noqa: BLE001 - returned to the test
            return error

    thread = threading.Thread(target=lambda: outcome.append(asyncio.run(attempt())))
    thread.start()
    thread.join(10)
    assert outcome, "it hangs"
    return outcome[0]


CALLS = {
    "enqueue": lambda store: store.queue("x").enqueue("strange"),
    "jobs": lambda store: store.queue("x").jobs(),
    "claim": lambda store: store.queue("x").claim_one("strange"),
    "notify": lambda store: store.notify("x", 1),
    "listen": lambda store: store.listen("x"),
    "subscribe": lambda store: store.stream("x").subscribe("strange"),
    "begin_tx": lambda store: store.begin_tx(),
    "try_lock": lambda store: store.try_lock("x", "strange", 60),
    "open": lambda store: store.open(),
    "close": lambda store: store.close(),
}


@pytest.mark.parametrize("call", CALLS)
async def test_another_event_loop_is_refused(store, call):
    """A store is opened on one event loop and then called from a second. The call raises an error
    that contains "event loop". The store keeps working on the first loop.
    """
    error = await asyncio.to_thread(in_another_loop, lambda: CALLS[call](store))

    assert isinstance(error, AlkstoreError)
    assert "event loop" in str(error)
    async with asyncio.timeout(3):
        job_id = await store.queue("x").enqueue("mine")
        handle = await store.queue("x").claim_one("me")
    assert job_id == handle.job.id


async def test_a_handle_of_another_event_loop_is_refused(store):
    """A transaction and a claimed job's handle are created on one event loop. Calling their methods
    from a second event loop raises an error. Both objects still work on the first loop afterwards.
    """
    await store.queue("x").enqueue("tea")
    handle = await store.queue("x").claim_one("me")
    async with store.begin_tx() as tx:
        for call in (lambda: tx.enqueue_tx("x", 1), tx.commit, tx.rollback):
            error = await asyncio.to_thread(in_another_loop, call)
            assert isinstance(error, AlkstoreError)
        await tx.enqueue_tx("x", "mine")
        await tx.commit()
    assert isinstance(await asyncio.to_thread(in_another_loop, handle.ack), AlkstoreError)

    assert await handle.ack()
    assert [b'"mine"'] == [job.payload for job in await store.queue("x").jobs()]


async def test_threads_may_share_a_file_with_stores_of_their_own(store, path):
    """A store waits on `queue.wakes`. A second thread opens its own store on the same file and
    enqueues a job on that queue. The first store is woken and sees the job.
    """

    async def elsewhere() -> None:
        async with SqliteStore(path) as own:
            await own.queue("x").enqueue("theirs")

    async with store.queue("x").wakes() as wakes:
        assert await asyncio.to_thread(in_another_loop, elsewhere) is None
        async with asyncio.timeout(5):
            await wakes.recv()

    assert [b'"theirs"'] == [job.payload for job in await store.queue("x").jobs()]
