"""A replay uses the argument digests, set orders and rejected signals of an earlier release."""

import pytest
from releases import each_recording
from sample_data import known_fields
from sample_flows import MIDNIGHT, WAIT, eventually, outcomes
from sample_replays import STOP, Replays
from sample_sets import WORDS
from write_holds import held
from write_replays import read

from alkstore_core import ManualClock, open_store

pytestmark = each_recording("replays")

RESULTS = {
    "same arguments": "ship:old sleep after:new",
    "added field": "use:old sleep after:new",
    "mismatch": "use:old signal:öld until",
    "enum member": "member:True signal:öld until",
    "rejected signal": "tën signal:öld until",
    "failed replay": "first:old signal:öld until",
}
HELD = {"other arguments", "other field", "other child"}


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def flows(clock, restored):
    """Return the sample workflows on an open copy of the recorded database."""
    async with open_store(restored("replays"), clock=clock) as store:
        yield Replays(store)


@pytest.fixture
def recorded(release, engine):
    """Return what the release has read of its jobs."""
    return release.recorded(f"{engine}_replays")


async def test_old_replays_read_the_same(flows, recorded):
    """An earlier release noted other arguments, a failed replay and a signal of the wrong type.
    The current code shows the same errors, waits and timelines.
    """
    found = await read(flows, recorded.pop("refs"))
    assert recorded == known_fields(found, recorded)


@pytest.mark.slow
async def test_only_other_arguments_hold_an_old_workflow(flows, recorded, clock):
    """With `check_arguments`, a current worker holds the jobs whose steps or children get other
    values than in an earlier release. It finishes the rest, including one whose argument has a new
    field and one that the killed worker had held, and repeats no step.
    """
    refs = recorded["refs"]

    async def held_for_arguments():
        errors = await held(flows.store, refs)
        return {label for label, error in errors.items() if "arguments differ" in error}

    await clock.advance(2 * WAIT)
    async with flows.working():
        await eventually(clock, held_for_arguments, HELD)
        assert RESULTS == await outcomes(flows, clock, {k: refs[k] for k in RESULTS})
    steps = sorted(each for each in flows.effects if each[0] in {*RESULTS, *HELD})
    assert [("added field", "after"), ("same arguments", "after")] == steps


@pytest.mark.slow
async def test_an_old_failed_replay_counts(flows, recorded, clock):
    """A replay has raised once in an earlier release. The job is held after two more of three."""

    async def is_held():
        return "still failing" in await held(flows.store, recorded["refs"])

    await clock.advance(2 * WAIT)
    async with flows.working():
        await eventually(clock, is_held, True)
    assert 2 == flows.effects.count(("still failing", "raise"))


@pytest.mark.slow
async def test_an_old_loop_over_a_changed_set_resumes_in_its_order(flows, recorded, clock):
    """A task of an earlier release added to its set argument, and stopped halfway through the
    items. A current worker gives each saved value to its own item, and takes every item once.
    """
    refs = {label: recorded["refs"][label] for label in ("iterated", "popped")}
    await clock.advance(2 * WAIT)
    async with flows.working():
        found = await outcomes(flows, clock, refs)
    for pairs in found.values():
        items = [item for item, _ in pairs]
        assert sorted(word + end for word in WORDS for end in ("", "0", "1")) == sorted(items)
        values = [f"{item}:{'old' if n < STOP else 'new'}" for n, item in enumerate(items)]
        assert values == [value for _, value in pairs]
