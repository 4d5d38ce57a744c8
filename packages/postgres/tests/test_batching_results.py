"""Concurrent calls share a statement, and each caller gets its own result."""

import asyncio

from alkstore_core import DatabaseError
from alkstore_core.spi import Topic
from alkstore_postgres._notify.channels import channel_of

PICKY = """
CREATE FUNCTION picky() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF convert_from(NEW.payload, 'UTF8') LIKE '%bad%' THEN RAISE EXCEPTION 'no bad ones'; END IF;
    RETURN NEW;
END $$;
CREATE TRIGGER picky BEFORE INSERT ON alkstore.__alkstore_jobs
    FOR EACH ROW EXECUTE FUNCTION picky();
CREATE TRIGGER picky BEFORE INSERT ON alkstore.__alkstore_events
    FOR EACH ROW EXECUTE FUNCTION picky();
"""
COUNT = """
CREATE TABLE statements (n int);
CREATE FUNCTION counted() RETURNS trigger LANGUAGE plpgsql AS
    $$ BEGIN INSERT INTO statements VALUES (1); RETURN NULL; END $$;
CREATE TRIGGER counted AFTER INSERT OR DELETE ON alkstore.__alkstore_jobs
    FOR EACH STATEMENT EXECUTE FUNCTION counted();
"""


async def test_a_rejected_row_fails_only_its_own_call(store, sql):
    """Fifty `enqueue` calls run concurrently, and a database trigger rejects the rows of five of
    them. Only those five calls raise, and the other 45 jobs are stored. The same holds for
    `publish`.
    """
    await sql.execute(PICKY)
    payloads = [f"bad {n}" if n % 10 == 0 else f"good {n}" for n in range(50)]
    for call in (store.queue("q").enqueue, store.stream("s").publish):
        outcomes = await asyncio.gather(*map(call, payloads), return_exceptions=True)
        refused = [isinstance(outcome, DatabaseError) for outcome in outcomes]
        assert [payload.startswith("bad") for payload in payloads] == refused
        kept = [outcome for outcome in outcomes if isinstance(outcome, int)]
        assert len(set(kept)) == 45
    assert 45 == (await store.queue("q").stats()).ready
    assert 45 == len(await store.stream("s").read_since(0, 100))


async def test_fifty_calls_are_a_few_statements(store, sql):
    """Fifty concurrent enqueues are sent as one statement, and fifty concurrent acks as one
    or two.
    """
    await sql.execute(COUNT)
    queue = store.queue("q")
    ids = await asyncio.gather(*(queue.enqueue(n) for n in range(50)))
    assert 50 == len(set(ids))
    assert 1 == await sql.fetchval("SELECT count(*) FROM statements")
    handles = await queue.claim_batch("w", 50)
    assert all(await asyncio.gather(*(handle.ack() for handle in handles)))
    assert (await sql.fetchval("SELECT count(*) FROM statements")) in {2, 3}


async def test_ids_belong_to_their_callers(store):
    """Concurrent `enqueue` or `publish` calls are merged into shared statements. Each call still
    returns the id of the job, or the offset of the event, that holds its own payload.
    """
    ids = await asyncio.gather(*(store.queue("q").enqueue(n) for n in range(100)))
    many = await asyncio.gather(*(store.queue("q").enqueue_many([n, -n]) for n in range(1, 20)))
    jobs = {job.id: int(job.payload) for job in await store.queue("q").jobs(limit=1000)}
    assert list(range(100)) == [jobs[id_] for id_ in ids]
    assert [[n, -n] for n in range(1, 20)] == [[jobs[id_] for id_ in pair] for pair in many]
    offsets = await asyncio.gather(*(store.stream("s").publish(n) for n in range(100)))
    events = {e.offset: int(e.payload) for e in await store.stream("s").read_since(0, 1000)}
    assert list(range(100)) == [events[offset] for offset in offsets]


async def test_only_one_concurrent_ack_of_a_claim_succeeds(store):
    """When six calls acknowledge the same claim concurrently, exactly one reports success."""
    await store.queue("q").enqueue(1)
    handle = await store.queue("q").claim_one("w")
    other = await store.queue("q").claim_one("w")
    assert other is None
    ids = [handle.job.id]
    counts = await asyncio.gather(
        *(store.queue("q").ack_batch(ids, "w") for _ in range(5)), handle.ack()
    )
    assert 1 == sum(counts)


async def test_enqueue_many_notifies_once_and_an_ineffective_retry_not_at_all(store, sql):
    """A Postgres connection listens for a queue's notifications. An `enqueue_many` of five jobs
    sends it exactly one. A `retry` of a job that is already acknowledged changes nothing, and sends
    none.
    """
    queue = store.queue("q")
    await queue.enqueue(1)
    handle = await queue.claim_one("w")
    assert 1 == await queue.ack_batch([handle.job.id], "w")
    heard, end = [], asyncio.Event()
    channel = channel_of("alkstore", Topic("queue", "q"))
    await sql.add_listener(channel, lambda *_: heard.append(channel))
    await sql.add_listener("end", lambda *_: end.set())
    assert not await handle.retry()
    assert 5 == len(await queue.enqueue_many(range(5)))
    await store.notify("end")
    async with asyncio.timeout(10):
        await end.wait()
    assert [channel] == heard


async def test_acks_in_different_orders_do_not_deadlock(store):
    """Nine concurrent `ack_batch` calls list the same 200 jobs in different orders, while
    `sweep_expired` also runs. No call deadlocks or raises, and the numbers of acknowledged jobs
    that the calls return add up to 200.
    """
    queue = store.queue("q")
    ids = await queue.enqueue_many(range(200))
    assert 200 == len(await queue.claim_batch("w", 200))
    orders = [ids, ids[::-1], ids[1::2] + ids[::2]]
    counts = await asyncio.gather(
        *(queue.ack_batch(order, "w") for order in orders * 3),
        *(queue.sweep_expired() for _ in range(5)),
    )
    assert 200 == sum(counts)
