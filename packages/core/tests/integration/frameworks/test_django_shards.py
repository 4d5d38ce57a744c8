"""The project in `django_project/regions`, whose shards are database aliases."""

import contextlib
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from psycopg.conninfo import conninfo_to_dict

pytestmark = [pytest.mark.slow, pytest.mark.repeat_on("sqlite"), pytest.mark.preloaded("django")]

HERE = Path(__file__).parent
PATHS = (HERE / "django_project", HERE.parent, HERE.parents[3] / "postgres/tests")


@pytest.fixture(params=["sqlite", "postgres"])
def aliases(request):
    """The `DATABASES` setting, with three empty databases."""
    with contextlib.ExitStack() as stack:

        def database(alias):
            if request.param == "sqlite":
                options = {"transaction_mode": "IMMEDIATE", "timeout": 20}
                return {"ENGINE": "django.db.backends.sqlite3", "NAME": alias, "OPTIONS": options}
            url = stack.enter_context(request.getfixturevalue("databases").empty())
            parts = conninfo_to_dict(url)
            found = {
                key.upper(): parts.get(key, "") for key in ("user", "password", "host", "port")
            }
            return found | {"ENGINE": "django.db.backends.postgresql", "NAME": parts["dbname"]}

        yield {alias: database(alias) for alias in ("default", "eu", "us")}


@pytest.fixture
def run(aliases, tmp_path):
    """Run a module with the project's settings, and return its stderr."""

    def run(*arguments, status=0, down=""):
        environment = os.environ | {
            "REGIONS_DATABASES": json.dumps(aliases),
            "REGIONS_DOWN": down,
            "DJANGO_SETTINGS_MODULE": "regions.settings",
            "PYTHONPATH": os.pathsep.join(map(str, PATHS)),
        }
        command = [sys.executable, "-m", *arguments]
        done = subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
        )
        assert status == done.returncode, done.stderr
        assert "Traceback" not in done.stderr, done.stderr
        return done.stderr

    return run


@pytest.mark.parametrize(
    "aliases", ["sqlite", pytest.param("postgres", marks=pytest.mark.slow)], indirect=True
)
def test_shards_work_under_the_test_runner_and_leave_no_file(run, tmp_path):
    """A Django project with shards passes its tests in `regions/cases.py`. The tests and migrations
    use only the test databases, so no database file is left behind.
    """
    assert "Ran 26 tests" in run("django", "test", "regions.cases")
    assert [] == list(tmp_path.iterdir())


def test_check_rejects_two_shards_on_one_database(run, aliases):
    """If the Django aliases of two shards point to the same database, `django check` fails with an
    error that names both.
    """
    aliases["us"] = aliases["eu"]
    assert "'eu' and 'us' are the same database" in run("django", "check", status=1)


@pytest.mark.slow
def test_worker_with_the_shard_option_runs_only_that_shards_jobs(run):
    """A Django worker with `--shard eu` runs only that shard's jobs. Those jobs can enqueue further
    jobs inside a transaction on the main database.
    """
    assert "regions.tasks.sell" in run("regions.scenario", "--shard", "eu")


@pytest.mark.slow
@pytest.mark.parametrize("aliases", ["postgres"], indirect=True)
def test_worker_with_aliases_down_serves_the_reachable_shard(run):
    """A Django project has a main database and two shards, and only one shard is reachable. A
    worker that is started with `--processes=1` runs that shard's jobs. It logs that it cannot open
    the other two databases.
    """
    log = run("regions.scenario", "--processes=1", down="default us")
    assert "cannot open shard 'us'" in log
    assert "cannot open the main store" in log
