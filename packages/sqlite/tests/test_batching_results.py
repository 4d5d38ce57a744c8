"""Concurrent calls share a commit, and each gets its own result or error."""

import asyncio

import pytest
from sqlalchemy import text

from alkstore_core import DatabaseError
from alkstore_sqlite import SqliteStore


@pytest.mark.parametrize("verdict", ["ABORT", "FAIL", "ROLLBACK"])
async def test_a_rejected_row_fails_only_its_own_call(store, sql, verdict):
    """When a trigger rejects one of 50 concurrent enqueues, only that call raises, and the other
    jobs are stored under the ids returned.
    """
    await store.queue("x").enqueue(0)
    sql(
        "CREATE TRIGGER picky BEFORE INSERT ON __alkstore_jobs "
        "WHEN NEW.payload = CAST('13' AS BLOB) "
        f"BEGIN SELECT RAISE({verdict}, 'unlucky'); END"
    )

    outcomes = await asyncio.gather(
        *(store.queue("x").enqueue(number) for number in range(1, 51)), return_exceptions=True
    )

    refused = {n for n, outcome in enumerate(outcomes, 1) if isinstance(outcome, Exception)}
    assert {13} == refused
    assert isinstance(outcomes[12], DatabaseError)
    assert "unlucky" in str(outcomes[12].__cause__)
    promised = {outcome: n for n, outcome in enumerate(outcomes, 1) if n != 13}
    jobs = await store.queue("x").jobs()
    assert promised == {job.id: job.payload_as(int) for job in jobs if job.payload != b"0"}
    assert 50 == len(jobs)


async def test_a_bulk_call_that_fails_half_way_leaves_nothing(store, sql):
    """When a trigger rejects one row of `enqueue_many`, none of the call's jobs are stored."""
    sql(
        "CREATE TRIGGER picky BEFORE INSERT ON __alkstore_jobs "
        "WHEN NEW.payload = CAST('13' AS BLOB) BEGIN SELECT RAISE(FAIL, 'unlucky'); END"
    )

    with pytest.raises(DatabaseError):
        await store.queue("x").enqueue_many(list(range(20)))
    ids = await store.queue("x").enqueue_many([1, 2])

    assert ids == [job.id for job in await store.queue("x").jobs()]


async def test_concurrent_calls_of_different_kinds_get_their_own_results(store):
    """When 600 enqueues, publishes, acks and lock attempts run concurrently, each returns what it
    would have returned alone.
    """
    queue, stream = store.queue("x"), store.stream("x")
    await queue.enqueue_many(list(range(100)))
    handles = await queue.claim_batch("me", 100)
    for handle in handles[::2]:
        await handle.retry(delay=0)
    handles[::2] = await queue.claim_batch("me", 100)
    calls = {}
    for number in range(100):
        calls["enqueue", number] = queue.enqueue(f"job {number}")
        calls["many", number] = queue.enqueue_many([number, number])
        calls["publish", number] = stream.publish_with_key(f"key {number}", number)
        calls["ack", number] = handles[number].ack()
        calls["again", number] = queue.ack_batch([handles[number].job.id], "stranger")
        calls["lock", number] = store.try_lock(f"lock {number % 10}", f"owner {number}", 60)

    answers = dict(zip(calls, await asyncio.gather(*calls.values()), strict=True))

    for number in range(100):
        assert f"job {number}" == (await queue.get_job(answers["enqueue", number])).payload_as(str)
        first, second = answers["many", number]
        assert first < second
        assert number == (await queue.get_job(second)).payload_as(int)
        [event] = await stream.read_since(answers["publish", number] - 1, 1)
        assert (f"key {number}", number) == (event.key, event.payload_as(int))
        assert answers["ack", number] is True
        assert 0 == answers["again", number]
    owners = [number for number in range(100) if answers["lock", number] is not None]
    assert list(range(10)) == sorted(number % 10 for number in owners)


async def test_an_enqueue_that_a_trigger_skips_raises(path):
    """Three jobs are enqueued concurrently, and a database trigger silently skips the insert of one
    of them. The call for the skipped job raises DatabaseError. The other two calls each return the
    id of their own job.
    """
    async with SqliteStore(path) as store:
        async with store.transaction() as tx:
            await tx.connection.execute(
                text(
                    "CREATE TRIGGER keep_out BEFORE INSERT ON __alkstore_jobs "
                    "WHEN new.payload = CAST('13' AS BLOB) BEGIN SELECT RAISE(IGNORE); END"
                )
            )

        queue = store.queue("work")
        answers = await asyncio.gather(
            *(queue.enqueue(number) for number in (12, 13, 14)), return_exceptions=True
        )

        assert isinstance(answers[1], DatabaseError)
        jobs = {job.id: job.payload for job in await queue.jobs()}
        assert {answers[0]: b"12", answers[2]: b"14"} == jobs
