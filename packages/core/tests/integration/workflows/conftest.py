"""Fixtures that several files of workflow tests share."""

import pytest
from deployment_rig import Deployment
from shop_steps import Shop

from alkstore_core.worker import Fail


@pytest.fixture
def site(store):
    """A `Deployment`: one workflow whose code the test can replace."""
    return Deployment(store)


@pytest.fixture
def calls():
    """The argument of each run of `child`."""
    return []


@pytest.fixture
def broken():
    """The arguments for which `child` fails."""
    return set()


@pytest.fixture
def child(app, calls, broken):
    """A task that returns its argument, unless that is in `broken`."""

    @app.task(name="child")
    async def child(number: int) -> int:
        calls.append(number)
        if number in broken:
            raise Fail(f"child {number} broke")
        return number

    return child


@pytest.fixture
def shop():
    """A `Shop`, whose steps record their effects and fail on request."""
    return Shop()
