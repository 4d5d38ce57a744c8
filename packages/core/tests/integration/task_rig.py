"""The engines that task tests run on, and functions that run a worker and wait for its jobs."""

import asyncio
import contextlib

import pytest
from waiting import until

from alkstore_core import StopToken
from alkstore_core.worker import App

SHARED_ENGINES = ["sqlite", "postgres", pytest.param("pgbouncer", marks=pytest.mark.slow)]
ENGINES = ["mem", *SHARED_ENGINES]


def url_for(engine, request):
    """Return the URL of an empty database on one of the `ENGINES`."""
    if engine in {"postgres", "pgbouncer"}:
        return request.getfixturevalue(f"{engine}_url")
    return "mem:" if engine == "mem" else f"sqlite:///{request.getfixturevalue('tmp_path')}/a.db"


class OnEveryEngine:
    """A base class whose tests get an `app` on each engine in turn, with a manual clock."""

    @pytest.fixture
    def app(self, store):
        """An App without tasks, which does not wait for running jobs at shutdown."""
        return App(store, grace=0)


@contextlib.asynccontextmanager
async def running(app, **options):
    """Run a worker for the length of the block."""
    stop = StopToken()
    worker = asyncio.create_task(app.run(stop=stop, signals=False, **options))
    try:
        async with asyncio.timeout(60):
            yield
    finally:
        stop.stop()
        await worker


async def reaches(ref, **expected):
    """Wait until a job's status has these values, and return it."""

    async def check():
        status = await ref.status()
        return all(getattr(status, key) == value for key, value in expected.items()) and status

    return await until(check)


async def counts(queue, **expected):
    """Wait until a queue's statistics have these values."""

    async def check():
        stats = await queue.stats()
        return all(getattr(stats, key) == value for key, value in expected.items())

    await until(check)
