"""An ordinary Celery application on real workers."""

import time
from datetime import date

import pytest
from celery import chain, chord, group
from celery.exceptions import ChordError, TaskRevokedError, TimeLimitExceeded
from celery_rig import PATIENCE, receive, until

from alkstore_celery import using

pytestmark = pytest.mark.interpreter

slow = pytest.mark.slow


@pytest.mark.parametrize(
    ("database", "pool"),
    [
        ("postgres_url", "prefork"),
        ("sqlite", "threads"),
        pytest.param("postgres_url", "threads", marks=slow),
        pytest.param("pgbouncer_url", "prefork", marks=slow),
        pytest.param("sqlite", "solo", marks=slow),
    ],
)
@pytest.mark.repeat_on("postgres_url-threads")
def test_an_application_runs_unchanged(request, tmp_path, rigs, database, pool):
    """An ordinary Celery application runs on a real worker, with alkstore as broker and result
    backend. Its tasks, chains, groups and chords give the expected results, and no job is left in
    the database afterwards.
    """
    url = (
        f"sqlite:///{tmp_path}/a.db" if database == "sqlite" else request.getfixturevalue(database)
    )
    rig = rigs(url)
    app, sig = rig.app, rig.sig
    with app.connection() as connection:
        events = app.events.Receiver(connection, routing_key="task.#").queue(connection)
        events.declare()
        worker = rig.start(pool, "--task-events")
        if pool == "prefork":  # The engine is imported once, before the fork.
            assert rig.send("shares", "alkstore_postgres").get(PATIENCE)
        with rig.store.transaction() as tx, using(tx=tx):
            first = chord([sig("add", 1, 1), sig("add", 2, 2)], sig("echo")).delay()
        assert [2, 4] == first.get(PATIENCE)
        assert "task-received" in str(receive(connection, events, 1)[0].decode())

    inner = chord([sig("add", 1, 2), sig("add", 3, 4)], sig("echo"))
    nested = chord([inner, sig("add", 1, 1) | group(sig("add", 1), sig("add", 2))], sig("echo"))
    results = [
        (6, chain(sig("add", 1, 2), sig("add", 3)).delay()),
        ([0, 2, 4], group(sig("add", n, n) for n in range(3)).delay()),
        ([[3, 7], [3, 4]], nested.delay()),
        (2, rig.send("flaky")),
        ("é\0", rig.send("echo", "é\0", exchange="topics", routing_key="reports.daily.eu")),
        (date.min, rig.send("echo", date.min, serializer="pickle", compression="zlib")),
        ("all", rig.send("echo", "all", queue="everyone")),
    ]
    failed = chord([sig("add", 1, 1), sig("fail")], sig("echo")).delay()
    for expected, result in results:
        assert expected == result.get(PATIENCE)
    assert isinstance(failed.get(PATIENCE, propagate=False), ChordError)

    app.control.revoke("unwanted", reply=True, limit=1, timeout=PATIENCE)
    assert {"w0@test": ["unwanted"]} == app.control.inspect(timeout=PATIENCE, limit=1).revoked()
    with pytest.raises(TaskRevokedError):
        rig.send("note", "unwanted", task_id="unwanted").get(PATIENCE)
    until(rig.is_idle)
    worker.terminate()
    assert 0 == worker.wait(PATIENCE)
    assert [] == rig.runs("unwanted")
    assert [] == rig.store.queues()


@slow
def test_prefork_enforces_time_limits_and_keeps_running_tasks(postgres_url, rigs):
    """A Celery worker with the prefork pool runs a task that exceeds its time limit, and that task
    fails with `TimeLimitExceeded`. The worker goes on to run other tasks, including periodic ones
    from `--beat`, while `--max-tasks-per-child` replaces its child processes.
    """
    schedule = {"tick": {"task": "note", "args": ["tick"], "schedule": 1}}
    rig = rigs(postgres_url, settings={"beat_schedule": schedule})
    rig.start("prefork", "--beat", "--max-tasks-per-child=2")
    with pytest.raises(TimeLimitExceeded):
        rig.send("hold", "forever", time_limit=1).get(PATIENCE)
    assert [0, 2, 4, 6] == group(rig.sig("add", n, n) for n in range(4)).delay().get(PATIENCE)
    until(lambda: len(rig.runs("tick")) > 1)


@slow
def test_a_new_worker_learns_of_revoked_tasks(postgres_url, rigs):
    """A task id is revoked while one worker is running. A second worker that starts later also
    lists that id in `inspect().revoked()`.
    """
    rig = rigs(postgres_url)
    rig.start("threads")
    rig.send("echo", 1).get(PATIENCE)
    rig.app.control.revoke("unwanted", reply=True, limit=1, timeout=PATIENCE)

    def new_worker_knows():
        # Celery waits only one second for the other workers' replies.
        name, worker = f"w{len(rig.workers)}@test", rig.start("solo")
        reply = until(rig.app.control.inspect([name]).revoked)
        rig.kill(worker)
        return reply == {name: ["unwanted"]}

    until(new_worker_knows)


def test_prefork_on_sqlite_exits_and_suggests_threads(tmp_path, rigs, capfd):
    """A Celery worker is started with the prefork pool on SQLite, whose locks do not survive a
    fork. It exits with status 1 before it claims a message, and suggests `--pool=threads`.
    """
    rig = rigs(f"sqlite:///{tmp_path}/a.db")
    rig.send("echo", time.time())
    assert 1 == rig.start("prefork").wait(PATIENCE)
    assert "--pool=threads" in capfd.readouterr().err
    assert 0 == rig.queue.jobs()[0].attempts
