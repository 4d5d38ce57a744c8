"""The count of retrying jobs, and what the overview costs when many tasks fail."""

import asyncio

import pytest
from fleet_rig import running
from waiting import until

from alkstore_core import App, EnqueueOpts
from alkstore_core._state import queue_counts
from alkstore_core._state.task_names import TaskNames
from alkstore_core.fleet._checks.attention import needs_attention
from alkstore_core.fleet._reasons import explain
from alkstore_core.overview import overview
from alkstore_core.sql.drivers.compile import Compiler
from alkstore_core.worker import Fail, current_job

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)


async def boom() -> None:
    """Fail, as a task or a step."""
    raise OSError("boom")


async def flow(action: str) -> None:
    """End the first run in the way that `action` names."""
    job = current_job()
    if action == "die":
        raise Fail("boom")
    if action == "hold":
        await job.map("m", lambda _: asyncio.sleep(1), [1])
    if action == "step":
        await job.step("s", boom, max_attempts=3, backoff=600)
    if action == "fail" or job.attempt == 1:
        await boom()
    await job.sleep("nap", 900)


async def settle(store, app):
    """Run a worker until no job is ready or running."""

    async def is_idle():
        stats = [queue.stats for queue in (await overview(store)).queues]
        return not any(each.ready or each.processing for each in stats)

    async with running(app):
        await until(is_idle)


async def retry(source, count=1):
    """Fail an attempt of a queue's next jobs."""
    for handle in await source.claim_batch("w", count):
        await handle.retry("boom", 600)


async def test_retrying_counts_the_jobs_that_wait_for_a_retry(store, fleet):
    """The backoffs of jobs and steps count. Delays, holds and a sleep after a failure do not."""
    app = App(store, queues=["mail"])
    task = app.workflow(flow, name="t", backoff=600)
    await task.enqueue("sleep")
    await settle(store, app)
    await fleet.run_now("t", (await store.queue("t").jobs())[0].id)
    await app.enqueue_many([task.bind(action) for action in ("step", "hold", "die")])
    await task.using(queue="mail").enqueue("fail")
    await task.using(delay=600).enqueue("fail")
    await settle(store, app)
    jobs = [*await store.queue("t").jobs(), *await store.queue("t@mail").jobs()]
    kinds = [reason.kind for reason in await explain(store, jobs)]
    assert kinds == ["sleep", "retry", "held", "delay", "retry"]
    await store.outbox("o").enqueue(1)
    await store.queue("q").enqueue(1)
    for source in (store.outbox("o").backing, store.queue("q")):
        await retry(source)
    seen = await overview(store)
    counts = {q.name: (q.stats.delayed, q.retrying) for q in (*seen.queues, *seen.named_queues)}
    assert counts == {"t": (5, 2), "mail": (1, 1), "q": (1, 1), "o": (1, 1)}
    assert [(each.name, each.retrying) for each in await fleet.tasks()] == [("t", 2)]


@in_memory
async def test_only_the_longest_queues_have_a_partial_count(store, monkeypatch):
    """With too many delayed jobs to read, a short queue still gets its exact count."""
    monkeypatch.setattr(queue_counts, "MOST_EXAMINED", 8)
    monkeypatch.setattr(queue_counts, "LEAST_EXAMINED", 1)
    for name, count in (("long", 9), ("short", 2)):
        await store.queue(name).enqueue_many(range(count))
        await retry(store.queue(name), count)
        await store.queue(name).enqueue(0, EnqueueOpts(delay=5))
    counts = [(q.retrying, q.is_retrying_partial) for q in (await overview(store)).queues]
    assert counts == [(5, True), (2, False)]


@pytest.mark.slow
@in_memory
async def test_the_statements_do_not_depend_on_the_failing_tasks(store, fleet, monkeypatch):
    """Thirty failing tasks, plain queues and outboxes cost as many statements as three of each."""
    requests, counts, tasks = Compiler.requests, [], 0

    def counting(*args):
        steps, result = requests(*args), None
        try:
            while True:
                result = yield steps.send(result)
                counts[-1] += 1
        except StopIteration as stop:
            return stop.value

    for wanted in (3, 30):
        app = App(store)
        for n in range(tasks, tasks := wanted):
            task = app.workflow(flow, name=f"t{n}", backoff=600)
            await app.enqueue_many([task.bind(each) for each in ("die", "hold", *["fail"] * 5)])
            for _ in range(2):
                await store.outbox(f"o{n}").enqueue(1)
            await store.queue(f"q@{n}").enqueue_many([1, 2])
            for source in (store.outbox(f"o{n}").backing, store.queue(f"q@{n}")):
                await retry(source)
                await (await source.claim_one("w")).fail("boom")
        await settle(store, app)
        counts.append(0)
        with monkeypatch.context() as patch:
            patch.setattr(Compiler, "requests", counting)
            found = await needs_attention(store, await overview(store))
            await fleet.tasks()
        codes = [each.code for each in found]
        assert (codes.count("queue.dead"), codes.count("queue.held")) == (3 * tasks, tasks)
    assert 0 < counts[0] == counts[1]


@in_memory
async def test_workers_judge_a_mixed_queue_by_its_first_job(store):
    """A plain job of higher priority does not hide that an undeclared queue is a task's."""
    await App(store).task(boom, name="t", queue="old").enqueue()
    await store.queue("t@old").enqueue(1, EnqueueOpts(priority=9))
    names = await TaskNames.read(store)
    assert await names.has_task_job("t@old")
    assert await names.pairs(["t@old"]) == {"t@old": ("t", "old")}
