"""Fixtures for the mistakes that a process logs once for each place."""

import pytest

from alkstore_core.support import frames


@pytest.fixture
def logged(caplog, monkeypatch):
    """A function that returns the records of an event, in a process that has logged none yet."""
    monkeypatch.setattr(frames, "_reported", set())
    return lambda name: [
        each for each in caplog.records if getattr(each, "event_name", "") == f"alkstore.{name}"
    ]
