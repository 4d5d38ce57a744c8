"""A saved value keeps its time zones, and the defaults of the fields that a deploy adds."""

import dataclasses
import itertools
from datetime import datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

import pydantic
import pytest
from deployment_rig import assert_held
from flow_rig import on_memory

from alkstore_core._codec.descriptions import add_zones
from alkstore_core._codec.unset import restore_unset, unset_fields
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records, record
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain

LESSON = datetime(2027, 3, 24, 9, tzinfo=ZoneInfo("Europe/Berlin"))
TICKS = itertools.count(1)


class Lesson(pydantic.BaseModel):
    """Has a time and an unset field."""

    at: datetime
    room: str = ""


def next_week(at):
    """Return the time a week later, by which the clocks have changed."""
    return (at + timedelta(weeks=1)).isoformat()


@pytest.mark.parametrize("how", ["step", "untyped", "transaction", "branch", "child"])
async def test_a_time_keeps_its_zone(sqlite_store, how):
    """The first run and each replay get nine o'clock in summer time."""
    app, seen = App(sqlite_store), set()

    def lessons(*_) -> list[Lesson]:
        return [Lesson(at=LESSON)]

    child = app.task(lessons)
    ways = {
        "step": lambda job: job.step("get", lessons),
        "untyped": lambda job: job.step("get", lambda: lessons()[:]),
        "transaction": lambda job: job.transaction("get", job.store.transaction, lessons),
        "branch": lambda job: job.race("race", only=lambda: job.step("get", lessons)),
        "child": lambda job: job.call("get", child.bind()),
    }

    @app.workflow
    async def book() -> None:
        value = await ways[how](current_job())
        (lesson,) = value[1] if how == "branch" else value
        seen.add((next_week(lesson.at), *lesson.model_fields_set))

    await book.enqueue()
    await drain(app)
    assert seen == {("2027-03-31T09:00:00+02:00", "at")}


@pytest.mark.parametrize("wrap", [lambda each: [each], lambda each: {"first": each}])
def test_release_1_0_can_read_a_description_with_zones(wrap):
    """It has only `restore_unset`, which ignores them."""
    value, copy = wrap(Lesson(at=LESSON)), Lesson(at=LESSON, room="")
    restore_unset(wrap(copy), add_zones(unset_fields(value), value, LESSON.isoformat()))
    assert copy.model_fields_set == {"at"}


def order_class(*added, style="dataclass", annotation=int, factory=TICKS.__next__):
    """Return a class with a field for each name in `added`, whose default differs in each call."""
    if style == "model":
        fields = {
            name: (annotation, pydantic.Field(default_factory=factory, alias=name.upper()))
            for name in added
        }
        return pydantic.create_model("Order", cents=(int, ...), **fields)
    fields = [(name, annotation, dataclasses.field(default_factory=factory)) for name in added]
    return dataclasses.make_dataclass("Order", [("cents", int), *fields])


class Shop:
    """A workflow that gets a list of orders from one checkpoint, and notes them in each run."""

    def __init__(self, site, how):
        self.site, self.how = site, how

    async def deploy(self, kind):
        """Run the job with this class, and return its status. The first call enqueues it."""
        site, how = self.site, self.how

        def load() -> dict[str, list[kind]]:
            return {"orders": [kind(cents=5)]}

        async def body(job):
            ways = {
                "step": lambda: job.step("get", load),
                "child": lambda: job.call("get", child.bind()),
                "signal": lambda: job.wait_for("get", dict[str, list[kind]]),
                "send": lambda: job.receive("get", dict[str, list[kind]]),
            }
            site.do(vars((await ways[how]())["orders"][0]))
            await job.wait_for("go")

        site.deploy(body)
        child = site.app.task(load, name="load")
        if not hasattr(site, "ref"):
            site.ref = await site.flow.enqueue()
            if how in {"signal", "send"}:
                assert await getattr(site.ref, how)("get", {"orders": [{"cents": 5}]})
        return await site.run()


@on_memory
@pytest.mark.parametrize("style", ["dataclass", "model"])
@pytest.mark.parametrize("how", ["step", "child", "signal", "send"])
async def test_the_factory_of_an_added_field_gives_one_value(site, how, style):
    """Two deploys each add a field. The timeline does not change."""
    shop = Shop(site, how)
    await shop.deploy(order_class(style=style))
    events = [(each.kind, each.name) for each in await Fleet(site.store).timeline(site.ref.id)]
    for added in (["id"], ["id"], ["id", "key"], ["id", "key"]):
        await shop.deploy(order_class(*added, style=style))
    first, again, second, last = site.effects[-4:]
    assert (again, last) == (first, second)
    assert second == first | {"key": second["key"]}
    timeline = await Fleet(site.store).timeline(site.ref.id)
    assert [(each.kind, each.name) for each in timeline] == events


@on_memory
async def test_an_added_field_is_stored_before_the_next_step(site):
    """The second one replaces the record that has the first, without another run."""

    def flow(*added):
        kind = order_class(*added)

        def load() -> kind:
            return kind(cents=5)

        async def body(job):
            order = await job.step("get", load)
            for name in added:
                await job.wait_for(name)
                await job.step(f"use-{name}", site.do, getattr(order, name))
            await job.wait_for(["id", "key", "go"][len(added)])

        return body

    await site.start(flow())
    for added in (["id"], ["id", "key"]):
        site.deploy(flow(*added))
        assert await site.ref.signal(added[-1])
        await site.run()
        assert len(site.handled) == 1
    assert ((await site.go()).state, len(site.effects)) == ("succeeded", 2)


@on_memory
async def test_defaults_of_an_earlier_outcome_are_ignored(site, store):
    """A redrive can replace the outcome of a `gather`, but not the record of its defaults."""
    shop = Shop(site, "child")
    await shop.deploy(order_class())
    stale = {"name": "get", "kind": "call", "of": "other", "value": [{"orders": [{"cents": 9}]}]}
    write = record(layout.step(site.ref.id, "get", "completed"), stale, 60, site.ref.id)
    assert await Records(store).replace(None, write)
    await shop.deploy(order_class("id"))
    assert [each["cents"] for each in site.effects] == [5, 5]


@on_memory
async def test_an_added_time_keeps_its_zone(site):
    """The run that saves it and the next one agree."""
    shop = Shop(site, "step")
    await shop.deploy(order_class())
    for _ in range(2):
        await shop.deploy(order_class("at", annotation=datetime, factory=lambda: LESSON))
    assert [each["at"].tzinfo for each in site.effects[1:]] == [LESSON.tzinfo] * 2


@on_memory
async def test_a_saved_default_that_no_longer_fits_is_replaced(site):
    """A deploy changes the type of the added field."""
    shop, text = Shop(site, "step"), lambda: str(next(TICKS))
    await shop.deploy(order_class())
    await shop.deploy(order_class("id"))
    for _ in range(2):
        await shop.deploy(order_class("id", annotation=str, factory=text))
    assert site.effects[2] == site.effects[3] != site.effects[1]


@on_memory
async def test_an_added_default_that_cannot_be_saved_holds_the_job_only_if_it_varies(site):
    """JSON cannot represent either of the two defaults."""
    shop = Shop(site, "step")
    await shop.deploy(order_class())
    varies = order_class("id", annotation=Any, factory=lambda: {next(TICKS)})
    assert_held(await shop.deploy(varies), "another value in every replay")
    await shop.deploy(order_class("id", annotation=Any, factory=object))
    assert (await site.go()).state == "succeeded"
