"""The pydantic models that an earlier release stored keep which of their fields were set."""

import asyncio

import pytest
from releases import each_recording
from sample_data import known_fields
from sample_flows import MIDNIGHT, WAIT, eventually, outcomes
from sample_models import CHANGE, SET, SET_IN_BATCH, Change, Models, set_fields
from sample_tasks import until
from write_models import read

from alkstore_core import ManualClock, StopToken, open_store
from alkstore_core.fleet import Fleet

pytestmark = each_recording("models")


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def flows(clock, restored):
    """Return the sample tasks on an open copy of the recorded database."""
    async with open_store(restored("models"), clock=clock) as store:
        yield Models(store)


@pytest.fixture
def refs(release, engine):
    """Return the ids of the recorded jobs by label."""
    return release.recorded(f"{engine}_models")["refs"]


async def test_old_jobs_with_partial_models_read_the_same(release, engine, flows, refs):
    """An earlier release left jobs whose arguments and checkpoints are models with unset fields.
    The current code reads the same details for them as that release did.
    """
    expected = release.recorded(f"{engine}_models")
    assert expected == known_fields({"refs": refs} | await read(flows, refs), expected)


async def test_old_results_and_messages_keep_their_unset_fields(flows, refs):
    """An earlier release stored a model with unset fields as a result, in a queue, in an outbox and
    in a stream. The current code reads an equal model from each, with the same fields set.
    """
    store = flows.store
    messages = [
        *await store.queue("changes").jobs(),
        *await store.outbox("hooks").backing.jobs(),
        *await store.stream("changes").read_since(0, 10),
    ]
    models = [message.payload_as(Change) for message in messages]
    models.append(await flows.tasks["produce"].ref(refs["result"]).result(1))
    assert ([CHANGE] * 4, [SET] * 4) == (models, set_fields(*models))


@pytest.mark.slow
async def test_old_jobs_get_their_models_with_the_same_unset_fields(flows, refs, clock):
    """An earlier release stored models with unset fields in arguments, checkpoints, signals and
    schedules. Under the current code, each job gets its models with the same fields set, also after
    a redrive or a rerun.
    """
    fleet = Fleet(flows.store)
    del refs["result"]
    assert 1 == (await fleet.redrive_matching(task="apply")).done
    refs["finished"] = await fleet.rerun(refs["finished"])

    async def scheduled():
        return list(flows.scheduled)

    await clock.advance(WAIT)
    async with flows.working():
        found = await outcomes(flows, clock, refs)
        await eventually(clock, scheduled, [SET])
    assert {label: [SET] for label in refs} | {"batch": SET_IN_BATCH} == found


async def test_an_old_queue_schedule_keeps_its_unset_fields(flows, clock):
    """An earlier release saved a queue schedule whose payload is a model with unset fields. The job
    that the current code enqueues for it has the same fields set.
    """
    queue, stop = flows.store.queue("scheduled changes"), StopToken()
    await clock.advance(3600)
    scheduler = asyncio.create_task(flows.store.run_schedules(stop))
    try:
        await until(queue.jobs)
    finally:
        stop.stop()
        await scheduler
    (job,) = await queue.jobs()
    assert [SET] == set_fields(job.payload_as(Change))
