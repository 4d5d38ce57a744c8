"""`once` and unique keys on every driver, at every isolation level and in every autocommit mode."""

import asyncio
import contextlib
import secrets
import sqlite3
import sys
from types import SimpleNamespace

import aiosqlite
import pytest
import pytest_asyncio
from join_clients import DRIVERS, KINDS, Raw, connect, done, entered
from server import sqlalchemy_url
from sqlalchemy import create_engine, event, orm
from sqlalchemy.ext import asyncio as sa_async
from task_rig import running

from alkstore_core import DatabaseError, InvalidArgument, ManualClock
from alkstore_core._store.records import Records
from alkstore_core.worker import App, current_job
from alkstore_postgres import PostgresStore
from alkstore_postgres._engine import PostgresEngine
from alkstore_sqlite import SqliteOpts, SqliteStore

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="module"), pytest.mark.drivers]

LEVELS = ["READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"]
UNTIL = ["finished", "started"]
PSYCOPG = [kind for kind in KINDS if kind.endswith(("psycopg", "psycopg_async"))]
POSTGRES = [kind for kind in KINDS if "sqlite" not in kind]


class AbortError(Exception):
    """Rolls a block back."""


@contextlib.asynccontextmanager
async def site(store, address):
    """Provide a store with a job's `current_job()`, and a task that no worker runs."""
    app, jobs = App(store, grace=0), asyncio.Queue()

    @app.task
    async def hold():
        jobs.put_nowait(current_job())
        await asyncio.Event().wait()

    async def reindex(): ...

    async with store:
        # The job outlives its worker: it stays in the store, and no worker runs it again.
        async with running(app):
            await hold.enqueue()
            job = await jobs.get()
        task = App(store).task(name="reindex")(reindex)
        yield SimpleNamespace(store=store, address=address, job=job, task=task)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def sites(databases, tmp_path_factory):
    """The result of `site` for Postgres and for SQLite."""
    path, clock = str(tmp_path_factory.mktemp("keys") / "app.db"), ManualClock()
    sqlite = SqliteStore(path, opts=SqliteOpts(synchronous="NORMAL"), clock=clock)
    with databases.empty() as url:
        async with site(PostgresStore(url, clock=clock), url) as a, site(sqlite, path) as b:
            yield {"postgres": a, "sqlite": b}


@pytest.fixture(autouse=True)
def _django_in_the_loop(monkeypatch):
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")


class Caller:
    """Calls `once` and enqueues, with names that no other test uses."""

    def __init__(self, sites, kind):
        self.site = sites["sqlite" if "sqlite" in kind else "postgres"]
        self.kind, self.name = kind, secrets.token_hex(6)

    def connect(self, **options):
        """Connect as the application would."""
        return connect(self.kind, self.site.address, **options)

    def blocks(self, tx):
        """Return whether a transaction takes the `_sync` methods."""
        return hasattr(self.site.store.join(tx), "call")

    async def once(self, tx):
        """Call `once` or `once_sync`."""
        job = self.site.job
        job._context.once_names.clear()  # As in another attempt.
        return await done((job.once_sync if self.blocks(tx) else job.once)(tx, self.name))

    async def enqueue(self, tx, until):
        """Enqueue with a unique key."""
        task = self.site.task.using(tx=tx, unique_key=self.name + until, unique_until=until)
        return await done(task.enqueue_sync() if self.blocks(tx) else task.enqueue())

    async def are_new(self, tx):
        """Return whether `once` and each kind of unique key do something."""
        return [await self.once(tx), *[not (await self.enqueue(tx, u)).duplicate for u in UNTIL]]

    async def check(self, client, transaction):
        """Check that a rollback takes nothing, and that only the first commit does."""
        with contextlib.suppress(AbortError):
            async with transaction():
                assert await self.are_new(client.subject) == [True] * 3
                raise AbortError
        async with transaction():
            assert await self.are_new(client.subject) == [True] * 3
            assert await self.are_new(client.subject) == [False] * 3
        async with transaction():
            assert await self.are_new(client.subject) == [False] * 3

    async def check_autocommit(self, tx):
        """Check that `once` raises and takes nothing, and that a key makes one committed job."""
        for _ in range(2):
            with pytest.raises(InvalidArgument, match="autocommit"):
                await self.once(tx)
        for until in UNTIL:
            first, second = await self.enqueue(tx, until), await self.enqueue(tx, until)
            assert (first.duplicate, second.duplicate, second.id) == (False, True, first.id)
            assert (await first.status()).state == "pending"
        async with self.site.store.transaction() as own:
            assert await self.site.job.once(own, self.name)


@pytest.mark.parametrize("kind", KINDS)
async def test_rollback_undoes_once_and_frees_a_unique_key(sites, kind):
    """`job.once` returns true only the first time that a job calls it. A transaction calls `once`,
    enqueues with a unique key and rolls back. In a second transaction, `once` returns true again
    and the enqueue creates a job. After that commits, `once` returns false and the enqueue is a
    duplicate. The cases vary the driver.
    """
    async with Caller(sites, kind).connect() as client:
        for level in LEVELS if kind in POSTGRES else [None]:

            @contextlib.asynccontextmanager
            async def transaction(level=level):
                async with client.transaction():
                    if level:
                        await client.execute(f"SET TRANSACTION ISOLATION LEVEL {level}")
                    yield

            await Caller(sites, kind).check(client, transaction)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.repeat_on("scoped")
async def test_batch_reports_only_held_keys_as_duplicates(sites, kind):
    """In an application's transaction, `enqueue_many` is given six unique keys. Two belong to
    pending jobs, two to cancelled jobs, and two are unused. With each driver and isolation level,
    only the calls with the keys of pending jobs are reported as duplicates.
    """
    caller = Caller(sites, kind)
    task, app = caller.site.task, caller.site.task._app
    async with caller.connect() as client:
        for level in LEVELS[1:] if kind in POSTGRES else [None]:
            calls = [
                task.using(unique_key=f"{caller.name}{level}{n}", unique_until=until).bind()
                for n, until in enumerate(UNTIL * 3)
            ]
            for ref in (await app.enqueue_many(calls[:4]))[2:]:
                await ref.cancel()
            async with client.transaction():
                if level:
                    await client.execute(f"SET TRANSACTION ISOLATION LEVEL {level}")
                many = app.enqueue_many_sync if caller.blocks(client.subject) else app.enqueue_many
                refs = await done(many(calls, tx=client.subject))
            assert [ref.duplicate for ref in refs] == [True] * 2 + [False] * 4
            assert [ref.id for ref in await app.enqueue_many(calls)] == [ref.id for ref in refs]


@pytest.mark.parametrize("kind", KINDS)
async def test_batches_and_schedules_commit_with_the_caller(sites, kind):
    """`enqueue_many`, `schedule` and `unschedule` are called with `tx=` in an application's
    transaction. If the transaction rolls back, no job or schedule is stored. If it commits, all
    their changes are stored. The cases vary the database driver.
    """
    caller = Caller(sites, kind)
    task, name = caller.site.task, caller.name
    app = task._app
    keyed = task.using(unique_key=name, headers={"a": 'é"\\'}).bind()

    async def write(tx):
        suffix = "_sync" if caller.blocks(tx) else ""
        enqueue_many = getattr(app, f"enqueue_many{suffix}")
        refs = await done(enqueue_many([keyed, task.using(delay=9).bind(), keyed], tx=tx))
        refs += await done(enqueue_many([task.bind(), task.bind()], tx=tx))
        for each in (name, f"{name} deleted"):
            await done(getattr(keyed, f"schedule{suffix}")(each, every=10**9, tx=tx))
        assert await done(getattr(app, f"unschedule{suffix}")(f"{name} deleted", tx=tx))
        assert [ref.duplicate for ref in refs] == [False, False, True, False, False]
        return refs

    async with caller.connect() as client:
        with contextlib.suppress(AbortError):
            async with client.transaction():
                lost = await write(client.subject)
                raise AbortError
        assert await app.schedules(prefix=name) == []
        async with client.transaction():
            kept = await write(client.subject)
    states = [(await ref.status()).state for ref in (*lost, *kept)]
    assert states == ["unknown"] * 5 + ["pending"] * 5
    assert [each.name for each in await app.schedules(prefix=name)] == [name]


@pytest.mark.parametrize("kind", PSYCOPG)
async def test_once_and_unique_keys_work_in_a_psycopg_pipeline(sites, kind):
    """In psycopg's pipeline mode, a statement's row count is not available right away. A repeated
    enqueue with a unique key is still recognized as a duplicate. `job.once`, which guards writes
    against being repeated, still returns true only the first time.
    """
    caller = Caller(sites, kind)
    async with caller.connect() as client:

        @contextlib.asynccontextmanager
        async def transaction():
            async with client.transaction(), entered((await client.driver()).pipeline()):
                yield

        await caller.check(client, transaction)


@pytest.mark.parametrize("kind", ["raw-psycopg", "raw-psycopg_async"])
async def test_autocommit_pipeline_is_a_transaction_only_after_begin(sites, kind):
    """`job.once` guards a job's writes against being repeated, and needs a transaction. A psycopg
    connection in autocommit mode is in a pipeline with a queued statement. That is not a
    transaction, so `once` raises. After an explicit BEGIN in the pipeline, `once` returns true.
    """
    caller = Caller(sites, kind)
    async with caller.connect(autocommit=True) as client, entered(client.subject.pipeline()):
        await caller.enqueue(client.subject, "started")
        await client.execute("SELECT 1")
        await Caller(sites, kind).check_autocommit(client.subject)

        caller = Caller(sites, kind)
        for _ in range(2):
            await client.execute("BEGIN")
            await done((await done(client.subject.execute("SELECT 1"))).fetchall())
            assert await caller.are_new(client.subject) == [True] * 3
            await client.execute("ROLLBACK")


@pytest.mark.parametrize("kind", [kind for kind in KINDS if "prepared" not in kind])
async def test_autocommit_mode_rejects_once_but_allows_unique_keys(sites, kind):
    """`job.once` guards a job's writes against being repeated, and needs a transaction. On a
    connection in autocommit mode, it raises `InvalidArgument`. Unique keys do work on such a
    connection: two enqueues with the same key create one job.
    """
    caller = Caller(sites, kind)
    async with caller.connect(autocommit=True) as client:
        await caller.check_autocommit(client.subject)


@pytest.mark.parametrize("layer", [pytest.param("connection", marks=pytest.mark.repeat), "session"])
@pytest.mark.parametrize("way", ["engine option", "engine copy", "connection option", "driver"])
@pytest.mark.parametrize("driver", DRIVERS)
async def test_once_raises_however_sqlalchemy_entered_autocommit_mode(sites, driver, way, layer):
    """`job.once` guards a job's writes against being repeated, and needs a transaction. It raises
    on a SQLAlchemy connection or session in autocommit mode. It does so whether that mode was set
    on the engine, on the connection or directly on the driver.
    """
    caller, options = Caller(sites, driver), {"isolation_level": "AUTOCOMMIT"}
    is_async = driver in {"aiosqlite", "asyncpg", "psycopg_async"}
    if "sqlite" in driver:
        url = f"sqlite+{'aiosqlite' if is_async else 'pysqlite'}:///{caller.site.address}"
        setting = ("isolation_level", None)
    else:
        url, setting = sqlalchemy_url(caller.site.address, driver), ("autocommit", True)
    create = sa_async.create_async_engine if is_async else create_engine
    engine = create(url, execution_options=options if way == "engine option" else {})
    if way == "engine copy":
        engine = engine.execution_options(**options)
    elif way == "driver":
        pool = getattr(engine, "sync_engine", engine).pool
        event.listen(pool, "connect", lambda dbapi, _: setattr(dbapi, *setting))
    if layer == "session":
        tx = (sa_async.AsyncSession if is_async else orm.Session)(engine)
        if way == "connection option":
            await done(tx.connection(execution_options=options))
    else:
        tx = await done(engine.connect())
        if way == "connection option":
            await done(tx.execution_options(**options))
    try:
        if way == "driver" and "sqlite" in driver:
            # SQLAlchemy believes that it is in a transaction, so nothing is written.
            for call in (caller.once(tx), *(caller.enqueue(tx, until) for until in UNTIL)):
                with pytest.raises(DatabaseError, match="transaction"):
                    await call
        else:
            await caller.check_autocommit(tx)
    finally:
        await done(tx.close())
        await done(engine.dispose())


async def test_once_raises_if_the_driver_autocommits_behind_djangos_back(sites):
    """`job.once` guards a job's writes against being repeated, and needs a transaction. Autocommit
    is turned on directly on the driver's connection, while Django believes that it is off. `once`
    detects this and raises.
    """
    caller = Caller(sites, "django-psycopg")
    async with caller.connect() as client:
        client.subject.set_autocommit(False)
        (await client.driver()).autocommit = True
        await caller.check_autocommit(client.subject)


SQLITE_MODES = [{"isolation_level": level} for level in (None, "IMMEDIATE", "EXCLUSIVE")]
if sys.version_info >= (3, 12):
    SQLITE_MODES += [{"autocommit": True}, {"autocommit": False}]


@pytest.mark.parametrize("options", SQLITE_MODES, ids=str)
@pytest.mark.parametrize("count_changes", [0, 1])
@pytest.mark.parametrize("driver", [sqlite3, aiosqlite])
async def test_once_and_unique_keys_in_each_sqlite3_transaction_mode(
    sites, driver, count_changes, options
):
    """`job.once` and an enqueue with a unique key are each repeated on a `sqlite3` connection. In a
    transaction, `once` returns true only the first time, and the repeated enqueue is a duplicate.
    In autocommit mode, `once` raises because it needs a transaction.
    """
    caller = Caller(sites, "sqlite")
    client = Raw(await done(driver.connect(caller.site.address, **options)))
    try:
        await client.execute(f"PRAGMA count_changes = {count_changes}")
        if options in ({"isolation_level": None}, {"autocommit": True}):
            await caller.check_autocommit(client.subject)
        else:
            await caller.check(client, client.transaction)
    finally:
        await done(client.subject.close())


async def test_driver_without_an_adapter_needs_a_transaction(sites, monkeypatch):
    """A SQLAlchemy connection uses a driver that alkstore has no specific support for. In a
    transaction, an enqueue with a unique key works, and so does `job.once`, which guards writes
    against being repeated. In autocommit mode, both raise `InvalidArgument`.
    """
    caller = Caller(sites, "connection-psycopg2")
    monkeypatch.setattr(PostgresEngine, "adapt_connection", lambda *_: None)
    async with caller.connect() as client:
        await caller.check(client, client.transaction)
    async with caller.connect(autocommit=True) as client:
        for call in (caller.once(client.subject), caller.enqueue(client.subject, "finished")):
            with pytest.raises(InvalidArgument, match="autocommit"):
                await call


# Leave out locks on system catalogs, which a slow statement's check for stale plans takes.
FOOTPRINT = """SELECT
    pg_stat_get_xact_tuples_inserted(oid) + pg_stat_get_xact_tuples_updated(oid),
    (SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND (relation < 16384) IS NOT TRUE)
FROM pg_class WHERE relname = '__alkstore_records'"""


@pytest.mark.parametrize("level", LEVELS[1:])
@pytest.mark.parametrize("committed", [False, True])
async def test_repeated_calls_add_no_locks_or_row_versions(sites, level, committed):
    """One Postgres transaction repeats the same work in 15 savepoints: it enqueues with the same
    unique keys and calls `job.once`, which guards writes against being repeated. Locks and row
    versions do not pile up: there are as many after the 15th savepoint as after the 10th.
    """
    caller = Caller(sites, "raw-psycopg")
    async with caller.connect() as client:
        if committed:
            async with client.transaction():
                await caller.are_new(client.subject)
        footprints = []
        await client.execute(f"SET TRANSACTION ISOLATION LEVEL {level}")
        for _ in range(3):
            for _ in range(5):
                async with client.savepoint():
                    await caller.are_new(client.subject)
            footprints.append(client.subject.execute(FOOTPRINT).fetchone())
        assert footprints[1] == footprints[2]


@pytest.mark.parametrize("kind", KINDS)
async def test_savepoint_rollback_undoes_a_replacement(sites, kind):
    """A transaction sets a job's priority by enqueuing with the job's unique key and
    `replace=True`. Inside a savepoint it sets another priority in the same way, and then rolls the
    savepoint back. After the commit, the job has the priority from before the savepoint.
    """
    caller, refs = Caller(sites, kind), set()

    async def replace(tx, priority):
        # A call with other headers cannot take the shortcut.
        for timeout in (1, 2, 2):
            task = caller.site.task.using(tx=tx, unique_key=caller.name, replace=True)
            task = task.using(priority=priority, timeout=timeout, delay=9)
            refs.add(await done(task.enqueue_sync() if caller.blocks(tx) else task.enqueue()))

    async with caller.connect() as client:
        for priority, level in enumerate(LEVELS[1:] if kind in POSTGRES else [None] * 2):
            async with client.transaction():
                if level:
                    await client.execute(f"SET TRANSACTION ISOLATION LEVEL {level}")
                await replace(client.subject, priority)
                with contextlib.suppress(AbortError):
                    async with client.savepoint():
                        await replace(client.subject, -1)
                        raise AbortError
            [ref] = refs
            assert (await Records(caller.site.store).locate_job(ref.id)).priority == priority
