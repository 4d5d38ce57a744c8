"""`eager` runs each job as it is enqueued. `test_workflow_drivers.py` tries every driver."""

import asyncio
import contextlib
import contextvars
import sqlite3
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import pytest
from sqlalchemy import NullPool, create_engine, event, orm, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from alkstore_core import CodecError, open_store
from alkstore_core.worker import App, DeadJob, Fail, TaskFailed, current_job
from alkstore_mem.testing import drain, eager
from alkstore_sqlite import prepare_engine

pytestmark = pytest.mark.drivers

SETTING = contextvars.ContextVar("setting")
SETTING.set("imported")


class Stack(threading.local):
    """A thread local with an initial value."""

    def __init__(self, first):
        self.items = [first]


class Request:
    """Holds thread locals as class attributes."""

    stack, database = Stack("initial"), threading.local()


class Recording:
    """Provides an App with a task that records its calls."""

    def define(self, app):
        """Declare `note`, which records its argument, and `spread`, which enqueues `note` jobs."""
        self.app, self.seen = app, []

        @app.task(name="note", keep_result=60)
        def note(value: str) -> str:
            self.seen.append(value)
            if value == "bad":
                raise KeyError(value)
            if value == "fail":
                raise Fail(value)
            return value.upper()

        @app.task(name="spread")
        async def spread(values: list[str]) -> None:
            await app.enqueue_many(map(note.bind, values))

        self.note, self.spread = note, spread


class TestAsync(Recording):
    """An async caller, on every engine."""

    @pytest.fixture(autouse=True)
    def _app(self, store):
        self.define(App(store))

    async def test_every_way_to_enqueue(self):
        """In eager mode, when `enqueue`, `send` or `enqueue_many` returns, its jobs and the jobs
        that they enqueued have run.
        """
        with eager(self.app):
            await self.spread.enqueue(["a", "b"])
            assert self.seen == ["a", "b"]
            await self.app.send("note", {"value": "c"})
            assert self.seen[2:] == ["c"]
            await self.app.enqueue_many(map(self.note.using(group="g").bind, "de"))
            assert self.seen[3:] == ["d", "e"]

    async def test_other_jobs_stay_pending(self):
        """Jobs enqueued before or after an `eager` block do not run in it, and keep their attempts
        and their order.
        """
        await self.app.enqueue_many(map(self.note.bind, "ab"))
        with eager(self.app):
            await self.note.enqueue("eager")
        await self.note.enqueue("c")
        assert self.seen == ["eager"]
        handled = await drain(self.app)
        assert [(each.result, each.job.attempts) for each in handled] == [(c, 1) for c in "ABC"]

    async def test_duplicate_runs_the_job_that_holds_the_key(self):
        """An eager enqueue that duplicates an older job's unique key runs that older job, and no
        other pending job.
        """
        await self.note.using(unique_key=1).enqueue("holder")
        await self.note.enqueue("other")
        with eager(self.app):
            await self.note.using(unique_key=1).enqueue("duplicate")
        assert self.seen == ["holder"]

    async def test_enqueue_raises_the_jobs_exception(self):
        """An eager enqueue raises its job's exception. The job is dead without a retry, and
        `on_dead` runs.
        """

        @self.app.task
        def alert(dead: DeadJob) -> None:
            self.seen.append(f"dead {dead.arguments['value']}")

        self.app.on_dead = alert
        with eager(self.app):
            with pytest.raises(Fail):
                await self.note.using(unique_key=1).enqueue("fail")
            with pytest.raises(KeyError):
                await self.spread.enqueue(["bad", "good"])
        assert sorted(self.seen) == ["bad", "dead bad", "dead fail", "fail", "good"]
        assert await drain(self.app, advance=True) == []

    async def test_send_with_wrong_arguments_raises(self):
        """In eager mode, `app.send` raises if its arguments do not fit the task, instead of failing
        silently.
        """
        with eager(self.app), pytest.raises((CodecError, TypeError)):
            await self.app.send("note", {"other": 1})

    async def test_delayed_jobs_and_schedules_do_not_run_eagerly(self, clock):
        """In eager mode, a delayed job waits for `drain` and its `result` raises `TimeoutError`. An
        enqueue does not fire a due schedule.
        """
        with eager(self.app):
            ref = await self.spread.using(delay=60).enqueue(["late"])
            with pytest.raises(TimeoutError, match="eager mode does not wait"):
                await ref.result()
            assert self.seen == []
            assert len(await drain(self.app, advance=True)) == 2
            self.app.task(lambda: self.seen.append("cron"), name="cron", every=10)
            await clock.advance(60)
            await self.note.enqueue("now")
        assert self.seen == ["late", "now"]

    async def test_workflow_catches_failures_and_resumes_on_a_signal(self):
        """In eager mode, a workflow can catch the failures of its steps and children. `ref.signal`
        continues the workflow at once, and raises any error that the workflow then leaves uncaught.
        """

        @self.app.task
        async def order() -> None:
            job = current_job()
            with contextlib.suppress(TaskFailed):
                await job.step("step", lambda: 1 / 0)
            with contextlib.suppress(TaskFailed):
                await job.call("first", self.note.bind("bad"))
            await job.call("second", self.note.bind(await job.wait_for("go")))

        with eager(self.app):
            ref = await order.enqueue()
            assert self.seen == ["bad"]
            with pytest.raises(TaskFailed, match="fail"):
                await ref.signal("go", "fail")

    async def test_job_may_outlast_its_visibility_timeout(self, clock):
        """An eager job that runs past its visibility timeout runs once and raises its own error,
        and an older pending job loses no attempt.
        """

        @self.app.task
        async def slow() -> None:
            await clock.advance(3600)
            await current_job().step("step", self.seen.append, "slow")
            await clock.advance(3600)
            await current_job().step("next", bool)
            raise KeyError

        await self.note.enqueue("older")
        with eager(self.app), pytest.raises(KeyError):
            await slow.enqueue()
        assert [each.job.attempts for each in await drain(self.app)] == [1]
        assert self.seen == ["slow", "older"]

    async def test_result_raises_only_its_own_jobs_error(self, clock):
        """In eager mode, `ref.result` on one delayed job runs all three that are due, and two of
        them fail. Each `result` call raises only its own job's error. An error that no call has
        raised is raised when the `eager` block ends.
        """
        with pytest.raises(Fail), eager(self.app):  # noqa: PT012
            calls = map(self.note.using(delay=5).bind, ["bad", "fail", "a"])
            bad, _, good = await self.app.enqueue_many(calls)
            await clock.advance(10)
            self.seen.append(await good.result())
            with pytest.raises(KeyError):
                await bad.result()
        assert self.seen[-1] == "A"

    async def test_concurrent_callers(self):
        """When three eager enqueues run concurrently, only the one whose job fails raises."""
        with eager(self.app):
            calls = map(self.note.enqueue, ["a", "bad", "b"])
            results = await asyncio.gather(*calls, return_exceptions=True)
        assert [isinstance(each, KeyError) for each in results] == [False, True, False]

    async def test_commit_of_a_store_transaction_runs_the_job(self, store):
        """An eager job enqueued in `store.transaction()` runs at the commit, and not before."""
        with eager(self.app):
            async with store.transaction() as tx:
                await self.note.using(tx=tx).enqueue("a")
                assert self.seen == []
            assert self.seen == ["a"]


class TestSync(Recording):
    """A synchronous caller, on an App with a shard."""

    @pytest.fixture(autouse=True)
    def _app(self, tmp_path):
        self.path = tmp_path / "a.db"
        self.define(App(f"sqlite:///{self.path}", shards={"eu": f"sqlite:///{tmp_path}/eu.db"}))
        self.app.open_sync()
        with eager(self.app):
            yield
        self.app.close_sync()

    def test_plain_task_runs_in_the_callers_thread_across_shards(self):
        """An eager `def` task runs in the caller's thread, and a job that it enqueues on another
        shard runs too.
        """

        @self.app.task
        def forward() -> None:
            self.seen.append(threading.get_ident())
            self.note.using(shard=None).enqueue_sync("main").result_sync(10)

        forward.using(shard="eu").enqueue_sync()
        assert self.seen == [threading.get_ident(), "main"]

    def test_connections_of_the_tests_thread(self):
        """An eager `def` task can use the test's scoped session, in-memory SQLite engine and
        thread-local connection.
        """
        engine = create_engine("sqlite://")
        session = orm.scoped_session(orm.sessionmaker(engine))
        session.execute(text("CREATE TABLE t AS SELECT 1"))

        @self.app.task
        def read() -> None:
            self.seen += [session(), *Request.database.connection.execute("SELECT 2")]
            with engine.connect() as connection:
                self.seen += connection.scalars(text("SELECT * FROM t"))

        with contextlib.closing(sqlite3.connect(":memory:")) as Request.database.connection:
            read.enqueue_sync()
        assert self.seen == [session(), (2,), 1]
        session.remove()
        engine.dispose()

    def test_task_sees_connections_wrapped_in_a_thread_local(self):
        """An eager task sees the caller's thread-local value if that is a dict of connections, a
        cursor or a mock.
        """
        read = self.app.task(lambda: self.seen.append(Request.stack.items), name="read")
        with contextlib.closing(sqlite3.connect(":memory:")) as connection:
            for Request.stack.items in {"default": connection}, connection.cursor(), mock.Mock():
                read.enqueue_sync()
                assert self.seen.pop() is Request.stack.items

    @pytest.mark.parametrize("joins", [False, True])
    def test_each_job_gets_fresh_thread_locals(self, joins):
        """Each eager job starts with the initial values of a `threading.local` and leaves the
        caller's unchanged, also on a store joined to the test's connection.
        """
        pop = self.app.task(lambda: self.seen.append(Request.stack.items.pop()), name="pop")
        Request.stack.items = ["caller"]
        with contextlib.closing(sqlite3.connect(self.path)) as connection:
            connection.execute("BEGIN")
            with self.app.use_store(self.app.store.join(connection) if joins else self.app.store):
                self.app.enqueue_many_sync([pop.bind(), pop.bind()])
        assert (self.seen, Request.stack.items) == (["initial"] * 2, ["caller"])

    @pytest.mark.parametrize("call", ["sync", "session", "transaction", "async", "async session"])
    def test_error_goes_to_the_caller_that_enqueued_the_job(self, call):
        """In eager mode, a task enqueues a job that fails, and then has a second thread enqueue a
        job that succeeds. The error is raised to the caller that enqueued the outer task, and not
        in the second thread.
        """

        @self.app.task
        def delegate() -> None:
            self.note.enqueue_sync("bad")
            with ThreadPoolExecutor(1) as thread:
                self.seen.append(thread.submit(self.note.enqueue_sync, "a").exception())

        async def awaiting():
            engine = create_async_engine(f"sqlite+aiosqlite:///{self.path}", poolclass=NullPool)
            async with AsyncSession(engine) as session, session.begin():
                await delegate.using(tx=None if call == "async" else session).enqueue()

        engine = create_engine(f"sqlite:///{self.path}", poolclass=NullPool)
        ways = {
            "session": orm.sessionmaker(engine).begin,
            "transaction": self.app.store.transaction,
        }
        with pytest.raises(KeyError), ways.get(call, contextlib.nullcontext)() as tx:
            asyncio.run(awaiting()) if "async" in call else delegate.using(tx=tx).enqueue_sync()
        assert self.seen == ["bad", "a", None]

    async def test_enqueue_returns_while_another_callers_loop_is_blocked(self, monkeypatch):
        """An eager enqueue is in progress on an event loop, which then blocks on a second thread,
        as with `TestClient`. An eager enqueue in that thread returns without a deadlock, and both
        jobs run.
        """
        monkeypatch.setattr("alkstore_mem.testing._eager.POLL_S", 0)
        background = asyncio.create_task(self.note.enqueue("a"))
        while not self.app._modes[-1]._scope.busy:  # noqa: ASYNC110
            await asyncio.sleep(0)
        with ThreadPoolExecutor(1) as thread:
            thread.submit(asyncio.run, asyncio.wait_for(self.note.enqueue("b"), 20)).result()
        await background
        assert sorted(self.seen) == ["a", "b"]

    def test_keyboard_interrupt_reaches_the_caller(self):
        """`KeyboardInterrupt` in an eager `def` task is raised to the caller, and the next job does
        not start.
        """

        @self.app.task
        def interrupted() -> None:
            self.seen.append("started")
            raise KeyboardInterrupt

        with pytest.raises(KeyboardInterrupt):
            self.app.enqueue_many_sync([interrupted.bind(), interrupted.bind()])
        assert self.seen == ["started"]

    async def test_sync_enqueue_works_inside_an_event_loop(self):
        """In eager mode, `enqueue_sync` called on a running event loop runs an async task without
        deadlocking.
        """
        await self.note.enqueue("a")
        self.spread.enqueue_sync(["b"])
        assert self.seen == ["a", "b"]

    def test_task_can_use_the_session_that_enqueued_it(self):
        """An eager task can query the SQLAlchemy session that enqueued it. If a task raises at the
        commit, the session stays usable.
        """
        engine = create_engine(f"sqlite:///{self.path}")
        with orm.Session(engine) as session:
            read = self.app.task(
                lambda: self.seen.append(session.scalar(text("SELECT 1"))), name="r"
            )
            with session.begin():
                read.using(tx=session).enqueue_sync()
            self.note.using(tx=session).enqueue_sync("bad")
            with pytest.raises(KeyError):
                session.commit()
            assert (self.seen, session.scalar(text("SELECT 2"))) == ([1, "bad"], 2)
        engine.dispose()

    @pytest.mark.parametrize("commits", ["session", "connection"])
    @pytest.mark.parametrize("joins", ["session", "connection"])
    def test_session_and_its_connection(self, joins, commits):
        """An eager job enqueued with a session or its connection as `tx` runs when either of the
        two commits.
        """
        engine = prepare_engine(create_engine(f"sqlite:///{self.path}"))
        with engine.connect() as connection:
            connection.begin()
            mode = "create_savepoint" if commits == "session" else "rollback_only"
            with orm.Session(connection, join_transaction_mode=mode) as session:
                both = {"session": session, "connection": session.connection()}
                self.note.using(tx=both[joins]).enqueue_sync("a")
                assert self.seen == []
                both[commits].commit()
                assert self.seen == ["a"]
        engine.dispose()

    def test_enqueue_during_the_commit(self):
        """An eager job enqueued in a session's `before_commit` event runs after the commit, when it
        can query that session.
        """
        engine = create_engine(f"sqlite:///{self.path}")
        with orm.Session(engine) as session:
            read = self.app.task(
                lambda: self.seen.append(session.scalar(text("SELECT 1"))), name="r"
            )
            event.listen(
                session, "before_commit", lambda s: read.using(tx=s.connection()).enqueue_sync()
            )
            session.commit()
        assert self.seen == [1]
        engine.dispose()

    @pytest.mark.parametrize("joins", [False, True])
    async def test_session_in_a_tests_transaction(self, joins):
        """When a session uses savepoints inside a test's open transaction, its commit runs its
        eager jobs, and its rollback discards them.
        """
        engine = prepare_engine(create_engine(f"sqlite:///{self.path}"))
        with engine.connect() as outer, contextlib.ExitStack() as stack:
            outer.begin()
            if joins:
                stack.enter_context(self.app.use_store(self.app.store.join(outer)))
            with orm.Session(outer, join_transaction_mode="create_savepoint") as session:
                self.note.using(tx=session).enqueue_sync("rolled back")
                session.rollback()
                self.spread.using(tx=session).enqueue_sync(["a"])
                assert self.seen == []
                session.commit()
        assert self.seen == ["a"]
        engine.dispose()

    def test_commit_of_a_sync_store_transaction_runs_the_job(self):
        """An eager job enqueued in a synchronous `store.transaction()` runs at the commit, and not
        before.
        """
        with self.app.store.transaction() as tx:
            self.note.using(tx=tx).enqueue_sync("a")
            assert self.seen == []
        assert self.seen == ["a"]

    def test_result_after_a_drivers_commit(self):
        """Eager mode cannot observe the commit of a raw sqlite3 connection, so `result_sync` runs
        the job and returns its result.
        """
        with contextlib.closing(sqlite3.connect(self.path)) as connection, connection:
            connection.execute("BEGIN")
            ref = self.note.using(tx=connection).enqueue_sync("a")
        assert ref.result_sync(10) == "A"


@pytest.mark.parametrize("has_plugin", [True, False])
async def test_eager_jobs_see_context_variables_set_at_import(has_plugin, monkeypatch):
    """A context variable is set at import, and a test then changes it. An eager job sees the value
    from the import, with or without the pytest plugin, while a job under `drain` sees the test's
    value.
    """
    if not has_plugin:
        monkeypatch.delitem(sys.modules, "alkstore_mem.pytest_plugin")
    async with open_store("mem:") as store:
        app, seen = App(store), []
        read = app.task(lambda: seen.append(SETTING.set("job").old_value), name="read")
        with eager(app):
            SETTING.set("test")
            await read.enqueue()
        await read.enqueue()
        await drain(app)
    assert (seen, SETTING.get()) == (["imported", "test"], "test")


async def test_cost_is_independent_of_idle_tasks(clock):
    """An eager enqueue on an App with 300 tasks makes less than one extra function call per task,
    compared with an App with one task.
    """

    async def nothing() -> None: ...

    async def calls_with(count):
        async with open_store("mem:", clock=clock) as store:
            app, calls, previous = App(store, queues=["urgent"]), [], sys.getprofile()
            *_, task = (app.task(nothing, name=f"task{n}") for n in range(count))
            with eager(app):
                await task.enqueue()
                # Ignore the event loop, whose work depends on the real time.
                sys.setprofile(lambda frame, *_: calls.append(frame.f_globals.get("__name__", "")))
                try:
                    await task.enqueue()
                finally:
                    sys.setprofile(previous)
        return sum(c.startswith("alkstore") and not c.endswith("_waiting") for c in calls)

    assert await calls_with(300) < await calls_with(1) + 300


ON_GEVENT = """
from gevent import monkey; monkey.patch_all()
import threading
from alkstore_core import App
from alkstore_mem.testing import eager

app, local = App("mem:"), threading.local()
local.user = "caller"
with eager(app):
    app.task(lambda: print(vars(local)), name="show").enqueue_sync()
print(local.user)
"""


@pytest.mark.slow
def test_plain_task_under_gevent_gets_fresh_locals():
    """Under gevent, an eager `def` task does not see the caller's `threading.local` values, and the
    caller keeps them.
    """
    pytest.importorskip("gevent")
    output = subprocess.check_output([sys.executable, "-c", ON_GEVENT], text=True, timeout=120)
    assert output.split() == ["{}", "caller"]


def test_commit_methods_are_restored():
    """`eager` patches SQLAlchemy's `commit`, and restores it when the outermost block ends."""
    before = orm.SessionTransaction.commit
    with eager(App()):
        with eager(App()):
            pass
        assert orm.SessionTransaction.commit is not before
    assert orm.SessionTransaction.commit is before
