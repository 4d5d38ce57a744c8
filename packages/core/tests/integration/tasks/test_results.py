"""A job's status, progress and result, and how the result commits with the acknowledgement."""

import asyncio
import dataclasses
import json
import random
import time

import pytest
from task_probes import WithProbes, echo, fail_once
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core import DatabaseError
from alkstore_core._store.process.timers import Backoff
from alkstore_core._store.records import Records, record, ref_of
from alkstore_core._tasks.refs import waiters
from alkstore_core.worker import ResultUnavailable, TaskFailed, current_job

HOUR, DAY = 3600, 86_400


class TestStatus(OnEveryEngine):
    """`TaskRef.status` and progress reports."""

    async def test_status_is_unknown_until_the_enqueue_commits(self, app, store):
        """A job is enqueued in an open transaction, and its `ref.status()` is "unknown". The status
        becomes "pending" if the transaction commits, and stays "unknown" if it rolls back.
        """
        task, states = app.task(echo), []
        for ending in ("rollback", "commit"):
            tx = await store.begin_tx()
            ref = await task.using(tx=tx).enqueue()
            states.append((await ref.status()).state)
            await getattr(tx, ending)()
            states.append((await ref.status()).state)
        assert states == ["unknown", "unknown", "unknown", "pending"]

    async def test_status_without_keep_result_lasts_an_hour_at_most(self, app, store, clock):
        """A task does not set `keep_result`, and three of its jobs succeed. The two that were
        retried or reported progress have the status "succeeded" for an hour, and then "unknown".
        The third job leaves nothing stored, so its status is "unknown" as soon as it ends.
        """

        @app.task(name="t", backoff=0)
        async def work(kind: str):
            if kind == "progress":
                await current_job().progress(1)
            if kind == "retry" and current_job().attempt == 1:
                raise KeyError

        refs, states = [await work.enqueue(kind) for kind in ("plain", "progress", "retry")], []
        async with running(app):
            await counts(store.queue("t"), ready=0, processing=0, delayed=0)
        for seconds in (0, HOUR - 1, 1):
            await clock.advance(seconds)
            states.append([(await ref.status()).state for ref in refs])
        assert states == [["unknown", "succeeded", "succeeded"]] * 2 + [["unknown"] * 3]

    async def test_status_has_the_last_25_errors(self, app):
        """A job fails 27 attempts. Its `ref.status()` lists the errors of the last 25 attempts,
        oldest first, and can be serialized as JSON.
        """
        ref = await app.task(lambda: 1 / 0, max_attempts=27, backoff=0).enqueue()
        async with running(app):
            status = await reaches(ref, state="failed")
        errors = json.loads(json.dumps(dataclasses.asdict(status)))["errors"]
        assert [error["attempt"] for error in errors] == list(range(3, 28))

    @pytest.mark.slow
    async def test_progress_is_throttled(self, app):
        """However often a job reports progress, at most ten values a second are stored."""

        @app.task
        async def count():
            for step in range(10**6):
                await current_job().progress(step / 10**6)
                await asyncio.sleep(0.001)

        ref, seen = await count.enqueue(), set()
        async with running(app):
            await reaches(ref, state="running")
            began = time.monotonic()
            while len(seen) < 7:
                seen.add((await ref.status()).progress)
                await asyncio.sleep(0.002)
            # The first write may have begun before the timer, and the second may follow at once.
            assert time.monotonic() - began >= 0.3

    async def test_progress_can_be_reported_inside_a_transaction(self, app, store):
        """A job calls `progress` while it has a write transaction open, and the call does not
        deadlock. The job's status then shows that value. After many more `progress` calls, the
        finished job's status shows the last value.
        """
        seen = asyncio.Event()

        @app.task
        async def export():
            async with store.transaction() as tx:
                await tx.notify_tx("exports")
                await current_job().progress(0.5, "half")
            await seen.wait()
            for step in range(1001):
                await current_job().progress(step / 1000)

        async with running(app):
            ref = await export.enqueue()
            await reaches(ref, state="running", progress=0.5, message="half")
            seen.set()
            assert (await reaches(ref, state="succeeded")).progress == 1


class TestResults(WithProbes):
    """What `TaskRef.result` returns or raises, and when a result is stored."""

    async def test_result_needs_keep_result(self, app):
        """A task is declared without `keep_result`, so its results are not stored. Calling `result`
        for one of its jobs raises `ResultUnavailable` without waiting, and the message mentions
        `keep_result`.
        """
        with pytest.raises(ResultUnavailable, match="keep_result"):
            await (await app.task(echo).enqueue()).result(20)

    async def test_result_of_an_expired_job_raises_task_failed(self, app, store, clock):
        """A job passes its `expires` time while no worker is running. `ref.result` raises
        `TaskFailed`, both before and after `sweep_expired` has marked the job as dead.
        """
        ref = await app.task(echo, name="t", keep_result=60).using(expires=5).enqueue()
        await clock.advance(5)
        for _ in range(2):
            with pytest.raises(TaskFailed, match="expired"):
                await ref.result(20)
            assert (await ref.status()).state == "failed"
            await store.queue("t").sweep_expired()

    async def test_result_of_the_wrong_type_fails_the_job(self, app):
        """A task with `keep_result` is annotated to return `int`, but returns a string. Its job
        becomes dead without a retry, and `ref.result` raises `TaskFailed` with "ran, but its result
        is invalid".
        """

        @app.task(keep_result=60)
        async def wrong() -> int:
            return "seven"

        ref = await wrong.enqueue()
        async with running(app):
            with pytest.raises(TaskFailed, match="ran, but its result is invalid"):
                await ref.result()
        assert (await ref.status()).attempts == 1

    async def test_result_is_saved_in_the_write_that_marks_its_job_done(
        self, app, store, monkeypatch
    ):
        """A worker runs 100 jobs, while its database writes are delayed and fail at random. Each
        job's result is saved by the same write that marks the job as done. Every waiting caller
        gets the right result.
        """
        rng, session = random.Random(0), Records(store).reader()
        settle, versions = session.settle, {}

        async def flaky_settle(settlements, **options):
            await asyncio.sleep(rng.uniform(0, 0.004))
            if rng.random() < 0.25:
                raise DatabaseError("injected")
            for each in settlements:
                versions.setdefault(each.claim.id, {write.version for write in each.records})
            return await settle(settlements, **options)

        @app.task(name="double", keep_result=60)
        async def double(number: int) -> int:
            await asyncio.sleep(rng.uniform(0, 0.01))
            return 2 * number

        refs = [await double.enqueue(number) for number in range(100)]
        ref_ids = {job.id: ref_of(job) for job in await store.queue("double").jobs()}
        monkeypatch.setattr(Backoff, "FIRST", 0.001)
        monkeypatch.setattr(session, "settle", flaky_settle)
        # Only a wake can end the wait for a result.
        monkeypatch.setattr(waiters, "RECHECK_S", 3600)
        async with running(app):
            results = await asyncio.gather(*(ref.result() for ref in refs))
        assert results == list(range(0, 200, 2))
        assert versions == {job_id: {ref} for job_id, ref in ref_ids.items()}

    async def test_result_is_not_stored_without_its_acknowledgement(
        self, app, store, clock, monkeypatch
    ):
        """A job returns a value, but the database refuses to mark the job as done, as it does when
        a worker's claim has expired. That value is not stored. The job runs again, and `ref.result`
        returns the value from the second run.
        """
        values = [2, 1]
        task = app.task(lambda: values.pop(), keep_result=70)  # noqa: PLW0108
        ref, lost = await task.enqueue(), []

        async def ack(*_, **__):
            lost.append(True)
            return 0

        with monkeypatch.context() as patch:
            # On the class, because Postgres tries again in a transaction, in case of a new epoch.
            patch.setattr(type(Records(store).reader()), "settle", ack)
            async with running(app):
                await until(lambda: lost)
        assert await Records(store).get(f"job/{ref.id}/outcome") is None
        await clock.advance(65)
        async with running(app):
            await ref.result()
        await clock.advance(65)
        assert (await ref.result(), values) == (2, [])

    async def test_result_is_saved_in_a_transaction_if_settle_is_not_atomic(
        self, probe, app, session, monkeypatch
    ):
        """An engine's `settle` method saves a job's result and marks the job as done. Here the
        engine declares that `settle` is not atomic by itself. A worker that finishes a job then
        never calls `settle` outside a transaction.
        """
        settle, outside = session.settle, []

        async def watched(settlements, **options):
            outside.extend(settlements)
            return await settle(settlements, **options)

        monkeypatch.setattr(session, "settles_atomically", False)
        monkeypatch.setattr(session, "settle", watched)
        async with running(app):
            await (await probe.enqueue()).result()
        assert outside == []

    async def test_result_stored_by_release_0_2_before_a_crash_is_reused(
        self, app, store, session, monkeypatch, clock
    ):
        """A worker of release 0.2 stored a job's result and crashed before acknowledging the job. A
        current worker uses that result instead of running the task again, even if its first read of
        the result fails.
        """
        ref = await app.task(lambda: "again", name="t", keep_result=60).enqueue()
        key, queue = f"job/{ref.id}/outcome", store.queue("t")
        outcome = {"task": "t", "state": "succeeded", "attempts": 1, "result": "first"}
        await (await queue.claim_one("old")).retry("killed", 0)
        await session.put_records([record(key, outcome, 60)])
        fail_once(monkeypatch, session, "get_records", key)
        async with running(app):
            await counts(queue, delayed=1)
            await clock.advance(1)
            assert await ref.result() == "first"
        assert (await ref.status()).errors == ()
