# ruff: noqa: D103, E402 - a script, whose tasks need the settings.
"""Run a Django task that loses its commits between two points, and print its result."""

import json
import sys

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connection
from django.db.transaction import atomic
from psycopg.conninfo import conninfo_to_dict

options = conninfo_to_dict(sys.argv[1])
database = {key.upper(): options.pop(key) for key in ("host", "port", "user")}
database |= {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname")}
settings.configure(
    INSTALLED_APPS=["alkstore_core.django"],
    DATABASES={"default": database | {"OPTIONS": options}},
    TASKS={"default": {"BACKEND": "alkstore_core.django.AlkstoreBackend"}},
)
django.setup()

from alkstore_core import current_job
from alkstore_core.django._tasks_api import task_finished

if django.VERSION >= (6,):
    from django.tasks import task
else:
    from django_tasks import task

LAG, FAIL_OVER, *ENTRIES = sys.argv[2:]


def reach(point):
    """Have the test call a method of its `Bank`, and wait for that."""
    if method := {LAG: "lag", FAIL_OVER: "fail_over"}.get(point):
        input(f"{method}\n")


@task
def transfer():
    for entry in ENTRIES:
        reach(entry)
        with atomic(), connection.cursor() as cursor:
            if current_job().once_sync(connection, entry):
                cursor.execute("INSERT INTO ledger VALUES (%s)", [entry])
    reach("result")


task_finished.connect(lambda **_: reach("ack"), weak=False)
result = transfer.enqueue()
call_command("alkstore", "worker", "--burst")
result.refresh()
sys.stdout.write(json.dumps([result.status, len(result.errors)]))
