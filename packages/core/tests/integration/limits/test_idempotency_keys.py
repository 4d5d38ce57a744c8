"""Calls with one `idempotency_key` create one job."""

import asyncio
import contextlib
import random
from datetime import timedelta

import pytest
from flow_rig import OnMemory, error_of, settle
from sqlalchemy.ext.asyncio import create_async_engine
from task_rig import OnEveryEngine

from alkstore_core import (
    App,
    DatabaseError,
    Fail,
    InvalidArgument,
    copy_store,
    current_job,
    open_store,
)
from alkstore_core._store.records import Records
from alkstore_core.sql.session import SqlSession
from alkstore_mem.testing import drain, eager

WEEK = 7 * 86_400


class Interrupt(BaseException):
    """Like `KeyboardInterrupt`, which would stop the event loop."""


def declare(app, name="pay"):
    """Return a task, and the list of the arguments that it has run with."""
    paid = []

    @app.task(name=name, keep_result="1h")
    async def pay(event):
        paid.append(event)
        if event == "bad":
            raise Fail("declined")
        return event

    return pay, paid


class TestRepeats(OnEveryEngine):
    """What a repeated call gets."""

    async def test_the_key_outlasts_every_outcome_until_its_ttl(self, app, store, clock):
        """Repeats find a done, dead or cancelled job for a week, and do not prolong its key."""
        pay, paid = declare(app)
        calls = [pay.using(idempotency_key=each).bind(each) for each in ("ok", "bad", "stop")]
        firsts = [await call.enqueue() for call in calls]
        await firsts[2].cancel()
        await drain(app, collect_errors=True)
        assert await (await calls[0].enqueue()).result() == "ok"
        await clock.advance(WEEK - 1)
        await Records(store).prune()
        for refs in [await call.enqueue() for call in calls], await app.enqueue_many(calls):
            assert refs == firsts
            assert all(ref.duplicate for ref in refs)
        await clock.advance(1)
        assert not (await calls[0].enqueue()).duplicate
        await drain(app)
        assert sorted(paid) == ["bad", "ok", "ok"]

    async def test_concurrent_calls_and_batches_agree(self, app):
        """Single calls race with batches that list the keys in any order. Each key gets one job."""
        pay, paid = declare(app)
        calls = [pay.using(idempotency_key=n).bind(n) for n in range(20)]
        batches = [random.Random(seed).sample(calls * 2, 40) for seed in range(6)]
        singles = asyncio.gather(*(call.enqueue() for call in calls * 2))
        results = await asyncio.gather(singles, *map(app.enqueue_many, batches))
        refs = [ref for each in results for ref in each]
        made = [call for each in (calls * 2, *batches) for call in each]
        assert len(set(zip(made, refs, strict=True))) == 20
        assert sum(not ref.duplicate for ref in refs) == 20
        await drain(app)
        assert sorted(paid) == list(range(20))

    async def test_a_repeat_returns_the_holder_that_the_first_call_found(self, app):
        """With a unique key too, a repeat neither replaces the holder again nor follows it."""
        pay, paid = declare(app)
        latest = pay.using(unique_key="k", replace=True)
        calls = [latest.using(idempotency_key=n).bind(n) for n in range(3)]
        holder = await calls[0].enqueue()
        assert await app.enqueue_many([calls[1], calls[2], calls[1]]) == [holder] * 3
        assert await calls[1].enqueue() == holder
        await drain(app)
        assert await calls[2].enqueue() == holder
        assert paid == [2]

    async def test_each_way_to_enqueue_shares_the_tasks_keys(self, app, store):
        """The key applies by name, from a thread and in a group, but not to another task."""
        (pay, _), (other, _) = declare(app), declare(app, "other")
        first = await asyncio.to_thread(pay.using(idempotency_key=0).enqueue_sync, 1)
        assert await App(store).send("pay", {"event": 1}, idempotency_key="0") == first
        assert await pay.using(idempotency_key=0, group="g").enqueue(1) == first
        grouped = await other.using(idempotency_key=0, group="g").enqueue(2)
        await drain(app)
        assert await grouped.result(0) == 2


class TestOtherFeatures(OnMemory):
    """Keys beside the other features of tasks."""

    async def test_eager_mode_runs_the_first_call(self, app):
        """Repeats run nothing, alone or in a batch."""
        pay, paid = declare(app)
        task = pay.using(idempotency_key="k", idempotency_ttl=10**30)
        async with eager(app):
            await app.enqueue_many([task.bind(1), task.bind(1), pay.bind(3)])
            assert await (await task.enqueue(1)).result() == 1
        assert sorted(paid) == [1, 3]

    async def test_a_copy_keeps_the_key_and_its_expiry(self, app, store, clock):
        """A finished job's key drops a repeat in the copy, for the rest of its TTL."""
        first = await declare(app)[0].using(idempotency_key="k", idempotency_ttl="1d").enqueue(1)
        await drain(app)
        await clock.advance(86_000)
        async with open_store("mem:", clock=clock) as target:
            await copy_store(store, target)
            call = declare(App(target))[0].using(idempotency_key="k").bind(1)
            assert await call.enqueue() == first
            await clock.advance(400)
            assert await call.enqueue() != first

    @pytest.mark.parametrize("way", ["call", "continue_with", "on_cancel"])
    async def test_a_workflow_cannot_give_its_jobs_a_key(self, app, store, way):
        """The workflow dies with an error that names the option."""
        call = declare(app)[0].using(idempotency_key="k").bind(1)

        @app.workflow
        async def flow():
            if way == "call":
                await current_job().call("child", call)
            else:
                getattr(current_job(), way)(call)

        ref = await flow.enqueue()
        await settle(app)
        assert "cannot use idempotency_key" in await error_of(store, ref)

    async def test_schedules_and_on_dead_reject_a_key(self, app):
        """A TTL alone has no effect on a schedule."""
        pay = declare(app)[0].using(idempotency_ttl=timedelta(days=1))
        await pay.bind(1).schedule("daily", every="1d")
        with pytest.raises(InvalidArgument, match="cannot use idempotency_key"):
            await pay.using(idempotency_key=0).bind(1).schedule("daily", every="1d")
        with pytest.raises(TypeError, match="idempotency_key"):
            app.task(name="other", on_dead=pay.using(idempotency_key=0))(lambda: None)

    def test_bad_values_are_rejected(self):
        """An empty key would merge unrelated calls, and a TTL of zero would remember nothing."""
        pay, _ = declare(App("mem:"))
        bad = {"key": ["", " ", True, object()], "ttl": [0, -1, "soon", True, float("nan")]}
        for name, values in bad.items():
            for value in values:
                with pytest.raises(InvalidArgument, match=f"idempotency_{name}"):
                    pay.using(**{f"idempotency_{name}": value})

    @pytest.mark.parametrize("misses", [1, 99])
    async def test_an_unreadable_key_is_tried_a_few_times(self, app, monkeypatch, misses):
        """The key seems absent to a read. The call tries again, but not forever."""
        call, real = declare(app)[0].using(idempotency_key="k").bind(1), SqlSession.get_records
        first, stale = await call.enqueue(), iter([["none"]] * misses)
        monkeypatch.setattr(SqlSession, "get_records", lambda s, keys: real(s, next(stale, keys)))
        if misses == 1:
            assert await call.enqueue() == first
        else:
            with pytest.raises(DatabaseError, match="retry the transaction"):
                await call.enqueue()


def test_a_synchronous_application_uses_its_keys(path):
    """On SQLite, other calls of `enqueue_sync` insert their job directly."""
    task = declare(app := App(f"sqlite:///{path}"))[0].using(idempotency_key="k")
    duplicates = [task.enqueue_sync(1).duplicate for _ in range(3)]
    app.close_sync()
    assert duplicates == [False, True, True]


async def test_rounding_never_shortens_the_ttl():
    """With the real clock, the key lasts beyond the second in which its TTL ends."""
    async with open_store("mem:") as store:
        before = await store.now()
        await declare(App(store))[0].using(idempotency_key=1, idempotency_ttl=60).enqueue(1)
        (mark,) = await Records(store).read_all("idempotency/")
    assert mark.expires_at > before + 60


@pytest.mark.parametrize("fault", ["error", "exit", "cancel", "cancel a batch"])
async def test_a_key_never_commits_without_its_job(sqlite_store, path, monkeypatch, fault):
    """A call fails between its key and its job, and the caller commits. A retry pays once."""
    pay, paid = declare(app := App(sqlite_store))
    task, engine = (
        pay.using(idempotency_key="k"),
        create_async_engine(f"sqlite+aiosqlite:///{path}"),
    )
    real = SqlSession.add_records

    async def add_and_fail(session, writes):
        added = await real(session, writes)
        if fault == "error":
            raise DatabaseError("the disk is full")
        if fault == "exit":
            raise Interrupt
        caller.cancel()
        await asyncio.sleep(0)
        return added

    async with engine.begin() as tx:
        call = task.using(tx=tx).bind(1)
        with (
            monkeypatch.context() as patch,
            contextlib.suppress(DatabaseError, Interrupt, asyncio.CancelledError),
        ):
            patch.setattr(SqlSession, "add_records", add_and_fail)
            caller = asyncio.create_task(
                app.enqueue_many([call]) if "batch" in fault else call.enqueue()
            )
            await caller
            pytest.fail("the fault was not raised")
    await engine.dispose()
    await task.enqueue(1)
    await drain(app)
    assert paid == [1]


async def test_serializable_transactions_with_other_keys_do_not_conflict(
    postgres_store, postgres_url
):
    """Two overlapping transactions each add keys, with and without the single statement."""
    pay, paid = declare(app := App(postgres_store))
    url = postgres_url.replace("postgresql:", "postgresql+asyncpg:")
    engine = create_async_engine(url, isolation_level="SERIALIZABLE")
    async with engine.begin() as one, engine.begin() as other:
        for n, tx in enumerate([one, other] * 3):
            await pay.using(idempotency_key=n, unique_key=n if n > 1 else None, tx=tx).enqueue(n)
    await engine.dispose()
    await drain(app)
    assert sorted(paid) == list(range(6))
