"""Helpers for the tests of jobs' logs."""

import logging

import pytest

from alkstore_core import App
from alkstore_core._worker.jobs import log_writer
from alkstore_core.fleet import Fleet

log = logging.getLogger("kept")


class WithLogs:
    """Gives each test an App with `keep_logs`, and lets `log` emit everything."""

    @pytest.fixture
    def app(self, store, caplog):
        caplog.set_level(logging.DEBUG, log.name)
        return App(store, keep_logs=True, grace=0)

    @pytest.fixture
    def quick_writes(self, monkeypatch):
        """Treat every run as long, and write its log often."""
        monkeypatch.setattr(log_writer, "LONG_S", 0)
        monkeypatch.setattr(log_writer, "TICK_S", 0.002)


async def messages(store, ref):
    """Return the stored messages of each run of a job."""
    return [[line.message for line in run.lines] for run in await Fleet(store).logs(ref.id)]
