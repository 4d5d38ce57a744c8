"""Typed payloads are stored without loss, or encoding raises."""

import datetime as dt
import enum
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, make_dataclass
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, Generic, Literal, NamedTuple, NewType, TypedDict, TypeVar
from uuid import UUID
from zoneinfo import ZoneInfo

import attrs
import pydantic
import pytest
import sqlmodel
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from alkstore_core import CodecError, encode_payload
from alkstore_core.payload import check_decodable, structure, to_json
from alkstore_core.worker import Consumer, Worker

T = TypeVar("T")
ID = UUID(int=7)
DAY = dt.date(2026, 1, 2)
WHEN = dt.datetime(2026, 1, 2, 3, 4, 5, tzinfo=dt.UTC)
PRICE = Decimal("19.90")

Colour = enum.Enum("Colour", {"RED": "red"})
Alert = enum.Enum("Alert", {"RED": "red"})
Level = enum.StrEnum("Level", {"LOW": "low"})
Refund = make_dataclass("Refund", [("order", int)])
Charge = make_dataclass("Charge", [("order", int)])
Partial = make_dataclass("Partial", [("cents", int)], bases=(Refund,))
Noted = make_dataclass("Noted", [("note", str, "")], bases=(Refund,))
Card = make_dataclass("Card", [("kind", Literal["card"]), ("amount", Decimal)])
Cash = make_dataclass("Cash", [("kind", Literal["cash"]), ("amount", Decimal)])
Item = pydantic.create_model("Item", id=(UUID, ID), price=(Decimal, PRICE))
Gift = pydantic.create_model("Gift", __base__=Item, until=(dt.date, DAY))


class _Pair(NamedTuple):
    id: UUID
    count: int


class _Row(TypedDict):
    price: Decimal


@dataclass
class _Box(Generic[T]):
    item: T


@dataclass
class _Tree:
    child: "_Tree | Refund | None" = None
    parent: "_Tree | None" = None


@dataclass
class _Total:
    net: int
    gross: int = field(init=False)
    lock: Any = field(init=False, default_factory=threading.Lock)

    def __post_init__(self):
        self.gross = self.net * 2


class _Undecorated(Refund):
    def __init__(self):
        super().__init__(1)
        self.cents = 5


class _Invoice(sqlmodel.SQLModel, table=True):
    id: UUID = sqlmodel.Field(primary_key=True)
    total: Decimal = sqlmodel.Field(max_digits=9, decimal_places=2)
    due: dt.date


def holder(annotation):
    """Make a dataclass with the one field `x`."""
    return make_dataclass("Holder", [("x", annotation)])


def model(annotation, default=..., **config):
    """Make a pydantic model with the one field `x`."""
    return pydantic.create_model("Model", __config__=config, x=(annotation, default))


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (UUID, ID),
        (Decimal, PRICE),
        (dt.date, DAY),
        (dt.date, WHEN),
        (dt.datetime, WHEN),
        (dt.time, dt.time(1, 2, 3, 4)),
        (dt.timedelta, dt.timedelta(seconds=-90.5)),
        (Colour, Colour.RED),
        (float, 2**53 + 1),
        (object, {"a": [1]}),
        (NewType("UserId", UUID), ID),
        (Annotated[Decimal, "EUR"], PRICE),
        (dict[UUID, list[Decimal]], {ID: [PRICE]}),
        (frozenset[UUID], frozenset({ID})),
        (Sequence[Decimal] | None, None),
        (_Pair, _Pair(ID, 1)),
        (_Row, {"price": PRICE}),
        (_Box[Decimal], _Box(PRICE)),
        (_Tree, _Tree(_Tree(Refund(1)), _Tree())),
        (UUID | int, ID),
        (UUID | Decimal | None, PRICE),
        (Decimal | str, "1.5"),
        (dt.datetime | dt.date, DAY),
        (dt.date | dt.datetime, WHEN),
        (bytes | int, b"ab"),
        (Level | int, Level.LOW),
        (Colour | Literal["all"], "all"),
        (_Row | int, {"price": PRICE}),
        (list[UUID] | UUID, [ID]),
        (list[int] | list[Decimal], [PRICE]),
        (list[Refund] | list[Item], [Item()]),
        (Refund | Partial, Partial(1, 5)),
        (Refund | Noted, Noted(1, "late")),
        (Noted | Refund, Refund(1)),
        (Card | Cash, Cash("cash", PRICE)),
        (list[Item], [Item()]),
        (Item | Gift, Gift()),
        (Gift | Item | Refund, Item()),
        (pydantic.RootModel[list[UUID]], pydantic.RootModel[list[UUID]]([ID])),
    ],
)
def test_typed_values_round_trip(annotation, value):
    """A value of each supported type, such as `UUID`, `Decimal` or a union, is encoded as JSON and
    decoded with its annotation. It comes back with the same value and type, both as a dataclass
    field and on its own through `to_json` and `structure`.
    """
    check_decodable(annotation)
    kind = holder(annotation)
    check_decodable(kind)
    assert repr(structure(encode_payload(kind(value)), kind).x) == repr(value)
    stored = encode_payload(to_json(value, annotation))
    assert repr(structure(stored, annotation)) == repr(value)


@pytest.mark.parametrize(
    ("annotation", "value", "stored"),
    [
        (UUID, ID, "00000000-0000-0000-0000-000000000007"),
        (Decimal, PRICE, "19.90"),
        (dt.timedelta, dt.timedelta(days=1, seconds=1.5), "P1DT1.5S"),
        (bytes, b"ab", "VPX"),
        (dict, {"at": WHEN}, {"at": "2026-01-02T03:04:05+00:00"}),
        (dt.date | str, DAY, "2026-01-02"),
        (Any, [Colour.RED, (1,), {2}, Path("a")], ["red", [1], [2], "a"]),
        (Any, Partial(1, 5), {"order": 1, "cents": 5}),
        (Any, _Box({"a": [b"ab"]}), {"item": {"a": ["VPX"]}}),
        (int, None, None),
        (UUID, "text", "text"),
        (list[int], (1, 2), [1, 2]),
        (_Total, _Total(2), {"net": 2}),
    ],
)
def test_the_stored_format_is_stable(annotation, value, stored):
    """Values such as a UUID, `Decimal` or `timedelta` in a payload each have a fixed JSON form,
    such as "19.90" for a `Decimal`. Encoding produces exactly that form, which other releases and
    other languages rely on.
    """
    assert encode_payload(holder(annotation)(value)) == encode_payload({"x": stored})


@pytest.mark.parametrize(
    ("annotation", "value", "message"),
    [
        (Refund, Partial(1, 5), "Partial is declared as Refund"),
        (dict[str, list[Refund | None]], {"a": [Partial(1, 5)]}, "Partial is declared as Refund"),
        (Refund | int, Partial(1, 5), "Partial is declared as Refund"),
        (_Tree, _Tree(parent=make_dataclass("Leaf", [], bases=(_Tree,))()), "Leaf is declared"),
        (Item, Gift(), "Gift is declared as Item"),
        (Any, _Undecorated(), "cents is not a field"),
        (dict, {"file": b"ab"}, r"bytes, found at \$.x.file"),
        (Any, [(b"ab",)], "bytes"),
        (dict, {b"ab": 1}, "key of type bytes"),
        (bytes | str, b"ab", "ambiguous"),
        (Decimal | str, PRICE, "ambiguous"),
        (Refund | Charge, Charge(1), "ambiguous"),
        (list[str], "abc", "str is declared"),
        (list[str], {"a": 1}, "dict is declared"),
        (tuple[int, int], (1, 2, 3), "items would be lost"),
        (dict, {DAY: 1, "2026-01-02": 2}, "items would be lost"),
        (bytes, None, "NoneType is declared"),
        (Path, None, "NoneType is declared"),
        (Colour, Alert.RED, "Alert is declared"),
        (dt.datetime, DAY, "date is declared"),
        (dt.time, dt.time(9, tzinfo=ZoneInfo("Europe/Paris")), "no fixed offset"),
        (Any, model(Item)(x=Gift()), r"Gift at \$.x would be decoded as Item"),
        (Any, model(pydantic.SecretStr)(x="s3cret"), "SecretStr"),
        (Any, model(int, pydantic.Field(0, exclude=True))(x=1), "different value"),
        (Any, model(dict)(x={"file": b"ab"}), "bytes"),
        (Any, model(float | None)(x=float("inf")), "float"),
    ],
)
def test_a_lossy_value_is_rejected(annotation, value, message):
    """Encoding a payload raises `CodecError` if a field would lose data or change its type when
    decoded. An example is a subclass instance in a field that is declared as the base class.
    """
    with pytest.raises(CodecError, match=message):
        encode_payload(holder(annotation)(value))


def test_a_changed_field_without_init_is_rejected():
    """A dataclass has an `init=False` field, which is not stored but is computed again on decoding.
    If that field was changed after construction, encoding the instance raises `CodecError`, since
    the change would be lost.
    """
    total = _Total(2)
    total.gross = 5
    with pytest.raises(CodecError, match="gross has init=False"):
        encode_payload(total)


@pytest.mark.parametrize(
    ("annotation", "value"), [(int, "1"), (Decimal, 1.5), (dict, {"at": WHEN}), (Any, Refund(1))]
)
def test_a_value_must_match_its_annotation(annotation, value):
    """`to_json(value, annotation)` raises `CodecError` if decoding with that annotation would not
    give the value back, as for the string "1" declared as `int`.
    """
    with pytest.raises(CodecError):
        to_json(value, annotation)


LEAVES = {
    int: st.integers(),
    str: st.text(max_size=4),
    bytes: st.binary(max_size=4),
    UUID: st.uuids(),
    Decimal: st.decimals(allow_nan=False),
    dt.timedelta: st.timedeltas(),
    dt.time: st.times(),
    Refund: st.builds(Refund),
    Charge: st.builds(Charge),
    Partial: st.builds(Partial),
    Item: st.builds(Item, id=st.uuids()),
    Gift: st.builds(Gift, until=st.dates()),
}


def _containers(inner):
    return st.one_of(
        inner.map(lambda t: (list[t[0]], st.lists(t[1], max_size=2))),
        inner.map(lambda t: (dict[str, t[0]], st.dictionaries(LEAVES[str], t[1], max_size=2))),
        inner.map(lambda t: (t[0] | None, st.none() | t[1])),
        inner.map(lambda t: (kind := holder(t[0]), t[1].map(kind))),
    )


def _unions(inner):
    either = st.builds(lambda a, b: (a[0] | b[0], a[1] | b[1]), inner, inner)
    return _containers(inner) | either


TYPED = st.sampled_from([*LEAVES.items()])
LOSSY = st.sampled_from([(Refund, LEAVES[Partial]), (Item, LEAVES[Gift]), (Any, LEAVES[bytes])])


@pytest.mark.slow
@seed(1)
@settings(max_examples=100, deadline=None)
@given(st.recursive(TYPED, _containers, max_leaves=4), st.data())
def test_every_well_typed_value_round_trips(typed, data):
    """Payloads are generated with a field of a random supported type, including nested containers,
    and a value that matches that type. Each payload is encoded without an error and decodes to an
    equal value.
    """
    value = holder(typed[0])(data.draw(typed[1]))
    assert structure(encode_payload(value), type(value)) == value


@pytest.mark.slow
@seed(1)
@settings(max_examples=200, deadline=None)
@given(st.recursive(TYPED | LOSSY, _unions, max_leaves=4), st.data())
def test_a_payload_that_encodes_without_an_error_loses_no_data(typed, data):
    """Payloads are generated with random field types, including unions and subclasses that JSON
    cannot always preserve. Every payload that encodes without a `CodecError` is decoded without
    losing data.
    """
    value = holder(typed[0])(data.draw(typed[1]))
    try:
        stored = encode_payload(value)
    except CodecError:
        return
    decoded = structure(stored, type(value))
    assert decoded == value or encode_payload(decoded) == stored == encode_payload({"x": value.x})


@pytest.mark.parametrize(
    "value",
    [
        model(UUID, pydantic.Field(alias="userId"))(userId=ID),
        model(int, pydantic.Field(0, serialization_alias="out"))(x=1),
        model(int, pydantic.Field(validation_alias="given"))(given=1),
        model(tuple[dt.datetime, Colour], strict=True)(x=(WHEN, Colour.RED)),
        model(int, extra="allow")(x=1, more=2),
        model(pydantic.Json[list[int]])(x="[1]"),
    ],
)
def test_pydantic_model_configuration_is_honoured(value):
    """A Pydantic model uses a feature such as aliases, strict mode, extra fields or a `Json` field.
    Encoding an instance as a payload and decoding it gives an equal instance.
    """
    assert structure(encode_payload(value), type(value)) == value


def test_an_invalid_union_member_is_not_decoded_as_another():
    """`Gift` is a subclass of `Item` with one more field. When JSON with an invalid value in that
    field is decoded as `Item | Gift`, the result is a `CodecError` and not an `Item`. The error
    names the field but does not quote its value.
    """
    with pytest.raises(CodecError, match=r"Gift\.until") as caught:
        structure(b'{"price":"1","until":"s3cret"}', Item | Gift)
    assert "s3cret" not in str(caught.value)
    assert caught.value.__context__ is None


def test_sqlmodel_rows_round_trip():
    """A SQLModel row is committed, which makes its session expire the row's attributes. Encoding
    the row as a payload reloads them, and decoding gives the same values. If the session has been
    closed, encoding an expired row raises `CodecError`.
    """
    fields = {"id": ID, "total": PRICE, "due": DAY}
    engine = sqlmodel.create_engine("sqlite://")
    _Invoice.__table__.create(engine)
    with sqlmodel.Session(engine) as session:
        session.add(row := _Invoice(**fields))
        session.commit()
        assert structure(encode_payload(row), _Invoice).model_dump() == fields
        outer = model(list[_Invoice])(x=[row])
        session.expire_all()
        assert structure(encode_payload(outer), type(outer)).x[0].model_dump() == fields
        session.expire_all()
    engine.dispose()
    with pytest.raises(CodecError, match="refresh the row"):
        encode_payload(row)


def test_attrs_converters_get_a_value_they_accept():
    """A payload is decoded into an attrs class. One field has `converter=UUID`, which needs the raw
    JSON string. A `Decimal` field has `converter=abs`, which needs the string turned into a
    `Decimal` first. Both fields get the right value.
    """

    @attrs.define
    class Payment:
        id: UUID = attrs.field(converter=UUID)
        fee: Decimal = attrs.field(converter=Decimal)
        net: Decimal = attrs.field(converter=abs)

    stored = encode_payload({"id": str(ID), "fee": 2, "net": "-1.5"})
    assert attrs.astuple(structure(stored, Payment)) == (ID, Decimal(2), Decimal("1.5"))


@pytest.mark.parametrize(
    "annotation",
    [
        complex,
        threading.Thread | None,
        list[Callable[[], int]],
        holder(set[complex]),
        holder("Missing"),
        model("Missing"),
        int | complex,
    ],
)
async def test_a_handler_with_an_undecodable_payload_type_is_rejected(store, annotation):
    """A handler's payload parameter is annotated with a type that cannot be decoded from JSON, such
    as `complex`. Creating a `Worker` or a `Consumer` with that handler raises `TypeError`.
    """

    async def handle(payload: annotation):
        pass

    with pytest.raises(TypeError, match="handler handle: cannot decode"):
        Worker(store, "work", handle)
    with pytest.raises(TypeError, match="handler handle: cannot decode"):
        Consumer(store, "log", "reader", handle)
