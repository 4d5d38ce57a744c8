"""A workflow is held if a replay gives its branches, steps or children different work."""

import functools
import json
from fractions import Fraction

import pytest
from deployment_rig import assert_held
from flow_rig import on_memory

from alkstore_core import App
from alkstore_core._state.keys import digest
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records, record
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain


@on_memory
class TestChangedArguments:
    """Replays with other items or arguments than the first run."""

    @pytest.mark.parametrize("kind", ["map", "parallel", "gather"])
    async def test_different_items_in_a_replay_hold_the_job(self, site, kind):
        """A workflow picks two unpaid items, pays them with `job.map`, `job.parallel` or
        `job.gather`, and sleeps. Its replay picks two other items, since the original ones are now
        paid, so the job is held. After a deploy that allows this difference with `job.changed`, the
        job finishes with the results of the original items.
        """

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

    async def test_job_finishes_after_a_change_to_its_gather_is_rolled_back(self, site):
        """A job waits in `job.gather` for a child. A deploy changes the child's argument and
        declares that with `job.changed`. The child finishes, and the deploy is rolled back. The job
        is not held, and returns the result for the original argument.
        """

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
    async def test_swapped_calls_that_look_alike_hold_the_job(self, site, difference):
        """A workflow has saved two steps in `job.parallel`, which call the methods `A.quote` and
        `B.quote`. The replay swaps the two calls. Although the methods have the same name, the swap
        is noticed and the job is held. A second case swaps two secret arguments that both print as
        `***`.
        """
        secret = type("Secret", (str,), {"__str__": lambda _: "***"})
        carriers = [type(name, (), {"quote": classmethod(lambda _: 1)}) for name in "AB"]
        calls = [(len, secret(each)) for each in "ab"]
        calls = [(each.quote,) for each in carriers] if difference == "class" else calls

        async def body(job):
            await job.parallel("p", *(functools.partial(job.step, "do", *each) for each in calls))
            await job.wait_for("go")

        await site.start(body)
        calls.reverse()
        assert_held(await site.go(), "from 'A." if difference == "class" else "arguments")

    @pytest.mark.parametrize("changed", [{"to": "b"}, {"cc": "a"}, {"to": "a", "cc": "b"}, {}])
    async def test_changed_keyword_arguments_hold_the_job(self, site, changed):
        """A step in `job.parallel` was saved with a keyword argument. The job is held if the replay
        gives that argument another value or name, adds one or removes it.
        """
        keywords = [{"to": "a"}]

        async def body(job):
            await job.parallel("p", lambda: job.step("mail", dict, **keywords[-1]))
            await job.wait_for("go")

        await site.start(body)
        keywords.append(changed)
        assert_held(await site.go(), "its arguments differ")

    async def test_numbered_steps_in_another_order_hold_the_job(self, site):
        """A loop mails two users in the steps `mail-0` and `mail-1`, and the list is reversed after
        `mail-0` has run. The job is held before `mail-1` can mail the first user again,
        even with `check_arguments=False`.
        """
        users = ["a", "b"]

        async def body(job):
            for n, user in enumerate(users):
                await job.step(f"mail-{n}", site.do, user)
                await job.wait_for(f"wait-{n}", signal="go")

        await site.start(body, check_arguments=False)
        users.reverse()
        assert_held(await site.go(), "arguments that 'mail-0' had")
        assert site.effects == ["a"]

    async def test_equal_sets_in_a_childs_arguments_do_not_hold(self, site):
        """A workflow passes a set as the argument of a child in `job.gather`. The replay passes an
        equal set whose elements iterate in another order. This does not count as a changed
        argument, so the job finishes instead of being held.
        """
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


def _in_batches(site, size, *changed):
    async def body(job):
        job.changed(*changed)
        for n, start in enumerate(range(0, 4, size)):
            await job.step(f"send-{n}", site.do, "abcd"[start : start + size])
            await job.wait_for(f"pause-{n}", signal="go")

    return body


async def _changes(site):
    events = await Fleet(site.store).timeline(site.ref.id)
    return [(each.name, each.state) for each in events if each.kind == "change"]


@on_memory
class TestCheckArguments:
    """A deploy changes the batch size of a loop that numbers its steps."""

    @pytest.mark.parametrize("size", [1, 3])
    async def test_job_is_held_until_a_rollback(self, site, size):
        """After a rollback, each item is sent once."""
        await site.start(_in_batches(site, 2))
        site.deploy(_in_batches(site, size))
        assert_held(await site.go(), "step 'send-0'", "roll it back", "counts as done")
        await site.redeploy(_in_batches(site, 2))
        assert (await site.result(), site.effects, await _changes(site)) == (None, ["ab", "cd"], [])

    async def test_declared_step_counts_as_done(self, site):
        """`job.changed` lets the job go on, as the timeline shows."""
        await site.start(_in_batches(site, 2))
        site.deploy(_in_batches(site, 3, "send-0"))
        assert (await site.go()).state == "succeeded"
        assert await _changes(site) == [("send-0", "excused")]

    async def test_timeline_of_each_job_shows_the_unchecked_mismatch(self, site, clock):
        """With `check_arguments=False`, two jobs go on. The timeline of each shows the mismatch
        while it waits, and also when only the kept job is left.
        """
        await site.start(_in_batches(site, 2), keep_finished="9999d")
        refs = [site.ref, await site.flow.enqueue()]
        await site.run()
        await site.redeploy(_in_batches(site, 3), keep_finished="9999d", check_arguments=False)
        for site.ref in refs:
            assert await _changes(site) == [("send-0", "undeclared")]
            assert (await site.go()).state == "succeeded"
        await clock.advance(1000 * 86_400)
        await site.store._runtime.session().prune_records(100)
        assert await _changes(site) == [("send-0", "undeclared")]

    async def test_drain_follows_the_option(self, site):
        """A workflow that needs `check_arguments=False` can be tested with replays."""

        async def body(job):
            await job.step("stamp", str, site.do(len(site.effects)))

        assert (await site.start(body, replay=True, check_arguments=False)).state == "succeeded"

    @pytest.mark.parametrize(
        ("call", "problem"),
        [
            ((repr, 1), "renamed or replaced, from 'str' to 'repr'; going on"),
            ((repr, 2), "from 'str' to 'repr', and its arguments differ"),
            ((Fraction.from_float, 1), "from 'str' to 'Fraction.from_float'; going on"),
            ((str, 2), "step 'do': its arguments differ from those of an earlier run; going on"),
        ],
    )
    async def test_hold_tells_a_renamed_function_from_other_arguments(self, site, call, problem):
        """It has both names of the function."""
        calls = [(str, 1)]

        async def body(job):
            await job.step("do", *calls[-1])
            await job.wait_for("go")

        await site.start(body)
        calls.append(call)
        assert_held(await site.go(), problem, "job.changed('do')")

    @pytest.mark.parametrize(
        ("args", "named", "problem"),
        [
            ((1, 3), {"default": 0}, "earlier run, first in argument 2; going on"),
            ((1, 2), {"default": 1}, "earlier run, in the keyword arguments (default); going on"),
            ((1, 2, 3), {"default": 0}, "earlier run; going on"),
        ],
    )
    async def test_hold_names_the_argument_that_differs(self, site, args, named, problem):
        """It shows no value, which could be a secret."""
        calls = [((1, 2), {"default": 0})]

        def total(*numbers, default):
            return sum(numbers, default)

        async def body(job):
            await job.step("do", total, *calls[-1][0], **calls[-1][1])
            await job.wait_for("go")

        await site.start(body)
        calls.append((args, named))
        assert_held(await site.go(), problem)

    async def test_record_without_the_name_of_its_function_is_compared(self, site, store):
        """Release 1.0 has stored only one digest of the name and the arguments."""
        await site.start(_in_batches(site, 2))
        records = Records(store)
        stored = await records.get(layout.step(site.ref.id, "send-0", "value"))
        saved = json.loads(stored.value)
        del saved["function"]
        assert saved["call"] == digest("Deployment do 'ab' {}")[:16]
        assert await records.replace(stored, record(stored.key, saved, 60, site.ref.id))
        assert_held(await site.redeploy(_in_batches(site, 3)), "or its function was renamed")
        await site.redeploy(_in_batches(site, 2))
        assert (await site.go()).state == "succeeded"

    async def test_option_is_a_flag_of_workflows(self, store):
        """`check_arguments` must be a bool, and `App.task` does not take it."""
        app = App(store)
        with pytest.raises(TypeError, match="True or False"):
            app.workflow(name="a", check_arguments="no")(lambda: None)
        with pytest.raises(TypeError, match="unknown option"):
            app.task(name="a", check_arguments=True)(lambda: None)


LAZY = {
    "range": range,
    "step": lambda n: range(0, 9, n),
    "nested slice": lambda n: {"rows": [slice(n, None)]},
    "keys": lambda n: {n: 0}.keys(),
    "values": lambda n: {0: n}.values(),
    "items": lambda n: {0: n}.items(),
}


def _with_argument(value):
    async def body(job):
        await job.step("mail", bool, value)
        await job.wait_for("go")

    return body


@on_memory
class TestRangesAndViews:
    """A finished step gets another range, slice or dictionary view."""

    @pytest.mark.parametrize("make", LAZY.values(), ids=LAZY)
    async def test_another_one_holds_the_job(self, site, make):
        """The rollback ends the hold."""
        await site.start(_with_argument(make(2)))
        assert_held(await site.redeploy(_with_argument(make(4))), "differ")
        await site.redeploy(_with_argument(make(2)))
        assert (await site.go()).state == "succeeded"

    async def test_the_order_of_a_view_does_not_count(self, site):
        """It can come from a set, whose order differs between processes."""
        await site.start(_with_argument({1: 1, 2: 2}.items()))
        await site.redeploy(_with_argument({2: 2, 1: 1}.items()))
        assert (await site.go()).state == "succeeded"

    async def test_a_step_that_release_0_7_has_saved_is_not_held(self, site, store):
        """Both releases store the same `call`, which has only the class of a range."""
        await site.start(_with_argument(range(2)))
        records = Records(store)
        stored = await records.get(layout.step(site.ref.id, "mail", "value"))
        saved = json.loads(stored.value)
        assert saved.pop("lazy") != saved["call"] == digest("NoneType bool range {}")[:16]
        assert await records.replace(stored, record(stored.key, saved, 60, site.ref.id))
        await site.redeploy(_with_argument(range(2)))
        assert (await site.go()).state == "succeeded"
