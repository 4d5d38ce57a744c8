"""The errors that a failed statement or commit raises."""

import sqlite3

import aiosqlite
import pytest
from bounded_wait import soon
from sqlalchemy import text

from alkstore_core import DatabaseError


@pytest.fixture
def failing_commit(monkeypatch):
    """Make the driver's next commit fail, and list the connection of every commit."""
    commits = []
    commit = aiosqlite.Connection.commit

    async def fail(connection):
        commits.append(connection)
        if len(commits) == 1:
            error = sqlite3.OperationalError("disk I/O error")
            error.sqlite_errorcode = sqlite3.SQLITE_IOERR
            raise error
        await commit(connection)

    monkeypatch.setattr(aiosqlite.Connection, "commit", fail)
    return commits


async def test_a_commit_with_an_io_error_reports_an_unknown_outcome_and_is_not_retried(
    store, failing_commit
):
    """The commit of a `with_tx` transaction fails with an I/O error. The store does not retry the
    commit, and raises an error that says the outcome is unknown. The next transaction succeeds on a
    different connection.
    """
    with pytest.raises(DatabaseError, match="is unknown"):
        await store.with_tx(lambda tx: tx.enqueue_tx("x", "lost"))
    assert 1 == len(failing_commit)

    await soon(store.with_tx(lambda tx: tx.enqueue_tx("x", "next")))

    assert [b'"next"'] == [job.payload for job in await store.queue("x").jobs()]
    assert failing_commit[0] is not failing_commit[1]


@pytest.mark.parametrize("kind", ["AsyncSession", "AsyncConnection", "Session", "Connection"])
async def test_database_errors_quote_neither_the_statement_nor_the_payload(
    store, path, sql, ways, kind
):
    """When a trigger rejects an enqueue, the DatabaseError has the trigger's message but not the
    SQL or the payload.
    """
    sql(
        "CREATE TRIGGER verdict BEFORE INSERT ON __alkstore_jobs "
        "BEGIN SELECT RAISE(ABORT, 'not today'); END"
    )

    async def enqueue_joined() -> None:
        async with ways.owner_of(kind, path) as owner:
            await ways.settled(owner.begin())
            await ways.settled(store.join(owner).enqueue_tx("x", "a secret"))

    for call in (
        lambda: store.queue("x").enqueue("a secret"),
        lambda: store.with_tx(lambda tx: tx.enqueue_tx("x", "a secret")),
        enqueue_joined,
    ):
        with pytest.raises(DatabaseError, match="not today") as caught:
            await call()
        assert "secret" not in str(caught.value)
        assert "INSERT" not in str(caught.value)


async def test_a_failing_statement_on_tx_connection_raises_its_own_error(store):
    """A function passed to `store.with_tx` inserts into a missing table through `tx.connection`.
    `with_tx` raises an error that contains SQLite's own message, "no such table".
    """
    with pytest.raises(Exception, match="no such table: missing"):
        await store.with_tx(
            lambda tx: tx.connection.execute(text("INSERT INTO missing VALUES (1)"))
        )


async def test_commit_raises_after_a_failed_call(store, sql):
    """A transaction enqueues one job. A second `enqueue_tx` in it fails, and the application
    catches the error. `tx.commit` then raises "nothing was committed", and the first job is not
    stored.
    """
    sql(
        "CREATE TRIGGER picky BEFORE INSERT ON __alkstore_jobs "
        "WHEN NEW.payload = CAST('13' AS BLOB) BEGIN SELECT RAISE(ABORT, 'unlucky'); END"
    )

    tx = await store.begin_tx()
    await tx.enqueue_tx("x", 12)
    with pytest.raises(DatabaseError):
        await tx.enqueue_tx("x", 13)
    with pytest.raises(DatabaseError, match="nothing was committed"):
        await tx.commit()
    await store.queue("x").enqueue(14)

    assert [b"14"] == [job.payload for job in await store.queue("x").jobs()]
