"""The branching workflows, finished jobs and paused schedules of a killed worker are continued.

`sample_branches.py` has the workflows and their results. In a result, `:old` marks a value that the
recorded release saved, and `:new` one that the current code computed.
"""

import re

import pytest
from releases import each_recording, newest
from sample_branches import BRANCHING, Branches
from sample_data import HEADERS, known_fields
from sample_flows import MIDNIGHT, WAIT, end_holds, eventually, is_hold, outcomes
from write_branches import read

from alkstore_core import ManualClock, TaskFailed, current_job, decode_payload, open_store
from alkstore_core.fleet import Fleet

pytestmark = each_recording("branches")

REMEDIES = r"one after another|job.changed\('added'\)"


class InSequence(Branches):
    """The correction that a hold asks for: the same checkpoints, one after another."""

    async def _deployed(self, label: str, plan: str) -> str:
        current_job().changed("*")
        return await super()._deployed(label, plan)

    async def _gather(self, label, plans):
        return [await self._flow(label, plan) for plan in plans]

    _group = _wait_all = _limited = _completed = _gather

    async def _race(self, label, plans):
        """Run the winner, which is always the second branch."""
        return [await self._flow(label, plans[1])]

    async def _cancel(self, label, plans):
        return ["cancelled", *await self._gather(label, plans[1:])]

    async def _nested(self, label, plans):
        return await self._gather(label, plans[1:])

    async def _saga(self, label, plans):
        values = []
        for plan in plans:
            try:
                values.append(await self._flow(label, plan))
            except TaskFailed as error:
                values.append(error.error_type)
        return values

    async def _abort(self, label, plans):
        await self._saga(label, plans[-1:])
        return ["aborted"]


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def flows(clock, restored):
    """Return the sample workflows on an open copy of the recorded database."""
    async with open_store(restored("branches"), clock=clock) as store:
        yield Branches(store)


@pytest.fixture
def refs(release, engine):
    """Return the ids of the recorded jobs by label."""
    return release.recorded(f"{engine}_branches")["refs"]


@pytest.mark.slow
@pytest.mark.every_release
async def test_old_branches_finished_jobs_and_schedules_read_the_same(release, engine, flows, refs):
    """An earlier release left a database with branching workflows, finished jobs and schedules. The
    current code reads the same values from it as that release did.
    """
    expected = release.recorded(f"{engine}_branches")
    assert expected == known_fields({"refs": refs} | await read(flows, refs), expected)


@pytest.mark.slow
@pytest.mark.repeat_on(f"sqlite-{newest('branches')}")
async def test_old_asyncio_branches_finish_or_are_held_with_a_remedy(flows, refs, clock):
    """A worker of an earlier release was killed in the middle of workflows with asyncio branches.
    The current code finishes those that have only steps, and holds those that wait. These finish
    once they call their checkpoints one after another. No saved step runs again.
    """
    fleet, refs = Fleet(flows.store), {label: refs[label] for label in BRANCHING}
    # A deploy ends neither the killed worker's claims nor the delay before a retry.
    free = {label for label, (plan, _) in BRANCHING.items() if not re.search("hang|retry", plan)}

    async def not_replayed():
        return free - flows.replayed

    assert 3 == (await fleet.redrive_matching(task="branching")).done
    async with flows.working():
        await eventually(clock, not_replayed, set())
    for label, (_, result) in BRANCHING.items():
        if "nëw" in result:
            assert await fleet.signal(refs[label], "signal", "nëw"), label
    await clock.advance(2 * WAIT)
    async with flows.working():
        found = await outcomes(flows, clock, refs, may_be_held=True)
    held = {label: refs[label] for label in found if is_hold(found[label])}
    assert not [label for label in held if label.endswith(("at retry", "at hang", "at fail"))]
    assert not [found[label] for label in held if not re.search(REMEDIES, found[label])]

    corrected = InSequence(flows.store)
    corrected.effects = flows.effects
    found |= await end_holds(corrected, clock, held)
    # The order in which asyncio branches got their values is not replayed.
    expected = {label: sorted(result.split()) for label, (_, result) in BRANCHING.items()}
    assert expected == {label: sorted(result.split()) for label, result in found.items()}
    steps = [(label, name) for label in found for name in re.findall(r"(\w+):new", found[label])]
    assert sorted(steps) == sorted(flows.effects)
    booked = [decode_payload(job.payload) for job in await flows.store.queue("ledger").jobs()]
    assert sorted(label for label in found if "transaction" in found[label]) == sorted(booked)


@pytest.mark.slow
async def test_an_old_job_can_be_rerun(flows, refs, clock):
    """`Fleet.rerun` copies a job that finished or died under an earlier release. The copy runs from
    the start, with the original's arguments and options.
    """
    fleet = Fleet(flows.store)
    expected = {"succeeded": "step:new", "cancelled": "step:new", "dead": "fail:new"}
    expected["finished workflow"] = "a:new b:new"
    again = {label: await fleet.rerun(refs[label]) for label in expected}
    # The copy holds the unique key.
    assert again["succeeded"] == await fleet.rerun(refs["succeeded"])
    async with flows.working():
        assert expected == await outcomes(flows, clock, again)
    kept = (await fleet.task_job(again["succeeded"])).kept
    assert ("urgent", 3, HEADERS) == (kept.queue, kept.priority, kept.headers)


@pytest.mark.slow
async def test_schedules_paused_by_an_earlier_release_stay_paused(flows, clock):
    """An earlier release paused two schedules. A current worker enqueues no jobs for them, although
    several runs become due. Once the schedules are resumed, each enqueues as many of its missed
    runs as its `catch_up` option allows.
    """
    fleet = Fleet(flows.store)

    async def ticks():
        return sorted((label, seconds // WAIT) for label, seconds, _, _ in flows.ticks)

    for task in ("branching", "flow"):
        await fleet.pause(task)
    await clock.advance(3 * WAIT)
    async with flows.working():
        await eventually(clock, ticks, [("resumed", 3)])
        for name in ("paused", "periodic"):
            assert await fleet.resume_schedule(name)
        caught_up = [("paused", 2), ("paused", 3), ("periodic", 3), ("resumed", 3)]
        await eventually(clock, ticks, caught_up)
