"""Print the cost of an everyday call: `everyday_calls KIND URL COUNT`."""

import asyncio
import json
import sys
import time
from typing import Any

from sqlalchemy import create_engine, make_url

from alkstore_core import App, open_store
from benchmarks.checked_rate import define, rate


def django_database(url: str) -> dict[str, Any]:
    """Return the entry of Django's `DATABASES` for a URL."""
    parts = make_url(url)
    return {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": parts.database,
        "HOST": parts.host,
        "PORT": parts.port,
        "USER": parts.username,
        "PASSWORD": parts.password,
    }


def mail() -> None:
    """Do nothing."""


def django_enqueue(url: str, count: int) -> float:
    """Return the CPU microseconds of an enqueue outside `atomic`."""
    import django.conf  # noqa: PLC0415 - The other workloads run without it.

    databases = {"default": django_database(url)}
    django.conf.settings.configure(INSTALLED_APPS=["alkstore_core.django"], DATABASES=databases)
    django.setup()
    from alkstore_core.django import app  # noqa: PLC0415 - It needs the settings.

    task = app.task(name="mail")(mail)
    task.enqueue_sync()
    start = time.process_time()
    for _ in range(count):
        task.enqueue_sync()
    return 1e6 * (time.process_time() - start) / count


async def steps(url: str, count: int) -> float:
    """Return the workflows of five steps per second."""
    app = App(url)
    task, _ = define(app, create_engine("sqlite://"))["five steps"]
    try:
        return await rate(app, task, count, sends=False)
    finally:
        await app.close()


async def async_enqueues(url: str, count: int) -> list[float]:
    """Return the enqueues per second of `App(open_store(url))` and `App(url)`, which take turns."""
    async with open_store(url) as store:
        apps = [App(store), App(url)]
        tasks, seconds = [app.task(name="mail")(mail) for app in apps], [0.0, 0.0]
        for turn in range(11):
            for index, task in enumerate(tasks):
                start = time.perf_counter()
                for _ in range(count):
                    await task.enqueue()
                seconds[index] += time.perf_counter() - start if turn else 0
        for app in apps:
            await app.close()
    return [10 * count / each for each in seconds]


if __name__ == "__main__":
    value = globals()[sys.argv[1]](sys.argv[2], int(sys.argv[3]))
    sys.stdout.write(json.dumps(asyncio.run(value) if asyncio.iscoroutine(value) else value))
