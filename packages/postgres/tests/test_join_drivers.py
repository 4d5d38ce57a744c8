"""Every `*_tx` call on every driver of both engines: raw, under SQLAlchemy and under Django."""

import asyncio
import contextlib
import functools
import secrets
import sqlite3
from datetime import timedelta

import django.db
import pytest
import pytest_asyncio
from join_clients import KINDS, _django, connect, customize, done, entered
from sqlalchemy import exc

from alkstore_core import DatabaseError, EnqueueOpts, InvalidArgument, Job
from alkstore_core._store.joined import JoinedStore
from alkstore_core.sql import JoinedSyncTx
from alkstore_mem.testing import assert_enqueued, assert_published, drain
from alkstore_postgres import PostgresStore
from alkstore_sqlite import SqliteOpts, SqliteStore

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.oldest]

TEXT = "100% 'ü' \\ %(x)s $1 ? \U0001f375"
NOTHING = (0, 0, 0, 0, 0)
EVERYTHING = (1, 4, 1, 4, 1)


class AbortError(Exception):
    """Rolls a block back."""


def kinds(*words):
    """Parametrize over the kinds whose name contains one of the words, or over all.

    The cases on Postgres are slow.
    """
    chosen = [kind for kind in KINDS if not words or any(word in kind for word in words)]
    cases = [k if "sqlite" in k else pytest.param(k, marks=pytest.mark.slow) for k in chosen]
    return pytest.mark.parametrize("kind", cases)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def stores(databases, tmp_path_factory):
    """A store and its address for each engine."""
    path = str(tmp_path_factory.mktemp("join") / "app.db")
    with databases.empty() as url:
        sqlite = SqliteStore(path, opts=SqliteOpts(synchronous="NORMAL"))
        async with PostgresStore(url) as postgres, sqlite:
            for store in (postgres, sqlite):
                async with store.transaction() as tx:
                    await tx.connection.exec_driver_sql("CREATE TABLE orders (name text UNIQUE)")
            yield {"postgres": (postgres, url), "sqlite": (sqlite, path)}


class Application:
    """A store, a way to connect, and a name that no other test uses."""

    def __init__(self, kind, store, address):
        self.kind, self.store, self.address = kind, store, address
        self.name = f"n{secrets.token_hex(6)}"

    def connect(self, **options):
        """Connect as the application would."""
        return connect(self.kind, self.address, **options)

    async def use_every_call(self, client, suffix=""):
        """Make each write, check it with each read, and insert a row."""
        name, tx = self.name + suffix, self.store.join(client.subject)
        opts = EnqueueOpts(priority=-(2**63), delay=2**62, headers={"h": TEXT})
        job_id = await done(tx.enqueue_tx(name, TEXT, opts))
        ids = await done(tx.enqueue_many_tx(name, [TEXT, None]))
        ids.append(await done(tx.enqueue_tx(name, 3)))
        await done(tx.outbox_enqueue_tx(name, TEXT))
        first = await done(tx.publish_tx(name, TEXT, {"h": TEXT}))
        second = await done(tx.publish_with_key_tx(name, TEXT, 2))
        rest = await done(tx.publish_many_tx(name, [TEXT, 4]))
        await done(tx.save_offset_tx(name, "reader", second))
        await done(tx.notify_tx(name))

        tx = self.store.join(client.subject)
        job = await done(tx.get_job_tx(self.store.queue(name), job_id))
        assert (job_id, name, TEXT) == (job.id, job.queue, job.payload_as(str))
        assert (-(2**63), {"h": TEXT}) == (job.priority, job.headers)
        assert [job_id + 1, job_id + 2, job_id + 3] == ids
        assert second == await done(tx.get_offset_tx(name, "reader"))
        events = await done(tx.read_since_tx(name, 0, 9))
        assert [first, second, *rest] == [event.offset for event in events]
        assert [None, TEXT, None, None] == [event.key for event in events]
        assert [job.payload, b"2", job.payload, b"4"] == [event.payload for event in events]
        assert events[2:] == await done(tx.read_from_consumer_tx(name, "reader", 9))
        await client.execute(f"INSERT INTO orders VALUES ('{name}')")

    async def committed(self, suffix=""):
        """Count committed rows, jobs, messages, events and saved offsets."""
        name, store = self.name + suffix, self.store
        async with store.transaction() as tx:
            rows = await tx.connection.exec_driver_sql("SELECT name FROM orders")
        return (
            rows.scalars().all().count(name),
            len(await store.queue(name).jobs()),
            len(await store.outbox(name).backing.jobs()),
            len(await store.stream(name).read_since(0, 9)),
            int(await store.stream(name).get_offset("reader") > 0),
        )


@pytest.fixture
def app(kind, stores, monkeypatch):
    """The application under test. Blocking drivers are called from the test's event loop."""
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
    return Application(kind, *stores["sqlite" if "sqlite" in kind else "postgres"])


@kinds()
async def test_writes_become_visible_and_wake_receivers_on_commit(app):
    """The application enqueues and notifies inside its own transaction, through `store.join`. Until
    it commits, other connections see no job and get no notification. After the commit every write
    is visible, and receivers waiting on the channel and the queue wake.
    """
    queue = app.store.queue(app.name)
    async with (
        app.connect() as client,
        app.store.listen(app.name) as channel,
        queue.wakes() as wakes,
    ):
        woken = [asyncio.ensure_future(receiver.recv()) for receiver in (channel, wakes)]
        async with client.transaction():
            assert app.store.join(client.subject).in_transaction
            await app.use_every_call(client)
            assert [] == await queue.jobs()
            assert not woken[0].done()
        async with asyncio.timeout(20):
            assert [app.name] * 2 == [wake.channel for wake in await asyncio.gather(*woken)]
    assert EVERYTHING == await app.committed()


@kinds()
async def test_a_rollback_undoes_the_writes_of_its_transaction_or_savepoint(app):
    """The application makes store calls inside its own transactions, through `store.join`. Rolling
    back a transaction undoes all the calls in it. Rolling back a savepoint undoes only the calls
    inside the savepoint, and earlier ones still commit.
    """
    async with app.connect() as client:
        with contextlib.suppress(AbortError):
            async with client.transaction():
                await app.use_every_call(client, "outer")
                async with client.savepoint():
                    await app.use_every_call(client, "released")
                raise AbortError
        async with client.transaction():
            await app.use_every_call(client, "kept")
            with contextlib.suppress(AbortError):
                async with client.savepoint():
                    await app.use_every_call(client, "undone")
                    raise AbortError
    found = [await app.committed(suffix) for suffix in ("outer", "released", "undone", "kept")]
    assert [NOTHING, NOTHING, NOTHING, EVERYTHING] == found


@kinds("raw-sqlite3", "raw-aiosqlite")
async def test_options_and_limits_of_every_call_are_used(app):
    """Each call gets its optional arguments, or a limit below the number of events. They take
    effect on a blocking connection as on an async one.
    """
    name, headers = app.name, {"h": TEXT}
    async with app.connect() as client, client.transaction():
        tx = app.store.join(client.subject)
        await done(tx.enqueue_many_tx(name, [1], EnqueueOpts(priority=2)))
        await done(tx.outbox_enqueue_tx(name, 3, EnqueueOpts(priority=4)))
        await done(tx.publish_tx(name, 5, headers))
        await done(tx.publish_with_key_tx(name, "key", 6, headers))
        for read, start in ((tx.read_since_tx, 0), (tx.read_from_consumer_tx, "reader")):
            assert [b"5"] == [event.payload for event in await done(read(name, start, 1))]
    jobs = [*await app.store.queue(name).jobs(), *await app.store.outbox(name).backing.jobs()]
    assert [(b"1", 2), (b"3", 4)] == [(job.payload, job.priority) for job in jobs]
    events = await app.store.stream(name).read_since(0, 9)
    assert [headers, headers] == [event.headers for event in events]


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["raw-psycopg", "raw-psycopg_async"])
@pytest.mark.parametrize("begins", [True, False])
async def test_a_call_in_a_pipeline_sees_a_pending_begin(app, begins):
    """An autocommit psycopg connection is in pipeline mode. If the application has queued a BEGIN,
    its rollback undoes the calls. If it has not, they commit.
    """
    async with app.connect(autocommit=True) as client, entered(client.subject.pipeline()):
        if begins:
            await client.execute("BEGIN")
        await app.use_every_call(client)
        if begins:
            await client.execute("ROLLBACK")
    assert (NOTHING if begins else EVERYTHING) == await app.committed()


@kinds()
async def test_autocommit_calls_are_atomic(app):
    """`store.join` is given a connection in autocommit mode. Each store call on that connection
    commits at once. A call that fails halfway, after it has already written something, stores
    nothing.
    """
    async with app.connect(autocommit=True) as client:
        tx = app.store.join(client.subject)
        assert not tx.in_transaction
        with contextlib.suppress(AbortError):
            async with (tx._tx if isinstance(tx, JoinedSyncTx) else tx)._use_session() as session:
                await session.save_offset(app.name, "reader", 1)
                assert not tx.in_transaction
                raise AbortError
        assert NOTHING == await app.committed()
        await app.use_every_call(client)
        assert EVERYTHING == await app.committed()


@kinds()
async def test_custom_row_factories_and_codecs_work_and_are_kept(app, monkeypatch):
    """The application has installed its own row factories or type codecs on a connection. Store
    calls made on that connection through `store.join` still work, and the application's
    customizations remain installed.
    """
    async with app.connect() as client, client.transaction():
        check_still_customized = await customize(await client.driver(), monkeypatch)
        await app.use_every_call(client)
        await check_still_customized()
    assert EVERYTHING == await app.committed()


@kinds()
async def test_the_testing_helpers_see_uncommitted_work_and_commit_nothing(app):
    """Jobs and an event are written in an application's open transaction, through `store.join`. The
    test helpers `assert_enqueued`, `assert_published` and `drain` find them when given that
    transaction. After a rollback, nothing is stored.
    """

    def invert(number: int, job: Job):
        return job.attempts / number

    async with app.connect() as client:
        with contextlib.suppress(AbortError):
            async with client.transaction():
                tx = app.store.join(client.subject)
                await done(tx.enqueue_many_tx(app.name, [2, 0], EnqueueOpts(expires=600)))
                await done(tx.publish_tx(app.name, "event"))
                found = assert_enqueued(tx, app.name, 2, expires=timedelta(minutes=10))
                assert isinstance(found, list) == isinstance(tx, JoinedSyncTx)
                assert [b"2"] == [job.payload for job in await done(found)]
                await done(assert_published(tx, app.name, "event", count=1))
                handled = await done(drain(tx, app.name, invert, collect_errors=True, limit=4))
                outcomes = [(one.outcome, one.result) for one in handled]
                assert [("acked", 0.5), ("retried", None)] == outcomes[:2]
                with pytest.raises(AssertionError, match="no job"):
                    await done(assert_enqueued(tx, app.name, 2))
                raise AbortError
    assert NOTHING == await app.committed()


@kinds("django-sqlite3")
async def test_async_code_reaches_djangos_connection_through_its_thread(app, monkeypatch):
    """A view of the store is joined to Django's connection, which an event loop may not use. Async
    calls on the view still take part in the `atomic` block of the thread that owns it.
    """
    monkeypatch.delenv("DJANGO_ALLOW_ASYNC_UNSAFE")

    async def work(view):
        await view.queue(app.name).enqueue(1)
        async with view.transaction() as tx:
            await tx.enqueue_tx(app.name, 2)
        return await view.queue(app.name).jobs()

    def request():
        with _django("sqlite3", app.address) as client, django.db.transaction.atomic():
            view = JoinedStore(app.store.join(client.subject))
            jobs = view.run_loop(functools.partial(work, view))
            django.db.transaction.set_rollback(True)
        return jobs

    assert [b"1", b"2"] == [job.payload for job in await asyncio.to_thread(request)]
    assert NOTHING == await app.committed()


@kinds("raw", "django")
async def test_other_databases_are_rejected(app, stores, server_url, tmp_path):
    """`store.join` is given a connection to a database other than the store's own. An enqueue on
    that connection raises InvalidArgument, whether the store is on SQLite or on Postgres.
    """
    elsewhere = str(tmp_path / "other.db") if "sqlite" in app.kind else server_url
    async with connect(app.kind, elsewhere) as client:
        for store, _ in stores.values():
            with pytest.raises(InvalidArgument):
                await done(store.join(client.subject).enqueue_tx(app.name, 1))


@kinds("raw", "pool")
async def test_a_closed_connection_raises_database_error(app):
    """A call on a joined connection that has been closed raises DatabaseError instead of the
    driver's exception.
    """
    async with app.connect() as client:
        tx = app.store.join(client.subject)
    with pytest.raises(DatabaseError):
        await done(tx.enqueue_tx(app.name, 1))
    with pytest.raises(DatabaseError):
        await done(app.store.join(client.subject).enqueue_tx(app.name, 1))


@kinds("connection-psycopg", "connection-asyncpg", "django-psycopg")
async def test_a_lost_connection_is_reported_to_its_framework(app):
    """The server terminates a SQLAlchemy or Django connection, and the application then enqueues on
    it through `store.join`. The enqueue raises a DatabaseError whose cause is that framework's own
    exception. The framework can then reconnect and commit a new transaction.
    """
    async with app.connect() as client, connect("raw-asyncpg", app.address) as admin:
        raw = await client.driver()
        pid = raw.get_server_pid() if "asyncpg" in app.kind else raw.info.backend_pid
        await admin.execute(f"SELECT pg_terminate_backend({pid}, 10000)")
        with pytest.raises(DatabaseError) as caught:
            await done(app.store.join(client.subject).enqueue_tx(app.name, 1))
        if "django" in app.kind:
            assert isinstance(caught.value.__cause__, django.db.OperationalError)
            client.subject.close_if_unusable_or_obsolete()
        else:
            assert isinstance(caught.value.__cause__, exc.DBAPIError)
            await done(client.subject.rollback())
        async with client.transaction():
            await app.use_every_call(client)
    assert EVERYTHING == await app.committed()


@kinds("django")
async def test_an_enqueue_in_an_atomic_block_marked_for_rollback_raises(app):
    """A Django `atomic` block is marked for rollback. An enqueue in it raises DatabaseError,
    instead of returning the id of a job that will never be committed.
    """
    async with app.connect() as client, client.transaction():
        tx = app.store.join(client.subject)
        tx.enqueue_tx(app.name, 1)
        django.db.transaction.set_rollback(True)
        with pytest.raises(DatabaseError, match="end of the 'atomic' block"):
            tx.enqueue_tx(app.name, 2)
    assert NOTHING == await app.committed()


@kinds("raw-aiosqlite", "raw-asyncpg", "raw-psycopg_async")
async def test_cancelling_one_enqueue_on_a_shared_connection_spares_the_others(app):
    """Six asyncio tasks enqueue at once through `store.join`, all on the same autocommit
    connection, and the first task is cancelled. The other five jobs are committed, and the
    cancelled task's job is not.
    """
    async with app.connect(autocommit=True) as client:
        calls = [app.store.join(client.subject).enqueue_tx(app.name, n) for n in range(6)]
        first, *others = map(asyncio.ensure_future, calls)
        await asyncio.sleep(0)
        first.cancel()
        ids = await asyncio.gather(*others)
        assert ids == [job.id for job in await app.store.queue(app.name).jobs()]


@kinds("connection-a", "connection-psycopg_async")
async def test_an_enqueue_inside_run_sync_needs_no_await(app):
    """SQLAlchemy's `run_sync` gives a plain function a synchronous view of an async connection. The
    function passes that view to `store.join` and enqueues a job without `await`. It gets the job's
    id, and the job is committed.
    """
    async with app.connect() as client, client.transaction():
        job_id = await client.subject.run_sync(lambda c: app.store.join(c).enqueue_tx(app.name, 1))
    assert [job_id] == [job.id for job in await app.store.queue(app.name).jobs()]


@kinds("raw-psycopg2")
async def test_a_failed_psycopg2_with_block_rolls_back_in_autocommit_mode(app):
    """A psycopg2 connection is in autocommit mode. Inside a `with connection:` block, the
    application writes through `store.join` and then raises an exception. None of those writes is
    committed.
    """
    async with app.connect(autocommit=True) as client:
        app.store.join(client.subject).notify_tx(app.name)
        with contextlib.suppress(AbortError), client.subject:
            await app.use_every_call(client)
            raise AbortError
    assert NOTHING == await app.committed()


@kinds("raw-asyncpg")
async def test_an_asyncpg_codec_that_changes_values_is_rejected(app):
    """The application has installed a type codec on its asyncpg connection that alters text values.
    An enqueue on that connection through `store.join` raises InvalidArgument, whose message
    suggests `reset_type_codec`.
    """
    async with app.connect() as client:
        await client.subject.set_type_codec(
            "text", schema="pg_catalog", encoder=str.swapcase, decoder=str.swapcase
        )
        with pytest.raises(InvalidArgument, match="reset_type_codec"):
            await app.store.join(client.subject).enqueue_tx(app.name, 1)


@kinds("raw-sqlite3", "connection-sqlite3", "django-sqlite3", "pool")
async def test_joining_again_runs_no_extra_statement(app):
    """A connection has already been used once with `store.join`. Calling `store.join` on it ten
    more times, with one enqueue each time, sends exactly ten SQL statements. So the repeated `join`
    calls send none of their own.
    """
    statements = []
    async with app.connect() as client, client.transaction():
        await done(app.store.join(client.subject).enqueue_tx(app.name, 0))
        raw = await client.driver()
        trace = raw.set_trace_callback if "sqlite" in app.kind else raw.add_query_logger
        trace(lambda statement: statements.append(statement))  # noqa: PLW0108 - must be hashable
        for n in range(10):
            await done(app.store.join(client.subject).enqueue_tx(app.name, n))
        await asyncio.sleep(0)
        assert 10 == len(statements)


UNPREPARED = ("connection-sqlite3", "connection-aiosqlite", "scoped-sqlite3", "scoped-aiosqlite")


@kinds(*UNPREPARED)
async def test_a_savepoint_before_begin_is_rejected(app):
    """With SQLAlchemy's default SQLite settings, an application opens a savepoint before the driver
    has sent BEGIN. An enqueue through `store.join` inside that savepoint raises DatabaseError,
    because releasing the savepoint would commit the job too early.
    """
    async with app.connect() as client, client.transaction():
        async with client.savepoint(), client.savepoint():
            with pytest.raises(DatabaseError, match="before the driver's BEGIN"):
                await done(app.store.join(client.subject).enqueue_tx(app.name, 1))
        await client.execute("DELETE FROM orders WHERE 0")
        async with client.savepoint():
            await app.use_every_call(client)
    assert EVERYTHING == await app.committed()


@kinds(*UNPREPARED, "raw-sqlite3", "raw-aiosqlite")
async def test_only_consumer_reads_take_the_write_lock(app):
    """The application reads through `store.join` in its own SQLite transaction. After `get_job_tx`
    and `read_since_tx`, another connection can still take SQLite's write lock. After
    `read_from_consumer_tx` it cannot, because that call takes the write lock.
    """
    with contextlib.closing(sqlite3.connect(app.address, timeout=10)) as other:
        async with app.connect() as client, client.transaction():
            tx = app.store.join(client.subject)
            await done(tx.get_job_tx(app.name, 1))
            await done(tx.read_since_tx(app.name, 0, 1))
            other.executescript("BEGIN IMMEDIATE; ROLLBACK; PRAGMA busy_timeout=0")
            await done(tx.read_from_consumer_tx(app.name, "reader", 1))
            with pytest.raises(sqlite3.OperationalError, match="locked"):
                other.execute("BEGIN IMMEDIATE")


@kinds(*UNPREPARED, "django-sqlite3")
async def test_no_write_after_sqlite_rolled_back(app):
    """An `INSERT OR ROLLBACK` fails, so SQLite rolls back the application's transaction while the
    application still considers it open. A later enqueue in that transaction through `store.join`
    raises DatabaseError, and nothing is committed.
    """
    async with app.connect() as client, client.transaction():
        await app.use_every_call(client)
        with pytest.raises((exc.IntegrityError, django.db.IntegrityError)):
            await client.execute(f"INSERT OR ROLLBACK INTO orders VALUES ('{app.name}')")
        with pytest.raises(DatabaseError, match="rolled"):
            await done(app.store.join(client.subject).enqueue_tx(app.name, 1))
    assert NOTHING == await app.committed()
