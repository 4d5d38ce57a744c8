"""Run workers that report to `Fleet` without delay."""

import asyncio
import contextlib

import pytest
from waiting import until

from alkstore_core import ManualClock, StopToken, open_store
from alkstore_core._worker.reporting import reporter

START = 1_800_000_000
"""The start of an hour."""


class WithQuickReports:
    """Gives each test a store whose workers report without delay."""

    @pytest.fixture
    def clock(self):
        """The store's clock."""
        return ManualClock(START)

    @pytest.fixture
    def new_store(self, url, clock):
        """An unopened store."""
        return open_store(url, clock=clock)

    @pytest.fixture
    async def store(self, new_store, monkeypatch):
        """A store whose workers report quickly and learn of pauses only by notification."""
        monkeypatch.setattr(reporter, "REPORT_S", 0.02)
        monkeypatch.setattr(reporter, "RECHECK_S", 600)
        monkeypatch.setattr(reporter, "LEAVE_S", 20)
        async with new_store:
            yield new_store


@contextlib.asynccontextmanager
async def running(*workers):
    """Run workers for the length of the block."""
    stop = StopToken()
    async with asyncio.TaskGroup() as tasks:
        for worker in workers:
            tasks.create_task(worker.run(stop=stop))
        yield
        stop.stop()


async def eventually(read, condition):
    """Poll `read` until its result meets a condition, and return the result."""

    async def check():
        return condition(value := await read()) and [value]

    return (await until(check))[0]


async def nothing() -> None:
    """Do nothing, as a task or handler."""
