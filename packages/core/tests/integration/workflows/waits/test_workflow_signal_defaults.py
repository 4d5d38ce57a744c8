"""The fields that the sender of a signal has left out are the same in every replay."""

import dataclasses
import itertools
import threading
import uuid
from collections.abc import Iterable
from decimal import Decimal
from typing import Annotated, Any

import pydantic
import pytest
from deployment_rig import assert_held
from flow_rig import engine_independent, on_memory

from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records, record
from alkstore_core._workflows.engine.checkpoint import Checkpoint
from alkstore_core._workflows.engine.run_state import RunState


class Payment(pydantic.BaseModel):
    """A model with a default factory."""

    cents: int
    id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)


def noting(site, kind, note, how="plain"):
    """Return a workflow that notes `note(value)` in each run, and then waits for `go`."""

    async def body(job):
        if how == "branch":
            (value,) = await job.parallel("p", lambda: job.wait_for("pay", kind))
        else:
            value = await job.wait_for("w" if how == "named" else "pay", kind, **options)
        site.do(note(value))
        await job.wait_for("go")

    options = {"signal": "pay"} if how == "named" else {}
    return body


async def twice(site, body, value, decorator="workflow"):
    """Send the signal, and run the job until it has passed that wait twice."""
    await site.start(body, decorator)
    assert await site.ref.signal("pay", value)
    await site.run()
    assert (await site.go()).state == "succeeded"


@engine_independent
@pytest.mark.parametrize("decorator", ["workflow", "task"])
@pytest.mark.parametrize("how", ["plain", "named", "branch"])
@pytest.mark.repeat_on("sqlite|task")
async def test_a_default_factory_gives_one_value(site, decorator, how):
    """The field also stays unset."""
    note = lambda each: (each[0].id, each[0].cents, *each[0].model_fields_set)  # noqa: E731
    await twice(site, noting(site, list[Payment], note, how), [{"cents": 2}], decorator)
    assert site.effects == [(site.effects[0][0], 2, "cents")] * 2


@on_memory
async def test_a_null_that_the_class_replaces_gives_one_value(site):
    """Other nulls stay, or get their constant."""

    @dataclasses.dataclass
    class Refund:
        id: uuid.UUID | None
        currency: str | None
        note: str | None

        def __post_init__(self):
            self.has_currency = self.currency is not None
            self.id, self.currency = self.id or uuid.uuid4(), self.currency or "EUR"

    nulls = dict.fromkeys(["id", "currency", "note"])
    await twice(site, noting(site, Refund, dataclasses.astuple), nulls)
    assert site.effects == [(site.effects[0][0], "EUR", None)] * 2


@on_memory
async def test_a_null_in_a_list_gives_one_value(site):
    """The class also has attributes that copy the ids, or differ each time."""

    @dataclasses.dataclass
    class Batch:
        ids: list[uuid.UUID | None]

        def __post_init__(self):
            self.ids = [each or uuid.uuid4() for each in self.ids]
            self.text, self.trace = str(self.ids), uuid.uuid4().hex

    await twice(site, noting(site, Batch, lambda each: each.text), {"ids": [None]})
    assert site.effects[0] == site.effects[1]


@dataclasses.dataclass
class Upsert:
    """Notes whether it has made its id."""

    id: uuid.UUID | None = None

    def __post_init__(self):
        self._is_new, self.id = self.id is None, self.id or uuid.uuid4()


class UpsertModel(pydantic.BaseModel):
    """Notes the same in a private attribute."""

    id: uuid.UUID | None = None
    _is_new: list[str]

    def model_post_init(self, _):
        self._is_new, self.id = [] if self.id else ["id"], self.id or uuid.uuid4()


@on_memory
@pytest.mark.parametrize("kind", [Upsert, UpsertModel])
@pytest.mark.parametrize("sent", [{}, {"id": None}])
async def test_a_class_that_notes_a_missing_field_holds_the_job(site, kind, sent):
    """Saving its id would change what it notes, and otherwise each replay would get another id."""
    await site.start(noting(site, list[kind], str))
    assert await site.ref.signal("pay", [sent])
    assert_held(await site.run(), "that would change $.0._is_new")
    assert site.effects == []


@on_memory
async def test_reordered_items_with_nulls_need_no_further_record(site, store):
    """A record would lose the keys that only a later deploy reads."""

    @dataclasses.dataclass(frozen=True)
    class Item:
        id: int
        note: str | None

    sent = [{"id": 2, "note": None, "count": 5}, {"id": 1, "note": "x", "count": 7}]
    await twice(site, noting(site, set[Item], len), sent)
    assert not [e async for e in Records(store).scan("step/") if e.key.endswith(".completed")]


@on_memory
async def test_a_complete_value_needs_no_further_record(site, store):
    """The sender has given every field, one of them in another form."""
    await twice(site, noting(site, Payment, str), {"cents": "2", "id": uuid.uuid4().hex})
    assert not [e async for e in Records(store).scan("step/") if e.key.endswith(".completed")]


@on_memory
async def test_an_alias_that_the_sender_has_not_used(site):
    """The model writes the field under another name, and forbids both together."""

    class Strict(Payment, extra="forbid", populate_by_name=True):
        cents: int = pydantic.Field(validation_alias=pydantic.AliasChoices("cents", "amount"))

    await twice(site, noting(site, Strict, lambda each: (each.id, each.cents)), {"amount": 2})
    assert site.effects == [(site.effects[0][0], 2)] * 2


@on_memory
@pytest.mark.parametrize("id_type", [uuid.UUID, int])
async def test_a_deploy_can_read_what_the_first_type_has_ignored(site, id_type):
    """The new type has another field. If the saved default no longer fits, it is not used."""

    @dataclasses.dataclass
    class Later:
        id: id_type = 7
        note: str = ""

    await site.start(noting(site, Payment, lambda each: each.id))
    assert await site.ref.signal("pay", {"cents": 2, "note": "gift"})
    await site.run()
    await site.redeploy(noting(site, Later, dataclasses.astuple))
    assert site.effects[1] == (7 if id_type is int else site.effects[0], "gift")


@on_memory
async def test_a_corrected_signal_gets_its_own_defaults(site, store):
    """A crash has left the completed form of a value that was replaced later."""
    await site.start(body := noting(site, Payment, lambda each: (each.cents, each.id)))
    key = layout.step(site.ref.id, "pay", "completed")
    stale = {"name": "pay", "kind": "wait_for", "of": "other", "value": {"cents": 1}}
    await (await Records(store).writer()).put_records([record(key, stale, 60, site.ref.id)])
    assert await site.ref.signal("pay", {"cents": 2})
    await site.redeploy(body)
    await site.go()
    assert site.effects == [(2, site.effects[0][1])] * 2


@on_memory
@pytest.mark.parametrize("how", ["signal", "send"])
async def test_a_default_that_cannot_be_saved_holds_the_job_until_a_deploy(site, how):
    """The model cannot read its own output. Without the factory, the value is used as sent."""

    class Constant(pydantic.BaseModel):
        secret: pydantic.SecretStr

    class Login(Payment, Constant):
        pass

    def flow(kind):
        async def body(job):
            value = await (job.wait_for if how == "signal" else job.receive)("pay", kind)
            return site.do(value.secret.get_secret_value())

        return body

    await site.start(flow(Login))
    assert await getattr(site.ref, how)("pay", {"cents": 1, "secret": "s"})
    assert_held(await site.run(), "another value in every replay", "constant defaults")
    await site.redeploy(flow(Constant))
    assert [await site.result()] == site.effects == ["s"]


@on_memory
async def test_a_default_that_is_not_data_does_not_hold_the_job(site):
    """A lock cannot be saved, and differs from every other."""

    @dataclasses.dataclass
    class Order:
        cents: int
        lock: Any = dataclasses.field(default_factory=threading.Lock)

    await twice(site, noting(site, Order, lambda each: each.cents), {"cents": 1})
    assert site.effects == [1, 1]


@on_memory
@pytest.mark.parametrize("has_factory", [False, True])
async def test_other_fields_arrive_as_they_were_sent_or_declared(site, has_factory):
    """Constant defaults keep their types, and a field that was sent by name gains no alias."""

    class Order(
        Payment if has_factory else pydantic.BaseModel, extra="allow", populate_by_name=True
    ):
        price: Decimal = pydantic.Field(alias="Price")
        share: float = 1

    def note(orders):
        return repr(orders[0].model_dump(exclude={"id"})), getattr(orders[0], "id", None)

    sent = [{"cents": 2, "price": "1.50"}]
    await twice(site, noting(site, list[Order], note), sent)
    assert site.effects == [(note([Order(**sent[0])])[0], site.effects[0][1])] * 2


@on_memory
async def test_items_that_a_validator_reorders_keep_their_defaults(site):
    """The defaults cannot be matched to the items by position."""

    class Batch(pydantic.BaseModel):
        items: Annotated[list[Payment], pydantic.AfterValidator(lambda v: sorted(v, key=repr))]

    sent = {"items": [{"cents": 2}, {"cents": 1}]}
    await twice(site, noting(site, Batch, lambda each: [(p.cents, p.id) for p in each.items]), sent)
    assert site.effects[0] == site.effects[1] == sorted(site.effects[0])


@on_memory
async def test_they_are_stored_before_the_next_effect_and_no_sooner(site, store):
    """A write in the wait itself would let an asyncio rival overtake a signal that has come."""

    async def stored():
        return [e async for e in Records(store).scan("step/") if e.key.endswith(".completed")]

    async def count() -> int:
        return len(await stored())

    async def body(job):
        await job.wait_for("pay", Payment)
        return [await count(), await job.step("charge", count)]

    site.deploy(body, "task")
    site.ref = await site.flow.enqueue()
    assert await site.ref.signal("pay", {"cents": 2})
    await site.run()
    assert await site.result() == [0, 1]


@on_memory
async def test_the_first_run_gets_the_saved_form_of_a_factorys_value(site):
    """JSON turns its integer into a float."""

    class Share(pydantic.BaseModel):
        part: float = pydantic.Field(default_factory=itertools.count().__next__)

    await twice(site, noting(site, Share, lambda each: repr(each.part)), {})
    assert site.effects[0] == site.effects[1]


@on_memory
@pytest.mark.parametrize("kind", ["iterator", "array", "large"])
async def test_a_value_that_cannot_be_completed_arrives_as_it_was_sent(site, monkeypatch, kind):
    """Trying to save it neither uses it up nor fails the job."""
    container = Iterable if kind == "iterator" else list

    class Rows(pydantic.BaseModel):
        rows: container[int]
        note: str = "x" * 20_000

    @dataclasses.dataclass
    class Array:
        rows: list[int]

        def __post_init__(self):
            self.rows = iter(self.rows)

        def __ne__(self, other):
            raise ValueError

    monkeypatch.setattr(layout, "MAX_JOB_BYTES", 20_000)
    body = noting(site, Array if kind == "array" else Rows, lambda each: list(each.rows))
    await twice(site, body, {"rows": [1, 2]})
    assert site.effects == [[1, 2]] * 2


@on_memory
@pytest.mark.parametrize("is_for_this_signal", [True, False])
async def test_the_first_delivery_to_store_them_decides(
    site, store, monkeypatch, is_for_this_signal
):
    """Another delivery stores an id during this run. One for a replaced signal does not count."""
    records, other = Records(store), uuid.uuid4()
    key = lambda part: layout.step(site.ref.id, "pay", part)  # noqa: E731

    async def overtaken(point, store_defaults=Checkpoint.store_defaults):
        if key("completed") in point.workflow.deferred and not await records.get(key("completed")):
            of = (await records.get(key("signal"))).version if is_for_this_signal else "older"
            value = {"name": "pay", "kind": "wait_for", "of": of}
            value["value"] = {"cents": 2, "id": str(other)}
            assert await records.replace(None, record(key("completed"), value, 60, site.ref.id))
        await store_defaults(point)

    async def body(job):
        payment = await job.wait_for("pay", Payment)
        await job.step("charge", site.do, payment.id)
        await job.wait_for("go")
        site.do(payment.id)

    monkeypatch.setattr(Checkpoint, "store_defaults", overtaken)
    await twice(site, body, {"cents": 2})
    assert (site.effects[1], other in site.effects) == (site.effects[0], is_for_this_signal)


@on_memory
@pytest.mark.parametrize("use", ["publish", "race"])
async def test_they_are_stored_before_other_records_that_use_them(site, monkeypatch, use):
    """A published value commits with a message, and a step in a race leaves a mark of its name."""
    order, remember = [], RunState.remember

    def noting_writes(workflow, records):
        order.extend(each.key.rpartition("/")[2] for each in records)
        remember(workflow, records)

    async def storing(point, store_defaults=Checkpoint.store_defaults):
        if any(key.endswith(".completed") for key in point.workflow.deferred):
            order.append("defaults")
        await store_defaults(point)

    async def charge(job):
        payment = await job.wait_for("pay", Payment)
        if use == "race":
            return await job.step(f"charge-{payment.id}", int)
        job.publish("id", payment.id)
        return await job.receive("in")

    async def body(job):
        if use == "race":
            await job.race("r", charge=lambda: charge(job), never=lambda: job.wait_for("never"))
        else:
            await charge(job)

    monkeypatch.setattr(RunState, "remember", noting_writes)
    monkeypatch.setattr(Checkpoint, "store_defaults", storing)
    site.deploy(body)
    site.ref = await site.flow.enqueue()
    assert await site.ref.signal("pay", {"cents": 2})
    assert await site.ref.send("in")
    assert (await site.run()).state == "succeeded"
    uses = [n for n, key in enumerate(order) if key.startswith("published") or ".begun" in key]
    assert order.index("defaults") < uses[0]
