"""A call takes the unique key of a job that is being cancelled, and waits for that job to stop."""

import asyncio
import threading

import pytest
from flow_rig import settle, stored_job
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core import current_job
from alkstore_core._execution import worker
from alkstore_core._state.flows.cancelling import request_stop
from alkstore_core._store.records import Records
from alkstore_core.fleet._reasons import explain
from alkstore_mem.testing import drain


async def ask_to_stop(store, ref):
    """Store only the request, as a cancel does whose job ends its attempt just afterwards."""
    async with Records(store).transaction() as session:
        await request_stop(session, (ref.id,), ref.id)


class TestEnqueueAfterCancel(OnEveryEngine):
    """The old job is a `def` task, which nothing can interrupt."""

    @pytest.mark.parametrize("how", ["enqueue", "many", "idempotent"])
    async def test_the_new_job_runs_after_the_old_one(self, app, store, how):
        """That holds for a third job too, if the second is cancelled while it waits."""
        events, gate = [], threading.Event()

        @app.task(name="export", keep_result=60)
        def export(kind: str) -> None:
            events.append(kind)
            gate.wait(30)
            events.append(f"{kind} ends")

        async def enqueue(kind):
            call = export.using(unique_key=7, idempotency_key=kind if how == "idempotent" else None)
            if how != "many":
                return await call.enqueue(kind)
            first, second = await app.enqueue_many([call.bind(kind), call.bind("dropped")])
            assert (second, second.duplicate) == (first, True)
            return first

        async def reason(ref):
            (found,) = await explain(store, [await stored_job(store, ref)])
            return found and found.kind == "cancelled_work" and found

        old = latest = await enqueue("csv")
        async with running(app):
            try:
                await until(lambda: events)
                for kind in "xml", "pdf":
                    assert await latest.cancel()
                    latest = await enqueue(kind)
                    assert not latest.duplicate
                    assert await export.find(7) == latest
                    waiting = await until(lambda ref=latest: reason(ref))
                    assert waiting.blocker == old.id
                    assert "because of its unique key" in waiting.text
            finally:
                gate.set()
            await latest.result()
        assert events == ["csv", "csv ends", "pdf", "pdf ends"]

    async def test_a_cancelled_job_that_is_pending_again_loses_its_key(self, app, store):
        """A deploy or a crash has ended its attempt. It does not die for lack of the key."""
        ran = []

        @app.task(name="export", keep_result=60)
        def export(kind: str) -> None:
            ran.append(kind)

        old = await export.using(unique_key=7).enqueue("csv")
        await ask_to_stop(store, old)
        new = await export.using(unique_key=7).enqueue("pdf")
        async with running(app):
            await new.result()
        assert (ran, (await old.status()).state) == (["pdf"], "cancelled")
        assert not (await store.queue("export").stats()).dead

    async def test_a_job_without_its_key_never_starts(self, app, store, monkeypatch):
        """The worker has yet to learn of the request to stop it."""
        ran = []

        @app.task(name="export", keep_result=60)
        def export(kind: str) -> None:
            ran.append(kind)

        async def none_yet(_):
            return frozenset()

        monkeypatch.setattr(worker, "cancelled_refs", none_yet)
        old = await export.using(unique_key=7).enqueue("csv")
        await ask_to_stop(store, old)
        new = await export.using(unique_key=7).enqueue("pdf")
        async with running(app):
            await new.result()
        assert (ran, (await old.status()).state) == (["pdf"], "cancelled")

    async def test_the_record_lasts_as_long_as_the_first_job(self, app, store):
        """It is not pruned with the second, which was only claimed."""
        export, queue = app.task(name="export")(lambda: None), store.queue("export")
        refs = [await export.using(unique_key=7).enqueue()]
        for _ in range(2):
            await queue.claim_one("other")
            assert await refs[-1].cancel()
            refs.append(await export.using(unique_key=7).enqueue())
        assert [each.owner async for each in Records(store).scan("displaced/")] == [refs[0].id]

    async def test_a_third_job_waits_for_the_first_if_the_second_was_only_claimed(self, app, store):
        """The second job loses the key as well, and is gone while the first still runs."""
        export, queue = app.task(name="export")(lambda: None), store.queue("export")
        claims = []
        for _ in range(2):
            ref = await export.using(unique_key=7).enqueue()
            claims.append(await queue.claim_one("other"))
            assert await ref.cancel()
        third = await export.using(unique_key=7).enqueue()
        await claims[1].ack()
        assert not await drain(app)
        assert (await third.status()).state == "pending"

    async def test_a_third_job_waits_for_the_second_if_the_first_has_ended(self, app, store, clock):
        """The second job may have started just as it lost the key. A prune changes nothing."""
        export, queue = app.task(name="export")(lambda: None), store.queue("export")
        refs, claims = [await export.using(unique_key=7).enqueue()], []
        for _ in range(2):
            claims.append(await queue.claim_one("other"))
            assert await refs[-1].cancel()
            refs.append(await export.using(unique_key=7).enqueue())
        await claims[0].ack()
        assert await claims[1].heartbeat(600)
        await clock.advance(120)
        await Records(store).prune()
        assert not await drain(app)
        (reason,) = await explain(store, [await stored_job(store, refs[2])])
        assert (reason.kind, reason.blocker) == ("cancelled_work", refs[1].id)

    async def test_replace_never_changes_a_cancelled_job(self, app, store):
        """It enqueues a new job under a second key, and leaves the first key where it is."""
        export = app.task(name="export")(lambda: None)
        old = await export.using(unique_key=7).enqueue()
        await ask_to_stop(store, old)
        assert await export.using(unique_key=7, replace=True).enqueue() != old
        assert await export.find(7) == old

    @pytest.mark.parametrize("enqueued", ["before", "after"])
    async def test_a_cancelled_workflow_continues_meanwhile(self, app, store, enqueued):
        """Its successor gets the key, before or after the new call, but never starts."""
        ran, new = [], []

        @app.task(name="export", keep_result=60)
        async def export(kind: str) -> None:
            ran.append(kind)
            if kind == "csv":
                current_job().continue_with(export.using(delay=1).bind("successor"))
                if enqueued == "before":
                    await restart()

        async def restart():
            await ask_to_stop(store, old)
            new.append(await export.using(unique_key=7, delay=1).enqueue("pdf"))

        old = await export.using(unique_key=7).enqueue("csv")
        await drain(app)
        if enqueued == "after":
            await restart()
        assert not new[0].duplicate
        assert not await settle(app)
        assert ran == ["csv", "pdf"]

    async def test_a_job_waits_for_a_cancelled_successor_with_its_key(self, app, store):
        """The successor has overwritten the key, and is still there when the new job is claimed."""
        new = []

        @app.task(name="export", keep_result=60)
        async def export(kind: str) -> None:
            if kind == "csv":
                current_job().continue_with(export.using(delay=60).bind("successor"))
                await ask_to_stop(store, old)
                new.append(await export.using(unique_key=7, delay=1).enqueue("pdf"))

        old = await export.using(unique_key=7).enqueue("csv")
        assert not await settle(app)
        async with asyncio.timeout(10):
            await reaches(new[0], state="succeeded")
