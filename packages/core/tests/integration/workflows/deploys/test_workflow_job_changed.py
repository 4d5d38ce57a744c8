"""A deploy that contradicts saved checkpoints holds the job, unless `job.changed` declares it."""

import functools
import json

import pytest
from deployment_rig import assert_held
from flow_rig import engine_independent, on_memory, redrive

from alkstore_core import DatabaseError
from alkstore_core._state.flows.holds import changes_key
from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.worker import Fail, Retry, TaskFailed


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
    async def test_bad_deploy_holds_the_job_until_a_rollback(self, site, bad):
        """A child workflow has saved a payment step and is suspended. A deploy contradicts its
        saved checkpoints, for example by renaming that step, so the job is held. After a rollback,
        the child and its parent finish, and the payment is not repeated.
        """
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
    async def test_bad_deploy_in_a_branch_holds_until_a_rollback(self, site, text):
        """A workflow is suspended inside its `map` branches, each of which has saved a step. A
        deploy renames or removes that step, or inserts another before it, so the job is held. After
        a rollback, the job finishes without repeating a step.
        """
        await site.start(good := in_branches(steps(site, "pay go ship")))
        assert_held(await site.redeploy(in_branches(steps(site, text))), "'m/0/pay'")
        await site.redeploy(good)
        await site.go()
        assert (await site.result(), site.effects) == (None, ["pay", "pay", "ship", "ship"])

    async def test_hold_outlasts_an_unrelated_deploy(self, site):
        """If its order is unpaid, a workflow runs a "pay" step, sleeps and runs a "ship" step. The
        replay after the sleep finds the order paid and skips the saved checkpoints, so the job is
        held. It stays held after a deploy that keeps this logic. Once the order is marked unpaid
        again, `Fleet.run_now` lets the job finish.
        """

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

    async def test_transient_error_in_a_replay_is_retried(self, site):
        """A workflow saves a step and sleeps. Its replay raises `ConnectionError` once, before
        reaching the saved step. The job is retried instead of held, and succeeds without repeating
        the step.
        """
        errors = [ConnectionError()]

        def body(job):
            if site.effects and errors:
                raise errors.pop()
            job.step_sync("a", site.do, "a")
            job.sleep_sync("s", 5)

        await site.start(body)
        assert (await site.result(), site.effects) == (None, ["a"])

    async def test_transient_error_after_a_hold_is_retried(self, site):
        """A job is held after a bad deploy, and a second deploy corrects its code. The corrected
        code raises `ConnectionError` the first time that it runs. The job is retried as usual, and
        finishes without a third deploy.
        """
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
    async def test_persistent_error_in_a_replay_holds_the_job(self, site, wrap):
        """After a deploy, a suspended workflow always raises before it reaches its saved step. When
        its retries run out, the job is held instead of dead, and has used no attempt. Deploying the
        same bug again holds it at once, and a rollback lets the job finish.
        """

        async def typo(_job):
            raise AttributeError("typo")

        await site.start(good := wrap(steps(site, "pay go")))
        await site.redeploy(wrap(typo))
        status = await site.go()
        assert_held(status, "now raises AttributeError: typo")
        assert [each.error for each in status.errors] == ["AttributeError: typo"] * 2
        events = await Fleet(site.store).timeline(site.ref.id)
        assert [each.state for each in events if each.kind == "attempt"] == ["held"]
        assert_held(await site.redeploy(wrap(typo)))
        assert len(site.handled) == 1
        await site.redeploy(good)
        assert await site.result() is None

    async def test_job_has_all_its_retries_after_a_hold(self, site, clock):
        """A replay raises until the job is held, with a growing backoff. The corrected code then
        fails four times in the replay and four times after it, and the job still succeeds with
        `max_attempts=5`.
        """
        times, early, late = [], [ConnectionError()] * 4, [ConnectionError()] * 4

        async def typo(_job):
            times.append(clock.now())
            raise AttributeError("typo")

        async def corrected(job):
            if early:
                raise early.pop()
            await steps(site, "pay go")(job)
            if late:
                raise late.pop()

        await site.start(steps(site, "pay go"), max_attempts=5, backoff=10)
        await site.redeploy(typo)
        times.clear()
        assert_held(await site.go())
        assert len(times) == 5
        assert times[4] - times[3] > 2 * (times[1] - times[0]) > 0
        status = await site.redeploy(corrected)
        assert (status.state, status.attempts, site.effects) == ("succeeded", 5, ["pay"])

    async def test_outage_in_a_replay_does_not_hold_the_job(self, site):
        """A replay on the job's last attempt raises `Retry` because the database is down. That
        says nothing about the code, so the job is not held.
        """

        async def body(job):
            if site.effects:
                raise Retry("away") from DatabaseError("down")
            await steps(site, "pay go")(job)

        await site.start(body, max_attempts=1)
        status = await site.go()
        assert (status.state, status.last_error) == ("failed", "away: DatabaseError: down")

    async def test_removed_winner_of_a_race_holds_the_job(self, site):
        """A deploy removes the branch that has won a race. The job is held, and the reason names
        that branch.
        """

        def racing(name):
            async def body(job):
                await job.race("r", **{name: functools.partial(job.step, "do", int)})
                await job.wait_for("go")

            return body

        await site.start(racing("old"))
        site.deploy(racing("new"))
        assert_held(await site.go(), "its winner 'old' is no longer one of its branches")

    async def test_another_error_in_a_held_replay_uses_no_attempt(self, site):
        """A job with attempts left is held because its replay raised `Fail`. The next deploy raises
        an ordinary error there. The job stays held, and uses no attempt.
        """

        async def refuse(_job):
            raise Fail("refused")

        async def typo(_job):
            raise AttributeError("typo")

        await site.start(steps(site, "pay go"))
        await site.redeploy(refuse)
        assert_held(await site.go(), "refused")
        assert_held(await site.redeploy(typo), "typo")

    @pytest.mark.parametrize("wrap", [lambda body: body, in_branches], ids=["top", "branch"])
    async def test_failure_that_is_no_longer_caught_holds_the_job(self, site, wrap):
        """A workflow catches the failure of a step, and then waits for a signal. A deploy removes
        the `except` block, so the saved failure is uncaught in the replay. The job is held instead
        of dead.
        """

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
        """A branch of `job.parallel(return_exceptions=True)` catches a step's failure, saves a
        "pay" step and waits for a signal. A deploy makes the branch re-raise that failure, so the
        replay never reaches "pay". The job must not succeed with the failure as the branch's
        result. It stays pending.
        """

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
        assert (await site.go()).state == "pending"

    async def test_rollback_of_an_added_step_needs_job_changed(self, site):
        """A suspended job has saved a "mail" step, and a rollback brings back code without that
        step. The job is held, with a reason that advises calling `job.changed('mail')`. Deploying
        that call lets the job finish.
        """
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

    async def test_appended_step_needs_no_declaration(self, site):
        """A workflow has saved a "pay" step, and waits for a signal. A deploy adds a "ship"
        step at the end, without declaring it with `job.changed`. The job still finishes: it ships,
        and does not pay again.
        """
        await site.start(steps(site, "pay go"))
        await site.redeploy(steps(site, "pay go ship"))
        await site.go()
        assert (await site.result(), site.effects) == (None, ["pay", "ship"])

    async def test_excused_mismatches_are_kept_as_long_as_the_job(self, site, clock):
        """`job.changed` excuses a removed step, and the job then waits for longer than finished
        jobs are kept. The timeline still has the excused mismatch.
        """

        async def new(job):
            job.changed("pay")
            await steps(site, "go ship")(job)
            await job.wait_for("end")

        await site.start(steps(site, "pay go"))
        site.deploy(new)
        await site.go()
        await clock.advance(10**8)
        await site.store._runtime.session().prune_records(100)
        assert list(await excused(site)) == ["pay"]

    async def test_declared_insertion_and_removal_end_the_hold(self, site):
        """A deploy replaces a saved step with a new one, so the job is held. A second deploy that
        names both steps in `job.changed` ends the hold: the new step runs once, and both changes
        are recorded.
        """
        await site.start(steps(site, "old go"))
        assert_held(await site.redeploy(steps(site, "new go last")), "job.changed('new')")
        status = await site.redeploy(steps(site, "new go last", "old", "new"))
        assert status.last_error.startswith("no longer held")
        await site.go()
        assert (await site.result(), site.effects) == (None, ["old", "new", "last"])
        assert set(await excused(site)) == {"old", "new"}

    async def test_rename_is_not_an_insertion(self, site):
        """A workflow has saved a "pay" step, and a deploy renames that step to "charge". The new
        code calls only `job.changed("charge")`, as if the step had been added. Because "charge"
        makes the same call as the saved "pay", the job is held instead of paying twice.
        """

        async def renamed(job):
            job.changed("charge")
            await _renamed(site, job)

        await site.start(steps(site, "pay go"))
        assert_held(await site.redeploy(renamed), "the same call as the saved 'pay'")
        assert site.effects == ["pay"]

    async def test_inserted_lambda_is_not_a_rename(self, site):
        """A job has saved a "pay" step. A deploy inserts a "screen" step before it, and declares
        that with `job.changed`. Both steps call the same lambda, but "screen" is not mistaken for a
        renamed "pay": it runs, and the job succeeds.
        """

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
    async def test_failure_of_an_inserted_step_makes_the_job_dead(self, site, store, is_in_branch):
        """A deploy inserts a step before a saved one, and declares it with `job.changed`. If the
        new step fails, the job is dead rather than held, and a redrive retries the step.
        """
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
    async def test_failure_after_a_removed_wait_is_the_branchs_result(self, site, decorator):
        """A branch of `job.parallel(return_exceptions=True)` is suspended at a wait. A deploy
        removes that wait, and declares the removal with `job.changed`. The branch continues, and
        its next step fails. `parallel` returns that failure as the branch's result, so the job
        succeeds.
        """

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

    async def test_only_the_asterisk_is_a_wildcard(self, site):
        """A deploy inserts a step named `check[1]` into every branch of the `map` named `m`.
        Declaring it with `job.changed('m/*/check[1]')` works, because `*` matches any branch and
        the brackets are taken literally. A pattern with `?` for the branch matches nothing, so the
        job is held.
        """
        await site.start(in_branches(steps(site, "pay go")))
        new = steps(site, "check[1] pay go")
        assert_held(await site.redeploy(in_branches(new, "check[1]", "m/?/*")))
        await site.redeploy(in_branches(new, "m/*/check[1]"))
        await site.go()
        assert site.effects == ["pay", "pay", "check[1]", "check[1]"]
        assert set(await excused(site)) == {"m/0/check[1]", "m/1/check[1]"}

    async def test_declared_branch_can_be_appended_to_parallel(self, site):
        """A suspended job has finished a `job.parallel` of two functions. A deploy adds a third
        function, and declares that with `job.changed`. If the new function comes last, it runs and
        the job finishes. If it comes first, the job is held.
        """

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

    async def test_declared_sleep_in_a_branch_can_become_a_step(self, site):
        """A job is suspended in `job.parallel`, where one branch sleeps and another waits for a
        signal. A deploy replaces the sleep with a step of the same name, and declares that with
        `job.changed`. Once the signal is sent, the new step runs and the job succeeds.
        """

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
