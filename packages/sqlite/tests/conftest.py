"""Fixtures for the tests of the SQLite engine; core's integration tests share them."""

import pytest
from sqlite_fixtures import *  # noqa: F403

from alkstore_core.support.lazy import import_postponed

# A module that is imported during a test would keep the values that the test has patched.
import_postponed()


@pytest.fixture(autouse=True)
def _never_blocks(blocking_calls):
    """Fail any test in which the library blocks an event loop."""
