"""Transaction isolation on the memory engine's single connection. For a read from outside, an open
transaction is rolled back, and it is replayed on its next use.
"""

import pytest

from alkstore_core import DatabaseError, EnqueueOpts, QueueStats


def beginnings(statements):
    """How often a transaction was begun."""
    return statements.count("BEGIN")


def inserts(statements):
    """Count the INSERT statements, including replayed ones."""
    return sum(sql.startswith("INSERT INTO __alkstore_") for sql in statements)


async def test_nothing_is_seen_before_the_commit(store, other):
    """The writes of an open transaction are invisible to reads outside it, whether on the same
    store or on another. They become visible when it commits.
    """
    async with store.begin_tx() as tx:
        job_id = await tx.enqueue_tx("q", 1)
        await tx.publish_tx("s", 1)
        await tx.save_offset_tx("s", "c", 1)
        for client in (store, other):
            assert await client.queue("q").get_job(job_id) is None
            assert [] == await client.stream("s").read_since(0, 10)
            assert 0 == await client.stream("s").get_offset("c")
            assert [] == await client.queues()
        await tx.commit()

    for client in (store, other):
        assert job_id == (await client.queue("q").get_job(job_id)).id
        assert [1] == [event.offset for event in await client.stream("s").read_since(0, 10)]
        assert 1 == await client.stream("s").get_offset("c")


async def test_a_transaction_sees_its_own_writes(store):
    """A transaction enqueues a job and can read it back. A read from outside the transaction does
    not find the job. After that outside read, the transaction can still read the job.
    """
    async with store.begin_tx() as tx:
        job_id = await tx.enqueue_tx("q", 1)
        assert job_id == (await tx.get_job_tx("q", job_id)).id
        assert await store.queue("q").get_job(job_id) is None
        assert job_id == (await tx.get_job_tx("q", job_id)).id


async def test_a_rollback_leaves_nothing(store):
    """A transaction enqueues a job and is rolled back, and the queue is then empty. This also holds
    if the queue was read from outside the transaction while it was open.
    """
    for look in (False, True):
        async with store.begin_tx() as tx:
            await tx.enqueue_tx("q", 1)
            if look:
                await store.queue("q").stats()
        assert [] == await store.queue("q").jobs()
    assert [] == await store.queues()


async def test_a_replayed_transaction_keeps_its_ids_and_times(store, clock):
    """The memory engine rolls an open transaction back to serve a read from outside it, and then
    replays its writes. The committed rows still have their original ids, offsets and times.
    """
    await store.queue("q").enqueue("before")
    async with store.begin_tx() as tx:
        ids = [await tx.enqueue_tx("q", 1)]
        await clock.advance(10)
        await store.queue("q").stats()
        ids.append(await tx.enqueue_tx("q", 2, EnqueueOpts(delay=5)))
        await clock.advance(10)
        await store.queue("q").stats()
        offset = await tx.publish_tx("s", 3)
        await clock.advance(10)
        await store.queue("q").stats()
        await tx.commit()

    first, second = await store.queue("q").jobs(after_id=1)
    [event] = await store.stream("s").read_since(0, 10)
    assert ids == [first.id, second.id]
    assert (1_000, 1_010, 1_015) == (first.created_at, second.created_at, second.run_at)
    assert (offset, 1_020) == (event.offset, event.created_at)


async def test_a_transaction_is_not_replayed_without_outside_reads(store, statements):
    """The memory engine undoes an open transaction and replays its writes only to serve a read from
    outside it. A transaction that enqueues 100 jobs, with no such read, executes one BEGIN and
    exactly 100 INSERTs.
    """
    async with store.transaction() as tx:
        for number in range(100):
            await tx.enqueue_tx("q", number)

    assert 1 == beginnings(statements)
    assert 100 == inserts(statements)


async def test_consecutive_outside_reads_cause_one_replay(store, statements):
    """The memory engine rolls an open transaction back to serve a read from outside it, and later
    replays its writes. A hundred such reads in a row cause only one replay.
    """
    async with store.transaction() as tx:
        for number in range(10):
            await tx.enqueue_tx("q", number)
        for _ in range(100):
            assert 0 == (await store.queue("q").stats()).ready

    assert 2 == beginnings(statements)
    assert 20 == inserts(statements)


async def test_a_replay_repeats_only_effective_writes(store, statements):
    """The memory engine rolls an open transaction back to serve a read from outside it, and later
    replays it. The replay repeats only the writes that changed a row. It skips the transaction's
    reads, and its writes that had no effect.
    """
    await store.stream("s").save_offset("c", 9)
    async with store.transaction() as tx:
        await tx.enqueue_tx("q", 1)
        for _ in range(10):
            await tx.get_job_tx("q", 1)
            await tx.read_since_tx("s", 0, 10)
            await tx.save_offset_tx("s", "c", 5)
        await store.queue("q").stats()
        statements.clear()

    assert ["BEGIN", "COMMIT"] == [statements[0], statements[-1]]
    assert 3 == len(statements)


async def test_a_transaction_without_writes_is_not_replayed(store, statements):
    """The memory engine rolls an open transaction back to serve a read from outside it, and
    normally replays it before the commit. If the transaction has written nothing, its commit
    executes no SQL at all.
    """
    async with store.transaction() as tx:
        assert [] == await tx.read_since_tx("s", 0, 10)
        await store.queue("q").stats()
        statements.clear()

    assert [] == statements


@pytest.mark.slow
async def test_a_transaction_that_is_looked_at_often_is_replayed_once_per_read(store, statements):
    """To serve a read from outside an open transaction, the memory engine undoes the transaction's
    writes and later replays them. A transaction makes 3,000 writes, and is then used after each of
    20 outside reads. Its writes are replayed exactly 20 times, and all of them are committed.
    """
    async with store.transaction() as tx:
        for number in range(1_500):
            await tx.enqueue_tx("q", number)
            await tx.publish_tx("s", number)
        statements.clear()
        for _ in range(20):
            assert (
                QueueStats(
                    ready=0,
                    delayed=0,
                    processing=0,
                    lapsed=0,
                    expired=0,
                    dead=0,
                    oldest_ready_age_s=None,
                )
                == await store.queue("q").stats()
            )
            assert b"0" == (await tx.get_job_tx("q", 1)).payload

    assert 20 * 3_000 == inserts(statements)
    assert 1_500 == (await store.queue("q").stats()).ready
    assert 1_500 == (await store.stream("s").bounds()).count


@pytest.mark.parametrize("then", ["commit", "go on"])
async def test_a_replay_with_different_results_is_rejected(store, database, then):
    """A transaction enqueues a job. The memory engine rolls the transaction back to serve a read
    from outside it, and will replay it later. Meanwhile, raw SQL inserts another job. The replay
    would give the first job a different id, so the transaction raises and commits nothing.
    """
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", "ours")
    assert 0 == (await store.queue("q").stats()).ready
    database.connection.execute("UPDATE sqlite_sequence SET seq = 41")
    database.connection.execute(
        "INSERT INTO __alkstore_jobs SELECT 41, 'q', '1', NULL, 'ready', 0, 0, 0, NULL, 0, 1, 1, 1,"
        " NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL"
    )

    with pytest.raises(DatabaseError, match="differently"):
        await (tx.commit() if then == "commit" else tx.publish_tx("s", 1))
    await tx.rollback()
    assert [41] == [job.id for job in await store.queue("q").jobs()]


@pytest.mark.parametrize("undone", ["ABORT", "ROLLBACK"])
async def test_a_failed_statement_leaves_no_transaction(store, database, undone):
    """A trigger makes an enqueue fail inside a transaction that has already published an event. The
    enqueue raises `DatabaseError`, the commit raises too, and the event is not stored. The store
    can enqueue again once the trigger is dropped.
    """
    database.connection.execute(
        "CREATE TEMP TRIGGER refuse BEFORE INSERT ON __alkstore_jobs"
        f" BEGIN SELECT RAISE({undone}, 'no more jobs'); END"
    )
    with pytest.raises(DatabaseError, match="no more jobs") as refused:
        await store.queue("q").enqueue(1)
    assert "IntegrityError" == type(refused.value.__cause__).__name__
    async with store.begin_tx() as tx:
        await tx.publish_tx("s", 1)
        with pytest.raises(DatabaseError, match="no more jobs"):
            await tx.enqueue_tx("q", 1)
        assert [1] == [event.offset for event in await tx.read_since_tx("s", 0, 10)]
        with pytest.raises(DatabaseError, match="nothing was committed"):
            await tx.commit()

    database.connection.execute("DROP TRIGGER refuse")
    assert 1 == await store.queue("q").enqueue(1)
    assert [] == await store.streams()


async def test_a_direct_write_during_a_transaction_is_rejected(store, database):
    """A store has a transaction open on a `MemDatabase`. A call of `MemDatabase.write`, which
    writes to the database directly, raises `DatabaseError`. The open transaction can still commit.
    """
    async with store.begin_tx() as tx:
        await tx.enqueue_tx("q", 1)
        with pytest.raises(DatabaseError, match="wait until it ends"):
            database.write(iter(()))
        await tx.commit()

    assert 1 == (await store.queue("q").stats()).ready
