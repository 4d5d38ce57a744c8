"""Workers share the record of a task's limits."""

import asyncio
import json

import pytest

from alkstore_core import StopToken
from alkstore_core._state.limits import Limiter, Limits
from alkstore_core._store.records import Records, ref_of
from alkstore_core.worker import App
from alkstore_core.worker._loop.jobs.completer import Committed
from alkstore_core.worker._tasks.admission.checks import TaskAdmission
from alkstore_core.worker._tasks.execution import executor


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


async def test_one_write_admits_the_jobs_of_all_workers(store, monkeypatch):
    """The first round of writes reveals the competition, and the second ends it."""
    assert await compete(store, monkeypatch, 100, 8) == (8, 8, 2)


async def test_competing_workers_keep_the_limit(store, monkeypatch):
    """They use all of it, and no more."""
    assert (await compete(store, monkeypatch, 8, 12))[:2] == (8, 8)


async def test_competing_workers_hold_no_job_in_the_last_half(store, monkeypatch):
    """That also applies to a job that another worker has listed."""
    admitted, listed, _ = await compete(store, monkeypatch, 8, 12, prefetched=1)
    assert 0 < admitted <= 4
    assert listed <= 6


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_retry_counts_against_a_rate_from_its_real_start(store, monkeypatch):
    """The time that it takes to read the earlier attempts is not part of the rate's period."""
    app, stop, events = App(store, keep_finished="1h"), StopToken(), []
    read, started = executor.read_history, Limiter.started

    async def read_history(*arguments):
        history = await read(*arguments)
        events.append("read")
        return history

    def count(self, ref, *, really):
        events.append(really)
        started(self, ref, really=really)
        stop.stop()

    await app.task(work, name="work", rate_limit="1/h").enqueue()
    (handle,) = await store.queue("work").claim_batch("worker", 1)
    await handle.retry("failed", 0)
    monkeypatch.setattr(executor, "read_history", read_history)
    monkeypatch.setattr(Limiter, "started", count)
    await asyncio.wait_for(app.run(stop=stop, signals=False), 30)
    assert events == ["read", True]


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_sent_job_keeps_its_share_when_it_is_replaced(store, monkeypatch):
    """Its copy has the same ref, and can start before the replacement's answer arrives."""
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
            (limiter,) = admissions[0].limiters.values()
            admitted.append(await limiter.admit(await claimed(store, 2)))
            stop.stop()

    admitted = []
    await app.task(check, name="check", global_concurrency=2).enqueue(sent=False)
    await App(store).send("check", {"sent": True})
    monkeypatch.setattr(TaskAdmission, "committed", keep_answer)
    await asyncio.wait_for(app.run(stop=stop, signals=False), 30)
    assert admitted == [1]
