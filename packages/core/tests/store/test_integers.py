"""Validation of integer arguments, which must fit a signed 64-bit column."""

import enum

import pytest
from hypothesis import given
from hypothesis import strategies as st

from alkstore_core.errors import DatabaseError
from alkstore_core.integers import check_class, check_duration, check_i64, saturating_add
from alkstore_core.values import EnqueueOpts, QueueOpts


class Priority(enum.IntEnum):
    """An `IntEnum`, whose members are a subclass of `int`."""

    HIGH = 7


@pytest.mark.parametrize("value", [0, 1, -1, 9_223_372_036_854_775_807, -9_223_372_036_854_775_808])
def test_64_bit_integers_are_accepted(value):
    """`check_i64` returns any integer from -2**63 to 2**63-1 unchanged."""
    assert check_i64("n", value) == value


def test_an_enum_member_becomes_a_plain_int():
    """`check_i64` converts an `IntEnum` member to a plain `int`, which is what drivers expect."""
    assert check_i64("priority", Priority.HIGH) == 7
    assert type(check_i64("priority", Priority.HIGH)) is int


@pytest.mark.parametrize("value", [True, False, 1.0, float("nan"), "1", None, b"1", [1]])
def test_a_non_integer_is_rejected(value):
    """For a bool, float or other non-integer, `check_i64` raises a `DatabaseError` caused by a
    `TypeError`.
    """
    with pytest.raises(DatabaseError) as caught:
        check_i64("limit", value)
    assert isinstance(caught.value.__cause__, TypeError)
    assert str(caught.value) == f"limit must be an int, not {type(value).__name__}"


@pytest.mark.parametrize(
    "value",
    [9_223_372_036_854_775_808, -9_223_372_036_854_775_809, 10**5000, -(10**5000)],
    ids=["above", "below", "far above", "far below"],
)
def test_an_integer_beyond_64_bits_is_rejected(value):
    """For an integer outside the 64-bit range, however long, `check_i64` raises a `DatabaseError`
    caused by an `OverflowError`.
    """
    with pytest.raises(DatabaseError) as caught:
        check_i64("delay", value)
    assert isinstance(caught.value.__cause__, OverflowError)
    assert str(caught.value) == "delay must be between -2**63 and 2**63-1"


@pytest.mark.parametrize("value", [0, -1, -9_223_372_036_854_775_808])
def test_a_duration_below_one_second_is_rejected(value):
    """For 0 or less, `check_duration` raises a `DatabaseError` caused by a `ValueError`."""
    with pytest.raises(DatabaseError) as caught:
        check_duration("ttl", value)
    assert isinstance(caught.value.__cause__, ValueError)
    assert str(caught.value) == f"ttl must be at least 1 second, not {value}"


@pytest.mark.parametrize("value", [True, 1.5, "1", 9_223_372_036_854_775_808])
def test_a_duration_must_be_a_64_bit_integer(value):
    """`check_duration` raises `DatabaseError` for a bool, a float, a string or an integer beyond 64
    bits.
    """
    with pytest.raises(DatabaseError):
        check_duration("ttl", value)


def test_a_positive_duration_passes():
    """`check_duration` validates a duration in whole seconds. It accepts the smallest and largest
    valid values, 1 and 2**63-1, and returns them unchanged.
    """
    assert check_duration("ttl", 1) == 1
    assert check_duration("ttl", 9_223_372_036_854_775_807) == 9_223_372_036_854_775_807


@pytest.mark.parametrize(
    ("a", "b", "total"),
    [
        (2, 3, 5),
        (9_223_372_036_854_775_807, 1, 9_223_372_036_854_775_807),
        (9_223_372_036_854_775_807, 9_223_372_036_854_775_807, 9_223_372_036_854_775_807),
        (-9_223_372_036_854_775_808, -1, -9_223_372_036_854_775_808),
        (9_223_372_036_854_775_807, -9_223_372_036_854_775_808, -1),
    ],
)
def test_saturating_add_stops_at_the_64_bit_limits(a, b, total):
    """`saturating_add` adds two integers. If their sum does not fit in 64 bits, it returns the
    nearest 64-bit integer instead.
    """
    assert saturating_add(a, b) == total


@pytest.mark.parametrize(("wanted", "told"), [(EnqueueOpts, "an EnqueueOpts"), (QueueOpts, "a Qu")])
def test_a_wrong_class_error_uses_the_right_article(wanted, told):
    """`check_class` rejects a dict that is given in place of an options object. Its message chooses
    "a" or "an" to suit the expected class: "must be an EnqueueOpts", but "must be a QueueOpts".
    """
    with pytest.raises(DatabaseError, match=f"opts must be {told}.*, not dict"):
        check_class("opts", {}, wanted)


@given(st.integers(-(2**63), 2**63 - 1), st.integers(-(2**63), 2**63 - 1))
def test_sums_never_leave_the_range(a, b):
    """For any two 64-bit integers, the result of `saturating_add` fits in 64 bits."""
    assert -9_223_372_036_854_775_808 <= saturating_add(a, b) <= 9_223_372_036_854_775_807
