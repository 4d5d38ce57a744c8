"""Waiting for the write lock: writers time out or get it in turn, and readers never wait."""

import asyncio
import time

import pytest
import pytest_asyncio

from alkstore_core import DatabaseError, EnqueueOpts
from alkstore_sqlite import SqliteOpts, SqliteStore

pytestmark = [pytest.mark.slow, pytest.mark.preloaded]


HAVE_TWIN = {
    "enqueue": (lambda store: store.queue("x").enqueue(1), "enqueue_tx"),
    "enqueue_many": (lambda store: store.queue("x").enqueue_many([1]), "enqueue_many_tx"),
    "publish": (lambda store: store.stream("x").publish(1), "publish_tx"),
    "publish_with_key": (
        lambda store: store.stream("x").publish_with_key("k", 1),
        "publish_with_key_tx",
    ),
    "publish_many": (lambda store: store.stream("x").publish_many([1]), "publish_many_tx"),
    "save_offset": (lambda store: store.stream("x").save_offset("c", 1), "save_offset_tx"),
    "notify": (lambda store: store.notify("x", 1), "notify_tx"),
    "outbox_enqueue": (lambda store: store.outbox("x").enqueue(1), "outbox_enqueue_tx"),
}
HAVE_NO_TWIN = {
    "begin_tx": lambda store: store.begin_tx(),
    "with_tx": lambda store: store.with_tx(lambda tx: tx.notify_tx("x", 1)),
    "claim_one": lambda store: store.queue("x").claim_one("me"),
    "claim_batch": lambda store: store.queue("x").claim_batch("me", 2),
    "ack_batch": lambda store: store.queue("x").ack_batch([1], "me"),
    "cancel": lambda store: store.queue("x").cancel(1),
    "redrive": lambda store: store.queue("x").redrive(1),
    "sweep_expired": lambda store: store.queue("x").sweep_expired(),
    "purge_dead": lambda store: store.queue("x").purge_dead(),
    "trim_to": lambda store: store.stream("x").trim_to(1),
    "try_lock": lambda store: store.try_lock("x", "me", 5),
    "schedule": lambda store: store.schedule("x", "@every 1s", "x", 1),
    "unschedule": lambda store: store.unschedule("x"),
}
READS = {
    "get_job": lambda store: store.queue("x").get_job(1),
    "jobs": lambda store: store.queue("x").jobs(),
    "dead_jobs": lambda store: store.queue("x").dead_jobs(),
    "stats": lambda store: store.queue("x").stats(),
    "read_since": lambda store: store.stream("x").read_since(0, 10),
    "read_from_consumer": lambda store: store.stream("x").read_from_consumer("c", 10),
    "get_offset": lambda store: store.stream("x").get_offset("c"),
    "consumers": lambda store: store.stream("x").consumers(),
    "bounds": lambda store: store.stream("x").bounds(),
    "schedules": lambda store: store.schedules(),
    "queues": lambda store: store.queues(),
    "streams": lambda store: store.streams(),
    "locks": lambda store: store.locks(),
    "diagnose": lambda store: store.diagnose(),
}


@pytest_asyncio.fixture
async def impatient(path):
    """A store whose writes wait at most 0.3 s for the write lock."""
    async with SqliteStore(path, opts=SqliteOpts(busy_timeout=0.3)) as store:
        yield store


@pytest.mark.parametrize("call", HAVE_TWIN)
async def test_a_write_during_the_tasks_own_transaction_names_the_tx_method(store, call):
    """An asyncio task has a transaction open, and calls a write method such as `enqueue` outside
    that transaction. The call would wait for the task's own write lock, so it raises at once. The
    error names the method to use instead, such as `enqueue_tx`.
    """
    write, twin = HAVE_TWIN[call]
    async with store.begin_tx():
        async with asyncio.timeout(1):
            with pytest.raises(DatabaseError, match=rf"\b{twin}\b"):
                await write(store)

    assert [] == await store.queues()
    assert [] == await store.streams()
    async with asyncio.timeout(1):
        await write(store)


@pytest.mark.parametrize("call", HAVE_NO_TWIN)
async def test_a_write_without_a_tx_form_raises_during_the_tasks_own_transaction(store, call):
    """An asyncio task has a transaction open, and calls a write method that has no `*_tx` variant
    for use in transactions. The call raises at once instead of waiting for the task's own write
    lock. The same call succeeds after the commit.
    """
    async with store.begin_tx() as tx:
        async with asyncio.timeout(1):
            with pytest.raises(DatabaseError, match=r"\bafter\b.*\btransaction\b|one transaction"):
                await HAVE_NO_TWIN[call](store)
        await tx.enqueue_tx("y", 1)
        await tx.commit()

    assert ["y"] == await store.queues()
    async with asyncio.timeout(1):
        await HAVE_NO_TWIN[call](store)


async def test_job_and_lock_handles_raise_during_the_tasks_own_transaction(store):
    """An asyncio task claims a job, takes a named lock and then opens a transaction. Calls such as
    `handle.ack` and `lock.renew` would wait for that transaction, so they raise at once. After the
    transaction ends, the job can be acknowledged and the lock released.
    """
    await store.queue("x").enqueue(1)
    handle = await store.queue("x").claim_one("me")
    lock = await store.try_lock("x", "me", 60)

    async with store.begin_tx():
        for call in (
            handle.ack,
            handle.retry,
            handle.fail,
            lambda: handle.heartbeat(60),
            handle.release,
            lambda: lock.renew(60),
            lock.release,
        ):
            async with asyncio.timeout(1):
                with pytest.raises(DatabaseError, match="after"):
                    await call()

    assert await lock.release()
    assert await handle.ack()


@pytest.mark.parametrize("call", READS)
async def test_reads_do_not_wait_for_a_writer(store, call):
    """An asyncio task has an open transaction with uncommitted writes, so it holds SQLite's write
    lock. Reads outside that transaction do not wait, and return only committed data. This holds for
    reads by the same task and by another.
    """
    await store.queue("x").enqueue("before")
    expected = await READS[call](store)

    async with store.begin_tx() as tx:
        await tx.enqueue_tx("x", "inside")
        await tx.publish_tx("x", "inside")
        async with asyncio.timeout(1):
            assert expected == await READS[call](store)
            assert expected == await asyncio.create_task(READS[call](store))


async def test_other_tasks_write_after_the_transaction_ends(store):
    """One asyncio task has a transaction open, so it holds SQLite's write lock. Writes that other
    asyncio tasks start on the same store wait, and succeed once the transaction commits.
    """
    async with store.begin_tx() as tx:
        waiting = [
            asyncio.create_task(store.queue("x").enqueue("beside")),
            asyncio.create_task(store.with_tx(lambda other: other.enqueue_tx("x", "after"))),
            asyncio.create_task(store.queue("x").claim_one("me")),
        ]
        await tx.enqueue_tx("x", "inside")
        done, _ = await asyncio.wait(waiting, timeout=0.05)
        assert set() == done
        await tx.commit()
    async with asyncio.timeout(5):
        await asyncio.gather(*waiting)

    jobs = await store.queue("x").jobs()
    assert [b'"after"', b'"beside"', b'"inside"'] == sorted(job.payload for job in jobs)


@pytest.mark.parametrize("call", ["enqueue", "begin_tx", "claim_one"])
@pytest.mark.realtime
async def test_a_write_times_out_and_names_the_task_that_holds_the_lock(impatient, call):
    """One asyncio task keeps a transaction open, so it holds SQLite's write lock. A write by a
    second task gives up after `busy_timeout`. The DatabaseError contains the name of the first
    task.
    """
    begun, let_go = asyncio.Event(), asyncio.Event()

    async def hold() -> None:
        async with impatient.begin_tx():
            begun.set()
            await let_go.wait()

    holder = asyncio.create_task(hold(), name="the-slow-import")
    await begun.wait()
    started = time.monotonic()
    calls = {name: write for name, (write, _) in HAVE_TWIN.items()} | HAVE_NO_TWIN
    async with asyncio.timeout(5):
        with pytest.raises(DatabaseError, match="the-slow-import"):
            await calls[call](impatient)
    waited = time.monotonic() - started
    let_go.set()
    await holder

    assert 0.29 <= waited < 2
    await calls[call](impatient)


@pytest.mark.realtime
async def test_writes_time_out_and_reads_work_while_another_program_holds_the_lock(
    impatient, path, spawn
):
    """While another program holds SQLite's write lock, writes raise after `busy_timeout`, and reads
    return at once.
    """
    await impatient.queue("x").enqueue("before")
    holder = spawn("holder.py", path)
    await holder.expect("held")

    for write in (
        lambda: impatient.queue("x").enqueue("during"),
        impatient.begin_tx,
        lambda: impatient.queue("x").claim_one("me"),
    ):
        started = time.monotonic()
        with pytest.raises(DatabaseError, match="locked"):
            async with asyncio.timeout(5):
                await write()
        assert 0.29 <= time.monotonic() - started < 2
    for read in READS.values():
        async with asyncio.timeout(0.25):
            await read(impatient)
    holder.tell("enough")
    await holder.expect("released")

    await impatient.queue("x").enqueue("after")
    payloads = [job.payload for job in await impatient.queue("x").jobs()]
    assert [b'"before"', b'"after"'] == payloads


async def test_a_write_succeeds_when_another_program_releases_the_lock_in_time(store, path, spawn):
    """An enqueue waits while another program holds the write lock, and succeeds once it is
    released.
    """
    holder = spawn("holder.py", path)
    await holder.expect("held")
    waiting = asyncio.create_task(store.queue("x").enqueue("patient"))
    done, _ = await asyncio.wait([waiting], timeout=0.1)
    assert set() == done
    holder.tell("enough")
    await holder.expect("released")

    async with asyncio.timeout(3):
        assert 1 == await waiting


async def test_a_joined_transaction_waits_for_a_foreign_lock(store, path, spawn, ways):
    """Another process holds SQLite's write lock. An application's transaction, which enqueues a job
    through `store.join`, waits for the lock. Once the lock is released, the transaction commits the
    job.
    """
    holder = spawn("holder.py", path)
    await holder.expect("held")

    async def write() -> None:
        async with ways.owner_of("AsyncSession", path) as owner, owner.begin():
            await store.join(owner).enqueue_tx("x", "patient")

    waiting = asyncio.create_task(write())
    done, _ = await asyncio.wait([waiting], timeout=0.1)
    assert set() == done
    holder.tell("enough")
    await holder.expect("released")
    async with asyncio.timeout(3):
        await waiting

    assert 1 == len(await store.queue("x").jobs())


async def test_a_transaction_begun_with_a_read_can_write_later(store, path, ways):
    """An application's transaction starts with a read through `store.join`. Another asyncio task
    then starts an enqueue outside that transaction. The transaction can still enqueue a job of its
    own and commit, and both jobs are stored.
    """
    async with ways.owner_of("AsyncSession", path) as owner:
        tx = store.join(owner)
        assert 0 == await tx.get_offset_tx("x", "c")
        between = asyncio.create_task(store.queue("x").enqueue("between"))
        await asyncio.wait([between], timeout=0.05)
        await tx.enqueue_tx("x", "joined")
        await owner.commit()
        await between

    assert 2 == len(await store.queue("x").jobs())


async def test_writes_of_many_tasks_and_transactions_interleave(store):
    """Sixty asyncio tasks write to one store at the same time. Half of them enqueue jobs directly,
    and half use transactions that each write a job and an event. In the end, the store holds
    exactly as many jobs and events as were written.
    """

    async def auto(number) -> None:
        for _ in range(5):
            await store.queue("x").enqueue(number)

    async def handle(number) -> None:
        for _ in range(5):
            async with store.transaction() as tx:
                await tx.enqueue_tx("x", number)
                await tx.publish_tx("x", number)

    async with asyncio.timeout(30):
        await asyncio.gather(*map(auto, range(30)), *map(handle, range(30, 60)))

    stats = await store.queue("x").stats()
    assert 300 == stats.ready
    assert 150 == (await store.stream("x").bounds()).count


async def test_a_delayed_enqueue_returns_at_once(store):
    """An enqueue with a delay of an hour returns at once, and the job counts as delayed."""
    async with asyncio.timeout(1):
        await store.queue("x").enqueue(1, EnqueueOpts(delay=3600))

    assert 1 == (await store.queue("x").stats()).delayed
