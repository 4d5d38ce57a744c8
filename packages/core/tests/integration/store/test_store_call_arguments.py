"""Store and worker calls accept `timedelta` and `datetime`, and reject invalid arguments."""

import asyncio
from datetime import UTC, datetime, timedelta, timezone

import pytest

from alkstore_core import (
    EnqueueOpts,
    InvalidArgument,
    QueueOpts,
    ScheduleOpts,
    StopToken,
    open_store,
    payload,
)
from alkstore_core.sync import SyncStore
from alkstore_core.worker import Consumer, Retry, Worker
from alkstore_sqlite import SqliteOpts, SqliteStore

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]

MINUTE = timedelta(minutes=1)


def test_timedelta_and_datetime_options_convert_to_seconds():
    """Time options accept a `timedelta` or `datetime`, and convert it to seconds. A job's `delay`
    and `run_at` are rounded up to whole seconds, while SQLite's `busy_timeout` keeps its fraction
    of a second.
    """
    assert EnqueueOpts(delay=timedelta.resolution, expires=MINUTE) == EnqueueOpts(
        delay=1, expires=60
    )
    assert EnqueueOpts(run_at=datetime.fromtimestamp(99.1, timezone(MINUTE * 90))).run_at == 100
    names = ("visibility_timeout_s", "backoff_base_s", "dead_letter_retention_s")
    assert QueueOpts(**dict.fromkeys(names, MINUTE)) == QueueOpts(**dict.fromkeys(names, 60))
    assert ScheduleOpts(expires=MINUTE).expires == Retry(delay=MINUTE).delay == 60
    assert SqliteOpts(busy_timeout=MINUTE / 120).busy_timeout == 0.5


def test_sync_store_calls_accept_timedelta_and_datetime(path, clock):
    """Methods of the synchronous API, such as `heartbeat`, `retry` and `purge_dead`, are given a
    `timedelta` or `datetime` instead of a number of seconds. Each uses the matching duration or
    time. For example, `retry` with a one-minute `timedelta` delays the job by 60 seconds.
    """
    now = clock.now()
    with SyncStore(SqliteStore(path, clock=clock)) as store:
        queue = store.queue("q")
        job_id, _ = queue.enqueue_many([1, 2])
        handle, other = queue.claim_batch("w", 2)
        handle.heartbeat(MINUTE)
        assert queue.get_job(job_id).claim_expires_at == now + 60
        queue.heartbeat_batch([handle], MINUTE * 2)
        assert queue.get_job(job_id).claim_expires_at == now + 120
        handle.retry(delay=MINUTE)
        assert queue.get_job(job_id).run_at == now + 60
        other.fail()
        assert queue.purge_dead(datetime.fromtimestamp(now + 0.5, UTC)) == 0
        assert queue.purge_dead(datetime.fromtimestamp(now + 1, UTC)) == 1
        store.try_lock("lock", "me", MINUTE).renew(MINUTE * 3)
        assert store.locks()[0].expires_at == now + 180
        with store.listen("quiet") as wakes, pytest.raises(TimeoutError):
            wakes.recv(timedelta(milliseconds=1))


async def test_workers_take_timedelta(sqlite_store):
    """A queue's `Worker` and a stream's `Consumer` are given durations, such as `grace`, as
    `timedelta` objects instead of seconds. Each handles a message and then stops when asked.
    """
    seen, stop = asyncio.Queue(), StopToken()

    async def handle(number: int):
        await seen.put(number)

    await sqlite_store.queue("q").enqueue(1)
    await sqlite_store.stream("s").publish(2)
    async with asyncio.timeout(60), asyncio.TaskGroup() as tasks:
        tasks.create_task(Worker(sqlite_store, "q", handle, timeout=MINUTE, grace=MINUTE).run(stop))
        tasks.create_task(
            Consumer(sqlite_store, "s", "c", handle, lease=MINUTE, grace=MINUTE).run(stop)
        )
        assert {await seen.get(), await seen.get()} == {1, 2}
        stop.stop()


@pytest.mark.parametrize(
    "call",
    [
        lambda _: EnqueueOpts(run_at=datetime.fromisoformat("2030-01-01T00:00")),
        lambda _: open_store("nosuch:"),
        lambda _: open_store("sqlite://"),
        lambda sqlite_store: sqlite_store.try_lock("lock", "me", timedelta(0)),
        lambda sqlite_store: sqlite_store.queue("q").enqueue(1, EnqueueOpts(priority=MINUTE)),
        lambda sqlite_store: sqlite_store.queue("q").enqueue(1, {"delay": 1}),
        lambda sqlite_store: sqlite_store.queue("q").enqueue_many("text"),
        lambda sqlite_store: sqlite_store.queue("q").jobs("done"),
        lambda sqlite_store: sqlite_store.queue("q").release_batch([1]),
        lambda sqlite_store: sqlite_store.join(object()),
    ],
)
async def test_invalid_arguments_raise_invalid_argument(sqlite_store, call):
    """A store call with a bad value raises `InvalidArgument`, so that a caller can tell the mistake
    from an outage.
    """
    with pytest.raises(InvalidArgument):
        await call(sqlite_store)


async def test_an_oversized_payload_is_rejected_before_sending(sqlite_store, monkeypatch):
    """A payload is larger than `MAX_PAYLOAD_BYTES`. Enqueuing, publishing or scheduling it raises
    an `InvalidArgument` that gives the size and the limit. A transaction in which such a call
    failed can still enqueue a smaller payload and commit.
    """
    monkeypatch.setattr(payload, "MAX_PAYLOAD_BYTES", 10)
    big = "ééééx"
    async with sqlite_store.transaction() as tx:
        for call in (
            sqlite_store.queue("q").enqueue(big),
            sqlite_store.queue("q").enqueue_many([1, big]),
            sqlite_store.outbox("o").enqueue(big),
            sqlite_store.stream("s").publish(big),
            sqlite_store.schedule("tick", "@every 1s", "q", big),
            tx.enqueue_tx("q", big),
            tx.outbox_enqueue_tx("o", big),
            tx.publish_with_key_tx("s", "key", big),
            tx.publish_many_tx("s", [big]),
        ):
            with pytest.raises(InvalidArgument, match="11 bytes and the limit is 10"):
                await call
        await tx.notify_tx("channel", big)
        await tx.enqueue_tx("q", "éééé")
    assert [job.payload_as(str) for job in await sqlite_store.queue("q").jobs()] == ["éééé"]


def test_transaction_accepts_a_queue_object_and_a_none_key(path):
    """A transaction's `get_job_tx` accepts a `Queue` object in place of a queue name, unless that
    object belongs to another store. The transaction's `publish_with_key_tx` accepts `None` as the
    key, and then publishes an event that has no key.
    """
    with SyncStore(SqliteStore(path)) as store, store.transaction() as tx:
        queue = store.queue("q")
        assert tx.get_job_tx(queue, tx.enqueue_tx(queue, 7)).payload == b"7"
        with pytest.raises(InvalidArgument, match="another store"):
            tx.get_job_tx(SqliteStore(path).queue("q"), 1)
        tx.publish_with_key_tx("s", None, 1)
        assert [event.key for event in tx.read_since_tx("s", 0, 9)] == [None]
