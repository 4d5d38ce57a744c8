"""`TASK_DEFAULTS`, which the App reads when it is created."""

import logging

import django
from django.conf import settings
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.core.management import call_command
from django.test import override_settings

from alkstore_mem.testing import drain

DEFAULTS = {"max_attempts": 5, "backoff": "__main__.backoff", "timezone": "Europe/Berlin"}
settings.ALKSTORE = {"TASK_DEFAULTS": DEFAULTS}
settings.TASKS["retrying"]["OPTIONS"] |= {"max_attempts": 5, "backoff": lambda *a: backoff(*a)}  # noqa: PLW0108 - it is defined below.
django.setup()
logging.disable()

from alkstore_core.django import app  # noqa: E402
from alkstore_core.django._settings import task_defaults  # noqa: E402
from shop.api import tasks  # noqa: E402

asked = []


def backoff(_error, attempt):
    """Give up after the fourth attempt."""
    asked.append(attempt)
    return 0 if attempt < 4 else None


@app.task(name="own", cron="0 3 * * *")
def own() -> None:
    """Fail in a task of the App."""
    raise OSError


@tasks.task(backend="retrying")
def retried():
    """Fail in a backend that has the function among its options."""
    raise OSError


@tasks.task
def plain():
    """Fail in a backend without options."""
    raise OSError


call_command("migrate", verbosity=0)
own.enqueue_sync()
assert 4 == len(drain(own, collect_errors=True))
result = retried.enqueue()
assert 4 == len(drain(retried, collect_errors=True))
result.refresh()
assert ("FAILED", [1, 2, 3, 4] * 2) == (result.status, asked)
assert 3 == plain.get_backend().queue_task("default")._task.resolver.resolve().max_attempts
assert "own" not in app._crons_without_zone

with override_settings(ALKSTORE={"TASK_DEFAULTS": {"backoff": "shop.missing"}}):
    assert "alkstore.E004" in [each.id for each in checks.run_checks()]
with override_settings(ALKSTORE={"TASK_DEFAULTS": {"backoff": "1.5m", "retries": 1}}):
    try:
        problem = task_defaults()
    except ImproperlyConfigured as error:
        problem = str(error)
    assert "ALKSTORE['TASK_DEFAULTS']: unknown option 'retries'" in problem
