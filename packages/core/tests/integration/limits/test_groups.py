"""The jobs of a `group` run in the order in which they were enqueued."""

import asyncio
import threading
import uuid

import pytest
from flow_rig import leftovers, redrive, settle, stored_job
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core import InvalidArgument, open_store
from alkstore_core._state.flows.rechecks import Progress
from alkstore_core.copying import copy_store
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, Fail, current_job
from alkstore_mem import MemStore
from alkstore_mem.testing import drain


class TestGroups(OnEveryEngine):
    """Groups on every engine."""

    async def test_order_across_tasks_and_priorities(self, app, store):
        """The jobs of a group run one at a time in the order in which they were enqueued, whatever
        their task or priority.
        """
        events = {"a": [], "b": []}

        async def work(group: str, number: int) -> None:
            events[group].append(number)
            await asyncio.sleep(0.001)
            events[group].append(number)

        tasks = [app.task(work, name=name) for name in ("one", "two")]

        def call(group, number):
            return tasks[number % 2].using(group=group, priority=number).bind(group, number)

        async with running(app):
            for number in range(4):
                await call("a", number).enqueue()
            await app.enqueue_many([call(g, n) for n in range(4, 12) for g in "ab"])
            await until(lambda: len(events["a"]) + len(events["b"]) == 40)
        assert events["a"] == sorted([*range(12)] * 2)
        assert events["b"] == sorted([*range(4, 12)] * 2)
        await drain(app)
        assert await leftovers(store) == []

    async def test_a_job_keeps_its_place_in_its_group(self, app, store, clock):
        """A group has two jobs. The first loses its worker in a crash, then fails and is retried,
        and then waits for a signal. The second job starts only after the first has finished.
        """
        calls = []

        @app.task(name="work", visibility_timeout=5, max_attempts=4)
        async def work(name: str) -> None:
            calls.append(name)
            if calls == ["first"]:
                raise ConnectionError
            if name == "first":
                await current_job().wait_for("go")

        first, _ = [await work.using(group=7).enqueue(name) for name in ("first", "second")]
        await drain(app.task(lambda: None, name="idle"))
        assert await store.queue("work").claim_one("killed")
        await drain(app)
        await clock.advance(6)
        await settle(app)
        assert calls == ["first"] * 2
        await first.signal("go")
        await drain(app)
        assert calls == ["first"] * 3 + ["second"]

    async def test_group_moves_past_cancelled_expired_dead_and_deleted_jobs(
        self, app, store, clock
    ):
        """A group has many jobs. Each except the last is cancelled, expires, dies or is deleted.
        The last job still runs, and afterwards the database holds no bookkeeping records for the
        group.
        """
        calls = []

        @app.task(name="work")
        async def work(name: str) -> None:
            calls.append(name)
            if name == "dies":
                raise Fail

        grouped = work.using(group="g")
        front = await grouped.enqueue("cancelled at the front")
        await grouped.using(expires=5).enqueue("expires")
        await grouped.enqueue("dies")
        refs = await app.enqueue_many([grouped.bind("removed")] * 20)
        await grouped.enqueue("last")
        await drain(app.task(lambda: None, name="idle"))
        await front.cancel()
        for ref in refs:
            await store.queue("work").cancel((await stored_job(store, ref)).id)
        await clock.advance(6)
        await drain(app)
        assert calls == ["dies", "last"]
        assert await leftovers(store) == []

    async def test_group_is_rechecked_when_an_expired_jobs_claim_ends(self, app, store, clock):
        """A killed worker's job is past its `expires` time, but its claim lasts ten more seconds.
        Until the claim ends, the next job of the same group cannot start. `Progress.expect_expiry`,
        which plans when a worker looks at that group again, chooses eleven seconds from now.
        """
        work = app.task(lambda: None, name="work", visibility_timeout=20)
        ref = await work.using(expires=5).enqueue()
        assert await store.queue("work").claim_one("killed")
        await clock.advance(10)
        (progress := Progress()).expect_expiry("g", [await stored_job(store, ref)], clock.now())
        assert [check.seconds for check in progress.later] == [11]

    async def test_redriven_and_promoted_jobs_wait_their_turn(self, app, store):
        """A group has the jobs a, b and c. Job a dies and is redriven, and c is made due ahead of
        its turn. They run in the order b, c, a: the redriven job goes last, and c does not overtake
        b.
        """
        calls = []

        @app.task(name="work")
        async def work(name: str) -> None:
            calls.append(name)

        first, _, third = [await work.using(group="g").enqueue(name) for name in "abc"]
        await drain(app.task(lambda: None, name="idle"))
        await (await store.queue("work").claim_one("other")).fail("broken")
        await redrive(store, first)
        await store._runtime.session().promote("work", (await stored_job(store, third)).id)
        async with running(app):
            await until(lambda: len(calls) == 3)
        assert calls == ["b", "c", "a"]

    async def test_copy_keeps_the_order(self, app, store, clock):
        """A store is copied while a group's first job waits for a child job. In the copy, the
        group's jobs get new ids but finish in their original order. A job that is added to the
        group in the copy runs last.
        """
        calls = []

        @app.task(name="work")
        async def work(name: str) -> None:
            if name == "a":
                await current_job().step("start", calls.append, "start")
                await current_job().call("child", work.using(delay=5).bind("child"))
            calls.append(name)

        for job_id in await store.queue("other").enqueue_many([0] * 20):
            await store.queue("other").cancel(job_id)
        await app.enqueue_many([work.using(group="g").bind(name) for name in "abc"])
        await drain(app)
        async with open_store("mem:", clock=clock) as target:
            await copy_store(store, target)
            with app.use_store(target):
                await work.using(group="g").enqueue("d")
                await settle(app)
        assert calls == ["start", "child", *"abcd"]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"group": "g", "delay": 5}, "delay=5 would stall"),
        ({"group": "g", "run_at": 5}, "run_at=5 would stall"),
        ({"group_concurrency": 2}, "no effect without group"),
        ({"group_rate_limit": "1/s"}, "no effect without group"),
        ({"group": "g", "group_concurrency": 0}, "from 1 to 1000, not 0"),
        ({"group": "g", "group_rate_limit": "often"}, "group_rate_limit 'often'"),
        ({"group": ["g"]}, r"not \['g'\]"),
    ],
)
async def test_invalid_group_options_are_rejected(options, message):
    """Enqueuing with invalid group options raises `InvalidArgument` and stores no job. Examples are
    a `group_concurrency` without a `group`, and a `group` together with a `delay`.
    """
    async with MemStore() as store:
        with pytest.raises(InvalidArgument, match=message):
            await App(store).task(lambda: None, name="a").using(**options).enqueue()
        assert await store.queues() == []


async def test_group_continues_if_a_middleware_acknowledges(store):
    """Four jobs are enqueued in one group. A middleware acknowledges each job itself, before the
    job's function runs, instead of leaving that to the worker. All four jobs still run, in order.
    """
    app, ran = App(store, grace=0), []

    async def at_most_once(job, call_next):
        await job.ack()
        return await call_next()

    @app.task(middlewares=[at_most_once])
    async def pay(n: int) -> None:
        ran.append(n)

    await app.enqueue_many([pay.using(group="account").bind(n) for n in range(4)])
    async with running(app):
        await until(lambda: len(ran) == 4)
    assert ran == [0, 1, 2, 3]


@pytest.mark.parametrize("url", ["mem", "sqlite", "postgres"], indirect=True)
class TestWithoutPooler(OnEveryEngine):
    """Behaviour that depends on how an engine sorts."""

    async def test_group_keeps_its_order_after_running_empty(self, app):
        """Three batches of jobs are enqueued in one group, each after the previous batch has
        finished. All jobs run in the order in which they were enqueued, although later ones have
        higher priorities.
        """
        calls = []
        work = app.task(lambda number: calls.append(number), name="work")  # noqa: PLW0108
        for end in (12, 15, 18):
            await app.enqueue_many(
                work.using(group="g", priority=n).bind(n) for n in range(len(calls), end)
            )
            await drain(app)
            assert calls == list(range(end))


@pytest.mark.parametrize("url", ["postgres"], indirect=True)
class TestOnPostgres(OnEveryEngine):
    """Behaviour that needs an engine with concurrent writers."""

    async def test_uncommitted_job_does_not_block_its_group(self, app, store, hold, started):
        """Job A is enqueued in a group in a transaction that stays open, and job B is then enqueued
        in the same group. B starts without waiting. After the commit, A waits until B has finished.
        """
        async with store.transaction() as tx:
            await hold.using(group="g", tx=tx).enqueue(0)
            committed = await hold.using(group="g").enqueue(1)
            await asyncio.create_task(drain(app))
            assert started == [1]
        await drain(app)
        assert started == [1]
        await committed.signal("end")
        await drain(app)
        assert started == [1, 0]


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestInMemory(OnEveryEngine):
    """Behaviour that does not depend on the engine."""

    @pytest.mark.slow
    async def test_groups_with_similar_names_are_independent(self, app, hold, started):
        """Twelve groups with similar names, such as "a", "A" and "a/", have three jobs each. The
        first job of every group starts. Whenever a job finishes, the next job of the same group
        starts, and no job of any other group does.
        """
        names = [1, 10, 11, 2, "a", "A", "a/", "a/b", "a%", "é", uuid.UUID(int=1), uuid.UUID(int=2)]
        refs = await app.enqueue_many(
            hold.using(group=name).bind(n) for n, name in enumerate(names * 3)
        )
        await drain(app)
        assert sorted(started) == list(range(12))
        for number in [*reversed(range(12)), *range(12, 24)]:
            started.clear()
            await refs[number].signal("end")
            await drain(app)
            assert started == [number + 12]

    async def test_groups_backlog_counts_as_delayed(self, app, store, hold, started):
        """A group's first job waits for a signal, and eleven more jobs wait behind it. All twelve
        are counted as delayed, and none can be claimed. A job of another group still starts.
        """
        refs = await app.enqueue_many(hold.using(group="busy").bind(n) for n in range(12))
        await drain(app)
        queue = store.queue("hold")
        assert ((await queue.stats()).delayed, await queue.claim_one("other")) == (12, None)
        await hold.using(group="quiet").enqueue(99)
        assert (len(await drain(app)), started) == (1, [0, 99])
        assert {(await ref.status()).attempts for ref in refs} == {0}

    @pytest.mark.parametrize("how", ["retry", "step retry", "sleep", "child", "crash"])
    async def test_job_keeps_its_place_through_repeated_interruptions(self, app, store, clock, how):
        """A group has three jobs, and each fails three times before it succeeds. No job starts
        before the previous one has finished. Other cases interrupt the jobs with sleeps, child jobs
        or worker crashes instead of failures.
        """
        calls = []
        child = app.task(lambda: None, name="child").using(delay=5)

        def flaky(name):
            calls.append(name)
            if how.endswith("retry") and calls.count(name) < 4:
                raise ConnectionError

        @app.task(name="work", max_attempts=4, visibility_timeout=5)
        def work(name: str) -> None:
            job = current_job()
            if how == "retry":
                flaky(name)
            else:
                job.step_sync("flaky", flaky, name)
            for n in range(3):
                if how == "sleep":
                    job.sleep_sync(f"sleep-{n}", 5)
                elif how == "child":
                    job.call_sync(f"call-{n}", child.bind())
            calls.append(name.upper())

        await app.enqueue_many(work.using(group="g").bind(name) for name in "abc")
        for _ in range(3 if how == "crash" else 0):
            await drain(child)
            assert await store.queue("work").claim_one("killed")
            assert await drain(app) == []
            await clock.advance(6)
        await settle(app)
        tries = 4 if how.endswith("retry") else 1
        assert "".join(calls) == "".join(name * tries + name.upper() for name in "abc")

    @pytest.mark.parametrize("how", ["success", "death", "cancellation"])
    async def test_next_job_of_a_group_starts_as_soon_as_the_previous_one_ends(
        self, app, hold, started, how
    ):
        """A group has twelve jobs, which run one at a time. When a job succeeds, dies or is
        cancelled, the worker starts the next one. The store's clock never advances, so the worker
        does this without waiting for a periodic check.
        """
        refs = await app.enqueue_many(hold.using(group="g").bind(n) for n in range(12))
        async with running(app):
            for number, ref in enumerate(refs):
                await until(lambda number=number: number in started)
                await reaches(ref, state="pending")
                assert started == list(range(number + 1))
                if how == "cancellation":
                    await ref.cancel()
                else:
                    await ref.signal("end", "fail" if how == "death" else None)

    async def test_job_that_expires_while_waiting_frees_its_group(self, app, hold, started):
        """When a group's current job expires while it waits for a signal, the
        group's next job starts.
        """
        await app.enqueue_many(
            hold.using(group="g", expires=100 * (n + 1)).bind(n) for n in range(3)
        )
        for seconds, expected in [(99, [0]), (2, [0, 1]), (100, [0, 1, 2])]:
            await drain(app, advance=seconds)
            assert started == expected

    async def test_redriven_job_goes_to_the_end_of_its_group_each_time(
        self, app, store, hold, started
    ):
        """A job in a group dies. Two more jobs are enqueued in the group, and the dead job is then
        redriven. It runs only after those two. When it dies again and these steps are repeated, it
        again runs last.
        """

        @app.task
        def broken() -> None:
            started.append("broken")
            raise Fail

        ref = await broken.using(group="g").enqueue()
        await drain(app)
        for first in (0, 2):
            others = [await hold.using(group="g").enqueue(n) for n in (first, first + 1)]
            await redrive(store, ref)
            for other in others:
                await drain(app)
                await other.signal("end")
            await drain(app)
        assert started == ["broken", 0, 1, "broken", 2, 3, "broken"]

    async def test_run_now_does_not_change_a_groups_order(self, app, store, hold, started):
        """A group has four jobs, which must run one at a time. `Fleet.run_now` is called for jobs
        that are still waiting for their turn. They do not start early, and all four run in the
        order in which they were enqueued.
        """
        refs = await app.enqueue_many(hold.using(group="g").bind(n) for n in range(4))
        for number in (2, 2, 1):
            await drain(app)
            await Fleet(store).run_now("hold", (await stored_job(store, refs[number])).id)
        for number, ref in enumerate(refs):
            await drain(app)
            assert started == list(range(number + 1))
            await ref.signal("end")

    async def test_group_waits_until_a_timed_out_function_returns(self, app, clock):
        """A group's first job is a `def` function that times out, but keeps running in its thread.
        The group's second job starts only after that function has returned.
        """
        jobs, events, proceed = [], [], threading.Event()

        @app.task(timeout=5, max_attempts=1, visibility_timeout=10**6)
        def stuck() -> None:
            jobs.append(current_job())
            proceed.wait(60)
            events.append("returned")

        @app.task(keep_result=600)
        async def note(text: str) -> None:
            events.append(text)

        await stuck.using(group="g").enqueue()
        second = await note.using(group="g").enqueue("next")
        async with running(app):
            try:
                await until(lambda: jobs)
                await clock.advance(6)
                await until(lambda: jobs[0].cancelled)
                for _ in range(2):
                    await (await note.using(group="other").enqueue("other")).result()
            finally:
                proceed.set()
            await second.result()
        assert events == ["other", "other", "returned", "next"]

    @pytest.mark.parametrize("how", ["deleted", "ended"])
    async def test_group_continues_after_a_plain_queue_cancel_or_ack(
        self, app, store, clock, hold, started, how
    ):
        """A group's current job is removed with the low-level queue API, by `Queue.cancel` or by a
        claim and `ack`, so no worker sees it end. A running worker still starts the group's next
        job: at once after `cancel`, and within a minute after `ack`.
        """
        remote, queue = App(store).task(lambda: None, name="remote"), store.queue("remote")
        refs = []
        for number in range(3):
            await remote.using(group="g").enqueue()
            refs.append(await hold.using(group="g").enqueue(number))
        async with running(app):
            for number, ref in enumerate(refs):
                claim = await until(lambda: queue.claim_one("other"))
                await (queue.cancel(claim.job.id) if how == "deleted" else claim.ack())
                await clock.advance(0 if how == "deleted" else 60)
                await until(lambda number=number: number in started)
                await ref.signal("end")

    @pytest.mark.slow
    async def test_stalled_groups_are_found_among_600_groups(
        self, app, store, clock, hold, started
    ):
        """There are 600 groups, more than a worker examines in one of its regular checks. In 60
        groups, the first job is deleted directly from its queue, which leaves a second job waiting.
        The worker finds all 60 of those groups, and starts the second job of each.
        """
        remote = App(store).task(lambda: None, name="remote")
        heads = await app.enqueue_many(remote.using(group=n).bind() for n in range(600))
        await app.enqueue_many(hold.using(group=n).bind(n) for n in range(0, 600, 10))
        await drain(app)

        async def continued(numbers):
            await clock.advance(5)
            return set(numbers) <= set(started)

        async with running(app):
            for numbers in (range(0, 600, 20), range(10, 600, 20)):
                for number in numbers:
                    await store.queue("remote").cancel((await stored_job(store, heads[number])).id)
                await until(lambda numbers=numbers: continued(numbers))

    async def test_copies_keep_order_and_concurrency(self, app, store, clock, hold, started):
        """A group has `group_concurrency=2` and unfinished jobs. Its store is copied, and that copy
        is copied again. In the second copy, the group's jobs still start in order, two at a time.
        """
        grouped = hold.using(group="g", group_concurrency=2)
        refs = await app.enqueue_many(grouped.bind(n) for n in range(12))
        await drain(app)
        async with open_store("mem:", clock=clock) as one, open_store("mem:", clock=clock) as two:
            for source, target in [(store, one), (one, two)]:
                await copy_store(source, target)
                with app.use_store(target):
                    refs.append(await grouped.enqueue(len(refs)))
            with app.use_store(two):
                for number, ref in enumerate(refs[:-1]):
                    await drain(app)
                    assert sorted(started) == list(range(number + 2))
                    await app.ref(ref.id).signal("end")

    async def test_job_redriven_in_a_copied_store_goes_to_the_end_of_its_group(
        self, app, store, clock, hold, started
    ):
        """A group has three jobs, and the first two expire. The store is copied with `copy_store`,
        and the two expired jobs are redriven in the copy. There they wait until the third job has
        finished, although it was enqueued after them.
        """
        refs = [await hold.using(group="g", expires=5).enqueue(n) for n in range(2)]
        await drain(app)
        refs.append(await hold.using(group="g").enqueue(2))
        await clock.advance(10)
        async with open_store("mem:", clock=clock) as target:
            await copy_store(store, target)
            await target.queue("hold").sweep_expired()
            with app.use_store(target):
                for ref in refs[:2]:
                    await redrive(target, ref)
                await refs[0].signal("end")
                await drain(app)
                assert (started, (await refs[0].status()).state) == ([0, 2], "pending")
                await refs[2].signal("end")
                await drain(app)
        assert started == [0, 2, 1]


async def test_each_shard_has_its_own_groups():
    """Groups with the same name in two shards each run their first job, without
    waiting for one another.
    """
    async with open_store("mem:") as main, open_store("mem:") as eu:
        app, started = App(main, shards={"eu": eu}), []

        @app.task
        async def hold(label: str) -> None:
            started.append(label)
            await current_job().wait_for("end")

        for number, shard in enumerate(["main", "eu"] * 2):
            await hold.using(group="g", shard=shard).enqueue(f"{shard} {number}")
        await drain(app)
        assert sorted(started) == ["eu 1", "main 0"]
