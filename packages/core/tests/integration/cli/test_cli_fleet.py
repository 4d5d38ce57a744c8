"""The commands `pause`, `resume`, `cancel`, `run-now`, `workers` and `tasks`, and `SyncFleet`."""

import dataclasses
import json
import threading
import time

import pytest
from click.testing import CliRunner

from alkstore_core import EnqueueOpts, ManualClock, StopToken, open_store
from alkstore_core._worker.reporting import reporter
from alkstore_core.cli._root import root
from alkstore_core.sync import SyncFleet, SyncStore
from alkstore_core.worker import App, Fail
from alkstore_sqlite import SqliteStore

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


@pytest.fixture
def store(tmp_path, monkeypatch):
    """The store that the commands use."""
    url = f"sqlite:///{tmp_path}/app.db"
    monkeypatch.setenv("ALKSTORE_URL", url)
    monkeypatch.setenv("COLUMNS", "200")
    with SyncStore(open_store(url)) as store:
        yield store


def cli(line, status=0):
    """Run a command, check its exit status and return its output."""
    result = CliRunner().invoke(root, line, catch_exceptions=False)
    assert result.exit_code == status, result.output
    return json.loads(result.stdout) if "--json" in line else result.output


def wait_for(text, line):
    """Repeat a command until it prints a text."""
    deadline = time.monotonic() + 25
    while text not in (output := cli(line)):
        assert time.monotonic() < deadline, output
        time.sleep(0.02)


def test_a_pause_shows_in_status_and_doctor(store):
    """After a queue and an outbox have been paused, `status` marks both as paused. `doctor` prints
    the command that resumes the queue.
    """
    store.queue("mail").enqueue(1, EnqueueOpts(run_at=1))
    outcome, note = cli("pause mail").splitlines()
    assert (outcome, "still expire" in note) == ("queue 'mail' paused", True)
    assert cli("pause mail --json")["changed"] is False
    assert SyncFleet(store).pause(store.outbox("hooks").backing)
    assert "hooks (paused)" in cli("status")
    assert "alkstore resume mail" in cli("doctor --strict")
    assert cli("resume --outbox hooks") == "outbox 'hooks' resumed\n"
    assert [(q["name"], q["paused"]) for q in cli("status --json")["queues"]] == [("mail", True)]
    assert "did you mean 'mail'" in cli("pause mial")


def test_a_cancelled_job_with_a_claim_is_reported_as_possibly_running(store):
    """Cancelling a job that a worker has claimed cannot stop it immediately. `alkstore cancel`
    therefore says that the job may still run and finish on that worker. `alkstore search --cancel`
    counts a claimed job as "asked to stop", and only unclaimed jobs as cancelled.
    """
    store.queue("q").enqueue_many(range(5))
    store.queue("q").claim_batch("w", 3)
    assert "may still run and finish on worker 'w'" in cli("cancel q 1")
    assert cli("cancel q 2 --json") == {"id": 2, "running": True, "worker": "w"}
    assert "2 jobs cancelled, 1 asked to stop" in cli("search --cancel --all --yes")


def test_an_action_on_waiting_jobs_says_that_it_covers_all_pending_ones(store):
    """`--state waiting` still cancels a ready job, and says what the word means."""
    store.queue("q").enqueue(0)
    said = cli("search --state waiting --cancel --yes")
    assert "means all pending jobs" in said
    assert "1 job cancelled" in said


def test_run_now_and_cancel_fail_when_repeated(store):
    """`run-now` makes a delayed job ready, and `cancel` then removes that job. Repeating either
    command exits with 1, because there is nothing left for it to do.
    """
    store.queue("q").enqueue(1, EnqueueOpts(delay=999))
    assert cli("run-now q 1") == "job 1 is ready\n"
    assert "it is ready" in cli("run-now q 1", 1)
    assert cli("cancel q 1 --json") == {"id": 1, "running": False, "worker": None}
    assert "no pending or running job 1" in cli("cancel q 1", 1)
    assert "no schedule or periodic task" in cli("run-now s", 1)
    store.schedule("s", "@every 1d", "q", None)
    assert SyncFleet(store).job("q", cli("run-now s --json")["id"]).status.state == "pending"
    store.queue("q").enqueue_many([1, 2], EnqueueOpts(delay=999))
    assert cli("search --queue q --run-now --yes") == "2 jobs made ready\n"
    assert SyncFleet(store).run_now_matching(all=True).done == 0
    cli("pause q")
    assert "the end of the pause" in cli("run-now s")


@pytest.mark.slow
def test_commands_show_what_a_live_worker_reports(store, monkeypatch):
    """While a worker is running a job, the `workers` command lists that job, and the `schedules`
    command lists the worker's periodic task. After the job has failed, `jobs --id` shows its
    traceback.
    """
    monkeypatch.setattr(reporter, "REPORT_S", 0.02)
    app, stop, finish = App(), StopToken(), threading.Event()

    @app.handler("q", concurrency=1)
    def handle():
        finish.wait()
        raise Fail("\x1b[2J")

    @app.outbox("hooks")
    def deliver():
        pass

    @app.task(name="nightly", every=86_400)
    def nightly():
        pass

    store.queue("q").enqueue_many([1, 2])
    assert cli("workers") == "no live workers\n"
    assert "queue.unserved: queue 'q' has 2 ready jobs" in cli("doctor --strict")
    thread = threading.Thread(target=lambda: store.run(app, stop=stop, signals=False))
    thread.start()
    try:
        wait_for("q (1/1)", "workers")
        wait_for("outbox hooks (0/10)", "workers")
        assert cli("workers --json")["workers"][0]["jobs"][0]["id"] == 1
        assert "queue.unserved" not in cli("doctor")
        wait_for("nightly", "schedules")
        finish.set()
        wait_for("in handle", "jobs q --id 1")
        assert "\x1b" not in cli("jobs q --id 1")
    finally:
        finish.set()
        stop.stop()
        thread.join()
    assert "removed from the list" in cli("schedules remove nightly")
    assert "nightly" not in cli("schedules")


@pytest.mark.usefixtures("store")
def test_doctor_reports_a_late_periodic_task(tmp_path):
    """A periodic task is due every minute, but its only worker stopped an hour ago. `alkstore
    doctor` warns that the task is late. After `alkstore schedules remove` has removed the task's
    schedule, `doctor` no longer warns about it.
    """
    app, stop = App(), StopToken()
    app.task(name="tick", every=60)(lambda: None)
    clock = ManualClock(int(time.time()) - 3600)
    with SyncStore(SqliteStore(tmp_path / "app.db", clock=clock)) as past:
        thread = threading.Thread(target=lambda: past.run(app, stop=stop, signals=False))
        thread.start()
        try:
            wait_for("tick", "schedules")
        finally:
            stop.stop()
            thread.join()
    assert "periodic task 'tick' was due" in cli("doctor --strict", 1)
    cli("schedules remove tick")
    assert "schedule.late" not in cli("doctor")


def test_jobs_and_cancel_accept_a_ref_id(store):
    """`jobs --id` and `cancel` accept a job's `ref.id` in place of its number. `cancel` fails if
    the id is malformed, or if the job belongs to a different task than the command names.
    """

    @App(store).task(name="t")
    def task():
        pass

    ref = task.enqueue_sync()
    assert cli(f"jobs t --id {ref.id} --json")["id"] == 1
    assert "belongs to 't'" in cli(f"cancel other {ref.id}", 1)
    assert "Invalid value for 'ID'" in cli("cancel t nonsense", 2)
    assert cli(f"cancel t {ref.id} --json") == {"id": 1, "running": False, "worker": None}
    assert cli(f"jobs t --id {ref.id} --json")["state"] == "cancelled"
    assert "has ended: cancelled" in cli(f"run-now t {ref.id}", 1)
    assert dataclasses.asdict(ref.status_sync())["state"] == "cancelled"


def test_run_now_and_dead_accept_a_ref_id(store):
    """A job's number changes with each redrive, but its `ref.id` does not. `alkstore run-now`,
    `dead show` and `dead redrive` accept the `ref.id` in place of the number, and the `dead`
    commands still find the job after a redrive.
    """
    ref = App(store).task(lambda: None, name="t").using(delay=999).enqueue_sync().id
    assert cli(f"run-now t {ref} --json") == {"id": 1}
    assert "no dead job" in cli(f"dead redrive t {ref}", 1)
    for number in (1, 2):
        store.queue("t").claim_one("w").fail("broken")
        assert cli(f"dead show t {ref} --json")["id"] == number
        assert cli(f"dead redrive t {ref} --json") == {"id": number, "new_id": number + 1}


def test_idle_tasks_of_a_live_worker_are_listed(store):
    """A running worker declares eight tasks, and seven of them have never had a job. The `tasks`
    command lists them anyway, and `status` includes all eight.
    """
    app, stop = App(), StopToken()

    def nothing() -> None: ...

    for number in range(8):
        app.task(nothing, name=f"task{number}", queue="mail" if number else None)
    assert cli("tasks") == "no live worker declares a task\n"
    SyncFleet(store).pause("task3")
    store.queue("task3@mail").enqueue(1)
    thread = threading.Thread(target=lambda: store.run(app, stop=stop, signals=False))
    thread.start()
    try:
        wait_for("task7", "tasks")
        assert cli("workers").endswith("  8 idle\n")
        assert "task3 (paused)" in cli("tasks --sort backlog").splitlines()[2]
        assert cli("tasks other") == "no task matches 'other'\n"
        listed = cli("tasks MAIL --json --period day --reverse")
        assert [task["name"] for task in listed["tasks"]] == [f"task{n}" for n in range(7, 0, -1)]
        expected = {"queue": "mail", "workers": 1, "backlog": 1, "ready": 1, "run_p95_s": None}
        assert expected.items() <= listed["tasks"][4].items()
        assert len(cli("status --json")["queues"]) == len(SyncFleet(store).tasks()) == 8
    finally:
        stop.stop()
        thread.join()
