"""When a busy writer leaves the lock alone, and when it need not."""

import itertools

import pytest

from alkstore_core.sql.drivers.fairness import (
    FREE_SHARE,
    MAX_HOLD_SECONDS,
    LockFairness,
    SharedPause,
)


def pauses(busy, gap, groups):
    """The pauses that are asked for when groups and the gaps between them take so long."""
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
    """Whoever waits for the lock gets a moment that is as long as its longest wait."""
    found = pauses(0.01, 0.0, 61)
    assert 10 == len(found)
    between = [later - earlier for earlier, later in itertools.pairwise(found)]
    assert between == pytest.approx([MAX_HOLD_SECONDS + 0.01 + 0.003] * 9)


@pytest.mark.parametrize(
    ("gap", "pausing"), [(0.9, True), (1.1, False)], ids=["a little less", "a little more"]
)
def test_gaps_are_as_good_as_a_pause(gap, pausing):
    """From a quarter of the time on, others find the lock free often enough."""
    cycle = 0.002
    free = FREE_SHARE * gap * cycle
    assert pausing == bool(pauses(cycle - free, free, 500))


def test_one_long_gap_begins_anew():
    """What came before it does not count."""
    assert [] == pauses(MAX_HOLD_SECONDS * 0.9, 0.004, 50)


def test_a_lock_that_others_had_for_long_begins_anew():
    """Then the next streak is this one's first."""
    fairness = LockFairness()
    fairness.acquired(10.0)
    fairness.released(10.04)
    fairness.acquired(10.05)
    fairness.released(10.09)
    assert 0.0 == fairness.pause(10.09)


def test_writers_that_share_an_instance_pause_together():
    """The pause of one is not for the others of its process, whoever of them asks, and when."""
    fairness = LockFairness()
    fairness.acquired(10.0)
    fairness.released(10.06)

    assert [0.003, 0.001, 0.0] == pytest.approx(
        [fairness.pause(t) for t in (10.06, 10.062, 10.064)]
    )


@pytest.mark.parametrize(("waits", "pause"), [([0.01] * 50, 0.15), ([0.01] * 9, 0), ([2], 0)])
def test_competing_writers_pause_at_the_end_of_the_period(waits, pause):
    """Rare waits and one long transaction cause no pause, and neither does an earlier period."""
    shared = SharedPause()
    shared.pause(24.1)
    for seconds in waits:
        shared.waited(seconds)
    assert [shared.pause(now) for now in (26.1, 26.25, 28.65)] == pytest.approx([0, pause, 0])
