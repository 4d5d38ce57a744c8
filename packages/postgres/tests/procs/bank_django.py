# ruff: noqa: D103, E402 - as in bank.py, and tasks need the settings.
"""Enqueue and run the Django jobs that write the ledger of `bank.py`."""

import json
import os

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connection
from django.db.transaction import atomic
from gates import gate, log_to
from psycopg.conninfo import conninfo_to_dict

options = conninfo_to_dict(json.loads(os.environ["BANK"])["main"])
database = {key.upper(): options.pop(key) for key in ("host", "port", "user")}
database |= {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname")}
LONG = {"visibility_timeout": 600}
settings.configure(
    INSTALLED_APPS=["alkstore_core.django"],
    DATABASES={"default": database | {"OPTIONS": options}},
    TASKS={"default": {"BACKEND": "alkstore_core.django.AlkstoreBackend", "OPTIONS": LONG}},
)
django.setup()

from alkstore_core import current_job
from alkstore_core.django import app

if django.VERSION >= (6,):
    from django.tasks import task
else:
    from django_tasks import task


def book(tx, scene, entry) -> None:
    with tx.cursor() as cursor:
        cursor.execute("INSERT INTO ledger VALUES (%s, %s)", [scene, entry])


def book_once(scene, entry):
    with atomic():
        if current_job().once_sync(connection, entry):
            book(connection, scene, entry)


def wait(scene, name) -> None:
    connection.close()  # It would fail after the failover, and the retry would hide a fault.
    gate(scene, name)


def transfer(scene):
    for name, entry in (("cut", "debit"), ("resume", "credit")):
        wait(scene, name)
        book_once(scene, entry)


@task
def django_task(scene):
    transfer(scene)


@app.task(name="django_once", **LONG)
def once(scene):
    transfer(scene)


@app.workflow(name="django_transaction", **LONG)
def transaction(scene):
    for name, entry in (("cut", "debit"), ("resume", "credit")):
        current_job().step_sync(name, wait, scene, name)
        current_job().transaction_sync(entry, atomic, book, scene, entry)


@app.task(name="django_rolled_back_once", **LONG)
def rolled_back_once(scene):
    wait(scene, "cut")
    with atomic():
        current_job().once_sync(connection, "abandoned")
        connection.set_rollback(True)
    wait(scene, "resume")
    book_once(scene, "debit")
    book_once(scene, "credit")


log_to("bank_django.log")
django_task.enqueue("django_task")
for each in (once, transaction, rolled_back_once):
    each.enqueue_sync(each.name)
call_command("alkstore", "worker")
