"""The leftover clean-ups, dropped messages and stopped expiries of a killed worker keep working.

`sample_leftovers.py` has the code of each deploy.
"""

import pytest
from releases import each_recording
from sample_data import known_fields
from sample_flows import MIDNIGHT, WAIT, eventually, outcomes
from sample_leftovers import COLLECTORS, EXPIRES, NAMES, ROUNDS, Leftovers
from write_leftovers import read

from alkstore_core import ManualClock, open_store
from alkstore_core.fleet import Fleet

pytestmark = each_recording("leftovers")


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def flows(clock, restored):
    """Return the sample workflows on an open copy of the recorded database."""
    async with open_store(restored("leftovers"), clock=clock) as store:
        yield Leftovers(store)


@pytest.fixture
def refs(release, engine):
    """Return the ref of each job by label."""
    return release.recorded(f"{engine}_leftovers")["refs"]


async def shown(flows, refs):
    """Return the names of the leftovers and dropped messages of each job that has some."""
    fleet, found = Fleet(flows.store), {}
    for label, ref in refs.items():
        for event in await fleet.timeline(ref):
            if event.state in {"leftover", "dropped"}:
                found.setdefault(label, []).append(event.name)
    return found


async def test_old_leftovers_and_dropped_messages_read_the_same(release, engine, flows, refs):
    """The current code shows the same timelines, with the leftovers and the dropped messages."""
    expected = release.recorded(f"{engine}_leftovers")
    found = await read(flows, expected.pop("refs"))
    assert expected == known_fields(found, expected)
    dropped = dict.fromkeys(COLLECTORS, ["items"] * 2)
    assert {"left": ["clean-up cär"]} | dropped == await shown(flows, refs)


@pytest.mark.slow
async def test_a_deploy_continues_from_old_leftovers(flows, refs, clock, caplog):
    """A replay reports only the new leftover, by its stored name, and a cancel runs each clean-up
    once. A rollback gives dropped messages back, unless the job has done work without them.
    """
    fleet, labels = Fleet(flows.store), (*NAMES, *COLLECTORS)

    async def replayed():
        events = {label: await fleet.timeline(refs[label]) for label in labels}
        return {label for label in labels if any(e.name == "never" for e in events[label])}

    async def undone():
        return sorted(label for label, _ in flows.undone)

    for label in labels:
        await flows.app.ref(refs[label]).signal("3")
    async with flows.working():
        await eventually(clock, replayed, set(labels))
    left = {"left": ["clean-up cär"], "left later": ["clean-up böat"], "billed": ["items"] * 2}
    assert left == await shown(flows, refs)
    events = [getattr(each, "event_name", "") for each in caplog.records]
    assert 1 == events.count("alkstore.workflow.clean_up_left")
    for label in NAMES:
        assert await flows.app.ref(refs[label]).cancel()
    async with flows.working():
        await eventually(clock, undone, sorted(NAMES))
    assert sorted(NAMES) == await undone()


@pytest.mark.slow
async def test_a_replay_stores_no_value_from_before_an_old_turn(flows, refs, clock):
    """A deploy adds calls of `publish`. A step that resumes still sees the last old value."""
    await clock.advance(2 * WAIT)
    async with flows.working():
        assert {"count": ROUNDS} == await outcomes(flows, clock, {"count": refs["count"]})


@pytest.mark.slow
async def test_an_old_clean_up_gets_its_expiry_back(flows, clock):
    """A clean-up has waited for longer than its `expires`. It runs with the time that it had."""

    async def undone():
        return flows.undone

    await clock.advance(2 * WAIT)
    async with flows.working():
        await eventually(clock, undone, [("expiring", EXPIRES)])
