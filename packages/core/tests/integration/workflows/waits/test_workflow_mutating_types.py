"""A class that changes its input gets a signal or a message as it was sent, in every run."""

import dataclasses
import uuid
from typing import Any

import pydantic
import pytest
from flow_rig import on_memory


async def received(site, kind, value, how="signal"):
    """Return what the first run and a replay get for `value`."""
    seen = []

    async def body(job):
        seen.append(await (job.wait_for if how == "signal" else job.receive)("in", kind))
        await job.wait_for("go")

    await site.start(body, "workflow")
    assert await getattr(site.ref, how)("in", value)
    await site.run()
    assert (await site.go()).state == "succeeded"
    return seen


@on_memory
@pytest.mark.parametrize("how", ["signal", "send"])
@pytest.mark.parametrize("key", ["price", "cost"])
@pytest.mark.parametrize("rest", [{}, {"count": 1}])
async def test_nested_data_is_changed_once(site, how, key, rest):
    """The class scales or renames a nested item, and the sender may leave out a default."""

    @dataclasses.dataclass
    class Order:
        body: dict[str, Any]
        count: int = 1

        def __post_init__(self):
            self.body["item"][key] = self.body["item"].pop("price") * 100

    seen = await received(site, Order, {"body": {"item": {"price": 5}}} | rest, how)
    assert [vars(each) for each in seen] == [{"body": {"item": {key: 500}}, "count": 1}] * 2


@on_memory
async def test_a_default_is_saved_if_the_class_can_read_its_output(site):
    """The class converts a nested item unless that has been done, and has a default factory."""

    @dataclasses.dataclass
    class Order:
        body: dict[str, Any]
        id: uuid.UUID = dataclasses.field(default_factory=uuid.uuid4)

        def __post_init__(self):
            if "price" in (item := self.body["item"]):
                item["cents"] = item.get("cents", 0) + item.pop("price") * 100

    first, replay = await received(site, Order, {"body": {"item": {"price": 5}}})
    assert (first.body, first) == ({"item": {"cents": 500}}, replay)


@on_memory
async def test_a_complete_signal_is_built_once_in_each_run(site):
    """No field needs a default, so there is nothing to save."""
    built = []

    class Token(pydantic.BaseModel):
        number: int = pydantic.Field(0, alias="Number")

        def model_post_init(self, _):
            built.append(self.number)

    await received(site, dict[int, list[Token]], {"1": [{"Number": 5}]})
    assert built == [5, 5]


@on_memory
async def test_only_the_first_decode_has_to_succeed(site):
    """A class with a default rejects a token that it has seen. The job still gets it."""
    unused = {5}

    @dataclasses.dataclass
    class Token:
        number: int
        note: str = ""

        def __post_init__(self):
            unused.remove(self.number)

    async def body(job):
        return (await job.wait_for("in", Token)).number

    await site.start(body, "workflow")
    assert await site.ref.signal("in", {"number": 5})
    assert (await site.run()).state == "succeeded"
