"""What a unique key, a `once` name, a limit, a lock and a schedule apply to, on every engine."""

import asyncio
from datetime import UTC, datetime

import pytest
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, current_job
from alkstore_core.worker._loop.jobs.intake import Intake

HOUR = 3600
LONG_CLAIM = {"visibility_timeout": 30 * 86_400}
"""A worker does not start a job if the clock jumps past the claim that it is just making."""


async def _nothing() -> None:
    pass


class Gates:
    """Jobs that run until the test lets them end."""

    def __init__(self):
        self.started, self._open = [], {}

    def task(self, app, name, **options):
        """Declare a task that takes the job's label."""

        async def hold(label: str = ""):
            self.started.append(label)
            await self._open.setdefault(label, asyncio.Event()).wait()

        return app.task(hold, name=name, **options)

    def end(self, label):
        """Let the jobs with this label return."""
        self._open.setdefault(label, asyncio.Event()).set()

    async def have_started(self, count, probe=None):
        """Wait for so many starts. No more may follow while a job of `probe` runs."""
        await until(lambda: len(self.started) >= count)
        if probe is not None:
            await (await probe.enqueue()).result()
        assert len(self.started) == count


@pytest.fixture
def gates():
    """No job has started yet."""
    return Gates()


@pytest.fixture
def probe(app):
    """A task without limits, whose result shows that the worker has claimed what it can."""
    return app.task(_nothing, name="probe", keep_result=HOUR, **LONG_CLAIM)


class TestKeys(OnEveryEngine):
    """Unique keys and `once`."""

    @pytest.mark.parametrize("until_", ["finished", "started"])
    async def test_unique_key_belongs_to_one_task(self, app, until_):
        """Another task with the same key, and another key of the same task, get their own jobs."""
        a, b = (app.task(_nothing, name=name).using(unique_until=until_) for name in "ab")
        calls = [task.using(unique_key=key) for task, key in ((a, "k"), (b, "k"), (a, "K"))]
        first = [await call.enqueue() for call in calls]
        assert [ref.duplicate for ref in first] == [False] * 3
        assert [(await call.enqueue()).id for call in calls] == [ref.id for ref in first]

    async def test_duplicate_leaves_the_transaction_usable(self, app, store):
        """What follows it in the transaction commits."""
        task = app.task(_nothing, name="t")
        await task.using(unique_key=1).enqueue()
        async with store.transaction() as tx:
            assert (await task.using(tx=tx, unique_key=1).enqueue()).duplicate
            await task.using(tx=tx).enqueue()
        assert (await store.queue("t").stats()).ready == 2

    async def test_key_is_held_between_attempts(self, app):
        """A job that waits for its retry is still the pending one."""
        task = app.task(lambda: 1 / 0).using(unique_key=1)
        ref = await task.enqueue()
        async with running(app):
            await reaches(ref, state="pending", attempts=1)
            assert (await task.enqueue()).id == ref.id

    async def test_once_per_job_and_name(self, app, store):
        """Each name of each job is true once, and a retry has the same id and no effect."""
        seen = {}

        @app.task(backoff=0, max_attempts=2)
        async def transfer():
            job = current_job()
            async with store.transaction() as tx:
                firsts = [await job.once(tx, name) for name in ("debit", "credit", "debit", "")]
            seen.setdefault(job.id, []).append(firsts)
            raise KeyError

        refs = [await transfer.enqueue(), await transfer.enqueue()]
        async with running(app):
            for ref in refs:
                await reaches(ref, state="failed")
        assert seen == {ref.id: [[True, True, False, True], [False] * 4] for ref in refs}

    async def test_direct_call_shares_the_job(self, app, store):
        """A task that a job calls has that job's id and `once` names, and enqueues nothing."""

        @app.task(name="inner")
        async def inner() -> tuple[str, bool]:
            async with store.transaction() as tx:
                return current_job().id, await current_job().once(tx, "credit")

        @app.task(keep_result=60)
        async def outer() -> list[tuple[str, bool]]:
            return [await inner(), await inner()]

        ref = await outer.enqueue()
        async with running(app):
            assert await ref.result() == [(ref.id, True), (ref.id, False)]


class TestLimits(OnEveryEngine):
    """A second App on the store stands for another process."""

    async def test_concurrency_is_per_process(self, app, store, gates, probe):
        """Each process runs that many, and keeps its other slots for other tasks."""
        other = App(store, grace=0)
        task, _ = (gates.task(each, "t", concurrency=2) for each in (app, other))
        for label in "abcde":
            await task.enqueue(label)
        async with running(app):
            await gates.have_started(2, probe)
            async with running(other):
                await gates.have_started(4, probe)

    async def test_global_concurrency(self, app, store, gates, probe):
        """All processes together run that many, and each job that ends lets one more start."""
        other = App(store, grace=0)
        task, _ = (gates.task(each, "t", global_concurrency=2) for each in (app, other))
        for label in "abcde":
            await task.enqueue(label)
        async with running(app), running(other):
            await gates.have_started(2, probe)
            gates.end(gates.started[0])
            await gates.have_started(3, probe)

    async def test_rate_holds_in_any_period(self, app, store, clock, gates, probe):
        """It counts the starts of all processes, in a window that slides."""
        other = App(store, grace=0)
        options = {"rate_limit": "2/10m", **LONG_CLAIM}
        task, _ = (gates.task(each, "t", **options) for each in (app, other))

        async def has_started_all():
            await clock.advance(10)
            return len(gates.started) == 4

        async with running(app), running(other):
            await task.enqueue("a")
            await gates.have_started(1)
            await clock.advance(400)
            for label in "bcd":
                await task.enqueue(label)
            for seconds, starts in ((0, 2), (199, 2)):
                await clock.advance(seconds)
                await gates.have_started(starts, probe)
            # A start is dated when the worker confirms it, which can be after a jump of the clock.
            await clock.advance(400)
            await (await probe.enqueue()).result()
            assert len(gates.started) <= 3
            await until(has_started_all)

    async def test_free_slot_goes_to_the_task_with_the_fewest(self, app, gates, monkeypatch):
        """A task with older jobs does not keep all slots."""
        busy, quiet = gates.task(app, "busy"), gates.task(app, "quiet")
        routes, add = {}, Intake.add

        def record_route(intake, route):
            routes[route.queue] = route
            return add(intake, route)

        monkeypatch.setattr(Intake, "add", record_route)
        for label in "abcdef":
            await busy.enqueue(label)
        async with running(app, concurrency=3):
            await gates.have_started(3)
            await quiet.enqueue("quiet")
            await until(lambda: routes["quiet"] in routes["quiet"].group.ready)
            gates.end("a")
            await gates.have_started(4)
        assert gates.started[-1] == "quiet"

    async def test_lock_is_per_name(self, app, store, gates, probe):
        """Jobs with other names run meanwhile, and one that waits takes no slot."""
        other = App(store, grace=0)
        task, _ = (gates.task(each, "t") for each in (app, other))
        for name in "aab":
            await task.using(lock=name).enqueue(name)
        async with running(app, concurrency=3), running(other):
            await gates.have_started(2, probe)
            assert sorted(gates.started) == ["a", "b"]
            gates.end("a")
            await gates.have_started(3)


class TestSchedules(OnEveryEngine):
    """Periodic tasks in a worker. The clock starts on 14 November 2023 at 22:13:20 UTC."""

    @pytest.mark.parametrize(
        ("options", "first"),
        [
            ({"cron": "0 3 * * *"}, "2023-11-15 03:00"),
            ({"cron": "0 3 * * *", "timezone": "Europe/Berlin"}, "2023-11-15 02:00"),
            ({"cron": "@daily"}, "2023-11-15 00:00"),
            ({"every": 7 * 86_400}, "2023-11-16 00:00"),
        ],
    )
    async def test_first_run(self, app, store, clock, options, first):
        """Cron uses its time zone or UTC, and an interval counts from the Unix epoch."""
        runs, expected = [], datetime.fromisoformat(first).replace(tzinfo=UTC)
        app.task(lambda: runs.append(current_job().scheduled_at), **LONG_CLAIM, **options)
        async with running(app):
            await until(Fleet(store).periodic)
            await clock.advance(int(expected.timestamp()) - clock.now())
            assert await until(lambda: runs) == [expected]

    @pytest.mark.parametrize(("catch_up", "hours"), [(0, []), (2, [3, 4])])
    async def test_catch_up(self, app, store, clock, catch_up, hours):
        """After downtime only the latest runs are enqueued, and none with 0."""
        runs, base = [], clock.now() // HOUR

        @app.task(name="t", every=HOUR, catch_up=catch_up)
        async def tick():
            runs.append(current_job().scheduled_at.timestamp() // HOUR - base)

        async def is_scheduled():
            return any(task.next_run_at > clock.now() for task in await Fleet(store).periodic())

        for _ in range(2):
            async with running(app):
                await until(is_scheduled)
                await counts(store.queue("t"), ready=0, processing=0)
            await clock.advance(4 * HOUR)
        assert sorted(runs) == hours

    @pytest.mark.parametrize(("limit", "overlapping"), [(None, 2), (1, 1)])
    async def test_overlap(self, app, store, clock, gates, probe, limit, overlapping):
        """Runs overlap unless `global_concurrency` is 1."""
        gates.task(app, "t", every=10, global_concurrency=limit)

        async def has_jobs(count):
            return len(await store.queue("t").jobs()) == count

        async with running(app):
            await until(Fleet(store).periodic)
            for count in (1, 2):
                await clock.advance(10)
                await until(lambda count=count: has_jobs(count))
            await gates.have_started(overlapping, probe)
