"""A deploy that contradicts saved checkpoints holds the job, unless `job.changed` declares it."""

import functools
import json

import pytest
from deployment_rig import assert_held
from flow_rig import engine_independent, on_memory, redrive

from alkstore_core._state.flows.holds import changes_key
from alkstore_core._store.records import Records
from alkstore_core.worker import Fail, TaskFailed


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
class TestUndeclaredChanges:
    """Deploys without `job.changed`, and their rollbacks."""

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


async def excused(site):
    """Return the mismatches that `job.changed` has excused."""
    return json.loads((await Records(site.store).get(changes_key(site.ref.id))).value)


@engine_independent
class TestDeclaredChanges:
    """Deploys that `job.changed` lets a job continue through."""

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
