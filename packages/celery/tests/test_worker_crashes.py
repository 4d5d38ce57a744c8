"""Real workers with long tasks, crashes and database restarts."""

import time

import psycopg
import pytest
from celery_rig import PATIENCE, until

from alkstore_celery import DeadMessageError

pytestmark = [pytest.mark.slow, pytest.mark.preloaded("celery")]

each_pool = pytest.mark.parametrize("pool", ["prefork", "threads"])


@each_pool
@pytest.mark.realtime
@pytest.mark.repeat_on("threads")
def test_long_tasks_and_countdowns_run_once(postgres_url, rigs, pool):
    """A Celery task runs for longer than the visibility timeout, and is still running when its
    worker is asked to shut down. A second task has a countdown that is longer than that timeout.
    Neither is delivered again: each runs exactly once.
    """
    rig = rigs(postgres_url, visibility_timeout=4)
    worker = rig.start(pool)
    long = rig.send("hold", "long")
    until(lambda: rig.runs("long"))
    sent, later = time.time(), rig.send("note", "later", countdown=6)
    (job,) = rig.queue.jobs(limit=1)
    later.get(PATIENCE)
    worker.terminate()
    renewed = rig.queue.get_job(job.id).claim_expires_at
    until(lambda: rig.queue.get_job(job.id).claim_expires_at > renewed + 3)
    assert 1 == rig.queue.get_job(job.id).attempts
    rig.let_finish("long")
    assert "long" == long.get(PATIENCE)
    assert 0 == worker.wait(PATIENCE)
    assert rig.is_idle()
    assert (1, 1) == (len(rig.runs("long")), len(rig.runs("later")))
    assert rig.runs("later")[0] >= sent + 6


@each_pool
@pytest.mark.repeat_on("threads")
def test_tasks_of_a_killed_worker_are_completed_by_another(postgres_url, rigs, pool):
    """A Celery worker is killed while it runs two `acks_late` tasks and has prefetched others. A
    second worker starts, and completes every one of those tasks.
    """
    rig = rigs(postgres_url, visibility_timeout=3)
    results = [rig.send("hold", "a"), rig.send("hold", "b")]
    results += [rig.send("echo", n) for n in range(20)]
    worker = rig.start(pool)
    until(lambda: rig.runs("a") and rig.runs("b"))
    rig.kill(worker)
    claims = [job.claim_expires_at for job in rig.queue.jobs("processing")]
    assert 2 <= len(claims) <= 8
    assert max(claims) <= rig.store.now() + 3
    rig.let_finish("a")
    rig.let_finish("b")
    rig.start(pool)
    assert ["a", "b", *range(20)] == [result.get(PATIENCE) for result in results]
    until(rig.is_idle)


@each_pool
@pytest.mark.repeat_on("prefork")
def test_a_worker_survives_a_database_restart(own_server, rigs, pool):
    """Postgres is stopped while a Celery worker runs two tasks, and stays down until the worker's
    claims on them have expired. After Postgres restarts, the same worker delivers both results and
    runs a new task. Neither of the two tasks runs twice.
    """
    rig = rigs(own_server.url, visibility_timeout=2)
    worker = rig.start(pool)
    during, after = rig.send("hold", "during"), rig.send("hold", "after")
    until(lambda: rig.runs("during") and rig.runs("after"))
    own_server.stop()
    rig.let_finish("during")
    time.sleep(3)
    own_server.start()
    assert "during" == during.get(PATIENCE)
    assert 3 == rig.send("add", 1, 2).get(PATIENCE)
    rig.let_finish("after")
    assert "after" == after.get(PATIENCE)
    assert until(rig.app.control.ping)
    until(rig.is_idle)
    assert (1, 1, None) == (len(rig.runs("during")), len(rig.runs("after")), worker.poll())


def test_a_task_that_kills_its_process_is_dead_lettered(postgres_url, rigs):
    """A Celery task with `reject_on_worker_lost` kills its prefork child process every time it
    runs. With `max_deliveries=2`, it runs twice and its message then becomes dead. `get` on its
    result raises `DeadMessageError`.
    """
    rig = rigs(postgres_url, max_deliveries=2)
    rig.start("prefork")
    with pytest.raises(DeadMessageError, match="process was lost"):
        rig.send("crash").get(PATIENCE)
    assert 1 == len(rig.queue.dead_jobs())
    assert 2 == len(rig.runs("crash"))


def test_a_task_that_kills_the_worker_dies_alone(postgres_url, rigs):
    """A Celery task kills its worker on every delivery, and three harmless tasks are queued behind
    it, where the same worker prefetches them. After `max_deliveries` crashes, only the crashing
    task is dead. The harmless tasks succeed.
    """
    rig = rigs(postgres_url, visibility_timeout=3, max_deliveries=2)
    crash = rig.send("crash")
    others = [rig.send("note", "other") for _ in range(3)]
    for _ in range(2):
        assert -9 == rig.start("solo", "--without-mingle").wait(PATIENCE)
        until(lambda: not rig.queue.stats().processing)
    rig.start("solo", "--without-mingle")
    for result in others:
        result.get(PATIENCE)
    (dead,) = until(rig.queue.dead_jobs)
    assert "crash" == dead.payload_as(dict)["headers"]["task"]
    assert isinstance(crash.get(PATIENCE, propagate=False), DeadMessageError)


def test_old_results_events_and_control_messages_are_deleted(postgres_url, rigs):
    """`result_expires` and `broadcast_retention` are set to two seconds. A Celery worker with task
    events enabled runs a task and answers a ping. The task's unread result, its events and the
    ping's messages are all deleted from the database afterwards.
    """
    rig = rigs(postgres_url, broadcast_retention=2, settings={"result_expires": 2})
    rig.start("threads", "--task-events", "--without-heartbeat")
    rig.send("note", "ran")
    until(lambda: rig.runs("ran"))
    assert until(rig.app.control.ping)
    until(rig.is_idle)
    query = (
        "SELECT (SELECT count(*) FROM alkstore.__alkstore_records WHERE key !~ "
        "'/binding/|/parameters/|^(chore|worker|history|runtimes)/')"
        " + (SELECT count(*) FROM alkstore.__alkstore_events)"
    )
    with psycopg.connect(postgres_url, autocommit=True) as connection:
        until(lambda: connection.execute(query).fetchone() == (0,))
    assert [] == rig.store.queues()
