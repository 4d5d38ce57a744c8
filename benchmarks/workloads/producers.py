"""The start of a process that enqueues, and what keys add to concurrent enqueues."""

import asyncio
import itertools
import os
import subprocess
import sys
import time
from collections.abc import AsyncIterator
from statistics import median

from alkstore_core import App, open_store
from benchmarks.everyday_calls import django_database
from benchmarks.harness import Bench, Sample, workload

WEB = """
import os, sys, time
import django.core.wsgi, django.db.backends.postgresql.base, django.db.models
from django.conf import settings
from django.db import connection, transaction

settings.configure(INSTALLED_APPS=sys.argv[1:], DATABASES={{"default": {database}}})
began = time.process_time()
django.core.wsgi.get_wsgi_application()
if settings.INSTALLED_APPS:
    from alkstore_core.django import app
    @app.task(name="mail")
    def mail(user: int) -> None: ...
    write = lambda: mail.enqueue_sync(1)
else:
    import asyncpg, attrs, cattrs, msgspec, sqlalchemy.dialects.postgresql, sqlalchemy.ext.asyncio
    write = lambda: connection.cursor().execute("SELECT 1")
with transaction.atomic():
    write()
print(1000 * (time.process_time() - began), flush=True)
os._exit(0)
"""


def _start_ms(script: str, *apps: str) -> float:
    env = os.environ | {"PYTHONDONTWRITEBYTECODE": ""}
    return float(subprocess.check_output([sys.executable, "-c", script, *apps], env=env))


@workload("django-start", engines=["postgres"], default=False)
async def django_start(bench: Bench) -> AsyncIterator[Sample]:
    """Compare a Django process up to its first enqueue with importing the required libraries."""
    with bench.database() as url:
        async with open_store(url):  # This creates the tables.
            pass
        script = WEB.format(database=django_database(url))
        # The median ignores the first turn, which may write the bytecode.
        turns = [
            (_start_ms(script, "alkstore_core.django"), _start_ms(script))
            for _ in range(bench.count(11))
        ]
    ours, floor = map(median, zip(*turns, strict=True))
    yield Sample(
        "start of a Django process / its libraries", "ms of CPU", ours, floor, at_most=2.15
    )


async def _nothing() -> None: ...


@workload("keyed-enqueues", engines=["sqlite"], default=False)
async def keyed_enqueues(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the CPU time of enqueues that have new keys with those that have none."""
    with bench.database() as url:
        app, keys = App(url), itertools.count()
        task = app.task(name="mail")(_nothing)

        async def cpu_us(option: str | None, callers: int) -> float:
            began = time.process_time()
            calls = (task.using(**{option: next(keys)}) if option else task for _ in range(callers))
            await asyncio.gather(*(call.enqueue() for call in calls))
            return 1e6 * (time.process_time() - began) / callers

        try:
            for option in ("unique_key", "idempotency_key"):
                for callers, target in ((1, 1.7), (50, 3)):
                    turns = [
                        (await cpu_us(option, callers), await cpu_us(None, callers))
                        for _ in range(bench.count(100, minimum=3))
                    ]
                    keyed, plain = map(median, zip(*turns, strict=True))
                    name = f"{option}, {callers} at once / no key"
                    yield Sample(name, "µs of CPU", keyed, plain, at_most=target)
        finally:
            await app.close()
