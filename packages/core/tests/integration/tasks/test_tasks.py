"""Arguments, results, progress, cancellation and uniqueness of tasks, on every engine."""

import asyncio
import json
import threading
from dataclasses import dataclass
from decimal import Decimal
from uuid import UUID

import pytest
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core import DatabaseError
from alkstore_core._store.records import Records
from alkstore_core.worker import (
    App,
    ClaimLost,
    Fail,
    ResultUnavailable,
    Snooze,
    TaskCancelled,
    TaskFailed,
    current_job,
)


@dataclass
class _Receipt:
    order: UUID
    total: Decimal


async def _echo(value: int = 0) -> int:
    if value < 0:
        raise Fail("negative")
    return value


async def _redrive(queue):
    await counts(queue, dead=1)
    (dead,) = await queue.dead_jobs()
    await queue.redrive(dead.id)


class TestCalls(OnEveryEngine):
    """From enqueue to result."""

    async def test_types_survive(self, app, store, clock):
        """Arguments are stored by name, and the typed result is kept until it expires."""

        @app.task(keep_result=100)
        def bill(order: UUID, /, *prices: Decimal, tax: float, **tags: str) -> _Receipt:
            assert (tax, tags) == (2, {"note": "é\x00"})
            return _Receipt(order, sum(prices))

        order = UUID(int=1)
        ref = await bill.enqueue(order, Decimal("0.1"), Decimal("0.2"), tax=2, note="é\x00")
        job = await Records(store).find_job(ref.id)
        assert set(json.loads(job.payload)) == {"order", "prices", "tax", "tags"}
        with pytest.raises(TimeoutError, match=ref.id):
            await ref.result(0.01)
        async with running(app):
            assert await bill.ref(ref.id).result() == _Receipt(order, Decimal("0.3"))
        for stranger in (app.task(_echo).ref(ref.id), bill.ref("../\x00")):
            assert (await stranger.status()).state == "unknown"
            assert not await stranger.cancel()
        await clock.advance(100)
        with pytest.raises(ResultUnavailable):
            await ref.result()

    async def test_retries_and_redrive(self, app, store):
        """Errors keep their tracebacks; the ref and a committed `once` survive a redrive."""
        firsts = []

        @app.task(keep_result=60, backoff=0)
        async def flaky() -> int:
            async with store.transaction() as tx:
                firsts.append(await current_job().once(tx, "credit"))
                if len(firsts) == 1:
                    raise KeyError("rolled back")
            return 1 // (len(firsts) > 3)

        ref = await flaky.enqueue()
        async with running(app):
            with pytest.raises(TaskFailed, match="ZeroDivisionError"):
                await ref.result()
            errors = (await ref.status()).errors
            await _redrive(store.queue(flaky.name))
            assert await ref.result() == 1
        assert [error.attempt for error in errors] == [1, 2, 3]
        assert 'raise KeyError("rolled back")' in errors[0].traceback
        assert firsts == [True, True, False, False]

    async def test_once_outlives_its_ttl(self, app, store, clock):
        """A dead job keeps its marker. Once both are gone, a late delivery still has no effect."""
        jobs = []

        async def once():
            async with store.transaction() as tx:
                return await jobs[0].once(tx)

        @app.task
        async def dies():
            jobs.append(current_job())
            raise Fail(await once())

        async with running(app):
            await reaches(await dies.enqueue(), state="failed")
        await clock.advance(200_000)
        await Records(store).prune()
        assert not await once()
        await store.queue(dies.name).purge_dead()
        await clock.advance(200_000)
        await Records(store).prune()
        with pytest.raises(ClaimLost):
            await once()

    async def test_lost_ack(self, app, store, clock, monkeypatch):
        """No result is stored without its acknowledgement; that of the next attempt is."""
        values = [2, 1]
        task = app.task(lambda: values.pop(), keep_result=70)  # noqa: PLW0108
        ref, lost = await task.enqueue(), []

        async def ack(*_, **__):
            lost.append(True)
            return 0

        with monkeypatch.context() as patch:
            patch.setattr(Records(store).reader(), "settle", ack)
            async with running(app):
                await until(lambda: lost)
        assert await Records(store).get(f"job/{ref.id}/outcome") is None
        await clock.advance(65)
        async with running(app):
            await ref.result()
        await clock.advance(65)
        assert (await ref.result(), values) == (2, [])

    async def test_many_waiters(self, app, monkeypatch):
        """Every waiter is woken with its own result, also after others have given up."""
        monkeypatch.setattr("alkstore_core.tasks._refs.waiters.RECHECK_S", 1000)
        echo = app.task(_echo, keep_result=60)
        refs = await asyncio.gather(*map(echo.enqueue, range(100)))
        results = asyncio.gather(*(ref.result() for ref in refs))
        with pytest.raises(TimeoutError):
            await refs[0].result(0.01)
        async with running(app):
            assert await results == list(range(100))

    async def test_progress_in_a_transaction(self, app, store):
        """Progress does not wait for the write lock, and the last value is stored."""
        seen = asyncio.Event()

        @app.task
        async def export():
            async with store.transaction() as tx:
                await tx.notify_tx("exports")
                await current_job().progress(0.5, "half")
            await seen.wait()
            for step in range(1001):
                await current_job().progress(step / 1000)

        async with running(app):
            ref = await export.enqueue()
            await reaches(ref, state="running", progress=0.5, message="half")
            seen.set()
            assert (await reaches(ref, state="succeeded")).progress == 1

    async def test_snooze(self, app, store, clock):
        """Snooze delays a task or a plain handler without using an attempt."""
        start = clock.now()

        def later():
            if clock.now() < start + 30:
                raise Snooze(30)

        app.handler("raw")(later)
        raw = store.queue("raw")
        job_id = await raw.enqueue(None)
        ref = await app.task(later, name="t", max_attempts=1, keep_result=60).enqueue()
        async with running(app):
            await counts(raw, delayed=1)
            await counts(store.queue("t"), delayed=1)
            job = await raw.get_job(job_id)
            assert (job.attempts, job.run_at) == (0, start + 30)
            await clock.advance(30)
            await reaches(ref, state="succeeded", attempts=1, errors=())
            await counts(raw, ready=0, processing=0, delayed=0, dead=0)

    async def test_deploy(self, app, store, clock):
        """A hand-written job that an old worker cannot decode waits for a new worker."""
        app.task(lambda: None, name="t", max_attempts=1)
        await store.queue("t").enqueue({"added": 7})
        async with running(app):
            await counts(store.queue("t"), delayed=1)
        newer, got = App(store), []
        newer.task(lambda added: got.append(added), name="t")  # noqa: PLW0108
        await clock.advance(60)
        async with running(newer):
            assert await until(lambda: got) == [7]

    async def test_cancel(self, app):
        """Cancel removes a pending job, interrupts an async one and flags a plain one."""
        started = []

        @app.task(keep_result=60)
        async def waits():
            started.append("async")
            await asyncio.Event().wait()

        @app.task(keep_result=60)
        def polls():
            started.append("plain")
            while not current_job().cancelled:
                threading.Event().wait(0.005)

        refs = [await task.enqueue() for task in (waits, polls, waits.using(delay=9))]
        async with running(app):
            await until(lambda: len(started) == 2)
            for ref in refs:
                assert await ref.cancel()
                with pytest.raises(TaskCancelled):
                    await ref.result()
                assert not await ref.cancel()

    async def test_cancel_that_the_worker_missed(self, app, store):
        """A job that is released or retried just after its cancellation does not run again."""
        ran = []
        task = app.task(lambda: ran.append(1), name="t")
        refs = [await task.enqueue(), await task.enqueue()]
        released, retried = await store.queue("t").claim_batch("other", 2)
        assert [await ref.cancel() for ref in refs] == [True, True]
        await released.release()
        await retried.retry("failed", 1000)
        async with running(app):
            for ref in refs:
                await reaches(ref, state="cancelled")
        assert not ran

    async def test_storage_is_bounded(self, app, store, clock):
        """A running worker deletes every record and dead job in time."""

        @app.task(name="t", keep_result=60, keep_dead=60)
        async def everything(value: int):
            await current_job().progress(1)
            async with store.transaction() as tx:
                await current_job().once(tx)
            await _echo(value)

        async def is_clean():
            await clock.advance(40_000)
            kinds = {each.key.split("/")[0] async for each in Records(store).scan("")}
            return not kinds & {"job", "once", "unique", "lock", "waiter", "cancel"}

        await everything.using(delay=50, expires=5, unique_key="late").enqueue(0)
        refs = [await everything.using(unique_key=n, lock="a").enqueue(n) for n in (-1, 0, 1)]
        async with running(app):
            for ref in refs:
                await reaches(ref, finished=True)
            assert not await is_clean()
            await until(is_clean)
            await counts(store.queue("t"), dead=0)


class TestUnique(OnEveryEngine):
    """One pending or running job per key."""

    async def test_every_ending_frees_the_key(self, app, store, clock):
        """Rollback, cancellation, expiry, success and death all allow a new job."""
        echo = app.task(_echo).using(unique_key="k" * 10_000)

        async def take(value=0, **options):
            ref, again = await echo.using(**options).enqueue(value), await echo.enqueue()
            assert (ref.duplicate, again.duplicate, again.id) == (False, True, ref.id)
            return ref

        tx = await store.begin_tx()
        await echo.using(tx=tx).enqueue()
        await tx.rollback()
        await (await take()).cancel()
        await take(expires=5)
        await clock.advance(5)
        for value in (1, -1):
            ref = await take(value)
            async with running(app):
                await reaches(ref, finished=True)
        await take()

    async def test_until_started(self, app):
        """A running job holds its key, unless it is unique only until it starts."""

        @app.task(keep_result=60)
        async def again(key: str) -> bool:
            return (await again.using(unique_key=key, delay=99).enqueue(key)).duplicate

        async with running(app):
            for key in ("finished", "started"):
                ref = await again.using(unique_key=key, unique_until=key).enqueue(key)
                assert await ref.result() is (key == "finished")

    async def test_redrive(self, app, store):
        """A redriven job does not run while another holds its key, and takes a free key back."""

        @app.task(name="t", keep_result=60)
        async def holder() -> str:
            return (await unique.using(delay=99).enqueue()).id

        unique, queue = holder.using(unique_key=1), store.queue("t")
        old = await unique.enqueue()
        await (await queue.claim_one("other")).fail("broken")
        new = await unique.using(delay=99).enqueue()
        async with running(app):
            await _redrive(queue)
            with pytest.raises(TaskFailed, match=new.id):
                await old.result()
            await new.cancel()
            await _redrive(queue)
            assert await old.result() == old.id

    @pytest.mark.parametrize("url", ["mem", "sqlite"], indirect=True)
    async def test_forgotten_transaction(self, app, store):
        """An enqueue that would wait for the caller's own write lock fails with advice."""
        echo = app.task(_echo)
        async with store.transaction():
            for task in (echo, echo.using(unique_key=1)):
                with pytest.raises(DatabaseError, match=r"using\(tx="):
                    await task.enqueue()
