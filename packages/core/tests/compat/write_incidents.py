"""Let the tasks and consumers of `sample_incidents.py` fail, like `write_flows.py`."""

import asyncio
import contextlib

from sample_data import as_json
from sample_flows import MIDNIGHT
from sample_incidents import REPEATS, STREAM, Incidents

from alkstore_core.fleet import Fleet
from alkstore_core.worker import PoisonedEvent

CODES = {"queue.failing", "job.snoozing", "consumer.failing", "consumer.stopped", "consumer.paused"}
FIELDS = ("severity", "count", "since", "job")
"""The fields of a finding that do not depend on its wording."""


async def before_the_kill(flows, clock, _stall):
    """Publish the numbers 0 to 2, pause two consumers, and return the jobs' refs by label."""
    fleet = Fleet(flows.store)
    await flows.store.stream(STREAM).publish_many(range(3))
    with contextlib.suppress(PoisonedEvent):
        async with Incidents(flows.store, recording=True, consumers=["stopped"]).working():
            await asyncio.sleep(2)
    refs = {"snoozing": (await flows.tasks["snoozing"].enqueue()).id}
    for number in range(MIDNIGHT - int(clock.now())):
        if number < REPEATS:
            refs[f"failing {number}"] = (await flows.tasks["failing"].enqueue()).id
            refs[f"expected {number}"] = (await flows.tasks["plain"].enqueue("", "retry")).id
        await asyncio.sleep(1)
        await clock.advance(1)
    for name in ("paused", "moved"):
        assert await fleet.pause_consumer(STREAM, name)
    await asyncio.sleep(7)
    await fleet.move_consumer(STREAM, "moved", "start")
    await asyncio.sleep(3)
    return refs


async def after_the_kill(flows, _clock, _refs):
    """Write what no worker has seen."""
    assert await Fleet(flows.store).pause_consumer(STREAM, "pause unnoticed")
    await flows.store.stream(STREAM).publish(3)


async def read(flows, _refs):
    """Return the consumers by name, and the findings that come from workers' records."""
    fleet = Fleet(flows.store)
    found = {each.name: each for each in await fleet.consumers(STREAM)}
    findings = [each for each in await fleet.findings(max_age=1) if each.code in CODES]
    rows = ([each.code, *(getattr(each, name) for name in FIELDS)] for each in findings)
    return as_json(found | {"findings": sorted(rows, key=str)})
