"""`job.map` and `job.parallel` in `@app.task`, with code that `@app.workflow` would hold."""

import asyncio
import itertools
from decimal import Decimal
from functools import partial

import pytest
from flow_rig import error_of, on_memory, redrive, start
from task_rig import OnEveryEngine
from waiting import until

from alkstore_core.worker._tasks.workflows.lenient.forks import branches, scheduler
from alkstore_mem.testing import drain


class BouncedError(Exception):
    """An exception whose parameters differ from its `args`."""

    def __init__(self, *, user):
        super().__init__(f"mail to {user} bounced")
        self.user = user


@on_memory
class TestWithoutCheckpoints(OnEveryEngine):
    """Branches without checkpoints, whose outcome is saved as if each were a step."""

    @pytest.mark.parametrize("is_async", [True, False])
    async def test_values_and_errors_are_saved(self, app, is_async):
        """`job.map` calls a function that has no steps of its own. The function returns a value for
        one item and raises for another. A replay gets the same value and an equal exception,
        without calling the function again.
        """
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
        """A task uses `job.map` to call a function for three items, without `job.step`. The
        function raises once, for the second item. When the job is retried, the function is called
        again only for that item.
        """
        sent = []

        async def send(user):
            sent.append(user)
            if sent == ["a", "b"]:
                raise ConnectionError

        ref = await start(app, lambda job: job.map("mail", send, "abc"))
        assert await ref.result(timeout=0) == [None] * 3
        assert sent == ["a", "b", "c", "b"]

    async def test_map_replay_revisits_items_that_reached_no_checkpoint(self, app):
        """The function given to `job.map` calls `job.sleep` for odd numbers. For even numbers, it
        only appends the number to a local list. Each replay calls the function for the even numbers
        again, so the list is complete when the job ends.
        """

        async def flow(job):
            skipped = []

            async def one(n):
                return await job.sleep("pause", 5) if n % 2 else skipped.append(n)

            await job.map("all", one, range(4), concurrency=1)
            return skipped

        assert await (await start(app, flow)).result(timeout=0) == [0, 2]

    async def test_work_with_an_unsavable_value_is_not_repeated(self, app, store):
        """A branch of `job.parallel` has no steps of its own, and returns a value that cannot be
        saved. A replay could get that value only by repeating the branch's work. The job becomes
        dead instead, and the branch has run only once.
        """
        sent = []

        async def flow(job):
            await job.parallel("both", partial(lambda: None), send)
            await job.sleep("pause", 5)

        def send():
            sent.append(1)
            return object()

        assert "would repeat its work" in await error_of(store, await start(app, flow))
        assert sent == [1]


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


@on_memory
class TestUnsafeReplays(OnEveryEngine):
    """Code whose replay could differ makes the job dead."""

    @pytest.mark.parametrize(
        "flow", [_timeout_around, _timeout_inside, _gather_around, _gather_inside]
    )
    async def test_asyncio_around_or_inside_a_map_is_rejected(self, app, store, flow):
        """A task wraps `job.map`, or the steps inside the map, in `asyncio.timeout` or
        `asyncio.gather`. None of these combinations is allowed, so the job dies with an error that
        recommends `job.race`.
        """
        assert "job.race" in await error_of(store, await start(app, flow))

    async def test_shared_list_in_another_order_makes_the_job_dead(self, app, store):
        """The branches of a `job.map` append items to a shared list, and a loop then runs steps
        `save-0` and `save-1` for the list's items. A replay fills the list in a different order.
        The job becomes dead instead of skipping or repeating an item.
        """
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
    async def test_swapped_functions_of_parallel_make_the_job_dead(self, app, store, wrap):
        """A task passes two functions to `job.parallel`, and each runs a step. A replay passes the
        functions in the opposite order. The job becomes dead, and neither step runs again.
        """
        order, paid = [1, 2], []

        async def flow(job):
            order.reverse()
            calls = [wrap(partial(job.step, f"pay-{n}", paid.append, n)) for n in order]
            await job.parallel("all", *calls)
            await job.sleep("pause", 5)

        assert "order" in await error_of(store, await start(app, flow))
        assert sorted(paid) == [1, 2]

    async def test_branch_that_skips_its_saved_steps_makes_the_job_dead(self, app, store):
        """A branch of `job.map` pays for an item, sleeps and sends a notice, but only if the item
        is unpaid. The replay after the sleep finds the item paid, so the branch returns early. The
        job becomes dead instead of silently skipping the notice.
        """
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
    async def test_branch_that_returns_before_its_saved_sleep_makes_the_job_dead(
        self, app, store, monkeypatch, keeps_name
    ):
        """A branch of `job.map` pays and then sleeps, but only if its item is unpaid. The replay
        finds the item paid, and returns without reaching the saved sleep. Although there was a
        deploy in between, alkstore does not assume that it removed the sleep: the job dies. If the
        branch instead runs a step with the sleep's name, the job succeeds.
        """
        monkeypatch.setattr(branches, "version_of", lambda _: "new")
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

    async def test_waiting_for_a_failed_sibling_makes_the_job_dead(self, app, store, monkeypatch):
        """One branch of `job.parallel` waits on an `asyncio.Queue` that a second branch should
        fill, but the second branch fails. The job becomes dead instead of hanging. Once the cause
        of the failure is gone, a redrive finishes the job.
        """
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
