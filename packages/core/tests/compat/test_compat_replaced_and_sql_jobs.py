"""The replaced jobs and the jobs from SQL of an earlier release are read and finished.

The labels are those of `write_enqueues.py`. A result lists the job's value, queue, priority,
attempt limit and headers. The first header says which release ran the `on_enqueue` hook.
"""

from datetime import UTC, datetime

import pytest
from releases import each_recording
from sample_data import known_fields
from sample_enqueues import FUTURE, TASK, Enqueues
from sample_flows import MIDNIGHT, WAIT, outcomes
from write_enqueues import read

from alkstore_core import ManualClock, open_store
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import assert_enqueued

pytestmark = each_recording("enqueues")

DEFAULTS = (TASK, 2, 7)
AT_ONCE = {
    "hurried": ["second:new", *DEFAULTS, "old"],
    "second key": ["second:new", *DEFAULTS, "old"],
    "successor": ["second:new", *DEFAULTS, "old"],
    "sql finished": ["step:old", *DEFAULTS, "old"],
    "sql defaults": ["step:new", *DEFAULTS, "new"],
    "sql options": ["step:new", f"{TASK}@urgent", 0, 7, "new größe"],
    "sql new task": ["step:new", "added", 2, 7, "new"],
}
"""The jobs that can end while the recorded claims and delays last."""
LATER = {
    "postponed": ["second:new", f"{TASK}@urgent", 5, 4, "old größe"],
    "lock waiter": ["second:new", *DEFAULTS, "old"],
    "key holder": ["step:new", *DEFAULTS, "old"],
    "running": ["hang:new", *DEFAULTS, "old"],
    "retrying": ["retry:new", *DEFAULTS, "old"],
    "sleeping": ["step:old sleep", *DEFAULTS, "old"],
    "sql running": ["hang:new", *DEFAULTS, "old"],
    "sql sleeping": ["step:old sleep", *DEFAULTS, "old"],
}
LAST = {"sql delayed": ["step:new", *DEFAULTS, "new"]}


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def flows(clock, restored):
    """Return the sample tasks on an open copy of the recorded database."""
    async with open_store(restored("enqueues"), clock=clock) as store:
        yield Enqueues(store)


@pytest.fixture
def refs(release, engine):
    """Return the ids of the recorded jobs by label."""
    return release.recorded(f"{engine}_enqueues")["refs"]


async def test_old_replaced_and_sql_jobs_read_the_same(release, engine, flows, refs):
    """An earlier release enqueued some jobs with `replace=True`, and others with a SQL `INSERT`.
    The current code reads the same details for those jobs, such as states and timelines, as that
    release did.
    """
    expected = release.recorded(f"{engine}_enqueues")
    assert expected == known_fields({"refs": refs} | await read(flows, refs), expected)
    await assert_enqueued(flows.tasks[TASK], count=1, delay=WAIT, expires=9 * WAIT)


@pytest.mark.slow
async def test_old_replaced_and_sql_jobs_run_once_when_due(flows, refs, clock):
    """An earlier release enqueued some jobs with `replace=True`, and others with a SQL `INSERT`. A
    current worker runs each job once, when it is due, with the right arguments and options.
    """
    fleet, finished = Fleet(flows.store), set()
    for time, expected in ((MIDNIGHT, AT_ONCE), (MIDNIGHT + 2 * WAIT, LATER), (FUTURE, LAST)):
        await clock.advance(time - clock.now())
        due = {label: refs[label] for label in expected}
        async with flows.working():
            assert expected == await outcomes(flows, clock, due)
        finished.update(due.values())
        assert finished == {job.ref for job in await fleet.search(state="succeeded")}
    assert len(finished) == len(await fleet.search())
    values = [result[0] for result in (AT_ONCE | LATER | LAST).values()]
    assert sum(":new" in value for value in values) == len(flows.effects)


async def test_the_current_code_replaces_old_jobs_that_have_not_started(flows, refs, clock):
    """An earlier release enqueued jobs with unique keys. The current code enqueues the same keys
    with `replace=True`. An old job that has not started is replaced by the new call. If the old job
    has started, a new job is added instead.
    """
    waiting = {key: refs[key] for key in ("postponed", "hurried", "second key", "lock waiter")}
    waiting["running"] = refs["successor"]
    assert waiting == {key: (await flows.replace(key, "third")).id for key in waiting}
    for key in ("sleeping", "retrying"):
        assert not (await flows.replace(key, "third")).duplicate
    async with flows.working():
        found = await outcomes(flows, clock, waiting)
    assert {key: ["third:new", *DEFAULTS, "new"] for key in waiting} == found


async def test_a_sql_insert_enqueues_a_job_in_an_old_database(flows, clock):
    """In a database from an earlier release, a job is enqueued by inserting a row into the view
    `__alkstore_enqueue`. The job runs with the queue, priority and headers of that row. A row
    without a priority gets its task's default priority.
    """
    fleet = Fleet(flows.store)
    await flows.insert(
        "all", "step", task="added", queue="mail", priority=9, headers='{"trace":"t"}'
    )
    (job,) = await fleet.search(arguments={"label": "all"})
    async with flows.working():
        found = await outcomes(flows, clock, {"all": job.ref})
    assert ["step:new", "added@mail", 9, 7, "new t"] == found["all"]
    await flows.insert("default", "step", task="added")
    (job,) = await fleet.search(arguments={"label": "default"})
    assert 2 == (await fleet.task_job(job.ref)).job.priority


async def test_the_view_of_an_old_database_reads_times_as_text(flows):
    """In a database from an earlier release, rows are inserted into the view with one time in the
    forms that release 0.6 added on SQLite. Every job is due at that time.
    """
    times = ("2048-12-28 09:00+0100", "2048/12/28 9:00+01", "2048-12-28 08:00 UTC")
    for text in times:
        await flows.insert("text", "step", run_at=text)
    fleet, due = Fleet(flows.store), datetime(2048, 12, 28, 8, tzinfo=UTC).timestamp()
    jobs = await fleet.search(arguments={"label": "text"})
    assert [due] * len(times) == [(await fleet.task_job(job.ref)).job.run_at for job in jobs]
