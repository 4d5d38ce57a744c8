"""Send tasks from a Django project on the database in `URL`, and check what is stored."""

import contextlib
import os
import sys
from urllib.parse import urlsplit

import django
import pytest
from celery import chord, group
from celery.contrib.testing.worker import start_worker
from celery.exceptions import ImproperlyConfigured
from celery_rig import PATIENCE, until
from celery_shop import make_app
from django.conf import settings
from django.core.management import call_command
from django.db import OperationalError, ProgrammingError, connection, transaction

from alkstore_celery import UncommittedTaskError
from alkstore_core.sync import SyncFleet

url = urlsplit(os.environ["URL"])
database = {"ENGINE": "django.db.backends.sqlite3", "NAME": url.path[1:]}
if url.scheme != "sqlite":
    database |= {"ENGINE": "django.db.backends.postgresql", "HOST": url.hostname, "PORT": url.port}
    database |= {"USER": url.username, "PASSWORD": url.password or ""}
settings.configure(
    ALKSTORE={"KEEP_FINISHED": "1d"},
    DATABASES={"default": database},
    INSTALLED_APPS=["alkstore_core.django"],
)
django.setup()
call_command("migrate", verbosity=0)
app = make_app({"broker_url": "alkstore+django://", "result_backend": "alkstore+django://"})
echo = app.tasks["echo"]

from alkstore_core.django import app as project  # noqa: E402


def check_transactions():
    """Tasks share the outcome of their `atomic` block, also of one that is marked for rollback."""
    with contextlib.suppress(KeyError), transaction.atomic():
        chord([echo.s("rolled back")], echo.s()).delay()
        raise KeyError
    with transaction.atomic():
        result = echo.delay("committed")
        with contextlib.suppress(KeyError), transaction.atomic():
            echo.delay("savepoint")
            raise KeyError
        for has_failed in (False, True):
            with transaction.atomic():
                if has_failed:
                    with pytest.raises((OperationalError, ProgrammingError)):
                        connection.cursor().execute("SELECT * FROM missing")
                transaction.set_rollback(True)
                chord([echo.s("marked").set(queue="reports")], echo.s()).delay()
                assert "PENDING" == echo.delay("marked for rollback").state
                assert transaction.get_rollback()
        with pytest.raises(UncommittedTaskError):
            result.get()
    echo.delay("outside")

    joined = project.store.join(connection)
    jobs = filter(None, (joined.get_job_tx("celery", number) for number in range(1, 200)))
    sent = [job.payload_as(dict)["headers"]["argsrepr"] for job in jobs]
    assert ["('committed',)", "('outside',)"] == sent, sent
    app.backend.store_result(result.id, 1, "SUCCESS")
    assert 1 == result.get()

    if connection.vendor == "postgresql":
        with transaction.atomic():
            connection.cursor().execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
            assert "PENDING" == app.AsyncResult("later").state
            app.backend.store_result("later", 2, "SUCCESS")
            assert "SUCCESS" == app.AsyncResult("later").state
        with start_worker(app, perform_ping_check=False, shutdown_timeout=PATIENCE):
            until(lambda: SyncFleet(project.store).search(task="echo", state="succeeded"))
    elif connection.is_in_memory_db():
        with pytest.raises(ImproperlyConfigured, match="TEST"):
            start_worker(app, perform_ping_check=False).__enter__()


def check_one_connection():
    """Every kind of send works while the block holds the pooler's only connection."""
    app.conf.task_send_sent_event = True
    with transaction.atomic():
        connection.cursor().execute("SELECT 1")
        assert "PENDING" == echo.delay(1).state
        echo.apply_async([2], queue="reports", routing_key="reports.daily")
        group(echo.s(3), echo.s(4)).delay().save()
        chord([echo.s(5), group(echo.s(6), echo.s(7))], echo.s()).delay()
        app.control.revoke("another")
    store = project.store
    assert [6, 1] == [store.queue(name).stats().ready for name in ("celery", "reports")]
    streams = [store.stream(f"kombu:{name}") for name in ("celeryev", "celery.pidbox")]
    until(lambda: [stream.bounds().count for stream in streams] == [7, 1])
    with app.connection() as other:
        assert ["reports"] == [queue for *_, queue in other.default_channel.get_table("topics")]


{"transactions": check_transactions, "one connection": check_one_connection}[sys.argv[1]]()
