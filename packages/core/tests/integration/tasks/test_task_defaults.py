"""An App's `task_defaults`."""

import pytest

from alkstore_core import App, DeadJob, ManualClock
from alkstore_mem import MemStore
from alkstore_mem.testing import drain


async def fail(error: str) -> None:
    """Raise an error that the defaults retry, or another one."""
    raise {"network": OSError, "bug": KeyError}[error]


@pytest.mark.parametrize("kind", ["task", "workflow"])
async def test_defaults_apply_unless_a_task_has_its_own(kind):
    """Tasks and workflows get each default that they do not set, even one given as an iterator."""
    async with MemStore(clock=ManualClock()) as store:
        defaults = {"max_attempts": 5, "backoff": 0, "retry_on": iter([OSError])}
        define = getattr(App(store, task_defaults=defaults), kind)
        defaults["max_attempts"] = 7
        plain, own = define(name="plain")(fail), define(fail, name="own", max_attempts=2)
        for task, error, attempts in (plain, "network", 5), (plain, "bug", 1), (own, "network", 2):
            await task.enqueue(error)
            assert len(await drain(task, collect_errors=True)) == attempts


def test_defaults_for_periodic_tasks_spare_the_others():
    """`timezone` and `overlap` are errors on other tasks, but not as their defaults."""
    app = App(task_defaults={"timezone": "Europe/Berlin", "overlap": False})
    cron, every, plain = (
        app.task(lambda: None, name=name, **options)._task
        for name, options in {"a": {"cron": "@daily"}, "b": {"every": 60}, "c": {}}.items()
    )
    assert cron.timetable.timezone == "Europe/Berlin"
    assert (cron.overlap, every.overlap, plain.overlap) == (False, False, None)


def test_a_task_that_keeps_no_jobs_keeps_no_logs_by_default():
    """`keep_finished=None` overrides a default `keep_logs`, as it does the App's."""
    app = App(task_defaults={"keep_logs": True})
    assert app.task(fail, name="a")._task.keep_logs
    assert not app.task(fail, name="b", keep_finished=None)._task.keep_logs


def test_a_workflow_must_opt_out_of_at_most_once():
    """A workflow neither gets a default `at_most_once` nor loses it silently."""
    app = App(task_defaults={"at_most_once": True})
    with pytest.raises(ValueError, match="pass at_most_once=False"):
        app.workflow(fail)
    app.workflow(fail, at_most_once=False)


async def test_a_default_on_dead_does_not_report_itself():
    """The task that `on_dead` names has that default too, and its death ends the chain."""
    async with MemStore(clock=ManualClock()) as store:
        app = App(store, task_defaults={"on_dead": "alert", "max_attempts": 1})

        @app.task(name="alert")
        def alert(dead: DeadJob) -> None:
            raise OSError(dead.error)

        await app.task(fail).enqueue("bug")
        assert len(await drain(app, collect_errors=True)) == 2


@pytest.mark.parametrize(
    ("defaults", "error", "text"),
    [
        ({"name": "a"}, ValueError, "task_defaults cannot have 'name'"),
        ({"cron": "@daily"}, ValueError, "task_defaults cannot have 'cron'"),
        ({"every": 5}, ValueError, "task_defaults cannot have 'every'"),
        ({"retries": 5}, TypeError, "task_defaults: unknown option 'retries'"),
        ({"max_attempts": 0}, ValueError, "task_defaults: max_attempts must be at least 1"),
        ({"timezone": "Mars"}, ValueError, "task_defaults: .*Mars"),
        ([], TypeError, "task_defaults must be a dict"),
    ],
)
def test_invalid_defaults_fail_when_the_app_is_created(defaults, error, text):
    """A mistake is reported once, and not as that of the first task."""
    with pytest.raises(error, match=text):
        App(task_defaults=defaults)
