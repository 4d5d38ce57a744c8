"""Callers and jobs that wait in `TaskRef.result`."""

import asyncio

import pytest
from task_probes import WithProbes, echo
from task_probes import echo as _echo
from task_rig import OnEveryEngine, counts, running
from waiting import until

from alkstore_core import Closed, DatabaseError, StopToken
from alkstore_core._app.activity import Activity
from alkstore_core._store.records import Records
from alkstore_core._tasks.refs import waiters
from alkstore_core.worker import App, TaskCancelled, TaskFailed, run


class TestCallers(WithProbes):
    """Callers outside a job, whose waits share database reads."""

    async def test_each_of_many_callers_is_woken_with_its_result(self, app, monkeypatch):
        """100 callers each wait in `ref.result` for a different job. They poll so rarely that only
        a notification can end the wait. When a worker runs the jobs, each caller gets its own job's
        result.
        """
        monkeypatch.setattr("alkstore_core._tasks.refs.waiters.RECHECK_S", 1000)
        echo = app.task(_echo, keep_result=60)
        refs = await asyncio.gather(*map(echo.enqueue, range(100)))
        results = asyncio.gather(*(ref.result() for ref in refs))
        with pytest.raises(TimeoutError):
            await refs[0].result(0.01)
        async with running(app):
            assert await results == list(range(100))

    @pytest.mark.slow
    @pytest.mark.repeat_on("sqlite|postgres")
    async def test_waiting_caller_gets_task_failed_when_its_job_expires(self, app, clock):
        """A caller waits in `ref.result` for a job with `expires=5`, and no worker is running. When
        the five seconds have passed, the caller gets `TaskFailed`.
        """
        ref = await app.task(echo, keep_result=60).using(expires=5).enqueue()
        waiting = asyncio.ensure_future(ref.result(30))
        assert not (await asyncio.wait([waiting], timeout=0.3))[0]
        await clock.advance(5)
        with pytest.raises(TaskFailed, match="expired"):
            await waiting

    async def test_waiters_share_reads(self, app, store, monkeypatch):
        """400 concurrent `result` calls for 200 finished jobs share one database lookup of the
        jobs. Each caller gets its own copy of the result.
        """
        task = app.task(lambda number: [number], keep_result=60)
        refs = await asyncio.gather(*map(task.enqueue, range(200)))
        async with running(app):
            await counts(store.queue(task.name), ready=0, processing=0)
        session, reads = Records(store).reader(), []
        locate_jobs = session.locate_jobs
        monkeypatch.setattr(
            session, "locate_jobs", lambda ids: reads.append(ids) or locate_jobs(ids)
        )
        monkeypatch.setattr(waiters, "FIRST_READ_S", 60)
        results = await asyncio.gather(*(ref.result(0) for ref in refs * 2))
        assert results == [[number] for number in range(200)] * 2
        assert (len(reads), len(set(map(id, results)))) == (1, 400)

    @pytest.mark.parametrize("recent", [0, 3600])
    async def test_only_finished_jobs_are_read_again(self, app, monkeypatch, recent):
        """Twenty callers each wait in `ref.result` for a different job, and periodic polling is
        turned off. Three of the jobs are cancelled, and their callers get `TaskCancelled`. The
        other 17 jobs are not read from the database again.
        """
        for name, value in (("RECENT_S", recent), ("RECHECK_S", 3600)):
            monkeypatch.setattr(waiters, name, value)
        task = app.task(lambda: 1, keep_result=60)
        refs = await app.enqueue_many([task.bind() for _ in range(20)])
        reads = []
        iter_outcomes = waiters.iter_outcomes
        monkeypatch.setattr(
            waiters, "iter_outcomes", lambda *given: reads.extend(given[2]) or iter_outcomes(*given)
        )
        results = [asyncio.ensure_future(ref.result()) for ref in refs]
        await until(lambda: len(reads) >= len(refs))
        for ref, result in zip(refs[:3], results, strict=False):
            await ref.cancel()
            with pytest.raises(TaskCancelled):
                await result
        assert set(reads[len(refs) :]) <= {ref.id for ref in refs[:3]}
        await asyncio.wait([result for result in results if result.cancel()])

    async def test_ending_a_new_wait_does_not_reread_an_old_waiters_job(self, app, monkeypatch):
        """One caller has been waiting in `result` for an hour, and a second caller starts to wait
        for another job of the same task. When the second job is cancelled, its caller gets
        `TaskCancelled`. The first caller's job is not read from the database again.
        """
        for name, value in (("RECENT_S", 0), ("SWEEP_S", 10**6), ("RECHECK_S", 3600)):
            monkeypatch.setattr(waiters, name, value)
        task, reads = app.task(lambda: 1, keep_result=60), []
        old, new, iter_outcomes = await task.enqueue(), await task.enqueue(), waiters.iter_outcomes
        monkeypatch.setattr(
            waiters, "iter_outcomes", lambda *given: reads.extend(given[2]) or iter_outcomes(*given)
        )
        waiting = asyncio.ensure_future(old.result())
        await until(lambda: len(reads) == 2)
        waiter = waiters._Waiter
        monkeypatch.setattr(waiters, "_Waiter", lambda ref, since, _: waiter(ref, since + 3600))
        result = asyncio.ensure_future(new.result())
        await until(lambda: new.id in reads)
        await new.cancel()
        with pytest.raises(TaskCancelled):
            await result
        assert reads.count(old.id) == 2
        waiting.cancel()
        await asyncio.wait([waiting])

    async def test_recheck_interval_counts_the_waiting_callers_of_all_tasks(self, app, monkeypatch):
        """When callers have waited a long time in `ref.result`, alkstore polls their jobs less
        often the more such callers there are. Two callers wait for jobs of two different tasks. The
        polling interval for each task is the one for two callers, and not the one for a single
        caller.
        """
        monkeypatch.setattr(waiters, "RECENT_S", 0)
        monkeypatch.setattr(waiters, "SWEEP_WAITERS", 2)
        refs = [await app.task(lambda: 1, name=name, keep_result=60).enqueue() for name in "ab"]
        results = [asyncio.ensure_future(ref.result()) for ref in refs]
        watchers = waiters._watchers.values()
        await until(lambda: [each._sweep_interval() for each in watchers].count(1) == 2)
        await asyncio.wait([result for result in results if result.cancel()])

    async def test_result_times_out_if_the_database_does_not_answer(self, app, store, monkeypatch):
        """`ref.result` is called with a timeout, and its first database query for the job hangs.
        The call still raises `TimeoutError`, instead of waiting for the query.
        """
        ref = await app.task(lambda: 1, keep_result=60).enqueue()
        monkeypatch.setattr(waiters, "FIRST_READ_S", 0.01)
        monkeypatch.setattr(Records(store).reader(), "locate_jobs", lambda _: asyncio.sleep(60))
        with pytest.raises(TimeoutError, match=ref.id):
            await ref.result(0.02)

    async def test_result_raises_a_database_error_only_on_its_first_read(
        self, app, store, monkeypatch
    ):
        """`result` reads a job from the database when it is called, and again while it waits. If
        the first read fails, `result` raises `DatabaseError`. If a later read fails, `result` keeps
        waiting and returns the job's result.
        """
        ref = await app.task(lambda: 1, keep_result=60).enqueue()
        session, fails = Records(store).reader(), [True, False, True]
        locate_jobs = session.locate_jobs

        async def flaky(ids):
            if fails and fails.pop():
                raise DatabaseError("injected")
            return await locate_jobs(ids)

        monkeypatch.setattr(session, "locate_jobs", flaky)
        with pytest.raises(DatabaseError, match="injected"):
            await ref.result()
        waiting = asyncio.ensure_future(ref.result())
        await until(lambda: not fails)
        async with running(app):
            assert await waiting == 1

    async def test_closing_the_store_ends_the_wait(self, app, store):
        """A caller that waits in `result` gets `Closed` when the store is closed."""
        ref = await app.task(lambda: 1, keep_result=60).enqueue()
        waiting = asyncio.ensure_future(ref.result(30))
        await until(lambda: store._runtime.engine.signals.topics)
        await store.close()
        with pytest.raises(Closed):
            await waiting

    async def test_timed_out_wait_leaves_no_asyncio_task(self, probe):
        """`result` starts a background asyncio task to watch a pending job. When `result` times
        out, that background task ends too.
        """
        ref = await probe.enqueue()
        with pytest.raises(TimeoutError):
            await ref.result(0.05)
        await until(
            lambda: all("_Watcher" not in repr(task.get_coro()) for task in asyncio.all_tasks())
        )


class TestJobs(OnEveryEngine):
    """A job that waits for a result lends its slot to the awaited job."""

    @pytest.mark.parametrize("options", [{}, {"queue": "q"}])
    @pytest.mark.parametrize("style", ["async", "plain"])
    async def test_waiting_parents_lend_their_slots_to_children(self, store, style, options):
        """A worker has two slots, and both are taken by parent jobs that each enqueue a child job
        and wait for its result. The worker runs the children anyway, so every parent finishes. It
        does not start a third parent while two are waiting.
        """
        app, parents = App(store, concurrency=2, queues={"q": 2}), []
        double = app.task(lambda n: 2 * n, name="double", keep_result=60, **options)

        async def awaits(n: int) -> int:
            parents.append(n)
            value = await (await double.enqueue(n)).result()
            assert len(parents) <= 2
            parents.remove(n)
            return value

        def blocks(n: int) -> int:
            return double.enqueue_sync(n).result_sync()

        parent = app.task(awaits if style == "async" else blocks, keep_result=60, **options)
        refs = [await parent.enqueue(n) for n in range(6)]
        async with running(app):
            assert [await ref.result() for ref in refs] == [0, 2, 4, 6, 8, 10]

    async def test_task_concurrency_holds_while_its_jobs_wait_for_results(self, app):
        """A task has `concurrency=2`, and each of its jobs waits for the result of a child job.
        Eight jobs of that task are enqueued, each by a parent job that waits for it in turn. All of
        them finish, and no more than two of the eight are in progress at once, counting those that
        are waiting.
        """
        inside, most = [], []
        leaf = app.task(lambda: 1, name="leaf", keep_result=60)

        @app.task(keep_result=60, concurrency=2)
        async def middle() -> int:
            inside.append(1)
            most.append(len(inside))
            await (await leaf.enqueue()).result()
            return inside.pop()

        @app.task(keep_result=60)
        async def top() -> int:
            return await (await middle.enqueue()).result()

        refs = [await top.enqueue() for _ in range(8)]
        async with running(app):
            assert [await ref.result() for ref in refs] == [1] * 8
        assert max(most) <= 2

    @pytest.mark.parametrize("obstacle", ["job limit", "isolation"])
    async def test_awaited_child_starts_although_the_worker_takes_no_new_jobs(
        self, app, store, obstacle
    ):
        """A running job enqueues a child job and waits for its result, in a worker that would
        normally start no further job. Either the worker has reached its `--max-jobs` limit, or it
        is running the parent alone after a crash. The worker starts the child anyway, so the parent
        finishes.
        """
        child = app.task(lambda: 1, name="child", keep_result=60)

        @app.task(name="parent", keep_result=60, max_attempts=2)
        async def parent() -> int:
            return await (await child.enqueue()).result()

        ref, runners, stop = await parent.enqueue(), app.runners(store), StopToken()
        if obstacle == "isolation":
            await (await store.queue("parent").claim_one("w")).retry("worker process died: ", 0)
        else:
            Activity(runners, 1)
        worker = asyncio.create_task(run(*runners, stop=stop, signals=False))
        try:
            assert await ref.result(20) == 1
        finally:
            stop.stop()
            await worker

    async def test_recursive_task_finishes_on_one_slot(self, app):
        """A factorial task enqueues itself and waits for the result, four levels deep, on a worker
        with `concurrency=1`. It returns the right value without a deadlock. Afterwards, the worker
        again runs only one job at a time.
        """
        gate, held = asyncio.Event(), []

        @app.task(keep_result=60, concurrency=1)
        async def factorial(n: int) -> int:
            return n * await (await factorial.enqueue(n - 1)).result() if n else 1

        @app.task
        async def hold():
            held.append(1)
            await gate.wait()

        async with running(app, concurrency=1):
            assert await (await factorial.enqueue(4)).result() == 24
            await asyncio.gather(hold.enqueue(), hold.enqueue())
            await until(lambda: held)
            await asyncio.sleep(0.05)
            assert held == [1]
