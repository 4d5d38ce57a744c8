"""A task has at most one pending or running job for each `unique_key`."""

import contextlib

import psycopg
import pytest
from task_probes import echo as _echo
from task_probes import redrive_when_dead as _redrive
from task_rig import OnEveryEngine, reaches, running

from alkstore_core import open_store
from alkstore_core._store.records import Records
from alkstore_core.sync import SyncStore
from alkstore_core.worker import App, TaskFailed, current_job


async def _nothing() -> None:
    pass


class TestUniqueJobs(OnEveryEngine):
    """When a unique key is taken, held and freed."""

    @pytest.mark.parametrize("until_", ["finished", "started"])
    async def test_unique_key_belongs_to_one_task(self, app, until_):
        """Two different tasks are enqueued with the unique key "k", and the first task also with
        the key "K". None of the three calls is a duplicate, so each gets its own job.
        """
        a, b = (app.task(_nothing, name=name).using(unique_until=until_) for name in "ab")
        calls = [task.using(unique_key=key) for task, key in ((a, "k"), (b, "k"), (a, "K"))]
        first = [await call.enqueue() for call in calls]
        assert [ref.duplicate for ref in first] == [False] * 3
        assert [(await call.enqueue()).id for call in calls] == [ref.id for ref in first]

    async def test_duplicate_leaves_the_transaction_usable(self, app, store):
        """After a duplicate enqueue in a transaction, a later enqueue in that
        transaction still commits.
        """
        task = app.task(_nothing, name="t")
        await task.using(unique_key=1).enqueue()
        async with store.transaction() as tx:
            assert (await task.using(tx=tx, unique_key=1).enqueue()).duplicate
            await task.using(tx=tx).enqueue()
        assert (await store.queue("t").stats()).ready == 2

    async def test_key_is_held_between_attempts(self, app):
        """While a failed job waits for its retry, an enqueue with its unique
        key returns that job.
        """
        task = app.task(lambda: 1 / 0).using(unique_key=1)
        ref = await task.enqueue()
        async with running(app):
            await reaches(ref, state="pending", attempts=1)
            assert (await task.enqueue()).id == ref.id

    async def test_key_is_free_after_any_outcome(self, app, store, clock):
        """A unique key can be used again after its job was rolled back, was cancelled, expired,
        succeeded or died.
        """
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

    async def test_unique_until_started_frees_the_key_at_the_start(self, app):
        """A job has a unique key. While it runs, it enqueues another job with the same key. If the
        running job has `unique_until="finished"`, the enqueue is a duplicate. With
        `unique_until="started"`, the key is already free, so a new job is created.
        """

        @app.task(keep_result=60)
        async def again(key: str) -> bool:
            return (await again.using(unique_key=key, delay=99).enqueue(key)).duplicate

        async with running(app):
            for key in ("finished", "started"):
                ref = await again.using(unique_key=key, unique_until=key).enqueue(key)
                assert await ref.result() is (key == "finished")

    async def test_redriven_job_runs_only_if_its_key_is_free(self, app, store):
        """A job with a unique key dies, and a new job takes that key. When the dead job is
        redriven, it fails with an error that names the new job. After the new job is cancelled, a
        second redrive takes the key back and runs.
        """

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

    def test_enqueue_sync_detects_a_duplicate(self, url):
        """`enqueue_sync` is called twice with the same unique key. The second call creates no job,
        and returns the first call's job marked as a duplicate.
        """
        with SyncStore(open_store(url)) as store:
            task = App(store).task(lambda: None, name="t")
            task.enqueue_sync()
            first, second = (task.using(unique_key=1).enqueue_sync() for _ in range(2))
            assert (first.duplicate, second.duplicate, second.id) == (False, True, first.id)
            assert store.queue("t").stats().ready == 2

    async def test_enqueue_takes_a_key_that_is_freed_meanwhile(self, app, monkeypatch):
        """`enqueue_many` finds that a unique key is taken. By the time it looks up which job holds
        the key, the key is free again. It tries once more, and creates a job that holds the key.
        """
        task = app.task(lambda: None, name="t").using(unique_key=1)
        transaction, answers = Records.transaction, [0]

        @contextlib.asynccontextmanager
        async def taken_once(records):
            async with transaction(records) as session:
                add = session.add_records

                async def add_records(writes):
                    return answers.pop() if answers else await add(writes)

                with monkeypatch.context() as patch:
                    patch.setattr(session, "add_records", add_records)
                    yield session

        monkeypatch.setattr(Records, "transaction", taken_once)
        (first,), second = await app.enqueue_many([task.bind()]), await task.enqueue()
        assert (answers, first.duplicate, second.id) == ([], False, first.id)


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"rate_limit": "3/h"}])
async def test_open_transaction_delays_only_its_jobs(postgres_url, options):
    """Two pending jobs have `unique_until="started"`. An open transaction has locked their unique
    keys by enqueuing duplicates, so they cannot start. A worker with one slot runs a third job
    meanwhile. After the commit, the two jobs run at their first attempt.
    """
    app, starts = App(postgres_url, concurrency=1), []

    @app.task(name="t", keep_result=60, **options)
    async def reindex(label: str) -> int:
        starts.append(label)
        return current_job().attempt

    debounced = [reindex.using(unique_key=key, unique_until="started") for key in range(2)]
    refs = [await task.enqueue("held") for task in debounced]
    async with await psycopg.AsyncConnection.connect(postgres_url) as tx:
        for task in debounced:
            assert (await task.using(tx=tx).enqueue("held")).duplicate
        async with running(app):
            await (await reindex.enqueue("free")).result()
            assert starts == ["free"]
            await tx.commit()
            assert [await ref.result() for ref in refs] == [1, 1]
    await app.close()
