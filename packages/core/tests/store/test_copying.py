"""`copy_store` makes a complete copy or raises, and can resume after any interruption."""

import asyncio
import io
import json
from collections import defaultdict
from contextlib import asynccontextmanager, suppress

import pytest
from attrs import evolve
from dict_engine import DictEngine
from hypothesis import given, settings
from hypothesis import strategies as st

from alkstore_core import (
    CopyRefused,
    DatabaseError,
    EnqueueOpts,
    JobState,
    ManualClock,
    Moved,
    QueueOpts,
    ScheduleOpts,
    StopToken,
    Store,
    copy_store,
)
from alkstore_core._store.copy_marker import MARKER_NAME


@pytest.fixture
def other(clock):
    """The engine of the target store."""
    return DictEngine(clock)


@pytest.fixture
async def target(other):
    """An open and empty store."""
    async with Store(other) as opened:
        yield opened


@pytest.fixture
async def filled(store, clock):
    """An idle store with jobs in every state, an outbox, events, consumers and a schedule."""
    queue = store.queue("work", QueueOpts(visibility_timeout_s=10))
    await queue.enqueue("gone")
    await (await queue.claim_one("w")).ack()
    await queue.enqueue({"n": 1}, EnqueueOpts(priority=5, headers={"trace": "a"}, expires=900))
    await (await queue.claim_one("w")).retry("broke once", 0)
    await queue.enqueue({"n": 2}, EnqueueOpts(priority=9))
    await (await queue.claim_one("w")).fail("broken\0 for good")
    await queue.enqueue({"n": 3}, EnqueueOpts(delay=500))
    await queue.enqueue({"n": 4}, EnqueueOpts(priority=7))
    await queue.claim_one("lost worker")
    await store.outbox("mail").enqueue({"to": "x"})
    stream = store.stream("orders")
    await stream.publish("trimmed")
    await stream.trim_to(1)
    await stream.publish_with_key("k", {"e": 1}, headers={"h": "v"})
    await store.stream("other").publish({"e": 2})
    await clock.advance(20)
    await stream.publish({"e": 3})
    await stream.publish_with_key("k", {"e": 4})
    for consumer, offset in {"new": 0, "before": 1, "between": 3, "end": 5, "beyond": 99}.items():
        await stream.save_offset(consumer, offset)
    await store.schedule("s", "@every 1h", "work", {"at": 1}, ScheduleOpts(priority=2, expires=9))
    return store


async def test_everything_is_copied_with_its_fields(filled, target):
    """`copy_store` copies a store that holds jobs, a dead job, an outbox message, events and a
    schedule into an empty store. All of them arrive with their fields unchanged, apart from new ids
    and offsets.
    """
    report = await copy_store(filled, target)

    counted = (report.jobs, report.dead_jobs, report.events, report.consumers, report.schedules)
    assert (4, 1, 4, 5, 1) == counted
    assert not report.resumed
    work = await target.queue("work").jobs()
    assert [1, 2, 3] == [job.id for job in work]
    first, delayed, lapsed = work
    assert first.payload == b'{"n":1}'
    assert (first.attempts, first.last_error, first.priority) == (1, "broke once", 5)
    assert (first.headers, first.expires_at, first.created_at) == ({"trace": "a"}, 1900, 1000)
    assert (delayed.run_at, delayed.visibility_timeout_s) == (1500, 10)
    assert (lapsed.state, lapsed.worker_id) == (JobState.PROCESSING, "lost worker")
    (dead,) = await target.queue("work").dead_jobs()
    assert (dead.payload, dead.attempts, dead.died_at) == (b'{"n":2}', 1, 1000)
    assert dead.last_error == (await filled.queue("work").dead_jobs())[0].last_error
    assert ["mail"] == await target.outboxes()
    events = await target.stream("orders").read_since(0, 10)
    assert [("k", b'{"e":1}', {"h": "v"}, 1000), (None, b'{"e":3}', None, 1020)] == [
        (e.key, e.payload, e.headers, e.created_at) for e in events[:2]
    ]
    assert await filled.schedules() == await target.schedules()


async def test_consumer_offsets_are_mapped_to_the_copied_events(filled, target):
    """`copy_store` gives the events that it copies new offsets, so it must translate each
    consumer's saved offset too. A consumer gets the new offset of the last event at or before its
    old offset, or 0 if there is no such event.
    """
    await copy_store(filled, target)

    stream = target.stream("orders")
    assert [1, 3, 4] == [event.offset for event in await stream.read_since(0, 10)]
    assert {"new": 0, "before": 0, "between": 1, "end": 4, "beyond": 4} == {
        place.consumer: place.offset for place in await stream.consumers()
    }


async def test_the_source_is_only_read(engine, filled, target):
    """`copy_store` never writes to the store that it copies from. Its only calls to that store's
    engine are reads, and beginning and rolling back an empty transaction.
    """
    engine.calls.clear()
    await copy_store(filled, target)

    reads = {"dump", "names", "stats", "bounds", "read", "list_locks", "list_schedules"}
    assert reads | {"begin", "rollback"} == set(engine.calls)


async def test_a_finished_copy_leaves_no_temporary_data(filled, target):
    """While `copy_store` runs, it keeps its progress in a temporary schedule in the destination
    store. After a successful copy, the destination holds only the schedules of the source store,
    and no locks.
    """
    await copy_store(filled, target)

    assert ["s"] == [schedule.name for schedule in await target.schedules()]
    assert [] == await target.locks()


async def test_map_to_receives_the_old_and_new_id_of_each_row(filled, target):
    """`copy_store` gives each job a new id and each event a new offset. If its `map_to` argument is
    a function, that is called with the old and new number of each job and event. If `map_to` is a
    file, the same data is written to it as lines of JSON.
    """
    calls, lines = [], io.StringIO()
    await copy_store(filled, target, map_to=calls.append)
    await copy_store(filled, target, map_to=lines)

    assert Moved("jobs", "work", 2, 1) in calls
    assert Moved("dead_jobs", "work", 3, 5) in calls
    assert Moved("events", "orders", 2, 1) in calls
    assert 9 == len(calls)
    assert calls == [Moved(**json.loads(line)) for line in lines.getvalue().splitlines()]


async def test_progress_is_reported_up_to_the_total(filled, target):
    """`copy_store` calls its `progress` function while it reads, copies and verifies a store with
    four jobs. The last call of each of those steps counts all four jobs as done.
    """
    told = []
    await copy_store(filled, target, progress=told.append, batch=1)

    last = {(at.step, at.kind): (at.done, at.total) for at in told}
    assert last["reading", "jobs"] == (4, None)
    assert last["copying", "jobs"] == last["verifying", "jobs"] == (4, 4)
    assert last["copying", "consumers"] == (5, 5)


async def test_copying_an_empty_store_copies_nothing(store, target):
    """`copy_store` from an empty store succeeds, and reports that it copied no jobs, events or
    schedules.
    """
    report = await copy_store(store, target)

    assert 0 == report.jobs + report.dead_jobs + report.events + report.schedules


async def test_repeating_a_finished_copy_writes_nothing(filled, target, other):
    """After `copy_store` has finished, it is called again with the same two stores. The second call
    recognises the earlier copy and writes nothing. It returns a report with `resumed` set to true.
    """
    await copy_store(filled, target)
    other.calls.clear()
    report = await copy_store(filled, target)

    assert report.resumed
    assert not {"begin", "load"} & set(other.calls)


async def refused(source, target, why, **options):
    """Assert that `copy_store` raises `CopyRefused` with a message that matches `why`."""
    with pytest.raises(CopyRefused, match=why):
        await copy_store(source, target, **options)


async def test_a_source_with_a_live_claim_is_refused(filled, target, other):
    """A worker has claimed a job in a store. `copy_store` from that store raises `CopyRefused` and
    copies no job.
    """
    await filled.queue("work").claim_one("w")

    await refused(filled, target, "1 live claims")
    assert not other.data.jobs


async def test_a_source_with_a_claimed_outbox_message_is_refused(filled, target):
    """An outbox message in a store has been claimed for delivery. `copy_store` from that store
    raises `CopyRefused`.
    """
    await filled.outbox("mail").backing.claim_one("w")

    await refused(filled, target, "1 live claims")


@pytest.mark.parametrize("leading", ["source", "target"])
async def test_a_running_scheduler_is_refused(filled, target, leading):
    """`copy_store` raises `CopyRefused` if `run_schedules` is running on either the store that it
    copies from or the store that it copies to.
    """
    stop = StopToken()
    led = filled if leading == "source" else target
    running = asyncio.create_task(led.run_schedules(stop))
    leads = led._runtime.engine.hold("after", "acquire")
    await leads.reached.wait()
    leads.open()

    await refused(filled, target, f"schedules of the {leading}")
    stop.stop()
    await running


async def test_copying_a_database_onto_itself_is_refused(filled, engine):
    """`copy_store` raises `CopyRefused` when it is asked to copy a store onto itself. It also does
    so when it is given two different `Store` objects for the same database.
    """
    async with Store(engine) as again:
        await refused(filled, again, "are one database")
        await refused(filled, filled, "are one database")


USES = {
    "a job": lambda store: store.queue("q").enqueue(1),
    "an event": lambda store: store.stream("s").publish(1),
    "a position": lambda store: store.stream("s").save_offset("c", 1),
    "a schedule": lambda store: store.schedule("t", "@every 1m", "q", 1),
}


@pytest.mark.parametrize("use", USES)
async def test_a_non_empty_target_is_refused(filled, target, other, use):
    """`copy_store` is asked to copy into a store that already holds a job, an event, a saved offset
    or a schedule. It raises `CopyRefused` and leaves that data unchanged.
    """
    await USES[use](target)
    before = other.data.copy()

    await refused(filled, target, "the target is in use")
    assert vars(before) | {"leases": {}, "last": 0} == vars(other.data) | {"leases": {}, "last": 0}


@pytest.mark.parametrize("step", ["copying", "verifying"])
@pytest.mark.parametrize("use", USES)
async def test_a_source_that_changes_during_the_copy_is_refused(filled, target, use, step):
    """While `copy_store` is copying from a store, other code writes to that store, for example by
    enqueuing a job. `copy_store` raises `CopyRefused`. Running it again with the same two stores is
    refused too, with advice to copy into an empty store.
    """
    hits = asyncio.Event()

    def hit(at):
        if (at.step, at.kind) == (step, "events"):
            hits.set()

    async def move():
        await hits.wait()
        await USES[use](filled)

    moving = asyncio.create_task(move())
    await refused(filled, target, "has changed while", progress=hit)
    await moving
    await refused(filled, target, "start with an empty target")


async def test_a_claim_made_late_in_the_copy_is_refused(filled, target, engine):
    """`copy_store` has copied all of a store's jobs, and is still copying its other data. One of
    the original jobs is then claimed by a worker. `copy_store` notices this and raises
    `CopyRefused`.
    """

    def claim_last(at):
        if (at.step, at.kind) == ("copying", "consumers"):
            job = engine.data.jobs[2]
            claimed = {"state": JobState.PROCESSING, "claim_expires_at": 9_999, "worker_id": "w"}
            engine.data.jobs[2] = evolve(job, **claimed)

    await refused(filled, target, "live claims", progress=claim_last)


@pytest.mark.slow
@pytest.mark.parametrize("write", ["publish_tx", "enqueue_tx"])
async def test_a_source_with_an_open_transaction_is_refused(filled, target, write, clock):
    """While a transaction that has written to a store is still open, `copy_store` from that store
    raises `CopyRefused`. After the transaction commits, a new `copy_store` succeeds and includes
    what the transaction wrote.
    """
    begun, end = asyncio.Event(), asyncio.Event()

    async def writer():
        async with filled.transaction() as tx:
            await getattr(tx, write)("late", 1)
            begun.set()
            await end.wait()

    writing = asyncio.create_task(writer())
    await begun.wait()
    await refused(filled, target, "the source is locked")
    end.set()
    await writing
    await copy_store(filled, target)
    assert [1] == [e.payload_as(int) for e in await target.stream("late").read_since(0, 9)] or [
        1
    ] == [job.payload_as(int) for job in await target.queue("late").jobs()]


async def test_an_unfinished_copy_cannot_be_a_source(filled, target, other, engine):
    """A `copy_store` from store A to store B is interrupted. The health check `Store.diagnose` then
    reports that B is an unfinished copy, and copying from B to a third store is refused. Once the
    copy from A has been completed, the health check finds no problem in B.
    """
    other.faults["delete_schedule"].append(DatabaseError("no"))
    with pytest.raises(DatabaseError, match="no"):
        await copy_store(filled, target)

    assert MARKER_NAME in [schedule.name for schedule in await target.schedules()]
    (finding,) = await target.diagnose()
    assert ("copy.unfinished", "error") == (finding.code, finding.severity)
    async with Store(DictEngine(engine.clock)) as third:
        await refused(target, third, "unfinished copy")
    await copy_store(filled, target)
    assert [] == await target.diagnose()


async def test_an_unfinished_copy_of_another_source_is_refused(filled, target, other, engine):
    """A `copy_store` from store A to store B is interrupted. A `copy_store` from a third store to B
    then raises `CopyRefused`, instead of continuing the unfinished copy.
    """
    other.faults["delete_schedule"].append(DatabaseError("no"))
    with pytest.raises(DatabaseError, match="no"):
        await copy_store(filled, target)

    async with Store(DictEngine(engine.clock)) as elsewhere:
        await refused(elsewhere, target, "unfinished copy of something else")


@pytest.mark.parametrize("payload", [b"1", b'{"source":1}', b"no json"])
async def test_an_unreadable_progress_marker_is_refused(filled, target, other, payload):
    """An interrupted `copy_store` leaves a record of its progress in the store that it copies to.
    If that record has an unknown format, running the copy again raises `CopyRefused`. The message
    mentions an incompatible release.
    """
    other.faults["delete_schedule"].append(DatabaseError("no"))
    with pytest.raises(DatabaseError, match="no"):
        await copy_store(filled, target)
    schedules = other.data.schedules
    object.__setattr__(schedules[MARKER_NAME], "payload", payload)

    await refused(filled, target, "incompatible release")


async def test_two_copies_into_one_target_do_not_mix(filled, other):
    """Two `copy_store` calls copy store A to store B. The first is paused midway, and the second
    completes the copy. When the first call continues, it raises `CopyRefused` and writes nothing
    more.
    """
    stopped, go_on = asyncio.Event(), asyncio.Event()
    steps = []

    async def gate(when, name):
        if (when, name) == ("before", "begin") and asyncio.current_task().get_name() == "slow":
            steps.append(name)
            if len(steps) == 3:
                stopped.set()
                await go_on.wait()

    other.gate = gate
    async with Store(other) as one, Store(other) as two:
        slow = asyncio.create_task(copy_store(filled, one, batch=1), name="slow")
        await stopped.wait()
        report = await copy_store(filled, two, batch=1)
        assert report.resumed
        whole = contents(other)
        go_on.set()
        with pytest.raises(CopyRefused, match="another copy"):
            await slow
        assert whole == contents(other)


async def test_a_target_that_loses_a_row_is_refused(filled, target, other):
    """While `copy_store` is running, an event that it has already copied is deleted from the
    destination store. `copy_store` notices this when it verifies the copied data, and raises
    `CopyRefused`. The destination stays marked as an unfinished copy.
    """

    def lose(at):
        if (at.step, at.kind, at.done) == ("copying", "events", 4):
            del other.data.events[2]

    await refused(filled, target, "does not hold what was copied", progress=lose)
    assert MARKER_NAME in [schedule.name for schedule in await target.schedules()]


@pytest.mark.parametrize("kind", ["jobs", "dead_jobs", "events", "consumers", "schedules"])
async def test_a_target_that_changes_a_row_is_refused(filled, target, other, kind, monkeypatch):
    """`copy_store` copies into a store whose faulty engine alters one field of the rows that it
    stores. `copy_store` notices the difference when it verifies the copied data, and raises
    `CopyRefused`.
    """
    store = type(other.auto).store

    def forgetful(session, into, fields):
        if into == kind and fields.get("name") != MARKER_NAME:
            name = {"consumers": "offset", "schedules": "priority"}.get(kind, "headers")
            fields[name] = '{"x":"y"}' if name == "headers" else 77
        return store(session, into, fields)

    monkeypatch.setattr(type(other.auto), "store", forgetful)
    await refused(filled, target, "does not hold what was copied")


async def test_a_row_that_changes_before_it_is_copied_is_refused(filled, target, engine):
    """`copy_store` is copying a store's jobs one at a time. When a job that it has not reached yet
    is given another priority, `copy_store` raises `CopyRefused`.
    """

    def change(at):
        if (at.step, at.kind, at.done) == ("copying", "jobs", 1):
            engine.data.jobs[4] = evolve(engine.data.jobs[4], priority=99)

    await refused(filled, target, "has changed while", progress=change, batch=1)


async def test_a_target_that_gets_a_job_just_before_the_first_write_is_refused(
    filled, target, engine, other
):
    """`copy_store` has checked that its destination store is empty. Just before its first write,
    other code adds a job to that store. `copy_store` raises `CopyRefused` and copies nothing.
    """
    theirs = dict(list(engine.data.jobs.items())[:1])

    async def gate(when, name):
        if (when, name) == ("before", "begin"):
            other.data.jobs = dict(theirs)

    other.gate = gate
    await refused(filled, target, "begun to use the target")
    assert (theirs, {}) == (other.data.jobs, other.data.schedules)


BROKEN = {
    "the same page for ever": (lambda _kind, _after, rows: rows, "in ascending order"),
    "a page backwards": (
        lambda _kind, after, rows: [r for r in rows if not after or r.position > after][::-1],
        "in ascending order",
    ),
    "names twice": (
        lambda kind, after, rows: (
            rows if kind == "schedules" else [r for r in rows if not after or r.position > after]
        ),
        "twice",
    ),
}


@pytest.mark.parametrize("fault", BROKEN)
async def test_a_source_engine_that_pages_wrongly_raises(
    filled, target, engine, monkeypatch, fault
):
    """`copy_store` reads a store page by page, through its engine's `dump` method. If a faulty
    engine repeats rows or returns them out of order, `copy_store` raises `DatabaseError` instead of
    looping forever.
    """
    change, told = BROKEN[fault]
    dump = engine.auto.dump

    async def broken(kind, after, limit):
        return change(kind, after, await dump(kind, None, 1_000))

    monkeypatch.setattr(engine.auto, "dump", broken)
    with pytest.raises(DatabaseError, match=told):
        await copy_store(filled, target)


@pytest.mark.parametrize("change", [lambda ids: ids[::-1], lambda ids: ids[:-1]])
async def test_a_target_engine_that_returns_wrong_ids_raises(
    filled, target, other, monkeypatch, change
):
    """`copy_store` writes rows through an engine's `load` method, which must return one new id for
    each row, in ascending order. If the ids descend or one is missing, `copy_store` raises
    `DatabaseError` and commits no job.
    """
    load = type(other.auto).load

    async def broken(session, kind, records):
        return change(await load(session, kind, records))

    monkeypatch.setattr(type(other.auto), "load", broken)
    with pytest.raises(DatabaseError, match="have to ascend"):
        await copy_store(filled, target)
    assert {} == other.data.jobs


@pytest.mark.parametrize("batch", [0, -1])
async def test_a_batch_size_below_1_is_rejected(filled, target, batch):
    """`copy_store` raises `DatabaseError` if `batch`, the number of rows that it copies in each
    transaction, is 0 or less.
    """
    with pytest.raises(DatabaseError, match="at least 1 row"):
        await copy_store(filled, target, batch=batch)


@pytest.mark.slow
async def test_fewer_rows_are_read_at_a_time_when_payloads_are_large(
    store, target, monkeypatch, engine
):
    """`copy_store` copies 40 jobs with one-megabyte payloads, with `batch=10`. It starts by reading
    10 rows at a time, and then drops to 4 to limit its memory use.
    """
    await store.queue("q").enqueue_many(["x" * 1_000_000] * 40)
    limits = []
    dump = type(engine.auto).dump

    def watched(session, kind, after, limit):
        limits.append((session.engine, limit))
        return dump(session, kind, after, limit)

    monkeypatch.setattr(type(engine.auto), "dump", watched)
    await copy_store(store, target, batch=10)

    assert {10, 4} == {limit for of, limit in limits if of is engine and limit > 1}


# -- interruptions --------------------------------------------------------------------------


class Killed(DatabaseError):  # noqa: N818 - named like a killed process
    """Simulates the death of the copying process."""


def kill_at(engine, moment):
    """Raise `Killed` at the nth point before or after an engine call. Return the count
    of points.
    """
    seen = [0]
    # A killed process leaves no transaction open.
    engine.open_transactions.clear()

    async def gate(when, name):
        seen[0] += 1
        if seen[0] == moment:
            raise Killed(f"{when} {name}")

    engine.gate = gate
    return seen


@pytest.mark.slow
async def test_a_copy_resumes_correctly_after_an_interruption_at_any_point(filled, clock):
    """`copy_store` is interrupted and then run again. The destination store ends up with the same
    data as after an uninterrupted copy. The test tries an interruption before and after every
    database call on that store.
    """
    calm = DictEngine(clock)
    async with Store(calm) as target:
        moments = kill_at(calm, None)
        await copy_store(filled, target, batch=2)
    assert moments[0] > 60
    for moment in range(1, moments[0] + 1):
        engine = DictEngine(clock)
        async with Store(engine) as target:
            kill_at(engine, moment)
            with pytest.raises(Killed):
                await copy_store(filled, target, batch=2)
            kill_at(engine, None)
            await copy_store(filled, target, batch=2)
        assert contents(calm) == contents(engine), moment


def contents(engine):
    """Return an engine's data without its id counters, which rollbacks may have advanced."""
    data = engine.data
    return data.jobs, data.events, data.offsets, data.schedules


PAYLOADS = st.one_of(st.integers(), st.text(max_size=5), st.none())
NAMES = st.sampled_from(["a", "b", "é"])
ACTIONS = st.one_of(
    st.tuples(st.just("enqueue"), NAMES, PAYLOADS, st.integers(-2, 2), st.integers(0, 90)),
    st.tuples(st.just("publish"), NAMES, PAYLOADS, st.sampled_from(["k", "l"])),
    st.tuples(st.just("fail"), NAMES),
    st.tuples(st.just("retry"), NAMES, st.integers(0, 90)),
    st.tuples(st.just("abandon"), NAMES),
    st.tuples(st.just("save"), NAMES, st.sampled_from(["c", "d"]), st.integers(0, 30)),
    st.tuples(st.just("trim"), NAMES, st.integers(0, 20)),
    st.tuples(st.just("wait"), st.integers(1, 40)),
    st.tuples(st.just("schedule"), NAMES, st.integers(1, 9)),
)


async def act(store, clock, action, name, *rest):
    """Apply one generated action to a store."""
    queue, stream = store.queue(name) if action != "wait" else None, None
    if action == "enqueue":
        payload, priority, delay = rest
        await queue.enqueue(payload, EnqueueOpts(priority=priority, delay=delay))
    elif action in {"fail", "retry", "abandon"}:
        handle = await queue.claim_one("w")
        if handle and action == "fail":
            await handle.fail("failed")
        elif handle and action == "retry":
            await handle.retry("retried", rest[0])
    elif action == "wait":
        await clock.advance(name)
    elif action == "schedule":
        await store.schedule(name, f"@every {rest[0]}m", "a", rest[0])
    else:
        stream = store.stream(name)
        if action == "publish":
            await stream.publish_with_key(rest[1], rest[0])
        elif action == "save":
            await stream.save_offset(*rest)
        else:
            await stream.trim_to(rest[0])


async def unread(store):
    """Return each consumer's unread events."""
    found = {}
    for name in await store.streams():
        for place in await store.stream(name).consumers():
            events = await store.stream(name).read_from_consumer(place.consumer, 1000)
            found[name, place.consumer] = [(e.key, e.payload, e.created_at) for e in events]
    return found


async def claims(store):
    """Claim and ack every ready job, and return them per queue in claim order."""
    found = defaultdict(list)
    for name in await store.queues():
        while handle := await store.queue(name).claim_one("w"):
            job = handle.job
            found[name].append((job.payload, job.attempts, job.priority, job.run_at))
            await handle.ack()
    return found


@asynccontextmanager
async def opened(*engines):
    """Open a store on each engine."""
    stores = [Store(engine) for engine in engines]
    for store in stores:
        await store.open()
    yield stores
    for store in stores:
        await store.close()


@pytest.mark.slow
@given(
    actions=st.lists(ACTIONS, max_size=40),
    kills=st.lists(st.integers(1, 60), max_size=6),
    batch=st.integers(1, 5),
)
@settings(deadline=None, max_examples=60)
def test_a_copy_keeps_unread_events_and_claim_order(actions, kills, batch):
    """`copy_store` copies a store with random contents, and is interrupted and restarted at random
    points. Afterwards, each consumer has the same unread events in the copy as in the original.
    Each queue's jobs are also claimed in the same order in both.
    """

    async def scenario():
        clock = ManualClock(start=1_000)
        source_engine, target_engine = DictEngine(clock), DictEngine(clock)
        async with opened(source_engine, target_engine) as (source, target):
            for action in actions:
                await act(source, clock, *action)
            await clock.advance(400)
            for moment in kills:
                kill_at(target_engine, moment)
                with suppress(Killed):
                    await copy_store(source, target, batch=batch)
            kill_at(target_engine, None)
            await copy_store(source, target, batch=batch)
            assert await unread(source) == await unread(target)
            assert await claims(source) == await claims(target)

    asyncio.run(scenario())
