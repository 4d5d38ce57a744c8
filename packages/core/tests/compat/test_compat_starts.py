"""A job with `at_most_once` that an earlier release has started does not start again.

`write_starts.py` has the states in which that release left the jobs.
"""

import pytest
from releases import each_recording
from sample_data import known_fields
from sample_flows import MIDNIGHT, WAIT, eventually, outcomes
from sample_starts import Starts
from write_starts import read

from alkstore_core import ManualClock, copy_store, open_store
from alkstore_core.fleet import Fleet

pytestmark = each_recording("starts")

STARTED = ("interrupted", "killed", "redriven and killed")
UNSTARTED = ("claimed", "redriven", "waiting")
WEEK = 7 * 86400


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def flows(clock, restored):
    """Return the sample App on an open copy of the recorded database."""
    async with open_store(restored("starts"), clock=clock) as store:
        yield Starts(store)


@pytest.fixture
def refs(release, engine):
    """Return the ref of each job by label."""
    return release.recorded(f"{engine}_starts")["refs"]


async def finish(flows, clock, refs):
    """Run a worker until every job has ended, and check that it starts only the unstarted ones."""
    async with flows.working():
        results = await outcomes(flows, clock, refs)
    assert list(UNSTARTED) == sorted(flows.started)
    assert {"new"} == {results[label] for label in UNSTARTED}
    for label in STARTED:
        assert "had already started" in results[label], label
    assert ("old", "unknown") == (results["succeeded"], results["parent"])
    assert "cancelled" == (await flows.app.ref(refs["cancelled"]).status()).state


async def test_old_jobs_with_markers_read_the_same(release, engine, flows):
    """The current code shows the same statuses and timelines as the release that wrote them."""
    expected = release.recorded(f"{engine}_starts")
    found = await read(flows, expected.pop("refs"))
    assert expected == known_fields(found, expected)


@pytest.mark.slow
@pytest.mark.parametrize("later", [WAIT + 1, WEEK])
async def test_only_jobs_without_an_old_marker_start(flows, clock, refs, later):
    """The jobs that a kill or shutdown has interrupted die. Those that were only enqueued, claimed
    or redriven run once. This also holds after the markers' own time to live.
    """
    await clock.advance(later)
    await finish(flows, clock, refs)


@pytest.mark.slow
async def test_a_job_that_cannot_start_again_is_reported_once(flows, clock, refs):
    """The `on_dead` task runs for each started job, but not for deaths that were reported."""

    async def reported():
        return sorted(dead.arguments["label"] for dead in flows.alerts)

    await clock.advance(WAIT + 1)
    async with flows.working():
        await outcomes(flows, clock, refs)
        await eventually(clock, reported, ["child", *STARTED])


@pytest.mark.slow
async def test_a_redrive_allows_one_more_start(flows, clock, refs):
    """An old marker does not stop a job that is redriven after a failure or a kill."""
    await clock.advance(WAIT + 1)
    await finish(flows, clock, refs)
    flows.started.clear()
    dead = {label: refs[label] for label in ("failed", "killed")}
    for ref in dead.values():
        await flows.store.queue("pay").redrive((await Fleet(flows.store).task_job(ref)).job.id)
    async with flows.working():
        assert dict.fromkeys(dead, "new") == await outcomes(flows, clock, dead)
    assert list(dead) == sorted(flows.started)


@pytest.mark.slow
async def test_old_markers_follow_their_jobs_into_a_copy(flows, clock, refs, tmp_path):
    """A copy gives the jobs new ids, and still starts only those that had not started."""
    await clock.advance(WAIT + 1)
    async with open_store(f"sqlite:///{tmp_path}/copy.db", clock=clock) as target:
        await copy_store(flows.store, target)
        await finish(Starts(target), clock, refs)
