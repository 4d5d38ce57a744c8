"""Bring the jobs of `sample_conversations.py` into their states, like `write_flows.py`."""

import asyncio

from sample_conversations import CONTINUED, JOBS, TOPIC
from sample_data import HEADERS
from sample_flows import MIDNIGHT
from write_flows import read  # noqa: F401 - `record.py` calls it.

from alkstore_core.fleet import Fleet


async def before_the_kill(flows, clock, _stall):
    """Write beside a worker, and return the refs by label."""
    await clock.advance(MIDNIGHT - clock.now())
    refs = {}
    async with flows.store.transaction() as tx:
        for label, (plan, messages) in JOBS.items():
            talk = flows.talk.using(tx=tx, unique_key=label, headers=HEADERS)
            ref = await talk.enqueue(label, plan)
            for message in messages:
                assert await ref.send(TOPIC, message, tx=tx)
            refs[label] = ref.id
    await asyncio.sleep(8)
    assert await Fleet(flows.store).discard_message(refs["discarded"])
    await asyncio.sleep(4)
    return refs | {f"after {label}": (await flows.talk.find(label)).id for label in CONTINUED}


async def after_the_kill(flows, _clock, refs):
    """Write what no worker has seen."""
    assert await flows.app.ref(refs["sent unnoticed"]).send(TOPIC, "b")
    for label in ("cancelled", "cancelled in a step"):
        assert await flows.app.ref(refs[label]).cancel()
