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
        """Declare the tasks."""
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
        """The job and the jobs that it enqueues have run when the call returns."""
        with eager(self.app):
            await self.spread.enqueue(["a", "b"])
            assert self.seen == ["a", "b"]
            await self.app.send("note", {"value": "c"})
            assert self.seen[2:] == ["c"]
            await self.app.enqueue_many(map(self.note.using(group="g").bind, "de"))
            assert self.seen[3:] == ["d", "e"]

    async def test_other_jobs_stay_pending(self):
        """Jobs from before and after the block keep their attempts and their order."""
        await self.app.enqueue_many(map(self.note.bind, "ab"))
        with eager(self.app):
            await self.note.enqueue("eager")
        await self.note.enqueue("c")
        assert self.seen == ["eager"]
        handled = await drain(self.app)
        assert [(each.result, each.job.attempts) for each in handled] == [(c, 1) for c in "ABC"]

    async def test_duplicate_of_an_older_job(self):
        """The holder of the key runs, but not the jobs that were enqueued after it."""
        await self.note.using(unique_key=1).enqueue("holder")
        await self.note.enqueue("other")
        with eager(self.app):
            await self.note.using(unique_key=1).enqueue("duplicate")
        assert self.seen == ["holder"]

    async def test_exception(self):
        """The caller gets the exception, and no retry is left to hold a key or fail later."""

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

    async def test_wrong_arguments(self):
        """Arguments that are checked only when the job runs do not fail silently."""
        with eager(self.app), pytest.raises((CodecError, TypeError)):
            await self.app.send("note", {"other": 1})

    async def test_time(self, clock):
        """A delayed job waits for `drain`, and an enqueue fires no schedule."""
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

    async def test_workflow(self):
        """A workflow catches the errors of its steps and children, and a signal continues it."""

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

    async def test_slow_job(self, clock):
        """A job outlasts its visibility timeout, and costs an older job no attempt."""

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

    async def test_wait_of_the_test(self, clock):
        """A wait raises only its own job's error, and the end of the block raises the others."""
        with pytest.raises(Fail), eager(self.app):  # noqa: PT012
            calls = map(self.note.using(delay=5).bind, ["bad", "fail", "a"])
            bad, _, good = await self.app.enqueue_many(calls)
            await clock.advance(10)
            self.seen.append(await good.result())
            with pytest.raises(KeyError):
                await bad.result()
        assert self.seen[-1] == "A"

    async def test_concurrent_callers(self):
        """Each caller gets the exception of its own job."""
        with eager(self.app):
            calls = map(self.note.enqueue, ["a", "bad", "b"])
            results = await asyncio.gather(*calls, return_exceptions=True)
        assert [isinstance(each, KeyError) for each in results] == [False, True, False]

    async def test_own_transaction(self, store):
        """The commit of `store.transaction()` runs the job."""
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

    def test_shards_and_threads(self):
        """A plain function runs in the caller's thread, and its job on another shard runs too."""

        @self.app.task
        def forward() -> None:
            self.seen.append(threading.get_ident())
            self.note.using(shard=None).enqueue_sync("main").result_sync(10)

        forward.using(shard="eu").enqueue_sync()
        assert self.seen == [threading.get_ident(), "main"]

    def test_connections_of_the_tests_thread(self):
        """A plain task can use the connections that work in only one thread."""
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

    def test_wrapped_connections(self):
        """As in 0.4, a task can use a connection however a thread local holds it."""
        read = self.app.task(lambda: self.seen.append(Request.stack.items), name="read")
        with contextlib.closing(sqlite3.connect(":memory:")) as connection:
            for Request.stack.items in {"default": connection}, connection.cursor(), mock.Mock():
                read.enqueue_sync()
                assert self.seen.pop() is Request.stack.items

    @pytest.mark.parametrize("joins", [False, True])
    def test_thread_locals(self, joins):
        """Each job starts with a new thread's values, also on the test's connection."""
        pop = self.app.task(lambda: self.seen.append(Request.stack.items.pop()), name="pop")
        Request.stack.items = ["caller"]
        with contextlib.closing(sqlite3.connect(self.path)) as connection:
            connection.execute("BEGIN")
            with self.app.use_store(self.app.store.join(connection) if joins else self.app.store):
                self.app.enqueue_many_sync([pop.bind(), pop.bind()])
        assert (self.seen, Request.stack.items) == (["initial"] * 2, ["caller"])

    @pytest.mark.parametrize("call", ["sync", "session", "transaction", "async", "async session"])
    def test_job_that_another_thread_runs(self, call):
        """Its error goes to the thread that enqueued it. A job may wait for that other thread."""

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

    async def test_claim_on_a_blocked_loop(self, monkeypatch):
        """A request through `TestClient` returns, although it blocks the loop of another call."""
        monkeypatch.setattr("alkstore_mem.testing._eager.POLL_S", 0)
        background = asyncio.create_task(self.note.enqueue("a"))
        while not self.app._modes[-1]._scope.busy:  # noqa: ASYNC110
            await asyncio.sleep(0)
        with ThreadPoolExecutor(1) as thread:
            thread.submit(asyncio.run, asyncio.wait_for(self.note.enqueue("b"), 20)).result()
        await background
        assert sorted(self.seen) == ["a", "b"]

    def test_ctrl_c(self):
        """Ctrl+C in a plain task stops the test run, instead of failing one test."""

        @self.app.task
        def interrupted() -> None:
            self.seen.append("started")
            raise KeyboardInterrupt

        with pytest.raises(KeyboardInterrupt):
            self.app.enqueue_many_sync([interrupted.bind(), interrupted.bind()])
        assert self.seen == ["started"]

    async def test_inside_an_event_loop(self):
        """A blocking enqueue does not wait for the event loop that it blocks."""
        await self.note.enqueue("a")
        self.spread.enqueue_sync(["b"])
        assert self.seen == ["a", "b"]

    def test_session(self):
        """A task can use the session that enqueued it, and an exception leaves that usable."""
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
        """A job that has joined either one runs when either one commits."""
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
        """A job from a session's event runs once the session is usable again."""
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
        """The session's commit counts, although the transaction around it never commits."""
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

    def test_own_transaction(self):
        """The commit of a synchronous handle runs the job."""
        with self.app.store.transaction() as tx:
            self.note.using(tx=tx).enqueue_sync("a")
            assert self.seen == []
        assert self.seen == ["a"]

    def test_result_after_a_drivers_commit(self):
        """Waiting for the result runs a job whose commit could not be observed."""
        with contextlib.closing(sqlite3.connect(self.path)) as connection, connection:
            connection.execute("BEGIN")
            ref = self.note.using(tx=connection).enqueue_sync("a")
        assert ref.result_sync(10) == "A"


@pytest.mark.parametrize("has_plugin", [True, False])
async def test_variables_that_imports_have_set(has_plugin, monkeypatch):
    """Eager jobs see them under any test runner. The jobs of `drain` see the test's values."""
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
    """Further tasks add no function calls to an enqueue."""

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
def test_gevent():
    """The caller's greenlet runs a plain task, without its own locals."""
    pytest.importorskip("gevent")
    output = subprocess.check_output([sys.executable, "-c", ON_GEVENT], text=True, timeout=120)
    assert output.split() == ["{}", "caller"]


def test_commit_methods_are_restored():
    """SQLAlchemy is patched only until the last eager block ends."""
    before = orm.SessionTransaction.commit
    with eager(App()):
        with eager(App()):
            pass
        assert orm.SessionTransaction.commit is not before
    assert orm.SessionTransaction.commit is before
