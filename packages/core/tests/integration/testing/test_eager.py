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

    async def test_each_way_to_enqueue_runs_its_jobs_before_returning(self):
        """In eager mode, `enqueue`, `send` and `enqueue_many` each run their jobs before they
        return. If such a job enqueues further jobs, those have also run by then.
        """
        with eager(self.app):
            await self.spread.enqueue(["a", "b"])
            assert self.seen == ["a", "b"]
            await self.app.send("note", {"value": "c"})
            assert self.seen[2:] == ["c"]
            await self.app.enqueue_many(map(self.note.using(group="g").bind, "de"))
            assert self.seen[3:] == ["d", "e"]

    async def test_other_jobs_stay_pending(self):
        """Four jobs are enqueued: two before an `eager` block, one inside the block, and one after
        it. Only the job from inside the block runs at once. The test helper `drain` later runs the
        other three in order, each as its first attempt.
        """
        await self.app.enqueue_many(map(self.note.bind, "ab"))
        with eager(self.app):
            await self.note.enqueue("eager")
        await self.note.enqueue("c")
        assert self.seen == ["eager"]
        handled = await drain(self.app)
        assert [(each.result, each.job.attempts) for each in handled] == [(c, 1) for c in "ABC"]

    async def test_duplicate_runs_the_job_that_holds_the_key(self):
        """Two jobs are pending before eager mode starts, and one of them has a unique key. In eager
        mode, a call is enqueued with that same key. The pending job with the key runs, while the
        duplicate call and the other pending job do not.
        """
        await self.note.using(unique_key=1).enqueue("holder")
        await self.note.enqueue("other")
        with eager(self.app):
            await self.note.using(unique_key=1).enqueue("duplicate")
        assert self.seen == ["holder"]

    async def test_enqueue_raises_the_jobs_exception(self):
        """In eager mode, a task raises an exception, and the `enqueue` call that started it raises
        that exception too. The job becomes dead without a retry, and the App's `on_dead` task runs.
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
        """In eager mode, `app.send` enqueues a task by name, with an argument that the task does
        not take. The call raises an error, instead of failing silently.
        """
        with eager(self.app), pytest.raises((CodecError, TypeError)):
            await self.app.send("note", {"other": 1})

    async def test_delayed_jobs_and_schedules_do_not_run_eagerly(self, clock):
        """In eager mode, a job with a `delay` does not run when it is enqueued, and its `result`
        raises `TimeoutError`. It runs when the test helper `drain` advances the clock. A periodic
        task that is due does not run just because another job is enqueued.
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
        """In eager mode, a workflow catches the error of a failing child job and then waits for a
        signal, so `enqueue` returns normally. `ref.signal` resumes the workflow at once. The
        workflow then fails with an uncaught error, which `ref.signal` raises.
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
        """In eager mode, a job runs for longer than its visibility timeout and then raises
        `KeyError`. The job is not started a second time, and `enqueue` raises that `KeyError`.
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
        """In eager mode, three delayed jobs have become due: one will succeed and two will fail.
        `result` for the successful job returns its value, and `result` for one failing job raises
        that job's error. Nobody calls `result` for the other failing job, so its error is raised
        when the `eager` block ends.
        """
        with pytest.raises(Fail), eager(self.app):  # noqa: PT012
            calls = map(self.note.using(delay=5).bind, ["bad", "fail", "a"])
            bad, _, good = await self.app.enqueue_many(calls)
            await clock.advance(10)
            self.seen.append(await good.result())
            with pytest.raises(KeyError):
                await bad.result()
        assert self.seen[-1] == "A"

    async def test_only_the_concurrent_enqueue_whose_job_fails_raises(self):
        """In eager mode, three `enqueue` calls run concurrently, and one of their jobs fails. Only
        the call that enqueued the failing job raises.
        """
        with eager(self.app):
            calls = map(self.note.enqueue, ["a", "bad", "b"])
            results = await asyncio.gather(*calls, return_exceptions=True)
        assert [isinstance(each, KeyError) for each in results] == [False, True, False]

    async def test_commit_of_a_store_transaction_runs_the_job(self, store):
        """In eager mode, a job is enqueued inside `async with store.transaction()`. The job does
        not run inside the block, but has run by the time the block has committed.
        """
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
        """In eager mode, a `def` task is enqueued on a shard, and runs in the caller's thread. That
        task enqueues a second job on the main database and waits for its result. The second job
        runs too.
        """

        @self.app.task
        def forward() -> None:
            self.seen.append(threading.get_ident())
            self.note.using(shard=None).enqueue_sync("main").result_sync(10)

        forward.using(shard="eu").enqueue_sync()
        assert self.seen == [threading.get_ident(), "main"]

    def test_eager_task_can_use_the_tests_per_thread_connections(self):
        """A test has database connections that are tied to its thread: a SQLAlchemy
        `scoped_session`, an in-memory SQLite engine and a connection in a `threading.local`. A
        `def` task that the test enqueues in eager mode can use all three.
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
        """In eager mode, a task normally does not see its caller's `threading.local` values, but
        database connections are shared. A caller stores a dict of connections in a
        `threading.local`, and the task sees that same dict. The same holds for a DB-API cursor and
        a `Mock`.
        """
        read = self.app.task(lambda: self.seen.append(Request.stack.items), name="read")
        with contextlib.closing(sqlite3.connect(":memory:")) as connection:
            for Request.stack.items in {"default": connection}, connection.cursor(), mock.Mock():
                read.enqueue_sync()
                assert self.seen.pop() is Request.stack.items

    @pytest.mark.parametrize("joins", [False, True])
    def test_each_job_gets_fresh_thread_locals(self, joins):
        """A caller changes an attribute of a `threading.local`, and enqueues two jobs in eager mode
        that each modify that attribute. Each job starts with the attribute's initial value. The
        caller's own value is unchanged afterwards.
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
        """In eager mode, a test enqueues a parent job. The parent enqueues a child that fails, and
        then has a second thread enqueue a child that succeeds. The failed child's error is raised
        in the test. The second thread's enqueue raises nothing.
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
        """In eager mode, an `enqueue` is in progress on an event loop. That loop then blocks to
        wait for a second thread, which also calls `enqueue`. The second call returns without a
        deadlock, and both jobs run.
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
        """Two jobs of a `def` task are enqueued together in eager mode, and the first raises
        `KeyboardInterrupt`. The enqueuing call raises that `KeyboardInterrupt`, and the second job
        does not start.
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
        """In eager mode, a job that is enqueued with a SQLAlchemy session as `tx` runs when that
        session commits, and can query the same session. If such a job raises, `session.commit()`
        raises the job's error, and the session is still usable.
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
    def test_commit_of_a_session_or_its_connection_runs_the_job(self, joins, commits):
        """In eager mode, a job is enqueued with `tx` set to a SQLAlchemy session, or to that
        session's connection. The job does not run until a commit. Committing either the session or
        the connection runs it.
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

    def test_job_enqueued_in_before_commit_runs_after_the_commit(self):
        """In eager mode, a listener for a SQLAlchemy session's `before_commit` event enqueues a job
        in that session's transaction. The job runs before `session.commit()` returns, and can query
        the same session.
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
    async def test_savepoint_commit_runs_eager_jobs_and_rollback_discards_them(self, joins):
        """A test keeps an outer transaction open, and a SQLAlchemy session works inside it with
        savepoints. In eager mode, a job that is enqueued in the session runs at `session.commit()`,
        although the outer transaction is still open. After `session.rollback()`, such a job never
        runs.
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
        """In eager mode, synchronous code enqueues a job inside `with store.transaction()`. The job
        does not run inside the block, but has run by the time the block has committed.
        """
        with self.app.store.transaction() as tx:
            self.note.using(tx=tx).enqueue_sync("a")
            assert self.seen == []
        assert self.seen == ["a"]

    def test_result_runs_a_job_whose_commit_was_not_observed(self):
        """In eager mode, a job is enqueued in the transaction of a raw `sqlite3` connection.
        alkstore cannot observe that connection's commit, so the commit does not start the job. A
        later `result_sync` runs the job and returns its result.
        """
        with contextlib.closing(sqlite3.connect(self.path)) as connection, connection:
            connection.execute("BEGIN")
            ref = self.note.using(tx=connection).enqueue_sync("a")
        assert ref.result_sync(10) == "A"


@pytest.mark.parametrize("has_plugin", [True, False])
async def test_eager_jobs_see_context_variables_set_at_import(has_plugin, monkeypatch):
    """A context variable is set when a module is imported, and a test then gives it another value.
    A job that the test enqueues in eager mode sees the value from the import, as it would in a
    worker. A job that the test helper `drain` runs sees the test's value.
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


async def test_eager_enqueue_does_no_work_for_each_unused_task(clock):
    """One job is enqueued in eager mode, first on an App with one task and then on an App with 300
    tasks. On the larger App, the enqueue makes fewer than 300 extra function calls, which shows
    that it does not visit each unused task.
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
    """In a process that uses gevent, a caller stores a value in a `threading.local` and enqueues a
    `def` task in eager mode. The task does not see that value. The caller still sees it afterwards.
    """
    output = subprocess.check_output([sys.executable, "-c", ON_GEVENT], text=True, timeout=120)
    assert output.split() == ["{}", "caller"]


def test_commit_methods_are_restored():
    """An `eager` block patches SQLAlchemy's `commit`, in order to run jobs when their transaction
    commits. With two nested blocks, the patch stays after the inner block ends. The original method
    is restored when the outer block ends.
    """
    before = orm.SessionTransaction.commit
    with eager(App()):
        with eager(App()):
            pass
        assert orm.SessionTransaction.commit is not before
    assert orm.SessionTransaction.commit is before
