"""Encoding and decoding of payloads: a value round-trips unchanged, or encoding raises."""

import collections
import dataclasses
import datetime as dt
import decimal
import enum
import sys
import threading
import typing

import attrs
import pytest
from hypothesis import given
from hypothesis import strategies as st

from alkstore_core.errors import CodecError
from alkstore_core.payload import decode_payload, encode_payload, structure


class Colour(enum.Enum):
    """An enum that equals no JSON value."""

    RED = "red"


class Level(enum.StrEnum):
    """An enum of strings."""

    LOW = "low"


class Size(enum.IntEnum):
    """An enum of ints."""

    BIG = 3


@attrs.frozen
class Line:
    """An attrs class."""

    sku: str
    count: int = 1
    tags: tuple[str, ...] = ()


@dataclasses.dataclass
class Order:
    """A data class with every kind of field."""

    lines: list[Line]
    colour: Colour
    level: Level
    placed: dt.datetime
    pair: tuple[int, str] = (1, "a")
    seen: set[int] = dataclasses.field(default_factory=set)
    by_sku: dict[str, Line] = dataclasses.field(default_factory=dict)
    note: str | None = None
    ratio: float = 0.5
    parent: "Order | None" = None


@attrs.define
class Node:
    """An attrs class with a field of type `Any`."""

    child: typing.Any = None


ORDER = Order(
    lines=[Line("a", 2, ("x", "y")), Line("b")],
    colour=Colour.RED,
    level=Level.LOW,
    placed=dt.datetime(2026, 1, 2, 3, 4, 5, tzinfo=dt.UTC),
    seen={7},
    by_sku={"a": Line("a")},
    parent=Order([], Colour.RED, Level.LOW, dt.datetime(2026, 1, 1, tzinfo=dt.UTC)),
)


class Point(typing.NamedTuple):
    """A tuple with names."""

    x: int


def nested(levels):
    """Return lists nested this many levels deep."""
    value = []
    for _ in range(levels - 1):
        value = [value]
    return value


@pytest.mark.parametrize(
    ("value", "data"),
    [
        (None, b"null"),
        (True, b"true"),
        (0, b"0"),
        ("", b'""'),
        ([], b"[]"),
        ({}, b"{}"),
        ({"b": 1, "a": [1, 2.5, None]}, b'{"b":1,"a":[1,2.5,null]}'),
        ("é🐙", b'"\xc3\xa9\xf0\x9f\x90\x99"'),
        ({"é": "/"}, b'{"\xc3\xa9":"/"}'),
        ('\0\n"\\', rb'"\u0000\n\"\\"'),
        (-0.0, b"-0.0"),
        (1e308, b"1e+308"),
        (1.0, b"1.0"),
        (2**70, b"1180591620717411303424"),
    ],
)
def test_payloads_are_encoded_as_compact_utf8_json(value, data):
    """A payload is encoded without spaces, with its key order kept and non-ASCII text unescaped,
    and decodes to the same value.
    """
    assert encode_payload(value) == data
    assert repr(decode_payload(data)) == repr(value)


JSON = st.recursive(
    st.none()
    | st.booleans()
    | st.integers()
    | st.floats(allow_nan=False, allow_infinity=False)
    | st.text(),
    lambda inner: st.lists(inner, max_size=5) | st.dictionaries(st.text(), inner, max_size=5),
    max_leaves=20,
)


@pytest.mark.slow
@given(JSON)
def test_every_json_value_round_trips(value):
    """Any JSON value is decoded with the same types and key order as it was encoded with."""
    assert repr(decode_payload(encode_payload(value))) == repr(value)


@pytest.mark.parametrize(
    ("value", "message"),
    [
        (float("nan"), "a float that is not finite, found at $ in"),
        ({"a": [1, float("-inf")]}, "a float that is not finite, found at $.a[1] in"),
        ("a\ud800", "a lone surrogate, found at $ in"),
        ({"\udfff": 1}, r"a lone surrogate, found at $['\udfff'] in"),
        ({1: "a"}, "a key of type int, found at $ in"),
        ({"a": {None: 1}}, "a key of type NoneType, found at $.a in"),
        ({True: 1}, "a key of type bool, found at $ in"),
        ((1, 2), "a value of type tuple, found at $ in"),
        ({"items": [0, 0, 0, {"price": (1,)}]}, "type tuple, found at $.items[3].price in"),
        (b"raw", "a value of type bytes, found at $ in"),
        (bytearray(), "a value of type bytearray, found at $ in"),
        ({1}, "a value of type set, found at $ in"),
        (frozenset(), "a value of type frozenset, found at $ in"),
        (decimal.Decimal(1), "a value of type Decimal, found at $ in"),
        (1j, "a value of type complex, found at $ in"),
        ({"when": dt.date(2026, 1, 1)}, "a value of type date, found at $.when in"),
        (Colour.RED, "a value of type Colour, found at $ in"),
        (Point(1), "a value of type Point, found at $ in"),
        (Line, "a value of type type, found at $ in"),
        (object(), "a value of type object, found at $ in"),
        (range(3), "a value of type range, found at $ in"),
        ({"a b": {"c": {1}}}, "a value of type set, found at $['a b'].c in"),
        ([{"n": 10**4300}], "an integer of more than 4300 digits, found at $[0].n in"),
        (-(10**4300), "an integer of more than 4300 digits, found at $ in"),
    ],
    ids=range(24),
)
def test_a_value_that_json_would_change_is_rejected(value, message):
    """Encoding a payload that contains a value which JSON cannot preserve, such as a tuple or NaN,
    raises a `CodecError` that says what the value is and where it is in the payload.
    """
    with pytest.raises(CodecError) as caught:
        encode_payload(value)
    assert message in str(caught.value)


@pytest.mark.parametrize(
    ("value", "data"),
    [
        (Level.LOW, b'"low"'),
        ({Level.LOW: Size.BIG}, b'{"low":3}'),
        (collections.OrderedDict(b=1, a=2), b'{"b":1,"a":2}'),
        (collections.defaultdict(list, a=[1]), b'{"a":[1]}'),
        (collections.Counter("aab"), b'{"a":2,"b":1}'),
        ([collections.OrderedDict(line=Line("s"))], b'[{"line":{"sku":"s","count":1,"tags":[]}}]'),
    ],
)
def test_enum_members_and_dict_subclasses_are_encoded_as_plain_values(value, data):
    """`StrEnum` and `IntEnum` members and dict subclasses are encoded as the plain string, integer
    or dict.
    """
    assert encode_payload(value) == data


def test_a_subclass_that_does_not_equal_its_plain_value_is_rejected():
    """A payload contains an instance of a `str` subclass whose `__eq__` makes it unequal to a plain
    string with the same text. Encoding raises `CodecError`, because the decoded payload would not
    equal the original.
    """

    class Secretive(str):
        __slots__ = ()
        __hash__ = str.__hash__

        def __eq__(self, other):
            return self is other

    with pytest.raises(CodecError, match="a Secretive that does not equal its plain value"):
        encode_payload([Secretive("x")])


def test_typed_objects_round_trip():
    """A payload of nested attrs and dataclass instances is encoded as JSON. Decoding that JSON into
    the payload's class with `structure` gives an object equal to the original.
    """
    assert structure(encode_payload(ORDER), Order) == ORDER


def test_typed_objects_can_be_nested_in_dicts_and_lists():
    """An attrs instance inside a plain dict or list is encoded as a JSON object in that
    position.
    """
    data = encode_payload({"lines": [Line("a", 2, ("x",))], "n": 1})
    assert data == b'{"lines":[{"sku":"a","count":2,"tags":["x"]}],"n":1}'


def test_an_unencodable_field_of_a_typed_object_is_rejected():
    """A payload contains an attrs instance with a `Decimal` in a field of type `Any`. Encoding
    raises a `CodecError` that gives the field's location, `$.a[0].child`.
    """
    with pytest.raises(CodecError, match=r"type Decimal, found at \$\.a\[0\]\.child in"):
        encode_payload({"a": [Node(decimal.Decimal(1))]})


def test_500_levels_of_nesting_round_trip():
    """Lists nested 500 levels deep, the documented limit, are encoded and decoded unchanged."""
    assert decode_payload(encode_payload(nested(500))) == nested(500)


@pytest.mark.parametrize("levels", [501, 2000, 200_000])
def test_nesting_beyond_500_levels_is_rejected(levels):
    """Encoding lists nested more than 500 levels deep raises `CodecError`, however deep
    they are.
    """
    with pytest.raises(CodecError):
        encode_payload(nested(levels))


def test_deeply_nested_typed_objects_are_rejected():
    """A payload is a chain of 5,000 nested attrs instances, far beyond the limit of 500 levels.
    Encoding it raises `CodecError`.
    """
    node = Node()
    for _ in range(5000):
        node = Node(node)
    with pytest.raises(CodecError):
        encode_payload(node)


def test_cycles_are_refused():
    """Encoding a payload raises `CodecError` if a list, dict or object in the payload contains
    itself.
    """
    array = [1]
    array += [array, array]
    table = {"a": {"b": []}}
    table["a"]["b"].append(table)
    node = Node()
    node.child = node
    for value in (array, table, node, [node]):
        with pytest.raises(CodecError):
            encode_payload(value)


def test_a_repeated_list_is_not_mistaken_for_a_cycle():
    """A payload that contains the same list several times is encoded with a copy at
    each position.
    """
    shared = [1]
    assert encode_payload([shared, {"a": shared}, shared]) == b'[[1],{"a":[1]},[1]]'


@pytest.fixture
def digits_limit():
    """Lets a test set the interpreter's limit on digits."""
    before = sys.get_int_max_str_digits()
    yield sys.set_int_max_str_digits
    sys.set_int_max_str_digits(before)


@pytest.mark.parametrize("limit", [4300, 640, 0, 100_000])
def test_integers_are_limited_to_4300_digits(digits_limit, limit):
    """Integers of 4,300 digits round-trip and longer ones raise `CodecError`, whatever Python's own
    digit limit is set to.
    """
    digits_limit(limit)
    value = {"é": [10**4300 - 1, {"b": -(10**4300) + 1}], "a": [1.5, "x", None, True]}
    assert decode_payload(encode_payload(value)) == value
    with pytest.raises(CodecError):
        encode_payload({"a": [10**4300]})
    with pytest.raises(CodecError, match="more than 4300 digits"):
        decode_payload(b"[1" + b"0" * 4300 + b"]")


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"\xff",
        b'"\xed\xa0\x80"',
        b"NaN",
        b"[Infinity]",
        b'{"a":-Infinity}',
        b"{'a':1}",
        b"1 2",
        b"\xef\xbb\xbf1",
        b"[1,]",
        b'"\0"',
        b"[" * 200_000,
    ],
    ids=range(12),
)
def test_invalid_json_does_not_decode(data):
    """Decoding stored bytes that are not valid JSON raises `CodecError`."""
    with pytest.raises(CodecError):
        decode_payload(data)


@pytest.mark.parametrize(
    ("data", "target"),
    [
        (b"1", str),
        (b'"1"', int),
        (b"1.0", int),
        (b"true", int),
        (b"1", bool),
        (b'"1.5"', float),
        (b"true", float),
        (b"0", type(None)),
        (b'"abc"', list[str]),
        (b'"abc"', tuple[str, ...]),
        (b'"ab"', tuple[str, str]),
        (b'"abc"', set[str]),
        (b'{"a":1}', list[str]),
        (b"[]", dict[str, int]),
        (b'[["a",1]]', dict),
        (b"[]", Line),
        (b"{}", Line),
        (b'"sku"', Line),
        (b'{"sku":1}', Line),
        (b'{"sku":"a","tags":"xy"}', Line),
        (b'[{"sku":"a"},{"sku":null}]', list[Line]),
        (b'{"a":{"b":["1"]}}', dict[str, dict[str, list[int]]]),
        (b'"blue"', Colour),
        (b'"blue"', Level),
        (b'"x"', int | None),
        (b"1", decimal.Decimal),
        (b"not json", int),
    ],
)
def test_a_payload_of_the_wrong_type_is_rejected(data, target):
    """`structure` decodes JSON into a given Python type. If the JSON does not match that type, such
    as the string "1" for `int`, it raises `CodecError` instead of converting the value.
    """
    with pytest.raises(CodecError):
        structure(data, target)


@pytest.mark.parametrize(
    ("data", "target", "value"),
    [
        (b'{"a":[1]}', typing.Any, {"a": [1]}),
        (b'{"a":1}', dict, {"a": 1}),
        (b"[1]", list, [1]),
        (b"1", float, 1.0),
        (b"null", int | None, None),
        (b'"low"', Level, Level.LOW),
        (b"3", Size, Size.BIG),
        (b'{"sku":"a","new_field":1}', Line, Line("a")),
        (b'[{"sku":"a"}]', list[Line], [Line("a")]),
        (b"[1,2]", tuple[int, ...], (1, 2)),
    ],
)
def test_a_matching_payload_is_built_as_the_target_type(data, target, value):
    """`structure` decodes JSON into a given Python type. If the JSON matches, the result is a value
    of exactly that type. When the type is a class, JSON keys that the class does not declare are
    ignored.
    """
    built = structure(data, target)
    assert built == value
    assert type(built) is type(value)


def test_a_type_error_gives_the_path_of_each_mismatch():
    """A JSON list is decoded into typed objects, and one item has two faults: a required field is
    missing, and an `int` field holds a string. A single `CodecError` reports both faults, each with
    the field's path and expected type.
    """
    with pytest.raises(CodecError) as caught:
        structure(b'[{"sku":"a"},{"count":"7"}]', list[Line])
    assert str(caught.value).endswith(
        "missing, expected str @ $[1].sku; a str, not an int @ $[1].count"
    )


@pytest.mark.parametrize(
    ("data", "target", "told"),
    [
        (b'"7"', int, "the payload is a str, not an int"),
        (b"true", int, "the payload is a bool, not an int"),
        (b"null", str, "the payload is None, not a str"),
        (b"1", type(None), "the payload is an int, not None"),
        (b"[]", Line, "the payload is a list, not a Line"),
        (b"3", list[Line], "the payload is an int, not a list[test_payload.Line]"),
        (b"1", Level, "the payload is an int, not a Level"),
    ],
)
def test_a_type_error_names_the_actual_and_expected_type(data, target, told):
    """When a payload is decoded as a type that it does not have, the `CodecError` names both types.
    An example is "the payload is a str, not an int".
    """
    with pytest.raises(CodecError) as caught:
        structure(data, target)
    assert told == str(caught.value)


@pytest.mark.parametrize(
    "attempt",
    [
        lambda: encode_payload({"token": ["s3cret", {1}]}),
        lambda: encode_payload(["s3cret\ud800"]),
        lambda: decode_payload(b'{"token":"s3cret"'),
        lambda: decode_payload(b'"s3cret\xff"'),
        lambda: structure(b'{"sku":"a","count":"s3cret"}', Line),
        lambda: structure(b'"s3cret"', Colour),
        lambda: structure(b'"s3cret"', dt.datetime),
    ],
    ids=range(7),
)
def test_no_error_quotes_the_payload(attempt):
    """Encoding or decoding a payload that contains a secret fails with `CodecError`. The error's
    message does not contain the secret, and its traceback shows no chained exception that could
    reveal it.
    """
    with pytest.raises(CodecError) as caught:
        attempt()
    assert "s3cret" not in str(caught.value)
    assert caught.value.__cause__ is None
    assert caught.value.__context__ is None or caught.value.__suppress_context__


def test_threads_that_first_use_a_type_together_all_validate_it():
    """Four threads at once decode a payload into classes that have never been used for decoding
    before. The payload has a string where each class expects a list. Every call raises
    `CodecError`, so no thread skips the type check.
    """
    targets = [attrs.make_class(f"New{n}", {"a": attrs.field(type=list[str])}) for n in range(50)]
    silent = []

    def attempt():
        for target in targets:
            try:
                silent.append(structure(b'{"a":"text"}', target))
            except CodecError:
                continue

    threads = [threading.Thread(target=attempt) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert silent == []
