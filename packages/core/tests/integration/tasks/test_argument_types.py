"""A job's function gets, and its caller gets back, the same values as in a direct call."""

# ruff: noqa: ARG005 - the lambdas are only signatures.

import collections
import contextlib
import enum
import functools
import json
import re
import sys
from dataclasses import dataclass, fields, is_dataclass, make_dataclass
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, Generic, Literal, NamedTuple, Optional, TypedDict, TypeVar
from uuid import UUID, uuid4

import attrs
import pydantic
import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st
from task_probes import echo as _echo
from task_rig import OnEveryEngine, running

from alkstore_core import App, current_job, encode_payload, open_store
from alkstore_core._store.records import Records
from alkstore_core._tasks.definition.stable_sets import built_in_class
from alkstore_core.fleet import Fleet
from alkstore_core.worker import ResultUnavailable
from alkstore_mem.testing import drain

T = TypeVar("T")
TODAY = [date(2027, 1, 31)]
"""Its last item is the default of some fields."""
Colour = enum.Enum("Colour", {"RED": "red", "BLUE": 2})
Level = enum.IntEnum("Level", {"LOW": 1, "HIGH": 2})
Status = enum.StrEnum("Status", {"PAID": "paid", "DECLINED": "declined"})


class Change(pydantic.BaseModel, frozen=True, extra="forbid"):
    """Has each kind of default. That of `age` is valid only if it is left out."""

    name: str | None = pydantic.Field(None, alias="Name")
    age: int = None
    token: UUID = pydantic.Field(default_factory=uuid4)


class Page(pydantic.BaseModel, Generic[T]):
    """A generic model."""

    item: T
    cursor: int = 0


@pydantic.dataclasses.dataclass
class Hook:
    """Has an alias, and a type that only pydantic supports."""

    url: pydantic.HttpUrl = pydantic.Field(alias="URL")


@pydantic.dataclasses.dataclass
class Upload:
    """Has bytes, which are not UTF-8."""

    data: bytes


class Charge(pydantic.BaseModel):
    """Has JSON from which it does not read its fields."""

    day: date = pydantic.Field(default_factory=lambda: TODAY[-1], serialization_alias="Day")
    paid: bool = pydantic.Field(default=True, serialization_alias="Paid")
    fee: int = pydantic.Field(0, exclude_if=lambda fee: not fee)


@dataclass
class Node:
    """Quotes classes inside its annotations."""

    children: list["Node"]
    key: Optional["UUID"] = None


TEXT = st.text(max_size=3)
ZONES = st.sampled_from([None, UTC, timezone(timedelta(hours=5, minutes=30))])
CHANGES = st.fixed_dictionaries(
    {}, optional={"Name": st.none() | TEXT, "age": st.integers(0, 9), "token": st.uuids()}
).map(Change.model_validate)
CHARGES = st.fixed_dictionaries(
    {}, optional={"day": st.just(TODAY[0]), "paid": st.booleans(), "fee": st.integers(0, 1)}
).map(Charge.model_validate)
KEYS = {
    str: TEXT,
    int: st.integers(),
    bool: st.booleans(),
    float: st.floats(allow_nan=False, allow_infinity=False),
    Decimal: st.decimals(allow_nan=False, allow_infinity=False),
    UUID: st.uuids(),
    date: st.dates(),
    Level: st.sampled_from(Level),
    Status: st.sampled_from(Status),
}
MODEL_LEAVES = KEYS | {
    datetime: st.datetimes(timezones=ZONES),
    time: st.times(timezones=ZONES),
    timedelta: st.timedeltas(timedelta(-9999), timedelta(9999)),
    Path: st.sampled_from([Path("a/b"), Path()]),
    Colour: st.sampled_from(Colour),
    Change: CHANGES,
    frozenset[Change]: st.frozensets(CHANGES.filter(lambda each: each.age), max_size=2),
    Hook: st.builds(Hook, URL=st.just("https://example.org")),
}
OTHER_KEYS = {bytes: st.binary(max_size=3), tuple[int, str]: st.tuples(st.integers(), TEXT)}
OTHER_LEAVES = OTHER_KEYS | {
    Node: st.builds(Node, st.lists(st.builds(Node, st.just([]), st.uuids()), max_size=2)),
    Upload: st.builds(Upload, st.binary(max_size=3)),
    set[Change]: st.sets(CHANGES, max_size=2),
    collections.Counter[int]: st.lists(st.integers(0, 3)).map(collections.Counter),
}


def in_containers(inner, keys):
    """Draw `(annotation, strategy of values)` for a container of what `inner` draws."""

    def mapping(key, item):
        return dict[key[0], item[0]], st.dictionaries(key[1], item[1], max_size=2)

    return st.one_of(
        inner.map(lambda t: (list[t[0]], st.lists(t[1], max_size=3))),
        inner.map(lambda t: (tuple[t[0], int], st.tuples(t[1], st.just(1)))),
        inner.map(lambda t: (t[0] | None, st.none() | t[1])),
        st.builds(mapping, st.sampled_from([*keys.items()]), inner),
    )


def in_models(inner):
    """Draw a container or a model of what `inner` draws."""

    def generic(item):
        kind = Page[item[0]]
        return kind, st.builds(kind, item=item[1]) | st.builds(
            kind, item=item[1], cursor=st.just(0)
        )

    return in_containers(inner, KEYS) | inner.map(generic)


def in_classes(inner):
    """Draw a container or another class of what `inner` draws."""

    def holder(make, item):
        kind = make(item[0])
        return kind, item[1].map(lambda value: kind(x=value))

    def named_tuple(kind):
        class Named(NamedTuple):
            x: kind

        return Named

    makers = [
        lambda kind: make_dataclass("Data", [("x", kind)]),
        lambda kind: attrs.make_class("Attrs", {"x": attrs.field(type=kind)}),
        named_tuple,
        lambda kind: TypedDict("Typed", {"x": kind}),
    ]
    classes = st.builds(holder, st.sampled_from(makers), inner)
    return in_containers(inner, KEYS | OTHER_KEYS) | classes


PARTIAL = st.sampled_from([(Change, CHANGES), (Charge, CHARGES)])
MODELS = st.recursive(st.sampled_from([*MODEL_LEAVES.items()]) | PARTIAL, in_models, max_leaves=3)
TYPED = st.recursive(MODELS | st.sampled_from([*OTHER_LEAVES.items()]), in_classes, max_leaves=3)
MEMBERS = st.sampled_from([*Status, *Level])
UNTYPED = st.recursive(
    MEMBERS
    | TEXT
    | st.sampled_from([*(MODEL_LEAVES | OTHER_KEYS).values(), CHARGES]).flatmap(st.one_of),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(TEXT | MEMBERS, inner, max_size=2),
    max_leaves=4,
)


def behaviour(value, class_of=type):
    """Return what a program can tell about a value: types, digits, order and set fields."""
    kind, inner = class_of(value), functools.partial(behaviour, class_of=class_of)
    if isinstance(value, pydantic.BaseModel):
        return kind, sorted(value.model_fields_set), inner(dict(value))
    if is_dataclass(value) or attrs.has(kind):
        declared = fields(value) if is_dataclass(value) else attrs.fields(kind)
        return kind, [inner(getattr(value, each.name)) for each in declared]
    if isinstance(value, set | frozenset):
        return kind, sorted(map(repr, map(inner, value)))
    if isinstance(value, dict | list | tuple):
        return kind, [*map(inner, value.items() if isinstance(value, dict) else value)]
    return kind, str(value)


@contextlib.contextmanager
def next_day():
    """Change what a default factory returns."""
    TODAY.append(TODAY[-1] + timedelta(1))
    try:
        yield
    finally:
        TODAY.pop()


def run_as_step(function):
    """Return what a workflow gets from a step in its first run, and in a replay on the next day."""
    app, received = App("mem:"), []

    @app.workflow(name="w")
    async def flow():
        received.append(await current_job().step("step", function))
        await current_job().wait_for("morning")

    try:
        ref = flow.enqueue_sync()
        drain(app)
        with next_day():
            ref.signal_sync("morning")
            drain(app)
        return [behaviour(each, built_in_class) for each in (received[0], received[-1])]
    finally:
        app.close_sync()


def run_as_job(function, *args, **kwargs):
    """Enqueue a call, run it on the next day, and return its stored result."""
    app = App("mem:")
    try:
        ref = app.task(function, name="t", keep_result=60).enqueue_sync(*args, **kwargs)
        with next_day():
            drain(app)
        return ref.result_sync(5)
    finally:
        app.close_sync()


@dataclass
class _Receipt:
    order: UUID
    total: Decimal


@pytest.mark.slow
@seed(1)
@settings(max_examples=200, deadline=None, database=None)
@given(TYPED, st.data())
def test_supported_types_survive_a_round_trip(typed, data):
    """A task returns its argument. It is run with randomly generated type annotations, and values
    that match them. The value that the task receives and the job's result both equal the enqueued
    value, and have the same types, also in nested items.
    """
    value, received = data.draw(typed[1]), []

    def echo(value):
        received.append(value)
        return value

    echo.__annotations__ = {"value": typed[0], "return": typed[0]}
    result = run_as_job(echo, value)
    assert received == [value] == [result]
    assert behaviour(received[0]) == behaviour(value) == behaviour(result)


@pytest.mark.slow
@seed(1)
@settings(max_examples=100, deadline=None, database=None)
@given(TYPED | st.just((None, UNTYPED)), st.data())
def test_supported_types_survive_a_step(typed, data):
    """A step returns a random value, with or without an annotation. In its first run and in a
    replay, the workflow gets what a direct call returns.
    """
    value = data.draw(typed[1])

    def give():
        return value

    give.__annotations__ = {"return": typed[0]} if typed[0] else {}
    assert run_as_step(give) == [behaviour(value)] * 2


@pytest.mark.parametrize("annotation", [Any, dict, dict[str, Any] | None, dict[str, list]])
def test_a_step_keeps_enum_members_among_untyped_items(annotation):
    """A step's annotation gives its items no type. Members of a `StrEnum` or `IntEnum` stay
    members, and the equal plain values beside them stay plain.
    """

    def give() -> annotation:
        return {"a": ["paid", Status.PAID, 1, {Status.DECLINED: Level.LOW}]}

    assert run_as_step(give) == [behaviour(give())] * 2


def test_a_step_keeps_a_member_whose_class_cannot_be_imported():
    """The `StrEnum` has another name than its variable, and the step does not capture it."""
    kinds = [enum.StrEnum("Nameless", {"PAID": "paid"})]
    assert run_as_step(lambda: [kinds[0].PAID]) == [behaviour([kinds[0].PAID])] * 2


def test_a_step_keeps_the_member_of_its_own_local_class():
    """A factory has since made another class of the same name."""

    def make():
        class Verdict(enum.StrEnum):
            FRAUD = "fraud"

        return Verdict

    own, _newer = make(), make()
    assert run_as_step(lambda: own.FRAUD) == [behaviour(own.FRAUD)] * 2


def test_no_run_gets_the_member_of_a_class_that_the_step_defines():
    """A replay in another process would not have the class."""

    def screen():
        class Verdict(enum.StrEnum):
            FRAUD = "fraud"

        return Verdict.FRAUD

    assert run_as_step(screen) == [behaviour("fraud")] * 2


Coin = enum.Enum("Coin", {"EUR": "eur"}, type=str)
Access = enum.IntFlag("Access", ["READ", "WRITE"])


def test_a_step_keeps_a_member_that_prints_its_name():
    """An untyped step returns a `(str, Enum)`."""
    assert run_as_step(lambda: [Coin.EUR, Status.PAID]) == [behaviour([Coin.EUR, Status.PAID])] * 2


class Rank(enum.IntEnum):
    """Its members equal other numbers than their values."""

    def __new__(cls, value):
        """Create a member."""
        member = int.__new__(cls, value + 1)
        member._value_ = value
        return member

    FIRST, SECOND = 0, 1


def test_a_step_keeps_members_that_are_not_found_by_value_or_name():
    """A step returns members that differ from their values, and combined flags. All are kept."""
    value = [*Rank, Access.READ | Access.WRITE]
    assert run_as_step(lambda: value) == [behaviour(value)] * 2


def today(**options):
    """Return a field whose default changes overnight."""
    return pydantic.Field(default_factory=lambda: TODAY[-1], **options)


def model(annotation, field=..., **config):
    """Return a model with one field, `day`."""
    return pydantic.create_model("Model", __config__=config, day=(annotation, field))


class Invoice(Charge):
    """Computes one field from another."""

    due: date | None = None

    @pydantic.model_validator(mode="after")
    def _set_due(self):
        self.due = self.day + timedelta(30)
        return self


class Filled(pydantic.BaseModel):
    """Has a field that counts as set whether or not it was read."""

    day: date | None = pydantic.Field(None, serialization_alias="Day")

    def model_post_init(self, _):
        """Fill in the date."""
        self.day = self.day or TODAY[-1]


class Terse(pydantic.BaseModel):
    """Has a serializer that leaves out today's date."""

    day: date = today()

    @pydantic.model_serializer
    def _dump(self):
        return {} if self.day == TODAY[-1] else {"day": self.day}


@pydantic.dataclasses.dataclass(frozen=True)
class Booking:
    """A dataclass with an alias for output."""

    day: date = today(serialization_alias="Day")


WITHOUT_TODAY = pydantic.PlainSerializer(lambda part: {} if part.day == TODAY[-1] else dict(part))


@pytest.mark.parametrize(
    "value",
    [
        model(date, today(serialization_alias="Day"), frozen=True)(day=TODAY[0]),
        model(date, today(serialization_alias="Day"))(),
        model(date, today(alias="Day"), validate_by_alias=False)(day=TODAY[0]),
        model(date, today(exclude=True), extra="forbid")(day=TODAY[0]),
        model(float, pydantic.Field(float("inf"), exclude=True))(day=float("inf")),
        model(Charge, pydantic.Field(Charge(), serialization_alias="Day"))(day={"paid": True}),
        model(list[Annotated[model(date, today()), WITHOUT_TODAY]])(day=[{"day": TODAY[0]}]),
        model(Booking)(day=Booking()),
        Terse(day=TODAY[0]),
        Invoice(day=TODAY[0]),
        Filled(),
        model(tuple[re.RegexFlag, Charge])(day=(re.IGNORECASE, {})),
        model(set[model(date, today(serialization_alias="Day"), frozen=True)])(day=[{}]),
        pydantic.RootModel[dict[int, Terse]]({1: Terse(day=TODAY[0])}),
    ],
)
def test_a_field_that_equals_its_default_keeps_its_value(value):
    """A model does not read a field from its own JSON, and the field's default changes while the
    job waits. The job gets the enqueued value.
    """

    def is_same(received: type(value)) -> bool:
        return behaviour(received) == behaviour(value)

    assert run_as_job(is_same, value)


@pytest.mark.parametrize(
    ("annotation", "field", "given", "stored"),
    [
        (int, pydantic.Field(1, serialization_alias="D"), {}, {"D": 1}),
        (int, pydantic.Field(1, serialization_alias="D"), {"day": 1}, {"D": 1, "day": 1}),
        (int, pydantic.Field(default_factory=int, serialization_alias="D"), {}, {"D": 0, "day": 0}),
        (Literal[1], pydantic.Field(1, serialization_alias="D"), {"day": 1}, {"D": 1}),
        (list, pydantic.Field(default_factory=list, serialization_alias="D"), {}, {"D": []}),
        (str, pydantic.Field("secret", exclude=True), {"day": "secret"}, {}),
        (
            pydantic.SecretStr,
            pydantic.Field(default_factory=lambda: pydantic.SecretStr("a"), exclude=True),
            {"day": "a"},
            {},
        ),
    ],
)
def test_a_constant_or_secret_keeps_its_usual_json(annotation, field, given, stored):
    """A model does not read a constant or a secret from its JSON. Other programs still find the
    alias, the secret is not stored, and the job gets the same fields.
    """
    value = model(annotation, field)(**given)
    assert json.loads(encode_payload(value)) == stored
    test_a_field_that_equals_its_default_keeps_its_value(value)


def test_an_excluded_field_is_not_stored_unless_it_was_set():
    """An excluded field, which may be a secret, is unset. The job gets the worker's default."""
    kind = model(date, today(exclude=True))

    def read(value: kind) -> date:
        return value.day

    assert run_as_job(read, kind()) == TODAY[0] + timedelta(1)


@attrs.frozen
class Folder(Generic[T]):
    """A generic attrs class that quotes itself."""

    item: T
    folders: dict[str, "Folder[T]"]


@attrs.frozen
class Prices(Folder[Decimal]):
    """Inherits a quoted field, and gives its type argument."""


class Link(NamedTuple):
    """A named tuple that quotes itself."""

    key: "UUID"
    rest: Optional["Link"]


Local = make_dataclass("Part", [("parts", list["Part"])])  # noqa: F821 - no module has this name.


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Node | Upload, Node([Node([], UUID(int=1))])),
        (Folder[date], Folder(date.min, {"a": Folder(date.max, {})})),
        (Prices, Prices(Decimal(1), {"a": Folder(Decimal(2), {})})),
        (Link, Link(UUID(int=1), Link(UUID(int=2), None))),
        (Local, Local([Local([])])),
    ],
)
def test_a_field_can_quote_a_class(annotation, value):
    """A field has an annotation such as `list["Node"]`. The job gets the enqueued value."""

    def is_same(received: annotation) -> bool:
        return behaviour(received) == behaviour(value)

    assert run_as_job(is_same, value)


def test_a_plain_payload_can_have_another_class_in_a_quoted_field():
    """A payload for a plain queue has another dataclass in a `list["Node"]`, which is stored."""
    assert encode_payload(Node([Upload(b"")])) == b'{"children":[{"data":""}],"key":null}'


def spy(function):
    """Return the arguments as the wrapper gets them, which an injecting decorator depends on."""

    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        function(*args, **kwargs)
        return [list(args), kwargs]

    return wrapper


@pytest.mark.parametrize(
    ("function", "args", "kwargs"),
    [
        (lambda key, service=None, **options: None, ["k"], {"subject": "s"}),
        (lambda key, service=None, retries=1, **options: None, ["k"], {"retries": 2}),
        (lambda key, *more, service=None: None, ["k", 1], {}),
        (lambda key, service=None, *more: None, ["k"], {}),
        (lambda key, service=None, /: None, ["k"], {}),
    ],
)
def test_an_omitted_argument_stays_omitted(function, args, kwargs):
    """A decorated task has optional parameters, and is enqueued without some of them. When the job
    runs, the decorator's wrapper receives only the arguments that were enqueued. The worker does
    not add the defaults of the others.
    """
    assert run_as_job(spy(function), *args, **kwargs) == [args, kwargs]


def test_a_gap_before_a_positional_argument_gets_its_default():
    """A task has the parameters `first=1, second=2, /, third=3, *more`. `App.send` supplies only
    `second=20`, and the function receives 1, 20 and 3. When it supplies only `more=[40]`, the
    function receives 1, 2, 3 and 40.
    """
    app = App("mem:")
    app.task(lambda first=1, second=2, /, third=3, *more: [first, second, third, *more], name="t")
    app.send_sync("t", {"second": 20})
    app.send_sync("t", {"more": [40]})
    assert [each.result for each in drain(app)] == [[1, 20, 3], [1, 2, 3, 40]]
    app.close_sync()


class Matrix(list):
    """Cannot be compared, like an array of numpy."""

    __hash__ = None

    def __eq__(self, other):
        raise ValueError("the truth value is ambiguous")


@pydantic.dataclasses.dataclass
class SignedHook:
    """Has bytes beside a type that only pydantic supports."""

    url: pydantic.HttpUrl
    secret: bytes


@pydantic.dataclasses.dataclass(config={"extra": "allow"})
class Open:
    """Accepts fields that it does not declare."""

    x: int


@pytest.mark.parametrize(
    ("annotation", "value", "message"),
    [
        (object, Matrix([1]), "ValueError while reading it|expected a JSON value"),
        (dict[int, int], {"7": 1}, "has a key that is a str, expected an int"),
        (dict[int | str, int], {7: 1}, "a key of type int is declared as int | str"),
        (dict, {7: 1}, "a key of type int"),
        (Page[int], Page(item="a"), r"int_parsing at Page\[int\].item"),
        (Page[float], Page[int](item=1), r"Page\[int\] is declared as Page\[float\]"),
        (dict[int, int] | dict[str, int], {1: 1}, "is ambiguous"),
        (Page, Page(item=Change(age=1)), "would be decoded as dict"),
        (Page[bytes], Page[bytes](item=b"\xff"), "set ser_json_bytes and val_json_bytes"),
        (Node, Node([Upload(b"")]), "expected a Node"),
        (Hook, Upload(b""), "expected a Hook"),
        (SignedHook, SignedHook("https://example.org", b"a"), "HttpUrl"),
        (Open, Open(1, y=2), "Open at . would be decoded as a different value"),
    ],
)
def test_a_value_that_would_change_is_rejected(annotation, value, message):
    """An argument would change if it were stored as JSON and decoded again. For example, `{"7": 1}`
    for a parameter of type `dict[int, int]` would come back as `{7: 1}`. `Task.bind` raises a
    `TypeError` that names the argument.
    """

    def take(value): ...

    take.__annotations__ = {"value": annotation}
    with pytest.raises(TypeError, match=f"task 't', argument 'value': .*({message})"):
        App("mem:").task(take, name="t").bind(value)


def test_generic_model_is_accepted_without_its_type_argument():
    """`Page` is a generic pydantic model, and a task's parameter is annotated as `Page[Change]`.
    The caller passes `Page(item=Change(...))`, without writing `[Change]`. The job runs, and
    receives a page whose item is a `Change`.
    """

    def first(page: Page[Change] | None) -> list:
        return sorted(page.item.model_fields_set)

    assert run_as_job(first, Page(item=Change(age=1))) == ["age"]


def test_a_validator_does_not_see_an_unset_default():
    """A pydantic model has an optional field whose validator would fail on the default, `None`. An
    instance that does not set this field is passed to a task. The job runs without a validation
    error, and the field is still unset.
    """

    class Contact(pydantic.BaseModel):
        name: str | None = None
        email: Annotated[str | None, pydantic.AfterValidator(str.lower)] = None

    def update(contact: Contact) -> dict:
        return contact.model_dump(exclude_unset=True)

    assert run_as_job(update, Contact(name=None)) == {"name": None}


def test_signal_keeps_its_integer_keys():
    """A workflow waits for a signal of type `Counter[int]`, and is sent `Counter({7: 2})`. Although
    JSON stores keys as strings, the workflow receives the key as the integer 7.
    """
    app = App("mem:")

    @app.task(name="t")
    async def count() -> collections.Counter[int]:
        return await current_job().wait_for("items", collections.Counter[int])

    count.enqueue_sync().signal_sync("items", collections.Counter([7, 7]))
    assert [each.result for each in drain(app)] == [{7: 2}]
    app.close_sync()


@pytest.mark.parametrize(
    ("kind", "key"), [(int, 7), (bool, True), (tuple[int, int], (1, 2)), (int | None, None)]
)
async def test_a_search_finds_typed_keys(kind, key):
    """`Fleet.search` finds a job by a dictionary argument whose keys are
    integers, booleans, tuples or `None`.
    """

    def take(counts: dict[kind, int]): ...

    async with open_store("mem:") as store:
        ref = await App(store).task(take, name="t").enqueue({key: 1})
        found = await Fleet(store).search(arguments={"counts": {key: 1}})
    assert [job.ref for job in found] == [ref.id]


def test_an_old_pydantic_does_not_affect_other_types(monkeypatch):
    """A standard dataclass still works as an argument if the installed pydantic lacks the functions
    that alkstore uses.
    """
    monkeypatch.setitem(sys.modules, "pydantic.dataclasses", object())
    kind = make_dataclass("Data", [("x", UUID)])

    def read(value: kind) -> UUID:
        return value.x

    assert run_as_job(read, kind(UUID(int=7))) == UUID(int=7)


def test_encode_payload_accepts_a_generic_pydantic_dataclass():
    """A generic pydantic dataclass has a field of type `T` that holds a UUID, and a plain `dict`
    field that contains a date. `encode_payload` encodes the instance as a JSON object, with the
    UUID and the date as strings.
    """

    @pydantic.dataclasses.dataclass
    class Event(Generic[T]):
        item: T
        details: dict

    event = Event(UUID(int=7), {"on": date(2026, 1, 2)})
    stored = {"item": str(event.item), "details": {"on": "2026-01-02"}}
    assert encode_payload(event) == encode_payload(stored)


class TestStoredCalls(OnEveryEngine):
    """Typed arguments and results on every engine."""

    async def test_typed_arguments_and_result_round_trip(self, app, store, clock):
        """A task with UUID and Decimal arguments returns a typed object. The caller reads an equal
        object through the job's ref, and gets `ResultUnavailable` once `keep_result` has passed.
        """

        @app.task(keep_result=100)
        def bill(order: UUID, /, *prices: Decimal, tax: float, **tags: str) -> _Receipt:
            assert (tax, tags) == (2, {"note": "é\x00"})
            return _Receipt(order, sum(prices))

        order = UUID(int=1)
        ref = await bill.enqueue(order, Decimal("0.1"), Decimal("0.2"), tax=2, note="é\x00")
        job = await Records(store).find_job(ref.id)
        assert set(json.loads(job.payload)) == {"order", "prices", "tax", "tags"}
        with pytest.raises(TimeoutError, match=ref.id):
            await ref.result(0.01)
        async with running(app):
            assert await bill.ref(ref.id).result() == _Receipt(order, Decimal("0.3"))
        for stranger in (app.task(_echo).ref(ref.id), bill.ref("../\x00")):
            assert (await stranger.status()).state == "unknown"
            assert not await stranger.cancel()
        await clock.advance(100)
        with pytest.raises(ResultUnavailable):
            await ref.result()
