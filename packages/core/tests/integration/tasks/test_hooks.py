"""The hooks `on_enqueue` and `around`, and a task's middlewares."""

import asyncio
import contextlib
import contextvars
import threading
from datetime import timedelta

import pytest
from task_probes import echo
from task_rig import OnEveryEngine, reaches, running

from alkstore_core import CodecError, InvalidArgument
from alkstore_core.worker import App
from alkstore_mem.testing import drain

tenant = contextvars.ContextVar("tenant", default=None)


def add_tenant(task, headers):
    """Record who enqueued a job."""
    headers["tenant"] = f"{tenant.get()} {task} {sorted(headers)}"


async def async_hook(task, headers):
    """Would never be awaited."""


class TestHooks(OnEveryEngine):
    """Hooks that run when a job is enqueued, and around each attempt."""

    async def test_on_enqueue_runs_in_the_callers_context(self, store):
        """An `on_enqueue` hook copies a context variable of the caller into a header. The job gets
        that header with `enqueue`, `enqueue_sync`, `enqueue_many` and `send`.
        """
        app = App(store, on_enqueue=[add_tenant])
        task, given = app.task(name="t")(lambda: None), {"a": "b"}
        with_options = task.using(headers=given, lock="l", timeout=timedelta(seconds=1.5))
        tenant.set("acme")
        await task.enqueue()
        await asyncio.to_thread(task.enqueue_sync)
        await app.enqueue_many([task.bind()])
        await asyncio.to_thread(app.enqueue_many_sync, [task.bind()])
        await App(store, on_enqueue=[add_tenant]).send("t")
        ref = await with_options.enqueue()
        *plain, last = await store.queue("t").jobs()
        assert [job.headers["tenant"] for job in plain] == ["acme t []"] * 5
        reserved = {"alkstore-ref": ref.id, "alkstore-lock": "l", "alkstore-timeout": "1.5"}
        assert last.headers == {"a": "b", "tenant": "acme t ['a']", **reserved}
        assert given == {"a": "b"}

    async def test_a_failing_hook_does_not_stop_a_periodic_task(self, store, clock, caplog):
        """A periodic task becomes due, and the App's `on_enqueue` hook raises an error while that
        task's job is being enqueued. The error is logged, and the job still runs.
        """
        app = App(store, on_enqueue=[lambda *_: 1 / 0])
        app.task(name="t", every=60)(lambda: None)
        await clock.advance(60)
        assert len(await drain(app)) == 1
        assert "an on_enqueue hook failed" in caplog.text

    @pytest.mark.parametrize("is_async", [True, False])
    @pytest.mark.parametrize("in_worker", [True, False])
    async def test_around_hooks_nest_in_order_and_share_context(self, store, is_async, in_worker):
        """An App and one of its tasks both have `around` hooks, which are context managers that
        wrap each job. When a job runs, the App's hooks are entered first and exited last. A context
        variable that an App hook sets is visible to the task's hook and to the task.
        """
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

    async def test_failing_around_hook_fails_the_attempt(self, app):
        """An `around` hook is a context manager that wraps each job. A task returns normally, but
        its hook raises on exit, so the attempt fails with the hook's error. A hook that is not a
        context manager also fails the attempt.
        """

        @contextlib.asynccontextmanager
        async def commit_fails(job):
            yield
            raise OSError("commit")

        await app.task(lambda: None, name="a", around=[commit_fails]).enqueue()
        await app.task(lambda: None, name="b", around=[lambda _: 17]).enqueue()
        first, second = [str(each.error) for each in await drain(app, collect_errors=True)]
        assert first == "commit"
        assert "returned 17, not a context manager" in second

    async def test_middlewares_wrap_each_attempt_of_their_task(self, app):
        """One task is declared with a middleware, and its job fails three times. The middleware is
        called for each of the three attempts. It is not called for a job of another task.
        """
        seen = []

        async def watch(handle, call_next):
            seen.append(handle.job.attempts)
            await call_next()

        wrapped = app.task(lambda: 1 / 0, name="a", backoff=0, middlewares=[watch])
        other = app.task(echo)
        async with running(app):
            await reaches(await wrapped.enqueue(), state="failed")
            await reaches(await other.enqueue(), finished=True)
        assert seen == [1, 2, 3]


@pytest.mark.parametrize(
    ("hook", "error", "text"),
    [
        (lambda _, h: h.update({"alkstore-ref": "x"}), InvalidArgument, "'alkstore-ref'"),
        (lambda _, h: h.update(user=17), CodecError, "'user' to 17"),
        (lambda task, h: async_hook(task, h), TypeError, "is async"),  # noqa: PLW0108
    ],
)
async def test_a_bad_hook_fails_the_enqueue(hook, error, text):
    """An App has a faulty `on_enqueue` hook, such as one that sets a header to a number instead of
    text. `enqueue` raises an error that describes the hook's mistake.
    """
    app = App("mem:", on_enqueue=[hook])
    with pytest.raises(error, match=text):
        await app.task(name="t")(lambda: None).enqueue()
    await app.close()
