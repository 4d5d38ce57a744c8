"""The idempotency keys, chains, named clean-ups and job logs of a killed worker keep working.

`sample_chains.py` has each job's plan, and `write_chains.py` what the recorded release did to it.
"""

from datetime import timedelta

import pytest
from releases import each_recording
from sample_chains import JOBS, KEYS, LINES, TOPIC, Chains
from sample_data import known_fields
from sample_flows import MIDNIGHT, WAIT, eventually, outcomes
from write_chains import read

from alkstore_core import ManualClock, open_store
from alkstore_core.fleet import Fleet

pytestmark = each_recording("chains")

RESULTS = {
    "in a step": "first:old hang:new",
    "dead": "first:old fail:new",
    "asleep": "first:old sleep second:new",
    "chain": "first:old second:old nëw third:new",
    "switched chain": "first:old second:old nëw",
    "dead chain": "first:old fail:new",
    "sent": "a b nëw",
    "asked": "a b nëw",
}
LOGS = {
    "in a step": [["rän first:old", "rän hang:old"], ["rän hang:new"]],
    "dead": [["rän first:old", "rän fail:old"], ["rän fail:new"]],
    "asleep": [["rän first:old"], ["rän second:new"]],
}
UNDONE = {
    "busy child": ["car"],
    "busy thread": ["car"],
    "cancelled": ["car", "hotel", "unnamed"],
    "changed clean-ups": ["unnamed", "van"],
    "clean-ups": ["car", "hotel", "unnamed"],
    "inherited clean-ups": ["car", "hotel"],
}


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def flows(clock, restored):
    """Return the sample workflows on an open copy of the recorded database."""
    async with open_store(restored("chains"), clock=clock) as store:
        yield Chains(store)


@pytest.fixture
def refs(release, engine, flows):
    """Return the `TaskRef` of each job by label."""
    recorded = release.recorded(f"{engine}_chains")["refs"]
    return {label: flows.trip.ref(ref) for label, ref in recorded.items()}


async def test_old_chains_and_logs_read_the_same(release, engine, flows):
    """The current code shows the same statuses of chains and the same logs, including the stacks
    of a killed run and the gap in a long one.
    """
    expected = release.recorded(f"{engine}_chains")
    found = await read(flows, expected.pop("refs"))
    assert expected == known_fields(found, expected)
    (killed,), (long,) = found["in a step"]["logs"], found["succeeded"]["logs"]
    assert (False, True) == (killed["complete"], bool(killed["stacks"]))
    assert 0 < sum(line["omitted_before"] for line in long["lines"]) < LINES


async def test_old_idempotency_keys_last_for_their_time(flows, refs, clock):
    """A repeat returns the job of an earlier release, in any state, until its key expires."""
    keys = KEYS | {"brief key": "brief"}

    async def enqueue(label):
        task = flows.trip.using(idempotency_key=keys[label])
        return await task.enqueue(label, JOBS.get(label, "first"))

    for label in keys:
        again = await enqueue(label)
        assert (refs[label].id, True) == (again.id, again.duplicate), label
    await clock.advance(timedelta(days=6).total_seconds())
    assert not (await enqueue("brief key")).duplicate
    assert (await enqueue("dead")).duplicate


async def test_a_repeat_of_an_old_message_gets_the_first_outcome(flows, refs):
    """A repeat returns the first job or reply, even if that job has ended or continued."""
    for label in ("sent", "sent and ended"):
        assert refs[label].id == (await flows.call(label, "a").send(TOPIC, "a")).id
    assert "a" == await flows.call("asked", "a").ask(TOPIC, "a", str, timeout=10)


async def test_an_old_chain_is_read_from_its_first_job(refs):
    """A chain has the latest value that any of its jobs has published, and the last result."""
    for label in ("chain", "switched chain", "ended chain", "dead chain"):
        assert "first:old" == await refs[label].chain.get("early", str), label
    assert "first:old second:old" == await refs["chain"].chain.get("late", str)
    assert "first:old second:old third:old" == await refs["ended chain"].chain.result(10)


@pytest.mark.slow
async def test_old_chains_and_clean_ups_are_finished(flows, refs, clock):
    """A current worker finishes the jobs of a killed worker, and adds to their logs. No repeated
    message arrives, and a cancelled chain does not go on. Each clean-up runs once, but not while
    the old worker may still run the work that it undoes.
    """
    fleet = Fleet(flows.store)

    async def unfinished():
        return [each.ref for each in await fleet.search(state=["pending", "running"])]

    async def undone():
        done = sorted(flows.undone)
        return {label: [what for each, what in done if each == label] for label, _ in done}

    for key in ("a", "b", "nëw"):
        await flows.call("sent", key).send(TOPIC, key)
    for label in ("chain", "switched chain"):
        assert await refs[label].chain.send(TOPIC, "nëw"), label
    # Cancel before a replay can save these clean-ups again.
    for label in ("clean-ups", "inherited clean-ups"):
        assert await refs[label].chain.cancel(), label
    assert 2 == (await fleet.redrive_matching(task="trip")).done
    await clock.advance(WAIT // 4)
    async with flows.working():
        for key, reply in (("b", "a b"), ("nëw", "a b nëw")):
            assert reply == await flows.call("asked", key).ask(TOPIC, key, str, timeout=30)
        await outcomes(flows, clock, {label: refs[label].id for label in ("sent", "dead")})
        free = ("cancelled", "clean-ups", "inherited clean-ups")
        await eventually(clock, undone, {label: UNDONE[label] for label in free})
    await clock.advance(2 * WAIT)
    async with flows.working():
        await eventually(clock, unfinished, [refs["changed clean-ups"].id])
        await refs["changed clean-ups"].get("changed", timeout=30)
        assert await refs["changed clean-ups"].cancel()
        await eventually(clock, undone, UNDONE)
        await eventually(clock, unfinished, [])
    assert UNDONE == await undone()
    assert RESULTS == {label: await refs[label].chain.result(10) for label in RESULTS}
    assert "cancelled" == (await refs["cancelled chain"].chain.status()).state
    assert "first:old second:old nëw" == await refs["chain"].chain.get("late", str)
    for label, expected in LOGS.items():
        runs = await fleet.logs(refs[label].id)
        assert expected == [[line.message for line in run.lines] for run in runs if run.lines]
