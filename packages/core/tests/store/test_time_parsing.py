"""The edges of the parsers of durations and times. The integration suite has common spellings."""

from datetime import UTC, datetime, timedelta

import pytest

from alkstore_core import InvalidArgument
from alkstore_core.support import durations, times

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("0", 0),
        ("0.5", 0.5),
        ("9007199254740993", 2**53 + 1),
        ("9007199254740993s", 2**53 + 1),
        ("0.001ms", 0.000001),
        ("0.0001ms", 0.0),
        ("1h  30M", 5400),
        ("0:00:01.5", 1.5),
        ("7.00:00:00", 7 * 86_400),
        ("1.02:03:04.5000000", 93_784.5),
        ("P0Y1W1DT1H1M1S", 8 * 86_400 + 3661),
    ],
)
def test_a_duration_is_exact(text, expected):
    """Whole numbers give an exact integer, and fractions are rounded to microseconds."""
    found = durations.parse_duration.__wrapped__(text)
    assert (type(expected), expected) == (type(found), found)


@pytest.mark.parametrize(
    ("value", "seconds", "whole", "rounded"),
    [
        (7, 7, 7, 7),
        (0.5, 0.5, 0.5, 1),
        (timedelta(seconds=2), 2, 2, 2),
        (timedelta(seconds=2.5), 2.5, 3, 3),
        ("2500ms", 2.5, 3, 3),
        ("2.5", 2.5, "2.5", 3),
        ("soon", "soon", "soon", "soon"),
        (float("inf"), float("inf"), float("inf"), float("inf")),
    ],
)
def test_conversions_round_up_and_pass_on_what_they_cannot_convert(value, seconds, whole, rounded):
    """Each conversion rounds up if it rounds, and leaves other values for its caller to reject."""
    assert seconds == durations.optional_seconds(value)
    assert whole == durations.optional_whole_seconds(value)
    assert rounded == durations.round_up(value)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("2037-03-04 09:08:07.5", "2037-03-04T09:08:07.500000+00:00"),
        ("2037-03-04 09:08:07,1234567", "2037-03-04T09:08:07.123456+00:00"),
        ("2037-03-04 09:08 -01:02:03", "2037-03-04T09:08:00-01:02:03"),
        ("2037-03-04 11:59 PM", "2037-03-04T23:59:00+00:00"),
        ("2037-12-31 24:00:00", "2038-01-01T00:00:00+00:00"),
        ("2037-03-04-09-00", "2037-03-04T09:00:00+00:00"),
        ("2037-03-04T09-05", "2037-03-04T09:00:00-05:00"),
        ("2037-03-04 09:08-05", "2037-03-04T09:08:00-05:00"),
        ("1-jan-2037", "2037-01-01T00:00:00+00:00"),
        ("Dec  31 2037", "2037-12-31T00:00:00+00:00"),
    ],
)
def test_every_field_of_a_time_is_read(text, expected):
    """Seconds, fractions, offsets and named months reach the result."""
    assert expected == times.parse_time(text).isoformat()


@pytest.mark.parametrize("number", [0, 100_000_000, 100_000_000.5, 9_999_999_999_999])
def test_a_number_is_unix_seconds(number):
    """Zero, a number of nine digits and the usual "never" are Unix seconds of the same type."""
    assert repr(number) == repr(times.parse_time(str(number)))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("2037-03-04 0:30 AM", "does not exist"),
        ("2037-03-04 24:00:00.1", "does not exist"),
        ("9999-12-31 24:00", "does not exist"),
        ("4 Smarch 2037", "^write Unix seconds"),
    ],
)
def test_an_impossible_time_is_rejected(text, message):
    """Text that has the form of a time, but names none, raises ValueError."""
    with pytest.raises(ValueError, match=message):
        times.parse_time(text)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (" Now ", timedelta(0)),
        (" 1.5s AGO ", timedelta(seconds=1.5)),
        ("1,200 d ago", timedelta(days=1200)),
        ("9999999999 w", timedelta(days=timedelta.max.days)),
        ("1 Jan 1970", EPOCH),
    ],
)
def test_a_past_time_may_be_a_duration(text, expected):
    """A time in the past is `now`, a duration with or without `ago`, or a date."""
    assert expected == times.parse_past_time(text)


@pytest.mark.parametrize(("round_up", "expected"), [(True, 2), (False, 1)])
def test_a_datetime_is_rounded_as_the_caller_asks(round_up, expected):
    """A datetime between two seconds becomes the later or the earlier one."""
    assert expected == times.unix_time("at", EPOCH + timedelta(seconds=1.5), round_up=round_up)


@pytest.mark.parametrize(
    ("check", "value", "message"),
    [
        (times.checked_time, "soon", "^at must be a time, not 'soon': write"),
        (durations.check_duration_text, "5x", "^at must be a duration, not '5x': 'x' is not a"),
    ],
)
def test_an_error_names_the_argument_and_its_value(check, value, message):
    """Invalid text raises InvalidArgument with the argument's name, the text and the cause."""
    with pytest.raises(InvalidArgument, match=message):
        check("at", value)


@pytest.mark.parametrize(
    ("parse", "text"),
    [
        (durations.parse_duration, "7.0:00:00"),
        (durations.parse_duration, "1.50:00:00"),
        (times.parse_time, "2027-03-04-09-05"),
        (times.parse_time, "4 Mar 2027 9-15"),
        (times.parse_time, "20270304_0905-07"),
    ],
)
def test_a_separator_with_two_meanings_is_rejected(parse, text):
    """A dot that may follow days, or a hyphen that may precede minutes, raises ValueError."""
    with pytest.raises(ValueError, match="could"):
        parse(text)
