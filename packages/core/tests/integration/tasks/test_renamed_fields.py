"""A job does not run if a default would take the place of a renamed field's value."""

# ruff: noqa: D101 - the names of these small classes describe them.

import contextlib
import dataclasses
from dataclasses import dataclass
from typing import Annotated

import attrs
import pydantic
import pytest
from cattrs import override
from pydantic import AliasChoices, AliasPath, Field

from alkstore_core import App, CodecError, WorkflowHeld, current_job, open_store
from alkstore_core._tasks.definition.annotations import ValueCodec
from alkstore_mem.testing import drain

OLD = {"order": 1, "amount": 500}


@dataclass(frozen=True)
class Refund:
    order: int
    cents: int | None = None


@dataclass
class OldRefund:
    order: int
    amount: int | None = None


@attrs.define
class Converted:
    order: int
    cents: int = attrs.field(default=0, converter=int)


@pydantic.dataclasses.dataclass
class Validated:
    order: int
    cents: int = 0


@dataclass
class Computed:
    order: int
    cents: int = dataclasses.field(default=0, init=False)


@dataclass
class Overridden:
    order: int
    cents: Annotated[int, override(rename="sum")] = 0
    cache: Annotated[int, override(omit=True)] = 0


@dataclass
class Note:
    text: str
    pinned: bool = False


@dataclass
class Reversed:
    items: list[OldRefund | Note]

    def __post_init__(self):
        self.items.reverse()


def model(field, kind=int):
    """Return a model with the fields `order` and `cents`."""
    return pydantic.create_model("Refund", order=(int, ...), cents=(kind, field))


@pytest.mark.parametrize(
    ("kind", "data"),
    [
        *((kind, OLD) for kind in (Refund, Converted, Validated, Overridden, Refund | Note)),
        (model(0), OLD),
        (model(Field(default_factory=list), list[int]), OLD),
        (model(Field(0, alias="sum")), OLD),
        (model(..., Refund), {"order": 1, "cents": OLD}),
        (dict[str, list[Refund]], {"a": [{"order": 1}, OLD]}),
        (frozenset[Refund], [OLD]),
    ],
)
def test_an_unknown_key_beside_a_missing_field_is_refused(kind, data):
    """The error names both fields, but not the value."""
    with pytest.raises(CodecError, match="stored 'amount', and would use its default for 'cents';"):
        ValueCodec(kind).read(data, "refund")


@pytest.mark.parametrize(
    ("kind", "data"),
    [
        (Refund, {"order": 1}),
        (Refund, OLD | {"cents": 1}),
        (list[Refund], [{"order": 1}, OLD | {"cents": 1}]),
        (Computed, OLD),
        (Overridden, OLD | {"sum": 1}),
        (model(Field(0, validation_alias=AliasChoices("cents", "amount"))), OLD | {"gone": 1}),
        (model(Field(0, validation_alias=AliasPath("a", "b"))), OLD | {"a": {"b": 1}}),
        (model(Field(0, serialization_alias="out")), OLD | {"out": 0}),
        (model(Field(0, exclude=True)), OLD),
        (Reversed, {"items": [OLD, {"text": ""}]}),
    ],
)
def test_other_changes_still_decode(kind, data):
    """A field was only added or only removed, has an alias, or is never stored."""
    ValueCodec(kind).read(data, "refund")


async def test_the_job_waits_for_code_that_knows_the_old_name(alk_store):
    """It does not run after the rename, and gets its value once that is rolled back."""
    refunds = []

    def deploy(kind):
        def refund(refund: kind) -> None:
            refunds.append(refund)

        return (app := App(alk_store)), app.task(refund, name="refund")

    old, task = deploy(OldRefund)
    await task.enqueue(OldRefund(**OLD))
    (attempt,) = await drain(deploy(Refund)[0])
    assert (attempt.outcome, refunds) == ("retried", [])
    await drain(old, advance=True)
    assert refunds == [OldRefund(**OLD)]


@pytest.mark.parametrize("source", ["step", "child", "signal", "message"])
async def test_a_workflow_is_held_for_a_renamed_field(source):
    """The deploy comes after the value was saved. A signal or message may be anyone's JSON."""
    async with open_store("mem:") as store:

        def deploy(kind):
            app = App(store)

            def load() -> kind:
                return kind(1, 500)

            child = app.task(name="load")(load)

            @app.workflow(name="refund", keep_result=60)
            async def refund() -> int | None:
                job = current_job()
                if source in {"step", "child"}:
                    step = job.step("a", load) if source == "step" else job.call("a", child.bind())
                    value = await step
                await job.wait_for("go")
                if source in {"signal", "message"}:
                    value = await (job.wait_for if source == "signal" else job.receive)("in", kind)
                return dataclasses.astuple(value)[1]

            return app, refund

        old, refund = deploy(OldRefund)
        ref = await refund.enqueue()
        await drain(old)
        await (ref.signal if source == "signal" else ref.send)("in", OldRefund(1, 500))
        await ref.signal("go")
        held = pytest.raises(WorkflowHeld, match="no field for the stored 'amount'")
        with held if source in {"step", "child"} else contextlib.nullcontext():
            await drain(deploy(Refund)[0])
