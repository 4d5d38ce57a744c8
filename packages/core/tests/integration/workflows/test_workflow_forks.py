"""The rules of `job.map` and `job.parallel`."""

import asyncio
import itertools
import threading
from decimal import Decimal
from functools import partial

import pytest
from flow_rig import engine_independent, error_of, redrive, settle, start
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core import StopToken
from alkstore_core.worker import Fail, current_job
from alkstore_core.worker._tasks import thread_limit
from alkstore_core.worker._tasks.workflows.engine.forks import batching
from alkstore_core.worker._tasks.workflows.engine.run_state import RunState
from alkstore_core.worker._tasks.workflows.lenient.forks import scheduler, strands
from alkstore_mem.testing import drain


class BouncedError(Exception):
    """An exception whose parameters differ from its `args`."""

    def __init__(self, *, user):
        super().__init__(f"mail to {user} bounced")
        self.user = user


@engine_independent
class TestMap(OnEveryEngine):
    """Items, concurrency and failures."""

    async def test_items_are_saved_with_their_types(self, app):
        """A query that shrinks does not change the items, and is not read again."""
        rows, seen = [(1, Decimal(2)), (3, Decimal(4))], []

        async def query():
            for row in rows:
                yield row

        async def flow(job):
            async def one(row):
                await job.step("remove", rows.remove, row)
                await job.sleep("pause", 5)
                return row

            seen.extend(await job.map("all", one, query(), concurrency=1))

        await start(app, flow)
        assert seen == [(1, Decimal(2)), (3, Decimal(4))]

    @pytest.mark.parametrize(
        ("items", "text"), [([1, object()], "cannot save its items"), (range(10**9), "limit of")]
    )
    async def test_bad_items_fail_before_any_branch(self, app, store, items, text):
        """Nothing runs if the items cannot all be saved."""
        calls = []
        ref = await start(app, lambda job: job.map("all", calls.append, items))
        assert text in await error_of(store, ref)
        assert calls == []

    async def test_a_failed_inner_fork_keeps_its_turn(self, app):
        """The next attempt gets a step's failure in the same order, since that does not repeat."""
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

    async def test_one_redrive_resumes_every_failure(self, app, store):
        """Every branch finishes, the first failure by position is raised, and none runs twice."""
        broken, done = {1, 2, 4}, []

        async def work(n, _nonce):
            if n in broken:
                raise Fail(f"item {n}")
            done.append(n)

        async def flow(job, nonces=itertools.count()):  # noqa: B008
            await job.map(
                "all", lambda n: job.step("work", work, n, next(nonces)), range(6), concurrency=2
            )
            await job.step("report", int, next(nonces))
            await job.sleep("pause", 5)

        ref = await start(app, flow)
        assert "item 1" in await error_of(store, ref)
        assert sorted(done) == [0, 3, 5]
        broken.clear()
        await redrive(store, ref)
        await settle(app)
        assert (await ref.status()).state == "succeeded"
        assert sorted(done) == list(range(6))

    async def test_a_redrive_after_a_timeout_resumes_a_failed_sibling(self, app, store, clock):
        """The job has died of one branch's timeout, after another one had failed for good."""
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

    async def test_a_stopping_worker_hands_the_rest_over(self, app, clock, monkeypatch):
        """Late in the grace period, the running step is saved and no other one starts."""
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

    async def test_a_shared_list_is_replayed_in_its_order(self, app):
        """Steps that are numbered from a list that branches fill get each item once."""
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


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestChangedReplay(OnEveryEngine):
    """The saved order holds after a deploy or a redrive."""

    async def test_a_step_before_the_saved_ones(self, app):
        """A finished branch runs it, and the same branch gets a shared budget."""
        paid, audited, deployed = [], [], []

        async def flow(job):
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
    async def test_a_step_that_hides_that_of_a_loser(self, app, store, is_nested):
        """The job fails, because it would no longer know what to undo."""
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

        assert "hides the saved 'order/work/charge'" in await error_of(
            store, await start(app, flow)
        )

    async def test_redriven_branches_follow_the_finished_ones(self, app, store):
        """They also stay within `concurrency`."""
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

    @pytest.mark.parametrize("seconds", [0, 0.001])
    async def test_work_that_is_moved_into_a_step(self, app, store, seconds):
        """The items that have succeeded without the step are not repeated."""
        paid, deployed = [], []

        async def pay(n):
            await asyncio.sleep(seconds)
            if n == 1 and not deployed:
                raise Fail
            paid.append(n)

        async def flow(job):
            await job.map("all", partial(job.step, "pay", pay) if deployed else pay, range(3))

        ref = await start(app, flow)
        deployed.append(1)
        await redrive(store, ref)
        await settle(app)
        assert (await ref.status()).state == "succeeded"
        assert sorted(paid) == [0, 1, 2]


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestWithoutCheckpoints(OnEveryEngine):
    """Branches that are saved as a whole."""

    @pytest.mark.parametrize("is_async", [True, False])
    async def test_values_and_errors_are_saved(self, app, is_async):
        """The function runs once per item, and a later run gets the same outcomes."""
        sent, seen = [], []

        def send(user):
            sent.append(user)
            if user == "b":
                raise BouncedError(user=user)
            return user, Decimal(1)

        async def send_async(user):
            return send(user)

        async def flow(job):
            function = send_async if is_async else send
            outcomes = await job.map("mail", function, "ab", return_exceptions=True)
            await job.sleep("pause", 5)
            seen.extend(outcomes)

        await start(app, flow)
        assert sorted(sent) == ["a", "b"]
        assert seen[0] == ("a", Decimal(1))
        assert (type(seen[1]), str(seen[1]), seen[1].user) == (
            BouncedError,
            "mail to b bounced",
            "b",
        )

    async def test_a_retry_repeats_only_the_failed_items(self, app):
        """An uncaught error uses an attempt of the job."""
        sent = []

        async def send(user):
            sent.append(user)
            if sent == ["a", "b"]:
                raise ConnectionError

        ref = await start(app, lambda job: job.map("mail", send, "abc"))
        assert await ref.result(timeout=0) == [None] * 3
        assert sent == ["a", "b", "c", "b"]

    async def test_skipped_items_are_replayed(self, app):
        """A function with a checkpoint for some items is replayed for the others too."""

        async def flow(job):
            skipped = []

            async def one(n):
                return await job.sleep("pause", 5) if n % 2 else skipped.append(n)

            await job.map("all", one, range(4), concurrency=1)
            return skipped

        assert await (await start(app, flow)).result(timeout=0) == [0, 2]

    async def test_work_with_an_unsavable_value_is_not_repeated(self, app, store):
        """A later run fails instead."""
        sent = []

        async def flow(job):
            await job.parallel("both", partial(lambda: None), send)
            await job.sleep("pause", 5)

        def send():
            sent.append(1)
            return object()

        assert "would repeat its work" in await error_of(store, await start(app, flow))
        assert sent == [1]

    async def test_threads_are_limited(self, app, monkeypatch):
        """Plain steps beyond the limit wait for a thread."""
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

    async def test_a_direct_call_needs_no_job(self, app):
        """`map` and `parallel` then only call their functions."""

        @app.task
        async def flow():
            job = current_job()
            return await job.parallel("both", lambda: job.map("all", str, [1, 2]), int)

        assert await flow() == (["1", "2"], 0)


async def _timeout_around(job):
    async with asyncio.timeout(60):
        await job.map("all", str, [1])


async def _timeout_inside(job):
    async def one(_):
        async with asyncio.timeout(60):
            await job.step("work", int)

    await job.map("all", one, [1])


async def _gather_around(job):
    await asyncio.gather(job.map("all", str, [1]), job.step("work", int))


async def _gather_inside(job):
    await job.map("all", lambda _: asyncio.gather(job.step("a", int), job.step("b", int)), [1])


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestRejected(OnEveryEngine):
    """Programs whose replay could differ."""

    @pytest.mark.parametrize(
        "flow", [_timeout_around, _timeout_inside, _gather_around, _gather_inside]
    )
    async def test_asyncio_must_not_overlap(self, app, store, flow):
        """The error names the call to use."""
        assert "job.race" in await error_of(store, await start(app, flow))

    async def test_an_order_that_is_not_saved(self, app, store):
        """A list that is filled after other awaits loses no item silently."""
        runs, saved = itertools.count(), []

        async def flow(job):
            shared, last = [], next(runs)

            async def one(n):
                await job.step("fetch", int, n)
                await until(lambda: n != last or shared)
                await asyncio.sleep(0.001)
                shared.append(n)

            await job.map("all", one, range(2))
            for index, n in enumerate(shared):
                await job.step(f"save-{index}", saved.append, n)
                await job.sleep(f"rest-{index}", 1)

        assert "its arguments differ" in await error_of(store, await start(app, flow))
        assert saved == [1]

    @pytest.mark.parametrize("wrap", [partial, lambda function: lambda: function()])  # noqa: PLW0108
    async def test_swapped_functions(self, app, store, wrap):
        """The steps of `parallel` do not run again under another position."""
        order, paid = [1, 2], []

        async def flow(job):
            order.reverse()
            calls = [wrap(partial(job.step, f"pay-{n}", paid.append, n)) for n in order]
            await job.parallel("all", *calls)
            await job.sleep("pause", 5)

        assert "order" in await error_of(store, await start(app, flow))
        assert sorted(paid) == [1, 2]

    async def test_a_decision_outside_a_step(self, app, store):
        """A branch that sees its own effect does not silently skip its remaining steps."""
        paid = []

        async def flow(job):
            async def one(n):
                if n not in paid:
                    await job.step("pay", paid.append, n)
                    await job.sleep("pause", 5)
                    await job.step("notify", int)

            await job.map("all", one, [1])

        assert "returned before" in await error_of(store, await start(app, flow))

    @pytest.mark.parametrize("keeps_name", [False, True])
    async def test_a_read_between_steps_after_a_deploy(self, app, store, monkeypatch, keeps_name):
        """It is not taken for the removal of a checkpoint. An empty step can replace that."""
        monkeypatch.setattr(strands, "version_of", lambda _: "new")
        paid = []

        async def flow(job):
            async def one(n):
                await job.step("check", int)
                if not await asyncio.sleep(0.001, n in paid):
                    await job.step("pay", paid.append, n)
                    await job.sleep("pause", 5)
                elif keeps_name:
                    await job.step("pause", int)

            await job.map("all", one, [1])

        ref = await start(app, flow)
        if keeps_name:
            assert await ref.result(0) is None
        else:
            assert "returned before 'all/0/pause'" in await error_of(store, ref)

    @pytest.mark.parametrize("size", [1, 10_000])
    async def test_a_turn_is_not_stored_before_its_value(self, app, monkeypatch, size):
        """That holds for a value that is too large for a batch, and at the end of a batch."""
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

    async def test_waiting_for_a_failed_sibling(self, app, store, monkeypatch):
        """The job fails instead of hanging, and a redrive resumes it."""
        monkeypatch.setattr(scheduler, "LOCK_STALL_S", 0.01)
        texts = ["x"]

        async def flow(job):
            queue = asyncio.Queue()

            async def produce():
                queue.put_nowait(await job.step("parse", lambda: int(texts[0])))

            async def consume():
                return await job.step("save", str, await queue.get())

            return list(await job.parallel("pipe", produce, consume))

        ref = await start(app, flow)
        assert "'pipe/0' has failed" in await error_of(store, ref)
        texts[0] = "7"
        await redrive(store, ref)
        await drain(app)
        assert await ref.result(timeout=0) == [None, "7"]
