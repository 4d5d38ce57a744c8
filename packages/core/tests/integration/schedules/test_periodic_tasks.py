"""Tasks that are declared with `cron` or `every`, in running workers."""

from datetime import UTC, datetime

import pytest
from task_probes import LONG_CLAIM, WithProbes
from task_rig import counts, running
from waiting import until

from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, current_job

HOUR = 3600


class TestPeriodicTasks(WithProbes):
    """The clock starts on 14 November 2023 at 22:13:20 UTC."""

    @pytest.mark.parametrize(
        ("options", "first"),
        [
            ({"cron": "0 3 * * *"}, "2023-11-15 03:00"),
            ({"cron": "0 3 * * *", "timezone": "Europe/Berlin"}, "2023-11-15 02:00"),
            ({"cron": "@daily"}, "2023-11-15 00:00"),
            ({"every": 7 * 86_400}, "2023-11-16 00:00"),
        ],
    )
    @pytest.mark.repeat_on("postgres-options[1-9]")
    async def test_first_run_follows_the_time_zone_or_the_epoch(
        self, app, store, clock, options, first
    ):
        """A `cron` task first runs at the next matching time in its `timezone`, which is UTC by
        default. A task with `every` first runs at the next multiple of its interval, counted from
        the Unix epoch.
        """
        runs, expected = [], datetime.fromisoformat(first).replace(tzinfo=UTC)
        app.task(lambda: runs.append(current_job().scheduled_at), **LONG_CLAIM, **options)
        async with running(app):
            await until(Fleet(store).periodic)
            await clock.advance(int(expected.timestamp()) - clock.now())
            assert await until(lambda: runs) == [expected]

    @pytest.mark.parametrize(("catch_up", "hours"), [(0, []), (2, [3, 4])])
    async def test_catch_up_limits_the_missed_runs(self, app, store, clock, catch_up, hours):
        """An hourly periodic task misses four runs while no worker is up. With `catch_up=2`, the
        next worker enqueues the latest two of them. With `catch_up=0`, it enqueues none.
        """
        runs, base = [], clock.now() // HOUR

        @app.task(name="t", every=HOUR, catch_up=catch_up)
        async def tick():
            runs.append(current_job().scheduled_at.timestamp() // HOUR - base)

        async def is_scheduled():
            return any(task.next_run_at > clock.now() for task in await Fleet(store).periodic())

        for _ in range(2):
            async with running(app):
                await until(is_scheduled)
                await counts(store.queue("t"), ready=0, processing=0, delayed=0)
            await clock.advance(4 * HOUR)
        assert sorted(runs) == hours

    @pytest.mark.parametrize(("limit", "overlapping"), [(None, 2), (1, 1)])
    async def test_overlap_true_overlaps_unless_global_concurrency_is_one(
        self, app, store, clock, gates, probe, limit, overlapping
    ):
        """With `overlap=True`, a second run starts while the first is running, unless the task has
        `global_concurrency=1`.
        """
        gates.task(app, "t", every=10, overlap=True, global_concurrency=limit)

        async def has_jobs(count):
            return len(await store.queue("t").jobs()) == count

        async with running(app):
            await until(Fleet(store).periodic)
            for count in (1, 2):
                await clock.advance(10)
                await until(lambda count=count: has_jobs(count))
            await gates.have_started(overlapping, probe)

    @pytest.mark.pooler
    @pytest.mark.interpreter
    async def test_cron_task_runs_only_while_a_worker_declares_it(self, app, store, clock):
        """A task has an hourly `cron` schedule, and runs once when its hour comes. For the next
        five hours, the only worker runs other code, in which the task has no `cron`, and no runs
        are enqueued. When a worker with the `cron` starts again, it enqueues only the latest missed
        run.
        """
        hours, base = [], clock.now() // 3600

        @app.task(name="t", cron="@hourly")
        async def tick():
            hours.append(current_job().scheduled_at.timestamp() / 3600 - base)

        async with running(app), running(app):
            await until(lambda: Records(store).get("periodic/t"))
            await clock.advance(3600)
            await until(lambda: hours)
        without = App(store)
        plain = without.task(lambda: hours.append(None), name="t", keep_result=60)
        async with running(without):
            await clock.advance(5 * 3600)
            await (await plain.enqueue()).result()
        async with running(app):
            await until(lambda: len(hours) == 3)
            await counts(store.queue("t"), ready=0, processing=0)
        assert hours == [1, None, 6]
