"""Parsing of the schedule spec `@every <n><unit>`."""

import pickle

import pytest
from hypothesis import given
from hypothesis import strategies as st

from alkstore_core.errors import InvalidSpec
from alkstore_core.support.policy.interval import parse_every


@pytest.mark.parametrize(
    ("spec", "seconds"),
    [
        ("@every 1s", 1),
        ("@every 30s", 30),
        ("@every 15m", 900),
        ("@every 2h", 7200),
        ("@every 1d", 86_400),
        ("@every   5m", 300),
        ("@every 007s", 7),
        pytest.param("@every " + "0" * 5000 + "7s", 7, id="zeros"),
        ("@every 9223372036854775807s", 9_223_372_036_854_775_807),
        ("@every 153722867280912930m", 9_223_372_036_854_775_800),
        ("@every 106751991167300d", 9_223_372_036_854_720_000),
    ],
)
def test_a_valid_spec_is_parsed_into_seconds(spec, seconds):
    """Given a schedule spec such as `@every 15m`, `parse_every` returns the interval in seconds.
    Intervals of up to 2**63-1 seconds are accepted.
    """
    assert parse_every(spec) == seconds


@pytest.mark.parametrize(
    "spec",
    [
        "",
        "@every",
        "@every ",
        "@every5m",
        "@every 5",
        "@every m",
        "@every 0s",
        "@every 000d",
        "@every -1s",
        "@every +1s",
        "@every 1.5h",
        "@every 1_000s",
        "@every 5 m",
        "@every 5ms",
        "@every 5M",
        "@every 1h30m",
        "@Every 5m",
        " @every 5m",
        "@every 5m ",
        "@every 5m\n",
        "@every\n5m",
        "@every\t5m",
        "@every\u00a05m",
        "@every\u20035m",
        "@every \u0665m",
        "@every \uff15m",
        "@every \u00b2m",
        "@every 5m\0",
        "@every 9223372036854775808s",
        "@every 153722867280912931m",
        "@every 2562047788015216h",
        "@every 106751991167301d",
        pytest.param("@every " + "9" * 5000 + "s", id="nines"),
        "@hourly",
        "*/5 * * * *",
        "5m",
        None,
        5,
        b"@every 5m",
    ],
)
def test_a_malformed_spec_raises_invalid_spec(spec):
    """`parse_every` raises `InvalidSpec` for anything that is not a valid `@every <n><unit>`
    schedule spec. Examples are an unknown unit, a trailing space and a cron expression.
    """
    with pytest.raises(InvalidSpec):
        parse_every(spec)


def test_the_error_explains_the_spec_format():
    """When `parse_every` is given a cron expression, it raises `InvalidSpec`. The error message
    quotes that expression and describes the accepted format, `@every <n><unit>`.
    """
    with pytest.raises(InvalidSpec) as caught:
        parse_every("*/5 * * * *")
    assert str(caught.value) == (
        "invalid schedule spec '*/5 * * * *': expected '@every <n><unit>', such as '@every 15m', "
        "where n is a positive integer, unit is one of s, m, h, d, and the interval is at most "
        "2**63-1 seconds; cron expressions are not supported here"
    )
    assert caught.value.spec == "*/5 * * * *"


def test_invalid_spec_survives_pickling():
    """An unpickled `InvalidSpec` has the same spec and message as the original."""
    copy = pickle.loads(pickle.dumps(InvalidSpec("@hourly")))
    assert (copy.spec, str(copy)) == ("@hourly", str(InvalidSpec("@hourly")))


@pytest.mark.slow
@given(st.text(max_size=20))
def test_random_text_never_causes_an_unexpected_parser_error(spec):
    """`parse_every` is given schedule specs made of `@every` and random text. The only exception
    that it ever raises is `InvalidSpec`, and any interval that it returns is positive.
    """
    try:
        seconds = parse_every(f"@every {spec}")
    except InvalidSpec:
        return
    assert seconds > 0
