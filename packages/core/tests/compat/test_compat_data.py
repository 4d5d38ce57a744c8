"""Data written by an earlier release opens complete and can be processed."""

import pytest
from releases import each_recording
from sample_data import NOW, PAYLOAD, known_fields, next_numbers, read_store

from alkstore_core import decode_payload
from alkstore_localstores import LocalKv, LocalQueue

pytestmark = each_recording("store")
each_driver = pytest.mark.parametrize("driver", ["sqlite3", "turso"])


async def test_an_old_database_reads_the_same_and_reuses_no_ids(release, engine, store):
    """An earlier release wrote a database, and recorded what it read back. The current code reads
    the same data from that database. The job ids, stream offsets and lock fencing tokens that it
    then issues do not repeat earlier ones.
    """
    expected = release.recorded(engine)
    async with store:
        found = await read_store(store)
        for old, new in zip(expected.pop("next"), await next_numbers(store), strict=True):
            assert new >= old
    assert expected == known_fields(found, expected)


async def test_old_jobs_can_be_claimed_and_redriven(store):
    """In a database written by an earlier release, the current code can claim waiting jobs and
    redrive dead jobs. Claims and locks that have not expired are still respected.
    """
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
async def test_an_old_local_kv_file_is_still_usable(release, driver, tmp_path):
    """The current code opens a key-value file that an earlier release wrote with `LocalKv`, and
    reads the stored values. A write with `if_version` succeeds when given the key's version as that
    release reported it.
    """
    release.copy_sample("store", tmp_path)
    async with LocalKv(tmp_path, driver=driver, clock=lambda: NOW * 1000) as kv:
        found = {key: (await kv.get(key)).value for key in await kv.keys()}
        assert {"empty": b"", "expiring": b"later", "permanent": bytes(range(256))} == found
        assert await kv.put("permanent", b"new", if_version=release.recorded("local")["version"])


@each_driver
async def test_an_old_local_queue_file_is_still_usable(release, driver, tmp_path):
    """The current code opens a queue file that an earlier release wrote with `LocalQueue`, and
    receives the stored messages with their attempt counts. One message had been received by the
    earlier release. Passing its old receipt to `nack` returns that message to the queue.
    """
    release.copy_sample("store", tmp_path)
    async with LocalQueue(tmp_path, driver=driver, clock=lambda: NOW * 1000) as queue:
        found = [(message.payload, message.attempt) for message in await queue.receive(10)]
        expected = [("returned", 2), (PAYLOAD, 1), ("plain ☃", 1), ("lease expired", 2)]
        assert sorted(expected, key=str) == sorted(found, key=str)
        await queue.nack(release.recorded("local")["receipt"])
        assert ["in flight"] == [message.payload for message in await queue.receive(10)]
