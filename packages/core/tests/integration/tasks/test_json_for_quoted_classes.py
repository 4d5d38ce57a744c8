"""JSON that is given in place of a class which quotes another arrives unchanged, as in 0.6."""

import functools
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Optional

import pytest
from flow_rig import OnMemory

from alkstore_core import App, current_job
from alkstore_mem.testing import drain


@dataclass
class Node:
    """Release 0.6 ignores this class as an annotation."""

    children: list["Node"]
    tags: set[str] = field(default_factory=set)


@dataclass
class Link:
    """Release 0.6 does not ignore this one."""

    rest: Optional["Link"] = None
    either: Node | int = 0


def with_tenant(function):
    """Take an argument that the function does not have."""

    @functools.wraps(function)
    async def wrapper(_tenant, *args, **kwargs):
        return await function(*args, **kwargs)

    return wrapper


class TestQuotedClasses(OnMemory):
    """Arguments and results under an annotation with `Node`."""

    async def test_each_value_arrives_as_it_was_given(self, app, caplog):
        """Dictionaries and instances pass through arguments, steps, children and results."""

        async def echo(nodes: list[Node]) -> list[Node]:
            return nodes

        child, decorated = app.task(echo), app.task(with_tenant(echo), name="decorated")

        @app.workflow(name="flow", keep_result=600)
        async def flow(nodes: list[Node]) -> list[Node]:
            nodes = await current_job().step("step", echo, nodes)
            nodes = await current_job().call("child", child.bind(nodes))
            return await current_job().call("decorated", decorated.bind("north", nodes))

        for value in [{"children": []}], [Node([Node([])])], [{"other": 1}]:
            ref = await flow.enqueue(value)
            await drain(app)
            assert await ref.result() == value
        assert caplog.text.count("argument 'nodes' of task 'flow' does not match") == 1

    async def test_a_step_can_return_what_an_unannotated_one_can(self, app):
        """A step returns a dictionary that is not plain JSON."""

        def load() -> Node:
            return {"price": Decimal(1)}

        @app.task(keep_result=600)
        async def flow() -> str:
            return repr(await current_job().step("load", load))

        ref = await flow.enqueue()
        await drain(app)
        assert await ref.result() == repr(load())

    async def test_other_mismatches_are_rejected(self, app):
        """A wrong instance is rejected, and so is a dictionary for a class that 0.6 decodes."""

        @app.task
        def walk(node: Node | None = None, link: Link | None = None) -> None: ...

        for arguments in {"node": Link()}, {"link": {"rest": None}}:
            with pytest.raises(TypeError, match="argument"):
                await walk.enqueue(**arguments)

    async def test_a_new_annotation_applies_to_a_waiting_job(self, app, store):
        """After a deploy has changed the annotation to an ordinary class, the job gets that."""

        def before(value: Node) -> None: ...

        def after(value: Link) -> None:
            got.append(value)

        await app.task(before, name="walk").enqueue({"rest": None})
        got, deployed = [], App(store)
        deployed.task(after, name="walk")
        await drain(deployed)
        assert got == [Link()]

    async def test_variadic_parameters_take_dictionaries(self, app):
        """Dictionaries arrive unchanged in `*args` and `**kwargs`."""

        @app.task(keep_result=600)
        def walk(*nodes: Node, **named: Node) -> str:
            return repr((nodes, named))

        ref = await walk.enqueue({"children": []}, root={})
        await drain(app)
        assert await ref.result() == walk({"children": []}, root={})
