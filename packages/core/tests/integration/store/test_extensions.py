"""The building blocks for other packages."""

import pytest

from alkstore_core import CodecError, EnqueueOpts, InvalidArgument
from alkstore_core.extensions import Deaths, KeyValues, prune_expired, purge_pending, stream_wakes

pytestmark = pytest.mark.pooler


async def test_scan_returns_only_matching_keys_of_one_namespace(store):
    """Keys, one of them with unusual characters, are stored with `KeyValues` in two namespaces.
    `scan("x/")` on one namespace returns only that namespace's keys that start with "x/".
    """
    keys = KeyValues(store, "a")
    for key in ("x/é\0%", "x/2", "y"):
        await keys.put(key, [key])
    await KeyValues(store, "a/x").put("3", 3)
    assert {"x/é\0%": ["x/é\0%"], "x/2": ["x/2"]} == {e.key: e.value for e in await keys.scan("x/")}
    assert (True, False) == (await keys.delete("y"), await keys.delete("y"))
    assert ["x/2"] == list(await keys.get_many(["x/2", "y"]))
    with pytest.raises(InvalidArgument, match="shorter"):
        await keys.put("k" * 1024, 1)
    with pytest.raises(CodecError, match="'k'"):
        await keys.put("k", object())


async def test_swap_writes_only_if_the_key_is_unchanged(store, clock):
    """`KeyValues.swap` takes the entry that the caller last read for a key, and a new value. It
    writes the value only if the key has not changed since that read. A key whose `ttl` has passed
    counts as absent.
    """
    keys = KeyValues(store, "a")
    assert (True, False) == (await keys.swap("k", None, 1), await keys.swap("k", None, 2))
    old = await keys.get("k")
    assert (True, False) == (await keys.swap("k", old, 3, ttl=5), await keys.swap("k", old, 4))
    await clock.advance(5)
    assert await keys.get("k") is None
    assert not await prune_expired(store)
    assert await keys.swap("k", None, 5)


async def test_key_written_in_a_transaction_is_rolled_back_with_it(store):
    """A key is written with `KeyValues` inside a transaction, and can be read in that transaction.
    The transaction ends without a commit, and the key is then absent.
    """
    async with store.begin_tx() as tx:
        await KeyValues(tx, "a").put("k", 1)
        assert 1 == (await KeyValues(tx, "a").get("k")).value
    assert await KeyValues(store, "a").get("k") is None


async def test_publishing_wakes_a_listener_of_the_stream(store):
    """A caller listens for changes to a stream with `stream_wakes`. When an event is published to
    that stream, the caller's `recv` returns a wake with the stream's name.
    """
    async with stream_wakes(store, "s") as wakes:
        await store.stream("s").publish(1)
        assert "s" == (await wakes.recv()).channel


async def test_purge_pending_deletes_only_the_queues_unclaimed_jobs(store):
    """`purge_pending` deletes a queue's ready and delayed jobs, but not claimed jobs or those of
    other queues.
    """
    queue = store.queue("q")
    await queue.enqueue_many(range(1002))
    await queue.enqueue(0, EnqueueOpts(delay=60))
    await queue.enqueue(0, EnqueueOpts(headers={"a": "b"}))
    await store.queue("other").enqueue(0)
    claimed = await queue.claim_one("w")
    assert 1003 == await purge_pending(store, "q")
    assert [claimed.job.id] == [job.id for job in await queue.jobs()]
    assert 1 == len(await store.queue("other").jobs())


async def test_dead_job_is_listed_until_it_is_marked_as_reported(store, clock):
    """`Deaths.unreported` lists a queue's dead jobs that nobody has been alerted about, and ignores
    deaths from long before its first call. It is called once, and then a job dies. Three days
    later, the job is still listed. After `mark_reported` is called for the job, it is no longer
    listed.
    """
    queue = store.queue("q")

    async def die():
        job_id = await queue.enqueue(0)
        await (await queue.claim_one("w")).fail()
        return job_id

    await die()
    await clock.advance(7200)
    assert [] == await Deaths(store, "q").unreported()
    job_id = await die()
    await clock.advance(3 * 86_400)
    deaths = Deaths(store, "q")
    (job,) = await deaths.unreported()
    assert (job_id, False) == (job.id, await deaths.is_reported(job))
    await deaths.mark_reported(job)
    assert ([], True) == (await deaths.unreported(), await deaths.is_reported(job))
