"""`overview`: a snapshot of a store's queues, streams, locks and schedules."""

from __future__ import annotations

import pytest

from alkstore_core import QueueStats
from alkstore_core.overview import ConsumerOverview, QueueOverview, overview, stream_overview


async def test_the_overview_of_an_empty_store_is_empty(store):
    """The overview of an empty store has no queues, streams, locks or schedules."""
    seen = await overview(store)
    assert ((), (), (), ()) == (seen.queues, seen.streams, seen.locks, seen.schedules)


async def test_a_queue_and_an_outbox_with_one_name_are_listed_separately(store):
    """The overview lists a queue and an outbox of the same name as two entries, each with its kind
    and counts.
    """
    await store.queue("mails").enqueue_many([1, 2])
    await store.outbox("mails").enqueue(1)
    await store.queue("mails").claim_one("w")
    stats = {"delayed": 0, "lapsed": 0, "expired": 0, "dead": 0, "oldest_ready_age_s": 0}
    assert (
        QueueOverview(name="mails", kind="queue", stats=QueueStats(ready=1, processing=1, **stats)),
        QueueOverview(
            name="mails", kind="outbox", stats=QueueStats(ready=1, processing=0, **stats)
        ),
    ) == (await overview(store)).queues


@pytest.mark.parametrize(
    ("saved", "trimmed", "lag"),
    [(0, 0, 5), (2, 0, 3), (5, 0, 0), (9, 0, 0), (1, 3, 2), (0, 5, 0)],
)
async def test_lag_counts_the_stored_events_after_the_offset(store, saved, trimmed, lag):
    """A stream has five events, and a consumer has saved offset 2. The store's `overview` gives
    that consumer a lag of 3, the number of events after its offset. Events that `trim_to` has
    deleted do not count towards the lag.
    """
    stream = store.stream("s")
    await stream.publish_many(range(5))
    await stream.save_offset("c", saved)
    await stream.trim_to(trimmed)
    (seen,) = (await overview(store)).streams
    assert (ConsumerOverview(name="c", offset=saved, lag=lag),) == seen.consumers
    assert 5 - trimmed == seen.bounds.count


async def test_stream_overview_reads_only_one_stream(store, engine):
    """`stream_overview` returns the same data for one stream as the whole store's `overview` does,
    but without querying the job counts of queues. For a stream that does not exist, it reports no
    events and no consumers.
    """
    await store.queue("q").enqueue(1)
    await store.stream("s").publish_many(range(5))
    await store.stream("s").save_offset("c", 2)
    (seen,) = (await overview(store)).streams
    engine.calls.clear()

    assert seen == await stream_overview(store, "s")
    # In this order, a concurrent publish can only increase a lag, and never makes it negative.
    assert ["list_locks", "list_consumers", "bounds"] == engine.calls[:3]
    assert "stats" not in engine.calls
    nothing = await stream_overview(store, "x")
    assert ((), 0) == (nothing.consumers, nothing.bounds.count)


async def test_the_overview_lists_locks_and_schedules(store, clock):
    """A store has one held lock and one schedule. Its `overview` lists both, gives the lock's
    expiry time, and records when the overview was taken.
    """
    await store.try_lock("l", "me", 5)
    await store.schedule("nightly", "@every 1d", "q", None)
    seen = await overview(store)
    assert (["l"], ["nightly"]) == (
        [lock.name for lock in seen.locks],
        [schedule.name for schedule in seen.schedules],
    )
    assert (clock.now(), clock.now() + 5) == (seen.at, seen.locks[0].expires_at)
