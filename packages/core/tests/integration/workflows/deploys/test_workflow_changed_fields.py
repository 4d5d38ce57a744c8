"""A deploy may add or drop a field that has its default, in any class that a workflow passes on."""

import dataclasses
import functools
import itertools

import attrs
import pydantic
import pytest
from deployment_rig import assert_held
from flow_rig import on_memory


def _dataclass(name, fields):
    def field(default):
        key = "default_factory" if callable(default) else "default"
        return dataclasses.field(**{} if default is ... else {key: default})

    return dataclasses.make_dataclass(name, [(n, t, field(d)) for n, (t, d) in fields.items()])


def _attrs(name, fields):
    def field(kind, default):
        key = "factory" if callable(default) else "default"
        return attrs.field(type=kind, **{} if default is ... else {key: default})

    return attrs.make_class(name, {key: field(*each) for key, each in fields.items()})


def _model(name, fields):
    def field(kind, default):
        return kind, pydantic.Field(default_factory=default) if callable(default) else default

    return pydantic.create_model(name, **{key: field(*each) for key, each in fields.items()})


def _define(make, name="Line", **fields):
    kind = make(name, {"sku": (str, ...), **fields})
    kind.__qualname__, kind.__module__ = f"<locals>.{name}", __name__
    return kind


def _deploy(site, how, lines):
    """Deploy a workflow that passes each of `lines` to a step or a child, and then waits."""

    def pack(line: type(lines[0])) -> None:
        site.do(line.sku)

    async def body(job):
        step = functools.partial(job.step, "pack", pack)
        if how == "gather":
            await job.gather("all", map(task.bind, lines))
        elif how == "map":
            await job.map("all", step, lines)
        elif how == "parallel":
            await job.parallel("all", *(functools.partial(step, each) for each in lines))
        else:
            for n, each in enumerate(lines):
                await job.step(f"pack-{n}", pack, line=each)
        await job.wait_for("go")

    site.deploy(body)
    task = site.app.task(pack, name="pack")


async def _status_after(site, how, before, after):
    _deploy(site, how, before)
    site.ref = await site.flow.enqueue()
    await site.run()
    _deploy(site, how, after)
    return await site.go()


_NOTE, _UNIT = (str | None, None), (str, "kg")
_each_library = pytest.mark.parametrize("make", [_dataclass, _attrs, _model])
_each_call = pytest.mark.parametrize("how", ["gather", "map", "parallel", "step"])


@on_memory
class TestChangedFields:
    """The job has finished its calls and waits, when a deploy changes the class of its items."""

    @_each_library
    @_each_call
    @pytest.mark.parametrize("direction", [1, -1], ids=["added", "dropped"])
    async def test_fields_with_defaults_hold_nothing(self, site, make, how, direction):
        """Fields with constant defaults and factories come or go, also in a nested class. The job
        finishes without repeating a call.
        """

        def lines(**more):
            box = _define(make, "Box", **more)
            line = _define(make, boxes=(list[box], ...), unit=_UNIT, **more)
            return [line(sku="a", boxes=[box(sku="x")]), line(sku="b", boxes=[], unit="g")]

        numbers = itertools.count()
        more = {"note": _NOTE, "tags": (list[str], list), "n": (int, lambda: next(numbers))}
        more["discount"] = float, 0
        status = await _status_after(site, how, *[lines(), lines(**more)][::direction])
        assert (status.state, sorted(site.effects)) == ("succeeded", ["a", "b"])

    @_each_call
    @pytest.mark.parametrize(
        ("unit", "given"),
        [("g", {}), ("kg", {"unit": "g"}), ("kg", {"sku": "b"}), ("kg", {"tags": ["x"]})],
        ids=["default", "optional", "required", "new"],
    )
    async def test_new_field_hides_no_other_change(self, site, how, unit, given):
        """The same deploy changes a default, or gives a field another value. The job is held."""
        old = _define(_model, unit=_UNIT)
        new = _define(_model, unit=(str, unit), note=_NOTE, tags=(list[str], list))
        status = await _status_after(site, how, [old(sku="a")], [new(**{"sku": "a"} | given)])
        assert_held(status, "differ")

    async def test_swapped_items_with_generated_ids_hold_the_job(self, site):
        """Two children differ only in a field that has a factory, and they change places."""
        old, new = (_define(_model, n=(int, lambda: 0), **more) for more in ({}, {"note": _NOTE}))
        before, after = [old(sku="a", n=n) for n in (1, 2)], [new(sku="a", n=n) for n in (2, 1)]
        assert_held(await _status_after(site, "gather", before, after), "differ")

    async def test_renamed_field_with_a_factory_holds_the_job(self, site):
        """A field whose default is unknown gets another name and another value."""
        old, new = (_define(_model, **{name: (int, lambda: 0)}) for name in "mn")
        status = await _status_after(site, "step", [old(sku="a", m=1)], [new(sku="a", n=2)])
        assert_held(status, "differ")

    async def test_swapped_classes_hold_the_job(self, site):
        """Two steps get classes that differ only in a constant field, and they change places."""
        lines = [_define(_model, name, kind=(str, name))(sku="a") for name in ("Charge", "Refund")]
        assert_held(await _status_after(site, "parallel", lines, lines[::-1]), "differ")

    @_each_library
    async def test_saved_value_can_lose_a_field(self, site, make):
        """A step has returned an instance, whose class then drops a field. The job finishes."""

        def flow(line):
            def load() -> line:
                return line(sku="a")

            async def body(job):
                loaded = await job.step("load", load)
                await job.wait_for("go")
                return loaded.sku

            return body

        await site.start(flow(_define(make, note=_NOTE)))
        site.deploy(flow(_define(make)))
        await site.go()
        assert await site.result() == "a"
