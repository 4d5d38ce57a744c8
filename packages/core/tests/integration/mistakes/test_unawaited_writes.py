"""A write that is never awaited keeps its transaction from committing, and fails its job."""

import asyncio
import contextlib
import functools
from unittest import mock

import pytest
from flow_rig import OnMemory, settle
from join_clients import KINDS, connect, done
from sqlalchemy.ext.asyncio import AsyncSession
from task_rig import OnEveryEngine, running
from waiting import until

from alkstore_core import App, DatabaseError, current_job
from alkstore_core.sync import SyncStore
from alkstore_mem.testing import drain
from alkstore_postgres import PostgresStore
from alkstore_sqlite import SqliteStore

pytestmark = pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")

FRAMEWORKS = [kind for kind in KINDS if kind.startswith(("connection", "scoped", "django"))]
refused = functools.partial(
    pytest.raises, DatabaseError, match=r"py:\d+: \w+\(\) was never awaited"
)


def writes(app, tx):
    """Return a function for each kind of call that can write in a transaction handle."""
    task, ref = app.task(name="t")(lambda: None), app.ref("0" * 32)
    call = task.using(tx=tx, unique_key=1).bind()
    return [
        task.using(tx=tx).enqueue,
        call.enqueue,
        lambda: call.send("in"),
        lambda: call.schedule("s", every=1),
        lambda: task.bind().schedule("s", every=1, tx=tx),
        lambda: app.enqueue_many([task.bind(), call]),
        lambda: app.enqueue_many(iter(()), tx=tx),
        lambda: app.send("t", tx=tx),
        lambda: app.unschedule("s", tx=tx),
        *(functools.partial(each.cancel, tx=tx) for each in (ref, ref.chain)),
        *(functools.partial(each, "a", tx=tx) for each in (ref.signal, ref.send, ref.chain.send)),
        *(
            functools.partial(getattr(tx, f"{name}_tx"), "a", [])
            for name in ("enqueue", "enqueue_many", "outbox_enqueue", "publish", "publish_many")
        ),
        lambda: tx.publish_with_key_tx("a", "b", 1),
        lambda: tx.notify_tx("a"),
        lambda: tx.save_offset_tx("a", "b", 1),
    ]


class TestHandles(OnEveryEngine):
    """The store's own transactions."""

    async def test_each_write_fails_the_commit(self, store):
        """The transaction's other writes are not stored either."""
        for number in range(len(writes(App(store), mock.Mock()))):
            with refused() as caught:
                await _commit_after(store, lambda tx, n=number: writes(App(store), tx)[n]())
            assert caught.value.not_written
        assert not await store.queue("other").jobs()

    async def test_a_write_in_a_variable_fails_it_too(self, store):
        """Its coroutine still exists at the commit, but could never start in this transaction."""
        kept = []
        with refused():
            await _commit_after(store, lambda tx: kept.append(tx.notify_tx("a")))
        kept.pop().close()

    async def test_a_write_in_another_task_commits(self, store):
        """It has been handed over before the commit, and starts first."""
        tasks = []
        await _commit_after(store, lambda tx: tasks.append(asyncio.create_task(tx.notify_tx("a"))))
        await tasks[0]
        assert len(await store.queue("other").jobs()) == 1


async def _commit_after(store, slip):
    async with store.transaction() as tx:
        await tx.enqueue_tx("other", 1)
        slip(tx)


def test_the_async_form_fails_a_blocking_transaction(path):
    """Synchronous code has called `enqueue` instead of `enqueue_sync`."""
    with SyncStore(SqliteStore(path)) as store:
        task = App(store).task(name="t")(lambda: None)
        with refused(), store.transaction() as tx:
            task.using(tx=tx).enqueue()


@pytest.mark.drivers
@pytest.mark.parametrize("kind", FRAMEWORKS)
async def test_frameworks_commit_nothing(kind, request, path, monkeypatch):
    """Only the call's transaction fails, also if it had yet to begin or a variable has the call."""
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
    address = path if "sqlite" in kind else request.getfixturevalue("postgres_url")
    store = SqliteStore(address) if "sqlite" in kind else PostgresStore(address)
    async with store, connect(kind, str(address)) as client:
        task = App(store).task(name="t")(lambda: None)

        async def commit(before=list, after=list):
            async with client.transaction():
                before()
                await done(store.join(client.subject).enqueue_tx("orders", 1))
                after()

        def joined():
            return task.using(tx=store.join(client.subject)).enqueue()

        plain, stored = task.using(tx=client.subject).enqueue, 0
        for when, slip in ("before", plain), ("after", plain), ("after", joined):
            with refused():
                await commit(**{when: slip})
            if hasattr(client.subject, "rollback"):
                await done(client.subject.rollback())
            kept = []
            with refused():
                await commit(**{when: lambda slip=slip, kept=kept: kept.append(slip())})
            if hasattr(client.subject, "rollback"):
                await done(client.subject.rollback())
            await commit(after=kept.clear)  # A late drop.
            with contextlib.suppress(ZeroDivisionError):
                await commit(after=lambda slip=slip: (slip(), None)[1] or 1 / 0)
            await commit()
            assert len(await store.queue("orders").jobs()) == (stored := stored + 2)


async def test_a_savepoint_may_commit_before_a_later_write_starts(sqlite_store, path):
    """Only the outermost commit needs every call to have started, and it still checks."""
    task = App(sqlite_store).task(name="t")(lambda: None)
    async with (
        connect("prepared-aiosqlite", path) as client,
        AsyncSession(client.subject.engine) as session,
    ):
        for call in [task.using(tx=session).enqueue() for _ in range(2)]:
            async with session.begin_nested():
                await call
        await session.commit()
        task.using(tx=session).enqueue()
        await (await session.begin_nested()).commit()
        with refused():
            await session.commit()
    assert len(await sqlite_store.queue("t").jobs()) == 2


async def test_django_keeps_no_trace_of_a_write_that_starts(sqlite_store, path, monkeypatch):
    """A test may count the commit hooks, or have patched `commit`."""
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
    task = App(sqlite_store).task(name="t")(lambda: None)
    async with connect("django-sqlite3", path) as client:
        connection = client.subject.rollback.__self__
        with mock.patch.object(connection, "commit", wraps=connection.commit) as commit:
            async with client.transaction():
                for call in [task.using(tx=connection).enqueue() for _ in range(2)]:
                    await call
                assert not connection.run_on_commit
            assert (connection.commit, commit.call_count) == (commit, 1)


async def test_a_mock_can_be_the_transaction_of_a_direct_call():
    """Unit tests do that."""

    @App().task
    async def credit(tx):
        return await current_job().once(tx)

    assert await credit(mock.AsyncMock())
    assert await credit(mock.AsyncMock(spec=AsyncSession))


async def test_a_bare_driver_is_logged(sqlite_store, path, logged):
    """Its commit has no hook."""
    async with connect("raw-aiosqlite", path) as client, client.transaction():
        App(sqlite_store).send("t", tx=client.subject)
        sqlite_store.join(client.subject).notify_tx("a")
    assert [each.method for each in logged("call.unawaited")] == ["send", "notify_tx"]


class TestJobs(OnMemory):
    """The attempt, step or event that has dropped a write."""

    @pytest.mark.parametrize("kind", ["task", "handler", "consumer", "step", "transaction"])
    @pytest.mark.parametrize("blocks", [False, True])
    async def test_it_is_retried(self, app, store, clock, kind, blocks):
        """Its second try drops nothing, and succeeds."""
        tries = []

        def plain(_):
            tries.append(kind)
            if len(tries) == 1:
                store.queue("other").enqueue(1)

        async def coroutine(_):
            plain(None)

        async def is_retried():
            await clock.advance(1)
            return len(tries) == 2

        function = plain if blocks and kind != "transaction" else coroutine
        if kind == "task":
            await app.task(function).enqueue(1)
        elif kind == "handler":
            app.handler("q")(function)
            await store.queue("q").enqueue(1)
        elif kind == "consumer":
            app.consumer("s", "c")(function)
            await store.stream("s").publish(1)
        else:

            @app.workflow
            async def flow():
                arguments = (function, 1) if kind == "step" else (store.transaction, function)
                await getattr(current_job(), kind)("a", *arguments)

            await flow.enqueue()
        if kind == "consumer":
            async with running(app):
                await until(is_retried)
        await settle(app)
        assert len(tries) == 2

    async def test_a_middleware_may_call_the_task_again(self, store):
        """Only the call that has dropped the write fails."""
        slips = [store.queue("other").enqueue]

        async def twice(_, call_next):
            with pytest.raises(RuntimeError, match="never awaited"):
                await call_next()
            await call_next()

        app = App(store, middlewares=[twice])

        @app.task
        async def forgetful():
            while slips:
                slips.pop()(1)

        await forgetful.enqueue()
        assert not await settle(app)

    async def test_a_cancelled_write_is_no_mistake(self, app):
        """The job has chosen to do without it, before it could start."""
        other = app.task(name="other")(lambda: None)

        @app.task
        async def impatient():
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(other.enqueue(), 0)

        await impatient.enqueue()
        assert len(await drain(app)) == 1

    async def test_an_unawaited_answer_is_no_condition(self, app):
        """Other calls may be tested for truth, as frameworks do with a callback's result."""
        ref = app.ref("x")
        for call in ref.cancel(), ref.signal("a"), app.unschedule("a"):
            with pytest.raises(TypeError, match="_sync"):
                bool(call)
            await call
        call = app.send("t")
        assert call
        await call
