"""`Retrier`, through which the workers' background loops survive an outage."""

import asyncio

import pytest

from alkstore_core import Closed, DatabaseError, NotSupported
from alkstore_core._store.process.timers import Retrier


async def test_backoff_grows_and_resets():
    """Each time an `async with` block on a `Retrier` raises `DatabaseError`, the retrier reports
    the error and sleeps. The sleep doubles from 0.1 s up to 2 s, and goes back to 0.1 s after a
    success.
    """
    reported, waits = [], []

    async def sleep(seconds):
        waits.append(seconds)

    retrier = Retrier(reported.append, sleep=sleep)
    errors = [DatabaseError(n) for n in range(9)]
    for error in (*errors[:8], None, errors[8]):
        async with retrier:
            if error is not None:
                raise error
    assert reported == errors
    assert waits == [0.1, 0.2, 0.4, 0.8, 1.6, 2.0, 2.0, 2.0, 0.1]


@pytest.mark.parametrize("kind", [NotSupported, Closed, KeyError, asyncio.CancelledError])
async def test_fatal_and_unrelated_errors_are_not_retried(kind):
    """`Retrier` repeats a call after a temporary database error. When a call raises an unrelated
    exception such as `KeyError`, the exception reaches the caller without a retry. So does an error
    whose class is listed in the retrier's `fatal` option.
    """
    reported = []

    async def work():
        raise kind

    with pytest.raises(kind):
        await Retrier(reported.append, fatal=(NotSupported,)).call(work)
    assert reported == []
