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
    """When a writer takes the database's write lock again and again without a gap, `LockFairness`
    makes it pause for 3 ms after every `MAX_HOLD_SECONDS`.
    """
    found = pauses(0.01, 0.0, 61)
    assert 10 == len(found)
    between = [later - earlier for earlier, later in itertools.pairwise(found)]
    assert between == pytest.approx([MAX_HOLD_SECONDS + 0.01 + 0.003] * 9)


@pytest.mark.parametrize(
    ("gap", "pausing"), [(0.9, True), (1.1, False)], ids=["a little less", "a little more"]
)
def test_a_writer_with_enough_idle_time_does_not_pause(gap, pausing):
    """`LockFairness` makes a busy writer pause if it leaves the write lock free for slightly less
    than the fraction `FREE_SHARE` of the time, but not if it leaves it free for slightly more.
    """
    cycle = 0.002
    free = FREE_SHARE * gap * cycle
    assert pausing == bool(pauses(cycle - free, free, 500))


def test_a_long_gap_resets_the_time_held():
    """A writer repeatedly holds the write lock for just under `MAX_HOLD_SECONDS`, and then leaves
    it free for 4 ms. `LockFairness` never makes it pause.
    """
    assert [] == pauses(MAX_HOLD_SECONDS * 0.9, 0.004, 50)


def test_waiting_for_the_lock_resets_the_time_held():
    """A writer holds the write lock twice for 40 ms, with a wait of 10 ms in between.
    `LockFairness` does not add the two up, so its limit of 50 ms is not reached and no pause is
    due.
    """
    fairness = LockFairness()
    fairness.acquired(10.0)
    fairness.released(10.04)
    fairness.acquired(10.05)
    fairness.released(10.09)
    assert 0.0 == fairness.pause(10.09)


def test_writers_that_share_an_instance_pause_together():
    """When a `LockFairness` has started a 3 ms pause, a writer that asks partway through is told to
    wait only for the rest of it. All writers therefore resume at the same time.
    """
    fairness = LockFairness()
    fairness.acquired(10.0)
    fairness.released(10.06)

    assert [0.003, 0.001, 0.0] == pytest.approx(
        [fairness.pause(t) for t in (10.06, 10.062, 10.064)]
    )


@pytest.mark.parametrize(("waits", "pause"), [([0.01] * 50, 0.15), ([0.01] * 9, 0), ([2], 0)])
def test_competing_writers_pause_at_the_end_of_the_period(waits, pause):
    """`SharedPause` divides time into fixed periods. A writer that often waited for the write lock
    in a period pauses at the end of that period only. A few waits, or one long wait, cause no
    pause.
    """
    shared = SharedPause()
    shared.pause(24.1)
    for seconds in waits:
        shared.waited(seconds)
    assert [shared.pause(now) for now in (26.1, 26.25, 28.65)] == pytest.approx([0, pause, 0])
