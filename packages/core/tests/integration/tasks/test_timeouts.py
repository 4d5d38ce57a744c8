"""Timeouts of Apps, tasks and single jobs, and `interrupt=True` for synchronous tasks."""

import asyncio
import threading
import time

import pytest
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core._app.supervisor.process import Report
from alkstore_core._app.supervisor.recovery import recover
from alkstore_core._execution.interruption import Interrupter
from alkstore_core._store.records import Records
from alkstore_core.worker import App, JobInterrupted, current_job


@pytest.fixture
def spin():
    """A synchronous function that runs until it is interrupted, and the steps it has taken."""
    steps = []

    def function() -> None:
        try:
            steps.append("started")
            while True:
                time.sleep(0.001)
        except JobInterrupted:
            steps.append("cleaned up")
            raise

    return function, steps


class TestTimeouts(OnEveryEngine):
    """Jobs that exceed their timeout or are interrupted."""

    async def test_task_timeout_overrides_the_apps(self, store, clock):
        """An App has `timeout=10`, and two of its tasks hang. The job of the task that sets no
        timeout fails after 10 seconds. The job of the task with `timeout=20` fails after 20
        seconds.
        """
        app, started = App(store, timeout=10, grace=0), []

        async def hang():
            started.append(1)
            await asyncio.Event().wait()

        short = await app.task(hang, name="a", max_attempts=1).enqueue()
        long = await app.task(hang, name="b", max_attempts=1, timeout=20).enqueue()
        async with running(app):
            await until(lambda: len(started) == 2)
            await clock.advance(10)
            assert "timed out after 10" in (await reaches(short, state="failed")).last_error
            assert (await long.status()).state == "running"
            await clock.advance(10)
            assert "timed out after 20" in (await reaches(long, state="failed")).last_error

    async def test_retry_after_a_process_dies_respects_max_backoff(self, app, store):
        """A worker process dies while it runs two jobs, one of which has timed out. The supervisor,
        its parent process, puts both jobs back in the queue. The timed-out job is delayed by no
        more than `max_backoff`, and the other job is due at once.
        """

        @app.task(name="t", backoff=1000)
        def task() -> None: ...

        refs, queue = [await task.enqueue() for _ in range(2)], store.queue("t")
        stuck, _ = [await queue.claim_one("child") for _ in refs]
        report = Report(pid=0, worker_ids=["child"], stuck=[("t", stuck.job.id, 2, 8)])
        await recover(store, report, "died")
        slow, other = [await Records(store).find_job(ref.id) for ref in refs]
        now = await store.now()
        assert (4 <= slow.run_at - now <= 8, other.run_at) == (True, now)

    async def test_timeout_of_a_call_overrides_the_tasks(self, app, store, clock):
        """A task is declared with `timeout=1000`, and one of its jobs is enqueued with
        `using(timeout=2)`. That job raises after eight seconds, and its attempt fails with "timed
        out after 2 s".
        """
        started, release = threading.Event(), threading.Event()

        @app.task(name="t", timeout=1000, max_backoff=7)
        def task() -> None:
            started.set()
            release.wait()
            raise ConnectionError

        ref = await task.using(timeout=2).enqueue()
        worker, _ = app.runners(store)
        serving = asyncio.create_task(worker.run())
        try:
            await until(started.is_set)
            await clock.advance(8)
            assert (await until(lambda: worker.snapshot().stuck))[0][2:] == (2, 7)
            release.set()
            await reaches(ref, last_error="timed out after 2 s")
        finally:
            release.set()
            serving.cancel()
            await asyncio.wait([serving])

    async def test_timeout_interrupts_a_sync_task(self, app, clock, spin):
        """A `def` task with `interrupt=True` runs past its timeout. The function is interrupted by
        an exception, and its cleanup code runs. The job is then pending for a retry, even though
        its `retry_on` lists no exceptions.
        """
        function, steps = spin
        ref = await app.task(function, interrupt=True, timeout=2, retry_on=()).enqueue()
        async with running(app):
            await until(lambda: steps)
            await clock.advance(3)
            await reaches(ref, state="pending", last_error="timed out after 2 s")
        assert steps == ["started", "cleaned up"]

    async def test_cancellation_interrupts_a_sync_task(self, app, spin):
        """A job of a `def` task with `interrupt=True` is cancelled while it runs. The function is
        interrupted by an exception, its cleanup code runs, and the job ends as cancelled.
        """
        function, steps = spin
        ref = await app.task(function, interrupt=True).enqueue()
        async with running(app):
            await until(lambda: steps)
            assert await ref.cancel()
            await reaches(ref, state="cancelled")
        assert steps == ["started", "cleaned up"]

    @pytest.mark.pooler
    @pytest.mark.interpreter
    @pytest.mark.parametrize("guard", ["lock", "limit"])
    async def test_timed_out_thread_frees_its_slot_but_keeps_its_lock(
        self, app, store, clock, guard
    ):
        """A `def` job holds an alkstore lock, and its thread keeps running after the job's timeout.
        The worker, which has only one slot, goes on to run an unrelated job. A job that needs the
        same lock waits until the thread ends. The same holds for a `global_concurrency` limit.
        """
        gate, jobs = threading.Event(), []
        limit = 1 if guard == "limit" else None

        @app.task(timeout=5, max_attempts=1, keep_result=999, global_concurrency=limit)
        def hangs():
            jobs.append(current_job())
            gate.wait(60)

        async def renewed():
            return (await Records(store).find_job(first.id)).claim_expires_at >= clock.now() + 60

        task, other = hangs.using(lock=None if limit else "a"), app.task(lambda: 1, keep_result=60)
        first, second = await task.enqueue(), await task.enqueue()
        async with running(app, concurrency=1):
            await until(lambda: jobs)
            for _ in range(4):
                await clock.advance(25)
                await until(renewed)
            assert await (await other.enqueue()).result() == 1
            assert [job.cancelled for job in jobs] == [True]
            gate.set()
            await second.result()
            assert "timed out" in (await reaches(first, state="failed")).errors[0].error


def test_an_interruption_never_outlives_its_call():
    """`Interrupter.interrupt` raises `JobInterrupted` in a thread that is inside
    `Interrupter.call`. One thread makes many short calls, while another thread keeps interrupting.
    The exception is only ever raised inside a call, never in the code between two calls.
    """
    current, escaped, interrupted = [Interrupter()], [], []

    def serve():
        try:
            while len(interrupted) < 30:
                current[0] = Interrupter()
                try:
                    current[0].call(lambda: time.sleep(0))
                except JobInterrupted:
                    interrupted.append(1)
                time.sleep(0)
        except JobInterrupted as error:
            escaped.append(error)

    thread = threading.Thread(target=serve)
    thread.start()
    while thread.is_alive():
        current[0].interrupt()
        time.sleep(0)
    assert not escaped


@pytest.mark.parametrize("timeout", [0, -1.5, float("nan"), True, "5M"])
def test_using_rejects_an_invalid_timeout(timeout):
    """`Task.using` is given a `timeout` that is not a positive duration, such as 0 or NaN. It
    raises an error that quotes the invalid value.
    """
    with pytest.raises((TypeError, ValueError), match=f"timeout must be .*, not {timeout!r}"):
        App().task(name="t")(lambda: None).using(timeout=timeout)


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_interrupt_on_an_async_task_warns_once(store, caplog):
    """Other tasks get no warning, and the jobs run."""
    app = App(store)

    async def nothing() -> None: ...

    tasks = [
        app.task(lambda: None, name="plain", interrupt=True, keep_result=60),
        *(
            app.task(nothing, name=name, interrupt=flag, keep_result=60)
            for name, flag in (("ignored", True), ("usual", False))
        ),
    ]
    refs = [await task.enqueue() for task in tasks for _ in range(2)]
    await app.run(burst=True, signals=False)
    (warning,) = [r.getMessage() for r in caplog.records if "interrupt=True" in r.getMessage()]
    assert "'ignored'" in warning
    assert "a coroutine that blocks cannot be interrupted" in warning
    assert {(await ref.status()).state for ref in refs} == {"succeeded"}
