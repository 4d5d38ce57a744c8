"""Cancelling a workflow cancels its descendants."""

import asyncio

import pytest
from flow_rig import leftovers, on_memory, redrive, stored_job
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core._state.flows import cancelling
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.worker import current_job
from alkstore_mem.testing import drain


class TestCancellingParents(OnEveryEngine):
    """Cancellation of a job that has children."""

    @pytest.mark.parametrize("how", ["cancel", "delete"])
    async def test_cancelling_a_parent_leaves_no_child(self, app, store, clock, how):
        """A parent job waits for two children, each of which waits for two children of its own.
        When the parent is cancelled, or its job is deleted from the queue, all of these descendants
        are cancelled, including one that is running.
        """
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
        """A parent job is deleted while its five children are pending. `cancel_children`, which
        cleans up such orphans, is limited to two children per call, so one call leaves three. The
        test helper `drain`, which does a worker's pending work, then removes those three.
        """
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

    async def test_cancelling_a_running_parent_cancels_its_child(self, app, store):
        """A parent that is cancelled after it has enqueued a child, but before it is suspended, has
        that child cancelled too.
        """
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

    @on_memory
    async def test_cancelling_reaches_every_descendant(self, app, store, child, calls):
        """A parent job has 240 delayed descendants. Half of them are two levels below it, and half
        are thirteen levels below it. Cancelling the parent cancels them all before any of them
        runs.
        """

        @app.task(name="node")
        async def node(depth: int) -> None:
            bound = [node.bind(depth - 1)] if depth else [child.using(delay=60).bind(1)] * 120
            await current_job().gather("below", bound)

        @app.task
        async def parent() -> None:
            job = current_job()
            await job.call("first", child.bind(0))
            await job.parallel(
                "both",
                lambda: job.call("deep", node.bind(11)),
                lambda: job.call("wide", node.bind(0)),
            )

        async def empty():
            return not await store.queues()

        ref = await parent.enqueue()
        await drain(app)
        assert (await store.queue("child").stats()).delayed == 240
        async with running(app):
            assert await ref.cancel()
            await until(empty)
        assert calls == [0]

    @on_memory
    @pytest.mark.interpreter
    async def test_redrive_restarts_a_cancelled_child_and_grandchild(self, app, store):
        """A parent job waits for a child, which waits for a running grandchild. Cancelling the
        child also cancels the grandchild, and makes the parent dead. When the parent is redriven,
        the child and the grandchild run again.
        """
        starts = []

        @app.task
        async def render() -> None:
            starts.append(layout.parent_of(current_job().job))
            if len(starts) == 1:
                await asyncio.Event().wait()

        chapter = app.task(lambda: current_job().call_sync("a", render.bind()), name="chapter")
        book = app.task(lambda: current_job().call_sync("a", chapter.bind()), name="book")
        ref = await book.enqueue()

        async def is_gone(each):
            return await stored_job(store, each) is None

        async with running(app):
            await until(lambda: starts)
            (page,) = (await Fleet(store).workflow(starts[0])).children
            await app.ref(starts[0]).cancel()
            await reaches(ref, state="failed")
            await until(lambda: is_gone(page.ref))
            await redrive(store, ref)
            await until(lambda: is_gone(ref))
        assert len(starts) == 2
