"""The setbacks and consumers' states that a killed worker has reported keep working."""

import pytest
from releases import each_recording
from sample_data import known_fields
from sample_flows import MIDNIGHT, eventually, outcomes
from sample_incidents import CONSUMERS, REPEATS, STREAM, Incidents
from write_incidents import CODES, read

from alkstore_core import ManualClock, open_store
from alkstore_core.fleet import Fleet

pytestmark = each_recording("incidents")


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def store(clock, restored):
    """Return an open copy of the recorded database."""
    async with open_store(restored("incidents"), clock=clock) as opened:
        yield opened


async def failing(store):
    """Return the findings about failing tasks, worst first."""
    return [each for each in await Fleet(store).findings(max_age=1) if each.code == "queue.failing"]


async def test_old_consumers_and_setbacks_read_the_same(release, engine, store):
    """The current code shows the same consumers and findings. It names a task's commonest error,
    and does not warn of retries that a task has asked for.
    """
    expected = release.recorded(f"{engine}_incidents")
    found = await read(Incidents(store), expected.pop("refs"))
    assert expected == known_fields(found, expected)
    assert CODES == {code for code, *_ in found["findings"]}
    unexpected, requested = await failing(store)
    assert ("warning", "info") == (unexpected.severity, requested.severity)
    assert "ünreadable" in unexpected.detail


@pytest.mark.slow
async def test_current_successes_end_an_old_run_of_failures(store, clock):
    """A task that failed on the old worker succeeds on a current one. Only its finding ends."""
    flows = Incidents(store, consumers=())
    await clock.advance(120)
    assert 2 == len(await failing(store))
    refs = {n: (await flows.tasks["failing"].enqueue()).id for n in range(REPEATS)}
    async with flows.working():
        await outcomes(flows, clock, refs)
    assert ["info"] == [each.severity for each in await failing(store)]


@pytest.mark.slow
async def test_old_consumers_continue(store, clock):
    """A current worker continues each consumer at its offset. Old pauses last until a resume, and
    the event that has stopped a consumer can be skipped.
    """
    flows, fleet = Incidents(store, consumers=[*CONSUMERS, "stopped"]), Fleet(store)
    active = {"running": [3], "failing": [1, 2, 3], "stopped": [2, 3], "dead letter": [3]}
    paused = {"paused": [3], "moved": [0, 1, 2, 3], "pause unnoticed": [3]}

    async def handled():
        return flows.handled

    await clock.advance(120)
    (stopped,) = (each for each in await fleet.consumers() if each.state == "stopped")
    assert await fleet.skip_event(STREAM, "stopped", stopped.failure.offset)
    async with flows.working():
        await eventually(clock, handled, active)
        for name in paused:
            assert await fleet.resume_consumer(STREAM, name), name
        await eventually(clock, handled, active | paused)
    assert {(0, None)} == {(each.lag, each.failure) for each in await fleet.consumers()}
    assert [1] == [job.payload_as(dict)["payload"] for job in await store.queue("failed").jobs()]
