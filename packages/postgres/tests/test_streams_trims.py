"""Trims of one stream take turns."""

import asyncio

import pytest
from waiting import BLOCKED, until

from alkstore_core._store.joined import JoinedStore
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._ops import trims

pytestmark = pytest.mark.oldest


@pytest.fixture
def refusals(monkeypatch):
    """The streams of the tries that have found another trim running."""
    found, trim_events = [], trims.trim_events

    def noting(schema, stream, *arguments):
        count = yield from trim_events(schema, stream, *arguments)
        found.extend([stream] if count is None else [])
        return count

    monkeypatch.setattr(trims, "trim_events", noting)
    monkeypatch.setattr(trims, "WAIT_S", 1000)
    return found


@pytest.mark.parametrize("commits", [True, False])
async def test_a_trim_waits_for_an_earlier_one(store, sql, caplog, refusals, commits):
    """A subscriber has read ten events. One trim deletes five and has yet to commit, and a second
    covers all ten. The second waits, so it leaves no gap that the subscriber could take for a
    failover, and in the end no trimmed event is left.
    """
    stream = store.stream("s")
    offsets = await stream.publish_many(range(10))
    async with stream.subscribe("page") as events:
        assert [(await events.recv()).offset for _ in offsets] == offsets
        await sql.execute("BEGIN")
        assert await JoinedStore(store.join(sql)).stream("s").trim_to(offsets[4]) == 5
        second = asyncio.create_task(stream.trim_to(offsets[-1]))
        await until(lambda: len(refusals) > 1)
        latest = await stream.publish(10)
        assert (await events.recv()).offset == latest
        await sql.execute("COMMIT" if commits else "ROLLBACK")
        assert await second == (5 if commits else 10)
    assert ((await stream.bounds()).count, caplog.text) == (1, "")


async def test_a_trim_keeps_its_turn_until_it_has_deleted(store, sql, refusals):
    """One trim has taken its turn, and waits for a table lock. A second waits for the first."""
    stream = store.stream("s")
    offsets = await stream.publish_many(range(10))
    async with store.transaction() as tx:
        await tx.connection.exec_driver_sql("LOCK alkstore.__alkstore_events IN SHARE MODE")
        both = asyncio.gather(stream.trim_to(offsets[4]), stream.trim_to(offsets[-1]))
        await until(lambda: sql.fetchval(BLOCKED))
        await until(lambda: refusals)
    assert sum(await both) == 10


async def test_a_trim_that_does_not_get_its_turn_raises_nothing(postgres_url, sql, monkeypatch):
    """As in 0.9, neither `lock_timeout` nor a transaction that stays open makes a trim fail."""
    monkeypatch.setattr(trims, "WAIT_S", 0.2)
    async with PostgresStore(f"{postgres_url}?options=-clock_timeout%3D50") as store:
        stream = store.stream("s")
        offsets = await stream.publish_many(range(4))
        async with sql.transaction():
            await JoinedStore(store.join(sql)).stream("s").trim_to(offsets[0])
            assert await stream.trim_to(offsets[-1]) == 0
        assert await stream.trim_to(offsets[-1]) == 3


async def test_a_trim_in_a_transaction_never_waits_for_another(store, sql, refusals):
    """Two transactions of the application trim two streams in opposite orders. Neither waits, so
    they cannot deadlock, and neither leaves a gap in the stream that the other is trimming.
    """
    a, b = [await store.stream(name).publish_many(range(4)) for name in "ab"]
    async with sql.transaction(), store.transaction() as tx:
        one, two = JoinedStore(store.join(sql)), JoinedStore(store.join(tx.connection))
        assert (await one.stream("a").trim_to(a[1]), await two.stream("b").trim_to(b[1])) == (2, 2)
        assert (await one.stream("b").trim_to(b[3]), await two.stream("a").trim_to(a[3])) == (0, 0)
        assert await one.stream("a").trim_to(a[3]) == 2
    assert refusals == ["b", "a"]


async def test_a_trim_waits_only_for_one_that_deletes_from_its_stream(store, sql, postgres_url):
    """An open transaction has trimmed one stream, and has found nothing to trim in a second. That
    delays neither the second stream's trims, nor those of the first name in another schema.
    """
    last = {name: await store.stream(name).publish(1) for name in "ab"}
    async with PostgresStore(postgres_url, opts=PostgresOpts(schema="other")) as other:
        offset = await other.stream("a").publish(1)
        async with sql.transaction():
            joined = JoinedStore(store.join(sql))
            assert await joined.stream("a").trim_to(last["a"]) == 1
            assert await joined.stream("b").trim_to(last["b"] - 1) == 0
            assert await store.stream("a").trim_to(0) == 0
            assert await store.stream("b").trim_to(last["b"]) == 1
            assert await other.stream("a").trim_to(offset) == 1
