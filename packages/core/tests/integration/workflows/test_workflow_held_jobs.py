"""How a held job is reported, and how its hold ends."""

import asyncio
import functools
import logging

import pytest
from deployment_rig import assert_held
from flow_rig import engine_independent, stored_job

from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.worker import Fail, Snooze, WorkflowHeld
from alkstore_mem.testing import drain, eager

pytestmark = pytest.mark.interpreter


async def _sleeps(_site, _job):
    await asyncio.sleep(1)


@engine_independent
class TestHeldJobs:
    """A held job is neither failed nor finished."""

    async def test_is_logged_once(self, site, caplog):
        """Another try with the same reason logs nothing."""
        body = functools.partial(_sleeps, site)
        await site.start(body)
        await site.redeploy(body)
        await site.run_now()
        errors = [each for each in caplog.records if each.levelno >= logging.ERROR]
        assert [each.event_name for each in errors] == ["alkstore.workflow.held"]

    async def test_ends_without_a_trace(self, site, store):
        """A job that has gone on is not listed as held, and its last error says so."""

        def snoozes(_job):
            raise Snooze(10**10)

        await site.start(functools.partial(_sleeps, site))
        assert len([each async for each in Records(store).scan("held/")]) == 1
        site.deploy(snoozes)
        await drain(site.app)
        assert (await site.ref.status()).last_error.startswith("no longer held: ")
        assert [each async for each in Records(store).scan("held/")] == []

    async def test_finished_job_is_not_shown_as_held(self, site, store):
        """That is so even if it finishes in the run that ends its hold."""
        await site.start(functools.partial(_sleeps, site))
        await site.redeploy(lambda _: None, keep_finished="1d")
        (found,) = await Fleet(store).search(task="flow")
        assert (found.state, found.error[:14]) == ("succeeded", "no longer held")

    async def test_corrected_job_can_die(self, site, store):
        """A failure in code that no run has passed is the job's own."""

        def fails(_job):
            raise Fail("declined")

        await site.start(functools.partial(_sleeps, site))
        await site.redeploy(fails)
        assert (await stored_job(store, site.ref)).last_error == "declined"
        assert site.effects == ["on_dead"]

    async def test_shared_client_stays_usable(self, site, store):
        """A hold in the middle of a call does not break the store for the other jobs."""

        async def body(job):
            await job.store.queue("other").enqueue(1)
            await asyncio.sleep(0)

        assert_held(await site.start(body))
        async with asyncio.timeout(20):
            assert await store.queue("other").enqueue(2)

    async def test_can_be_cancelled(self, site):
        """It ends like any pending job."""
        await site.start(functools.partial(_sleeps, site))
        assert await site.ref.cancel()
        assert (await site.ref.status()).state == "cancelled"

    async def test_drain_raises(self, site):
        """A test sees the reason without asking for it."""
        site.deploy(functools.partial(_sleeps, site))
        await site.flow.enqueue()
        with pytest.raises(WorkflowHeld, match="awaits something other than a checkpoint"):
            await drain(site.app)

    @pytest.mark.parametrize("task", ["flow", "parent"])
    async def test_eager_mode_raises(self, site, task):
        """The enqueue raises the hold of its job, or of that job's child."""
        site.deploy(functools.partial(_sleeps, site))
        async with eager(site.app):
            with pytest.raises(WorkflowHeld, match=r"job\.step"):
                await getattr(site, task).enqueue()
