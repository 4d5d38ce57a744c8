"""The jobs of `django_deaths.py`. Each kind dies once with a user, and once without."""

import importlib

import django
import sentry_sdk

from alkstore_core.django import app

tasks = importlib.import_module("django.tasks" if django.VERSION >= (6,) else "django_tasks")


def _die(name):
    if name != "nobody":
        sentry_sdk.set_user({"id": name})
    raise ValueError(name)


@app.task(max_attempts=1)
def plain(name: str) -> None:
    """Die in a thread."""
    _die(name)


@tasks.task
async def standard(name):
    """Die as a task of `django.tasks`."""
    _die(name)


@app.consumer("names", "reader", max_attempts=1, on_poison="skip")
async def consumer(name: str) -> None:
    """Die in a consumer."""
    _die(name)


def enqueue():
    """Enqueue all jobs and events."""
    for name in ("plain", "nobody"):
        plain.enqueue_sync(name)
    for name in ("standard", "nobody"):
        standard.enqueue(name)
    for name in ("consumer", "nobody"):
        app.store.stream("names").publish(name)
