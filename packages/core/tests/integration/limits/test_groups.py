"""Jobs that run in order, or within limits, for each key."""

import asyncio

import pytest
from flow_rig import leftovers, redrive, settle, stored_job
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core import InvalidArgument, open_store
from alkstore_core._state.flows import layout
from alkstore_core._state.flows.rechecks import Progress
from alkstore_core._store.records import Records
from alkstore_core.copying import copy_store
from alkstore_core.worker import App, Fail, current_job
from alkstore_mem import MemStore
from alkstore_mem.testing import drain


class TestGroups(OnEveryEngine):
    """Groups on every engine."""

    async def test_order_across_tasks_and_priorities(self, app, store):
        """Jobs of a group run one at a time in the order of their enqueues."""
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

    async def test_a_job_keeps_its_place(self, app, store, clock):
        """Neither a crash, a retry nor a workflow's wait lets the next job pass."""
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

    async def test_every_ending_frees_the_place(self, app, store, clock):
        """Death, expiry, cancellation and deletion do, at the front and in the line."""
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

    async def test_an_expired_job_is_checked_after_its_lost_claim(self, app, store, clock):
        """Its group is checked again when the claim has expired, instead of at the next sweep."""
        work = app.task(lambda: None, name="work", visibility_timeout=20)
        ref = await work.using(expires=5).enqueue()
        assert await store.queue("work").claim_one("killed")
        await clock.advance(10)
        (progress := Progress()).expect_expiry("g", [await stored_job(store, ref)], clock.now())
        assert [check.seconds for check in progress.later] == [11]

    async def test_redriven_and_promoted_jobs_wait_their_turn(self, app, store):
        """A redriven job joins at the back, also before any worker has noticed its death."""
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

    async def test_concurrency(self, app, store):
        """No more jobs than the limit are in progress, and the lowest limit among them counts."""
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

    async def test_rate_limit(self, app, store, clock):
        """A group starts no more jobs in a period than its limit, and delays no other group."""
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

    async def test_rate_limit_beside_a_job_that_no_worker_takes(self, app, store, clock):
        """That job reserves one start, and the others go on using the rest."""
        options = {"group": "g", "group_concurrency": 5, "group_rate_limit": "2/100s"}
        work = app.task(lambda: None, name="work", keep_result="1d").using(**options)
        await App(store).task(lambda: None, name="remote").using(**options).enqueue()
        first, second = await work.enqueue(), await work.enqueue()

        async with running(app):
            await reaches(first, state="succeeded")
            await until(lambda: Records(store).reader().scan_records(layout.DUE, "", 1))
            assert (await second.status()).state == "pending"

            async def has_run():
                await clock.advance(5)
                return (await second.status()).state != "pending"

            await until(has_run)

    async def test_copy_keeps_the_order(self, app, store, clock):
        """In a copy, where ids are lower, new jobs still go to the back and workflows continue."""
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
async def test_invalid_options(options, message):
    """The error names the value, and nothing is enqueued."""
    async with MemStore() as store:
        with pytest.raises(InvalidArgument, match=message):
            await App(store).task(lambda: None, name="a").using(**options).enqueue()
        assert await store.queues() == []


async def test_a_middleware_acknowledges(store):
    """The group's next job starts although the worker did not save the outcome."""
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
