"""Parsing of command-line values: durations, times, integers, headers and payloads."""

from datetime import UTC, datetime

import click
import pytest

from alkstore_core import CodecError
from alkstore_core.cli._params import (
    I64,
    LIMIT,
    OFFSET,
    Cutoff,
    Duration,
    Integer,
    Moment,
    PastMoment,
    Seconds,
    parse_header,
    typed_payload,
)


def test_an_unquoted_string_payload_gets_a_hint_about_quotes():
    """A job's payload that is typed on the command line must be JSON. The bare word `ada` raises
    `CodecError`, whose message shows how to quote a JSON string in the shell.
    """
    assert {"to": "ada"} == typed_payload(b'{"to": "ada"}')
    with pytest.raises(
        CodecError, match=r"""at character 0; a payload must be JSON.*'"ada"' for a string"""
    ):
        typed_payload(b"ada")


@pytest.mark.parametrize(
    ("text", "seconds"),
    [("0", 0), ("90", 90), ("90s", 90), ("15m", 900), ("2h", 7_200), ("7d", 604_800)],
)
def test_durations_are_parsed_into_seconds(text, seconds):
    """A duration on the command line is a number of seconds, or a number with the unit s, m, h or
    d. Each form is converted to seconds, so `15m` gives 900.
    """
    assert seconds == Seconds().convert(text, None, None)


@pytest.mark.parametrize("text", ["", "-1", "9" * 18 + "d"])
def test_invalid_durations_are_usage_errors(text):
    """A duration on the command line is rejected with click's `BadParameter` if it is empty,
    negative or too large.
    """
    with pytest.raises(click.BadParameter, match=r"not a duration|more than"):
        Seconds().convert(text, None, None)


def test_a_duration_below_its_minimum_is_a_usage_error():
    """A duration parameter with a minimum of one second accepts `1s` and rejects `0m`."""
    assert 1 == Seconds(least=1).convert("1s", None, None)
    with pytest.raises(click.BadParameter, match="less than 1 s"):
        Seconds(least=1).convert("0m", None, None)


@pytest.mark.parametrize(
    "text", ["1769860800", "2026-01-31T12:00Z", "2026-01-31T12:00", "2026-01-31T13:00+01:00"]
)
def test_times_are_parsed_from_unix_seconds_or_iso_8601(text):
    """A point in time on the command line can be given in Unix seconds or in ISO 8601 format. An
    ISO time without a UTC offset is read as UTC.
    """
    moment = int(datetime(2026, 1, 31, 12, tzinfo=UTC).timestamp())

    assert moment == Moment().convert(text, None, None)


def test_a_duration_given_as_a_past_time_means_that_long_ago():
    """Some command-line options take a time in the past. For such an option, `7d` means seven days
    before now, while a bare number is read as a Unix time.
    """
    assert Cutoff(604_800, ago=True) == PastMoment().convert("7d", None, None)
    assert 2_000_000 - 604_800 == PastMoment().convert("7d", None, None).at(2_000_000)
    assert 0 == PastMoment().convert("0", None, None).at(2_000_000)
    with pytest.raises(click.BadParameter, match=r"Unix seconds.*, or 7d for seven days ago"):
        PastMoment().convert("someday", None, None)


@pytest.mark.parametrize("text", ["someday", "2026-13-01", "-5", "7d"])
def test_invalid_times_are_usage_errors(text):
    """An invalid point in time on the command line, such as `someday`, raises click's
    `BadParameter`. The error message names the accepted formats.
    """
    with pytest.raises(click.BadParameter, match="Unix seconds"):
        Moment().convert(text, None, None)


@pytest.mark.parametrize(
    ("kind", "text", "told"),
    [
        (I64, "x", "'x' is not an integer"),
        (I64, "1.5", "'1.5' is not an integer"),
        (I64, "9223372036854775808", "it has to be below 2**63"),
        (I64, "-9223372036854775809", "it has to be -2**63 or more"),
        (OFFSET, "-1", "-1 is out of range: it has to be 0 or more"),
        (LIMIT, "0", "0 is out of range: it has to be from 1 to 10000"),
        (LIMIT, "10001", "10001 is out of range: it has to be from 1 to 10000"),
        (Duration(0.2, 3600), "100ms", "'100ms' is less than 0.2 s"),
        (Duration(0.1, 86_400), "1e9", "'1e9' is more than 86400 s"),
        (Integer(1), "0", "0 is out of range: it has to be 1 or more"),
    ],
)
def test_an_invalid_number_is_rejected_with_the_rule_in_words(kind, text, told):
    """A malformed or out-of-range integer argument raises `BadParameter` with a plain explanation,
    such as "it has to be from 1 to 10000".
    """
    with pytest.raises(click.BadParameter) as caught:
        kind.convert(text, None, None)
    assert caught.value.message.endswith(told)


def test_integer_parameters_accept_their_bounds():
    """Integer parameters accept their minimum and maximum values, and are called INTEGER in the
    help.
    """
    assert [1, 10_000] == [LIMIT.convert(text, None, None) for text in ("1", "10000")]
    bounds = [-(2**63), 2**63 - 1]
    assert bounds == [I64.convert(str(bound), None, None) for bound in bounds]
    assert "INTEGER" == I64.name.upper()


def test_a_header_is_split_at_the_first_equals_sign():
    """A job header on the command line is split into name and value at its first `=`, so
    `trace=a=b` has the value `a=b`. A header that contains no `=` is rejected.
    """
    assert ("trace", "a=b") == parse_header("trace=a=b")
    with pytest.raises(click.BadParameter, match="name=value"):
        parse_header("trace")
