"""Transactions that SQLite or the application ended without the store's knowledge."""

import asyncio
import contextlib

import pytest
import pytest_asyncio
from sqlalchemy import event, text
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from alkstore_core import DatabaseError
from alkstore_sqlite import SqliteStore

KINDS = ["handle", "AsyncSession", "AsyncConnection", "Session", "Connection"]
CAUSES = ["a trigger", "the caller's statement"]


@pytest_asyncio.fixture
async def store(path, sql):
    """A store beside an application table. A trigger rolls back any enqueue to the queue `bad`."""
    sql("CREATE TABLE orders (number INTEGER PRIMARY KEY)")
    async with SqliteStore(path) as store:
        sql(
            "CREATE TRIGGER verdict BEFORE INSERT ON __alkstore_jobs WHEN NEW.queue = 'bad' "
            "BEGIN SELECT RAISE(ROLLBACK, 'rejected by the trigger'); END"
        )
        yield store


class Transaction:
    """One interface for the store's own transactions and joined ones."""

    def __init__(self, tx, execute, commit, rollback, settled) -> None:
        self.tx = tx
        self._execute = execute
        self._commit = commit
        self._rollback = rollback
        self._settled = settled

    async def call(self, name, *args):
        """Call a `*_tx` method."""
        return await self._settled(getattr(self.tx, name)(*args))

    async def insert(self, number, how="") -> None:
        """Insert an application row."""
        await self._settled(self._execute(text(f"INSERT {how} INTO orders VALUES ({number})")))

    async def commit(self) -> None:
        """Commit the transaction."""
        await self._settled(self._commit())

    async def rollback(self) -> None:
        """Roll the transaction back."""
        await self._settled(self._rollback())

    async def vanish(self, cause) -> None:
        """Write a row and a job, then let SQLite roll back by itself; the error is caught."""
        await self.insert(1)
        await self.call("enqueue_tx", "mail", "before")
        bad = (
            self.call("enqueue_tx", "bad", 1)
            if cause == "a trigger"
            else self.insert(1, "OR ROLLBACK")
        )
        with pytest.raises(Exception, match=r"rejected by the trigger|UNIQUE"):
            await bad


@pytest.fixture
def begun(store, path, ways):
    """A context manager that begins a transaction of a given kind, and never commits it."""

    @contextlib.asynccontextmanager
    async def begin(kind):
        if kind == "handle":
            tx = await store.begin_tx()
            execute = tx.connection.execute
            yield Transaction(tx, execute, tx.commit, tx.rollback, ways.settled)
            await tx.rollback()
            return
        async with ways.owner_of(kind, path) as owner:
            await ways.settled(owner.begin())
            yield Transaction(
                store.join(owner), owner.execute, owner.commit, owner.rollback, ways.settled
            )

    return begin


async def traces(store, sql) -> tuple[list, list, list]:
    """Return the committed application rows, jobs and events."""
    jobs = [job.payload for job in await store.queue("mail").jobs()]
    events = [event.payload for event in await store.stream("x").read_since(0, 10)]
    return sql("SELECT number FROM orders"), jobs, events


NOTHING = ([], [], [])

LATER = {
    "enqueue_tx": lambda tx: tx.call("enqueue_tx", "mail", "after"),
    "publish_tx": lambda tx: tx.call("publish_tx", "x", "after"),
    "get_offset_tx": lambda tx: tx.call("get_offset_tx", "x", "me"),
    "a business row": lambda tx: tx.insert(2),
}


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.parametrize("later", LATER)
@pytest.mark.parametrize("cause", CAUSES)
@pytest.mark.parametrize("kind", KINDS)
async def test_calls_raise_after_sqlite_rolled_the_transaction_back(
    store, sql, begun, kind, cause, later
):
    """A statement fails in a way that makes SQLite roll back the whole transaction, as a trigger
    with RAISE(ROLLBACK) does. Any further call in that transaction raises an error that says "no
    longer active". Nothing is stored.
    """
    async with begun(kind) as tx:
        await tx.vanish(cause)
        with pytest.raises(DatabaseError, match="no longer active"):
            await LATER[later](tx)
        await tx.rollback()

    assert NOTHING == await traces(store, sql)


@pytest.mark.parametrize("cause", CAUSES)
@pytest.mark.parametrize("kind", KINDS)
async def test_commit_raises_after_sqlite_rolled_the_transaction_back(
    store, sql, begun, kind, cause
):
    """A statement such as INSERT OR ROLLBACK fails and makes SQLite roll back the whole
    transaction. The application catches the error and commits anyway. The commit raises
    DatabaseError, and none of the transaction's writes are stored.
    """
    async with begun(kind) as tx:
        await tx.vanish(cause)
        with pytest.raises(DatabaseError):
            await tx.commit()

    assert NOTHING == await traces(store, sql)


async def test_with_tx_raises_after_a_suppressed_rollback(store, sql):
    """A function passed to `store.with_tx` enqueues a job. It then runs an INSERT OR ROLLBACK that
    fails and rolls the transaction back, and it ignores that error. `with_tx` still raises
    DatabaseError, and nothing is stored.
    """

    async def work(tx) -> None:
        await tx.enqueue_tx("mail", "before")
        await tx.connection.execute(text("INSERT INTO orders VALUES (1)"))
        with contextlib.suppress(Exception):
            await tx.connection.execute(text("INSERT OR ROLLBACK INTO orders VALUES (1)"))

    with pytest.raises(DatabaseError, match="no longer active"):
        await store.with_tx(work)

    assert NOTHING == await traces(store, sql)


ENDINGS = {
    "rollback": lambda connection: connection.rollback(),
    "close": lambda connection: connection.close(),
    "ROLLBACK": lambda connection: connection.exec_driver_sql("ROLLBACK"),
}


@pytest.mark.parametrize("ending", [*ENDINGS, "commit", "COMMIT"])
async def test_enqueue_tx_raises_after_the_application_ends_the_underlying_transaction(
    store, sql, ending
):
    """An application starts a transaction `tx` with `begin_tx`. It then ends the transaction
    directly on the underlying `tx.connection`, by a commit, rollback or close. A later
    `tx.enqueue_tx` raises and stores nothing.
    """
    endings = {
        **ENDINGS,
        "commit": lambda connection: connection.commit(),
        "COMMIT": lambda connection: connection.exec_driver_sql("COMMIT"),
    }
    async with store.begin_tx() as tx:
        await endings[ending](tx.connection)
        with pytest.raises(DatabaseError):
            await tx.enqueue_tx("mail", "after")

    assert NOTHING == await traces(store, sql)


@pytest.mark.parametrize("ending", ENDINGS)
async def test_with_tx_raises_if_its_function_rolls_back_or_closes_the_connection(
    store, sql, ending
):
    """A function passed to `store.with_tx` enqueues a job, and then rolls back or closes
    `tx.connection`. `with_tx` raises DatabaseError, and the job is not stored.
    """

    async def work(tx) -> None:
        await tx.enqueue_tx("mail", "before")
        await ENDINGS[ending](tx.connection)

    with pytest.raises(DatabaseError):
        await store.with_tx(work)

    assert NOTHING == await traces(store, sql)


@pytest.mark.parametrize("ending", [*ENDINGS, "a trigger"])
async def test_a_transaction_that_ends_early_frees_the_write_lock(store, begun, ending):
    """The function passed to `with_tx` ends its transaction early, for example by rolling back
    `tx.connection`. `with_tx` raises DatabaseError and frees SQLite's write lock, so later writes
    succeed.
    """

    async def work(tx) -> None:
        if ending == "a trigger":
            await tx.enqueue_tx("bad", 1)
        else:
            await ENDINGS[ending](tx.connection)

    with pytest.raises(DatabaseError):
        await store.with_tx(work)

    async with asyncio.timeout(4):
        await store.queue("mail").enqueue("next")
        async with store.transaction() as tx:
            await tx.enqueue_tx("mail", "and next")
    assert [b'"next"', b'"and next"'] == [job.payload for job in await store.queue("mail").jobs()]


def with_foreign_keys(raw, _):
    """Turn on foreign keys for a new connection, as an application would."""
    cursor = raw.cursor()
    cursor.execute("PRAGMA foreign_keys=ON")
    cursor.close()


@pytest.mark.parametrize("kind", ["AsyncSession", "AsyncConnection", "Session", "Connection"])
async def test_a_failed_commit_frees_the_write_lock(path, sql, ways, kind):
    """On a SQLAlchemy engine set up with `prepare_engine`, a commit fails because a row violates a
    deferred foreign key. Another connection can take SQLite's write lock right away, even before
    the application rolls back. The row is not stored.
    """
    sql("CREATE TABLE parents (id INTEGER PRIMARY KEY)")
    sql(
        "CREATE TABLE children (parent INTEGER REFERENCES parents (id)"
        " DEFERRABLE INITIALLY DEFERRED)"
    )
    engine = ways.make_engine(kind, path)
    event.listen(getattr(engine, "sync_engine", engine), "connect", with_foreign_keys)
    owner = {"AsyncSession": AsyncSession, "Session": Session}.get(kind, type(engine).connect)(
        engine
    )

    async def done(answer):
        return await answer if kind.startswith("Async") else answer

    if kind == "AsyncConnection":
        await owner
    await done(owner.execute(text("INSERT INTO children VALUES (9)")))
    with pytest.raises(IntegrityError):
        await done(owner.commit())
    sql("BEGIN IMMEDIATE")

    await done(owner.rollback())
    await done(owner.execute(text("INSERT INTO parents VALUES (1)")))
    await done(owner.commit())
    await done(owner.close())
    await done(engine.dispose())
    assert [(1, None)] == sql("SELECT id, parent FROM parents LEFT JOIN children ON true")


async def test_the_store_can_write_after_a_failed_commit_and_an_invalidation(store):
    """The application's own commit fails, so it discards `tx.connection`. The lock is released."""
    async with store.begin_tx() as tx:
        await tx.connection.exec_driver_sql("ROLLBACK")
        with pytest.raises(DatabaseError):
            await tx.connection.commit()
        await tx.connection.invalidate()

    await store.queue("mail").enqueue("after")
    assert len(await store.queue("mail").jobs()) == 1
