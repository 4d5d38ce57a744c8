"""The counts and retries of another framework's tasks, which share their queues."""

import asyncio

from alkstore_core import EnqueueOpts
from alkstore_core._state.celery_messages import Activity
from alkstore_core._state.statistics import history, run_times
from alkstore_core._store.records import Records, record
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._details import shared_queues
from alkstore_core.worker import ExternalWorker


def message(task, retries=0):
    """Return a payload in the shape of Celery's."""
    headers = {"task": task, "id": "1", "retries": retries}
    return {"body": "", "headers": headers, "properties": {"delivery_info": {}}}


async def declared(store):
    """Return a worker of the queue `q`."""
    await Records(store).reader().put_records([record("extension/parameters/pay", [])])
    return ExternalWorker(
        store,
        "w",
        status=lambda: (["q"], 1, False),
        describe=lambda job: (job, "pay", {}),
        keep_finished="1d",
        tasks=["pay", "idle", "celery.chord"],
    )


async def test_attempts_from_two_queues_are_added_up_under_their_task(store, clock, monkeypatch):
    """A worker reports three attempts of a Celery task, in two queues: two succeeded and one
    failed. `Fleet.tasks` lists the task once, with two successes and one failure. The counts stay
    the same after the per-minute statistics have been merged into hourly records.
    """
    monkeypatch.setattr("alkstore_core._worker.reporting.reporter.LEAVE_S", 60)
    worker, fleet, records = await declared(store), Fleet(store), Records(store)
    running = asyncio.create_task(worker.run())
    while not await fleet.workers():  # noqa: ASYNC110
        await asyncio.sleep(0.01)
    await store.queue("unserved").enqueue(message("pay"))
    assert {"idle": 1, "pay": 0} == {task.name: task.workers for task in await fleet.tasks()}
    for n, (queue, state) in enumerate([("q", "succeeded"), ("q", "failed"), ("r", "succeeded")]):
        await store.queue(queue).enqueue(message("pay"))
        await (handle := await store.queue(queue).claim_one(worker.worker_id)).ack()
        worker.started(job := handle.job)
        worker.ended(job, state, ref=f"{n:032}", task="pay", run_time=n + 1)
    running.cancel()
    await asyncio.wait([running])
    for _ in range(2):
        (task,) = await fleet.tasks()
        assert ("pay", "q", "celery") == (task.name, task.queue, task.framework)
        assert (2, 1, 2, 3) == (task.succeeded, task.failed, task.run_mean_s, task.run_p95_s)
        assert (1, 1) == (task.backlog, task.stats.dead)
        assert 2 == sum(point.succeeded for point in await fleet.history())
        await clock.advance(180)
        for compact in (history.compact, history.compact_shared, run_times.compact):
            await compact(records)
    await clock.advance(3600)
    assert [0] == [task.succeeded for task in await fleet.tasks()]


async def test_celery_tasks_in_a_shared_queue_are_counted_up_to_a_limit(store, monkeypatch):
    """Two Celery tasks share a queue, so `Fleet.tasks` has to read the queue's messages to count
    the jobs of each task. It reads only a limited number of messages. If the queue holds more, the
    counts are marked as partial.
    """
    worker, fleet, queue = await declared(store), Fleet(store), store.queue("q")
    ids = [await queue.enqueue(message("pay", retries)) for retries in (1, 0, 0, 0, 2)]
    ids.append(await queue.enqueue(message("mail", 1), EnqueueOpts(delay=60)))
    started, requeued, dead, _ = await queue.claim_batch(worker.worker_id, 4)
    await started.ack()
    worker.started(started.job)
    await worker._write()
    await requeued.retry("requeued", 60)
    await dead.fail("rejected")
    await fleet.pause("q")
    mail, pay = await fleet.tasks()
    assert (1, ("q",), False) == (mail.stats.delayed, mail.paused_by, mail.is_partial)
    assert (2, 1, 1, 1) == (pay.backlog, pay.stats.delayed, pay.stats.processing, pay.stats.dead)

    async def retries(after):
        jobs, end = await shared_queues.find_retries(await Activity.read(store), queue, 9, after)
        return [ids.index(job.id) for job in jobs], end

    assert ([0, 1, 4, 5], None) == await retries(0)
    monkeypatch.setattr(shared_queues, "MOST_READ", 3)
    assert [([0, 1], ids[3]), ([4, 5], None)] == [await retries(0), await retries(ids[3])]
    assert [(1, True)] == [(task.backlog, task.is_partial) for task in await fleet.tasks()]
