"""The fixture that the tests of `Fleet` share."""

import pytest

from alkstore_core.fleet import Fleet


@pytest.fixture
def fleet(store):
    """The store's Fleet."""
    return Fleet(store)
