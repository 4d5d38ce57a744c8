"""A schedule whose runs die is a warning until one succeeds."""

import pytest
from fleet_rig import running
from waiting import until

from alkstore_core import App, Fail, ManualClock, Retry, ScheduleOpts, Snooze, current_job
from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.worker import Worker

HOUR, DAY = 3600, 86_400
ONCE = ScheduleOpts(max_attempts=1)
DENIED = PermissionError("denied")

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)
each_kind = pytest.mark.parametrize("kind", ["periodic", "task", "queue"])


class Backup:
    """A schedule whose runs raise `error`, after waiting for `takes` seconds."""

    def __init__(self, store, clock):
        self.store, self.clock, self.fleet, self.app = store, clock, Fleet(store), App(store)
        self.error, self.takes, self.in_step = DENIED, 0, False

    async def declare(self, kind="periodic", every=DAY):
        """Create the schedule."""
        self.every = every

        async def copy() -> None:
            if self.error:
                raise self.error

        async def backup() -> None:
            if self.takes:
                await current_job().sleep("copying", self.takes)
            await (current_job().step("copy", copy) if self.in_step else copy())

        when = {"every": every} if kind == "periodic" else {}
        self.task = self.app.task(backup, name="backup", max_attempts=1, **when)
        if kind == "task":
            await self.task.bind().schedule("backup", every=every)
        elif kind == "queue":
            await self.store.schedule("backup", f"@every {every}s", "backup", {}, ONCE)
        await self.work()

    async def work(self):
        """Run whatever is due."""
        await self.app.run(burst=True, signals=False)

    async def runs(self, *errors):
        """Go through one run for each error."""
        for self.error in errors:
            await self.clock.advance(self.every - self.clock.now() % self.every)
            await self.work()

    async def warnings(self, max_age=10):
        """Return the findings a little later."""
        await self.clock.advance(11)
        found = await self.fleet.findings(max_age=max_age)
        return [each for each in found if each.code == "schedule.failing"]

    async def records(self):
        """Count the records of runs."""
        records = Records(self.store)
        return len(
            [e for prefix in ("run/", "chore/dead-run/") async for e in records.scan(prefix)]
        )


@pytest.fixture
def clock():
    """The store's clock, at midnight."""
    return ManualClock(20_000 * DAY)


@pytest.fixture
def backup(store, clock):
    """A schedule that is yet to be declared."""
    return Backup(store, clock)


@each_kind
async def test_a_dead_nightly_run_warns_until_one_succeeds(backup, kind):
    """The warning begins after `max_age`, and lasts while the next run is unfinished."""
    await backup.declare(kind)
    await backup.runs(None, DENIED)
    assert not await backup.warnings(max_age=300)
    (found,) = await backup.warnings()
    assert (found.severity, found.commands) == ("warning", ("run-now backup",))
    assert found.text.endswith("since a run died 22s ago: PermissionError: denied")
    await backup.runs(Snooze(60))
    assert await backup.warnings()
    await backup.runs(None)
    assert not await backup.warnings()
    await backup.runs(Snooze(60))
    assert not await backup.warnings()


@in_memory
@each_kind
async def test_a_redrive_ends_the_warning_once_it_succeeds(backup, kind):
    """A redrive that is only pending does not."""
    await backup.declare(kind)
    await backup.runs(DENIED, DENIED)
    await backup.fleet.redrive_matching(task="backup")
    assert await backup.warnings()
    backup.error = None
    await backup.work()
    assert not await backup.warnings()


@in_memory
async def test_an_extra_run_ends_the_warning_unless_it_is_cancelled(backup):
    """A cancellation says nothing about the cause."""
    await backup.declare()
    await backup.runs(DENIED)
    await backup.fleet.cancel("backup", await backup.fleet.run_periodic("backup"))
    assert await backup.warnings()
    backup.error = None
    await backup.fleet.run_periodic("backup")
    await backup.work()
    assert not await backup.warnings()
    await backup.runs(None)
    assert await backup.records() == 0


@in_memory
@pytest.mark.parametrize(
    ("kind", "stop"),
    [
        ("periodic", lambda backup: backup.fleet.forget_periodic("backup")),
        ("task", lambda backup: backup.app.unschedule("backup")),
        ("task", lambda backup: backup.fleet.pause_schedule("backup")),
        ("queue", lambda backup: backup.store.unschedule("backup")),
    ],
)
async def test_a_removed_or_paused_schedule_does_not_warn(backup, kind, stop):
    """No run of it could succeed."""
    await backup.declare(kind)
    await backup.runs(DENIED)
    await stop(backup)
    assert not await backup.warnings()


@in_memory
@pytest.mark.parametrize("in_step", [False, True])
@pytest.mark.parametrize("error", [Fail("nothing to copy"), Retry("busy"), DENIED], ids=repr)
async def test_only_fail_is_deliberate(backup, error, in_step):
    """A step's uncaught error is not, although it ends the job without a retry."""
    backup.in_step = in_step
    await backup.declare()
    await backup.runs(DENIED, error)
    assert bool(await backup.warnings()) != isinstance(error, Fail)


@in_memory
@each_kind
async def test_a_frequent_schedule_warns_after_three_deaths_in_a_row(backup, kind):
    """The finding has the first death's time and the last one's error, from a few records."""
    await backup.declare(kind, HOUR)
    for error in (DENIED, DENIED, None, DENIED, DENIED):
        await backup.runs(error)
        assert not await backup.warnings()
    await backup.runs(DENIED)
    (first,) = await backup.warnings()
    await backup.runs(*[DENIED] * 4, OSError("full"), Snooze(60))
    (later,) = await backup.warnings()
    assert (later.since, later.detail) == (first.since, "OSError: full")
    assert await backup.records() == (18 if kind == "queue" else 10)


@in_memory
async def test_runs_that_outlast_many_later_ones_count(backup):
    """Both their deaths and their successes are seen."""
    backup.takes = 6 * 60
    await backup.declare("task", 60)
    await backup.runs(*[DENIED] * 14)
    assert await backup.warnings()
    await backup.runs(*[None] * 6)
    assert not await backup.warnings()


@in_memory
async def test_a_run_that_loses_its_last_claim_warns(backup, store, clock):
    """The worker that finds the dead job stores its death."""
    await backup.declare()
    await backup.fleet.run_periodic("backup")
    await store.queue("backup").claim_one("killed")
    await clock.advance(HOUR)
    await backup.work()
    assert [each.detail for each in await backup.warnings()] == ["max attempts exceeded"]


@in_memory
async def test_a_plain_job_that_the_application_acknowledges_ends_the_warning(backup, store):
    """That stores no success, so the warning would otherwise never end."""

    async def handle(_):
        raise DENIED

    queue = store.queue("plain")
    await store.schedule("plain", "@every 24h", "plain", 1, ONCE)
    job_id = await backup.fleet.run_schedule("plain")
    async with running(Worker(store, queue, handle)):
        await until(queue.dead_jobs)
    await queue.redrive(job_id)
    await backup.fleet.run_schedule("plain")
    assert await backup.warnings()
    for job in await queue.claim_batch("own loop", 2):
        await job.ack()
    assert not await backup.warnings()


@in_memory
async def test_the_failing_schedules_of_a_task_are_found_among_many(backup):
    """They share one finding."""

    @backup.app.task(name="report", max_attempts=1)
    async def report(tenant: int) -> None:
        if tenant >= 598:
            raise DENIED

    await backup.declare()
    for tenant in range(600):
        await report.bind(tenant).schedule(f"report-{tenant:03}", every=DAY)
    await backup.runs(None, None)
    assert [(e.subject.name, e.count) for e in await backup.warnings()] == [("report-598", 2)]


@in_memory
async def test_old_runs_that_hang_do_not_hide_a_later_death(backup):
    """The newest unfinished runs are followed too."""
    await backup.declare()
    for backup.takes in (30 * DAY, 30 * DAY, DAY + HOUR, 30 * DAY, 30 * DAY):
        await backup.runs(DENIED)
    assert await backup.warnings()


@in_memory
async def test_the_warning_outlasts_the_dead_job(backup):
    """Clearing the dead list fixes nothing."""
    await backup.declare()
    await backup.runs(DENIED)
    queue = backup.store.queue("backup")
    assert await queue.purge_dead() == 1
    assert await backup.warnings()


@in_memory
async def test_a_run_that_the_application_fails_itself_does_not_warn(backup, store, clock):
    """`JobHandle.fail` is as deliberate as `Fail`."""
    await backup.declare()
    await backup.fleet.run_periodic("backup")
    await (await store.queue("backup").claim_one("own loop")).fail("nothing to copy")
    await clock.advance(HOUR)
    await backup.work()
    assert not await backup.warnings()


@in_memory
@pytest.mark.parametrize(("cron", "warns"), [("0,30 3 * * *", True), ("0,30 0-3 * * *", False)])
async def test_the_last_runs_of_a_day_warn_only_if_there_are_few(backup, cron, warns):
    """The runs at 3:00 and 3:30 die."""

    @backup.app.task(name="backup", cron=cron, max_attempts=1)
    async def task() -> None:
        raise DENIED

    await backup.clock.advance(3 * HOUR - 1)
    await backup.work()
    backup.every = HOUR // 2
    await backup.runs(DENIED, DENIED)
    assert bool(await backup.warnings()) == warns


@in_memory
@pytest.mark.parametrize(("tenants", "days", "warns"), [(1, 1, False), (2, 1, True), (1, 2, True)])
async def test_one_dead_run_among_many_schedules_is_rare(backup, tenants, days, warns):
    """It takes a tenth of the schedules, or a second run of the same one."""

    @backup.app.task(name="report", max_attempts=1)
    async def report(tenant: int) -> None:
        if tenant < tenants:
            raise DENIED

    for tenant in range(20):
        await report.bind(tenant).schedule(f"report-{tenant}", every=DAY)
    backup.every = DAY
    await backup.runs(*[DENIED] * days)
    assert bool(await backup.warnings()) == warns


@in_memory
async def test_a_run_whose_child_is_cancelled_is_no_warning(backup):
    """The run is dead, but somebody has decided that."""

    @backup.app.task(name="part")
    async def part() -> None:
        raise Snooze(HOUR)

    @backup.app.task(name="backup", every=DAY)
    async def task() -> None:
        await current_job().call("part", part.bind())

    await backup.work()
    backup.every = DAY
    await backup.runs(None)
    await backup.fleet.cancel_matching(task="part")
    await backup.work()
    assert ((await backup.fleet.stats("backup")).dead, await backup.warnings()) == (1, [])
