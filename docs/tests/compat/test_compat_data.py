"""Data written by release 0.1 opens complete and can be processed."""

import psycopg
import pytest
from sample_data import NOW, PAYLOAD, RELEASE, copy_files, next_numbers, read_store, recorded

from alkstore_core import ManualClock, decode_payload
from alkstore_localstores import LocalKv, LocalQueue
from alkstore_postgres import PostgresStore
from alkstore_sqlite import SqliteStore

each_driver = pytest.mark.parametrize("driver", ["sqlite3", "turso"])


@pytest.fixture(params=["sqlite", "postgres"])
def engine(request):
    """Return the name of an engine that stores data."""
    return request.param


@pytest.fixture
def store(engine, request, tmp_path):
    """Return an unopened store on a copy of the recorded database."""
    if engine == "sqlite":
        copy_files(tmp_path)
        return SqliteStore(tmp_path / "store.sqlite", clock=ManualClock(NOW))
    url = request.getfixturevalue("postgres_url")
    with psycopg.connect(url) as connection:
        connection.execute((RELEASE / "postgres.sql").read_bytes())
    return PostgresStore(url, clock=ManualClock(NOW))


def known_fields(new, old):
    """Drop from records the fields that release 0.1 did not have."""
    if isinstance(old, list):
        return [known_fields(*pair) for pair in zip(new, old, strict=True)]
    return {key: new[key] for key in old}


async def test_every_row_is_found(engine, store):
    """Every row reads as it did in 0.1, and no id, offset or fencing token is reused."""
    expected = recorded(engine)
    async with store:
        found = await read_store(store)
        for old, new in zip(expected.pop("next"), await next_numbers(store), strict=True):
            assert new >= old
    assert expected == {key: known_fields(found[key], old) for key, old in expected.items()}


async def test_work_continues(store):
    """Waiting jobs are claimed, dead jobs are redriven, and live leases stay in force."""
    async with store:
        for source in (store.queue("emails"), store.outbox("hooks").backing):
            dead = {decode_payload(job.payload): job.id for job in await source.dead_jobs()}
            live = {job.payload: job.id for job in await source.jobs()}
            await source.redrive(dead["dead: failed"])
            claimed = await source.claim_batch("new", 100)
            payloads = [decode_payload(handle.job.payload) for handle in claimed]
            assert [PAYLOAD, "lease expired", "dead: failed"] == payloads
            assert 3 == await source.ack_batch(claimed, "new")
            assert 1 == await source.ack_batch([live[b'"processing"']], "worker")
        (unread,) = await store.stream("orders").read_from_consumer("behind", 100)
        assert "ключ" == unread.key
        assert await store.try_lock("held", "new", 60) is None
        assert await store.try_lock("expired", "new", 60) is not None


@each_driver
async def test_local_kv(driver, tmp_path):
    """Values, expiry times and version tokens are preserved."""
    copy_files(tmp_path)
    async with LocalKv(tmp_path, driver=driver, clock=lambda: NOW * 1000) as kv:
        found = {key: (await kv.get(key)).value for key in await kv.keys()}
        assert {"empty": b"", "expiring": b"later", "permanent": bytes(range(256))} == found
        assert await kv.put("permanent", b"new", if_version=recorded("local")["version"])


@each_driver
async def test_local_queue(driver, tmp_path):
    """Messages, attempt counts and receipts are preserved."""
    copy_files(tmp_path)
    async with LocalQueue(tmp_path, driver=driver, clock=lambda: NOW * 1000) as queue:
        found = [(message.payload, message.attempt) for message in await queue.receive(10)]
        expected = [("returned", 2), (PAYLOAD, 1), ("plain ☃", 1), ("lease expired", 2)]
        assert sorted(expected, key=str) == sorted(found, key=str)
        await queue.nack(recorded("local")["receipt"])
        assert ["in flight"] == [message.payload for message in await queue.receive(10)]
