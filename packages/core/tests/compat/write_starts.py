"""Leave the jobs of `sample_starts.py` before, in and after their start, like `write_flows.py`."""

import asyncio

import write_flows
from sample_flows import MIDNIGHT
from sample_starts import Starts

from alkstore_core.fleet import Fleet

read = write_flows.read

PLANS = {
    "killed": "hang",
    "cancelled": "hang",
    "succeeded": "return",
    "failed": "fail",
    "redriven": "fail",
    "redriven and killed": "fail hang",
}
"""What each start of a job does on the worker that is then killed."""


async def _until(condition):
    async with asyncio.timeout(60):
        while not condition():  # noqa: ASYNC110 - the sample has no event for this.
            await asyncio.sleep(0.05)


async def _redrive(flows, ref):
    details = await Fleet(flows.store).task_job(ref)
    await flows.store.queue("pay").redrive(details.job.id)


async def before_the_kill(flows, clock, _stall):
    """Write beside a worker, and return the refs by label."""
    await clock.advance(MIDNIGHT - clock.now())
    refs = {label: await flows.tasks["pay"].enqueue(label, plan) for label, plan in PLANS.items()}
    refs["parent"] = await flows.tasks["order"].enqueue()
    await _until(lambda: (len(flows.started), len(flows.alerts)) == (len(PLANS) + 1, 3))
    await _redrive(flows, refs["redriven and killed"].id)
    await _until(lambda: flows.started.count("redriven and killed") == 2)
    # Long enough for the worker to commit the outcomes.
    await asyncio.sleep(2)
    return {label: ref.id for label, ref in refs.items()}


async def after_the_kill(flows, _clock, refs):
    """Let a shutdown interrupt one job, write what no worker has started, and add the refs."""
    pay, stopping = flows.tasks["pay"], Starts(flows.store, recording=True, grace=0)
    refs["claimed"] = (await pay.enqueue("claimed", "")).id
    assert await flows.store.queue("pay").claim_one("killed before the start")
    refs["interrupted"] = (await pay.enqueue("interrupted", "hang")).id
    async with stopping.working():
        await _until(lambda: stopping.started)
    assert ["interrupted"] == stopping.started
    refs["waiting"] = (await pay.enqueue("waiting", "")).id
    await _redrive(flows, refs["redriven"])
    assert await flows.app.ref(refs["cancelled"]).cancel()
