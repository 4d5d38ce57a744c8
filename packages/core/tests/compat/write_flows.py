"""Bring the sample workflows into every state, and read that state through the public API."""

import asyncio
import dataclasses

from sample_data import HEADERS, as_json
from sample_flows import EARLY, MIDNIGHT, RUNNING, UNSEEN, WAIT

from alkstore_core.fleet import Fleet


async def enqueue(flows, jobs, pause=0):
    """Enqueue jobs `pause` seconds apart, and return their refs by label."""
    refs = {}
    for label, (task, plan, given) in jobs.items():
        options = dict(given)
        arguments = {"children": options.pop("children")} if "children" in options else {}
        ref = await flows.tasks[task].using(**options).enqueue(label, plan, **arguments)
        refs[label] = ref.id
        await asyncio.sleep(pause)
    return refs


async def before_the_kill(flows, clock, stall):
    """Write beside a worker, and return the refs by label.

    `stall` must stop the worker from resuming workflows and groups.
    """
    fleet, tick = Fleet(flows.store), flows.tasks["tick"]
    refs = await enqueue(flows, EARLY, pause=1)
    # The commands in `commands.json` expect these to be jobs 2 and 3.
    first = dict(list(RUNNING.items())[:2])
    await fleet.pause("flow")
    refs |= await enqueue(flows, first)
    await tick.bind("each").schedule("each", every=WAIT, catch_up=10)
    await tick.using(queue="urgent", headers=HEADERS).bind("latest").schedule("latest", every=WAIT)
    nightly = tick.using(group="nightly", unique_key="nightly").bind("nightly")
    await nightly.schedule("nächtlich", cron="0 3 * * *", timezone="Europe/Berlin")
    await tick.bind("deleted").schedule("deleted", every=WAIT)
    await flows.app.unschedule("deleted")
    await clock.advance(MIDNIGHT - clock.now())
    await fleet.pause("bulk")
    await fleet.resume("flow")
    refs |= await enqueue(flows, {k: v for k, v in RUNNING.items() if k not in first}, pause=0.2)
    await asyncio.sleep(3)
    for label in ("after a signal", "signalled early", "dead at a step", "blocking"):
        await fleet.signal(refs[label], "signal", "öld")
    await flows.app.ref((await fleet.workflow(refs["at a gather"])).children[2].ref).cancel()
    await fleet.pause("alert")
    await asyncio.sleep(2)
    refs |= await enqueue(flows, {"alert pending": ("fragile", "fail", {})}, pause=2)
    stall()
    flows.gate.set()
    await asyncio.sleep(2)
    return refs


async def after_the_kill(flows, clock, refs):
    """Write what no worker has seen, and add its refs."""
    fleet, fragile = Fleet(flows.store), flows.store.queue("fragile")
    refs |= await enqueue(flows, {"unreported": ("fragile", "step", {})})
    await (await fragile.claim_one("supervisor")).fail("the process died")
    refs |= await enqueue(flows, {"expired": ("fragile", "step", {"expires": 1})})
    await clock.advance(3)
    await fragile.sweep_expired()
    refs |= await enqueue(flows, UNSEEN)
    refs["mail 4"] = (await flows.app.send("letter", {"label": "mail 4", "plan": "step"})).id
    for label in ("signalled unnoticed", "signalled before its start"):
        await fleet.signal(refs[label], "signal", "öld")
    await flows.app.ref(refs["cancelled unnoticed"]).cancel()


async def read(flows, refs):
    """Return what refs, the App and `Fleet` report."""
    fleet, found = Fleet(flows.store), {}
    for label, ref in refs.items():
        status = dataclasses.asdict(await flows.app.ref(ref).status())
        found[label] = status | {"workflow": await fleet.workflow(ref)}
        if details := await fleet.task_job(ref):
            # The wording of a reason may change.
            reason = details.waiting_for and as_json(details.waiting_for) | {"text": None}
            found[label] |= {"reason": reason, "kept": details.kept}
            found[label]["timeline"] = await fleet.timeline(ref)
    found["app schedules"] = [dataclasses.asdict(each) for each in await flows.app.schedules()]
    found["fleet paused"] = await fleet.paused()
    found["fleet tasks"] = [[each.name, each.queue] for each in await fleet.tasks()]
    return as_json(found)
