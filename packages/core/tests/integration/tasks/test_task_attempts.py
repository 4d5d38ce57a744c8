"""The options that shape an attempt: `retry_on`, `max_backoff`, `around`, timeouts, `interrupt`."""

import asyncio
import contextlib
import contextvars
import threading
import time

import pytest
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core import App, Retry, current_job
from alkstore_core._store.records import Records
from alkstore_core._supervisor.process import Report
from alkstore_core._supervisor.recovery import recover
from alkstore_core.worker import JobInterrupted, Outcome
from alkstore_core.worker._tasks.execution.interruption import Interrupter
from alkstore_mem.testing import drain

tenant = contextvars.ContextVar("tenant", default=None)


class TestRetries(OnEveryEngine):
    """Which attempts are retried, and when."""

    @pytest.mark.parametrize(
        "retry_on", [OSError, (KeyError, OSError), lambda error: isinstance(error, OSError)]
    )
    async def test_retry_on(self, app, retry_on):
        """Only the chosen exceptions and `Retry` are retried."""

        @app.task(retry_on=retry_on, max_attempts=9, backoff=0)
        async def task() -> None:
            raise [ConnectionError, Retry, ValueError][current_job().attempt - 1]

        await task.enqueue()
        outcomes = [each.outcome for each in await drain(app, collect_errors=True)]
        assert outcomes == [Outcome.RETRIED, Outcome.RETRIED, Outcome.DEAD]

    async def test_a_broken_predicate_retries(self, app, caplog):
        """The job keeps its attempts and its own error."""

        @app.task(retry_on=lambda error: error.status == 503)
        async def task() -> None:
            raise ValueError("no status")

        ref = await task.enqueue()
        async with running(app):
            await reaches(ref, state="pending", last_error="ValueError: no status")
        assert "retry_on raised AttributeError" in caplog.text

    @pytest.mark.parametrize("cap", [10, 40_000])
    async def test_max_backoff(self, app, store, clock, cap):
        """It replaces the limit of one hour, in either direction."""

        @app.task(name="t", backoff=100_000, max_backoff=cap)
        async def task() -> None:
            raise Retry

        await task.enqueue()
        await drain(app)
        (job,) = await store.queue("t").jobs("pending")
        assert cap // 2 <= job.run_at - clock.now() <= cap


class TestAround(OnEveryEngine):
    """Context managers around a task."""

    @pytest.mark.parametrize("is_async", [True, False])
    @pytest.mark.parametrize("in_worker", [True, False])
    async def test_order_and_context(self, store, is_async, in_worker):
        """The App's come first. Both kinds see the error and pass on context variables."""
        steps, threads = [], set()

        @contextlib.contextmanager
        def plain(job):
            threads.add(threading.get_ident())
            steps.append(f"plain {tenant.get()}")
            try:
                yield
            except KeyError:
                steps.append("plain saw it")
                raise

        @contextlib.asynccontextmanager
        async def set_tenant(job):
            token = tenant.set(job.headers["tenant"])
            try:
                yield
            except KeyError:
                steps.append("async saw it")
                raise
            finally:
                tenant.reset(token)

        def function() -> None:
            threads.add(threading.get_ident())
            steps.append(f"task {tenant.get()}")
            raise KeyError

        async def coroutine() -> None:
            function()

        app = App(store, around=[plain, set_tenant])
        task = app.task(coroutine if is_async else function, around=[plain], max_attempts=1)
        ref = await task.using(headers={"tenant": "7"}).enqueue()
        if in_worker:
            async with running(app):
                await reaches(ref, state="failed")
        else:
            await drain(app, collect_errors=True)
        entered = ["plain None", "plain 7", "task 7"]
        assert steps == [*entered, "plain saw it", "async saw it", "plain saw it"]
        assert len(threads) == 1

    async def test_failures_fail_the_attempt(self, app):
        """A context manager that cannot be entered or exited is not a success."""

        @contextlib.asynccontextmanager
        async def commit_fails(job):
            yield
            raise OSError("commit")

        await app.task(lambda: None, name="a", around=[commit_fails]).enqueue()
        await app.task(lambda: None, name="b", around=[lambda _: 17]).enqueue()
        first, second = [str(each.error) for each in await drain(app, collect_errors=True)]
        assert first == "commit"
        assert "returned 17, not a context manager" in second


class TestInterruptions(OnEveryEngine):
    """Timeouts and cancellations of plain functions."""

    @pytest.fixture
    def spin(self):
        """A plain function that runs until it is interrupted, and the steps it has taken."""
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

    async def test_the_supervisor_keeps_to_max_backoff(self, app, store):
        """A job that had timed out waits for its backoff, and its neighbour is due at once."""

        @app.task(name="t", backoff=1000)
        def task() -> None: ...

        refs, queue = [await task.enqueue() for _ in range(2)], store.queue("t")
        stuck, _ = [await queue.claim_one("child") for _ in refs]
        report = Report(pid=0, worker_ids=["child"], stuck=[("t", stuck.job.id, 2, 8)])
        await recover(store, report, "died")
        slow, other = [await Records(store).find_job(ref.id) for ref in refs]
        now = await store.now()
        assert (4 <= slow.run_at - now <= 8, other.run_at) == (True, now)

    async def test_the_timeout_of_one_job(self, app, store, clock):
        """It replaces the task's, also in what the supervisor is told."""
        started, release = threading.Event(), threading.Event()

        @app.task(name="t", timeout=1000, max_backoff=7)
        def task() -> None:
            started.set()
            release.wait()

        ref = await task.using(timeout=2).enqueue()
        worker, _ = app.runners(store)
        serving = asyncio.create_task(worker.run())
        try:
            await until(started.is_set)
            await clock.advance(3)
            assert (await until(lambda: worker.snapshot().stuck))[0][2:] == (2, 7)
            release.set()
            await reaches(ref, last_error="timed out after 2 s")
        finally:
            release.set()
            serving.cancel()
            await asyncio.wait([serving])

    async def test_a_timeout_interrupts(self, app, clock, spin):
        """The function cleans up, and the job is retried whatever `retry_on` says."""
        function, steps = spin
        ref = await app.task(function, interrupt=True, timeout=2, retry_on=()).enqueue()
        async with running(app):
            await until(lambda: steps)
            await clock.advance(3)
            await reaches(ref, state="pending", last_error="timed out after 2 s")
        assert steps == ["started", "cleaned up"]

    async def test_a_cancellation_interrupts(self, app, spin):
        """The function cleans up, and the job counts as cancelled."""
        function, steps = spin
        ref = await app.task(function, interrupt=True).enqueue()
        async with running(app):
            await until(lambda: steps)
            assert await ref.cancel()
            await reaches(ref, state="cancelled")
        assert steps == ["started", "cleaned up"]


def test_an_interruption_never_outlives_its_call():
    """However the two race, the exception is raised in the call or not at all."""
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


async def coroutine(_):
    """Stand in for a hook that would never be awaited."""


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"retry_on": "OSError"}, "'OSError'"),
        ({"retry_on": (OSError, 5)}, "5"),
        ({"retry_on": int}, "int"),
        ({"retry_on": OSError()}, "OSError"),
        ({"retry_on": coroutine}, "coroutine"),
        ({"max_backoff": -1}, "-1"),
        ({"max_backoff": "1M"}, "max_backoff"),
        ({"around": print}, "print"),
        ({"around": [7]}, "7"),
        ({"around": [coroutine]}, "contextlib"),
        ({"interrupt": "yes"}, "'yes'"),
    ],
)
def test_bad_options(options, text):
    """They fail at definition and name the value."""
    with pytest.raises((TypeError, ValueError), match=text):
        App("mem:").task(lambda: None, name="t", **options)


@pytest.mark.parametrize("option", ["around", "on_enqueue"])
@pytest.mark.parametrize("value", [print, "abc", [7], [coroutine]])
def test_bad_hooks(option, value):
    """An App takes lists of plain functions."""
    with pytest.raises(TypeError, match=option):
        App("mem:", **{option: value})
