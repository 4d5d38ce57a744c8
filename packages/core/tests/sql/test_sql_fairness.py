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
    """A writer that holds the lock continuously pauses for 3 ms each time it has held it for
    `MAX_HOLD_SECONDS`.
    """
    found = pauses(0.01, 0.0, 61)
    assert 10 == len(found)
    between = [later - earlier for earlier, later in itertools.pairwise(found)]
    assert between == pytest.approx([MAX_HOLD_SECONDS + 0.01 + 0.003] * 9)


@pytest.mark.parametrize(
    ("gap", "pausing"), [(0.9, True), (1.1, False)], ids=["a little less", "a little more"]
)
def test_a_writer_with_enough_idle_time_does_not_pause(gap, pausing):
    """A writer pauses only if the lock is free for less than `FREE_SHARE` of the time between its
    transactions.
    """
    cycle = 0.002
    free = FREE_SHARE * gap * cycle
    assert pausing == bool(pauses(cycle - free, free, 500))


def test_a_long_gap_resets_the_time_held():
    """A writer that leaves the lock free for 4 ms just before each `MAX_HOLD_SECONDS` is up never
    has to pause.
    """
    assert [] == pauses(MAX_HOLD_SECONDS * 0.9, 0.004, 50)


def test_waiting_for_the_lock_resets_the_time_held():
    """A writer that gets the lock back only after 10 ms counts its time held from zero, and so does
    not pause yet.
    """
    fairness = LockFairness()
    fairness.acquired(10.0)
    fairness.released(10.04)
    fairness.acquired(10.05)
    fairness.released(10.09)
    assert 0.0 == fairness.pause(10.09)


def test_writers_that_share_an_instance_pause_together():
    """Writers that share a `LockFairness` all wait until the same pause ends, whenever during it
    they ask.
    """
    fairness = LockFairness()
    fairness.acquired(10.0)
    fairness.released(10.06)

    assert [0.003, 0.001, 0.0] == pytest.approx(
        [fairness.pause(t) for t in (10.06, 10.062, 10.064)]
    )


@pytest.mark.parametrize(("waits", "pause"), [([0.01] * 50, 0.15), ([0.01] * 9, 0), ([2], 0)])
def test_competing_writers_pause_at_the_end_of_the_period(waits, pause):
    """A writer that often waited for the lock pauses at the end of that period. Rare waits, one
    long wait or an earlier period cause no pause.
    """
    shared = SharedPause()
    shared.pause(24.1)
    for seconds in waits:
        shared.waited(seconds)
    assert [shared.pause(now) for now in (26.1, 26.25, 28.65)] == pytest.approx([0, pause, 0])
