"""A signal of the wrong type holds a workflow, until the value or the code is corrected."""

import functools

import pytest
from deployment_rig import assert_held
from flow_rig import on_memory

from alkstore_core import CodecError
from alkstore_core.fleet import Fleet
from alkstore_core.worker import Fail
from alkstore_mem.testing import drain


def _waiting(how, kind):
    """Return a workflow that waits for the signal `n`, and returns its value."""

    async def body(job):
        wait = functools.partial(job.wait_for, "n", kind, timeout=60)
        if how == "named":
            return await job.wait_for("round", kind, signal="n", timeout=60)
        if how == "race":
            return (await job.race("r", a=wait, b=lambda: job.wait_for("never")))[1]
        if how == "shared":
            return (await job.race("r", a=wait, b=wait))[1]
        if how == "nested":
            return (await job.map("m", lambda _: job.parallel("p", wait), [0, 1]))[1][0]
        return await wait()

    return (lambda job: job.wait_for_sync("n", kind, timeout=60)) if how == "plain" else body


async def _start(site, body):
    """Run a job up to its wait, without passing that wait's timeout."""
    site.deploy(body)
    site.ref = await site.flow.enqueue()
    await drain(site.app)


async def _send(site, value, name="n"):
    assert await site.ref.signal(name, value)
    return await site.run()


_each_wait = pytest.mark.parametrize("how", ["async", "plain", "named", "race", "shared", "nested"])


@pytest.mark.repeat_on("(?=.*(sqlite|postgres)).*(named|shared|nested)")
@_each_wait
async def test_next_signal_ends_the_hold(site, clock, how):
    """Each wrong value holds the job. A right one is accepted even after the wait's timeout."""
    await _start(site, _waiting(how, int))
    for value in ("many", [1]):
        assert_held(await _send(site, value), "signal 'n'", "send the signal again")
    flow = await Fleet(site.store).workflow(site.ref.id)  # The status page offers these signals.
    assert {(each.signal or each.name, each.until) for each in flow.waiting_for} == {("n", None)}
    await clock.advance(3600)
    assert_held(await site.run_now(), "send the signal again")
    await _send(site, 0)
    assert (await site.result(), site.effects) == (0, [])


@on_memory
class TestMistypedSignals:
    """Which values are kept, and which errors still reach the workflow."""

    @_each_wait
    async def test_rollback_delivers_the_latest_value(self, site, how):
        """A deploy has changed the type, so signals hold the job. A rollback needs no new one."""
        await _start(site, _waiting(how, str))
        site.deploy(_waiting(how, int))
        assert_held(await _send(site, "first"))
        assert_held(await _send(site, "second"))
        await site.redeploy(_waiting(how, str))
        assert await site.result() == "second"

    @pytest.mark.parametrize("is_in_branch", [False, True])
    async def test_used_value_cannot_be_replaced(self, site, is_in_branch):
        """The job has got a value before a deploy changes the type. It is held and refuses another
        value, and finishes with the first after a rollback.
        """

        def flow(kind):
            async def body(job):
                waits = lambda: job.wait_for("n", kind), lambda: job.wait_for("go")
                if is_in_branch:
                    return list(await job.parallel("p", *waits))
                return [await wait() for wait in waits]

            return body

        await site.start(flow(str))
        await _send(site, "first")
        await site.redeploy(flow(int))
        assert_held(await site.go(), "signal 'n'")
        assert not await site.ref.signal("n", 2)
        await site.redeploy(flow(str))
        assert await site.result() == ["first", True]

    async def test_value_of_an_earlier_wait_cannot_be_replaced(self, site):
        """One wait accepts a value, and a second wait for the same signal does not."""

        async def body(job):
            await job.wait_for("n", str)
            await job.wait_for("again", int, signal="n")

        await site.start(body)
        assert_held(await _send(site, "first"), "already used")
        assert not await site.ref.signal("n", 2)

    async def test_deployed_handler_gets_the_error(self, site):
        """A deploy adds `except CodecError` while the job is held. The job takes that path, and
        then refuses another value.
        """

        async def body(job):
            try:
                return await job.wait_for("n", int)
            except CodecError:
                return await job.wait_for("go")

        await _start(site, _waiting("async", int))
        assert_held(await _send(site, "many"))
        await site.redeploy(body)
        assert not await site.ref.signal("n", 2)
        await site.go()
        assert await site.result() is True

    async def test_job_that_has_compensated_dies(self, site):
        """The workflow refunds and raises the error again, so no other value may continue it."""

        async def body(job):
            try:
                await job.wait_for("n", int)
            except CodecError:
                await job.step("refund", site.do, "refund")
                raise

        await site.start(body)
        assert ((await _send(site, "x")).state, site.effects) == ("failed", ["refund", "on_dead"])

    async def test_hold_reopens_each_wrong_signal_and_retries_no_step(self, site):
        """Two branches get wrong values, and a third has a failed step. The signals can be
        corrected in any order. The job then dies of the step, which has run once.
        """

        def decline():
            raise Fail(site.do("declined"))

        async def body(job):
            waits = [functools.partial(job.wait_for, name, int) for name in "ab"]
            await job.parallel("p", *waits, lambda: job.step("pay", decline))

        await site.start(body)
        await _send(site, "x", "a")
        assert_held(await _send(site, "x", "b"), "signal 'a'")
        assert_held(await _send(site, 2, "b"), "signal 'a'")
        assert "declined" in (await _send(site, 1, "a")).last_error
        assert site.effects == ["declined", "on_dead"]

    async def test_correction_is_refused_until_the_next_hold(self, site):
        """Of two wrong signals, one is corrected, and its branch goes on to a long wait. The other
        sender is told false meanwhile, and can correct it once the job is held again.
        """

        async def body(job):
            async def approve(name):
                value = await job.wait_for(name, int)
                await job.wait_for("go")
                return value

            return await job.map("m", approve, ["a", "b"])

        await site.start(body)
        for value, name in [("x", "a"), ("x", "b"), (1, "a")]:
            await _send(site, value, name)
        assert not await site.ref.signal("b", 2)
        assert_held(await site.go(), "signal 'b'")
        await _send(site, 2, "b")
        assert await site.result() == [1, 2]

    async def test_correction_wins_the_race_that_the_wrong_value_has_won(self, site, clock):
        """A wrong value comes before a race's deadline, and two corrections after it."""

        async def body(job):
            waits = {"late": lambda: job.sleep("s", 60), "ok": lambda: job.wait_for("n", int)}
            return list(await job.race("r", **waits))

        await _start(site, body)
        for value in ("x", "y"):
            assert_held(await _send(site, value))
            await clock.advance(3600)
            assert_held(await site.run_now())
        await _send(site, 1)
        assert await site.result() == ["ok", 1]

    async def test_correction_does_not_overtake_an_earlier_signal(self, site, clock):
        """A refusal comes before a mistyped approval, and wins a race after the correction."""

        async def body(job):
            await job.wait_for("first", int, signal="n")
            waits = {name: functools.partial(job.wait_for, name) for name in ("n", "no")}
            return (await job.race("r", **waits))[0]

        await _start(site, body)
        for value, name in [(None, "no"), ("x", "n"), (1, "n")]:
            await _send(site, value, name)
            await clock.advance(5)
        assert await site.result() == "no"

    async def test_wait_that_a_deploy_has_moved_can_be_corrected(self, site):
        """A deploy moves the job's wait into a branch. The old wait has not used any value."""

        async def moved(job):
            job.changed("n")
            return await _waiting("race", int)(job)

        await _start(site, _waiting("async", int))
        site.deploy(moved)
        assert_held(await _send(site, "x"), "send the signal again")
        await _send(site, 1)
        assert await site.result() == 1
