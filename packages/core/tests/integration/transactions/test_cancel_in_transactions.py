"""`cancel(tx=...)` commits or rolls back with the application's transaction."""

import asyncio
import contextlib
import sqlite3

import pytest
from join_clients import connect, done
from server import sqlalchemy_url
from sqlalchemy import create_engine, text
from task_rig import OnEveryEngine, counts, reaches, running

from alkstore_core import App, DatabaseError, InvalidArgument, current_job
from alkstore_mem.testing import drain, eager
from alkstore_postgres import PostgresStore
from alkstore_sqlite import SqliteStore


def declare(app):
    """Return a workflow that waits for two children, and the list that its clean-up appends to."""
    undone = []
    child = app.task(name="child")(lambda: None)
    undo = app.task(name="undo")(lambda: undone.append(True))

    @app.workflow(name="parent", keep_finished="1h")
    async def parent() -> None:
        current_job().on_cancel(undo.bind())
        await current_job().gather("all", [child.using(delay="3d").bind()] * 2)

    return parent, undone


class TestHandles(OnEveryEngine):
    """The store's own transactions."""

    @pytest.mark.parametrize("whole_chain", [False, True])
    async def test_a_waiting_workflow(self, app, store, whole_chain):
        """After the commit, workers cancel its children and run its clean-up."""
        parent, undone = declare(app)
        ref = await parent.enqueue()
        cancel = (ref.chain if whole_chain else ref).cancel
        await drain(app)
        async with store.transaction() as tx:
            assert await cancel(tx=tx)
            await tx.rollback()
        await drain(app)
        assert ((await ref.status()).state, undone) == ("pending", [])
        async with store.transaction() as tx:
            assert [await cancel(tx=tx), await cancel(tx=tx)] == [True, False]
        await drain(app)
        assert ((await ref.status()).state, undone) == ("cancelled", [True])
        await counts(store.queue("child"), delayed=0)

    async def test_a_running_job_stops_at_the_commit(self, app, store):
        """Before that, no worker can see the request."""
        started = asyncio.Event()

        @app.task(keep_result=60)
        async def endless() -> None:
            started.set()
            await asyncio.Event().wait()

        ref = await endless.enqueue()
        async with running(app):
            await started.wait()
            async with store.transaction() as tx:
                assert await ref.cancel(tx=tx)
            await reaches(ref, state="cancelled")

    async def test_a_chain_that_goes_on_with_another_task(self, app, store):
        """The first job's own ref finds nothing to cancel, and another task's ref no chain."""
        later = app.task(name="later")(lambda: None)

        @app.task
        async def first() -> None:
            current_job().continue_with(later.using(delay=60).bind())

        ref = await first.enqueue()
        await drain(app)
        other = app.task(name="other")(lambda: None).ref(ref.id)
        async with store.transaction() as tx:
            assert not await ref.cancel(tx=tx)
            assert not await other.chain.cancel(tx=tx)
            assert not await app.ref("malformed").cancel(tx=tx)
            assert await ref.chain.cancel(tx=tx)
        assert (await ref.chain.status()).state == "cancelled"

    async def test_a_ref_that_a_transaction_has_found_needs_it(self, app, store):
        """Otherwise the cancel would survive the rollback. `app.ref` asks for just that."""
        task = app.task(name="t")(lambda: None)
        await task.using(unique_key=7).enqueue()
        async with store.transaction() as tx:
            ref = await task.using(tx=tx).find(7)
            for cancel in ref.cancel, ref.chain.cancel:
                with pytest.raises(InvalidArgument, match=r"cancel\(tx=\.\.\.\)"):
                    await cancel()
        with pytest.raises(InvalidArgument, match="found in a transaction"):
            await asyncio.to_thread(ref.cancel_sync)
        assert await app.ref(ref.id).cancel()

    async def test_eager_mode_cleans_up_at_the_commit(self, app, store):
        """As it does after a cancel without a transaction."""
        parent, undone = declare(app)
        with eager(app):
            ref = await parent.enqueue()
            async with store.transaction() as tx:
                await ref.cancel(tx=tx)
                assert not undone
            assert undone


@pytest.mark.drivers
@pytest.mark.parametrize(
    "kind", ["raw-sqlite3", "scoped-aiosqlite", "raw-asyncpg", "connection-psycopg2"]
)
async def test_joined_transactions(kind, request, path):
    """A transaction can also cancel a job that it has enqueued, and enqueue the key again."""
    address = path if "sqlite" in kind else request.getfixturevalue("postgres_url")
    store = SqliteStore(address) if "sqlite" in kind else PostgresStore(address)
    async with store, connect(kind, str(address)) as client:
        tx, blocks = client.subject, kind in {"raw-sqlite3", "connection-psycopg2"}
        task = App(store, keep_finished="1h").task(name="t")(lambda: None).using(unique_key=7)

        def call(owner, name, **options):
            return done(getattr(owner, f"{name}_sync" if blocks else name)(**options))

        first = await task.enqueue()
        with contextlib.suppress(ZeroDivisionError):
            async with client.transaction():
                assert await call(first, "cancel", tx=tx) / 0
        assert (await first.status()).state == "pending"
        async with client.transaction():
            assert await call(first, "cancel", tx=tx)
            second = await call(task.using(tx=tx), "enqueue")
            assert await call(second.chain, "cancel", tx=tx)
        assert [(await each.status()).state for each in (first, second)] == ["cancelled"] * 2


async def test_a_joined_store_needs_no_tx(sqlite_store, path):
    """As in Django, its cancel is a part of the transaction anyway."""
    task = (app := App(sqlite_store)).task(name="t")(lambda: None)
    await task.using(unique_key=7).enqueue()
    async with connect("raw-aiosqlite", path) as client, client.transaction():
        with app.use_store(sqlite_store.join(client.subject)):
            assert await (await task.using(tx=client.subject).find(7)).cancel()


async def test_sqlite_takes_the_write_lock_before_it_reads(sqlite_store, path):
    """Otherwise another commit in between would make the cancel fail with "database is locked"."""
    app = App(sqlite_store)
    async with connect("raw-aiosqlite", path) as client, client.transaction():
        await client.execute("BEGIN")
        assert not await app.ref("0" * 32).cancel(tx=client.subject)
        other = sqlite3.connect(path, timeout=0)
        with contextlib.closing(other), pytest.raises(sqlite3.OperationalError, match="locked"):
            other.execute("BEGIN IMMEDIATE")


@pytest.mark.parametrize("whole_chain", [False, True])
async def test_an_old_snapshot_misses_no_job(postgres_store, postgres_url, whole_chain):
    """A newer job is cancelled by a worker. One that has changed is a serialization failure."""
    app = App(postgres_store)
    task = app.task(name="t", keep_result=60)(lambda: None).using(delay="1h")
    url = sqlalchemy_url(postgres_url, "psycopg")
    engine = create_engine(url, isolation_level="REPEATABLE READ")

    def cancel(ref, tx):
        return asyncio.to_thread((ref.chain if whole_chain else ref).cancel_sync, tx=tx)

    changed = await task.enqueue()
    with engine.begin() as tx:
        tx.execute(text("SELECT 1"))
        newer = await task.enqueue()
        if not whole_chain:
            with pytest.raises(InvalidArgument, match="belongs to task"):
                await cancel(app.task(name="other")(lambda: None).ref(newer.id), tx)
        assert await cancel(newer, tx)
        assert not await cancel(app.ref("0" * 32), tx)
    with engine.connect() as tx:
        tx.execute(text("SELECT 1"))
        await changed.cancel()
        with pytest.raises(DatabaseError, match="serializ"):
            await cancel(changed, tx)
    dead = await task.using(delay=None).enqueue()
    await (await (queue := postgres_store.queue("t")).claim_one("other")).fail("broken")
    with engine.connect() as tx:
        tx.execute(text("SELECT 1"))
        await queue.redrive((await queue.dead_jobs())[0].id)
        with pytest.raises(DatabaseError, match="serializ"):
            await cancel(dead, tx)
    engine.dispose()
    async with running(app):
        await reaches(newer, state="cancelled")
