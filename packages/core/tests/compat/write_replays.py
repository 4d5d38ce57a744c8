"""Bring the jobs of `sample_replays.py` into their states and read them, like `write_flows.py`."""

import asyncio

from sample_flows import MIDNIGHT
from sample_replays import CHECKED, UNCHECKED
from sample_sets import WORDS
from sample_strict import ORDER
from write_flows import read  # noqa: F401 - `record.py` calls it.


async def before_the_kill(flows, clock, _stall):
    """Write beside a worker, and return the refs by label."""
    await clock.advance(MIDNIGHT - clock.now())
    refs = {label: await flows.checked.enqueue(label, ORDER) for label in CHECKED}
    refs |= {label: await flows.unchecked.enqueue(label) for label in UNCHECKED}
    for label in ("iterated", "popped"):
        refs[label] = await flows.tasks["changing set"].enqueue(label, WORDS)
    assert await refs["rejected signal"].signal("amount", "tën")
    await asyncio.sleep(6)
    flows.gate.set()
    for label in UNCHECKED:
        assert await refs[label].signal("signal", "öld")
    await asyncio.sleep(4)
    return {label: ref.id for label, ref in refs.items()}


async def after_the_kill(_flows, _clock, _refs):
    """Write nothing, because only workers save this state."""
