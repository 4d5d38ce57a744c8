"""A web process that only enqueues does not load the worker loop."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

PLAIN = """
from alkstore_core import otel, prometheus, web
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, CallNext, Retry, TaskFailed, current_job

app = App("sqlite:///app.db", shards={"eu": "sqlite:///eu.db"})
otel.instrument(app)
app.handler("raw")(print)
app.consumer("events", "audit")(print)
"""
DJANGO = """
import django
from django.conf import settings
from django.core.management import call_command

settings.configure(
    INSTALLED_APPS=["alkstore_core.django"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "app.db"}},
    TASKS={"default": {"BACKEND": "alkstore_core.django.AlkstoreBackend"}},
)
django.setup()
call_command("migrate", verbosity=0)
from alkstore_core.django import AlkstoreBackend, app
"""
ENQUEUE = """
import sys

@app.task
def mail(to: str) -> None: ...

ref = mail.using(group="ada", unique_key=1).enqueue_sync("ada")
mail.bind("bob").schedule_sync("weekly", cron="@weekly")
app.store.stream("events").publish(1)
print(ref.status_sync().state, ref.signal_sync("go"), ref.cancel_sync())
app.close_sync()
inner = ("alkstore_core._worker", "alkstore_core._execution")
print([m.__name__ for m in list(sys.modules.values()) if m.__name__.startswith(inner)])
"""


@pytest.mark.parametrize("setup", [PLAIN, DJANGO], ids=["plain", "django"])
def test_enqueuing_loads_no_worker(setup, tmp_path):
    """A process declares a task, enqueues a job, saves a schedule and cancels the job, but runs no
    worker. It never imports the modules that run jobs, whether or not it uses Django.
    """
    command = [sys.executable, "-c", setup + ENQUEUE]
    printed = subprocess.check_output(command, text=True, cwd=tmp_path)
    assert printed.splitlines() == ["pending True True", "[]"]
