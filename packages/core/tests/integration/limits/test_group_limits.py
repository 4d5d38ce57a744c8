"""`group_concurrency` and `group_rate_limit` limit the jobs of each group."""

import asyncio

import pytest
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core import InvalidArgument
from alkstore_core._store.records import Records
from alkstore_core.support.stored_names import RECHECK_PREFIX
from alkstore_core.worker import App
from alkstore_mem.testing import drain


class TestGroupLimits(OnEveryEngine):
    """The limits on every engine."""

    async def test_group_concurrency_limits_the_jobs_in_progress(self, app, store):
        """With `group_concurrency=3`, three jobs of a group run at a time. A job with
        `group_concurrency=1` in the same group waits for the earlier jobs to finish, and then runs
        alone.
        """
        started, gates = [], [asyncio.Event() for _ in range(6)]

        @app.task(name="work")
        async def work(number: int) -> None:
            started.append(number)
            await gates[number].wait()

        limits = [3, 3, 3, 3, 1, 3]
        calls = [work.using(group="g", group_concurrency=c).bind(n) for n, c in enumerate(limits)]
        refs = await app.enqueue_many(calls)
        async with running(app):
            for finish, total in [([], 3), ([1], 4), ([0, 2], 4), ([3], 5), ([4], 6)]:
                for number in finish:
                    gates[number].set()
                    await reaches(refs[number], finished=True)
                await until(lambda total=total: len(started) >= total)
                await counts(store.queue("work"), ready=0, delayed=6 - total)
                assert sorted(started) == list(range(total))

    @pytest.mark.slow
    async def test_group_rate_limit_applies_to_its_group_only(self, app, store, clock):
        """One group has six jobs and `group_rate_limit="2/100s"`, and another has six jobs and no
        limit. The first group starts at most two jobs in any 100 seconds. The second runs all its
        jobs without waiting.
        """
        times = {"slow": [], "fast": []}

        @app.task(visibility_timeout=10**6)
        async def work(group: str) -> None:
            times[group].append(clock.now())

        limited = work.using(group="slow", group_concurrency=5, group_rate_limit="2/100s")
        await app.enqueue_many([limited.bind("slow")] * 6 + [work.using(group=1).bind("fast")] * 6)

        async def done():
            # A clock that runs during a slow reservation would expire the limit's record.
            if not (await store.queue(work.name).stats()).processing:
                await clock.advance(5)
            return len(times["slow"]) == 6

        async with running(app):
            await until(lambda: len(times["fast"]) == 6 and len(times["slow"]) >= 2)
            assert len(times["slow"]) == 2
            await until(done)
        slow = times["slow"]
        assert all(later - earlier >= 100 for earlier, later in zip(slow, slow[2:], strict=False))

    async def test_job_that_no_worker_runs_uses_one_start_of_its_groups_rate(
        self, app, store, clock
    ):
        """A group may run its three jobs concurrently, but may start only two every 100 seconds.
        The first job belongs to a task that no worker serves, so it never runs, but it still counts
        as one start. The second job runs at once, and the third has to wait for the rate limit.
        """
        options = {"group": "g", "group_concurrency": 5, "group_rate_limit": "2/100s"}
        work = app.task(lambda: None, name="work", keep_result="1d").using(**options)
        await App(store).task(lambda: None, name="remote").using(**options).enqueue()
        first, second = await work.enqueue(), await work.enqueue()

        async with running(app):
            await reaches(first, state="succeeded")
            await until(lambda: Records(store).reader().scan_records(RECHECK_PREFIX, "", 1))
            assert (await second.status()).state == "pending"

            async def has_run():
                await clock.advance(5)
                return (await second.status()).state != "pending"

            await until(has_run)


@pytest.mark.parametrize("url", ["mem", "sqlite", "postgres"], indirect=True)
class TestWithoutPooler(OnEveryEngine):
    """Behaviour that depends on how an engine sorts."""

    async def test_group_runs_twelve_jobs_at_a_time(self, app, hold, started):
        """A group with `group_concurrency=12` has 16 jobs. Exactly 12 of them start, and each job
        that finishes lets the next one start.
        """
        grouped = hold.using(group="g", group_concurrency=12)
        refs = await app.enqueue_many(grouped.bind(n) for n in range(16))
        for ending, total in [([], 12), ([10], 13), ([2, 12], 15)]:
            for number in ending:
                await refs[number].signal("end")
            await drain(app)
            assert sorted(started) == list(range(total))


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestInMemory(OnEveryEngine):
    """Behaviour that does not depend on the engine."""

    @pytest.mark.parametrize(
        ("limits", "totals"),
        [
            ([1, 5, 5], [1, 3]),
            ([2, 5, 5, 5, 5], [2, 5]),
            ([5, 2, 5, 5, 5], [2, 3, 5]),
            ([5, 3, 5, 5, 5, 5], [3, 4, 6]),
            ([10, 2, 10, 10, 10], [2, 3, 5]),
            ([5, 5, 2, 5], [2, 3, 4]),
            ([None, 5, 5], [1, 3]),
        ],
    )
    async def test_lowest_group_concurrency_limits_the_group(
        self, app, hold, started, limits, totals
    ):
        """A group's first job has `group_concurrency=2`, and its other four jobs have
        `group_concurrency=5`. Only two jobs are in progress until the first one ends, and then the
        remaining three start. Other cases vary the values and their order.
        """
        refs = await app.enqueue_many(
            hold.using(group="g", group_concurrency=limit).bind(n) for n, limit in enumerate(limits)
        )
        for oldest, total in zip(refs, totals, strict=False):
            await drain(app)
            assert sorted(started) == list(range(total))
            await oldest.signal("end")

    async def test_group_concurrency_is_at_most_1000(self, app, hold, started):
        """`group_concurrency=1000` is accepted, and 1001 raises `InvalidArgument`."""
        await app.enqueue_many([hold.using(group="g", group_concurrency=1000).bind(0)] * 2)
        with pytest.raises(InvalidArgument, match="1001"):
            await hold.using(group="g", group_concurrency=1001).enqueue(1)
        await drain(app)
        assert started == [0, 0]

    async def test_each_group_gets_its_own_rate_limit(self, app, store, clock):
        """Two groups each have 24 jobs and `group_rate_limit="11/100s"`. Each group starts 11 jobs
        at once, and no more than 11 further jobs for every 100 seconds that pass.
        """
        start, times = clock.now(), {"a": [], "b": []}

        @app.task(name="work", visibility_timeout=10**6)
        async def work(group: str) -> None:
            times[group].append(clock.now() - start)

        limited = work.using(group_concurrency=20, group_rate_limit="11/100s")
        await app.enqueue_many(limited.using(group=group).bind(group) for group in "ab" * 24)

        async def done():
            if not (await store.queue("work").stats()).processing:
                await clock.advance(10)
            return all(len(each) == 24 for each in times.values())

        async with running(app):
            await until(lambda: all(len(each) >= 11 for each in times.values()))
            await until(done)
        for each in times.values():
            assert all(time >= 100 * (n // 11) for n, time in enumerate(each))
