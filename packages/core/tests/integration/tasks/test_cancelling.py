"""`TaskRef.cancel` for pending and running jobs, and for jobs that another worker holds."""

import asyncio
import threading

import pytest
from task_probes import WithProbes
from task_rig import reaches, running
from waiting import until

from alkstore_core._state.flows.cancelling import request_stop
from alkstore_core._store.records import Records
from alkstore_core._tasks.running.context import running_job
from alkstore_core.worker import TaskCancelled, current_job


class TestCancelling(WithProbes):
    """A cancelled job stops, and does not run again."""

    async def test_cancel_ends_pending_and_running_jobs(self, app):
        """Three jobs are cancelled with `ref.cancel`: a pending one, a running async one, and a
        running `def` one that polls `current_job().cancelled`. All three end, and `ref.result`
        raises `TaskCancelled` for each.
        """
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

    @pytest.mark.parametrize(
        ("ending", "state"),
        [("return", "succeeded"), ("raise", "cancelled"), ("continue", "cancelled")],
    )
    async def test_function_that_ignores_a_cancel_can_only_return(self, app, ending, state):
        """A `def` function that has not seen its cancel gets neither a retry nor a successor."""
        attempts, may_end = [], threading.Event()

        @app.task
        def ignores():
            attempts.append(running_job.get())
            may_end.wait()
            if ending == "raise":
                raise OSError
            if ending == "continue":
                current_job().continue_with(ignores.bind())

        ref = await ignores.enqueue()
        async with running(app):
            try:
                await until(lambda: attempts)
                assert await ref.cancel()
                await until(lambda: attempts[0].cancellation)
            finally:
                may_end.set()
            assert (await reaches(ref, finished=True)).state == state
        assert len(attempts) == 1

    async def test_cancelled_job_does_not_run_after_a_release_or_retry(self, app, store):
        """Two jobs are cancelled while a worker has claimed them. That worker does not notice, and
        releases one job and schedules a retry of the other. A second worker marks both jobs as
        cancelled without running them.
        """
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

    async def test_new_worker_does_not_run_a_cancelled_job_if_its_check_is_slow(
        self, app, store, session, monkeypatch
    ):
        """A claimed job is cancelled, and is then released back to its queue. A new worker starts,
        and its query for cancellation requests is slow. The worker still marks the job as cancelled
        without running it.
        """
        ran, scan = [], session.scan_previews
        ref = await app.task(lambda: ran.append(1), name="t").enqueue()
        claimed = await store.queue("t").claim_one("other")
        assert await ref.cancel()
        await claimed.release()

        async def slow(prefix, *args):
            if prefix == "cancel/":
                await asyncio.sleep(0.1)
            return await scan(prefix, *args)

        monkeypatch.setattr(session, "scan_previews", slow)
        async with running(app):
            assert (await reaches(ref, finished=True)).state == "cancelled"
        assert not ran

    async def test_redrive_runs_a_job_that_died_before_its_cancellation(self, app, store):
        """A request to cancel commits only after the job's death has been reported. The request is
        discarded, so the job runs normally after a redrive.
        """
        ref = await app.task(lambda: 7, name="t", keep_result=60).enqueue()
        queue = store.queue("t")
        claimed = await queue.claim_one("other")
        await claimed.fail("broken")
        await app.run(burst=True, signals=False)
        await request_stop(await Records(store).writer(), [ref.id])

        async def is_forgotten():
            return not [flag async for flag in Records(store).scan("cancel/")]

        async with running(app):
            await until(is_forgotten)
        await queue.redrive((await queue.dead_jobs())[0].id)
        async with running(app):
            assert await ref.result() == 7
