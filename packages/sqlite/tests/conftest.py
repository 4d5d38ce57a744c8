"""Fixtures for the tests of the SQLite engine; core's integration tests share them."""

import pytest
from sqlite_fixtures import *  # noqa: F403


@pytest.fixture(autouse=True)
def _never_blocks(blocking_calls):
    """Fail any test in which the library blocks an event loop."""
