"""The waiting `@app.workflow` jobs of a killed worker are read and finished.

`sample_strict.py` has the workflows and their results. In a result, `:old` marks a value that the
recorded release saved, and `:new` one that the current code computed.
"""

import re

import pytest
from releases import each_recording
from sample_data import known_fields
from sample_flows import MIDNIGHT, WAIT, outcomes
from sample_strict import RESULTS, Strict
from write_strict import read

from alkstore_core import ManualClock, open_store
from alkstore_core.fleet import Fleet

pytestmark = each_recording("strict")


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def flows(clock, restored):
    """Return the sample workflows on an open copy of the recorded database."""
    async with open_store(restored("strict"), clock=clock) as store:
        yield Strict(store)


async def test_old_strict_workflows_read_the_same(release, engine, flows):
    """An earlier release left `@app.workflow` jobs at every kind of checkpoint. The current code
    reads the same checkpoints, waits and timelines for them as that release did.
    """
    expected = release.recorded(f"{engine}_strict")
    found = await read(flows, expected.pop("refs"))
    assert expected == known_fields(found, expected)


@pytest.mark.slow
async def test_old_strict_workflows_are_finished(release, engine, flows, clock, caplog):
    """A worker of an earlier release was killed while `@app.workflow` jobs were waiting. A current
    worker finishes each with the right result. It repeats no saved step, and finds that every step,
    child and branch gets the arguments that it had.
    """
    fleet, refs = Fleet(flows.store), release.recorded(f"{engine}_strict")["refs"]
    assert 1 == (await fleet.redrive_matching(task="branching")).done
    for label, result in RESULTS.items():
        if "nëw" in result:
            assert await fleet.signal(refs[label], "signal", "nëw"), label
    await clock.advance(2 * WAIT)
    async with flows.working():
        assert RESULTS == await outcomes(flows, clock, refs)
    steps = [(label, name) for label in refs for name in re.findall(r"(\w+):new", RESULTS[label])]
    assert sorted(steps) == sorted(flows.effects)
    events = {getattr(record, "event_name", None) for record in caplog.records}
    assert "alkstore.workflow.held" not in events
