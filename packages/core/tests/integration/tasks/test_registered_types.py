"""`register_type`, and annotations that name a class which cannot be stored."""

import functools
import json
import os
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, make_dataclass
from decimal import Decimal
from fractions import Fraction
from typing import Literal, Protocol, TypedDict
from uuid import UUID

import pydantic
import pytest
from task_rig import url_for

from alkstore_core import App, CodecError, current_job, encode_payload, register_type
from alkstore_core._codec.registered import REGISTERED
from alkstore_core._tasks.definition import comparing
from alkstore_core._tasks.definition.annotations import codec_of
from alkstore_core._tasks.definition.fingerprints import fingerprints_of
from alkstore_core._tasks.definition.stable_sets import in_sorted_order
from alkstore_core.payload import structure
from alkstore_mem.testing import drain


@pytest.fixture
def url(request):
    """SQLite. No engine has a part in this."""
    return url_for("sqlite", request)


class Opaque:
    """A class that is never registered."""


class Base:
    """A class without `==`."""

    def __init__(self, text):
        self.text = text


class Money(Base):
    """A class that equals any object with its text, as a model of pydantic 1 does."""

    def __eq__(self, other):
        return self.text == getattr(other, "text", other)

    def __hash__(self):
        return hash(self.text)


class Tip(Money):
    """A subclass, which must not arrive as its base."""


@dataclass
class Bill:
    """A supported class with a registered field."""

    total: Money


@dataclass
class Derived(Base):
    """A supported class with a registered base."""

    number: int


class Cents(Base):
    """A class that is stored as a number."""


class Charge:
    """A class that ignores unknown keys, as a model of pydantic 1 does."""

    def __init__(self, amount, **_):
        self.amount = amount


class Payout(Charge):
    """A class with the same keys."""


class Refund(Charge):
    """A class with one more key."""

    def __init__(self, amount, reason, **_):
        self.amount, self.reason = amount, reason.strip()


@dataclass
class Fee:
    """A supported class with the keys of `Charge`."""

    amount: int


@pytest.fixture(autouse=True, scope="module")
def _registered():
    register_type(Base, lambda value: value.text, lambda text, cls: cls(text))
    register_type(Fraction, str, lambda text, cls: cls(text))
    register_type(Cents, lambda value: value.text, lambda number, cls: cls(int(number)))
    register_type(Charge, vars, lambda data, cls: cls(**data))
    yield
    REGISTERED.clear()


async def test_a_type_travels_everywhere(store):
    """Arguments, `send`, steps with and without annotations, children, signals and results."""
    app, got = App(store), []

    @app.task
    async def child(money: Money) -> Money:
        return money

    def annotated() -> list[Money]:
        return [Money("s")]

    @app.workflow(name="flow", keep_result=60)
    async def flow(bill: Bill, by_key: dict[Money, Tip | None], plain: Base) -> Money:
        job = current_job()
        values = [bill.total, *by_key, *by_key.values(), plain, *await job.step("a", annotated)]
        values.append(await job.step("b", lambda: Tip("u")))
        values.append(await job.call("c", child.bind(Money("c"))))
        values.append(await job.wait_for("go", Money))
        got[:] = [(type(each), each.text) for each in values]
        return Money("r")

    arguments = {"bill": Bill(Money("b")), "by_key": {Money("k"): Tip("v")}, "plain": Base("p")}
    for ref in await flow.enqueue(**arguments), await App(store).send("flow", arguments):
        await ref.signal("go", Money("g"))
        await drain(app)
        kinds = Money, Money, Tip, Base, Money, Tip, Money, Money
        assert got == list(zip(kinds, "bkvpsucg", strict=True))
        assert type(await flow.ref(ref.id).result()) is Money
        got.clear()


def test_payloads_of_queues_and_streams():
    """A registered value can be a payload or a part of one. A supported class keeps its form."""
    assert encode_payload([Money("a"), Bill(Money("b")), Derived(1)]) == (
        b'["a",{"total":"b"},{"number":1}]'
    )
    assert type(structure(b'{"total":"b"}', Bill).total) is Money
    with pytest.raises(CodecError, match="Tip is declared as Money"):
        encode_payload(Bill(Tip("b")))


def task_taking(annotation, **options):
    """Define a task with one parameter."""

    def task(value): ...

    task.__annotations__ = {"value": annotation}
    return App().task(task, name="t", **options)


@pytest.mark.parametrize(
    ("annotation", "value"),
    [(Money, Tip("a")), (Money, "a"), (object, Money("a")), (Money | str, Money("a"))],
)
def test_a_value_that_would_arrive_as_another_type_is_refused(annotation, value):
    """The checks for lost data cover registered types, whatever their `==` says."""
    with pytest.raises(TypeError, match="argument 'value'"):
        task_taking(annotation).bind(value)


@pytest.mark.parametrize("base", [Base, Money])
def test_functions_that_change_a_value_are_caught(base):
    """The nearest registered class applies, and its round trip is checked at the enqueue."""
    kind = type("Lossy", (base,), {})
    register_type(kind, lambda value: value.text, lambda text, cls: cls(text[:-1]))
    with pytest.raises(TypeError, match="a different value"):
        task_taking(kind).bind(kind("ab"))


def test_sequences_and_unions_with_records():
    """A registered class may be a sequence, and may be stored as an object beside a dataclass."""

    class Path(Money, Sequence):
        def __getitem__(self, index):
            return self.text[index]

        def __len__(self):
            return len(self.text)

    register_type(Path, lambda path: {"path": path.text}, lambda data, cls: cls(data["path"]))
    assert task_taking(Path | Derived).bind(Path("ab"))._payload == b'{"value":{"path":"ab"}}'


@pytest.mark.parametrize(
    ("union", "data", "kind"),
    [
        (Charge | Refund, {"amount": 5, "reason": "x"}, Refund),
        (Charge | Refund, {"amount": 5, "reason": " x"}, Refund),
        (Charge | Refund, {"amount": 5}, Charge),
        (Fee | Refund, {"amount": 5, "reason": "x"}, Refund),
        (Fee | Refund, {"amount": 5}, Fee),
        (Charge | int, {"amount": 5, "unknown": 1}, Charge),
        (Cents | Fraction, 2, Cents),
        (Cents | Fraction, "2", Fraction),
        (Cents | float, 2.0, float),
        (Decimal | Fraction, "0.5", Decimal),
        (Fraction | int, 2, int),
        (Fraction | str, "text", str),
        (Base | int | None, None, type(None)),
    ],
)
def test_a_union_gives_the_member_that_has_stored_the_value(union, data, kind):
    """A signal or a queue's job has no check at the sender, so the first match is not enough."""
    assert type(structure(json.dumps(data).encode(), union)) is kind


@pytest.mark.parametrize(
    ("union", "data", "problem"),
    [
        (Charge | Payout, {"amount": 5}, "ambiguous"),
        (Charge | Fee, {"amount": 5}, "ambiguous"),
        (Charge | Fee | make_dataclass("Tax", [("amount", int)]), {"amount": 5}, "ambiguous"),
        (Money | Tip, "a", "ambiguous"),
        (Fraction | str, "1/3", "ambiguous"),
        (Decimal | Fraction, "2", "ambiguous"),
        (Cents | int, 2, "ambiguous"),
        (Charge | Refund, {"amount": 5, "reason": None}, "Charge would drop keys"),
        (Fee | Refund, {"amount": 5, "reason": None}, "Fee would drop keys"),
        (Charge | Refund, "text", "no member"),
    ],
)
def test_a_union_does_not_guess(union, data, problem):
    """Neither a value of two members nor an invalid one arrives as another class."""
    with pytest.raises(CodecError, match=problem):
        codec_of(union).decode(data)


def test_stored_values_are_told_apart_by_their_content():
    """The order of a set and the check of an idempotency key need more than the class."""
    bills = [Bill(Money(text)) for text in "bca"]
    assert [bill.total.text for bill in in_sorted_order(bills)] == ["a", "b", "c"]
    one, same, other = (fingerprints_of("1", {"x": Base(text)}, {})[1] for text in "aab")
    assert one == same != other


def test_registering_after_a_refusal():
    """The error names `register_type`, which then takes effect although hooks have been cached."""
    kind = type("Late", (), {})
    holder = make_dataclass("Holder", [("items", list[kind])])
    with pytest.raises(CodecError, match=r"type Late.*register_type"):
        encode_payload(holder([kind()]))
    register_type(kind, lambda _: 1, lambda _, cls: cls())
    assert encode_payload(holder([kind()])) == b'{"items":[1]}'


def test_a_union_that_was_used_before_the_registration():
    """Its cached hook learns of the new member."""
    kind = type("Late", (), {})
    assert structure(b"1", kind | int) == 1
    register_type(kind, lambda _: 1, lambda _, cls: cls())
    with pytest.raises(CodecError, match="ambiguous"):
        structure(b"1", kind | int)


async def test_registering_does_not_hold_workflows_in_flight(store):
    """Steps replay, whether their values have the new class, an earlier one, or such a field."""
    kind, app = type("Late", (), {}), App(store)
    holders = [
        make_dataclass("Holder", [("item", annotation, *default), ("n", int, 1)])
        for annotation in (kind, list[kind], kind | None, kind | int, object)
        for default in ([], [field(default=None)])
    ]

    @app.workflow(keep_result=60)
    async def flow() -> bool:
        values = kind(), Money("a"), Bill(Money("a")), *(each(kind()) for each in holders)
        await current_job().step("a", lambda *_: 1, *values)
        await current_job().step("b", lambda: len(values))
        return await current_job().wait_for("go", bool)

    ref = await flow.enqueue()
    await drain(app)
    register_type(kind, lambda _: 1, lambda _, cls: cls())
    comparing._writer.cache_clear()  # As in a new process.
    comparing.is_encodable.cache_clear()
    await ref.signal("go", value=True)
    await drain(app)
    assert await ref.result()


@pytest.mark.parametrize("kind", [int, UUID, list, Bill, Derived, object])
def test_a_supported_class_cannot_be_registered(kind):
    """Stored jobs depend on its form."""
    with pytest.raises(ValueError, match="supports it already"):
        register_type(kind, str, str)


@pytest.mark.parametrize("arguments", [(list[int], str, str), (Opaque, str, None)])
def test_wrong_arguments_are_refused(arguments):
    """Nothing is registered."""
    with pytest.raises(TypeError, match="register_type"):
        register_type(*arguments)


@pytest.mark.parametrize(
    "annotation",
    [
        Opaque,
        "Opaque",
        set[Opaque],
        make_dataclass("A", [("a", Opaque)]),
        make_dataclass("B", [("b", list[Opaque] | None)]),
    ],
)
def test_an_annotation_that_cannot_be_stored_fails_at_definition(annotation):
    """No call of such a task could be enqueued."""
    with pytest.raises(
        TypeError, match=r"argument 'value' of task 't'.*register_type\(Opaque.*dict"
    ):
        task_taking(annotation)


class Sized(Protocol):
    """A protocol that JSON values satisfy."""

    def count(self, item, /):
        """Count an item."""


class Rows(list):
    """A subclass of a JSON type."""


class Row(TypedDict):
    """A dictionary of JSON values."""

    id: int


@dataclass
class Tree:
    """A class that refers to itself, and has an unsupported field that may be left out."""

    children: list["Tree"]
    cache: Opaque | None = None


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        *(("Undefined", 1), (Sized, [1]), (Hashable, 1), (Iterable[int], [1]), (Opaque | int, 1)),
        *((Literal["a"], "a"), (Row, {"id": 1}), (Tree, Tree([])), (None, None)),
        *((Opaque | None, None), (Rows, Rows([1])), (dict[str, Opaque], {}), (complex, 1.5)),
        *((Sequence[Opaque], []), (Iterator[int], [1]), (os.PathLike, "a")),
        (pydantic.HttpUrl, "https://example.org"),
    ],
)
def test_an_annotation_that_works_is_accepted_in_silence(annotation, value, caplog):
    """Plain JSON stands in for one that is unusable."""
    task_taking(annotation).bind(value)
    assert not caplog.records


def test_only_what_must_be_stored_is_checked():
    """A default, a decorator's argument and a result that is not kept may have any type."""
    app = App()

    def optional(client: Opaque | None = None) -> Opaque: ...

    def injected(client: Opaque, number: int) -> None: ...

    @functools.wraps(injected)
    def wrapper(*args, **kwargs):
        return injected(Opaque(), *args, **kwargs)

    def nothing() -> Opaque | None: ...

    app.task(wrapper, name="a")
    app.task(nothing, keep_result=60)
    with pytest.raises(TypeError, match="register_type"):
        app.task(optional, name="b").bind(Opaque())
    with pytest.raises(TypeError, match=r"the result of .*optional cannot be stored"):
        app.task(optional, name="c", keep_result=60)


def test_a_function_with_other_parameters_is_refused():
    """Otherwise the mistake would show only at the first enqueue, as an invalid argument."""
    with pytest.raises(TypeError, match=r"structure must be a function of \(data, cls\)"):
        register_type(type("Unit", (), {}), str, lambda _data: None)


def test_a_class_that_needs_no_registration_is_still_compared_by_value():
    """Its digests stay those of a process that has registered nothing."""
    holder = make_dataclass("Holder", [("id", int | str), ("item", Money | int, 1)])
    assert comparing.text_of(holder(2)) == "{'id':2,'item':1}"
