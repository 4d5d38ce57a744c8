"""A Django project chooses its store's schema, and its commands refuse one that must."""

import os
import subprocess
import sys
from urllib.parse import urlsplit

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.preloaded("django")]

PATH = "D['OPTIONS'] = {'options': '-c search_path=live,public'}\n"
CHOSEN = "ALKSTORE = {'OPTIONS': {'store_schema': %r}}\n"
SIGNAL = """
from django.db.backends.signals import connection_created
def connected(connection, **_):
    connection.cursor().execute("SET search_path = live, public")
connection_created.connect(connected)
"""
REVOKED = """
from django.db.backends.signals import connection_created
def connected(connection, **_):
    connection.cursor().execute(
        "REVOKE ALL ON pg_settings FROM PUBLIC; GRANT ALL ON django_migrations TO PUBLIC; "
        "SET ROLE pg_write_all_data"
    )
connection_created.connect(connected)
"""
ROUTER = "DATABASE_ROUTERS = [object()]\n"
TENANTS = "INSTALLED_APPS += ['django_tenants']\n"
TESTS = """
import contextlib
from asgiref.sync import async_to_sync
from django.db import connection
from django.test import TestCase, TransactionTestCase
from alkstore_core import ManualClock, NotSupported
from alkstore_core.django import app
from alkstore_core.fleet import Fleet

class Both:
    async def test_1(self):
        async with app.async_store.open() as store:
            await store.queue("plain").enqueue(1)
            self.assertEqual(1, (await Fleet(store).stats("plain")).ready)

    test_2 = test_1

    async def test_4_a_failed_transaction_is_rolled_back(self):
        async with app.async_store.open() as store:
            for commits in False, True:
                with contextlib.suppress(ZeroDivisionError):
                    async with store.transaction() as tx:
                        await tx.enqueue_tx("paid", 1)
                        1 / commits
            self.assertEqual(1, (await Fleet(store).stats("paid")).ready)

    def test_5_manual_clock(self):
        with app.use_clock(ManualClock()):
            async_to_sync(self.test_4_a_failed_transaction_is_rolled_back)()

    def test_0_commit_on_another_connection(self):
        app.store.queue("plain").enqueue(1)
        connection.cursor().execute('SELECT FROM "Live ""jobs"" 1%".__alkstore_jobs')

class A(Both, TestCase):
    async def test_3_sees_the_tests_transaction(self):
        await app.async_store.publish("s", 1)
        async with app.async_store.open() as store:
            self.assertEqual(1, len(await store.stream("s").read_since(0, 9)))
            queue, stream = store.queue("q"), store.stream("s")
            for each in store.listen("c"), queue.wakes(), stream.subscribe("c"):
                with self.assertRaisesRegex(NotSupported, "on a joined connection"):
                    await each

class B(Both, TransactionTestCase): ...
"""


@pytest.fixture
def manage(postgres_url, tmp_path):
    """Run a management command with further settings, and return its output."""
    parts = urlsplit(postgres_url)
    database = {"NAME": parts.path[1:], "USER": parts.username, "PASSWORD": parts.password}
    database |= {"ENGINE": "django.db.backends.postgresql"}
    database |= {"HOST": parts.hostname, "PORT": parts.port}

    def manage(settings, *arguments, status=0):
        base = f"INSTALLED_APPS = ['alkstore_core.django']\nD = {database!r}\n"
        (tmp_path / "settings.py").write_text(f"{base}DATABASES = {{'default': D}}\n{settings}")
        done = subprocess.run(
            [sys.executable, "-m", "django", *arguments],
            cwd=tmp_path,
            env=os.environ | {"DJANGO_SETTINGS_MODULE": "settings"},
            capture_output=True,
            text=True,
            check=False,
        )
        assert status == done.returncode, done.stderr
        return done.stdout + done.stderr

    return manage


@pytest.mark.parametrize(
    ("settings", "is_refused"),
    [
        pytest.param("", False, id="default"),
        pytest.param(PATH, True, id="own_path"),
        pytest.param(SIGNAL, True, id="set_on_connect"),
        pytest.param(SIGNAL + ROUTER, False, id="set_for_a_tenant"),
        pytest.param(PATH + ROUTER, True, id="own_path_and_router"),
        pytest.param(SIGNAL + TENANTS, False, id="django_tenants"),
        pytest.param(PATH + CHOSEN % "alkstore", False, id="confirmed"),
        pytest.param(PATH + CHOSEN % None, True, id="none"),
    ],
)
def test_migrate_refuses_a_project_with_its_own_search_path(manage, tmp_path, settings, is_refused):
    """A refusal needs a path of the project's own, and no choice of `store_schema`."""
    (tmp_path / "django_tenants.py").touch()  # Only its presence in INSTALLED_APPS matters.
    output = manage(settings, "migrate", status=int(is_refused))
    assert is_refused == ("run each other's jobs" in output)


@pytest.mark.parametrize(
    ("settings", "command", "status"),
    [(PATH + ROUTER, "doctor", 3), (SIGNAL, "doctor", 1), (SIGNAL, "worker --burst", 1)],
    ids=["doctor", "doctor_set_on_connect", "worker_set_on_connect"],
)
def test_commands_give_the_remedy_for_an_own_search_path(manage, settings, command, status):
    """They also see a path that only Django's connections have."""
    output = manage(settings, "alkstore", *command.split(), status=status)
    assert "Set store_schema" in " ".join(output.split())


def test_migrate_needs_no_right_to_read_the_settings(manage):
    """The check of `search_path` also works if `pg_settings` is revoked."""
    manage("", "migrate")
    assert "No migrations to apply" in manage(REVOKED, "migrate")


def test_tests_start_with_an_empty_store_in_the_chosen_schema(manage, tmp_path):
    """What one test writes, on its own connection or the store's, is gone in the next."""
    (tmp_path / "test_jobs.py").write_text(TESTS)
    assert "Ran 11 tests" in manage(CHOSEN % 'Live "jobs" 1%', "test", "--noinput")


def test_an_empty_name_is_an_error(manage):
    """An unset variable must not put staging on the live site's store."""
    assert "store_schema is empty" in manage(CHOSEN % "", "check", status=1)


def test_a_shard_can_choose_its_own_schema(manage):
    """A shard inherits `store_schema`, unless its own options have one."""
    settings = """
DATABASES |= {name: {**D, "NAME": name} for name in ("eu", "us")}
ALKSTORE = {"OPTIONS": {"store_schema": "a"}, "SHARDS": {"eu": {}, "us": {"store_schema": "b"}}}
"""
    code = "from alkstore_core.django._settings import *; print(*map(store_schema, job_aliases()))"
    assert "a a b" == manage(settings, "shell", "-v0", "-c", code).strip()


def test_outside_tests_an_opened_store_is_not_part_of_atomic(manage):
    """`app.async_store.open()` commits by itself, even if its caller has an `atomic` block."""
    code = """
from asgiref.sync import async_to_sync
from django.db import transaction
from alkstore_core.django import app

async def enqueue(app=app):
    async with app.async_store.open() as store:
        await store.queue("q").enqueue(1)

with transaction.atomic():
    async_to_sync(enqueue)()
    transaction.set_rollback(True)
print(app.store.queue("q").stats().ready)
"""
    assert "1" == manage("", "shell", "-v0", "-c", code).strip()
