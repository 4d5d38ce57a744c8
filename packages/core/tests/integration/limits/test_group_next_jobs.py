"""The commit that ends a quick job also claims the next one of its group."""

import asyncio

import pytest
from flow_rig import stored_job
from task_rig import counts, running
from test_group_lookahead import Rig, on_sql
from waiting import until

from alkstore_core import DatabaseError, JobState, StopToken
from alkstore_core._worker.jobs import commits, intake, prefetch
from alkstore_core._worker.jobs.slots import Slots
from alkstore_core.fleet import Fleet
from alkstore_core.jobspec import JobSpec
from alkstore_core.spi import FollowUp, Topic
from alkstore_core.spi._settlements import NextJobs
from alkstore_core.worker import App

on_sqlite = pytest.mark.parametrize("url", ["sqlite"], indirect=True)
JOBS = 30


@pytest.fixture
def claimed(monkeypatch):
    """The jobs that commits have claimed as their groups' next jobs. Every task counts as quick."""
    jobs, commit = [], commits.commit

    async def recording(records, batch):
        live = await commit(records, batch)
        if next_jobs := next(iter(batch.values())).next_jobs:
            jobs.extend(next_jobs.jobs)
        return live

    monkeypatch.setattr(commits, "commit", recording)
    monkeypatch.setattr(prefetch, "QUICK_S", 1000)
    return jobs


@pytest.fixture
def intakes(monkeypatch):
    """The part of each worker that claims jobs."""
    made, init = [], intake.Intake.__init__
    monkeypatch.setattr(intake.Intake, "__init__", lambda s, *a: made.append(s) or init(s, *a))
    return made


async def backlog(app, hook=None, **options):
    """Enqueue a group of `JOBS` jobs, and return the list to which each adds its number."""
    seen = []

    @app.task(name="work", **options)
    async def work(number: int) -> None:
        seen.append(number)
        if hook:
            await hook(number)

    await app.enqueue_many(work.using(group="g").bind(number) for number in range(JOBS))
    return seen


@on_sql
async def test_the_engine_returns_the_job_as_it_is_stored(store):
    """The next job is claimed like any job, and keeps its age."""
    rig = Rig(store)
    _, second = await rig.start({}, {})
    next_jobs = NextJobs("me", 1000)
    await rig.settle((await rig.ack())._replace(next_jobs=next_jobs))
    (job,) = next_jobs.jobs
    assert job == await store.queue("work").get_job(job.id)
    assert job.id == (await stored_job(store, second)).id
    assert (job.state, job.worker_id, job.attempts) == (JobState.PROCESSING, "me", 1)
    assert (job.run_at, await rig.released()) == (job.created_at, [second.id])


@on_sql
@pytest.mark.parametrize(("options", "max_bytes"), [({"max_attempts": 2}, 1000), ({}, 1)])
async def test_a_job_that_may_not_be_prefetched_only_becomes_ready(store, options, max_bytes):
    """It has too few attempts or too many bytes."""
    rig = Rig(store)
    await rig.start({}, options)
    ack, next_jobs = await rig.ack(), NextJobs("me", max_bytes)
    await rig.settle(ack._replace(next_jobs=next_jobs))
    assert (list(next_jobs.jobs), (await store.queue("work").stats()).ready) == ([], 1)


@pytest.mark.parametrize("url", ["postgres"], indirect=True)
@pytest.mark.parametrize("cause", ["claimed", "too large", "follow-up job"])
async def test_workers_are_notified_of_a_job_that_is_left_ready(store, monkeypatch, cause):
    """Only a job that the commit has claimed needs no notification."""
    rig = Rig(store)
    await rig.start({}, {})
    ack = (await rig.ack())._replace(next_jobs=NextJobs("me", 1 if cause == "too large" else 1000))
    if cause == "follow-up job":
        unset = dict.fromkeys(("delay", "run_at", "expires", "dead_letter_retention_s", "headers"))
        spec = JobSpec(
            priority=0, max_attempts=3, visibility_timeout_s=9, backoff_base_s=1, **unset
        )
        ack = ack._replace(jobs=[FollowUp("work", b"1", spec)])
    session, woken = rig.records.reader(), []
    monkeypatch.setattr(session, "_woke", lambda topic, _: woken.append(topic.name))
    monkeypatch.setattr(session, "_wake_again", woken.extend)
    await session.settle([ack], wake=[Topic("queue", "work")])
    assert woken == ([] if cause == "claimed" else ["work"])


@on_sql
async def test_a_job_whose_wait_has_changed_is_not_claimed(store):
    """The worker's read of the line is out of date, so only a check of the group may release it."""
    rig = Rig(store)
    await rig.start({}, {})
    ack, next_jobs = await rig.ack(), NextJobs("me", 1000)
    await rig.settle(ack._replace(resumes=ack.resumes._replace(until=1), next_jobs=next_jobs))
    assert list(next_jobs.jobs) == []


@on_sql
async def test_an_expired_claim_takes_no_next_job(store, clock):
    """The first job will run again, so the second keeps waiting."""
    rig = Rig(store)
    _, second = await rig.start({}, {})
    ack, next_jobs = await rig.ack(), NextJobs("me", 1000)
    await clock.advance(3600)
    assert not await rig.settle(ack._replace(next_jobs=next_jobs))
    assert (list(next_jobs.jobs), (await stored_job(store, second)).attempts) == ([], 0)


@pytest.mark.parametrize("url", ["sqlite", "postgres", "pgbouncer"], indirect=True)
async def test_a_worker_runs_next_jobs_once_and_in_order(store, claimed, monkeypatch):
    """Most jobs of a backlog need no claim of their own. Each is fenced against a failover."""
    epochs, take = set(), Slots.take
    monkeypatch.setattr(Slots, "take", lambda slots, run: epochs.add(run.epoch) or take(slots, run))
    seen = await backlog(app := App(store))
    async with running(app):
        await until(lambda: len(seen) >= JOBS)
    assert seen == list(range(JOBS))
    assert len(claimed) > JOBS / 3
    assert epochs == {await store._runtime.session().read_epoch()}
    assert (await store.queue("work").stats()).processing == 0


@on_sqlite
@pytest.mark.parametrize("cause", ["prefetch=False", "slow task", "task limit"])
async def test_next_jobs_follow_the_rules_of_prefetching(store, clock, claimed, monkeypatch, cause):
    """Where a job would not be prefetched, it waits for its turn in the queue."""
    monkeypatch.setattr(prefetch, "QUICK_S", 0.05)
    hook = (lambda _: clock.advance(1)) if cause == "slow task" else None
    app = App(store, prefetch=cause != "prefetch=False")
    seen = await backlog(app, hook, **({"concurrency": 1} if cause == "task limit" else {}))
    async with running(app):
        await until(lambda: len(seen) == JOBS)
    assert claimed == []


@on_sqlite
async def test_a_busy_group_does_not_keep_the_only_slot(store, claimed, intakes):
    """Once another job is waiting, the group's next job joins the queue."""
    app = App(store)

    @app.task(name="other")
    async def other() -> None:
        seen.append("other")

    async def interrupt(number):
        if number == 10:
            intakes[0]._slots.limit = 1
            await other.enqueue()
            await until(lambda: intakes[0].routes["other"].group.ready)

    seen = await backlog(app, interrupt)
    async with running(app):
        await until(lambda: len(seen) > JOBS)
    assert claimed
    assert seen.index("other") <= 12


@on_sqlite
@pytest.mark.parametrize("cause", ["paused", "not served"])
async def test_a_next_job_in_a_closed_queue_is_not_claimed(
    store, claimed, intakes, monkeypatch, cause
):
    """The group stops at that job, which stays ready."""
    app = App(store)
    last = (app if cause == "paused" else App(store)).task(lambda: None, name="last")

    async def pause(number):
        if number == 0 and cause == "paused":
            await Fleet(store).pause("last")
            await until(lambda: "last" in intakes[0].paused_queues)

    monkeypatch.setattr(prefetch.Prefetch, "allows", lambda *_: True)
    await backlog(app, pause)
    await last.using(group="g").enqueue()
    async with running(app):
        await counts(store.queue("last"), ready=1)
    assert {job.queue for job in claimed} == {"work"}


@on_sqlite
async def test_a_failed_commit_starts_no_next_job(store, claimed, monkeypatch):
    """The engine has listed the jobs, but its commit fails. The retry claims nothing."""
    commit, failed = commits.commit, []

    async def fail_once(records, batch):
        (run, each), *_ = batch.items()
        if each.next_jobs and not failed:
            failed.append(run.job)
            each.next_jobs.jobs = [run.job]
            raise DatabaseError("the disk is full")
        assert run.job not in failed or each.next_jobs is None
        return await commit(records, batch)

    monkeypatch.setattr(commits, "commit", fail_once)
    seen = await backlog(app := App(store))
    async with running(app):
        await until(lambda: len(seen) >= JOBS)
    assert (len(failed), seen) == (1, list(range(JOBS)))


@pytest.mark.parametrize("url", ["postgres"], indirect=True)
async def test_a_worker_that_polls_looks_for_urgent_jobs(store, claimed, monkeypatch):
    """No notification arrives behind a pooler, so the worker claims after each job."""
    app, session = App(store), store._runtime.session()
    monkeypatch.setattr(type(store._runtime.engine.signals), "is_polling", True)

    @App(store).task(name="work")
    def work(number: int) -> None:
        """Declare the task as a producer would."""

    async def enqueue_quietly(number):
        if number == 15:
            with monkeypatch.context() as patch:
                write = session._write
                patch.setattr(session, "_write", lambda _, *a, **k: write((), *a, **k))
                await work.using(priority=9).enqueue(-1)

    seen = await backlog(app, enqueue_quietly)
    async with running(app):
        await until(lambda: len(seen) > JOBS)
    assert claimed
    assert seen.index(-1) < 20


@on_sqlite
@pytest.mark.parametrize("cause", ["stop", "crash suspect", "no slot"])
async def test_a_worker_that_may_not_claim_takes_no_next_job(store, claimed, intakes, cause):
    """The job after the one during which that happens is left in its queue."""
    app, stop = App(store), StopToken()

    async def interrupt(number):
        (each,) = intakes
        if number < JOBS // 2 or not claimed or claimed[-1].payload != b'{"number":%d}' % number:
            return
        if cause == "crash suspect":
            each._isolation.request_isolation(each.routes["work"])
        elif cause == "no slot":
            each._slots.limit = 0
        else:
            stop.stop()
            await until(lambda: each.prefetched.is_outdated)
        ends.append(len(claimed))

    async def has_saved():
        return ends and not await store.queue("work").get_job(claimed[ends[0] - 1].id)

    ends = []
    await backlog(app, interrupt)
    worker = asyncio.create_task(app.run(stop=stop, signals=False))
    await until(has_saved)
    stop.stop()
    await worker
    last, *later = claimed[ends[0] - 1 :]
    assert last.id + 1 not in [job.id for job in later]


@pytest.mark.parametrize("url", ["postgres"], indirect=True)
async def test_a_commit_that_checks_the_epoch_takes_no_next_job(store, claimed, monkeypatch):
    """After a failover, outcomes are saved in a transaction, which claims nothing."""
    monkeypatch.setattr(store._runtime.session(), "settles_atomically", False)
    seen = await backlog(app := App(store))
    async with running(app):
        await until(lambda: len(seen) >= JOBS)
    assert (seen, claimed) == (list(range(JOBS)), [])


@on_sqlite
async def test_a_slow_commit_holds_no_other_claimed_job(store, claimed, monkeypatch):
    """No ordinary claim runs beside the commit, so its jobs cannot expire while they wait."""
    commit, claim_many, busy, overlaps = commits.commit, intake.claim_many, [], []

    async def slow(records, batch):
        busy.append(next(iter(batch.values())).next_jobs)
        await asyncio.sleep(0.005)
        try:
            return await commit(records, batch)
        finally:
            busy.pop()

    monkeypatch.setattr(commits, "commit", slow)
    monkeypatch.setattr(intake, "claim_many", lambda *a: overlaps.extend(busy) or claim_many(*a))
    seen = await backlog(app := App(store))
    async with running(app):
        await until(lambda: len(seen) == JOBS)
    assert claimed
    assert not any(overlaps)
