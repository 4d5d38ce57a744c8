"""`SqlSession` fires wake-ups after successful writes, each with a sequence number if
it has one.
"""

import pytest
from connection_driver import ConnectionDriver

from alkstore_core import DatabaseError
from alkstore_core.spi import Claim, Entry, Session, Topic
from alkstore_core.sql.session import SqlSession, SqlTxSession

CHANNEL = Topic("channel", "c")
QUEUE = Topic("queue", "q")
STREAM = Topic("stream", "s")
LOCK = Topic("lock", "l")


class Woken(list):
    """Records each topic that is fired, with its sequence number."""

    def __call__(self, topic, mark):
        self.append((topic, mark))


@pytest.fixture
def woken():
    """Collects wakes."""
    return Woken()


@pytest.fixture
def session(db, woken):
    """A session outside any transaction."""
    return SqlSession(ConnectionDriver(db.connection, lambda: db.now), woken)


async def test_sql_session_implements_the_whole_session_interface(session):
    """`SqlSession` can be instantiated, so it leaves no method of `Session` abstract."""
    assert isinstance(session, Session)


async def test_a_write_wakes_its_queue_stream_or_channel(session, spec, woken):
    """`SqlSession` methods take an argument that says whose listeners to wake: those of a queue, a
    stream or a channel. Calls that insert a job, append events and notify a channel each send
    exactly the wakes that they were asked for, in order.
    """
    await session.insert_jobs("q", [b"1"], spec(), wake=(QUEUE,))
    offsets = await session.append("s", [Entry(b"1"), Entry(b"2")], wake=(STREAM,))
    await session.signal((CHANNEL,))
    await session.signal((CHANNEL, QUEUE))
    assert [
        (QUEUE, None),
        (STREAM, offsets[-1]),
        (CHANNEL, 1),
        (CHANNEL, 2),
        (QUEUE, None),
    ] == woken


async def test_a_write_can_wake_a_queue_and_a_channel(session, spec, woken):
    """One `SqlSession.insert_jobs` call is asked to wake the listeners of both a queue and a
    notification channel. It sends one wake for each of the two.
    """
    await session.insert_jobs("q", [b"1"], spec(), wake=(QUEUE, CHANNEL))
    assert [(QUEUE, None), (CHANNEL, 1)] == woken


async def test_a_call_that_changes_nothing_sends_no_wake(session, spec, woken, db):
    """A `SqlSession` call that changes no row, such as a release of an unknown job or an insert of
    an empty batch, sends no wake and stores no notification.
    """
    assert not await session.requeue("q", Claim(1, 1), 0, None, wake=(QUEUE, CHANNEL))
    assert 0 == await session.release("q", [Claim(1, 1)], wake=(QUEUE,))
    assert None is await session.redrive("q", 1, wake=(QUEUE,))
    assert not await session.release_lock("l", 1, wake=(LOCK,))
    assert not await session.delete_schedule("n", wake=(Topic("schedules", ""),))
    assert [] == await session.insert_jobs("q", [], spec(), wake=(QUEUE,))
    assert [] == woken
    assert [] == db.rows("SELECT * FROM __alkstore_channels")


async def test_a_transaction_wakes_listeners_only_after_it_commits(db, spec, woken):
    """A transaction writes to a queue, to a channel, and twice to a stream. Their listeners are not
    woken before the transaction commits. After the commit, exactly one wake is sent for each of the
    three.
    """
    happened = []

    async def commit():
        happened.append(("commit", list(woken)))
        db.connection.commit()

    async def rollback():
        happened.append(("rollback",))

    driver = ConnectionDriver(db.connection, lambda: db.now)
    tx = SqlTxSession(driver, woken, db.connection, commit, rollback)
    await tx.insert_jobs("q", [b"1"], spec(), wake=(QUEUE,))
    await tx.append("s", [Entry(b"1")], wake=(STREAM,))
    await tx.append("s", [Entry(b"2")], wake=(STREAM,))
    await tx.signal((CHANNEL,))
    assert [b"1", b"2"] == [event.payload for event in await tx.read("s", 0, 10)]
    assert [] == woken
    await tx.commit()
    await tx.rollback()
    assert [("commit", [])] == happened
    assert [(QUEUE, None), (STREAM, None), (CHANNEL, None)] == woken


async def test_a_rolled_back_transaction_sends_no_wake(db, woken):
    """A transaction notifies a channel and is then rolled back. The channel's listeners are not
    woken, and no notification is stored. Calling `rollback` a second time does nothing.
    """
    happened = []

    async def commit():
        happened.append("commit")

    async def rollback():
        happened.append("rollback")
        db.connection.rollback()

    driver = ConnectionDriver(db.connection, lambda: db.now)
    tx = SqlTxSession(driver, woken, db.connection, commit, rollback)
    await tx.signal((CHANNEL,))
    await tx.rollback()
    await tx.rollback()
    assert ["rollback"] == happened
    assert [] == woken
    assert [] == db.rows("SELECT * FROM __alkstore_channels")


async def test_a_driver_error_is_wrapped_in_database_error(db, session):
    """`SqlSession.get_job` is called after the jobs table has been dropped. It raises
    `DatabaseError`, with the database driver's `OperationalError` as the cause.
    """
    db.connection.exec_driver_sql("DROP TABLE __alkstore_jobs")
    with pytest.raises(DatabaseError, match="no such table") as caught:
        await session.get_job("q", 1)
    assert "OperationalError" == type(caught.value.__cause__).__name__


async def test_an_operation_reads_the_clock_once(db, session):
    """A `SqlSession` is given a clock that counts how often it is read. Acquiring a lock and then
    listing all locks reads that clock exactly twice, once for each call.
    """
    ticks = iter(range(1_000, 2_000))
    session = SqlSession(ConnectionDriver(db.connection, lambda: next(ticks)), Woken())
    token = await session.acquire("l", "a", 10)
    (lock,) = await session.list_locks()
    assert (token, 1_010) == (lock.token, lock.expires_at)
    assert 1_002 == next(ticks)
