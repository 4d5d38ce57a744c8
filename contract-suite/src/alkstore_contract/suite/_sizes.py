"""Test row counts and value sizes beyond common page sizes, parameter limits and column types."""

from __future__ import annotations

import asyncio
import contextlib
from typing import TYPE_CHECKING, Any, Final

from alkstore_contract._time_limits import scaled
from alkstore_contract.expect import expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import (
    EXTREME,
    KINDS,
    SECTION,
    Direct,
    direct,
    expect_rows,
)
from alkstore_contract.suite._steps import claim
from alkstore_core import (
    EnqueueOpts,
    QueueOpts,
    StreamBounds,
)
from alkstore_core.spi import Entry, Fired, Topic

if TYPE_CHECKING:
    from alkstore_contract.case import Case

_ROWS: Final = 10_050
"""The row count for bulk writes. It exceeds the common page sizes of 1,000, 5,000 and 10,000."""

_CALLS: Final = 1_050
"""A smaller count, for rows written one call at a time. It exceeds limits of 1,000 and 1,024."""

_SECONDS: Final = 120.0
_NAMES: Final = [f"n{number:05}" for number in range(_ROWS)]


def _expect_all(actual: list[Any], expected: list[Any], what: str) -> None:
    expect_equal(len(actual), len(expected), f"{what}: number of rows")
    expect_equal(actual, expected, what)


@prop("sizes.jobs", decided=SECTION, seconds=_SECONDS)
async def jobs(case: Case) -> None:
    """One call enqueues, lists, claims, extends, releases or acks more than 10,000 jobs."""
    queue = (await case.store()).queue("work")
    ids = await queue.enqueue_many(range(_ROWS))
    expect_equal((await queue.stats()).ready, _ROWS, "ready jobs")
    _expect_all([job.id for job in await queue.jobs(limit=_ROWS)], ids, "jobs")
    handles = await queue.claim_batch("worker", _ROWS)
    _expect_all([handle.job.id for handle in handles], ids, "claim_batch")
    expect_equal((await queue.stats()).processing, _ROWS, "processing jobs")
    expect_equal(len(await queue.heartbeat_batch(handles, 60)), _ROWS, "heartbeat_batch")
    expect_equal(await queue.release_batch(handles), _ROWS, "release_batch")
    await queue.claim_batch("worker", _ROWS)
    await case.advance(301)
    expect_equal((await queue.stats()).lapsed, _ROWS, "lapsed claims")
    handles = await queue.claim_batch("worker", _ROWS)
    expect_equal(await queue.ack_batch(handles, "worker"), _ROWS, "ack_batch")


@prop("sizes.ids", decided=SECTION, seconds=_SECONDS)
async def id_lists(case: Case) -> None:
    """One call acks more than 1,000 jobs by id."""
    queue = (await case.store()).queue("work")
    ids = await queue.enqueue_many(range(_CALLS))
    await queue.claim_batch("worker", _CALLS)
    expect_equal(await queue.ack_batch(ids, "worker"), _CALLS, "ack_batch")


@prop("sizes.dead_jobs", decided=SECTION, seconds=_SECONDS)
async def dead_jobs(case: Case) -> None:
    """Sweeping, listing, counting and purging cover more than 10,000 jobs."""
    store = await case.store()
    queue = store.queue("work")
    ids = await queue.enqueue_many(range(_ROWS), EnqueueOpts(delay=9, expires=1))
    expect_equal((await queue.stats()).delayed, _ROWS, "delayed jobs")
    brief = store.queue("work", QueueOpts(dead_letter_retention_s=5))
    await brief.enqueue_many(range(_CALLS), EnqueueOpts(expires=1))
    await case.advance(1)
    expect_equal((await queue.stats()).expired, _ROWS + _CALLS, "expired jobs")
    expect_equal(await queue.sweep_expired(), _ROWS + _CALLS, "sweep_expired")
    await case.advance(6)
    await queue.sweep_expired()
    expect_equal((await queue.stats()).dead, _ROWS, "dead jobs after the retention")
    _expect_all([job.id for job in await queue.dead_jobs(_ROWS)], ids, "dead_jobs")
    expect_equal(await queue.purge_dead(), _ROWS, "purge_dead")


@prop("sizes.obstacles", decided=SECTION, seconds=_SECONDS)
async def obstacles(case: Case) -> None:
    """A claim finds a job behind thousands that are exhausted, claimed, delayed or expired."""
    queue = (await case.store()).queue("work")
    await queue.enqueue_many(range(_CALLS), EnqueueOpts(max_attempts=1))
    await queue.enqueue_many(range(_CALLS))
    handles = await queue.claim_batch("worker", 2 * _CALLS)
    await queue.heartbeat_batch(handles[_CALLS:], 3600)
    await queue.enqueue_many(range(_CALLS), EnqueueOpts(delay=3600))
    await queue.enqueue_many(range(_CALLS), EnqueueOpts(expires=1))
    wanted = await queue.enqueue(None, EnqueueOpts(priority=-1))
    await case.advance(301)
    expect_equal((await claim(queue)).job.id, wanted, "the claimed job")


@prop("sizes.events", decided=SECTION, seconds=_SECONDS)
async def events(case: Case) -> None:
    """One call publishes, reads, counts or trims more than 10,000 events."""
    store = await case.store()
    stream = store.stream("log")
    offsets = await stream.publish_many(range(_ROWS))
    expect_equal(
        await stream.bounds(), StreamBounds(first=offsets[0], last=offsets[-1], count=_ROWS)
    )
    reads = {
        "read_since": await stream.read_since(0, _ROWS),
        "read_from_consumer": await stream.read_from_consumer("reader", _ROWS),
    }
    async with store.transaction() as tx:
        reads["read_since_tx"] = await tx.read_since_tx("log", 0, _ROWS)
        reads["read_from_consumer_tx"] = await tx.read_from_consumer_tx("log", "reader", _ROWS)
    for call, found in reads.items():
        _expect_all([event.offset for event in found], offsets, call)
    expect_equal(await stream.trim_to(offsets[-1]), _ROWS, "trim_to")


@prop("sizes.transaction", decided=SECTION, seconds=_SECONDS)
async def transaction(case: Case) -> None:
    """A transaction with tens of thousands of rows and over 1,000 calls commits as a whole."""
    store = await case.store()
    queue, stream = store.queue("work"), store.stream("log")
    async with store.transaction() as tx:
        expect_equal(len(await tx.enqueue_many_tx("work", range(_ROWS))), _ROWS, "ids")
        expect_equal(len(await tx.publish_many_tx("log", range(_ROWS))), _ROWS, "offsets")
        for number in range(_CALLS):
            await tx.enqueue_tx("work", number)
        expect_equal((await queue.stats()).ready, 0, "jobs before the commit")
    expect_equal((await queue.stats()).ready, _ROWS + _CALLS, "jobs")
    expect_equal((await stream.bounds()).count, _ROWS, "events")


@prop("sizes.listings", decided=SECTION, seconds=_SECONDS)
async def listings(case: Case) -> None:
    """More than 10,000 schedules and consumers are all listed and dumped."""
    on = await direct(case)
    await on.fill()
    await on.clone("schedules", [{"name": name} for name in _NAMES])
    await on.clone("consumers", [{"consumer": name} for name in _NAMES])
    for session in (on.session, Direct(on.store, EXTREME[1]).session):
        schedules = [schedule.name for schedule in await session.list_schedules()]
        _expect_all(schedules, [on.name, *_NAMES], "list_schedules")
        consumers = [position.consumer for position in await session.list_consumers(on.name)]
        _expect_all(consumers, [*_NAMES, on.worker], "list_consumers")
    for kind in KINDS[3:]:
        dumped = await on.session.dump(kind, None, _ROWS)
        while page := await on.session.dump(kind, dumped[-1].position, _ROWS):
            dumped += page
        expect_equal(len(dumped), _ROWS + 1, f"dumped {kind}")


@prop("sizes.names", decided=SECTION, seconds=_SECONDS)
async def many_names(case: Case) -> None:
    """More than 1,000 queues, streams and locks are all listed, and `next_due` covers them."""
    on = await direct(case)
    session, names = on.session, _NAMES[:_CALLS]
    await on.insert(delay=5)
    await session.append(on.name, [on.entry])
    ids = await on.clone("jobs", [{"queue": name} for name in names])
    expect_equal(len(ids), _CALLS, "loaded jobs")
    await on.clone("events", [{"stream": name} for name in names])
    tx = await on.engine.begin()
    try:
        for name in names:
            await tx.acquire(name, on.worker, 60)
        await tx.commit()
    finally:
        await tx.rollback()
    _expect_all(sorted(await session.names("queue")), [on.name, *names], "queues")
    _expect_all(sorted(await session.names("stream")), [on.name, *names], "streams")
    _expect_all([lock.name for lock in await session.list_locks()], names, "locks")
    _expect_all(sorted(await session.next_due(names)), names, "next_due")


@prop("sizes.topics", decided=SECTION, seconds=_SECONDS)
async def many_topics(case: Case) -> None:
    """One commit wakes the subscribers of more than 1,000 topics."""
    on, other = await direct(case), await direct(case)
    topics = [Topic("channel", name) for name in _NAMES[:_CALLS]]
    subscriptions = await asyncio.gather(*map(other.engine.signals.subscribe, topics))
    await on.session.signal(topics)
    woken = 0
    with contextlib.suppress(TimeoutError):
        for subscription in subscriptions:
            woken += await asyncio.wait_for(subscription.wait(), scaled(10)) is Fired.SIGNALLED
    expect_equal(woken, _CALLS, "woken subscriptions")


@prop("sizes.payloads", decided=SECTION, seconds=_SECONDS, cases=EXTREME)
async def payloads(case: Case, mode: str) -> None:
    """A payload of more than 1 MiB is unchanged in every method that stores or returns one."""
    on = await direct(case, mode)
    session, name = on.session, on.name
    on.payload = payload = b'"' + b"x" * 2**20 + b'"'
    (dead,) = await on.dead()
    await session.append(name, [Entry(payload)])
    found: dict[str, list[Any]] = {
        "put_schedule": [await session.put_schedule(on.schedule._replace(payload=payload))],
        "list_dead": await session.list_dead(name, 1, 0),
        "redrive": [await session.get_job(name, await session.redrive(name, dead) or 0)],
        "claim": await session.claim(name, on.worker, 1),
        "read_from": await session.read_from(name, on.worker, 1),
    }
    await on.clone("jobs", [{"queue": on.other}])
    await on.clone("events", [{"stream": on.other}])
    await on.clone("schedules", [{}])
    found["list_jobs after dump and load"] = await session.list_jobs(on.other, None, 1, 0)
    found["read after dump and load"] = await session.read(on.other, 0, 1)
    found["list_schedules after dump and load"] = await session.list_schedules()
    for call, rows in found.items():
        expect_rows(rows, [{"payload": payload}], call)


@prop("sizes.payloads_16_mib", decided=SECTION, seconds=_SECONDS)
async def payloads_16_mib(case: Case) -> None:
    """A job and an event may each carry more than 16 MiB."""
    on = await direct(case)
    on.payload = b'"' + b"x" * 2**24 + b'"'
    await on.insert()
    await on.session.append(on.name, [Entry(on.payload)])
    expect_rows(await on.session.claim(on.name, on.worker, 1), [{"payload": on.payload}], "claim")
    expect_rows(await on.session.read(on.name, 0, 1), [{"payload": on.payload}], "read")
