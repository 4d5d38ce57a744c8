"""The jobs that an earlier release left in a loop over a set go on in the same order.

This process hashes text with another seed than the recorded one, which was random.
"""

import pytest
from releases import each_recording
from sample_flows import MIDNIGHT, WAIT, outcomes
from sample_sets import SAVED, Sets

from alkstore_core import ManualClock, open_store


@pytest.mark.slow
@each_recording("sets")
@pytest.mark.every_release
async def test_an_old_loop_over_a_set_resumes_in_its_order(release, engine, restored):
    """A worker of an earlier release was killed while tasks and workflows were halfway through a
    loop over a set, from an argument or from a checkpoint. A current worker takes the items in the
    same order, so each saved value goes to its own item, and only the remaining steps run.
    """
    recorded, clock = release.recorded(f"{engine}_sets"), ManualClock(MIDNIGHT + 2 * WAIT)
    orders = recorded["orders"]
    async with open_store(restored("sets"), clock=clock) as store:
        flows = Sets(store)
        async with flows.working():
            found = await outcomes(flows, clock, {k: recorded["refs"][k] for k in orders})
    assert {
        label: [[item, f"{item}:{'old' if n < SAVED else 'new'}"] for n, item in enumerate(items)]
        for label, items in orders.items()
    } == found
    steps = [(label, item) for label, items in orders.items() for item in items[SAVED:]]
    assert sorted(steps) == sorted(e for e in flows.effects if e[1] not in {"hang", "retry"})
