"""The errors that a failed statement or commit raises."""

import sqlite3

import aiosqlite
import pytest
from bounded_wait import soon
from sqlalchemy import text

from alkstore_core import DatabaseError


@pytest.fixture
def failing_commit(monkeypatch):
    """The driver's next commit of a transaction fails; counts all of them."""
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


async def test_a_transactions_failed_commit_is_unknown_and_not_tried_again(store, failing_commit):
    """A handle's commit that fails says that the outcome is unknown; the next transaction has
    another connection.
    """
    with pytest.raises(DatabaseError, match="is unknown"):
        await store.with_tx(lambda tx: tx.enqueue_tx("x", "lost"))
    assert 1 == len(failing_commit)

    await soon(store.with_tx(lambda tx: tx.enqueue_tx("x", "next")))

    assert [b'"next"'] == [job.payload for job in await store.queue("x").jobs()]
    assert failing_commit[0] is not failing_commit[1]


@pytest.mark.parametrize("kind", ["AsyncSession", "AsyncConnection", "Session", "Connection"])
async def test_an_error_of_the_database_quotes_nothing_of_ours(store, path, sql, ways, kind):
    """A refusal carries the driver's words, and of statement and payload nothing."""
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


async def test_a_business_statement_that_fails_is_the_callers_own_error(store):
    """What the caller executes on `tx.connection` raises what SQLAlchemy raises."""
    with pytest.raises(Exception, match="no such table: missing"):
        await store.with_tx(
            lambda tx: tx.connection.execute(text("INSERT INTO missing VALUES (1)"))
        )


async def test_a_failed_statement_spoils_its_transaction(store, sql):
    """After a statement that the database refused nothing of its transaction can be committed."""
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
