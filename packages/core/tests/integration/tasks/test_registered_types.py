"""`register_type`, and annotations that name a class which cannot be stored."""

import functools
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, make_dataclass
from typing import Literal, Protocol, TypedDict
from uuid import UUID

import pydantic
import pytest
from task_rig import url_for

from alkstore_core import App, CodecError, current_job, encode_payload, register_type
from alkstore_core._codec.registered import REGISTERED
from alkstore_core.payload import structure
from alkstore_core.tasks._definition import comparing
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


@pytest.fixture(autouse=True, scope="module")
def _registered():
    register_type(Base, lambda value: value.text, lambda text, cls: cls(text))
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


def test_registering_after_a_refusal():
    """The error names `register_type`, which then takes effect although hooks have been cached."""
    kind = type("Late", (), {})
    holder = make_dataclass("Holder", [("items", list[kind])])
    with pytest.raises(CodecError, match=r"type Late.*register_type"):
        encode_payload(holder([kind()]))
    register_type(kind, lambda _: 1, lambda _, cls: cls())
    assert encode_payload(holder([kind()])) == b'{"items":[1]}'


async def test_registering_does_not_hold_workflows_in_flight(store):
    """A step that got such a value before the deploy replays, although its digest has changed."""
    kind = type("Late", (), {})
    holder, app = make_dataclass("Holder", [("item", kind)]), App(store)

    @app.workflow(keep_result=60)
    async def flow() -> bool:
        await current_job().step("a", lambda *_: 1, kind(), holder(kind()))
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
        Opaque | None,
        dict[str, list[Opaque]],
        make_dataclass("A", [("a", Opaque)]),
    ],
)
def test_an_annotation_that_cannot_be_stored_fails_at_definition(annotation):
    """No call of such a task could be enqueued."""
    with pytest.raises(TypeError, match=r"argument 'value' of task 't'.*register_type\(Opaque"):
        task_taking(annotation)


class Sized(Protocol):
    """A protocol that JSON values satisfy."""

    def count(self, item, /):
        """Count an item."""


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

    app.task(wrapper, name="a")
    with pytest.raises(TypeError, match="register_type"):
        app.task(optional, name="b").bind(Opaque())
    with pytest.raises(TypeError, match=r"the result of .*optional cannot be stored"):
        app.task(optional, name="c", keep_result=60)


def test_a_function_with_other_parameters_is_refused():
    """Otherwise the mistake would show only at the first enqueue, as an invalid argument."""
    with pytest.raises(TypeError, match=r"structure must be a function of \(data, cls\)"):
        register_type(type("Unit", (), {}), str, lambda _data: None)
