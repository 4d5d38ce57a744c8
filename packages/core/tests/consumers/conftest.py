"""Fixtures for the tests of `Consumer`."""

import pytest
from consumer_rig import Seen

from alkstore_core.worker import Consumer


@pytest.fixture
def consume(store, runs):
    """Return a function that starts consumer `c` of stream `s` until the test ends."""
    return lambda handler, **options: runs(Consumer(store, "s", "c", handler, **options))


@pytest.fixture
def seen():
    """A handler that records its payloads."""
    return Seen()
