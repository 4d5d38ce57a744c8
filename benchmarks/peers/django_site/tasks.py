"""Declare the tasks. `ENQUEUE` holds the synchronous enqueue function of each."""

from django.conf import settings

NAMES = [f"task{number}" for number in range(100)]


def work(to: str, body: str) -> None:
    """Do nothing."""


if settings.LIBRARY == "alkstore":
    from alkstore_core.django import app

    ENQUEUE = [app.task(work, name=name).enqueue_sync for name in NAMES]
elif settings.LIBRARY == "procrastinate":
    from procrastinate.contrib.django import app

    ENQUEUE = [app.task(name=name)(work).defer for name in NAMES]
elif settings.LIBRARY == "celery":
    from celery import Celery

    app = Celery(broker=settings.BROKER_URL)
    ENQUEUE = [app.task(work, name=name, ignore_result=True).delay for name in NAMES]
else:
    ENQUEUE = [work]
