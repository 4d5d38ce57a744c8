"""Fixtures for the tests of groups."""

import pytest

from alkstore_core.worker import Fail, current_job


@pytest.fixture
def started():
    """The arguments of the `hold` jobs that have started, in order."""
    return []


@pytest.fixture
def hold(app, started):
    """A task whose jobs stay in progress until they get the signal `end`."""

    @app.task(name="hold", visibility_timeout=10**6)
    async def hold(label: int) -> None:
        await current_job().step("start", started.append, label)
        if await current_job().wait_for("end") == "fail":
            raise Fail

    return hold
