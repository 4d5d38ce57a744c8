"""Take the jobs of `sample_leftovers.py` through a deploy, like `write_flows.py`."""

import asyncio

import write_flows
from sample_flows import MIDNIGHT
from sample_leftovers import COLLECTORS, NAMES

read = write_flows.read


async def before_the_kill(flows, clock, _stall):
    """Write beside a worker, and return the refs by label."""
    await clock.advance(MIDNIGHT - clock.now())
    refs, tasks = {}, flows.tasks
    for label, names in NAMES.items():
        refs[label] = await tasks["reserve"].enqueue(label, names)
    for label in COLLECTORS:
        refs[label] = await tasks["collect"].enqueue(label)
        for number in range(3):
            await refs[label].send("items", number)
    refs |= {name: await tasks[name].enqueue() for name in ("count", "occupy")}
    await asyncio.sleep(5)
    flows.deploy = 2
    for label in (*NAMES, *COLLECTORS):
        await refs[label].signal("2")
    assert await refs["occupy"].cancel()
    await asyncio.sleep(10)
    assert not flows.undone
    return {label: ref.id for label, ref in refs.items()}


async def after_the_kill(_flows, _clock, _refs):
    """Write nothing more."""
