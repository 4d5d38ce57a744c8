"""How a held job is reported, and how its hold ends."""

import asyncio
import functools
import logging
import uuid

import pytest
from deployment_rig import assert_held
from flow_rig import engine_independent, stored_job

from alkstore_core._store.records import Records
from alkstore_core._workflows import versions
from alkstore_core.fleet import Fleet
from alkstore_core.worker import Fail, Snooze, WorkflowHeld
from alkstore_mem.testing import drain, eager

pytestmark = pytest.mark.interpreter


async def _sleeps(_site, _job):
    await asyncio.sleep(1)


@engine_independent
class TestHeldJobs:
    """A held job is neither failed nor finished."""

    async def test_hold_is_logged_once(self, site, caplog):
        """A workflow is held because it awaits `asyncio.sleep` outside a step. It is tried again
        after a deploy, and again after `run_now`, and breaks the same rule each time. Only one
        `workflow.held` error is logged in all.
        """
        body = functools.partial(_sleeps, site)
        await site.start(body)
        await site.redeploy(body)
        await site.run_now()
        errors = [each for each in caplog.records if each.levelno >= logging.ERROR]
        assert [each.event_name for each in errors] == ["alkstore.workflow.held"]

    async def test_ended_hold_leaves_no_record(self, site, store):
        """A job is held, and a deploy replaces the code that broke the rule. When the job runs
        again, the database record that marks it as held is deleted. Its `last_error` then starts
        with "no longer held".
        """

        def snoozes(_job):
            raise Snooze(10**10)

        await site.start(functools.partial(_sleeps, site))
        assert len([each async for each in Records(store).scan("held/")]) == 1
        site.deploy(snoozes)
        await drain(site.app)
        assert (await site.ref.status()).last_error.startswith("no longer held: ")
        assert [each async for each in Records(store).scan("held/")] == []

    async def test_finished_job_is_not_shown_as_held(self, site, store):
        """A job is held, and a deploy replaces its code with a function that returns at once.
        `Fleet.search` then shows the job as succeeded, with an error text that starts with "no
        longer held".
        """
        await site.start(functools.partial(_sleeps, site))
        await site.redeploy(lambda _: None, keep_finished="1d")
        (found,) = await Fleet(store).search(task="flow")
        assert (found.state, found.error[:14]) == ("succeeded", "no longer held")

    async def test_corrected_job_can_die(self, site, store):
        """A job is held before its first checkpoint, and a deploy replaces its code with a function
        that raises `Fail`. The job is then dead instead of held, and `on_dead` runs.
        """

        def fails(_job):
            raise Fail("declined")

        await site.start(functools.partial(_sleeps, site))
        await site.redeploy(fails)
        assert (await stored_job(store, site.ref)).last_error == "declined"
        assert site.effects == ["on_dead"]

    async def test_store_stays_usable_after_a_hold(self, site, store):
        """A workflow awaits an enqueue outside a step, which is forbidden, so the job is
        interrupted there and held. The interrupted call does not block the store: a later enqueue
        from other code succeeds.
        """

        async def body(job):
            await job.store.queue("other").enqueue(1)
            await asyncio.sleep(0)

        assert_held(await site.start(body))
        async with asyncio.timeout(20):
            assert await store.queue("other").enqueue(2)

    async def test_held_job_can_be_cancelled(self, site):
        """`ref.cancel` on a held job returns true, and the job's state becomes `cancelled`."""
        await site.start(functools.partial(_sleeps, site))
        assert await site.ref.cancel()
        assert (await site.ref.status()).state == "cancelled"

    async def test_drain_raises_workflow_held(self, site):
        """The test helper `drain` runs a workflow that breaks a rule by awaiting something other
        than a checkpoint. The job is held, and `drain` raises `WorkflowHeld` with that reason.
        """
        site.deploy(functools.partial(_sleeps, site))
        await site.flow.enqueue()
        with pytest.raises(WorkflowHeld, match="awaits something other than a checkpoint"):
            await drain(site.app)

    @pytest.mark.parametrize("task", ["flow", "parent"])
    async def test_eager_enqueue_raises_workflow_held(self, site, task):
        """In eager mode, `enqueue` runs its job at once. If that job or its child breaks a workflow
        rule and is held, `enqueue` raises `WorkflowHeld`.
        """
        site.deploy(functools.partial(_sleeps, site))
        async with eager(site.app):
            with pytest.raises(WorkflowHeld, match=r"job\.step"):
                await getattr(site, task).enqueue()


@engine_independent
class TestRestarts:
    """A new process tries a held job again, although the workflow's own code is the same."""

    @pytest.fixture
    def restart(self, site, monkeypatch):
        async def restart():
            """Run a burst worker as another process, and return the job's status."""
            name = versions.PROCESS_PREFIX + uuid.uuid4().hex
            monkeypatch.setattr(versions, "_process_version", lambda _: name)
            await site.app.run(site.store, burst=True, signals=False)
            return await site.ref.status()

        return restart

    async def test_retries_have_growing_pauses(self, site, clock, restart):
        """A setting holds a job. The first restart retries it at once, and later ones only after a
        pause. The process that has held it never does. Once the setting is right, it finishes.
        """
        is_broken = True

        async def body(_job):
            site.do("run")
            if is_broken:
                await asyncio.sleep(1)

        await site.start(body)
        await site.app.run(site.store, burst=True, signals=False)
        runs = [len(site.effects)]
        for seconds in (0, 59, 60, 119, 60):
            await clock.advance(seconds)
            assert_held(await restart())
            runs.append(len(site.effects))
        assert runs == [1, 2, 2, 3, 3, 4]
        is_broken = False
        await clock.advance(360)
        assert (await restart()).state == "succeeded"

    async def test_hold_that_needs_an_operator_stays(self, site, restart):
        """A job is held after it may have had an effect outside a step. No restart repeats that."""

        async def body(job):
            await job.parallel("p", lambda: site.do("sent"))

        await site.start(body)
        assert_held(await restart(), "Run now")
        assert site.effects == ["sent"]
