"""The project in `django_project/`, under Django's test runner and with real workers."""

import json
import os
import subprocess
import sys
from pathlib import Path

import django
import pytest
from psycopg.conninfo import conninfo_to_dict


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
    environment = os.environ | {
        "SHOP_DATABASE": json.dumps({**database, "OPTIONS": options, "CONN_MAX_AGE": 60}),
        "DJANGO_SETTINGS_MODULE": "shop.settings",
        "PYTHONPATH": str(Path(__file__).with_name("django_project")),
        "ALKSTORE_URL": "ignored://",
    }

    def run(*arguments):
        command = [sys.executable, "-m", *arguments]
        done = subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
        )
        assert 0 == done.returncode, done.stderr
        assert "Traceback" not in done.stderr, done.stderr
        return done.stderr

    return run


def test_app_under_the_test_runner(run, tmp_path):
    """The App uses only the test database, which Django can clone and drop."""
    assert "Ran 17 tests" in run("django", "test", "shop.app_cases", "--parallel=2")
    assert [] == list(tmp_path.iterdir())


@pytest.mark.parametrize("run", ["postgres"], indirect=True)
def test_serial_test_runner(run):
    """A store that a test has opened does not keep Django from dropping the database."""
    assert "Ran 9 tests" in run("django", "test", "shop.app_cases.RolledBack")


@pytest.mark.django6
@pytest.mark.skipif(
    django.VERSION < (6,), reason="left out: django.tasks needs Django 6 (tox -e django6)"
)
def test_backend_under_the_test_runner(run):
    """The backend works in `TestCase` and `TransactionTestCase`."""
    assert "Ran 18 tests" in run("django", "test", "shop.backend_cases")


@pytest.mark.slow
def test_worker(run):
    """The worker finds the tasks, joins their transactions and replaces a spoiled connection."""
    assert "shop.tasks.write" in run(
        "shop.scenario", "--concurrency=1", "--settings", "shop.settings"
    )
