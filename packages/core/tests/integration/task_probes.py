"""Sample tasks, probes and injected faults that the tests of tasks, limits and schedules share."""

import asyncio

import pytest
from task_rig import OnEveryEngine, counts
from waiting import until

from alkstore_core import DatabaseError, Fail
from alkstore_core._store.records import Records

LONG = "start" + "x" * 10**6 + "end"
"""A value that exceeds the length limit of every option."""

LONG_CLAIM = {"visibility_timeout": 30 * 86_400}
"""Task options for claims that do not expire when a test advances the clock by days."""


async def echo(value: int = 0) -> int:
    """Return the value, or fail the job without retries if the value is negative."""
    if value < 0:
        raise Fail("negative")
    return value


async def redrive_when_dead(queue):
    """Wait until the queue has one dead job, and redrive it."""
    await counts(queue, dead=1)
    (dead,) = await queue.dead_jobs()
    await queue.redrive(dead.id)


def fail_once(monkeypatch, session, method, prefix):
    """Fail the first call that mentions `prefix`, and return a list that records the failure."""
    original, failed = getattr(session, method), []

    async def flaky(wanted, *args):
        if not failed and prefix in str(wanted):
            failed.append(wanted)
            raise DatabaseError("injected")
        return await original(wanted, *args)

    monkeypatch.setattr(session, method, flaky)
    return failed


class Gates:
    """Jobs that run until the test lets them end."""

    def __init__(self):
        self.started, self._open = [], {}

    def task(self, app, name, **options):
        """Declare a task that takes the job's label."""

        async def hold(label: str = ""):
            self.started.append(label)
            await self._open.setdefault(label, asyncio.Event()).wait()

        return app.task(hold, name=name, **options)

    def end(self, label):
        """Let the jobs with this label return."""
        self._open.setdefault(label, asyncio.Event()).set()

    async def have_started(self, count, probe=None):
        """Wait for `count` starts, and check that no more follow while a job of `probe` runs."""
        await until(lambda: len(self.started) >= count)
        if probe is not None:
            await (await probe.enqueue()).result()
        assert len(self.started) == count


class WithProbes(OnEveryEngine):
    """Adds fixtures that hold jobs and show what a worker has done."""

    @pytest.fixture
    def gates(self):
        """Declares tasks whose jobs run until the test ends them."""
        return Gates()

    @pytest.fixture
    def probe(self, app):
        """A task without limits, whose result shows that the worker has claimed what it can."""

        async def nothing() -> None: ...

        return app.task(nothing, name="probe", keep_result=3600, **LONG_CLAIM)

    @pytest.fixture
    async def session(self, store):
        """The engine session through which the worker reads and writes."""
        return Records(store).reader()
