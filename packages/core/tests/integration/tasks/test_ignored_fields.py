"""A job warns of the stored fields that its classes lack."""

# ruff: noqa: D101 - the names of these small classes describe them.

import re
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, make_dataclass
from typing import Annotated, Any, Generic, Literal, NamedTuple, NewType, TypeVar

import attrs
import pydantic
import pytest
from cattrs import override
from pydantic import AliasChoices, AliasPath, BaseModel, Field
from sqlalchemy.orm import registry
from sqlmodel import Field as Column
from sqlmodel import SQLModel
from typing_extensions import TypedDict

from alkstore_core import App, current_job
from alkstore_core._codec import ignored
from alkstore_core._tasks.definition.annotations import ValueCodec
from alkstore_mem.testing import drain

T = TypeVar("T")
OLD = {"amount": 5, "unit": "USD"}


@dataclass(frozen=True)
class Price:
    amount: int


@dataclass(frozen=True)
class OldPrice:
    amount: int
    unit: str


@dataclass
class Box(Generic[T]):
    item: T


@attrs.define
class Slotted:
    amount: int
    _item: Price | None = None


@attrs.define
class Converted:
    item: Any = attrs.field(converter=lambda raw: Price(len(raw)))


@pydantic.dataclasses.dataclass
class Validated:
    amount: int


class Row(SQLModel):
    amount: int


class Tables(SQLModel, registry=registry()):
    pass


class TableRow(Tables, table=True):
    amount: int = Column(primary_key=True)


class Typed(TypedDict):
    amount: int


class Holder(TypedDict):
    item: Price


class Pair(NamedTuple):
    item: Price


class Model(BaseModel):
    amount: int


class Open(Model, extra="allow"):
    item: Model | None = None


class Computed(Model):
    @pydantic.computed_field
    def unit(self) -> str:
        return "USD"


class Migrated(Model):
    @pydantic.model_validator(mode="before")
    @classmethod
    def migrate(cls, data):
        return {"amount": len(data)}


class Constructed(Model):
    def __init__(self, **data):
        super().__init__(amount=len(data))


class Serialized(Model):
    @pydantic.model_serializer
    def dump(self):
        return OLD


class Upper(BaseModel, alias_generator=str.upper):
    item: Price


class Tree(Model):
    children: list["Tree"] = []


def model(kind, field=...):
    """Return a model with the one field `item`."""
    return pydantic.create_model("Outer", item=(kind, field))


@pytest.fixture
def warned(caplog, monkeypatch):
    """A function that lists the place and the field names of each warning."""
    monkeypatch.setattr(ignored, "_warned", set())
    pattern = r"(.*): \S+ has no field for the stored (.*), which"
    return lambda: re.findall(pattern, "\n".join(caplog.messages))


@pytest.mark.parametrize("in_model", [False, True])
@pytest.mark.parametrize(
    ("kind", "data"),
    [
        *((kind, OLD) for kind in (Price, Validated, Model, Row, TableRow, Price | None)),
        *((kind, OLD) for kind in (NewType("Cost", Price), Annotated[Price, ""], Price | Box[int])),
        *((kind[Price], [OLD, OLD]) for kind in (list, frozenset, Sequence, deque)),
        *((kind, {"item": OLD}) for kind in (Box[Price], Holder, dict[str, Price], model(Typed))),
        (Slotted, {**OLD, "_item": None}),
        (Slotted, {"amount": 1, "_item": OLD}),
        (Open, {"amount": 1, "more": 2, "item": OLD}),
        (Upper, {"ITEM": {"AMOUNT": 5, "unit": "USD"}}),
        (Tree, {"amount": 1, "children": [{**OLD, "children": []}]}),
        (Pair, [OLD]),
        (tuple[OldPrice, Price], [OLD, OLD]),
        (dict[int, Price], {"1": OLD}),
        (pydantic.RootModel[list[Model]], [OLD]),
        (model(Annotated[int, pydantic.BeforeValidator(int)]), {"item": 1, "unit": "USD"}),
        (model(Literal["a"]) | Model, {"item": "a", "unit": "USD"}),
    ],
)
def test_an_ignored_field_is_named_once(kind, data, in_model, warned, caplog):
    """A class at any depth lacks a stored field. One warning names it, without its value."""
    if in_model and kind is not Slotted:  # pydantic does not support attrs.
        kind, data = model(kind), {"item": data}
    for _ in range(2):
        ValueCodec(kind).read(data)
    assert warned() == [("a value", "'unit'")]
    assert "USD" not in caplog.text


@pytest.mark.parametrize(
    ("kind", "data"),
    [
        *((kind, OLD) for kind in (Typed, Open, Computed, Migrated, Constructed, Serialized)),
        (Model | OldPrice, OLD),
        (set[Price | OldPrice], [{"amount": 1}, OLD]),
        (model(Model | Computed | OldPrice), {"item": OLD}),
        (model(str, Field(validation_alias=AliasChoices("new", "unit"))), {"unit": "USD"}),
        (model(Price, Field(validation_alias=AliasPath("a", "b"))), {"a": {"b": {"amount": 1}}}),
        (model(int, Field(1, serialization_alias="out")), {"out": 1}),
        (model(Annotated[Tree, pydantic.BeforeValidator(lambda raw: raw)]), {"item": OLD}),
        (model(tuple[Typed, dict[int, int]]), {"item": [{"amount": 1}, {"1": 2}]}),
        (Converted, {"item": OLD}),
        (make_dataclass("Renamed", [("a", Annotated[int, override(rename="b")], 0)]), {"b": 1}),
    ],
)
def test_a_key_that_the_class_may_use_is_not_reported(kind, data):
    """A key is no field's name, but the class keeps, reads or writes it. Nothing is logged."""
    assert ignored.find_ignored(data, ValueCodec(kind).decode(data)) == []


def test_warnings_are_bounded(warned, monkeypatch):
    """Many long keys with line breaks arrive in many places. The warnings are few and short."""
    monkeypatch.setattr(ignored, "_MAX_WARNINGS", 2)
    for place in "abc":
        ValueCodec(Price, place).read(OLD | {f"{n}\n" * 999: 0 for n in range(99)})
    assert [len(names) < 700 for _, names in warned()] == [True, True]


def test_a_fault_in_the_check_changes_nothing(monkeypatch):
    """The check raises an exception, and the value is still decoded."""
    monkeypatch.setattr(ignored, "_visit", None)
    assert ValueCodec(Price).read(OLD) == Price(5)


async def test_each_place_in_a_workflow_warns(alk_store, warned, monkeypatch):
    """A deploy removes a field while a workflow waits. Its argument, steps, signal and message each
    warn once in `drain`, and a queue's handler does not.
    """

    def deploy(kind):
        app = App(alk_store)

        async def quote() -> kind:
            return OldPrice(**OLD)

        @app.workflow(name="buy", keep_result=60)
        async def buy(price: kind) -> int:
            job = current_job()
            await job.step("quote", quote)
            await job.step("untyped", lambda: OldPrice(**OLD))
            await job.wait_for("paid", kind)
            return price.amount + (await job.receive("tips", kind)).amount

        return app, buy, quote.__qualname__

    async def handle(_price: Price) -> None: ...

    app, buy, step = deploy(OldPrice)
    ref = await buy.enqueue(OldPrice(**OLD))
    await drain(app)
    await alk_store.queue("prices").enqueue(OLD)
    await drain(alk_store, "prices", handle)
    assert warned() == []
    await ref.signal("paid", OLD)
    await ref.send("tips", OLD)
    monkeypatch.setitem(globals(), "OldPrice", Price)
    await drain(deploy(Price)[0])
    assert await ref.result() == 10
    assert [place for place, _ in warned()] == [
        "argument 'price' of task 'buy'",
        f"the result of {step}",
        *(f"a {each} task 'buy'" for each in ("saved value of", "signal to", "message to")),
    ]
