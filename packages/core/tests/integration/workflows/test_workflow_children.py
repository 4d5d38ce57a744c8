"""The children of workflows."""

import asyncio
from decimal import Decimal

import pytest
from flow_rig import engine_independent, leftovers, redrive, settle, slow, stored_job
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core._state.flows import cancelling
from alkstore_core._store.records import Records
from alkstore_core.worker import Fail, TaskFailed, current_job
from alkstore_mem.testing import drain


class TestChildren(OnEveryEngine):
    """`gather` and `call` on every engine."""

    async def test_results_in_order(self, app, store):
        """One slot suffices, children need no `keep_result`, and nothing stays stored."""
        runs = []

        @app.task
        def half(number: int) -> Decimal:
            return Decimal(number) / 2

        @app.task
        async def total(parts: list[Decimal]) -> Decimal:
            return sum(parts)

        @app.task(keep_result=60)
        async def report() -> Decimal:
            job = current_job()
            runs.append(1)
            assert await job.gather("none", []) == []
            parts = await job.gather("parts", (half.using(priority=n).bind(n) for n in range(40)))
            assert parts == [Decimal(n) / 2 for n in range(40)]
            return await job.call("total", total.bind(parts))

        async with running(app, concurrency=1):
            assert await (await report.enqueue()).result() == 390
        assert len(runs) == 3
        await drain(app, advance=61)
        await Records(store).prune()
        assert await leftovers(store) == []

    @pytest.mark.parametrize(
        "how", ["raised", "crashed", slow("expired"), slow("deleted"), slow("cancelled")]
    )
    async def test_every_death_reaches_the_parent(self, app, store, clock, how):
        """The parent continues once all children have ended, in whichever way."""

        @app.task(name="child", max_attempts=1, visibility_timeout=5 if how == "crashed" else 10**6)
        async def child() -> None:
            raise Fail("broken")

        @app.task
        async def other() -> int:
            return 1

        @app.task(keep_result=10**6, visibility_timeout=10**6)
        async def parent() -> list[str]:
            calls = [child.using(expires=5 if how == "expired" else None).bind(), other.bind()]
            return list(map(repr, await current_job().gather("all", calls, return_exceptions=True)))

        ref = await parent.enqueue()
        await drain(parent)
        await drain(other)
        await drain(parent)
        queue = store.queue("child")
        (job,) = await queue.jobs()
        if how == "crashed":
            await queue.claim_one("killed")
        elif how == "deleted":
            await queue.cancel(job.id)
        elif how == "cancelled":
            await child.ref(job.headers["alkstore-ref"]).cancel()

        async def finished():
            await clock.advance(5)
            return (await ref.status()).finished

        await clock.advance(6)
        async with running(app):
            await until(finished)
        failure, result = await ref.result()
        kind = "TaskCancelled" if how == "cancelled" else "TaskFailed"
        word = {"raised": "broken", "crashed": "attempts"}.get(how, how)
        assert (failure.startswith(kind), word in failure, result) == (True, True, "1")

    async def test_redrive_runs_only_the_failed_children_again(self, app, store):
        """A dead child is redriven with its parent, and a deleted one is enqueued again."""
        calls = []

        @app.task(name="child")
        def child(number: int) -> int:
            calls.append(number)
            if calls == [0, 1]:
                raise Fail("broken")
            return number

        @app.task(keep_result=600)
        def parent() -> list[int]:
            return current_job().gather_sync("all", [child.bind(n) for n in range(3)])

        ref = await parent.enqueue()
        await drain(parent)
        await store.queue("child").cancel((await store.queue("child").jobs())[2].id)
        (error,) = await settle(app)
        assert isinstance(error, TaskFailed)
        assert "broken" in str(error)
        await redrive(store, ref)
        await settle(app)
        assert (await ref.result(), calls) == ([0, 1, 2], [0, 1, 1, 2])

    @pytest.mark.parametrize("how", ["cancel", "delete"])
    async def test_cancelling_a_parent_leaves_no_child(self, app, store, clock, how):
        """Running and waiting descendants are cancelled, however the parent was removed."""
        started = []

        @app.task(name="leaf", concurrency=1, visibility_timeout=10**6)
        async def leaf() -> None:
            started.append(current_job().id)
            await asyncio.Event().wait()

        @app.task(name="node", visibility_timeout=10**6)
        async def node(depth: int) -> None:
            calls = [node.bind(depth - 1) if depth else leaf.bind() for _ in range(2)]
            await current_job().gather("below", calls)

        async def empty():
            await clock.advance(5)
            stored = await leftovers(store)
            return not await store.queues() and not any(key.startswith("flow/") for key in stored)

        ref = await node.enqueue(1)
        await drain(node)
        async with running(app):
            await until(lambda: started)
            if how == "cancel":
                assert await ref.cancel()
            else:
                await store.queue("node").cancel((await stored_job(store, ref)).id)
            await until(empty)
        assert (await leaf.ref(started[0]).status()).state == "cancelled"

    async def test_children_are_cancelled_in_batches(self, app, store, monkeypatch):
        """Each call does bounded work, and the next one continues where it stopped."""
        monkeypatch.setattr(cancelling, "BATCH", 2)
        child = app.task(lambda: None, name="child").using(group="g")
        parent = app.task(lambda: current_job().gather_sync("a", [child.bind()] * 5), name="parent")
        ref = await parent.enqueue()
        await drain(parent)
        await store.queue("parent").cancel((await stored_job(store, ref)).id)
        await cancelling.cancel_children(Records(store), [ref.id])
        assert len(await store.queue("child").jobs()) == 3
        await drain(parent)
        assert await store.queues() == []
        assert [key for key in await leftovers(store) if not key.startswith("step/")] == []

    async def test_cancelling_a_running_parent(self, app, store):
        """A parent that is cancelled after it has enqueued its children takes them along."""
        parking = asyncio.Event()
        child = app.task(lambda: None, name="child")

        @app.task
        async def parent() -> None:
            try:
                await current_job().call("child", child.using(delay=100).bind())
            finally:
                parking.set()
                await asyncio.Event().wait()

        async def empty():
            return not await store.queues()

        ref = await parent.enqueue()
        async with running(app):
            await parking.wait()
            await ref.cancel()
            await reaches(ref, state="cancelled")
            await until(empty)

    @engine_independent
    async def test_changed_calls(self, app):
        """The children that were started count, even if a later run asks for others."""
        count = [3]
        child = app.task(lambda number: number, name="child")

        @app.task(keep_result=60)
        async def parent() -> list[int]:
            return await current_job().gather("all", map(child.bind, range(count[0])))

        ref = await parent.enqueue()
        await drain(parent)
        count[0] = 1
        await drain(app)
        assert await ref.result() == [0, 1, 2]

    @engine_independent
    async def test_result_that_cannot_be_saved(self, app):
        """The child dies with the reason, and its parent sees that."""
        child = app.task(lambda: "x" * 2**20, name="child")
        parent = app.task(lambda: current_job().call_sync("big", child.bind()), name="parent")
        ref = await parent.enqueue()
        await settle(app)
        assert "the limit is 1048576" in (await ref.status()).last_error
