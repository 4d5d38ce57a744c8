"""Helpers for the tests of workflows and groups."""

import pytest

from alkstore_core._store.records import Records
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain


def slow(*values):
    """Return a parameter that only `make test-all` runs."""
    return pytest.param(*values, marks=pytest.mark.slow)


FLOW_PREFIXES = ("flow/", "line/", "step/", "child/", "children/", "calls/", "group-limit/")

engine_independent = pytest.mark.parametrize(
    "url", ["mem", slow("sqlite"), slow("postgres")], indirect=True
)
"""Run a test in memory, and as a slow test on SQLite and Postgres, but not on PgBouncer."""
on_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)
"""Run a test only in memory, because other tests cover what it stores on every engine."""


class OnMemory:
    """Gives each test an App on a memory store with a manual clock."""

    @pytest.fixture
    def url(self):
        return "mem:"

    @pytest.fixture
    def app(self, store):
        return App(store)


async def settle(app):
    """Run everything that can run, moving the clock, and return the errors."""
    handled = await drain(app, advance=True, collect_errors=True)
    return [each.error for each in handled if each.error]


async def stored_job(store, ref):
    """Return the live or dead job of a ref or an id."""
    return await Records(store).find_job(getattr(ref, "id", ref))


async def redrive(store, ref):
    """Redrive the dead job of a ref."""
    job = await stored_job(store, ref)
    assert await store.queue(job.queue).redrive(job.id)


async def leftovers(store):
    """Return the keys of the records of workflows and groups, other than timelines."""
    records = Records(store)
    found = [each.key for prefix in FLOW_PREFIXES async for each in records.scan(prefix)]
    return [key for key in found if "/attempt-" not in key]


async def start(app, function, *, advance=True, **options):
    """Enqueue a workflow that calls `function(job)`, and run it until it waits or ends."""

    @app.task(name="flow", keep_result="1d", **options)
    async def flow():
        return await function(current_job())

    ref = await flow.enqueue()
    await drain(app, advance=advance, collect_errors=True)
    return ref


async def error_of(store, ref):
    """Return the error with which a job has died."""
    job = await stored_job(store, ref)
    assert job.state == "dead"
    return job.last_error
