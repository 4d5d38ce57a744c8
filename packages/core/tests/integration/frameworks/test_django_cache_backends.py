"""A job's cache backend goes to the next job only if nothing may still be using it."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

SITE = """
import asyncio, contextlib, django
from django.conf import settings
from django.core.cache import caches

settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3"}})
django.setup()
from alkstore_core.django._connections import job_middleware, managing_connections

seen = []

async def run(error):
    async def job():
        seen.append(caches["default"])
        raise error

    with contextlib.suppress(error):
        await asyncio.create_task(job_middleware(None, job))

async def main():
    with managing_connections():
        for error in (ValueError, TimeoutError, asyncio.CancelledError, ValueError):
            await run(error)

asyncio.run(main())
print(*[seen.index(backend) for backend in seen])
"""


def test_a_cache_backend_is_not_reused_after_a_timeout():
    """After a job times out or is cancelled, the next job gets a new Django cache backend, because
    a thread may still be using the old one. After any other error, the backend is reused.
    """
    output = subprocess.check_output([sys.executable, "-c", SITE], text=True)
    assert output.split() == ["0", "0", "2", "3"]
