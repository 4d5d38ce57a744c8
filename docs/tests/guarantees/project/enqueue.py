"""Create the tables, give each probe its work, and record the id of each job."""

import django
from django.core.management import call_command
from django.db import connection

from guarantees.mechanisms import CONSUMERS, LIMITS

django.setup()

from alkstore_core.django import app  # noqa: E402 - these need Django's settings
from guarantees.project.backend_tasks import BACKEND_TASKS  # noqa: E402
from guarantees.project.celery_tasks import early_ack  # noqa: E402
from guarantees.project.messaging import STREAM  # noqa: E402
from guarantees.project.runs import journal  # noqa: E402
from guarantees.project.settings import SCENE  # noqa: E402
from guarantees.project.tasks import TASKS  # noqa: E402

KEYS = ("unique_key", "idempotency_key")


def enqueue(name):
    """Enqueue a probe's work, and return the ids of the jobs that have a status."""
    mechanism, _ = name.split(".")
    if name in BACKEND_TASKS:
        return [BACKEND_TASKS[name].enqueue(name).id]
    if name in TASKS:
        options = {mechanism: name} if mechanism in {*KEYS, "lock", "group"} else {}
        # A limit needs a second job to keep out, and a key needs a duplicate to drop.
        count = 2 if mechanism in {*KEYS, *LIMITS} else 1
        ids = {TASKS[name].using(**options).enqueue_sync(name).id for _ in range(count)}
        assert len(ids) == (2 if mechanism in LIMITS else 1)
        return sorted(ids)
    if mechanism == "celery":
        early_ack.delay(name)
    elif mechanism == "handler":
        app.store.queue(name).enqueue(name)
    elif mechanism == "outbox":
        app.store.outbox(name).enqueue(name)
    elif mechanism not in {*CONSUMERS, "schedule"}:
        raise LookupError(f"the project has no probe {name!r}")
    return []


call_command("migrate", verbosity=0)
with connection.cursor() as cursor:
    cursor.execute("CREATE TABLE ledger (name text, entry text)")
for probe in SCENE["probes"]:
    journal.write("enqueued", probe, ids=enqueue(probe))
for event in ("first", "last"):
    app.store.stream(STREAM).publish(event)
