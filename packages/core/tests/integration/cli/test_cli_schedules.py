"""`alkstore schedules`, and what `run-now` and `doctor` do with schedules."""

import json
import re
import time

import pytest
from cli_rig import fill
from click.testing import CliRunner

from alkstore_core import App, ManualClock, open_store
from alkstore_core._state.task_names import declare_tasks
from alkstore_core._store.records import Records
from alkstore_core.cli._root import root
from alkstore_core.sync import SyncFleet, SyncStore

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


@pytest.mark.slow
def test_schedules_are_listed_added_and_removed(do, told, alkstore):
    """`alkstore schedules add` saves a schedule that enqueues a payload every hour, and `alkstore
    schedules` lists it. `alkstore schedules remove` deletes it. Removing it a second time fails
    with status 1.
    """
    do(fill)

    added = told("schedules", "add", "hourly", "@every 1h", "reports", '{"a": 1}', "--priority", 3)
    listed = told("schedules")["schedules"]

    assert ({"a": 1}, 3, "reports") == (added["payload"], added["priority"], added["queue"])
    assert ["hourly", "tidy"] == [schedule["name"] for schedule in listed]
    assert listed == told("schedules", "list")["schedules"]
    assert 2 == alkstore("schedules", "add", "x", "hourly", "q").exit_code
    assert 0 == alkstore("schedules", "remove", "hourly").exit_code
    again = alkstore("schedules", "remove", "hourly")
    assert 1 == again.exit_code
    assert "existing schedules: 'tidy'" in again.stderr
    assert "reindex" in alkstore("locks").stdout
    assert ["reindex"] == [lock["name"] for lock in told("locks")["locks"]]


@pytest.mark.slow
def test_a_schedule_whose_time_has_passed_is_overdue(do, sqlite_sql, alkstore):
    """A schedule's next run was due a day ago. `alkstore schedules` lists the schedule as "overdue
    1d".
    """
    do(fill)
    told = alkstore("schedules").stdout
    assert "in 23h59m" in told or "in 1d" in told

    sqlite_sql("UPDATE __alkstore_schedules SET next_fire_at = next_fire_at - 172800")

    assert "overdue 1d" in alkstore("schedules").stdout


def test_task_schedules_are_listed_run_and_removed(tmp_path):
    """A task has three saved schedules. `alkstore schedules` lists them page by page, and
    `schedules remove` deletes one. `alkstore run-now` with a schedule's name enqueues a job
    immediately, and does not change the time of that schedule's next run.
    """
    url = f"sqlite:///{tmp_path}/app.db"

    def cli(line, status=0):
        env = {"ALKSTORE_URL": url, "COLUMNS": "200"}
        result = CliRunner().invoke(root, line, env=env, catch_exceptions=False)
        assert result.exit_code == status, result.output
        return json.loads(result.stdout) if "--json" in line else result.output

    with SyncStore(open_store(url)) as store:
        task, fleet = App(store).task(name="report")(lambda number: number), SyncFleet(store)
        saved = [task.bind(n).schedule_sync(f"r-{n}", cron="@yearly") for n in range(3)]
        first = cli("schedules --limit 2")
        assert all(text in first for text in ("r-0", "report", "@yearly (UTC)", "--after 'r-1'"))
        assert "r-2" not in first
        (last,) = cli("schedules --after r-1 --json")["task_schedules"]
        assert (last["name"], last["arguments"]) == ("r-2", {"number": 2})
        assert "there is no schedule" in cli("schedules --prefix x")

        job = store.queue("report").get_job(cli("run-now r-1 --json")["id"])
        assert job.payload == b'{"number":1}'
        assert fleet.task_schedules() == saved

        assert cli("schedules remove r-1") == "removed\n"
        assert "there is no schedule 'r-1'" in cli("schedules remove r-1", 1)
        assert fleet.run_task_schedule("r-1") is None
        assert fleet.delete_task_schedule("r-0")
        assert fleet.task_schedules() == saved[2:]


@pytest.mark.slow
def test_doctor_reports_late_schedules(tmp_path):
    """When twelve schedules are overdue, `doctor` gives a single warning. It names the most overdue
    schedule and says that 11 more are late.
    """
    url = f"sqlite:///{tmp_path}/app.db"

    def warnings():
        output = CliRunner().invoke(root, ["--url", url, "doctor", "--json"]).stdout
        findings = json.loads(output)["findings"]
        return [each["message"] for each in findings if each["code"] == "schedule.late"]

    def save(name, every, saved_ago):
        with SyncStore(open_store(url, clock=ManualClock(int(time.time()) - saved_ago))) as store:
            App(store).task(lambda: None, name="report").bind().schedule_sync(name, every=every)

    save("on time", 3600, 0)
    assert warnings() == []
    for number in range(1, 13):
        save(f"r-{number}", 60, number * 3600)
    (warning,) = warnings()
    assert re.match(r"task schedule 'r-12' was due .* ago \(11 more are late\)", warning)


@pytest.mark.slow
def test_a_schedule_of_an_undeclared_task_gets_a_warning_and_can_be_paused(tmp_path):
    """An overdue schedule belongs to a task that no worker has in its code. `alkstore schedules`
    and `alkstore doctor` both warn that no worker declares the task. After `schedules pause`,
    `doctor` does not report the schedule as late.
    """
    url = f"sqlite:///{tmp_path}/app.db"

    def cli(line, status=0):
        env = {"ALKSTORE_URL": url, "COLUMNS": "200"}
        result = CliRunner().invoke(root, line, env=env, catch_exceptions=False)
        assert status is None or result.exit_code == status, result.output
        return result.output

    with SyncStore(open_store(url, clock=ManualClock(int(time.time()) - 3600))) as store:
        App(store).task(lambda: None, name="report").bind().schedule_sync("r", every=60)
        store.call(declare_tasks, Records(store._store), {"send": "mail"}, ["mail"])
    assert "no worker declares the task 'report'" in cli("schedules")
    assert "schedule.undeclared" in cli("doctor --json", None)

    assert cli("schedules pause r") == "paused\n"
    assert "already paused" in cli("schedules pause r")
    assert "paused" in cli("schedules")
    assert "schedule.late" not in cli("doctor --json", None)
    assert cli("schedules resume r") == "resumed\n"
    assert "there is no periodic task or task schedule 'x'" in cli("schedules pause x", 1)

    assert "'mail' is a named queue" in cli("schedules add q '@every 1h' mail", 2)
    assert "no worker" not in cli("schedules add q '@every 1h' send")
    assert "no worker declares a task or handler 'sned'" in cli("schedules add q '@every 1h' sned")
    assert "is a queue schedule" in cli("schedules pause q", 1)
