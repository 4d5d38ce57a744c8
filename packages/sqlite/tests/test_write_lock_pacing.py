"""Bulk writes leave the write lock to the application at regular times."""

import itertools

import pytest

from alkstore_core import EnqueueOpts, QueueOpts
from alkstore_core._store.records import Records, record
from alkstore_core.extensions import paced, purge_pending
from alkstore_core.spi import FinishedJob
from alkstore_core.support import pacer
from alkstore_sqlite import _cleanup

LARGE = "x" * 10_000


class Time:
    """The pacer's clock, which only a test or a pause moves."""

    def __init__(self):
        self.now, self.pauses = 1000 * pacer.PERIOD_S + 0.001, []

    async def sleep(self, seconds):
        """Record a pause."""
        self.pauses.append(seconds)
        self.now += seconds + 0.001


@pytest.fixture
def time(monkeypatch):
    """Replace the pacer's clock."""
    time = Time()
    monkeypatch.setattr(pacer, "monotonic", lambda: time.now)
    monkeypatch.setattr(pacer, "sleep", time.sleep)
    return time


@pytest.mark.parametrize("seconds", [0.01, 0.09, 0.59, 2])
@pytest.mark.parametrize("offset", [0, 0.13, 0.29])
async def test_bulk_write_loops_pause_at_the_same_clock_times(store, time, seconds, offset):
    """`paced` makes a loop of bulk writes pause regularly, so that others can get SQLite's write
    lock. The pauses fall at fixed clock times, so that all processes pause together. No matter when
    the loop begins, it settles into that rhythm: after 30 batches, no batch starts during one of
    those pauses.
    """
    time.now += offset
    began, starts = time.now, []
    async for _ in paced(store, range(200)):
        starts.append(time.now)
        time.now += seconds
    assert all(start % pacer.PERIOD_S < pacer.RUN_S + 0.002 for start in starts[30:])
    assert min(time.pauses) > 0.1
    assert 200 * seconds / (time.now - began) > 0.4


async def test_time_spent_waiting_for_the_lock_counts_towards_a_pause(time):
    """`Pacer` tells a bulk write to pause after it has run for `RUN_S` seconds, so that others can
    get SQLite's write lock. It counts elapsed time, including any wait for the lock. So
    `Pacer.is_pausing` returns True after `RUN_S` seconds even if nothing has been written.
    """
    async with (pacing := pacer.Pacer()):
        assert not pacing.is_pausing()
        time.now += pacer.RUN_S + 0.01
        assert pacing.is_pausing()


async def test_light_work_never_pauses(time):
    """`Pacer` makes bulk writes pause to free the write lock. When 10 ms batches are already
    separated by 20 ms gaps, it adds no pause.
    """
    pacing = pacer.Pacer()
    for _ in range(100):
        async with pacing:
            time.now += 0.01
        time.now += 0.02
    assert [] == time.pauses


@pytest.mark.parametrize(
    "kind",
    ["finished", "forget", "pending", "sweep", "unclaimed", "dead", "retired", "trim", "records"],
)
async def test_every_bulk_delete_is_paced(store, clock, time, monkeypatch, kind):
    """A bulk delete, such as `purge_dead` or `trim_to`, removes five large rows in three slow
    batches. It pauses twice, once between each pair of batches, so that other writers can get
    SQLite's write lock.
    """
    monkeypatch.setattr(_cleanup, "BATCH_BYTES", 25_000)
    monkeypatch.setattr("alkstore_core.sql.session.RECORD_BATCH_BYTES", 25_000)
    session, refs = Records(store).reader(), list("abcde")
    queue = store.queue("q", QueueOpts(dead_letter_retention_s=1))
    await queue.enqueue_many([LARGE] * 5, EnqueueOpts(expires=1))
    await session.put_records([record(ref, LARGE, 1) for ref in refs])
    fields = (1, "t", None, "succeeded", f'["{LARGE}"]', "{}", 0, 1, None, None, 0, 0, 0, 1, None)
    await session.keep_finished([FinishedJob(ref, *fields) for ref in refs])
    for _ in refs:
        await store.stream("s").publish(LARGE)
    await clock.advance(2)
    if kind in {"dead", "retired"}:
        await session.sweep("q", 9)
        await clock.advance(2)

    def take_long(_):
        time.now += 1

    monkeypatch.setattr(pacer.Pacer, "is_pausing", take_long)
    calls = {
        "finished": lambda: session.prune_finished(9),
        "forget": lambda: session.forget_finished(refs),
        "pending": lambda: purge_pending(store, "q"),
        "sweep": queue.sweep_expired,
        "unclaimed": lambda: session.sweep_unclaimed("q", 9),
        "dead": queue.purge_dead,
        "retired": lambda: session.purge_retired("q", 9),
        "trim": lambda: store.stream("s").trim_to(5),
        "records": lambda: session.prune_records(9),
    }
    assert (5, 2) == (await calls[kind](), len(time.pauses))


async def test_a_batch_is_put_off_during_a_pause_but_not_forever(store, monkeypatch):
    """Bulk deletes such as `trim_to` pause regularly to let other writers in, and a batch that
    comes up during a pause is postponed. If the pause never ends, the batch runs anyway after
    `MAX_DEFERRALS` postponements.
    """
    checks = itertools.count(1)
    monkeypatch.setattr(pacer.Pacer, "is_pausing", lambda _: next(checks))
    assert 1 == await store.stream("s").trim_to(await store.stream("s").publish(0))
    assert next(checks) == _cleanup.MAX_DEFERRALS + 1
