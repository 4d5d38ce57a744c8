"""The status page under Django's admin login. The browser tests use real servers."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from psycopg.conninfo import conninfo_to_dict

pytestmark = [pytest.mark.slow, pytest.mark.repeat_on("sqlite"), pytest.mark.preloaded("django")]


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["sqlite", "postgres"])
def test_admin_status_page_checks_login_permissions_and_csrf(engine, request, tmp_path):
    """Django's admin site serves alkstore's status page. Visitors must log in, and need permission
    to view or change jobs. Forms need a valid CSRF token. The checks are in `admin_cases.py`.
    """
    if engine == "sqlite":
        database = {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"}
        database |= {"OPTIONS": {"transaction_mode": "IMMEDIATE"}, "TEST": {"NAME": "test.db"}}
    else:
        options = conninfo_to_dict(request.getfixturevalue("postgres_url"))
        database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname")}
        database["OPTIONS"] = options
    done = subprocess.run(
        [sys.executable, Path(__file__).with_name("admin_cases.py")],
        cwd=tmp_path,
        env=os.environ | {"SHOP_DATABASE": json.dumps(database)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert 0 == done.returncode, done.stderr
    assert "Ran 9 tests" in done.stderr


@pytest.mark.slow
def test_admin_and_management_command_act_on_a_shards_job(tmp_path):
    """A Django project has a main database and one shard, each with a job. The status page in
    Django's admin and `manage.py alkstore` can act on the shard's job without touching the other
    job. The cases are in `admin_shard_cases.py`.
    """
    main, eu = (
        {"ENGINE": "django.db.backends.sqlite3", "NAME": name, "TEST": {"NAME": f"test-{name}"}}
        for name in ("shop.db", "eu.db")
    )
    done = subprocess.run(
        [sys.executable, Path(__file__).with_name("admin_shard_cases.py")],
        cwd=tmp_path,
        env=os.environ | {"SHOP_DATABASE": json.dumps(main), "SHOP_SHARDS": json.dumps({"eu": eu})},
        capture_output=True,
        text=True,
        check=False,
    )
    assert 0 == done.returncode, done.stderr
    assert "Ran 2 tests" in done.stderr
