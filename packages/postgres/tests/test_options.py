"""Validation and defaults of `PostgresOpts`."""

import pytest

from alkstore_postgres import PostgresOpts

SECONDS = ("pool_timeout", "connect_timeout", "statement_timeout", "poll_interval")


@pytest.mark.parametrize(
    ("name", "value", "told"),
    [
        *((name, value, "seconds above 0") for name in SECONDS for value in (0, -1, True, "1M")),
        ("pool_timeout", None, "seconds above 0"),
        ("pool_size", 0, "an integer of 1 or more"),
        ("pool_size", True, "an integer of 1 or more"),
        ("migrate", 1, "True or False"),
        ("vacuum", "off", "True or False"),
        ("pgbouncer", None, "True or False"),
        ("schema", "ü" * 32, "a name of 1 to 63 bytes"),
        ("schema", "a\0b", "a name of 1 to 63 bytes"),
        ("schema", "PG_mine", "reserves names that start with pg_"),
        ("listen_url", 7, "must be a URL, not int"),
    ],
)
def test_invalid_values_are_rejected(name, value, told):
    """`PostgresOpts` raises ValueError for an invalid value, naming the option and what
    it accepts.
    """
    with pytest.raises(ValueError, match=rf"PostgresOpts\.{name} .*{told}"):
        PostgresOpts(**{name: value})


def test_poll_interval_defaults_to_none():
    """`PostgresOpts.poll_interval` is None by default, and None can also be passed explicitly. None
    means that a store waits for notifications with LISTEN instead of polling.
    """
    assert None is PostgresOpts().poll_interval
    assert None is PostgresOpts(poll_interval=None).poll_interval
