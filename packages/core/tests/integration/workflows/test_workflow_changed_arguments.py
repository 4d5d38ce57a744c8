"""A workflow is held if a replay gives its branches, steps or children different work."""

import functools
from dataclasses import field, make_dataclass

import pytest
from deployment_rig import assert_held
from flow_rig import on_memory

from alkstore_mem.testing import drain


@on_memory
class TestChangedArguments:
    """Replays with other items or arguments than the first run."""

    @pytest.mark.parametrize("kind", ["map", "parallel", "gather"])
    async def test_shrinking_query(self, site, kind):
        """The job is held. If the change is declared, the saved results are returned."""

        async def body(job, *changed):
            job.changed(*changed)
            unpaid = [each for each in "abcd" if each not in site.effects][:2]
            pay = functools.partial(job.step, "pay", site.do)
            if kind == "map":
                paid = await job.map("all", pay, unpaid)
            elif kind == "parallel":
                paid = await job.parallel("all", *(functools.partial(pay, x) for x in unpaid))
            else:
                paid = await job.gather("all", map(site.child.bind, unpaid))
            await job.sleep("s", 5)
            return list(paid)

        async def declared(job):
            return await body(job, "all*")

        assert_held(await site.start(body), "differ", "job.changed('all")
        await site.redeploy(declared)
        assert await site.result() == sorted(site.effects) == ["a", "b"]

    async def test_rollback_of_a_declared_gather(self, site):
        """The code that has started the children is not held, whichever code saw them end."""

        def flow(effect, *changed):
            async def body(job):
                job.changed(*changed)
                results = await job.gather("all", [site.child.using(delay=5).bind(effect)])
                await job.wait_for("go")
                return results

            return body

        site.deploy(flow("old"))
        site.ref = await site.flow.enqueue()
        await drain(site.app, replay=False)
        await site.redeploy(flow("new", "all"))
        await site.redeploy(flow("old"))
        await site.go()
        assert await site.result() == site.effects == ["old"]

    @pytest.mark.parametrize("difference", ["class", "masked text"])
    async def test_swapped_functions(self, site, difference):
        """Two calls differ although their methods have one name, or their arguments print alike."""
        secret = type("Secret", (str,), {"__str__": lambda _: "***"})
        carriers = [type(name, (), {"quote": classmethod(lambda _: 1)}) for name in "AB"]
        calls = [(len, secret(each)) for each in "ab"]
        calls = [(each.quote,) for each in carriers] if difference == "class" else calls

        async def body(job):
            await job.parallel("p", *(functools.partial(job.step, "do", *each) for each in calls))
            await job.wait_for("go")

        await site.start(body)
        calls.reverse()
        assert_held(await site.go(), "arguments")

    async def test_numbered_steps_in_another_order(self, site):
        """A new step does not get the item that a saved step had."""
        users = ["a", "b"]

        async def body(job):
            for n, user in enumerate(users):
                await job.step(f"mail-{n}", site.do, user)
                await job.wait_for(f"wait-{n}", signal="go")

        await site.start(body)
        users.reverse()
        assert_held(await site.go(), "arguments that 'mail-0' had")
        assert site.effects == ["a"]

    @pytest.mark.parametrize("kind", ["map", "parallel"])
    async def test_new_optional_field(self, site, kind):
        """Saved items get its default. Only a digest of a step's arguments is saved."""

        def flow(*fields, changed=()):
            line = make_dataclass("Line", [("id", int), *fields])(7)
            type(line).__qualname__, type(line).__module__ = "<locals>.Line", __name__

            async def body(job):
                job.changed(*changed)
                pack = functools.partial(job.step, "pack", lambda each: site.do(each.id))
                if kind == "map":
                    await job.map("all", pack, [line])
                else:
                    await job.parallel("all", functools.partial(pack, line))
                await job.wait_for("go")

            return body

        note = "note", str | None, field(default=None)
        await site.start(flow())
        status = await site.redeploy(flow(note))
        if kind == "parallel":
            assert_held(status, "call job.changed('all/0/pack')")
            await site.redeploy(flow(note, changed=["all/*/pack"]))
        await site.go()
        assert (await site.result(), site.effects) == (None, [7])

    async def test_sets_in_a_child_s_arguments(self, site):
        """Equal sets are the same work, although their JSON has another order."""
        numbers = [0, 8]  # They collide in a small set, which then keeps the order of insertion.

        async def body(job):
            numbers.reverse()
            return await job.gather("g", [count.bind(set(numbers))])

        site.deploy(body)

        @site.app.task(name="count")
        def count(items: set[int]) -> int:
            return len(items)

        site.ref = await site.flow.enqueue()
        await site.run()
        assert await site.result() == [2]
