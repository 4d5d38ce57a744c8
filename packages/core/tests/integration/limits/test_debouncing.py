"""Debouncing: `replace=True` gives a job that has not started the latest call's arguments."""

import asyncio
import contextlib

import pytest
from opentelemetry.sdk.trace import TracerProvider
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core import App, Fail, InvalidArgument, NotSupported, Snooze, current_job, otel
from alkstore_core._state import exclusion
from alkstore_core._state.exclusion import lock_of, parked, promote_waiters
from alkstore_core._state.unique import free_keys
from alkstore_core._store.records import Records
from alkstore_core.spi import Session, Settlement
from alkstore_core.sql.session import SqlSession
from alkstore_mem import MemStore

DAY = 86_400


class Rig:
    """A task whose calls replace each other."""

    def __init__(self, store):
        async def reindex(version: int) -> int:
            return version

        self.app = App(store, grace=0, queues=["bulk"])
        self.plain = self.app.task(name="reindex", keep_result=60)(reindex)
        self.task = self.plain.using(unique_key="doc", replace=True)
        self.queue = store.queue("reindex")

    async def versions(self):
        """Return the argument of each live job, oldest first."""
        return [job.payload_as(dict)["version"] for job in await self.queue.jobs()]


@pytest.fixture
def rig(store):
    """The task on the test's store."""
    return Rig(store)


class TestReplacing(OnEveryEngine):
    """The tests take most of the worker's steps themselves, so that each race has one order."""

    @pytest.mark.parametrize("headers", [{"a": "1"}, {"b": 'é"'}], ids=["same", "other"])
    async def test_pending_job_takes_the_new_arguments_and_options(self, rig, clock, headers):
        """A call with `replace=True` has the unique key of a pending job. That job keeps its id and
        takes the call's arguments and options. Options that the call omits return to their
        defaults.
        """
        first = await rig.task.using(delay=30, expires=40, headers={"a": "1"}).enqueue(1)
        [old] = await rig.queue.jobs()
        await clock.advance(20)
        task = rig.task.using(headers=headers)
        second = await task.using(delay=30, expires=50, priority=4, max_attempts=9).enqueue(2)
        assert (first.duplicate, second.duplicate, second.id) == (False, True, first.id)
        [job], now = await rig.queue.jobs(), clock.now()
        assert (job.id, job.priority, job.max_attempts) == (old.id, 4, 9)
        assert (job.run_at, job.expires_at) == (now + 30, now + 50)
        assert {k: v for k, v in job.headers.items() if len(k) == 1} == headers
        await task.enqueue(3)
        [job] = await rig.queue.jobs()
        assert (job.run_at, job.expires_at, job.priority) == (now, None, 0)
        assert await rig.versions() == [3]

    @pytest.mark.parametrize("options", [{}, {"queue": "bulk", "lock": "a"}], ids=["same", "other"])
    async def test_replacing_a_delayed_job_with_a_due_one_wakes_a_worker(self, rig, options):
        """A job is delayed by a day, and a call with `replace=True` and no delay replaces it. An
        idle worker runs it now, and a caller that waits on the original ref gets the result for the
        new arguments.
        """
        async with running(rig.app):
            first = await rig.task.using(delay=DAY).enqueue(1)
            result = asyncio.create_task(first.result())
            await (await rig.plain.enqueue(0)).result()
            await rig.task.using(**options).enqueue(2)
            assert await result == 2

    async def test_replacement_takes_effect_only_on_commit(self, rig, store):
        """Inside a transaction, a call with `replace=True` gives a pending job new arguments. Other
        connections see the old arguments until the transaction commits. If it rolls back, the job
        keeps the old arguments.
        """
        await rig.task.enqueue(1)
        for commits in (False, True):
            with contextlib.suppress(KeyError):
                async with store.transaction() as tx:
                    for version in (2, 3):
                        assert (await rig.task.using(tx=tx).enqueue(version)).duplicate
                        assert await rig.versions() == [1]
                    if not commits:
                        raise KeyError
            assert await rig.versions() == [3 if commits else 1]

    @pytest.mark.parametrize("then", ["claimed", "lost", "dead", "expired", "cancelled"])
    async def test_claimed_or_ended_job_is_not_replaced(self, rig, clock, then):
        """A worker has claimed a job with a unique key. A call with that key and `replace=True`
        creates a new job instead of changing the claimed one. The same holds if the first job has
        since died, expired, been cancelled or lost its claim.
        """
        first = await rig.task.using(expires=2 * DAY).enqueue(1)
        handle = await rig.queue.claim_one("worker")
        if then == "cancelled":
            await first.cancel()
        if then in {"cancelled", "expired"}:
            await handle.release()
        elif then == "dead":
            await handle.fail("failed")
        await clock.advance({"lost": DAY, "expired": 2 * DAY}.get(then, 0))
        second, third = await rig.task.enqueue(2), await rig.task.enqueue(3)
        assert first.id != second.id == third.id
        assert await rig.versions() == ([3] if then == "dead" else [1, 3])

    async def test_released_or_lock_waiting_job_is_replaced(self, rig, store, clock):
        """A worker claims a job and gives it back unstarted. A call with the same unique key and
        `replace=True` updates that job instead of creating a second one. So does another such call,
        made while the job waits for a lock.
        """
        task, records = rig.task.using(lock="a"), Records(store)
        await task.enqueue(1)
        await (await rig.queue.claim_one("worker")).release()
        await task.enqueue(2)
        handle = await rig.queue.claim_one("worker")
        await (await records.writer()).settle([parked(handle, lock_of(handle.job))])
        await task.using(delay=DAY).enqueue(3)
        await promote_waiters(records)
        assert await rig.versions() == [3]
        assert (await rig.queue.jobs())[0].run_at >= clock.now() + DAY

    @pytest.mark.parametrize("step", ["locate_waits", "end_waits", "copied"])
    async def test_new_delay_survives_a_race_with_a_lock_handover(
        self, rig, store, monkeypatch, step
    ):
        """A job waits for a lock, and the lock becomes free. While a worker is about to make the
        job ready, a call with `replace=True` delays the job by a day. The worker does not undo that
        delay, so the job cannot be claimed yet.
        """
        task, records = rig.task.using(lock="a"), Records(store)
        await task.enqueue(1)
        handle = await rig.queue.claim_one("worker")
        park = parked(handle, lock_of(handle.job))
        if step == "copied":
            park = Settlement(park.queue, park.claim, "release", DAY, records=park.records)
            step = "locate_waits"
        await (await records.writer()).settle([park])
        real = getattr(exclusion, step)

        async def replace_first(*args):
            for version in (2, 3):
                await task.using(delay=DAY).enqueue(version)
            return await real(*args)

        monkeypatch.setattr(exclusion, step, replace_first)
        assert not await promote_waiters(records)
        assert await rig.versions() == [3]
        assert await rig.queue.claim_one("worker") is None

    @pytest.mark.parametrize("way", ["retry", "snooze", "sleep", "redrive"])
    async def test_started_job_is_not_replaced(self, app, store, way):
        """A job has started once, and is pending again after a retry, snooze, sleep or redrive. A
        call with the same unique key and `replace=True` creates a new job. The job that had started
        keeps its arguments.
        """
        started, queue = [], store.queue("flow")

        @app.task(name="flow", backoff=100)
        async def flow(version: int):
            started.append(version)
            if way == "sleep":
                await current_job().sleep("nap", DAY)
            raise {"snooze": Snooze(DAY), "redrive": Fail("no")}.get(way, ValueError())

        task = flow.using(unique_key="doc", replace=True)
        async with running(app):
            first = await task.enqueue(1)
            await until(lambda: started)
            await counts(queue, **{"dead" if way == "redrive" else "delayed": 1})
        for dead in await queue.dead_jobs():
            await queue.redrive(dead.id)
        assert (await first.status()).attempts == (way == "retry")
        assert (await task.enqueue(2)).id != first.id
        assert [job.payload_as(dict)["version"] for job in await queue.jobs()] == [1, 2]

    @pytest.mark.parametrize("options", [{}, {"unique_until": "started", "group": "g"}], ids=str)
    async def test_job_enqueued_without_replace_is_not_replaced(self, rig, options):
        """A job is enqueued with a unique key and without `replace=True`. Three calls then use that
        key with `replace=True`. The first job runs with its original arguments. The three calls
        share one new job, which runs with the last call's arguments.
        """
        first = await rig.plain.using(unique_key="doc", **options).enqueue(1)
        second = await rig.task.enqueue(2)
        refs = await rig.app.enqueue_many([rig.task.bind(3), rig.task.bind(4)])
        assert [(ref.id, ref.duplicate) for ref in refs] == [(second.id, True)] * 2
        async with running(rig.app):
            assert [await first.result(), await second.result()] == [1, 4]

    async def test_starting_a_debounced_job_does_not_free_another_jobs_key(self, rig, store):
        """Job A is enqueued with a unique key and without `replace`. A call with that key and
        `replace=True` cannot change A, so it creates job B. After B has started, A still holds the
        key: a call without `replace` returns A as a duplicate.
        """
        keeps = rig.plain.using(unique_key="doc", delay=DAY)
        first, second = await keeps.enqueue(1), await rig.task.enqueue(2)
        handle = await rig.queue.claim_one("worker")
        await free_keys(Records(store), [("reindex", handle.job)])
        await handle.release()
        assert (await rig.task.enqueue(3)).id != second.id
        assert (await keeps.enqueue(4)).id == first.id
        assert await rig.versions() == [1, 2, 3]

    async def test_batch_keeps_the_last_replacing_call_of_each_key(self, rig):
        """If a batch for `enqueue_many` has several calls with one unique key, the job gets the
        arguments of the last call that has `replace=True`. A later duplicate without `replace`
        changes nothing.
        """
        await rig.plain.using(unique_key="doc", unique_until="started").enqueue(0)
        new = rig.task.using(unique_key="new")
        keeps = new.using(replace=False, group="g")
        tasks = [keeps, rig.task, new, rig.plain, new, rig.task, keeps]
        refs = await rig.app.enqueue_many(task.bind(n) for n, task in enumerate(tasks, 1))
        assert [ref.duplicate for ref in refs] == [False, True, True, False, True, True, True]
        assert (await keeps.enqueue(8)).id == refs[0].id == refs[4].id
        assert await rig.versions() == [6, 5, 4]
        await reaches(refs[0], state="pending")

    async def test_concurrent_replacements_leave_one_job_per_key(self, rig):
        """Many calls with `replace=True` run concurrently on four unique keys. Some are batches
        that list the keys in opposite orders. The calls do not deadlock, and leave exactly one job
        for each key.
        """
        calls = [rig.task.using(unique_key=n).bind(n) for n in range(4)]
        batches = [rig.app.enqueue_many(each) for each in (calls, calls[::-1]) * 2]
        await asyncio.gather(*batches, *(call.enqueue() for call in calls * 3))
        assert sorted(await rig.versions()) == [0, 1, 2, 3]

    async def test_replacement_updates_the_trace_context(self, rig, store):
        """With OpenTelemetry enabled, a call with `replace=True` replaces a pending job. The job's
        `traceparent` header changes, so its run will belong to the trace of the replacing call.
        """
        otel.instrument(store, tracer_provider=TracerProvider(shutdown_on_exit=False))
        contexts = set()
        for version in (1, 2):
            await rig.task.enqueue(version)
            [job] = await rig.queue.jobs()
            contexts.add(job.headers["traceparent"])
        assert len(contexts) == 2

    async def test_send_can_replace_a_job(self, rig, store):
        """An App that does not declare a task calls `App.send` for it twice, with one unique key
        and `replace=True`. The second call replaces the first call's job, which then runs with the
        second call's arguments.
        """
        send, options = App(store).send, {"unique_key": "doc", "replace": True}
        refs = [await send("reindex", {"version": n}, **options) for n in (1, 2)]
        async with running(rig.app):
            assert await rig.plain.ref(refs[0].id).result() == 2


async def test_invalid_use_of_replace_is_rejected(monkeypatch):
    """A pending job has a unique key. Invalid attempts to change it with `replace=True`, such as a
    call that also sets `group`, each raise an error. The job keeps its arguments.
    """
    async with MemStore() as store:
        rig = Rig(store)
        await rig.task.enqueue(1)
        bad = {"unique_key": None, "unique_until": "finished", "group": "g", "replace": "no"}
        for name, value in bad.items():
            with pytest.raises(InvalidArgument, match=name):
                await rig.task.using(**{name: value}).enqueue(2)
        with pytest.raises(InvalidArgument, match="replace"):
            await rig.task.bind(2).schedule("nightly", every=DAY)
        monkeypatch.setattr(SqlSession, "replace_jobs", Session.replace_jobs)
        for key in ("doc", "new"):
            with pytest.raises(NotSupported, match="upgrade the engine"):
                await rig.task.using(unique_key=key).enqueue(2)
        assert await rig.versions() == [1]
