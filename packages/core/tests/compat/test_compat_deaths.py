"""The dead runs of schedules, and the deaths and counts that workers have reported, still work."""

import pytest
from releases import each_recording
from sample_data import known_fields
from sample_deaths import MINUTE, STREAM, Deaths
from sample_flows import MIDNIGHT, eventually
from write_deaths import findings, read

from alkstore_core import ManualClock, open_store
from alkstore_core.fleet import Fleet

pytestmark = each_recording("deaths")

SCHEDULES = ("dying", "periodic", "plain")
"""A task schedule, a periodic task and a queue schedule, whose runs have all died by accident."""


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def store(clock, restored):
    """Return an open copy of the recorded database."""
    async with open_store(restored("deaths"), clock=clock) as opened:
        yield opened


async def failing_schedules(store):
    """Return the first death and the last error of each schedule that is reported as failing."""
    found = [each for each in (await findings(store)).values() if each.code == "schedule.failing"]
    return {each.subject.name: (each.since, each.detail) for each in found}


async def test_old_deaths_read_the_same(release, engine, store):
    """The current code shows the same findings, workers and consumers. It reports each kind of
    schedule whose runs have died by accident, the dying jobs, the bad worker and the crash loop.
    """
    expected = release.recorded(f"{engine}_deaths")
    found = await read(Deaths(store), expected.pop("refs"))
    assert expected == known_fields(found, expected)
    errors = {name: error for name, (_, error) in (await failing_schedules(store)).items()}
    assert {name: f"OSError: nö {name}" for name in SCHEDULES} == errors
    reported = await findings(store)
    assert "OSError: nö dying" in reported["queue.dying report"].text
    assert "OSError: bäd disk" in reported["worker.failing host"].text
    assert "exit status 7" in reported["worker.failing other host"].text
    assert "OSError: bäd disk" in {each["last_error"] for each in found["workers"]}


async def test_an_event_whose_offset_an_old_handler_saved_is_skipped_once(store):
    """Two consumers have saved their offsets and then failed. The old release has skipped the event
    of one, so only that of the other can be skipped.
    """
    fleet = Fleet(store)
    assert not await fleet.skip_event(STREAM, "skipped", 1)
    assert await fleet.skip_event(STREAM, "saved", 1)


@pytest.mark.slow
async def test_old_dead_runs_count_until_a_success(store, clock):
    """A current worker enqueues further runs. While they die, each finding keeps the time of the
    first old death. It ends when a run succeeds.
    """
    flows, before = Deaths(store), await failing_schedules(store)

    async def have_died_again():
        dead = [job for name in ("report", "periodic", "reports") for job in await died(name)]
        return {n for n in SCHEDULES for job in dead if f"nö {n}" in job.last_error}

    async def died(name):
        return [job for job in await store.queue(name).dead_jobs() if job.created_at > MIDNIGHT]

    assert set(SCHEDULES) == before.keys()
    flows.is_broken = True
    await clock.advance(MINUTE)
    async with flows.working():
        await eventually(clock, have_died_again, set(SCHEDULES))
    assert before == await failing_schedules(store)
    flows.is_broken = False
    await clock.advance(MINUTE)
    async with flows.working():
        await eventually(clock, lambda: failing_schedules(store), {})
