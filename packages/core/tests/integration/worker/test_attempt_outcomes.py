"""What workers and `drain` store for each way that a handler's or task's attempt can end."""

import asyncio
import gc
import logging
import time
import weakref

import pytest
from endings_table import ENDINGS, INTERRUPTED, Script, play, stored
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core import App, QueueOpts, Retry, Snooze, open_store
from alkstore_core._execution.drain import handler_route
from alkstore_core._store.records import Records
from alkstore_core._worker.jobs.completer import commit
from alkstore_core._worker.jobs.settlements import in_batches, settlement_of
from alkstore_core._worker.state import Run
from alkstore_mem.testing import drain


def declare(kind, store, function):
    """Return an App that runs a function as a task or as a handler, and how to enqueue for it."""
    app = App(store, grace=0, timeout=10)
    if kind == "task":
        return app, app.task(function, name="q", max_attempts=2, keep_result=600).enqueue
    app.handler("q")(function)
    return app, store.queue("q", QueueOpts(max_attempts=2, visibility_timeout_s=60)).enqueue


@pytest.mark.parametrize("kind", ["handler", "task"])
class TestOutcomeTable:
    """The outcomes in `endings_table`, for handlers and for tasks."""

    @pytest.mark.parametrize("style", ["plain", "coroutine"])
    @pytest.mark.parametrize("ending", ENDINGS)
    async def test_worker_stores_each_outcome(self, store, clock, kind, style, ending):
        """A worker runs a job that returns, raises or is interrupted, for example by a shutdown.
        Afterwards, the job is in the state that the table `ENDINGS` expects for that case, such as
        pending for a retry after an error.
        """
        script = Script()
        app, enqueue = declare(kind, store, getattr(script, style))
        await play(ending, script, app, store, clock, "q", enqueue)

    async def test_drain_stores_the_same_outcomes_as_a_worker(self, store, kind):
        """The test helper `drain` runs jobs that end in various ways, such as by returning or by
        raising an error. It leaves each job in the state in which a real worker would leave it.
        """
        app, enqueue = declare(kind, store, Script().coroutine)
        endings = [ending for ending in ENDINGS if ending not in INTERRUPTED]
        for ending in endings:
            await enqueue(ending)
        handled = await drain(app, collect_errors=True)
        assert [await stored(store, "q", each.job.id) for each in handled] == [
            ENDINGS[ending] for ending in endings
        ]

    async def test_drain_reports_a_job_deleted_during_its_attempt_as_lost(self, store, kind):
        """A job is deleted while the test helper `drain` is running it. `drain` reports the outcome
        `lost`, and stores no result or status for the job.
        """

        async def cancel(job_id: int) -> None:
            await store.queue("q").cancel(job_id)

        app, enqueue = declare(kind, store, cancel)
        await enqueue(1)
        assert [each.outcome for each in await drain(app)] == ["lost"]
        assert [each async for each in Records(store).scan("job/")] == []


class TestTaskOutcomes(OnEveryEngine):
    """Errors, locks, expiry and results of a task's attempt."""

    async def test_unformattable_error_keeps_its_frames(self, app):
        """A task raises a malformed `SyntaxError` that Python's traceback formatting cannot handle.
        The job's status still shows the error's type and message, and the stack frames that led to
        it.
        """
        task = app.task(Script().plain, max_attempts=1)
        async with running(app):
            status = await reaches(await task.enqueue("unformattable source"), state="failed")
        assert "in plain" in status.errors[0].traceback
        assert status.errors[0].error.startswith("SyntaxError: bad")

    async def test_shutdown_keeps_the_lock_of_a_job_whose_thread_still_runs(
        self, app, store, clock
    ):
        """A `def` job holds an alkstore lock, and its thread is still running when its worker shuts
        down. The lock is not released. On another worker, a job that needs the same lock starts
        only after the first job's claim has expired.
        """
        script, steps = Script(), []
        slow = app.task(script.plain, name="slow")
        other = app.task(lambda: steps.append(1), name="other", keep_result=600)
        await slow.using(lock="a").enqueue("shutdown")
        async with running(app, queues=["slow"]):
            await until(lambda: script.calls)
        second = await other.using(lock="a").enqueue()
        async with running(app, queues=["other"]):
            await counts(store.queue("other"), delayed=1)
            assert not steps
            script.gate.set()
            await clock.advance(62)

            async def has_run():
                # The periodic check passes the lock on.
                await clock.advance(1)
                return steps

            await until(has_run)
            await second.result()
        assert (await store.queue("slow").claim_one("next")).job.attempts == 1

    async def test_failed_attempt_frees_its_locals(self, app):
        """A task creates an object in a local variable and then raises an error, while Python's
        garbage collector is disabled. The object is still freed, so the worker keeps no reference
        to the failed call.
        """
        alive = weakref.WeakSet()

        @app.task(max_attempts=1)
        def load():
            rows = Script()
            alive.add(rows)
            raise ValueError(len(alive))

        gc.disable()
        logging.disable()  # pytest keeps log records, and so their tracebacks.
        try:
            async with running(app):
                await reaches(await load.enqueue(), state="failed")
                await until(lambda: not alive)
        finally:
            logging.disable(logging.NOTSET)
            gc.enable()

    async def test_only_the_current_claim_of_a_job_saves_its_outcome(self, store, clock):
        """A worker's claim on a job expires, and the same worker claims the job again. Both runs
        finish together, and the worker writes their outcomes in separate batches. The write for the
        expired claim changes nothing, and the write for the current claim takes effect.
        """
        queue = store.queue("q")
        await queue.enqueue(1)
        handles = [await queue.claim_one("w")]
        await clock.advance(301)
        handles.append(await queue.claim_one("w"))
        runs = [Run(handle, handler_route(queue, "", None), 0) for handle in handles]
        batches = in_batches({run: settlement_of(run, run.decide(None)) for run in runs})
        assert [await commit(Records(store), batch) for batch in batches] == [0, 1]

    async def test_expiry_spares_a_running_job(self, app, store, clock):
        """When `expires` passes, a job that is already running finishes, while one that has not
        started becomes dead.
        """
        gate = asyncio.Event()

        @app.task(name="t", keep_result=600, visibility_timeout=600, concurrency=1)
        async def slow() -> str:
            await gate.wait()
            return "done"

        started, late = [await slow.using(expires=3).enqueue() for _ in range(2)]
        async with running(app):
            await reaches(started, state="running")
            await until(lambda: anext(Records(store).scan("chore/deaths/"), None))
            await clock.advance(61)
            await counts(store.queue("t"), dead=1, processing=1)
            gate.set()
            assert await started.result() == "done"
        assert (await late.status()).last_error == "expired"

    async def test_each_dead_job_is_logged_once(self, app, store, clock, caplog):
        """Three jobs become dead in different ways. One passes its `expires`, one loses its worker
        during its last attempt, and one raises an error. A running worker logs exactly one error
        for each of them.
        """

        @app.task(name="t", max_attempts=1)
        async def retries():
            raise Retry

        async def checked():
            # Count first, or the third job could die between the two reads.
            are_dead = len(await store.queue("t").dead_jobs()) == 3
            return are_dead and not await Records(store).reader().list_unreported(["t"], 0, 9)

        await retries.enqueue()
        await store.queue("t").claim_one("killed")
        await retries.using(expires=1).enqueue()
        await clock.advance(61)
        await retries.enqueue()
        async with running(app):
            await counts(store.queue("t"), ready=0, lapsed=0, processing=0)
            while not await checked():
                await clock.advance(61)
        deaths = [r.job_id for r in caplog.records if r.levelno == logging.ERROR]
        assert sorted(deaths) == [job.id for job in await store.queue("t").dead_jobs()]
        assert len(deaths) == 3

    async def test_large_results_commit_in_bounded_batches(self, app, store, monkeypatch):
        """When many jobs with large results finish together, the worker saves the results in
        batches of at most `BATCH_BYTES`.
        """
        session, sizes = Records(store).reader(), []
        settle = session.settle

        async def measured(settlements, **options):
            sizes.append(sum(len(w.value) for each in settlements for w in each.records))
            return await settle(settlements, **options)

        @app.task(keep_result=60)
        async def report() -> str:
            return "x" * 4000

        monkeypatch.setattr("alkstore_core._worker.jobs.settlements.BATCH_BYTES", 10_000)
        monkeypatch.setattr(session, "settle", measured)
        refs = [await report.enqueue() for _ in range(10)]
        async with running(app):
            assert {await ref.result() for ref in refs} == {"x" * 4000}
        assert 8000 < max(sizes) <= 10_000


@pytest.mark.parametrize("error", [Snooze(1), Retry("busy", 1)])
async def test_requested_delay_is_never_shortened(error):
    """A job raises `Snooze` or `Retry` with a delay of one second. Although due times are stored in
    whole seconds, the job is not due again until at least a full second has passed.
    """
    async with open_store("mem:") as store:
        app, raised = App(store), []

        @app.task(name="t")
        async def waits():
            raised.append(time.time())
            raise error

        await waits.enqueue()
        (handled,) = await drain(app)
        assert (await store.queue("t").get_job(handled.job.id)).run_at >= raised[0] + 1
