"""The `Consumer` constructor validates its arguments."""

import math

import pytest

from alkstore_core import (
    InvalidName,
    TxHandle,
)
from alkstore_core.worker import Consumer


async def in_thread(tx: TxHandle):
    """Accept a transaction, as a valid async handler."""


def plain_with_tx(tx: TxHandle):
    """Ask for a transaction, which a synchronous handler cannot use."""


@pytest.mark.parametrize(
    ("change", "error"),
    [
        ({"handler": plain_with_tx}, TypeError),
        ({"max_attempts": 0}, ValueError),
        ({"lease": 2}, ValueError),
        ({"grace": -1}, ValueError),
        ({"on_poison": "ignore"}, ValueError),
        ({"name": ""}, InvalidName),
        ({"stream": "__alkstore_x"}, Exception),
    ],
    ids=lambda value: next(iter(value)) if isinstance(value, dict) else None,
)
def test_invalid_arguments_are_rejected_by_the_constructor(store, change, error):
    """`Consumer(...)` raises for an out-of-range option, an invalid name, or a synchronous handler
    that asks for a `TxHandle`.
    """
    arguments = {"stream": "s", "name": "c", "handler": in_thread} | change

    with pytest.raises(error):
        Consumer(store, **arguments)


KINDS = {
    "max_attempts": "an int or None",
    "lease": "an int",
    "grace": "a number of seconds",
    "on_poison": "'stop' or 'skip'",
    "stream": "a stream or its name",
    "middlewares": "functions in a list or tuple",
}


@pytest.mark.parametrize("value", [b"5", True, object(), 5j, [5], {"a": 1}])
@pytest.mark.parametrize("option", KINDS)
def test_options_of_the_wrong_type_are_rejected(store, option, value):
    """When an option has the wrong type, `Consumer(...)` raises a `TypeError` that names the
    option, the expected type and the given value.
    """
    arguments = {"stream": "s", "name": "c", "handler": in_thread, option: value}

    with pytest.raises(TypeError) as caught:
        Consumer(store, **arguments)

    assert f"{option} must be {KINDS[option]}, not {value!r}" == str(caught.value)


@pytest.mark.parametrize(
    ("option", "value", "message"),
    [
        ("max_attempts", "5", "max_attempts must be an int or None, not '5'"),
        ("max_attempts", 2.5, "max_attempts must be an int or None, not 2.5"),
        ("max_attempts", 0, "max_attempts must be at least 1, not 0"),
        ("lease", "30", "lease must be an int, not '30'"),
        ("lease", 30.0, "lease must be an int, not 30.0"),
        ("lease", None, "lease must be an int, not None"),
        ("lease", 2, "lease must be at least 3 seconds, not 2"),
        ("lease", 2**63, "lease must be at most 2**63-1, not 0x8000000000000000"),
        (
            "grace",
            "-1s",
            "grace must be a number of seconds, not '-1s': a duration cannot be negative",
        ),
        ("grace", math.nan, "grace must be at least 0 seconds, not nan"),
        ("on_poison", "ignore", "on_poison must be 'stop' or 'skip', not 'ignore'"),
        ("on_poison", None, "on_poison must be 'stop' or 'skip', not None"),
    ],
)
def test_option_errors_state_the_rule(store, option, value, message):
    """For an invalid option, `Consumer(...)` raises an error that states the rule and the given
    value.
    """
    with pytest.raises((TypeError, ValueError)) as caught:
        Consumer(store, "s", "c", in_thread, **{option: value})

    assert message == str(caught.value)
