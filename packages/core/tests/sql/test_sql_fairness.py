"""When a busy writer pauses so that other processes can take the database's write lock."""

import itertools

import pytest

from alkstore_core.sql.drivers.fairness import (
    FREE_SHARE,
    MAX_HOLD_SECONDS,
    LockFairness,
    SharedPause,
)


def pauses(busy, gap, groups):
    """Simulate transactions of `busy` seconds, `gap` apart, and return the times of the pauses."""
    fairness, now, found = LockFairness(), 1_000.0, []
    for _ in range(groups):
        pause = fairness.pause(now)
        if pause:
            found.append(now)
            now += pause
        fairness.acquired(now)
        now += busy
        fairness.released(now)
        now += gap
    return found


def test_continuous_writing_pauses_regularly():
    """A writer takes the database's write lock again and again without a gap. Each time it has held
    the lock for more than 50 ms, `LockFairness` makes it pause for 3 ms, so that other processes
    can write.
    """
    found = pauses(0.01, 0.0, 61)
    assert 10 == len(found)
    between = [later - earlier for earlier, later in itertools.pairwise(found)]
    assert between == pytest.approx([MAX_HOLD_SECONDS + 0.01 + 0.003] * 9)


@pytest.mark.parametrize(
    ("gap", "pausing"), [(0.9, True), (1.1, False)], ids=["a little less", "a little more"]
)
def test_a_writer_with_enough_idle_time_does_not_pause(gap, pausing):
    """`LockFairness` makes a busy writer pause so that other processes can take the database's
    write lock. A writer that leaves the lock free for just over a quarter of the time
    (`FREE_SHARE`) never has to pause. At just under a quarter, it does.
    """
    cycle = 0.002
    free = FREE_SHARE * gap * cycle
    assert pausing == bool(pauses(cycle - free, free, 500))


def test_a_long_gap_resets_the_time_held():
    """`LockFairness` makes a writer pause after it has held the database's write lock for 50 ms
    almost without a break. A writer that repeatedly holds the lock for 45 ms, with gaps of 4 ms,
    never has to pause, because each gap restarts the count.
    """
    assert [] == pauses(MAX_HOLD_SECONDS * 0.9, 0.004, 50)


def test_waiting_for_the_lock_resets_the_time_held():
    """`LockFairness` makes a writer pause after it has held the database's write lock for 50 ms
    almost without a break. A writer holds the lock for 40 ms, waits 10 ms to get it back, and holds
    it for another 40 ms. The writer does not have to pause, because the wait counts as a break.
    """
    fairness = LockFairness()
    fairness.acquired(10.0)
    fairness.released(10.04)
    fairness.acquired(10.05)
    fairness.released(10.09)
    assert 0.0 == fairness.pause(10.09)


def test_writers_that_share_an_instance_pause_together():
    """A writer has held the database's write lock for so long that `LockFairness` starts a 3 ms
    pause. A writer that asks the same `LockFairness` 2 ms later is told to wait only 1 ms, so both
    resume together.
    """
    fairness = LockFairness()
    fairness.acquired(10.0)
    fairness.released(10.06)

    assert [0.003, 0.001, 0.0] == pytest.approx(
        [fairness.pause(t) for t in (10.06, 10.062, 10.064)]
    )


@pytest.mark.parametrize(("waits", "pause"), [([0.01] * 50, 0.15), ([0.01] * 9, 0), ([2], 0)])
def test_a_writer_that_often_waited_for_the_write_lock_pauses(waits, pause):
    """`SharedPause` makes writers that compete for the database's write lock all pause at the same
    fixed times. A writer that has recently waited for the lock 50 times is told to join the next
    pause. A writer that has waited only nine times, or once for a long time, is not.
    """
    shared = SharedPause()
    shared.pause(24.1)
    for seconds in waits:
        shared.waited(seconds)
    assert [shared.pause(now) for now in (26.1, 26.25, 28.65)] == pytest.approx([0, pause, 0])
