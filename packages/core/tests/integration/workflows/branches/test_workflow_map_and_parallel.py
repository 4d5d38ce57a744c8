"""`job.map` and `job.parallel`: items, concurrency, failures and the order of a replay."""

import asyncio
import threading
from decimal import Decimal
from functools import partial

import pytest
from deployment_rig import assert_held
from flow_rig import engine_independent, error_of, on_memory, redrive, settle, start
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core import StopToken
from alkstore_core._worker import thread_limit
from alkstore_core._workflows.engine.forks import batching
from alkstore_core._workflows.engine.run_state import RunState
from alkstore_core.worker import Fail, current_job
from alkstore_mem.testing import drain


class TestMap(OnEveryEngine):
    """Items, concurrency and failures of branches."""

    @engine_independent
    async def test_items_are_saved_with_their_types(self, app):
        """`job.map` iterates over a query's rows, and each branch deletes its row and then sleeps.
        The query returns fewer rows in each replay, which the workflow declares, so `map` uses the
        rows that it saved at the start. They keep their types, such as tuple and `Decimal`.
        """
        rows, seen = [(1, Decimal(2)), (3, Decimal(4))], []

        def remove(row):
            rows.remove(row)

        async def flow(job):
            async def one(row):
                await job.step("remove", remove, row)
                await job.sleep("pause", 5)
                return row

            job.changed("all")
            seen.extend(await job.map("all", one, list(rows), concurrency=1))

        await start(app, flow)
        assert seen == [(1, Decimal(2)), (3, Decimal(4))]

    @engine_independent
    @pytest.mark.parametrize(
        ("items", "text"), [([1, object()], "cannot save its items"), (range(10**9), "limit of")]
    )
    async def test_bad_items_fail_before_any_branch(self, app, store, items, text):
        """A task passes `job.map` an item that cannot be saved, or more items than the limit
        allows. The job dies before the mapped function is called for any item.
        """
        calls = []
        ref = await start(app, lambda job: job.map("all", calls.append, items))
        assert text in await error_of(store, ref)
        assert calls == []

    @engine_independent
    async def test_failed_nested_map_keeps_its_order_in_a_retry(self, app):
        """A task runs two branches in `job.parallel`: one ends with the failure of a nested
        `job.map`, and the other runs a slow step. After both have ended, the task raises a
        temporary error. In the retry, which uses the saved outcomes, the two branches end in the
        same order as before.
        """
        orders = []

        async def decline(_item):
            raise Fail("declined")

        async def flow(job):
            orders.append(order := [])

            async def failing():
                try:
                    await job.map("inner", lambda n: job.step("pay", decline, n), [1])
                finally:
                    order.append("failing")

            async def slow():
                await job.step("slow", asyncio.sleep, 0.05)
                order.append("slow")

            await job.parallel("both", failing, slow, return_exceptions=True)
            if len(orders) == 1:
                raise ConnectionError

        await start(app, flow)
        assert orders == [orders[0]] * 2

    @engine_independent
    async def test_one_redrive_resumes_every_failure(self, app, store):
        """Three of the six items of a `job.map` fail. The other three still finish, and the job
        dies with the error of the failed item that comes first in the list. A single redrive runs
        all three failed items again, and no others.
        """
        broken, done = {1, 2, 4}, []

        async def work(n):
            if n in broken:
                raise Fail(f"item {n}")
            done.append(n)

        async def flow(job):
            await job.map("all", lambda n: job.step("work", work, n), range(6), concurrency=2)
            await job.step("report", int)
            await job.sleep("pause", 5)

        ref = await start(app, flow)
        assert "item 1" in await error_of(store, ref)
        assert sorted(done) == [0, 3, 5]
        broken.clear()
        await redrive(store, ref)
        await settle(app)
        assert (await ref.status()).state == "succeeded"
        assert sorted(done) == list(range(6))

    @engine_independent
    async def test_a_redrive_after_a_timeout_resumes_a_failed_sibling(self, app, store, clock):
        """In `job.parallel`, one branch's step fails while the other branch's step hangs, so the
        job dies of its timeout. A single redrive runs both steps again, and the job succeeds.
        """
        texts, failed = ["x"], asyncio.Event()

        async def hang():
            while texts == ["x"]:
                await asyncio.Event().wait()

        @app.task(keep_result=600, timeout=5, max_attempts=1)
        async def flow() -> tuple[int, None]:
            job = current_job()

            async def parse():
                try:
                    return await job.step("parse", int, texts[0])
                finally:
                    failed.set()

            return await job.parallel("both", parse, partial(job.step, "hang", hang))

        ref = await flow.enqueue()
        async with running(app):
            await failed.wait()
            await clock.advance(6)
            await reaches(ref, state="failed")
        texts[0] = "7"
        await redrive(store, ref)
        await drain(app)
        assert await ref.result(timeout=0) == (7, None)

    @engine_independent
    async def test_stopping_worker_leaves_remaining_items_to_the_next(
        self, app, clock, monkeypatch
    ):
        """A worker is told to stop while it runs the step for the first item of a `job.map`. By the
        time that step ends, most of the shutdown's grace period has passed, so the worker starts no
        further item. A later run handles the remaining items, without using another attempt.
        """
        monkeypatch.setattr(app, "_grace", 30)
        paid, stop = [], StopToken()

        async def pay(n):
            paid.append(n)
            if n == 0:
                stop.stop()
                for _ in range(20):  # Let the grace period begin.
                    await asyncio.sleep(0.001)
                await clock.advance(20)

        @app.task(keep_result=600)
        async def flow():
            job = current_job()
            await job.map("all", partial(job.step, "pay", pay), range(3), concurrency=1)

        ref = await flow.enqueue()
        await app.run(stop=stop, signals=False)
        assert paid == [0]
        await settle(app)
        assert (paid, (await ref.status()).attempts) == ([0, 1, 2], 1)

    @engine_independent
    async def test_a_shared_list_is_replayed_in_its_order(self, app):
        """The branches of a `job.map` finish in reverse order, and each appends its item to a
        shared list. The workflow then runs one step per list entry, named by its index. Every
        replay rebuilds the list in the same order, so each item is processed exactly once.
        """
        saved = []

        async def flow(job):
            shared = []

            async def one(n):
                await job.sleep("pause", 10 - n)
                await job.progress(0.5)
                shared.append(n)

            await job.map("all", one, range(4))
            for index, n in enumerate(shared):
                await job.step(f"save-{index}", saved.append, n)
                await job.sleep(f"rest-{index}", 1)

        await start(app, flow)
        assert saved == [3, 2, 1, 0]

    @on_memory
    async def test_threads_are_limited(self, app, monkeypatch):
        """A `job.map` with `concurrency=None` runs twelve `def` steps, each of which needs a
        thread. With the internal limit `MAX_THREADS` set to three, they share three threads, and
        the job succeeds.
        """
        monkeypatch.setattr(thread_limit, "MAX_THREADS", 3)
        threads, go = set(), threading.Event()

        def work():
            threads.add(threading.get_ident())
            go.wait(30)

        async def flow(job):
            await job.map("all", lambda _: job.step("work", work), range(12), concurrency=None)

        running = asyncio.create_task(start(app, flow))
        await until(lambda: len(threads) >= 3)
        go.set()
        assert (await (await running).status()).state == "succeeded"
        assert len(threads) == 3

    @on_memory
    async def test_a_direct_call_needs_no_job(self, app):
        """A task is called as an ordinary function, without being enqueued. Its calls of `job.map`
        and `job.parallel` simply run the functions that they are given, and return the results.
        """

        @app.task
        async def flow():
            job = current_job()
            return await job.parallel("both", lambda: job.map("all", str, [1, 2]), int)

        assert await flow() == (["1", "2"], 0)

    @on_memory
    @pytest.mark.parametrize("size", [1, 10_000])
    async def test_order_of_a_step_is_not_stored_before_its_value(self, app, monkeypatch, size):
        """For each step in a `job.map`, a worker stores two records: the step's value, and the
        step's place in the order in which the steps ended. The latter refers to the value, so the
        worker always stores the value first, whether it is small or large.
        """
        monkeypatch.setattr(batching, "PAGE", 1)
        stored, remember = [], RunState.remember

        def spy(self, records):
            stored.extend(records)
            remember(self, records)

        monkeypatch.setattr(RunState, "remember", spy)
        await start(
            app, lambda job: job.map("all", lambda n: job.step("a", str, "x" * n), [size, 1])
        )
        turns = [(n, each) for n, each in enumerate(stored) if "/turn-" in each.key]
        assert len(turns) == 2
        for n, turn in turns:
            assert any(each.version in turn.value for each in stored[:n])


@on_memory
class TestChangedReplay(OnEveryEngine):
    """Branches keep their saved order after a deploy or a redrive."""

    async def test_step_inserted_in_finished_branches_keeps_their_order(self, app):
        """Three `job.map` branches sleep for different times, and only the first to wake makes a
        payment. After all have finished, a deploy inserts a step at the start of each branch. The
        replay runs the new step once per branch. The branches wake in the same order as before, so
        no second payment is made.
        """
        paid, audited, deployed = [], [], []

        async def flow(job):
            job.changed("all/*/audit")
            budget = [1]

            async def one(n):
                if deployed:
                    await job.step("audit", audited.append, n)
                await job.sleep("pause", 10 - n)
                if budget:
                    return await job.step("pay", paid.append, (n, budget.pop()))
                return await job.step("fail", int, "x")

            await job.map("all", one, range(3), return_exceptions=True)
            deployed.append(1)
            await job.sleep("first", 5)
            await job.sleep("second", 5)

        assert (await (await start(app, flow)).status()).state == "succeeded"
        assert (paid, sorted(audited)) == ([(2, 1)], [0, 1, 2])

    @pytest.mark.parametrize("is_nested", [False, True])
    async def test_step_inserted_in_a_race_loser_holds_the_job(self, app, is_nested):
        """A branch of `job.race` saves a "charge" step, and then loses the race. A deploy inserts
        an "audit" step before "charge". A branch that has lost may not run new steps, so the replay
        stops at "audit" and cannot reach "charge". The reason of the hold names "charge".
        """
        deployed = []

        async def flow(job):
            async def check():
                await job.step("check", int)
                if deployed:
                    await job.step("audit", int)

            async def work():
                await (job.parallel("checks", check) if is_nested else check())
                await job.step("charge", int)
                await job.wait_for("never")

            await job.race("order", work=work, late=partial(job.sleep, "deadline", 5))
            deployed.append(1)
            await job.sleep("pause", 5)

        status = await (await start(app, flow)).status()
        assert_held(status, "hides the saved 'order/work/charge'")

    async def test_redriven_branches_follow_the_finished_ones(self, app, store):
        """A `job.map` with `concurrency=1` has the items 0 to 4. Items 0, 1 and 2 fail, and the job
        is redriven. In the replay, the branches that had already succeeded finish first, so the
        order is 3, 4, 0, 1, 2. The retried steps still run one at a time.
        """
        broken, running, most = {0, 1, 2}, set(), []

        async def work(n):
            if n in broken:
                raise Fail
            running.add(n)
            await asyncio.sleep(0.001)
            most.append(len(running))
            running.remove(n)

        async def flow(job):
            done = []

            async def one(n):
                await job.step("work", work, n)
                done.append(n)

            await job.map("all", one, range(5), concurrency=1)
            return done

        ref = await start(app, flow)
        broken.clear()
        await redrive(store, ref)
        await drain(app)
        assert await ref.result(timeout=0) == [3, 4, 0, 1, 2]
        assert most == [1] * 5
