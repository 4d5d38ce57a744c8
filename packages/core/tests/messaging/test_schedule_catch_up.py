"""`due_boundaries`: each run time of a schedule that has passed fires once, at most 64
at a time.
"""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from alkstore_core._policy.run_times import due_boundaries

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
def test_past_run_times_are_due_and_the_next_is_one_interval_later(
    next_fire_at, interval, now, fires, then
):
    """For a schedule with a fixed interval, `due_boundaries` returns every run time up to and
    including now, and also the first run time after now.
    """
    assert due_boundaries(next_fire_at, interval, now) == (fires, then)


def test_64_missed_runs_are_all_due():
    """When a schedule has missed exactly 64 runs, which is the cap, none is skipped."""
    due = due_boundaries(1000, 10, 1630)
    assert len(due.fires) == 64
    assert due.fires[-1] == 1630
    assert due.next_fire_at == 1640


def test_missed_runs_beyond_64_are_skipped():
    """When a schedule has missed more than 64 runs, `due_boundaries` returns only the earliest 64.
    It skips the rest, and gives the first run time after now as the next.
    """
    due = due_boundaries(1000, 10, 101_005)
    assert len(due.fires) == 64
    assert due.fires[0] == 1000
    assert due.fires[-1] == 1630
    assert due.next_fire_at == 101_010


def test_a_custom_cap_limits_the_missed_runs():
    """When a schedule has missed ten runs, `due_boundaries` with `cap=2` returns only the first
    two, and a next run time that is after now.
    """
    assert due_boundaries(0, 1, 9, cap=2) == ((0, 1), 10)


def test_the_next_run_time_is_clamped_to_64_bits():
    """A next run time that would overflow a signed 64-bit integer becomes the largest
    such integer.
    """
    assert due_boundaries(100, LAST, 200) == ((100,), LAST)


def test_the_largest_run_time_is_never_due():
    """A run time of 2**63-1 means never: it is not due even when the clock has that value."""
    assert due_boundaries(LAST, 10, LAST) == ((), LAST)


@given(st.integers(-(2**62), 2**62), st.integers(1, 2**40), st.integers(-(2**62), 2**62))
def test_no_run_time_is_due_twice(next_fire_at, interval, now):
    """For any schedule, `due_boundaries` returns distinct run times, none in the future. Called
    again at the same moment with the next run time that it gave, it returns none.
    """
    fires, then = due_boundaries(next_fire_at, interval, now)
    assert due_boundaries(then, interval, now) == ((), then)
    assert then > now
    assert (then - next_fire_at) % interval == 0
    assert len(fires) <= 64
    assert list(fires) == sorted(set(fires))
    assert all(fire <= now for fire in fires)
