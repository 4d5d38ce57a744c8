"""`current_job().once(tx)` lets a job's database effect commit exactly once."""

import asyncio
import contextlib
import sqlite3

import pytest
from task_rig import OnEveryEngine, reaches, running

from alkstore_core import InvalidArgument, TaskFailed
from alkstore_core._store.records import Records
from alkstore_core.worker import App, ClaimLost, Fail, current_job


class TestOnce(OnEveryEngine):
    """The scope and lifetime of the marker that `once` stores."""

    async def test_once_per_job_and_name(self, app, store):
        """`job.once(tx, name)` tells a job whether it is doing a named action for the first time.
        It returns true for each job's first use of a name. It returns false in a retry.
        """
        seen = {}

        @app.task(backoff=0, max_attempts=2)
        async def transfer():
            job = current_job()
            async with store.transaction() as tx:
                firsts = [await job.once(tx, name) for name in ("debit", "credit", "")]
            seen.setdefault(job.id, []).append(firsts)
            raise KeyError

        refs = [await transfer.enqueue(), await transfer.enqueue()]
        async with running(app):
            for ref in refs:
                await reaches(ref, state="failed")
        assert seen == {ref.id: [[True] * 3, [False] * 3] for ref in refs}

    async def test_direct_call_shares_the_job(self, app, store):
        """A job calls another task's function directly, twice, instead of enqueuing it. Inside that
        function, `current_job()` is the calling job. So the two calls share the names of `once`,
        and the second raises.
        """

        @app.task(name="inner")
        async def inner() -> tuple[str, bool]:
            async with store.transaction() as tx:
                return current_job().id, await current_job().once(tx, "credit")

        @app.task(keep_result=60)
        async def outer() -> list[tuple[str, bool]]:
            first = await inner()
            with pytest.raises(InvalidArgument, match="already used"):
                await inner()
            return [first]

        ref = await outer.enqueue()
        async with running(app):
            assert await ref.result() == [(ref.id, True)]

    @pytest.mark.parametrize("attempts", [2, 1])
    async def test_a_step_may_repeat_a_name_only_in_its_retry(self, app, store, attempts):
        """Another branch keeps the run going, so that the retry happens in the same attempt."""
        answers, ended = [], asyncio.Event()

        async def credit():
            async with store.transaction() as tx:
                answers.append(await current_job().once(tx))
            if answers[-1]:
                raise KeyError

        async def first():
            try:
                await current_job().step("a", credit)
            except TaskFailed:
                with pytest.raises(TaskFailed, match="already used"):
                    await current_job().step("other", credit)
            await current_job().step("end", ended.set)

        @app.workflow(keep_result=60, max_attempts=attempts, backoff=0)
        async def flow():
            await current_job().parallel("p", first, lambda: current_job().step("b", ended.wait))

        async with running(app):
            await (await flow.enqueue()).result()
        assert answers == [True, False][:attempts]

    async def test_once_is_remembered_while_its_job_exists(self, app, store, clock):
        """`job.once` returns true only the first time that a job calls it. A job calls it and then
        dies. As long as the dead job is stored, `job.once` keeps returning false, even after old
        records are pruned. After the job is purged and records are pruned again, it raises
        `ClaimLost`.
        """
        jobs = []

        async def once():
            jobs[0]._context.once_names.clear()  # As in another attempt.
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


@pytest.mark.pooler
async def test_once_needs_a_transaction(tmp_path):
    """A job calls `once_sync`, which guards a transaction's writes against being repeated. On a
    `sqlite3` connection in autocommit mode, the call raises `InvalidArgument`. After BEGIN on the
    same connection, it returns true.
    """
    app = App(f"sqlite:///{tmp_path}/a.db")

    @app.task(keep_result=60, max_attempts=1)
    def credit() -> bool:
        with contextlib.closing(sqlite3.connect(tmp_path / "a.db", isolation_level=None)) as db:
            with pytest.raises(InvalidArgument, match="autocommit"):
                current_job().once_sync(db)
            db.execute("BEGIN IMMEDIATE")
            current_job().progress_sync(1)
            return current_job().once_sync(db)

    async with running(app):
        assert await (await credit.enqueue()).result() is True
    await app.close()


@pytest.mark.parametrize("blocks", [False, True])
async def test_a_repeated_name_raises(sqlite_store, path, blocks):
    """A name that an attempt repeats raises. One after a rollback or in a retry does not."""
    app = App(sqlite_store)
    uses = [("undone", "rollback"), ("undone", "commit"), *[("twice", "commit")] * 2]
    done = []

    def remaining():
        for use in uses if current_job().attempt == 1 else uses[1:3]:
            yield use
            done.append(use)

    def plain():
        with contextlib.closing(sqlite3.connect(path)) as tx:
            for name, end in remaining():
                tx.execute("BEGIN IMMEDIATE")
                current_job().once_sync(tx, name)
                tx.execute(end)

    async def coroutine():
        for name, end in remaining():
            async with sqlite_store.transaction() as tx:
                await current_job().once(tx, name)
                await getattr(tx, end)()

    ref = await app.task(plain if blocks else coroutine, backoff=0, keep_result=60).enqueue()
    async with running(app):
        await ref.result()
    assert done == uses[:3] + uses[1:3]
    assert "already used the once() name 'twice'" in (await ref.status()).errors[0].error
