"""A task's `concurrency` in each process, and its `global_concurrency` across processes."""

import asyncio
import json

import pytest
from task_probes import WithProbes, fail_once
from task_rig import running
from waiting import until

from alkstore_core import StopToken
from alkstore_core._execution.admission.checks import TaskAdmission
from alkstore_core._state.limits import Limiter, Limits
from alkstore_core._store.records import Records, ref_of
from alkstore_core._worker.jobs.completer import Committed
from alkstore_core.worker import App, current_job


async def work() -> None:
    """Do nothing."""


async def claimed(store, count):
    """Enqueue and claim jobs, and return their refs."""
    app = App(store)
    task = app.task(work, name="work")
    await app.enqueue_many(task.bind() for _ in range(count))
    return [ref_of(each.job) for each in await store.queue("work").claim_batch("worker", count)]


async def compete(store, monkeypatch, limit, workers, prefetched=0):
    """Let workers admit one job each, all reading before any writes. Count the rounds."""
    refs, save = await claimed(store, workers), Limiter._save
    waiting, left, rounds = [], set(refs), []

    def go_on():
        if waiting and len(waiting) == len(left):
            rounds.append(len(waiting))
            while waiting:
                waiting.pop().set()

    async def together(*arguments):
        waiting.append(event := asyncio.Event())
        go_on()
        await event.wait()
        return await save(*arguments)

    async def admit(ref):
        limiter = Limiter(Records(store), Limits("work", "limit/work", None, limit))
        count = await limiter.admit([ref], prefetched, ["work"])
        left.remove(ref)
        go_on()
        return ref if count else None

    monkeypatch.setattr(Limiter, "_save", together)
    admitted = set(await asyncio.gather(*map(admit, refs))) - {None}
    listed = json.loads((await Records(store).get("limit/work")).value)["running"]
    assert admitted <= set(listed)
    return len(admitted), len(listed), len(rounds)


class TestConcurrencyLimits(WithProbes):
    """A second App or worker on the store stands for another process."""

    async def test_concurrency_is_per_process(self, app, store, gates, probe):
        """A task has `concurrency=2` and five pending jobs. One worker starts two of them, and a
        second worker starts two more. Jobs of other tasks can still run meanwhile.
        """
        other = App(store, grace=0)
        task, _ = (gates.task(each, "t", concurrency=2) for each in (app, other))
        for label in "abcde":
            await task.enqueue(label)
        async with running(app):
            await gates.have_started(2, probe)
            async with running(other):
                await gates.have_started(4, probe)

    async def test_global_concurrency_is_shared_by_all_workers(self, app, store, gates, probe):
        """A task has `global_concurrency=2` and five pending jobs. Two workers together start only
        two of them. When one of those jobs ends, a third starts.
        """
        other = App(store, grace=0)
        task, _ = (gates.task(each, "t", global_concurrency=2) for each in (app, other))
        for label in "abcde":
            await task.enqueue(label)
        async with running(app), running(other):
            await gates.have_started(2, probe)
            gates.end(gates.started[0])
            await gates.have_started(3, probe)

    async def test_waiting_for_global_concurrency_uses_no_attempt(self, app):
        """Two workers share 40 jobs of a task with `global_concurrency=3`. At the peak, exactly
        three jobs run at once. Every job runs as its first attempt, even if it had to wait for the
        limit.
        """
        inside, seen = [], []

        @app.task(global_concurrency=3)
        async def limited():
            inside.append(1)
            seen.append((len(inside), current_job().attempt))
            await asyncio.sleep(0.005)
            inside.pop()

        await asyncio.gather(*(limited.enqueue() for _ in range(40)))
        async with running(app), running(app):
            await until(lambda: len(seen) == 40)
        assert (max(seen), {attempt for _, attempt in seen}) == ((3, 1), {1})

    async def test_next_job_starts_without_polling_the_limit(self, app, monkeypatch):
        """A task has `global_concurrency=1` and three jobs, and the worker checks for room under
        that limit only once an hour. Each job still starts as soon as the same worker has finished
        the previous one.
        """
        monkeypatch.setattr("alkstore_core._state.limits.RECHECK_S", 3600)

        @app.task(global_concurrency=1, keep_result=60)
        async def step(number: int) -> int:
            await asyncio.sleep(0.02)
            return number

        refs = [await step.enqueue(number) for number in range(3)]
        async with running(app):
            assert [await ref.result(20) for ref in refs] == [0, 1, 2]

    async def test_worker_rechecks_a_full_limit_after_a_failed_read(
        self, app, session, monkeypatch, caplog
    ):
        """A task has `global_concurrency=1`, so its second job waits while the first runs. One of
        the worker's regular checks for room under the limit fails with a database error. The worker
        logs the error, and still runs the second job after the first has ended.
        """
        gate, started = asyncio.Event(), []

        @app.task(keep_result=60, global_concurrency=1)
        async def hold():
            started.append(1)
            await gate.wait()

        refs = [await hold.enqueue() for _ in range(2)]
        monkeypatch.setattr("alkstore_core._state.limits.RECHECK_S", 0.01)
        async with running(app):
            await until(lambda: started)
            fail_once(monkeypatch, session, "get_records", "limit/")
            await until(lambda: "cannot update its limits" in caplog.text)
            gate.set()
            await refs[1].result()


async def test_simultaneous_workers_start_their_jobs_within_two_tries(store, monkeypatch):
    """A task has `global_concurrency=100`, so workers list its running jobs in one shared database
    record. Eight workers each try to add a job to that record at the same moment. Their writes
    conflict, but all eight jobs may start after at most two tries.
    """
    assert await compete(store, monkeypatch, 100, 8) == (8, 8, 2)


async def test_competing_workers_keep_the_limit(store, monkeypatch):
    """A task has `global_concurrency=8`. Twelve workers each ask to start one of its jobs at the
    same moment, and exactly eight are allowed to.
    """
    assert (await compete(store, monkeypatch, 8, 12))[:2] == (8, 8)


async def test_prefetched_jobs_take_at_most_half_of_the_limit(store, monkeypatch):
    """A task has `global_concurrency=8`. Twelve workers each try to prefetch one of its jobs, which
    means claiming it before they have a free slot. At most four succeed, so half of the limit stays
    free for jobs that can start immediately.
    """
    admitted, listed, _ = await compete(store, monkeypatch, 8, 12, prefetched=1)
    assert 0 < admitted <= 4
    assert listed <= 6


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_copy_of_a_sent_job_counts_towards_global_concurrency(store, monkeypatch):
    """`App.send` enqueues a job without its task's options, so a worker replaces it with a copy
    that has them. The worker learns that the original was deleted only after the copy has started.
    It still counts the copy as running: with `global_concurrency=2`, only one more job may start.
    """
    app, stop, runs, admissions = App(store), StopToken(), [], []
    committed = TaskAdmission.committed

    def keep_answer(self, batch):
        admissions.append(self)
        runs.extend(batch.deleted)

    async def check(sent: bool) -> None:
        if sent:
            while len(runs) < 2:  # noqa: ASYNC110
                await asyncio.sleep(0.001)
            committed(admissions[0], Committed(runs, runs))
            (limiter,) = (each.limiter for each in admissions[0].limits.values())
            admitted.append(await limiter.admit(await claimed(store, 2)))
            stop.stop()

    admitted = []
    await app.task(check, name="check", global_concurrency=2).enqueue(sent=False)
    await App(store).send("check", {"sent": True})
    monkeypatch.setattr(TaskAdmission, "committed", keep_answer)
    await asyncio.wait_for(app.run(stop=stop, signals=False), 30)
    assert admitted == [1]
