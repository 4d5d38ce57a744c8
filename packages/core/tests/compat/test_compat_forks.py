"""The `map`, `parallel` and `race` jobs of a killed worker are read and finished.

`sample_forks.py` has the workflows and their results. In a result, `:old` marks a value that the
recorded release saved, and `:new` one that the current code computed.
"""

import re

import pytest
from releases import each_recording
from sample_data import known_fields
from sample_flows import MIDNIGHT, WAIT, end_holds, eventually, is_hold, outcomes
from sample_forks import DYING, FORKING, Forks
from write_forks import read

from alkstore_core import ManualClock, current_job, decode_payload, open_store
from alkstore_core.fleet import Fleet

pytestmark = each_recording("forks")

AT_ONCE = ("at signal", "at fail", "unnoticed", "finished")
"""The label suffixes of the workflows that can finish while the recorded waits last."""
HELD = ("swapped functions", "typed items", "items change order", "argument changes")


class Corrected(Forks):
    """The corrections that the holds ask for, where a replay has other items or calls."""

    async def _deployed(self, label: str, plan: str) -> str:
        current_job().changed("map", "*varying")
        return await super()._deployed(label, plan)

    async def _swapped(self, label, plans):
        return await self._saga(label, plans)


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def store(clock, restored):
    """Return an open copy of the recorded database."""
    async with open_store(restored("forks"), clock=clock) as opened:
        yield opened


async def test_old_map_parallel_and_race_calls_read_the_same(release, engine, store):
    """An earlier release left workflows in the middle of `map`, `parallel` and `race` calls. The
    current code reads the same branches, checkpoints and timelines for them as that release did.
    """
    expected = release.recorded(f"{engine}_forks")
    found = await read(Forks(store), expected.pop("refs"))
    assert expected == known_fields(found, expected)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("engine", "deploy"),
    [
        ("sqlite", False),
        ("postgres", True),
        pytest.param("sqlite", True, marks=pytest.mark.repeat),
        pytest.param("postgres", False, marks=pytest.mark.repeat),
    ],
)
async def test_old_map_parallel_and_race_calls_are_finished(release, engine, store, clock, deploy):
    """A worker of an earlier release was killed in the middle of workflows that use `map`,
    `parallel` and `race`. A current worker brings each workflow to its expected outcome, and
    repeats no step whose result was saved. Those whose items or calls now differ are held
    until their code is corrected.
    """
    flows, fleet = Forks(store, deploy=deploy), Fleet(store)
    refs = release.recorded(f"{engine}_forks")["refs"]
    at_once = {label: ref for label, ref in refs.items() if label.endswith(AT_ONCE)}
    # A deploy ends neither the killed worker's claims nor the delay before a retry.
    free = {k for k, (plan, _) in FORKING.items() if not re.search("hang|retry|twice", plan)}

    async def not_replayed():
        return free - flows.replayed

    assert 4 == (await fleet.redrive_matching(task="branching")).done
    async with flows.working():
        if deploy:
            await eventually(clock, not_replayed, set())
        for label, (_, result) in FORKING.items():
            if "nëw" in result:
                assert await fleet.signal(refs[label], "signal", "nëw"), label
        await outcomes(flows, clock, at_once)
    succeeded = await fleet.search(task="branching", state="succeeded")
    assert set(at_once.values()) == {job.ref for job in succeeded}

    await clock.advance(2 * WAIT)
    async with flows.working():
        found = await outcomes(flows, clock, refs, may_be_held=True)
    held = {label: refs[label] for label in found if is_hold(found[label])}
    assert set(HELD) == held.keys()
    corrected = Corrected(store)
    corrected.effects = flows.effects
    found |= await end_holds(corrected, clock, held)
    assert "a:old b:old sleep" == found.pop("swapped functions")
    assert DYING["dead end"][1] in found.pop("dead end")
    assert "second a:old b:old slow:old" == found.pop("finished")
    assert {label: result for label, (_, result) in FORKING.items()} == found
    steps = [(label, name) for label in found for name in re.findall(r"(\w+):new", found[label])]
    # The recorded release has used one of this step's two attempts.
    steps.append(("step with options", "exhaust"))
    assert sorted(steps) == sorted(flows.effects)
    booked = [decode_payload(job.payload) for job in await store.queue("ledger").jobs()]
    assert sorted(label for label in found if "transaction" in found[label]) == sorted(booked)
