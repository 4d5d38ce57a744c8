"""The engine methods that end and extend claims across queues."""

import asyncio
import json

import attrs
import psycopg
import pytest
from join_clients import KINDS, connect, customize
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from psycopg.types.json import JsonDumper

from alkstore_core import EnqueueOpts, JobState, copy_store, open_store, otel
from alkstore_core._store.jobs import JobHandle
from alkstore_core._store.records import Records, channel, new_id
from alkstore_core._store.runtime.claim import claim_of
from alkstore_core.headers import REF_HEADER, encode_ref
from alkstore_core.jobspec import JobSpec
from alkstore_core.spi import Claim, FollowUp, PlainFinish, RecordWrite, Settlement, Topic
from alkstore_core.sql import JoinedSyncTx
from alkstore_mem import MemStore
from alkstore_postgres import PostgresStore
from alkstore_sqlite import SqliteStore

pytestmark = pytest.mark.pooler

TEXT = "100% 'ü' \\ \"{a,b}\" NULL %(x)s $1 \U0001f375"
SPEC = JobSpec(
    priority=0,
    delay=None,
    run_at=None,
    expires=None,
    max_attempts=3,
    visibility_timeout_s=30,
    backoff_base_s=0,
    dead_letter_retention_s=None,
    headers=None,
)
ACTIONS = ("ack", "retry", "dead", "release", "refund")


@pytest.fixture
async def session(store):
    """The store's auto-commit session."""
    return Records(store).reader()


async def running(session, queue="q", **options):
    """Enqueue a job and claim it."""
    await session.insert_jobs(queue, [b"1"], attrs.evolve(SPEC, **options))
    (job,) = await session.claim(queue, "w", 1)
    return job


def ending(job, action="ack", **rest):
    """Return a settlement of the job's claim."""
    return Settlement(job.queue, claim_of(job), action, **rest)


async def with_writes(session, job, action):
    """Return a settlement that puts a record, deletes one and enqueues a job."""
    await session.put_records([RecordWrite(f"old/{job.id}", "0", "v")])
    value = json.dumps(TEXT, ensure_ascii=False)
    return ending(
        job,
        action,
        error=TEXT,
        records=[RecordWrite(f"new/{job.id}", value, "v", 60, "0" * 32)],
        deletions=[(f"old/{job.id}", "v")],
        jobs=[FollowUp("next", value.encode(), attrs.evolve(SPEC, priority=job.id))],
    )


async def written(session):
    """Return the keys of all records, and the jobs that have a follow-up."""
    follow_ups = await session.list_jobs("next", None, 100, 0)
    found = await session.scan_records("", "", 100)
    assert {json.loads(job.payload) for job in follow_ups} <= {TEXT}
    assert {json.loads(stored.value) for stored in found} <= {TEXT, 0}
    return {stored.key for stored in found}, [job.priority for job in follow_ups]


async def test_each_action_changes_its_own_job(session, clock):
    """`settle` saves the outcomes of claimed jobs. One call is given ten jobs from different
    queues, with different actions such as acknowledge, retry and release. Each job gets the state,
    delay and error that were given for it.
    """
    assert session.settles_atomically
    now = clock.now()
    cases = [
        ("ack", 0, None, None),
        ("retry", 0, None, (JobState.PENDING, 2, now + 5, None)),
        ("retry", 9, TEXT, (JobState.PENDING, 2, now + 14, TEXT)),
        ("retry", 2**63 - 1, "e", (JobState.PENDING, 2, 2**63 - 1, "e")),
        ("dead", 0, TEXT, (JobState.DEAD, 2, now, TEXT)),
        ("dead", 0, "other", (JobState.DEAD, 2, now, "other")),
        ("release", 0, None, (JobState.PENDING, 1, now, "first")),
        ("release", 0, "e", (JobState.PENDING, 1, now, "e")),
        ("release", 9, None, (JobState.PENDING, 1, now + 14, "first")),
        ("refund", 25, None, (JobState.PROCESSING, 1, now, "first")),
    ]
    jobs = []
    for number in range(len(cases)):
        first = await running(session, f"q {number}")
        await session.requeue(first.queue, claim_of(first), 0, "first")
        jobs += await session.claim(first.queue, "w", 1)
    await clock.advance(5)
    batch = [
        ending(job, action, delay=delay, error=error)
        for job, (action, delay, error, _) in zip(jobs, cases, strict=True)
    ]
    assert await session.settle(batch[::-1]) == len(cases)
    for job, (*_, expected) in zip(jobs, cases, strict=True):
        found = await session.get_job(job.queue, job.id)
        assert (found and (found.state, found.attempts, found.run_at, found.last_error)) == expected
        due = found and found.state is JobState.PENDING and found.run_at <= clock.now()
        assert len(await session.claim(job.queue, "w", 1)) == bool(due)


@pytest.mark.parametrize("alike", [True, False])
@pytest.mark.parametrize("queues", [1, 3])
async def test_settle_acknowledges_only_valid_claims(session, clock, queues, alike):
    """`settle` saves the outcomes of claimed jobs. It is given a batch of acknowledgements, and
    deletes each job whose claim is valid. It leaves a job alone if the claim has expired, belongs
    to another attempt or names the wrong queue.
    """
    expired = await running(session, "q0", visibility_timeout_s=1)
    jobs = [await running(session, f"q{number % queues}") for number in range(6)]
    await clock.advance(2)
    batch = [ending(job) for job in (expired, *jobs)]
    kept = {expired.id}
    if queues > 1:
        batch[1] = batch[1]._replace(queue="q1")
        kept.add(jobs[0].id)
    if not alike:
        batch[2] = batch[2]._replace(claim=Claim(jobs[1].id, 2))
        batch[3] = ending(attrs.evolve(jobs[2], claimed_at=1))
        batch[4] = batch[4]._replace(claim=Claim(jobs[3].id, 1))
        kept |= {jobs[1].id, jobs[2].id}
    assert await session.settle(batch[::-1]) == 7 - len(kept)
    assert kept == {j.id for j in (expired, *jobs) if await session.get_job(j.queue, j.id)}
    assert await session.settle([]) == 0


async def test_settle_keeps_finished_jobs_in_a_mixed_batch(session):
    """`settle` saves the outcomes of claimed jobs. One call is given two successful jobs that
    should be kept as history, together with other outcomes, such as a retry. Afterwards
    `get_finished` returns both successful jobs, each with the details that were given for it.
    """
    for other in ("plain", "not kept", "row", "retry", "stale", "same ref"):
        refs, batch = [new_id() for _ in range(4)], []
        refs[0] = refs[3] if other == "same ref" else refs[0]
        for n, ref in enumerate(refs):
            job = await running(session, f"{other}{n}", headers=encode_ref(ref))
            shared = (f"{TEXT}{n}", "7" if n % 2 else None, 2**63 - 1 - n, json.dumps([TEXT, n]))
            finish = PlainFinish(ref, job, 1_700_000_000.001 + n, 1_700_000_009.0, shared)
            batch.append(ending(job, finished=finish))
        changes = {
            "not kept": {"finished": None},
            "row": {"finished": batch[0].finished_job},
            "retry": {"action": "retry"},
            "stale": {"claim": Claim(batch[0].claim.id, 2)},
        }
        batch[0] = batch[0]._replace(**changes.get(other, {}))
        batch[1] = batch[1]._replace(queue="wrong")
        assert await session.settle(batch) == 3 - (other == "stale")
        kept = batch[2:] + batch[: other in {"plain", "row"}]
        assert {*await session.get_finished(refs)} == {each.finished_job for each in kept}, other


@pytest.mark.parametrize("action", ACTIONS)
async def test_settle_drops_the_writes_of_an_expired_claim(session, clock, action):
    """`settle` saves the outcomes of claimed jobs. It is given two jobs, and each outcome also
    writes records and enqueues another job. One job's claim has expired, so only the changes that
    belong to the other job are applied.
    """
    lost, live = await running(session, visibility_timeout_s=1), await running(session)
    batch = [await with_writes(session, job, action) for job in (lost, live)]
    await clock.advance(2)
    assert await session.settle(batch) == 1
    assert await written(session) == ({f"old/{lost.id}", f"new/{live.id}"}, [live.id])


@pytest.mark.parametrize("size", [1, 100_000])
async def test_records_are_replaced_and_deleted_by_version(session, clock, size):
    """`settle` saves a job's outcome together with changes to alkstore's key-value records. It
    overwrites one record, and is asked to delete two others, each with an expected version. It
    deletes only the record whose version matches.
    """
    await session.put_records([RecordWrite(key, "0", key) for key in "abc"])
    write = RecordWrite("a", json.dumps("é" * size, ensure_ascii=False), "new", 7, "f" * 32)
    batch = [ending(await running(session), records=[write], deletions=[("b", "c"), ("c", "c")])]
    assert await session.settle(batch) == 1
    replaced, kept = await session.scan_records("", "", 9)
    assert replaced[:5] == (*write[:3], clock.now() + 7, write.owner)
    assert kept.key == "b"


async def test_settle_wakes_every_topic(store, session):
    """`settle` saves a job's outcome, and can send wakes in the same call. It is asked to wake the
    subscribers of one queue and of 120 channels, and all 121 subscribers are woken.
    """
    topics = [Topic("queue", "q"), *(channel(f"c{number}") for number in range(120))]
    job = await running(session)
    signals = Records(store).runtime.engine.signals
    subscriptions = [await signals.subscribe(topic) for topic in topics]
    assert await session.settle([ending(job, "release")], wake=topics) == 1
    async with asyncio.timeout(20):
        for subscription in subscriptions:
            await subscription.wait()
            subscription.close()


async def test_refunded_job_is_claimed_as_attempt_1_after_a_delay(store, session, clock):
    """A job with `max_attempts=1` is claimed. `settle` is told to refund the attempt, so that it
    does not count, with a delay of 30 seconds. The job cannot be claimed during those 30 seconds.
    Afterwards it is claimed again, as attempt 1.
    """
    job = await running(session, max_attempts=1)
    assert await session.settle([ending(job, "refund", delay=30)]) == 1
    assert await session.settle([ending(job)]) == 0
    await clock.advance(30)
    assert await session.claim("q", "w", 1) == []
    assert not await session.delete_unclaimed("q", job.id)
    assert (await store.queue("q").stats()).processing == 1
    await clock.advance(1)
    (again,) = await session.claim("q", "w", 1)
    assert again.attempts == 1


async def test_a_refund_does_not_revive_the_previous_claim(session, clock):
    """A job's first claim expires, and the job is claimed again. That second attempt is refunded,
    which sets the attempt count back to 1, the same as in the first claim. The first claim still
    cannot be extended or used to end the job.
    """
    first = await running(session)
    await clock.advance(31)
    (second,) = await session.claim("q", "w", 1)
    assert await session.settle([ending(second, "refund")]) == 1
    assert await session.extend_many([("q", claim_of(first))], 60) == [False]
    for action in ACTIONS:
        assert await session.settle([ending(first, action)]) == 0


async def test_a_refunded_job_can_be_copied(store, session, clock):
    """A job's only attempt is refunded, so that it does not count, and the job's claim then
    expires. `copy_store` copies the job. In the copy, it can be claimed again as attempt 1.
    """
    await session.settle([ending(await running(session, max_attempts=1), "refund")])
    await clock.advance(31)
    async with MemStore(clock=clock) as target:
        assert (await copy_store(store, target)).jobs == 1
        assert [job.attempts for job in await Records(target).reader().claim("q", "w", 1)] == [1]


async def test_jobs_enqueued_by_settle_are_traced(store, session):
    """With OpenTelemetry tracing on, one `settle` call saves a job's outcome and enqueues two new
    jobs. An enqueue span with no parent is exported for each new job. Each new job's `traceparent`
    header contains the id of its span.
    """
    spans, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(spans))
    job = await running(session)
    otel.instrument(store, tracer_provider=provider)
    assert session.settles_atomically
    assert await session.settle([ending(job, jobs=[FollowUp("next", b"1", SPEC)] * 2)]) == 1
    sent = spans.get_finished_spans()
    assert [(span.name, span.parent) for span in sent] == [("enqueue next", None)] * 2
    stored = await session.list_jobs("next", None, 9, 0)
    named = {int(each.headers["traceparent"].split("-")[2], 16) for each in stored}
    assert named == {span.context.span_id for span in sent}


async def test_refunded_job_can_be_retried_after_its_worker_is_killed(store, session):
    """A worker claims a job with `max_attempts=1` and refunds the attempt, so that it does not
    count. The job is still marked as running. It is then retried by other code, as a supervisor
    does for a killed worker's jobs. The job can be claimed at once, as attempt 1.
    """
    await session.settle([ending(await running(session, max_attempts=1), "refund")])
    (listed,) = await session.list_jobs("q", JobState.PROCESSING, 9, 0)
    assert await JobHandle(Records(store).runtime, listed).retry("killed", 0)
    assert [job.attempts for job in await session.claim("q", "w", 1)] == [1]


async def test_extend_many_answers_for_each_claim(session, clock):
    """`extend_many` is given four claims. Two are valid, one names the wrong queue, and one is an
    expired claim on a job that has been claimed again. It extends only the two valid claims, and
    returns true or false for each of the four.
    """
    old = await running(session, "a")
    await clock.advance(31)
    (new,) = await session.claim("a", "w", 1)
    other, misnamed = await running(session, "b"), await running(session, "b")
    claims = [("b", other), ("a", old), ("a", new), ("a", misnamed)]
    answers = await session.extend_many([(name, claim_of(job)) for name, job in claims], 99)
    assert answers == [True, False, True, False]
    found = [await session.get_job(job.queue, job.id) for job in (other, new, misnamed)]
    assert [job.claim_expires_at - clock.now() for job in found] == [99, 99, 30]
    assert await session.extend_many([], 1) == []


async def test_promote_to_restores_a_place_in_line(session, clock):
    """`promote_to` makes a delayed job ready, and backdates it to a given past time so that it is
    claimed before newer jobs. A future time counts as now, and a job that is already ready is
    unchanged.
    """
    now = clock.now()
    (ready,) = await session.insert_jobs("q", [b"1"], SPEC)
    early, late = await session.insert_jobs("q", [b"1"] * 2, attrs.evolve(SPEC, delay=60))
    assert not await session.promote_to("q", ready, 0)
    assert not await session.promote_to("other", early, 0)
    assert await session.promote_to("q", early, now - 5)
    assert await session.promote_to("q", late, now + 5)
    claimed = [(job.id, job.run_at) for job in await session.claim("q", "w", 9)]
    assert claimed == [(early, now - 5), (ready, now), (late, now)]


async def test_sweep_unclaimed_leaves_running_jobs(session, clock):
    """Three jobs are past their `expires` time: one is pending, one has an expired claim, and one
    is still running. `sweep_unclaimed` marks the first two as dead, and leaves the running job
    alone.
    """
    live = await running(session, expires=1)
    abandoned = await running(session, expires=2, visibility_timeout_s=3)
    (waiting,) = await session.insert_jobs("q", [b"1"], attrs.evolve(SPEC, expires=2))
    await clock.advance(5)
    assert [await session.sweep_unclaimed("q", 1) for _ in range(3)] == [1, 1, 0]
    dead = {job.id: job.last_error for job in await session.list_dead("q", 9, 0)}
    assert dead == {abandoned.id: "expired", waiting: "expired"}
    assert await session.settle([ending(live)]) == 1


async def test_jobs_are_found_without_their_payloads(store, session, clock):
    """`locate_jobs` finds jobs by their ref ids, and `list_deaths` lists the jobs that have died
    since a given time. Both return each job with an empty payload and all its other fields.
    """
    refs = [new_id() for _ in range(4)]
    for ref in refs:
        await store.queue("q").enqueue("payload", EnqueueOpts(headers={REF_HEADER: ref}))
    for job in await session.claim("q", "w", 3):
        await clock.advance(1)
        await session.settle([ending(job, "dead", error="e")])

    def bare(jobs):
        return sorted((attrs.evolve(job, payload=b"") for job in jobs), key=lambda job: job.id)

    located = sorted(await session.locate_jobs(refs), key=lambda job: job.id)
    assert len(located) == 4
    assert located == bare(await session.find_jobs(refs))
    since = clock.now() - 1
    assert await session.list_deaths("q", since, 9, 0) == located[1:3]
    assert await session.list_deaths("q", since, 1, 0) == located[1:2]
    assert await session.list_deaths("q", since, 9, located[1].id) == located[2:3]


@pytest.mark.parametrize("kind", [k for k in KINDS if k.startswith(("raw", "connection"))])
@pytest.mark.slow
async def test_settle_commits_with_a_joined_transaction(kind, request, tmp_path, monkeypatch):
    """`settle` saves the outcomes of claimed jobs. With each driver, it is called inside an
    application's transaction, and its changes become visible only at the commit. This works even if
    the application has customized how its connection converts types.
    """
    on_sqlite = "sqlite" in kind
    address = str(tmp_path / "a.db") if on_sqlite else request.getfixturevalue("postgres_url")
    async with (SqliteStore if on_sqlite else PostgresStore)(address) as store:
        session = Records(store).reader()
        plain = await running(session, TEXT)
        jobs = [await running(session, TEXT) for _ in ACTIONS]
        batch = [await with_writes(session, *pair) for pair in zip(jobs, ACTIONS, strict=True)]

        async def settle(tx):
            async with tx._use_session() as joined:
                assert await joined.extend_many([(TEXT, claim_of(plain))], 99) == [True]
                assert await joined.settle([ending(plain)]) == 1
                assert await joined.settle(batch, wake=[Topic("channel", "c")]) == len(batch)
                assert [job.last_error for job in await joined.list_deaths(TEXT, 0, 9, 0)] == [TEXT]
                assert await joined.locate_jobs([new_id()]) == []
                assert await joined.sweep_unclaimed(TEXT, 9) == 0
                assert not await joined.promote_to(TEXT, plain.id, 0)

        async with connect(kind, address) as client, client.transaction():
            if kind.startswith("raw"):
                await customize(client.subject, monkeypatch)
            if isinstance(client.subject, psycopg.BaseConnection):
                client.subject.adapters.register_dumper(list, JsonDumper)
            tx = store.join(client.subject)
            if isinstance(tx, JoinedSyncTx):
                tx.call(settle)
            else:
                await settle(tx)
            assert await written(session) == ({f"old/{job.id}" for job in jobs}, [])
        ids = [job.id for job in jobs]
        assert await written(session) == ({f"new/{id_}" for id_ in ids}, ids)


async def blocked(sql, count=1):
    """Wait until statements wait for a lock."""
    async with asyncio.timeout(20):
        while await sql.fetchval("SELECT count(*) FROM pg_locks WHERE NOT granted") < count:  # noqa: ASYNC110
            await asyncio.sleep(0.01)


@pytest.mark.slow
@pytest.mark.parametrize("action", ["ack", "dead", "retry"])
@pytest.mark.parametrize(
    "change", ["DELETE FROM {}", "UPDATE {} SET attempts = 2", "UPDATE {} SET claimed_at = 1"]
)
async def test_settle_skips_a_job_whose_claim_is_lost_during_the_call(
    postgres_url, sql, change, action
):
    """`settle` is saving the outcomes of two jobs while another transaction deletes or reclaims one
    of them. `settle` waits for that transaction without holding any row locks. It then saves only
    the outcome of the untouched job.
    """
    table = "alkstore.__alkstore_jobs"
    async with open_store(postgres_url) as store:
        session = Records(store).reader()
        lost, live = await running(session, "b"), await running(session, "a")
        batch = [await with_writes(session, job, action) for job in (live, lost)]
        async with sql.transaction():
            await sql.execute(f"{change.format(table)} WHERE id = {lost.id}")
            call = asyncio.create_task(session.settle(batch))
            await blocked(sql)
            await sql.execute(f"SELECT FROM {table} FOR UPDATE NOWAIT")
            await sql.execute("SELECT FROM alkstore.__alkstore_records FOR UPDATE NOWAIT")
        assert await call == 1
        assert await written(session) == ({f"old/{lost.id}", f"new/{live.id}"}, [live.id])
