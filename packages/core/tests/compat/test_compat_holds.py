"""The held jobs of an earlier release stay held until a rollback or Run now, and then finish.

A job's label is the change in `sample_holds.py` that has held it.
"""

import pytest
from releases import each_recording, newest
from sample_data import known_fields
from sample_flows import MIDNIGHT, eventually, outcomes
from sample_holds import REASONS, UNTIL_A_DEPLOY, UNTIL_RUN_NOW, Holds
from sample_tasks import KEY
from write_holds import held, read

from alkstore_core import ManualClock, open_store
from alkstore_core.fleet import Fleet

pytestmark = each_recording("holds")

SIGNALLED = {"raises", "map"}
"""The jobs to which the recorded release has sent their signal."""


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def store(clock, restored):
    """Return an open copy of the recorded database."""
    async with open_store(restored("holds"), clock=clock) as opened:
        yield opened


@pytest.fixture
def recorded(release, engine):
    """Return what the release has read of its jobs."""
    return release.recorded(f"{engine}_holds")


async def test_old_held_jobs_read_the_same(store, recorded):
    """An earlier release held a job for each way of breaking a workflow's rules. The current code
    finds the same held jobs, with the same reasons and timelines.
    """
    found = await read(Holds(store), recorded.pop("refs"))
    assert {*REASONS, "child"} == found["held"].keys()
    assert recorded == known_fields(found, recorded)


async def test_an_old_held_job_keeps_its_unique_key(store, recorded):
    """An earlier release held a job with a unique key. Enqueuing that key returns the held job."""
    ref = await Holds(store, code="good").tasks["changing"].using(unique_key=KEY).enqueue("other")
    assert (recorded["refs"]["inserted"], True) == (ref.id, ref.duplicate)


@pytest.mark.slow
@pytest.mark.repeat_on("postgres")
async def test_old_held_jobs_stay_held_after_an_unrelated_deploy(store, recorded, clock):
    """The current code is deployed with a workflow that still breaks the rules. It tries the jobs
    whose hold a deploy may end, and holds them again for the same reason, without running a step.
    It does not try those that need Run now.
    """
    flows, refs = Holds(store, code="still_bad"), recorded["refs"]

    async def progress():
        return set(flows.replayed), set(await held(store, refs))

    async with flows.working():
        await eventually(clock, progress, (set(UNTIL_A_DEPLOY), set(recorded["held"])))
    errors = await held(store, refs)
    # The current code compares arguments by default, and so holds these two sooner.
    reasons = REASONS | dict.fromkeys(("loop", "value"), "its arguments differ")
    assert {} == {label: errors[label] for label in reasons if reasons[label] not in errors[label]}
    assert (set(UNTIL_A_DEPLOY), []) == (flows.replayed, flows.effects)


@pytest.mark.slow
@pytest.mark.repeat_on(f"sqlite-{newest('holds')}")
async def test_old_held_jobs_finish_after_a_rollback_or_run_now(store, recorded, clock):
    """The current code is deployed with the workflow as it was before the bad change. The held jobs
    go on by themselves, except those that need Run now. Then they, their parent and the rest of
    their group finish, and no saved step is repeated.
    """
    flows, fleet, refs = Holds(store, code="good"), Fleet(store), recorded["refs"]

    async def still_held():
        return set(await held(store, refs))

    async with flows.working():
        await eventually(clock, still_held, set(UNTIL_RUN_NOW))
        assert ("behind", "step") not in flows.effects
        for label in {*UNTIL_A_DEPLOY, "child"} - SIGNALLED:
            assert await fleet.signal(refs[label], "signal", "nëw")
        await outcomes(flows, clock, {k: v for k, v in refs.items() if k not in UNTIL_RUN_NOW})
        assert set(UNTIL_A_DEPLOY) == flows.replayed
        assert len(UNTIL_RUN_NOW) == (await fleet.run_now_matching(state="held")).done
        for label in UNTIL_RUN_NOW:
            assert await fleet.signal(refs[label], "signal", "nëw")
        found = await outcomes(flows, clock, refs)
    expected = dict.fromkeys(refs, "first:old signal:nëw after:new")
    expected |= dict.fromkeys(SIGNALLED, "first:old signal:öld after:new")
    assert expected | {"behind": "step:new"} == found
    steps = [(change, "after") for change in (*REASONS, "renamed")]
    assert sorted([*steps, ("behind", "step")]) == sorted(flows.effects)
