"""The project in `django_project/`, under Django's test runner and with real workers."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from psycopg.conninfo import conninfo_to_dict

pytestmark = pytest.mark.preloaded("django")

HERE = Path(__file__).parent
PATHS = (HERE / "django_project", HERE.parent, HERE.parents[3] / "postgres/tests")


def environment_for(database):
    """Return the environment of a process that uses the project's settings and this database."""
    return os.environ | {
        "SHOP_DATABASE": json.dumps(database),
        "DJANGO_SETTINGS_MODULE": "shop.settings",
        "PYTHONPATH": os.pathsep.join(map(str, PATHS)),
        "ALKSTORE_URL": "ignored://",
    }


@pytest.fixture(params=["sqlite", "postgres"])
def run(request, tmp_path):
    """Run a module with the project's settings, and return its stderr."""
    if request.param == "sqlite":
        options = {"transaction_mode": "IMMEDIATE", "timeout": 20}
        database = {"ENGINE": "django.db.backends.sqlite3", "NAME": "a shop.db"}
    else:
        options = conninfo_to_dict(request.getfixturevalue("postgres_url"))
        database = {
            key.upper(): options.pop(key, "") for key in ("user", "password", "host", "port")
        }
        database |= {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname")}
        options |= {"assume_role": database["USER"], "server_side_binding": False}
    environment = environment_for({**database, "OPTIONS": options, "CONN_MAX_AGE": 60})

    def run(*arguments, **variables):
        command = [sys.executable, "-m", *arguments]
        done = subprocess.run(
            command,
            cwd=tmp_path,
            env=environment | variables,
            capture_output=True,
            text=True,
            check=False,
        )
        assert 0 == done.returncode, done.stderr
        assert "Traceback" not in done.stderr, done.stderr
        return done.stderr

    return run


@pytest.mark.drivers
def test_app_works_under_the_test_runner_and_leaves_no_file(run, tmp_path):
    """A sample Django project has tests that use an alkstore App (`shop/app_cases.py`). They pass
    under `django test --parallel`. No database file is left behind, because the App uses only
    Django's test database.
    """
    assert "Ran 28 tests" in run("django", "test", "shop.app_cases", "--parallel=2")
    assert [] == list(tmp_path.iterdir())


@pytest.mark.drivers
@pytest.mark.slow
@pytest.mark.parametrize("run", ["postgres"], indirect=True)
def test_runner_can_drop_a_database_that_a_store_has_used(run):
    """Django's test runner runs a sample project's tests on Postgres, without `--parallel`, and
    those tests open an alkstore store. The store's connections do not prevent Django from dropping
    its test database at the end.
    """
    assert "Ran 14 tests" in run("django", "test", "shop.app_cases.RolledBack")


@pytest.mark.repeat_on("sqlite")
@pytest.mark.drivers
@pytest.mark.slow
def test_backend_passes_its_cases_under_the_test_runner(run):
    """A sample Django project uses alkstore as its backend for `django.tasks`. The project's tests
    of results, retries and priorities (`shop/backend_cases.py`) pass under `django test`.
    """
    assert "Ran 26 tests" in run("django", "test", "shop.backend_cases")


@pytest.mark.repeat  # `django6` runs it on SQLite.
@pytest.mark.slow
def test_keep_finished_applies_to_backend_tasks(run):
    """A sample Django project sets alkstore's `KEEP_FINISHED` setting and runs `django.tasks` jobs.
    Each job is still stored after it has finished, under the name of the function that it ran.
    """
    assert "Ran 1 test" in run("django", "test", "shop.finished_cases", SHOP_KEEP="7d")


@pytest.mark.repeat  # `django6` runs it on SQLite.
@pytest.mark.slow
def test_eager_setting_runs_jobs_as_they_are_enqueued(run):
    """With the Django setting `EAGER`, the jobs of the App's tasks and of `django.tasks` run as
    soon as they are enqueued.
    """
    assert "Ran 25 tests" in run("django", "test", "shop.eager_cases")


@pytest.mark.repeat  # `django6` runs it on SQLite.
@pytest.mark.slow
def test_settings_are_applied_and_checked(run):
    """A sample project lists hooks and a time zone in Django's `ALKSTORE` setting. The hooks are
    called for the project's jobs, and its schedules use that time zone. An invalid value, such as
    an unknown time zone, makes a Django system check fail.
    """
    assert "Ran 8 tests" in run("django", "test", "shop.settings_cases")


@pytest.mark.repeat  # `django6` runs it on SQLite.
@pytest.mark.slow
def test_worker_logs_one_error_for_each_dead_job(run):
    """In a Django worker, one job of an alkstore task and one `django.tasks` job die. Each death is
    logged as exactly one ERROR record, which carries the exception that the task raised.
    """
    lines = sorted(run("shop.deaths").splitlines())
    assert ["shop.jobs.spoil KeyError", "shop.tasks.spoil KeyError"] == lines


@pytest.mark.repeat_on("off")
@pytest.mark.slow
@pytest.mark.parametrize("run", ["sqlite"], indirect=True)
@pytest.mark.parametrize("setting", ["on", "off"])
def test_jobs_have_logs_and_stacks(run, setting):
    """Plain and async `django.tasks` jobs and one of the App log a line and hang. `KEEP_LOGS`
    decides whether the line is stored, unless the backend has its own `keep_logs`. Each record
    names the task's function, and each stack has the line at which that function waits.
    """
    run("shop.logs", setting)


@pytest.mark.repeat_on("sqlite")
@pytest.mark.slow
def test_backend_ends_attempts_like_any_task(run):
    """A Django project uses alkstore as its `django.tasks` backend, and a worker runs jobs that
    return, raise or time out. Each ends in the same state as a job of an `@app.task` function that
    does the same. `endings_table.py` lists the expected states.
    """
    assert "" == run("shop.endings")


@pytest.mark.repeat_on("sqlite")
@pytest.mark.slow
@pytest.mark.parametrize(
    ("run", "mirror"),
    [("sqlite", ""), ("postgres", ""), pytest.param("postgres", "mirror", marks=pytest.mark.slow)],
    indirect=["run"],
)
def test_no_job_reaches_the_next_test(run, mirror):
    """In a Django project whose migration and tests enqueue jobs, each test starts with empty
    queues, whichever of Django's test case classes it uses.
    """
    arguments = ("django", "test", "legacy.isolation_cases", "--settings=legacy.settings")
    assert "Ran 9 tests" in run(*arguments, SHOP_MIRROR=mirror)


@pytest.mark.repeat_on("sqlite")
@pytest.mark.slow
def test_jobs_get_working_connections_and_can_time_out(run):
    """In a Django worker, Postgres closes the connection that a job has used. The next job's
    queries still succeed. In a separate check, a job that blocks inside `sync_to_async` fails with
    a timeout. Both checks are in `shop/connections.py`.
    """
    assert "" == run("shop.connections")


@pytest.mark.slow
@pytest.mark.parametrize("run", ["sqlite"], indirect=True)
@pytest.mark.parametrize("threads", ["native", "gevent"])
@pytest.mark.repeat_on("native")
def test_no_job_sees_the_state_of_another(run, threads):
    """A Django worker runs jobs one after another, and each changes state such as the active
    language or time zone. No job sees the values that an earlier job has set.
    """
    run("shop.state", threads)


@pytest.mark.slow
@pytest.mark.parametrize("run", ["postgres"], indirect=True)
def test_queries_of_a_job_use_its_tenant(run):
    """A Django project stores the current tenant on its database connection, as django-tenants
    does. Jobs are enqueued for the tenant "acme", and their queries run as that tenant. A query in
    a thread whose connection lacks the tenant raises an error instead of running as another tenant.
    """
    run("shop.tenants")


@pytest.mark.slow
def test_jobs_get_no_stale_pooled_connection_after_a_restart(own_server, tmp_path):
    """After Postgres restarts, Django's connection pool gives no job a connection from before the
    restart.
    """
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "postgres"}
    database |= {"HOST": "127.0.0.1", "PORT": own_server.port}
    with subprocess.Popen(
        [sys.executable, "-m", "shop.pooled"],
        cwd=tmp_path,
        env=environment_for(database),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as worker:
        assert b"restart\n" == worker.stdout.readline()
        own_server.restart()
        worker.communicate()
    assert 0 == worker.returncode


@pytest.mark.repeat_on("sqlite")
@pytest.mark.slow
def test_management_command_runs_a_worker(run):
    """In a sample Django project, `manage.py alkstore worker` finds the project's tasks and runs
    their jobs. The scenario is in `shop/scenario.py`.
    """
    assert "shop.tasks.write" in run(
        "shop.scenario", "--concurrency=1", "--settings", "shop.settings"
    )


@pytest.mark.slow
@pytest.mark.parametrize("run", ["sqlite"], indirect=True)
def test_task_defaults(run):
    """`TASK_DEFAULTS` applies to the App's tasks and not to `django.tasks`, and its `backoff` may
    be a dotted path. A backend's `backoff` function is asked once, and decides the result too.
    """
    run("shop.defaults")
