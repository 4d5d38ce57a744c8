"""Tasks accept the durations and URLs that applications already have."""

import pytest
from sqlalchemy import make_url

from alkstore_core import InvalidArgument, ManualClock
from alkstore_core.worker import App
from alkstore_mem import MemStore
from alkstore_mem.testing import assert_enqueued


def mail() -> None:
    """Do nothing."""


async def test_float_durations_round_up():
    """A fraction of a second is rounded up, as it is in a timedelta."""
    async with MemStore(clock=ManualClock()) as store:
        task = App(store).task(backoff=0.1, keep_result=60.0)(mail)
        await task.using(delay=1.2, expires=30.0).enqueue()
        await assert_enqueued(task, delay=2, expires=30)
        with pytest.raises(InvalidArgument, match="delay"):
            await task.using(delay=float("inf")).enqueue()


def test_sqlalchemy_url_keeps_its_password():
    """`str(engine.url)` would replace the password with asterisks."""
    url = "postgresql://shop:p%40ss@localhost/shop"
    assert App(make_url(url))._source.configured == url
