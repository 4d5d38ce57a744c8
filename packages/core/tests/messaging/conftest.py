"""Fixtures for the tests of `Consumer`."""

import pytest
from consumer_rig import Seen

from alkstore_core.worker import Consumer


@pytest.fixture
def consume(store, runs):
    """Start consumer `c` of stream `s`; it ends with the test."""
    return lambda handler, **options: runs(Consumer(store, "s", "c", handler, **options))


@pytest.fixture
def seen():
    """A handler that remembers what it was given."""
    return Seen()
