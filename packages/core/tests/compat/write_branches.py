"""Bring the jobs of `sample_branches.py` into their states and read them, like `write_flows.py`."""

import asyncio

import write_flows
from sample_branches import BRANCHING
from sample_data import HEADERS, as_json
from sample_flows import MIDNIGHT, WAIT
from sample_tasks import KEY

from alkstore_core.fleet import Fleet

OPTIONS = {"queue": "urgent", "priority": 3, "headers": HEADERS, "unique_key": KEY}
FINISHED = {
    "succeeded": ("plain", "step", OPTIONS),
    "cancelled": ("plain", "step", {"delay": WAIT}),
    "dead": ("plain", "fail", {}),
    "finished workflow": ("branching", "saga: a | b", {}),
}
SEARCHES = (
    {"task": "plain"},
    {"queue": "urgent"},
    {"state": "cancelled"},
    {"arguments": {"label": "finished workflow"}},
    {"headers": HEADERS},
    {"text": "déclined"},
    {"state": "succeeded", "since": MIDNIGHT},
    {"state": "succeeded", "until": MIDNIGHT - 1},
)


async def before_the_kill(flows, clock, _stall):
    """Write beside a worker, and return the refs by label."""
    fleet, tick = Fleet(flows.store), flows.tasks["tick"]
    jobs = FINISHED | {label: ("branching", plan, {}) for label, (plan, _) in BRANCHING.items()}
    refs = await write_flows.enqueue(flows, jobs, pause=0.2)
    await tick.bind("paused").schedule("paused", every=WAIT, catch_up=2)
    await tick.bind("resumed").schedule("resumed", every=WAIT, overlap=False)
    await asyncio.sleep(4)
    await clock.advance(MIDNIGHT - clock.now())
    await flows.app.ref(refs["cancelled"]).cancel()
    await fleet.signal(refs["race won by a signal"], "signal", "öld")
    await asyncio.sleep(4)
    return refs


async def after_the_kill(flows, _clock, refs):
    """Write what no worker has seen."""
    fleet = Fleet(flows.store)
    for label in ("race signalled unnoticed", "race won by a timeout"):
        await fleet.signal(refs[label], "signal", "öld")
    for name in ("paused", "resumed", "periodic"):
        assert await fleet.pause_schedule(name)
    assert await fleet.resume_schedule("resumed")


async def read(flows, refs):
    """Return what refs, the App and `Fleet` report, and the jobs that each search finds."""
    fleet, found = Fleet(flows.store), await write_flows.read(flows, refs)
    found["fleet periodic"] = await fleet.periodic()
    for filters in SEARCHES:
        jobs = await fleet.search(timeout=None, **filters)
        found[f"search {filters}"] = [[job.ref, job.task, job.state] for job in jobs]
    return as_json(found)
