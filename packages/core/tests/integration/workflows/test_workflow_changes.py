"""A replay of an `App.workflow` repeats its history, apart from what `job.changed` declares."""

import asyncio
import functools
import itertools
import json
import uuid
from dataclasses import field, make_dataclass

import pytest
from flow_rig import engine_independent, on_memory, redrive, stored_job
from strict_rig import Deployment, assert_held

from alkstore_core._state.flows.holds import changes_key
from alkstore_core._store.records import Records
from alkstore_core.worker import Fail, TaskFailed, current_job
from alkstore_mem.testing import drain


@pytest.fixture
def site(store):
    """A workflow whose code the test can replace."""
    return Deployment(store)


def steps(site, text, *changed):
    """Return a workflow with a step for each word of `text`, and a wait for the word `go`."""

    async def body(job):
        job.changed(*changed)
        for name in text.split():
            await (job.wait_for("go") if name == "go" else job.step(name, site.do, name))

    return body


def in_branches(body, *changed):
    """Return a workflow that runs `body` in two branches."""

    async def outer(job):
        job.changed(*changed)
        await job.map("m", lambda _: body(job), [0, 1])

    return outer


async def excused(site):
    """Return the mismatches that `job.changed` has excused."""
    return json.loads((await Records(site.store).get(changes_key(site.ref.id))).value)


def _number() -> int:
    return 0


async def _renamed(site, job):
    await job.step("charge", site.do, "pay")


async def _moved(site, job):
    await job.parallel("p", lambda: job.step("pay", site.do, "pay"))


async def _other_kind(_site, job):
    await job.sleep("pay", 5)


async def _undecodable(_site, job):
    await job.step("pay", _number)


async def _fails(_site, _job):
    raise Fail("typo")


async def _returns(_site, _job):
    return


async def _new_wait(_site, job):
    await job.wait_for("approval")


async def _new_wait_that_has_ended(site, job):
    await job.sleep("pause", 0)
    await _renamed(site, job)


async def _repeats_a_name(site, job):
    await job.step("pay", site.do, "pay")
    await job.step("pay", site.do, "pay")


@on_memory
class TestUndeclared:
    """A deploy that contradicts the history holds the job, and a rollback finishes it."""

    @pytest.mark.parametrize(
        "bad",
        [
            *(_renamed, _moved, _other_kind, _undecodable, _fails, _returns),
            *(_new_wait, _new_wait_that_has_ended, _repeats_a_name),
        ],
    )
    async def test_rollback(self, site, bad):
        """Nothing runs twice, and neither the parent nor `on_dead` is told."""
        ids = []

        async def good(job):
            ids.append(job.id)
            await steps(site, "pay go ship")(job)

        site.deploy(good)
        site.ref = parent = await site.parent.enqueue()
        await site.run()
        site.deploy(functools.partial(bad, site))
        site.ref = site.flow.ref(ids[0])
        assert_held(await site.go())
        await site.redeploy(good)
        assert (await parent.result(timeout=0), site.effects) == (None, ["pay", "ship"])

    @pytest.mark.parametrize("text", ["charge go ship", "go ship", "check pay go ship", ""])
    async def test_rollback_in_branches(self, site, text):
        """Each branch has its own history."""
        await site.start(good := in_branches(steps(site, "pay go ship")))
        assert_held(await site.redeploy(in_branches(steps(site, text))), "'m/0/pay'")
        await site.redeploy(good)
        await site.go()
        assert (await site.result(), site.effects) == (None, ["pay", "pay", "ship", "ship"])

    async def test_hold_outlasts_an_unrelated_deploy(self, site):
        """No check depends on the version of the code. Run now ends it once the data is right."""

        async def body(job):
            if "pay" not in site.effects:
                await job.step("pay", site.do, "pay")
                await job.sleep("s", "1h")
                await job.step("ship", site.do, "ship")

        assert_held(await site.start(body), "returned before", "job.changed('pay', 's')")
        assert_held(await site.redeploy(body), "returned before")
        site.effects.clear()
        await site.run_now()
        assert (await site.result(), site.effects) == (None, ["ship"])

    async def test_passing_error_is_retried(self, site):
        """An error in replayed code holds the job only if it would otherwise die."""
        errors = [ConnectionError()]

        def body(job):
            if site.effects and errors:
                raise errors.pop()
            job.step_sync("a", site.do, "a")
            job.sleep_sync("s", 5)

        await site.start(body)
        assert (await site.result(), site.effects) == (None, ["a"])

    async def test_passing_error_after_a_hold(self, site):
        """It is retried too, because no further deploy may come."""
        errors = [ConnectionError()]

        async def corrected(job):
            if errors:
                raise errors.pop()
            await steps(site, "pay go")(job)

        await site.start(steps(site, "pay go"))
        site.deploy(steps(site, "charge go"))
        assert_held(await site.go())
        await site.redeploy(corrected)
        assert await site.result() is None

    @pytest.mark.parametrize("wrap", [lambda body: body, in_branches], ids=["top", "branch"])
    async def test_lasting_error_holds(self, site, wrap):
        """The job uses its retries once. Further bad deploys use none."""

        async def typo(_job):
            raise AttributeError("typo")

        await site.start(good := wrap(steps(site, "pay go")))
        await site.redeploy(wrap(typo))
        status = await site.go()
        assert (status.state, status.attempts) == ("pending", 2)
        assert status.last_error.endswith("now raises AttributeError: typo")
        assert (await site.redeploy(wrap(typo))).attempts == 2
        await site.redeploy(good)
        assert await site.result() is None

    @pytest.mark.parametrize("wrap", [lambda body: body, in_branches], ids=["top", "branch"])
    async def test_failure_that_is_no_longer_caught(self, site, wrap):
        """The job had gone on after a step's failure, so that failure does not kill it now."""

        def decline():
            raise Fail("declined")

        async def uncaught(job):
            await job.step("pay", decline)

        async def caught(job):
            try:
                await uncaught(job)
            except TaskFailed:
                await job.wait_for("go")

        await site.start(wrap(caught), max_attempts=1)
        site.deploy(wrap(uncaught), max_attempts=1)
        assert_held(await site.go(), "TaskFailed: step", "pay' failed")

    @pytest.mark.parametrize("decorator", ["workflow", "task"])
    async def test_old_failure_does_not_become_the_result(self, site, decorator):
        """The branch has charged since it caught that failure, even if its step is declared."""

        def decline():
            raise Fail("declined")

        def flow(*, reraises):
            async def buy(job):
                try:
                    await job.step("try", decline)
                except TaskFailed:
                    await job.step("note", int)
                    if reraises:
                        raise
                await steps(site, "pay go")(job)

            async def body(job):
                job.changed("p/0/try")
                await job.parallel("p", lambda: buy(job), return_exceptions=True)

            return body

        await site.start(flow(reraises=False), decorator)
        site.deploy(flow(reraises=True), decorator)
        assert (await site.go()).state == ("pending" if decorator == "workflow" else "failed")

    async def test_rollback_of_an_appended_step(self, site):
        """The reason has the line that lets the older code go on. The hold comes at once."""
        await site.start(steps(site, "pay mail go"))
        assert_held(await site.redeploy(steps(site, "pay go")), "call job.changed('mail') at")
        await site.redeploy(steps(site, "pay go", "mail"))
        await site.go()
        assert (await site.result(), site.effects) == (None, ["pay", "mail"])


@engine_independent
class TestDeclared:
    """`job.changed` lets a job continue, and each mismatch is stored for its timeline."""

    async def test_appending_needs_nothing(self, site):
        """Neither does a step's new argument."""

        async def new(job):
            await job.step("pay", site.do, "other")
            await steps(site, "go ship")(job)

        await site.start(steps(site, "pay go"))
        await site.redeploy(new)
        await site.go()
        assert (await site.result(), site.effects) == (None, ["pay", "ship"])

    async def test_insertion_and_removal(self, site):
        """The new step runs once, and the removed one is not needed."""
        await site.start(steps(site, "old go"))
        assert_held(await site.redeploy(steps(site, "new go last")), "job.changed('new')")
        status = await site.redeploy(steps(site, "new go last", "old", "new"))
        assert status.last_error.startswith("no longer held")
        await site.go()
        assert (await site.result(), site.effects) == (None, ["old", "new", "last"])
        assert set(await excused(site)) == {"old", "new"}

    async def test_rename_is_not_an_insertion(self, site):
        """Declaring only the new name does not let the same call run again."""

        async def renamed(job):
            job.changed("charge")
            await _renamed(site, job)

        await site.start(steps(site, "pay go"))
        assert_held(await site.redeploy(renamed), "the same call as the saved 'pay'")
        assert site.effects == ["pay"]

    async def test_inserted_lambda_is_not_a_rename(self, site):
        """All lambdas have the same name, so that says nothing about their work."""

        def flow(*names):
            async def body(job):
                job.changed("screen")
                for name in names:
                    await job.step(name, lambda: site.do(name))  # noqa: B023
                await job.wait_for("go")

            return body

        await site.start(flow("pay"))
        await site.redeploy(flow("screen", "pay"))
        assert ((await site.go()).state, site.effects) == ("succeeded", ["pay", "screen"])

    @pytest.mark.parametrize("is_in_branch", [False, True])
    async def test_inserted_step_that_fails(self, site, store, is_in_branch):
        """The job is dead, as with any step, so that a redrive can retry it."""
        outages = [Fail("unavailable")] * (1 + is_in_branch)

        def screen():
            if outages:
                raise outages.pop()

        async def new(job):
            job.changed("*screen")
            await job.step("screen", screen)
            await steps(site, "pay go")(job)

        wrap = in_branches if is_in_branch else lambda body: body
        await site.start(wrap(steps(site, "pay go")))
        assert (await site.redeploy(wrap(new))).state == "failed"
        await redrive(store, site.ref)
        assert (await site.go()).state == "succeeded"

    @pytest.mark.parametrize("decorator", ["workflow", "task"])
    async def test_failure_after_a_removed_wait(self, site, decorator):
        """It is the branch's own outcome, although the branch never reaches that wait again."""

        def decline():
            raise Fail("declined")

        def flow(text):
            async def buy(job):
                await steps(site, text)(job)
                try:
                    await job.step("pay", decline)
                except TaskFailed:
                    await job.step("undo", site.do, "undo")
                    raise

            async def body(job):
                job.changed("p/0/hold", "p/0/go")
                (error,) = await job.parallel("p", lambda: buy(job), return_exceptions=True)
                return type(error).__name__

            return body

        await site.start(flow("hold go"), decorator)
        await site.redeploy(flow(""), decorator)
        assert (await site.result(), site.effects) == ("TaskFailed", ["hold", "undo"])

    async def test_pattern(self, site):
        """`*` stands for the key of a branch. No other character is special."""
        await site.start(in_branches(steps(site, "pay go")))
        new = steps(site, "check[1] pay go")
        assert_held(await site.redeploy(in_branches(new, "check[1]", "m/?/*")))
        await site.redeploy(in_branches(new, "m/*/check[1]"))
        await site.go()
        assert site.effects == ["pay", "pay", "check[1]", "check[1]"]
        assert set(await excused(site)) == {"m/0/check[1]", "m/1/check[1]"}

    async def test_new_branch_of_parallel(self, site):
        """A function can be appended, because the others keep their positions."""

        def flow(names, *changed):
            async def body(job):
                job.changed(*changed)
                calls = (functools.partial(job.step, "do", site.do, name) for name in names)
                results = await job.parallel("p", *calls)
                await job.wait_for("go")
                return list(results)

            return body

        await site.start(flow("ab"))
        assert_held(await site.redeploy(flow("abc")), "job.changed('p')")
        assert_held(await site.redeploy(flow("cab", "p")), "'p/0/do'", "arguments")
        await site.redeploy(flow("abc", "p"))
        await site.go()
        assert await site.result() == site.effects == list("abc")

    async def test_sleep_in_a_branch_becomes_a_step(self, site):
        """The step runs, and the other branches get their outcomes after it."""

        def flow(first, *changed):
            async def body(job):
                job.changed(*changed)
                await job.parallel("p", lambda: first(job), lambda: rest(job))

            return body

        async def rest(job):
            await job.wait_for("go")
            await job.step("b", site.do, "b")

        await site.start(flow(lambda job: job.sleep("a", 5)), max_attempts=1)
        site.deploy(flow(lambda job: job.step("a", site.do, "a"), "p/0/a"))
        await site.go()
        assert (await site.result(), site.effects) == (None, ["a", "b"])


@on_memory
class TestSameWork:
    """`map`, `parallel` and `gather` get the same work in every run."""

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


@on_memory
class TestDecorators:
    """A job continues when its task changes from one decorator to the other."""

    @pytest.mark.parametrize("client", ["plain", "async", "blocking"])
    @pytest.mark.parametrize(
        ("first", "second"),
        [
            (("task", False), ("workflow", False)),
            (("task", False), ("workflow", True)),
            (("task", True), ("workflow", True)),
            (("workflow", True), ("task", True)),
        ],
    )
    async def test_nothing_is_repeated(self, site, client, first, second):
        """That includes the branches that `App.task` has saved like steps."""

        async def blocking(effect):
            return site.do(effect)

        send = {"plain": site.do, "async": site.do_async, "blocking": blocking}[client]

        def flow(decorator, has_steps):
            function = (lambda x: current_job().step("send", send, x)) if has_steps else send

            async def body(job):
                results = await job.map("m", function, ["a", "b"])
                results += await job.parallel("p", *(functools.partial(function, x) for x in "cd"))
                results += await job.gather("g", [site.child.bind("e")])
                await job.wait_for("go")
                return results

            return body, decorator

        await site.start(*flow(*first))
        await site.redeploy(*flow(*second))
        await site.go()
        assert await site.result() == sorted(site.effects) == list("abcde")

    async def test_held_job_continues_as_a_task(self, site, store):
        """Going back to `App.task` is a deploy like any other."""

        async def body(job):
            await asyncio.sleep(0)
            await job.wait_for("go")

        assert_held(await site.start(body))
        await site.redeploy(body, "task")
        assert (await stored_job(store, site.ref)).last_error.startswith("no longer held")
        assert (await site.go()).state == "succeeded"


@on_memory
class TestDrain:
    """`drain` replays a workflow as it goes."""

    @pytest.mark.parametrize(
        ("decorator", "replay", "is_held"),
        [
            ("workflow", None, True),
            ("workflow", False, False),
            ("task", None, False),
            ("task", True, True),
        ],
    )
    async def test_read_outside_a_step(self, site, decorator, replay, is_held):
        """The first test finds it, although the job never waits."""

        def body(job):
            job.step_sync("a", site.do, str(uuid.uuid4()))

        status = await site.start(body, decorator, replay=replay)
        if is_held:
            assert_held(status, "arguments")
        assert (status.state == "succeeded", len(site.effects)) == (not is_held, 1)

    async def test_step_that_changes_its_argument(self, site):
        """A replay would not call it, and so would lack the change."""

        def body(job):
            job.step_sync("add", list.append, [], 1)

        assert_held(await site.start(body, replay=None), "changed during the call")

    async def test_replays_are_few_and_hidden(self, site):
        """They grow with the logarithm of the steps, and are not among the returned attempts."""
        passes = itertools.count()

        async def body(job):
            for n in range(100):
                next(passes)
                await job.step(f"s{n}", site.do, n)

        await site.start(body, replay=None)
        assert (site.effects, len(site.handled)) == (list(range(100)), 1)
        assert 200 < next(passes) < 600

    async def test_asyncio_branches_of_a_task(self, site):
        """`replay=True` runs them as it would without the option."""

        async def body(job):
            await asyncio.gather(*(job.step(name, site.do_async, name) for name in "ab"))
            await job.sleep("s", 5)

        await site.start(body, "task", replay=True)
        assert (await site.result(), sorted(site.effects)) == (None, ["a", "b"])
