"""What workers store about their running and finished tasks."""

import json

import pytest
from celery import version_info
from celery_rig import PATIENCE, until

from alkstore_celery._calls import ref_of_task
from alkstore_core._state.started import read_started
from alkstore_core._store.records import Records
from alkstore_core.sync import SyncFleet

pytestmark = [pytest.mark.slow, pytest.mark.preloaded("celery")]


def running(rig):
    """Return the ids of the tasks that are stored as running."""
    jobs = rig.store.call(read_started, Records(rig.store.wrapped)).values()
    return {job.payload_as(dict)["headers"]["id"] for job in jobs}


def kept(rig):
    """Return the finished jobs by ref."""
    rows = rig.store.call(lambda: Records(rig.store.wrapped).reader().scan_finished("", 99, 10**6))
    return {row.ref: row for row in rows}


@pytest.mark.parametrize("pool", ["prefork", "threads", "solo", "gevent"])
@pytest.mark.repeat_on("solo")
@pytest.mark.repeat_on("gevent")
def test_a_worker_records_running_and_finished_tasks(postgres_url, rigs, pool):  # noqa: PLR0915 - workers start slowly.
    """A Celery worker runs with alkstore's `keep_finished` option, but has no result backend and
    sends no task events. The database still shows which tasks are running, and whether each
    finished task succeeded, failed or was cancelled. This holds for each of the worker's pool
    types.
    """
    rig = rigs(postgres_url, keep_finished="7d", settings={"result_backend": None})
    fleet, expected = SyncFleet(rig.store), {}

    def send(id_, outcome, task, *args, **options):
        rig.app.send_task(task, args, task_id=id_, **options)
        expected[id_] = outcome

    send("early", ("succeeded", ""), "occupy", "early")
    send("late", ("succeeded", ""), "hold", "late")
    send("prefetched", ("cancelled", "revoked"), "note", "prefetched")
    worker = rig.start(pool, "-c1", "-Icelery_depot", "--without-mingle", "--without-gossip")
    assert {"early"} == until(lambda: running(rig))
    (info,) = until(lambda: [each for each in fleet.workers() if each.running == 1])
    until(lambda: rig.queue.stats().processing == 2)
    waiting = rig.queue.jobs()[-1]
    assert [1] == [task.workers for task in fleet.tasks() if task.name == "add"]
    assert (worker.pid, waiting.worker_id) == (info.pid, info.queues[0].worker_id)
    if pool in {"prefork", "threads"}:  # The others give no sign of a revoke while they are full.
        fleet.cancel_matching(task="note")
        until(lambda: kept(rig))
    else:
        expected["prefetched"] = ("succeeded", "")
    rig.let_finish("early")
    until(lambda: running(rig) == {"late"})
    rig.let_finish("late")

    # Celery can terminate a greenlet from 5.5 on.
    if pool == "prefork" or (pool == "gevent" and version_info >= (5, 5)):
        send("terminated", ("cancelled", "terminated"), "occupy", "terminated")
        until(lambda: rig.runs("terminated") and running(rig) == {"terminated"})
        rig.app.control.revoke("terminated", terminate=True)
        until(lambda: not running(rig))
    if pool in {"prefork", "gevent"}:
        send("slow", ("failed", "TimeLimitExceeded"), "hold", "slow", time_limit=0.2)
    if pool == "prefork":
        send("lost", ("failed", "WorkerLostError"), "end", "kill")
    if pool == "threads":
        send("exited", ("failed", "SystemExit"), "end", "exit")
    rig.app.send_task("refuse", kwargs={"requeue": False})
    send("failed", ("failed", "ValueError"), "fail")
    send("retried", ("succeeded", ""), "flaky")
    send("expired", ("cancelled", "expired"), "echo", 1, expires=-1)
    send("ignored", ("succeeded", "Ignore"), "end", "ignore")
    send("rejected", ("failed", "Reject"), "end", "reject")
    send("replaced", ("succeeded", ""), "end", "replace")
    until(lambda: kept(rig).keys() >= set(map(ref_of_task, expected)))
    send("last", ("succeeded", ""), "occupy", "last")
    until(lambda: running(rig) == {"last"})
    worker.terminate()
    rig.let_finish("last")
    assert 0 == worker.wait(PATIENCE)

    others = kept(rig)
    rows = {id_: others.pop(ref_of_task(id_)) for id_ in expected}
    assert expected == {id_: (r.state, (r.error or "").split(":")[0]) for id_, r in rows.items()}
    assert [{"args": ["replace"]}] == [json.loads(row.arguments) for row in others.values()]
    assert {waiting.worker_id} == {row.worker for row in rows.values()}
    assert 3 == rows["retried"].attempts
    assert "Traceback" in rows["failed"].details
    assert (rows["prefetched"].state == "succeeded") == bool(rig.runs("prefetched"))
    tasks = {task.name: task for task in fleet.tasks()}
    counts = {name: (task.succeeded, task.failed, task.stats.dead) for name, task in tasks.items()}
    assert [(2, 0, 0), (1, 2, 0), (0, 1, 1), (0, 1, 1)] == [
        counts[name] for name in ("occupy", "flaky", "fail", "refuse")
    ]
    assert tasks["occupy"].run_p95_s > 0.1
    for outcome in ("succeeded", "failed"):  # The queue's history counts each attempt once.
        by_task = sum(getattr(task, outcome) for task in tasks.values())
        assert by_task == sum(getattr(point, outcome) for point in fleet.history())
    assert (set(), 1) == (running(rig), len(rig.queue.dead_jobs()))
