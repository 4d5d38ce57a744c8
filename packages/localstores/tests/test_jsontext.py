"""Canonical JSON: every implementation of the file format stores a value as the same text."""

import json
import math
import re
from decimal import Decimal

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from alkstore_localstores import LocalStoreError
from alkstore_localstores._queue.jsontext import DEPTH_LIMIT, dumps, loads, parse, rewrite
from alkstore_localstores._storage.driver_lookup import find
from alkstore_localstores.owner._state import check_resource

texts = st.text(st.characters(exclude_categories=["Cs"]))
floats = st.floats(allow_nan=False, allow_infinity=False)
scalars = st.none() | st.booleans() | st.integers() | floats | texts
values = st.recursive(scalars, lambda inner: st.lists(inner) | st.dictionaries(texts, inner))

NUMBER = re.compile(r"(-?)(\d)(?:\.(\d+))?e([+-])(\d+)")


def number(found):
    """Rewrite a matched number that has an exponent in the format's notation."""
    sign, first, rest, direction, exponent = found.groups()
    if direction == "-" and int(exponent) == 5:
        return f"{sign}0.0000{first}{rest or ''}"
    point = "" if rest is None else f".{rest}"
    return f"{sign}{first}{point}e{direction}{int(exponent)}"


def rewritten(value):
    """Return a value's canonical text, computed independently from `json.dumps`."""
    if isinstance(value, bool) or value is None or isinstance(value, str):
        return json.dumps(value, ensure_ascii=False)
    if isinstance(value, int) and -(2**63) <= value <= 2**64 - 1:
        return str(value)
    if isinstance(value, (int, float)):
        return NUMBER.sub(number, json.dumps(float(value)))
    if isinstance(value, list):
        return f"[{','.join(map(rewritten, value))}]"
    members = (f"{rewritten(key)}:{rewritten(value[key])}" for key in sorted(value))
    return f"{{{','.join(members)}}}"


@pytest.mark.slow
@given(values)
@example([0.00001, 1e-6, -1.5e-7, 1e16, 1e-4, -1e-5, 1.25e-5, 5e-324, 1.7976931348623157e308])
@example([2**63, 2**64 - 1, 2**64, -(2**63), -(2**63) - 1, 10**300])
@example({"\U0001f600": 1, "\uffff": 2, "z": 3, "Z": 4, "": 5, "\x00": 6, "\x7f\u2028/": 7})
def test_dumps_writes_canonical_json(value):
    """For any JSON value, `dumps` writes the same canonical text as a reference implementation:
    compact, with sorted keys and with non-ASCII characters unescaped.
    """
    assert rewritten(value) == dumps(value)


@pytest.mark.slow
@given(values)
@example([0.00001, 1e-6, "e-", {"b": -0.0, "a": 2**64}])
@example({"b": [[[]]], "a": "\x00\u2028"})
def test_rewrite_agrees_with_dumps(value):
    """`rewrite` is a faster `dumps` for values that were just parsed from JSON. For any such value,
    both return the same text.
    """
    parsed = parse(json.dumps(value))
    assert dumps(parsed) == rewrite(parsed)


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (0.00001, "0.00001"),
        (-0.0000125, "-0.0000125"),
        (1e-6, "1e-6"),
        (-1.5e-7, "-1.5e-7"),
        (1e-10, "1e-10"),
        (1e-100, "1e-100"),
        (0.0001, "0.0001"),
        (1e15, "1000000000000000.0"),
        (1e16, "1e+16"),
        (-0.0, "-0.0"),
        (2**64 - 1, "18446744073709551615"),
        (2**64, "1.8446744073709552e+19"),
        (-(2**63), "-9223372036854775808"),
        (-(2**63) - 1, "-9.223372036854776e+18"),
        ({"b": 1, "a": [True, None]}, '{"a":[true,null],"b":1}'),
        (
            '\x00\x1f\x7f"\\/\b\f\n\r\té\u2028😀',
            '"\\u0000\\u001f\x7f\\"\\\\/\\b\\f\\n\\r\\té\u2028😀"',
        ),
        ([], "[]"),
        ({}, "{}"),
        ((1, (2,)), "[1,[2]]"),
    ],
)
def test_dumps_writes_the_expected_text_for_edge_cases(value, text):
    """`dumps` is given edge cases such as very small floats, integers beyond 64 bits and control
    characters. For each, it returns exactly the JSON text that the test lists.
    """
    assert text == dumps(value)


@pytest.mark.slow
@given(values)
def test_values_round_trip(value):
    """`loads(dumps(value))` equals the value, except that integers beyond 64 bits become floats."""

    def kept(value):
        if isinstance(value, list):
            return [kept(item) for item in value]
        if isinstance(value, dict):
            return {key: kept(item) for key, item in value.items()}
        beyond = type(value) is int and not -(2**63) <= value <= 2**64 - 1
        return float(value) if beyond else value

    assert repr(sorted_keys(kept(value))) == repr(loads(dumps(value)))


def sorted_keys(value):
    """Return a value with the keys of all its dicts sorted."""
    if isinstance(value, list):
        return [sorted_keys(item) for item in value]
    if isinstance(value, dict):
        return {key: sorted_keys(value[key]) for key in sorted(value)}
    return value


@pytest.mark.parametrize(
    "value",
    [
        math.nan,
        [math.inf],
        {"x": -math.inf},
        10**400,
        {1: "x"},
        {None: "x"},
        {"a": 1, 2: 3},
        b"bytes",
        Decimal(1),
        {1, 2},
        "\ud800",
        {"\udfff": 1},
        object(),
    ],
)
def test_dumps_rejects_values_that_json_cannot_hold(value):
    """`dumps` is given a value that JSON cannot represent, such as NaN, bytes, a set or a dict with
    a non-string key. It raises INVALID_INPUT.
    """
    with pytest.raises(LocalStoreError) as caught:
        dumps(value)
    assert "INVALID_INPUT" == caught.value.code


def nested(depth):
    """Return `depth` nested lists."""
    value = 0
    for _ in range(depth):
        value = [value]
    return value


def test_writing_rejects_excessive_nesting():
    """`dumps` and `rewrite` accept nesting up to `DEPTH_LIMIT`, and raise beyond it."""
    assert "[" * DEPTH_LIMIT in dumps(nested(DEPTH_LIMIT))
    assert dumps(nested(DEPTH_LIMIT)) == rewrite(nested(DEPTH_LIMIT))
    for write in (dumps, rewrite):
        for depth in (DEPTH_LIMIT + 1, 100_000):
            with pytest.raises(LocalStoreError, match="nested"):
                write(nested(depth))


def test_a_circular_value_is_rejected():
    """`dumps` raises `LocalStoreError` for a dict that contains itself."""
    value = {}
    value["again"] = value
    with pytest.raises(LocalStoreError, match="nested"):
        dumps(value)


@pytest.mark.parametrize(
    "text",
    [
        "",
        "{",
        "NaN",
        "[Infinity]",
        "-Infinity",
        "1e999",
        '"\\ud800"',
        '{"\\udc00":1}',
        "[" * 100_000,
        "'x'",
    ],
)
def test_loads_rejects_invalid_json(text):
    """`loads` raises `ValueError` for malformed JSON, non-finite numbers and lone surrogates."""
    with pytest.raises(ValueError):  # noqa: PT011 - the words are the json module's
        loads(text)


def test_negative_zero_is_read_as_a_float():
    """`loads("-0")` returns the float -0.0, so that the sign is kept."""
    assert "-0.0" == repr(loads("-0"))


def test_large_integers_read_as_floats():
    """`loads` reads an integer beyond 64 bits as a float, and raises if no float can hold it."""
    assert [1.8446744073709552e19, 2**64 - 1] == loads(
        "[18446744073709551616,18446744073709551615]"
    )
    with pytest.raises(ValueError, match="range"):
        loads("9" * 400)


def test_loads_rejects_excessive_nesting():
    """`loads` raises for nesting beyond `DEPTH_LIMIT`. Brackets inside strings do not count."""
    assert nested(DEPTH_LIMIT) == loads("[" * DEPTH_LIMIT + "0" + "]" * DEPTH_LIMIT)
    empty = "[" * DEPTH_LIMIT + "]" * DEPTH_LIMIT
    assert empty == dumps(loads(empty))
    wide = "[" + ",".join(["{}"] * 1000) + "]"
    assert wide == dumps(loads(wide))
    assert "[" * 1000 == loads(f'"{"[" * 1000}"')
    for inner in ("0", ""):
        with pytest.raises(ValueError, match="nested"):
            loads("[" * (DEPTH_LIMIT + 1) + inner + "]" * (DEPTH_LIMIT + 1))


@pytest.mark.parametrize(
    "call",
    [
        lambda huge: dumps({huge: 1}),
        check_resource,
        find,
    ],
    ids=["key", "resource", "driver"],
)
def test_an_unprintable_integer_raises_invalid_input(call):
    """The integer 10**5000, which Python refuses to convert to text, is passed as a JSON key, a
    queue name or a driver name. Each call raises INVALID_INPUT, with a message that calls the value
    "too large to be shown".
    """
    with pytest.raises(LocalStoreError, match="too large to be shown") as caught:
        call(10**5000)
    assert caught.value.code == "INVALID_INPUT"
