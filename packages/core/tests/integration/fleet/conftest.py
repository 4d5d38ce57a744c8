"""The fixtures that the tests of `Fleet` share."""

import pytest
from consumer_desk import Desk

from alkstore_core.fleet import Fleet


@pytest.fixture
def fleet(store):
    """The store's Fleet."""
    return Fleet(store)


@pytest.fixture
def desk(store):
    """A stream with a consumer that the test controls."""
    return Desk(store)
