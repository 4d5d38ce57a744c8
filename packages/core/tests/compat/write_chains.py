"""Bring the jobs of `sample_chains.py` into their states, like `write_flows.py`."""

import asyncio
import contextlib

import write_flows
from sample_chains import JOBS, KEYS, TOPIC
from sample_data import as_json
from sample_flows import MIDNIGHT

from alkstore_core.fleet import Fleet


async def before_the_kill(flows, clock, _stall):
    """Write beside a worker, and return the refs by label."""
    await clock.advance(MIDNIGHT - clock.now())
    refs = {}
    async with flows.store.transaction() as tx:
        for label, plan in JOBS.items():
            trip = flows.trip.using(tx=tx, idempotency_key=KEYS.get(label))
            refs[label] = (await trip.enqueue(label, plan)).id
    for label in ("sent", "sent and ended"):
        refs[label] = (await flows.call(label, "a").send(TOPIC, "a")).id
    assert "a" == await flows.call("asked", "a").ask(TOPIC, "a", str, timeout=30)
    await asyncio.sleep(5)
    for label in ("busy thread", "busy child"):
        assert await flows.app.ref(refs[label]).cancel()
    await asyncio.sleep(10)
    assert not flows.undone
    return refs | {"asked": (await flows.trip.find("asked")).id}


async def after_the_kill(flows, _clock, refs):
    """Write what no worker has seen, and add its refs."""
    brief = flows.trip.using(idempotency_key="brief", idempotency_ttl=60)
    refs["brief key"] = (await brief.enqueue("brief key", "first")).id
    await flows.call("sent", "b").send(TOPIC, "b")
    with contextlib.suppress(TimeoutError):
        await flows.call("asked", "b").ask(TOPIC, "b", str, timeout=1)
    assert await flows.app.ref(refs["cancelled"]).cancel()
    assert await flows.app.ref(refs["cancelled chain"]).chain.cancel()


async def read(flows, refs):
    """Return what `write_flows.py` reads, and each job's log and the status of its chain."""
    fleet, found = Fleet(flows.store), await write_flows.read(flows, refs)
    for label, ref in refs.items():
        found[label]["chain"] = await flows.trip.ref(ref).chain.status()
        found[label]["logs"] = await fleet.logs(ref)
    return as_json(found)
