"""The project in `django_project/`, under Django's test runner and with real workers."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from psycopg.conninfo import conninfo_to_dict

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
def test_app_under_the_test_runner(run, tmp_path):
    """The App uses only the test database, which Django can clone and drop."""
    assert "Ran 21 tests" in run("django", "test", "shop.app_cases", "--parallel=2")
    assert [] == list(tmp_path.iterdir())


@pytest.mark.drivers
@pytest.mark.slow
@pytest.mark.parametrize("run", ["postgres"], indirect=True)
def test_serial_test_runner(run):
    """A store that a test has opened does not keep Django from dropping the database."""
    assert "Ran 11 tests" in run("django", "test", "shop.app_cases.RolledBack")


@pytest.mark.repeat_on("sqlite")
@pytest.mark.drivers
@pytest.mark.slow
def test_backend_under_the_test_runner(run):
    """The `django.tasks` backend passes `backend_cases.py` in `TestCase` and
    `TransactionTestCase`.
    """
    assert "Ran 22 tests" in run("django", "test", "shop.backend_cases")


@pytest.mark.repeat_on("sqlite")
@pytest.mark.slow
def test_keep_finished(run):
    """`KEEP_FINISHED` applies to `django.tasks`, whose jobs are kept under their
    functions' names.
    """
    assert "Ran 1 test" in run("django", "test", "shop.finished_cases", SHOP_KEEP="7d")


@pytest.mark.repeat_on("sqlite")
@pytest.mark.slow
def test_eager(run):
    """With `EAGER`, the App's tasks and those of `django.tasks` run as they are enqueued."""
    assert "Ran 23 tests" in run("django", "test", "shop.eager_cases")


@pytest.mark.repeat_on("sqlite")
@pytest.mark.slow
def test_settings(run):
    """The hooks and time zone in `ALKSTORE` apply to every kind of task, and system checks report
    bad values.
    """
    assert "Ran 7 tests" in run("django", "test", "shop.settings_cases")


@pytest.mark.repeat_on("sqlite")
@pytest.mark.slow
def test_deaths_in_a_worker(run):
    """A worker runs the hooks, and logs one ERROR with the task's own exception for each death."""
    lines = sorted(run("shop.deaths").splitlines())
    assert ["shop.jobs.spoil KeyError", "shop.tasks.spoil KeyError"] == lines


@pytest.mark.repeat_on("sqlite")
@pytest.mark.slow
def test_backend_ends_attempts_like_any_task(run):
    """Each way of ending an attempt in `endings_table.py` has the same outcome for a task of
    `django.tasks`.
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
    """A migration can enqueue on a new database, and each kind of test starts without jobs."""
    arguments = ("django", "test", "legacy.isolation_cases", "--settings=legacy.settings")
    assert "Ran 9 tests" in run(*arguments, SHOP_MIRROR=mirror)


@pytest.mark.repeat_on("sqlite")
@pytest.mark.slow
def test_connections_of_jobs(run):
    """A job's timeout holds while it blocks in `sync_to_async`, and no thread gives a job a dead
    database connection.
    """
    assert "" == run("shop.connections")


@pytest.mark.slow
@pytest.mark.parametrize("run", ["sqlite"], indirect=True)
@pytest.mark.parametrize("threads", ["native", "gevent"])
def test_state_of_jobs(run, threads):
    """Jobs reuse cache backends, but no job sees another's language, time zone or tenant."""
    run("shop.state", threads)


@pytest.mark.slow
@pytest.mark.parametrize("run", ["postgres"], indirect=True)
def test_tenant_on_the_connection(run):
    """Each query and enqueue of a job uses the job's tenant, or is rejected."""
    run("shop.tenants")


@pytest.mark.slow
def test_pool_after_restart(own_server, tmp_path):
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
def test_worker(run):
    """`manage.py alkstore worker` finds the tasks, enqueues within their transactions and replaces
    a broken connection.
    """
    assert "shop.tasks.write" in run(
        "shop.scenario", "--concurrency=1", "--settings", "shop.settings"
    )
