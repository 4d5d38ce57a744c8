"""Test calls and commits that touch hundreds of queues, streams or channels at once."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, Final, cast

from alkstore_contract.expect import expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import (
    EXTREME,
    SECTION,
    Direct,
    claim_of,
    direct,
    expect_wakes,
    ref,
    with_ref,
)
from alkstore_core.spi import FollowUp, RecordWrite, Settlement, Share, Topic

if TYPE_CHECKING:
    from alkstore_contract.case import Case
    from alkstore_contract.suite._direct import Action
    from alkstore_core import Job

_prop = functools.partial(prop, decided=SECTION, seconds=120)

_MANY: Final = 1_050
"""A count above 1,000 and 1,024, where an engine's batches or statements often have a limit."""

_SOME: Final = 130
"""A smaller count, for tests that need a call per item. It exceeds limits of 100 and 128."""

_NAMES: Final = [f"n{number:04}" for number in range(_MANY)]


def _topics(each: int) -> list[Topic]:
    return [Topic(kind, name) for name in _NAMES[:each] for kind in ("queue", "stream", "channel")]


def _expect_all(actual: list[Any], expected: list[Any], what: str) -> None:
    expect_equal(len(actual), len(expected), f"{what}: count")
    for number, pair in enumerate(zip(actual, expected, strict=True), 1):
        expect_equal(*pair, f"{what}: item {number} of {len(expected)}")


async def _one_job_each(on: Direct, count: int = _MANY) -> list[int]:
    await on.insert()
    return await on.clone("jobs", [{"queue": name} for name in _NAMES[:count]])


async def _one_claim_each(on: Direct, count: int = _MANY) -> list[Job]:
    await _one_job_each(on, count)
    share = Share(dict.fromkeys(_NAMES[:count], 1), count)
    jobs = (await on.session.claim_many([share], on.worker)).jobs
    expect_equal(len(jobs), count, "claimed jobs")
    return jobs


@_prop("sizes.topics.transaction")
async def topics_of_transaction(case: Case) -> None:
    """A transaction that writes to over 1,000 queues, streams and channels wakes all of them."""
    store, other, each = await case.store(), await direct(case), _MANY // 3
    async with expect_wakes(other.engine, _topics(each), "the commit"), store.transaction() as tx:
        for name in _NAMES[:each]:
            await tx.enqueue_tx(name, 0)
            await tx.publish_tx(name, 0)
            await tx.notify_tx(name, 0)


@_prop("sizes.topics.joined")
async def topics_of_joined(case: Case) -> None:
    """An application's transaction that writes to over 100 queues wakes all of them."""
    store, other = await case.store(), await direct(case)
    topics = [Topic("queue", name) for name in _NAMES[:_SOME]]
    if case.facts.sql_join == "none":
        # This engine cannot join an application's transaction, so use one of the store's own.
        async with expect_wakes(other.engine, topics, "the commit"), store.transaction() as tx:
            for topic in topics:
                await tx.enqueue_tx(topic.name, 0)
        return
    caller = await case.caller("AsyncConnection")
    async with expect_wakes(other.engine, topics, "the application's commit"):
        joined = cast("Any", store).join(caller.subject)
        for topic in topics:
            await joined.enqueue_tx(topic.name, 0)
        await caller.commit()


@_prop("sizes.topics.wake")
async def topics_of_call(case: Case) -> None:
    """`signal` and `wake=` reach more than 100 queues, streams and channels each."""
    on, other = await direct(case), await direct(case)
    await on.insert()
    await on.session.append(on.name, [on.entry])
    topics = _topics(_SOME)
    # An engine may wake other clients only when it sees a new row in a queue or stream. So add a
    # job to each queue and an event to each stream before signalling.
    async with expect_wakes(other.engine, topics, "signal"):
        await on.clone("jobs", [{"queue": name} for name in _NAMES[:_SOME]])
        await on.clone("events", [{"stream": name} for name in _NAMES[:_SOME]])
        await on.session.signal(topics)
    channels = [topic for topic in topics if topic.kind == "channel"]
    async with expect_wakes(other.engine, channels, "signal in a transaction"):
        await Direct(on.store, EXTREME[1]).session.signal(channels)
    async with expect_wakes(on.engine, topics, "insert_jobs"):
        await on.session.insert_jobs(_NAMES[0], [b"0"], on.spec, wake=topics)


@_prop("sizes.queues.next_due")
async def next_due(case: Case) -> None:
    """`next_due` is exact for each of over 1,000 queues, and `names` lists those of dead jobs."""
    on, now = await direct(case), case.clock.now()
    await on.dead()
    await on.claimed()
    # Each queue gets one job that becomes claimable in `2 + number` seconds: a delayed job in the
    # odd-numbered queues, and a job whose claim expires in the even-numbered ones.
    pending = dict.fromkeys(("worker_id", "claimed_at", "claim_expires_at")) | {"state": "pending"}
    waits = [
        pending | {"run_at": now + 2 + number}
        if number % 2
        else {"claim_expires_at": now + 1 + number}
        for number in range(_MANY)
    ]
    await on.clone("jobs", [wait | {"queue": n} for wait, n in zip(waits, _NAMES, strict=True)])
    dead = [f"{name}-dead" for name in _NAMES]
    await on.clone("dead_jobs", [{"queue": name} for name in dead])
    for session in (on.session, Direct(on.store, EXTREME[1]).session):
        due = sorted((await session.next_due(_NAMES)).items())
        _expect_all(due, [(name, 2 + number) for number, name in enumerate(_NAMES)], "next_due")
        _expect_all(
            sorted(await session.names("queue")), sorted([on.name, *_NAMES, *dead]), "names"
        )


@_prop("sizes.queues.claim_many")
async def claim_many(case: Case) -> None:
    """One `claim_many` covers over 1,000 queues, in one share or in a share each."""
    on = await direct(case)
    ids = await _one_job_each(on)
    best = await on.insert(1, _NAMES[-1], priority=on.spec.priority + 1)
    share = Share(dict.fromkeys(_NAMES, 2), _MANY + 9)
    claimed = await on.session.claim_many([share], on.worker)
    _expect_all([job.id for job in claimed.jobs], best + ids, "jobs of one share")
    _expect_all(sorted(set(claimed.empty) - {_NAMES[-1]}), _NAMES[:-1], "empty queues of one share")
    ids = await on.clone("jobs", [{"queue": name} for name in _NAMES])
    claimed = await on.session.claim_many([Share({n: 1}, 1) for n in reversed(_NAMES)], on.worker)
    _expect_all([job.id for job in claimed.jobs], ids[::-1], "jobs of a share for each queue")


@_prop("sizes.queues.settle")
async def settle(case: Case) -> None:
    """One `settle` ends claims of over 1,000 queues and wakes hundreds of them."""
    on, other = await direct(case), await direct(case)
    jobs = await _one_claim_each(on)
    actions: tuple[Action, ...] = ("ack", "ack", "ack", "dead", "retry", "ack", "release")
    settlements = [
        Settlement(job.queue, claim_of(job), actions[number % 7], 0, "failed")
        for number, job in enumerate(jobs)
    ]
    ready = [each.queue for each in settlements if each.action in {"retry", "release"}]
    topics = [Topic("queue", name) for name in ready]
    async with expect_wakes(other.engine, topics, "settle"):
        expect_equal(await on.session.settle(settlements, wake=topics), _MANY, "settled claims")
    left = [each.queue for each in settlements if each.action != "ack"]
    _expect_all(sorted(await on.session.names("queue")), [on.name, *left], "queues with a job")


@_prop("sizes.queues.extend_many")
async def extend_many(case: Case) -> None:
    """One `extend_many` extends claims of over 1,000 queues."""
    on = await direct(case)
    claims = [(job.queue, claim_of(job)) for job in await _one_claim_each(on)]
    _expect_all(await on.session.extend_many(claims, 500), [True] * _MANY, "live claims")
    due = await on.session.next_due(_NAMES)
    _expect_all(list(due.values()), [501] * _MANY, "seconds until the claims expire")


@_prop("sizes.settlement", needs="tasks")
async def settlement(case: Case) -> None:
    """One settlement writes over 1,000 records, deletes as many, and enqueues to as many queues."""
    on = await direct(case)
    session, (claim,) = on.session, await on.claimed()
    await session.put_records([RecordWrite(f"old/{name}", "0", "v") for name in _NAMES])
    each = Settlement(on.name, claim, "ack")._replace(
        records=[RecordWrite(name, "0", "v") for name in _NAMES],
        deletions=[(f"old/{name}", "v") for name in _NAMES],
        jobs=[FollowUp(name, b"0", on.spec) for name in _NAMES],
    )
    expect_equal(await session.settle([each]), 1, "settled claims")
    records = await session.scan_records("", "", 2 * _MANY)
    _expect_all([record.key for record in records], _NAMES, "records")
    _expect_all(sorted(await session.names("queue")), _NAMES, "queues with a follow-up job")


@_prop("sizes.queues.insert_many")
async def insert_many(case: Case) -> None:
    """One `insert_many` enqueues to over 1,000 queues."""
    on = await direct(case)
    ids = await on.session.insert_many([FollowUp(name, b"0", on.spec) for name in _NAMES])
    expect_equal(len({*ids}), _MANY, "distinct ids")
    _expect_all(sorted(await on.session.names("queue")), _NAMES, "queues with a job")


@_prop("sizes.flows", needs="tasks")
async def flows(case: Case) -> None:
    """One call promotes the jobs of over 1,000 queues, or swaps or scans as many records."""
    on = await direct(case)
    session = on.session
    await on.insert(delay=100)
    ids = await on.clone("jobs", [{"queue": name} for name in _NAMES])
    topics = [Topic("queue", name) for name in _NAMES]
    promoted = await session.promote_many(list(zip(_NAMES, ids, strict=True)), wake=topics)
    expect_equal(promoted, _MANY, "promote_many")
    await session.put_records([RecordWrite(name, "0", "old") for name in _NAMES])
    swapped = await session.swap_records([(RecordWrite(n, "0", n), "old") for n in _NAMES])
    _expect_all(sorted(swapped), _NAMES, "swap_records")
    pages = await session.scan_prefixes(_NAMES, 2)
    _expect_all([each.version for page in pages for each in page], _NAMES, "scan_prefixes")


@_prop("sizes.upkeep", needs="tasks")
async def upkeep(case: Case) -> None:
    """One call sweeps over 1,000 unclaimed jobs, lists their deaths or locates them."""
    on = await direct(case)
    session, refs = on.session, [ref(number) for number in range(_MANY)]
    await on.insert(1, on.other, expires=0)
    await on.clone("jobs", [{"queue": on.name, "headers": with_ref(n)} for n in range(_MANY)])
    expect_equal(await session.sweep_unclaimed(on.name, _MANY), _MANY, "sweep_unclaimed")
    expect_equal(len(await session.list_deaths(on.name, 0, _MANY, 0)), _MANY, "list_deaths")
    expect_equal(len(await session.locate_jobs(refs)), _MANY, "locate_jobs")
    expect_equal(len(await session.ended_refs(refs)), _MANY, "ended_refs")
    expect_equal(len(await session.locate_latest_many(refs)), _MANY, "locate_latest_many")
