"""`due_boundaries`: each run time of a schedule that has passed fires once, at most 64
at a time.
"""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from alkstore_core.support.policy.interval import due_boundaries

LAST = 9_223_372_036_854_775_807


@pytest.mark.parametrize(
    ("next_fire_at", "interval", "now", "fires", "then"),
    [
        (100, 10, 99, (), 100),
        (100, 10, 100, (100,), 110),
        (100, 10, 109, (100,), 110),
        (100, 10, 110, (100, 110), 120),
        (100, 10, 135, (100, 110, 120, 130), 140),
        (-15, 10, 0, (-15, -5), 5),
    ],
)
def test_past_run_times_are_due_and_a_future_one_comes_next(
    next_fire_at, interval, now, fires, then
):
    """`due_boundaries` works out which runs of a fixed-interval schedule are due. It returns every
    run time up to and including now. It also returns the first run time after now, as the
    schedule's next run.
    """
    assert due_boundaries(next_fire_at, interval, now) == (fires, then)


def test_64_missed_runs_are_all_due():
    """A schedule catches up on at most 64 missed runs. When it has missed exactly 64,
    `due_boundaries` returns all of them as due.
    """
    due = due_boundaries(1000, 10, 1630)
    assert len(due.fires) == 64
    assert due.fires[-1] == 1630
    assert due.next_fire_at == 1640


def test_missed_runs_beyond_64_are_skipped():
    """When a schedule has missed more than 64 runs, `due_boundaries` returns only the earliest 64
    as due and skips the rest. The schedule's next run is its first run time after now.
    """
    due = due_boundaries(1000, 10, 101_005)
    assert len(due.fires) == 64
    assert due.fires[0] == 1000
    assert due.fires[-1] == 1630
    assert due.next_fire_at == 101_010


def test_a_custom_cap_limits_the_missed_runs():
    """`due_boundaries` works out which runs of a schedule are due, and `cap` limits their number.
    For a schedule that has missed ten runs, `cap=2` gives only the first two as due, and a next run
    time in the future.
    """
    assert due_boundaries(0, 1, 9, cap=2) == ((0, 1), 10)


def test_the_next_run_time_is_clamped_to_64_bits():
    """A schedule's interval is so long that its next run time would overflow a signed 64-bit
    integer. `due_boundaries` gives 2**63-1 as the next run time instead.
    """
    assert due_boundaries(100, LAST, 200) == ((100,), LAST)


def test_the_largest_run_time_is_never_due():
    """A schedule's next run time is 2**63-1, which stands for "never". `due_boundaries` reports no
    run as due, even when the current time is also 2**63-1.
    """
    assert due_boundaries(LAST, 10, LAST) == ((), LAST)


@given(st.integers(-(2**62), 2**62), st.integers(1, 2**40), st.integers(-(2**62), 2**62))
def test_no_run_time_is_due_twice(next_fire_at, interval, now):
    """For any schedule, the run times that `due_boundaries` reports as due are distinct and not in
    the future. Once the schedule has moved on to its next run time, a second call at the same
    moment reports nothing as due.
    """
    fires, then = due_boundaries(next_fire_at, interval, now)
    assert due_boundaries(then, interval, now) == ((), then)
    assert then > now
    assert (then - next_fire_at) % interval == 0
    assert len(fires) <= 64
    assert list(fires) == sorted(set(fires))
    assert all(fire <= now for fire in fires)
