"""Every `*_tx` call on every driver of both engines: raw, under SQLAlchemy and under Django."""

import asyncio
import contextlib
import secrets
import sqlite3
from datetime import timedelta

import django.db
import pytest
import pytest_asyncio
from join_clients import KINDS, connect, customize, done
from sqlalchemy import exc

from alkstore_core import DatabaseError, EnqueueOpts, InvalidArgument, Job
from alkstore_core.sql import JoinedSyncTx
from alkstore_mem.testing import assert_enqueued, assert_published, drain
from alkstore_postgres import PostgresStore
from alkstore_sqlite import SqliteOpts, SqliteStore

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="module")]

TEXT = "100% 'ü' \\ %(x)s $1 ? \U0001f375"
NOTHING = (0, 0, 0, 0, 0)
EVERYTHING = (1, 4, 1, 4, 1)


class AbortError(Exception):
    """Rolls a block back."""


def kinds(*words):
    """Parametrize over the kinds whose name contains one of the words, or over all."""
    chosen = [kind for kind in KINDS if not words or any(word in kind for word in words)]
    return pytest.mark.parametrize("kind", chosen)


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
async def test_commit_shows_everything_and_wakes(app):
    """On each driver, a joined transaction's jobs and notifications cannot be seen from outside
    before it commits. After the commit, all its writes are visible, and channel and queue receivers
    wake.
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
async def test_rollback_and_savepoints(app):
    """On each driver, joined writes are undone by a rollback of their savepoint or of the outer
    transaction, and the rest commit.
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


@kinds()
async def test_autocommit_calls_are_atomic(app):
    """On a joined autocommit connection, each call commits at once, and a call that fails after its
    first write stores nothing.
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
async def test_row_factories_and_codecs(app, monkeypatch):
    """Joined calls work on a connection with the application's own row factories and codecs, and
    leave those in place.
    """
    async with app.connect() as client, client.transaction():
        check_still_customized = await customize(await client.driver(), monkeypatch)
        await app.use_every_call(client)
        await check_still_customized()
    assert EVERYTHING == await app.committed()


@kinds()
async def test_helpers_in_a_rolled_back_transaction(app):
    """`assert_enqueued`, `assert_published` and `drain` see a joined transaction's uncommitted
    work, and commit none of it.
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


@kinds("raw", "django")
async def test_other_databases_are_rejected(app, stores, server_url, tmp_path):
    """A call on a joined connection to another database or another engine
    raises InvalidArgument.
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
    """When a joined connection is lost, the DatabaseError is caused by SQLAlchemy's or Django's own
    exception, and the framework can reconnect and commit.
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


@kinds("raw-aiosqlite", "raw-asyncpg", "raw-psycopg_async")
async def test_tasks_share_an_autocommit_connection(app):
    """Six asyncio tasks enqueue at once on one joined autocommit connection, and the first task is
    cancelled. The other five jobs are committed, and the cancelled task's job is not.
    """
    async with app.connect(autocommit=True) as client:
        calls = [app.store.join(client.subject).enqueue_tx(app.name, n) for n in range(6)]
        first, *others = map(asyncio.ensure_future, calls)
        await asyncio.sleep(0)
        first.cancel()
        ids = await asyncio.gather(*others)
        assert ids == [job.id for job in await app.store.queue(app.name).jobs()]


@kinds("connection-a", "connection-psycopg_async")
async def test_sync_code_inside_run_sync(app):
    """Inside SQLAlchemy's `run_sync`, joining the synchronous connection of an async driver
    enqueues a job without `await`.
    """
    async with app.connect() as client, client.transaction():
        job_id = await client.subject.run_sync(lambda c: app.store.join(c).enqueue_tx(app.name, 1))
    assert [job_id] == [job.id for job in await app.store.queue(app.name).jobs()]


@kinds("raw-psycopg2")
async def test_psycopg2_block_in_autocommit_mode(app):
    """On an autocommit psycopg2 connection, joined writes inside `with connection:` are rolled back
    when the block raises.
    """
    async with app.connect(autocommit=True) as client:
        app.store.join(client.subject).notify_tx(app.name)
        with contextlib.suppress(AbortError), client.subject:
            await app.use_every_call(client)
            raise AbortError
    assert NOTHING == await app.committed()


@kinds("raw-asyncpg")
async def test_an_asyncpg_codec_that_changes_values_is_rejected(app):
    """If the application has installed an asyncpg codec that alters text, a joined enqueue raises
    InvalidArgument and suggests `reset_type_codec`.
    """
    async with app.connect() as client:
        await client.subject.set_type_codec(
            "text", schema="pg_catalog", encoder=str.swapcase, decoder=str.swapcase
        )
        with pytest.raises(InvalidArgument, match="reset_type_codec"):
            await app.store.join(client.subject).enqueue_tx(app.name, 1)


@kinds("raw-sqlite3", "connection-sqlite3", "django-sqlite3", "pool")
async def test_joining_again_runs_no_extra_statement(app):
    """After the first join of a connection, ten more joins with one enqueue each send exactly ten
    statements.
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
    """On a SQLite engine without `prepare_engine`, a savepoint can begin before the driver has sent
    BEGIN, and releasing it would commit. A joined enqueue inside such a savepoint raises. Inside a
    savepoint after BEGIN, joined calls work.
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
    """In a joined SQLite transaction, `get_job_tx` and `read_since_tx` leave the write lock free,
    but `read_from_consumer_tx` takes it.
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
    """After SQLite has rolled back the application's transaction by itself, a joined enqueue raises
    and nothing is committed.
    """
    async with app.connect() as client, client.transaction():
        await app.use_every_call(client)
        with pytest.raises((exc.IntegrityError, django.db.IntegrityError)):
            await client.execute(f"INSERT OR ROLLBACK INTO orders VALUES ('{app.name}')")
        with pytest.raises(DatabaseError, match="rolled"):
            await done(app.store.join(client.subject).enqueue_tx(app.name, 1))
    assert NOTHING == await app.committed()
