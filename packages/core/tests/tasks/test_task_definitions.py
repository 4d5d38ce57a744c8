"""Validation of task options and arguments, direct calls, and cron timetables, without a store."""

import inspect
import re
from datetime import datetime
from uuid import UUID
from zoneinfo import ZoneInfo

import pytest

from alkstore_core._state.timetable import Timetable
from alkstore_core.worker import App, current_job


def _pay(cents: int, order: UUID | None = None, rate: float = 1.0) -> None:
    pass


@pytest.mark.parametrize(
    "options",
    [
        {"cron": "61 * * * *"},
        {"cron": "* * * *"},
        {"cron": "0 0 31 2 *"},
        {"timezone": "Europe/Berln", "cron": "@daily"},
        {"timezone": "Europe/Berlin"},
        {"rate_limit": "5/fortnight"},
        {"rate_limit": "0/s"},
        {"global_concurrency": -3},
        {"every": -7},
        {"name": "taken"},
    ],
)
def test_an_invalid_option_fails_at_definition(options):
    """Declaring a task with an invalid option, such as a malformed cron expression or a name that
    is already taken, raises a `ValueError` that quotes the value.
    """
    app = App()
    app.task(_pay, name="taken")
    with pytest.raises(ValueError, match=re.escape(str(next(iter(options.values()))))):
        app.task(lambda: None, **options)


def test_unknown_options_and_periodic_tasks_with_arguments_are_rejected():
    """Passing an unknown option to `app.task` or `using` raises a `TypeError` that names the
    option. Declaring a periodic task whose function has a required parameter raises a `TypeError`
    that names the parameter.
    """
    with pytest.raises(TypeError, match="retries"):
        App().task(_pay, retries=1)
    with pytest.raises(TypeError, match="cents"):
        App().task(_pay, every=5)
    with pytest.raises(TypeError, match="countdown"):
        App().task(_pay).using(countdown=1)


@pytest.mark.parametrize(
    ("arguments", "name"),
    [
        ({}, "cents"),
        ({"cents": "1"}, "cents"),
        ({"cents": 1.5}, "cents"),
        ({"cents": None}, "cents"),
        ({"cents": 1, "order": str(UUID(int=1))}, "order"),
        ({"cents": 1, "rate": "1"}, "rate"),
        ({"cents": 1, "tip": 1}, "tip"),
    ],
)
def test_a_wrong_argument_is_rejected_at_enqueue(arguments, name):
    """A task is enqueued with an argument that is missing, unknown or of the wrong type.
    `enqueue_sync` raises a `TypeError` that names the argument, without needing a database.
    """
    with pytest.raises(TypeError, match=name):
        App().task(_pay).enqueue_sync(**arguments)


def test_a_task_looks_like_its_function():
    """A task has the same `__name__` and `inspect.signature` as the function that it was declared
    from.
    """
    task = App().task(_pay)
    assert (task.__name__, inspect.signature(task)) == ("_pay", inspect.signature(_pay))


async def test_current_job_works_in_a_directly_called_task():
    """When a task is called directly instead of being enqueued, `current_job()` still works inside
    it, and reports a first attempt. Outside any task, `current_job()` raises `RuntimeError`.
    """
    app = App()

    @app.task(max_attempts=5)
    def plain():
        job = current_job()
        job.progress_sync(1)
        return job.attempt, job.cancelled, job.scheduled_at, job.once_sync(object())

    @app.task
    async def awaited():
        first = current_job().id
        await current_job().progress(1)
        return first == current_job().id, await current_job().once(object())

    assert plain() == (1, False, None, True)
    assert await awaited() == (True, True)
    with pytest.raises(RuntimeError, match="inside a task"):
        current_job()


@pytest.mark.parametrize(
    ("cron", "day", "expected"),
    [
        ("30 2 * * *", "03-30", "03:00+02"),
        ("*/30 2 * * *", "03-30", "03:00+02"),
        ("0 */2 * * *", "03-30", "03:00+02 04:00+02"),
        ("30 2 * * *", "10-26", "02:30+02"),
        ("*/30 2 * * *", "10-26", "02:00+02 02:30+02"),
        ("0 * * * *", "10-26", "02:00+02 02:00+01 03:00+01"),
    ],
)
def test_cron_runs_are_neither_lost_nor_doubled_by_daylight_saving(cron, day, expected):
    """A daily cron schedule is set for 02:30. On the day when clocks skip that time, it runs at
    03:00. On the day when 02:30 occurs twice, it runs only the first time. Other cases check
    schedules that run several times a day.
    """
    zone, timetable = ZoneInfo("Europe/Berlin"), Timetable(cron, "Europe/Berlin", 1)
    start = int(datetime.fromisoformat(f"2025-{day}T01:10").replace(tzinfo=zone).timestamp())
    end = start + 3 * 3600
    times = sorted({timetable.next_after(moment) for moment in range(start, end, 300)})
    found = [f"{datetime.fromtimestamp(time, zone):%H:%M%z}"[:-2] for time in times if time < end]
    assert found == expected.split()


def test_cron_times_skipped_by_daylight_saving_give_one_run():
    """A cron schedule is set for 02:00 and 02:30 on a day when clocks jump from 02:00 to 03:00. One
    run is due at 03:00, not two, even if the schedule may catch up on missed runs.
    """
    three = int(datetime.fromisoformat("2025-03-30T03:00+02:00").timestamp())
    assert Timetable("*/30 2 * * *", "Europe/Berlin", 5).due(three - 3600, three + 10) == [three]


@pytest.mark.parametrize(("catch_up", "expected"), [(0, []), (1, [9000]), (2, [8000, 9000])])
def test_catch_up_limits_the_missed_runs(catch_up, expected):
    """When a periodic task has missed many runs, only the most recent are due, as many as its
    `catch_up` option allows. A run that is on time is due even with `catch_up=0`.
    """
    timetable = Timetable(1000, "UTC", catch_up)
    assert timetable.due(0, 9500) == expected
    assert timetable.due(8000, 9001) == [9000]
