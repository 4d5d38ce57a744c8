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
    """Task options accept durations as floats, and round them up to whole seconds: `delay=1.2`
    becomes 2. An infinite delay raises `InvalidArgument`.
    """
    async with MemStore(clock=ManualClock()) as store:
        task = App(store).task(backoff=0.1, keep_result=60.0)(mail)
        await task.using(delay=1.2, expires=30.0).enqueue()
        await assert_enqueued(task, delay=2, expires=30)
        await assert_enqueued(task, delay=1.2, expires=30.0)
        await task.using(run_at=4e9 + 0.5).enqueue()
        await assert_enqueued(task, run_at=4e9 + 0.5, count=1)
        with pytest.raises(InvalidArgument, match="delay"):
            await task.using(delay=float("inf")).enqueue()


def test_sqlalchemy_url_keeps_its_password():
    """`App` keeps the password of a SQLAlchemy `URL`, which `str()` would replace with
    asterisks.
    """
    url = "postgresql://shop:p%40ss@localhost/shop"
    assert App(make_url(url))._source.configured == url


@pytest.mark.parametrize(
    ("args", "kwargs"),
    [
        ((), {}),
        ((1,), {}),
        ((1, 2, 3), {}),
        ((1,), {"a": 1, "c": 3}),
        ((1,), {"c": 3, "d": 4}),
        ((), {"b": 2, "c": 3}),
    ],
)
async def test_wrong_call_is_rejected(args, kwargs):
    """`enqueue` with missing, surplus, repeated or unknown arguments raises and stores nothing."""
    async with MemStore() as store:
        task = App(store).task(lambda a, b=0, *, c: (a, b, c), name="t")
        with pytest.raises(TypeError, match="task 't'"):
            await task.enqueue(*args, **kwargs)
        await task.enqueue(c=3, a=1)
        assert [job.payload for job in await store.queue("t").jobs()] == [b'{"a":1,"c":3}']


@pytest.mark.parametrize(("delay", "expires"), [(60, 90), (1, 2), (0, 1), (5, 6), (1.5, 9.5)])
async def test_assert_enqueued_matches_requested_times_on_a_real_clock(delay, expires):
    """A task is enqueued with `delay` and `expires` on a store that uses the system clock, so the
    stored times are rounded to whole seconds. `assert_enqueued` still matches the values that were
    passed, and rejects a delay that is one second longer.
    """
    async with MemStore() as store:
        task = App(store).task(mail)
        await task.using(delay=delay, expires=expires).enqueue()
        await assert_enqueued(task, delay=delay, expires=expires)
        for wrong in ({"delay": delay + 1}, {"expires": expires + 2}):
            with pytest.raises(AssertionError):
                await assert_enqueued(task, **wrong)
