"""Annotations and values, valid and not, for comparing two ways of converting them."""

import collections
import dataclasses
import enum
import math
import random
import typing
from collections import abc
from datetime import UTC, datetime, timedelta, timezone
from decimal import Decimal
from fractions import Fraction
from typing import Annotated, Any, Literal, NamedTuple, NewType, NotRequired, TypedDict
from uuid import UUID

import attrs
import pydantic
from cattrs import override

LONG = 8
"""More items than an error message names."""


class Text(str):
    """A subclass of a JSON type."""

    __slots__ = ()


class Items(list):
    """A subclass of a JSON container."""


class Level(enum.IntEnum):
    """Equals an integer."""

    ONE = 1


class Color(enum.Enum):
    """Does not equal its value."""

    RED = "a"


class Pair(NamedTuple):
    """Is stored as a list."""

    a: int
    b: str


class Renamed(TypedDict):
    """Its values are plain JSON, but are not stored as they are."""

    a: NotRequired[Annotated[int, override(rename="b")]]


@dataclasses.dataclass(eq=False)
class Lenient:
    """Equals anything, and changes when it is decoded."""

    a: int

    __hash__ = object.__hash__

    def __post_init__(self):
        self.a += 1

    def __eq__(self, _):
        return True


@attrs.frozen
class Row:
    """Has a collection."""

    a: tuple[int, ...]


@dataclasses.dataclass
class Node:
    """Refers to itself."""

    a: "dict[str, Node]"


class Line(pydantic.BaseModel):
    """Has an unset field."""

    a: int
    note: Any = None


class LongLine(Line):
    """Would lose a field if it were declared as its base."""

    more: int = 0


class Aliased(pydantic.BaseModel):
    """Can be read only in its second form."""

    a: int = pydantic.Field(0, serialization_alias="b")


class Doubling(pydantic.BaseModel):
    """Equals anything, and changes when it is decoded."""

    a: Annotated[int, pydantic.AfterValidator(lambda number: number * 2)]

    def __eq__(self, _):
        return True

    def __hash__(self):
        return 0


def nested(depth):
    """Return an integer in `depth` lists."""
    value = 1
    for _ in range(depth):
        value = [value]
    return value


def cycle():
    """Return a list that contains itself."""
    value = []
    value.append(value)
    return value


MOMENT = datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)
ITEMS = [
    *(None, True, 0, 1, 2**53 + 1, 2**64, -(10**400), 10**4300),
    *(1.0, -0.0, 1e-7, 1e22, math.nan, math.inf),
    *("", "a", "1", "é\0", "\ud800", Text("a"), Level.ONE, Color.RED, b"a"),
    *([], [1], Items([1]), (1,), {1}, {}, {"a": 1}, {1: 1}, {"\ud800": 1}, {Text("a"): 1}),
    *(collections.OrderedDict(a=1), cycle()),
    *(Decimal(1), Fraction(1), UUID(int=1), MOMENT),
    MOMENT.replace(tzinfo=timezone(timedelta(hours=1), "CET")),
    *(Pair(1, "a"), Lenient(1), Row((1,) * LONG), Row(("a",) * LONG), Node({"a": Node({})})),
    *(Line(a=1), Line(a=1, note=(1,)), Line(a=1, note=math.nan), Line.model_construct(a="a")),
    *(LongLine(a=1, more=1), Aliased(a=1), Doubling(a=0), Doubling(a=1)),
]
ITEM_TYPES = [
    *(Any, object, int, float, str, bool, int | None, float | None, float | str, Literal[1]),
    *(list, dict, list[int], dict[str, Any], NewType("Id", int), Annotated[int, "a"]),
    *(Level, Color, bytes, Decimal, Fraction, datetime, Pair, Renamed, Lenient, Row, Node),
    *(Line, Line | None, Aliased, Doubling),
]


def _by_name(items):
    return {str(index): item for index, item in enumerate(items)}


COMMON_SHAPES = [(lambda item: list[item], list), (lambda item: dict[str, item], _by_name)]
OTHER_SHAPES = [
    (lambda item: typing.List[item] | None, list),  # noqa: UP006 - it is another kind of object.
    (lambda item: list[item], tuple),
    (lambda item: list[list[item]], lambda items: [items] * LONG),
    (lambda item: abc.Sequence[item], list),
    (lambda item: tuple[item, ...], tuple),
    (lambda item: tuple[item, str], tuple),
    (lambda item: collections.deque[item], collections.deque),
    (lambda item: set[item], set),
    (lambda item: abc.Set[item], frozenset),
    (lambda item: abc.Mapping[str, item], _by_name),
    (lambda item: dict[int, item], _by_name),
    (lambda item: dict[int, item], lambda items: dict(enumerate(items))),
    (lambda item: dict[float | None, item], lambda items: dict(enumerate(items))),
    (lambda item: dict[str | None, item], _by_name),
    (lambda item: dict[Any, item], _by_name),
    (lambda item: collections.OrderedDict[str, item], _by_name),
    (lambda item: collections.defaultdict[str, item], _by_name),
    (lambda _: collections.Counter[str], _by_name),
]


def pairs(samples):
    """Yield each item with each type, alone and in containers, and then some mixed collections."""
    rng = random.Random(0)
    for kind in ITEM_TYPES:
        for item in ITEMS:
            yield kind, item
            for annotate, build in COMMON_SHAPES:
                yield annotate(kind), build([item] * LONG)
    for depth in (50, 51, 200, 450, 600):
        yield from ((kind, nested(depth)) for kind in (Any, list, list[list], list[int]))
    for _ in range(samples):
        annotate, build = rng.choice(COMMON_SHAPES + OTHER_SHAPES)
        kind, usual = rng.choice(_MATCHING)
        items = [usual] * rng.choice((0, 2, LONG, 2 * LONG))
        for _ in range(rng.choice((0, 0, 1, LONG))):
            items.insert(rng.randint(0, len(items)), rng.choice(ITEMS))
        try:
            yield annotate(kind), build(items)
        except TypeError:  # An item cannot be in a set.
            continue


_MATCHING = [
    *((int, 1), (float, 1), (float, 1.5), (str, "a"), (int | None, None), (Any, {"a": [1]})),
    *((Decimal, Decimal(1)), (Fraction, Fraction(1)), (Row, Row((1,))), (Line, Line(a=1))),
]
