"""What callers see at the server's limits on connections, locks and notifications."""

import asyncio
import contextlib
import itertools

import asyncpg
import pytest
from failovers import configure, query
from server import SETTINGS, sqlalchemy_url
from sqlalchemy.ext.asyncio import create_async_engine
from waiting import BLOCKED, until

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresOpts, PostgresStore


@pytest.fixture
async def connect():
    """Open plain connections, and close them at the end."""
    with contextlib.ExitStack() as stack:

        async def open_connection(url):
            connection = await asyncpg.connect(url)
            stack.callback(connection.terminate)
            return connection

        yield open_connection


async def error_of(call):
    """Await a call, and return the message of its `DatabaseError`, or "" if it succeeds."""
    try:
        await call
    except DatabaseError as error:
        return str(error)
    return ""


@pytest.mark.slow
async def test_a_connection_limit_bounds_the_commits_that_wait_for_a_standby(
    own_server, connect, monkeypatch
):
    """The synchronous standby is absent, and a store with a budget of four connections keeps
    writing. Its calls time out and leave their backends waiting, until the role's limit of five
    refuses even a read. Another role still connects, and sees none of the waiting commits. Once
    commits go through again, those commits take effect and the same store works.
    """
    admin = await connect(own_server.url)
    await admin.execute(
        "CREATE ROLE shop LOGIN CONNECTION LIMIT 5; GRANT CREATE ON DATABASE postgres TO shop; "
        "CREATE ROLE other LOGIN IN ROLE pg_read_all_data"
    )
    url = own_server.url.replace("postgres@", "shop@")
    async with PostgresStore(url):
        pass  # Create the tables without the short timeout.
    for module in ("_connection.driver", "_transactions"):
        monkeypatch.setattr(f"alkstore_postgres.{module}.GRACE", 0.1)
    sessions = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'shop'"
    events = "SELECT count(*) FROM alkstore.__alkstore_events WHERE stream = 's'"
    errors = []

    async def commits_wait():
        await error_of(store.stream("early").publish(1))
        return await admin.fetchval(f"{sessions} AND wait_event = 'SyncRep'")

    async def publish_in_transaction():
        async with store.transaction() as tx:
            await tx.publish_tx("s", 1)

    async def limit_is_reached():
        calls = store.stream("s").publish(1), publish_in_transaction()
        errors.extend(await asyncio.gather(*map(error_of, calls)))
        return await admin.fetchval(f"{sessions} AND state = 'active'") == 5

    async def write_is_refused():
        error = await error_of(store.stream("s").publish(1))
        return 'too many connections for role "shop"' in error and "Nothing was written" in error

    async def has_recovered():
        return not await error_of(store.stream("late").publish(1))

    async with PostgresStore(url, opts=PostgresOpts(pool_size=2, statement_timeout=1)) as store:
        configure(own_server, synchronous_standby_names="absent")
        await until(commits_wait)
        await until(limit_is_reached)
        await until(write_is_refused)
        assert all(errors)
        assert any("Whether it took effect is unknown" in error for error in errors)
        assert "too many connections" in await error_of(store.stream("s").read_since(0, 9))
        other = await connect(own_server.url.replace("postgres@", "other@"))
        assert await other.fetchval(events) == 0

        configure(own_server, synchronous_standby_names="")
        await until(has_recovered)
        await until(lambda: other.fetchval(events))


@pytest.mark.slow
async def test_cancelling_the_applications_commit_ends_its_wait_for_a_standby(own_server, connect):
    """The synchronous standby is absent, and a commit on the application's own asyncpg engine waits
    for it. Cancelling that asyncio task makes the commit visible, although no standby has it.
    """
    admin = await connect(own_server.url)
    engine = create_async_engine(sqlalchemy_url(own_server.url))
    waiting = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
    events = "SELECT count(*) FROM alkstore.__alkstore_events"

    async def publish_until_a_commit_waits():
        while True:
            async with engine.begin() as connection:
                await store.join(connection).publish_tx("s", 1)

    async with PostgresStore(own_server.url) as store:
        configure(own_server, synchronous_standby_names="absent")
        task = asyncio.create_task(publish_until_a_commit_waits())
        await until(lambda: admin.fetchval(waiting))
        before = await admin.fetchval(events)
        task.cancel()
        await asyncio.wait([task])
        await until(lambda: admin.fetchval(f"SELECT ({events}) > $1", before))
        configure(own_server, synchronous_standby_names="")
    await engine.dispose()


@pytest.mark.parametrize("method", ["read_from_consumer_tx", "get_offset_tx"])
@pytest.mark.parametrize("reads_before", [False, True])
async def test_a_savepoints_rollback_frees_a_consumer_that_was_locked_inside_it(
    store, sql, method, reads_before
):
    """A transaction reads as a consumer inside a savepoint, and a second one waits to do the same.
    Rolling the savepoint back lets the second one read the same event. If the first has also read
    before the savepoint, the second waits for its commit and gets no event.
    """

    def lock(tx):
        if method == "get_offset_tx":
            return tx.get_offset_tx("s", "c")
        return tx.read_from_consumer_tx("s", "c", 9)

    offset = await store.stream("s").publish(1)
    async with store.begin_tx() as second, store.begin_tx() as first:
        if reads_before:
            await lock(first)
        async with first.connection.begin_nested() as savepoint:
            await lock(first)
            waiting = asyncio.create_task(second.read_from_consumer_tx("s", "c", 9))
            await until(lambda: sql.fetchval(BLOCKED))
            await savepoint.rollback()
        if reads_before:
            await first.save_offset_tx("s", "c", offset)
            assert await sql.fetchval(BLOCKED)
            await first.commit()
        assert [event.offset for event in await waiting] == ([] if reads_before else [offset])


@pytest.mark.slow
async def test_the_lock_table_limits_the_streams_of_one_transaction(own_server, monkeypatch):
    """On a server with a small lock table, a transaction publishes to ever more streams. It gets
    past `max_locks_per_transaction` times `max_connections`, and then fails with "out of shared
    memory". None of its events is stored, and the store still works.
    """
    monkeypatch.setitem(SETTINGS, "max_connections", "10")
    monkeypatch.setitem(SETTINGS, "max_prepared_transactions", "0")
    async with PostgresStore(own_server.url):
        pass  # Create the tables while there are enough locks.
    configure(own_server, max_locks_per_transaction=10)
    own_server.restart()
    numbers = itertools.count()

    async def publish_to_ever_more_streams():
        async with store.transaction() as tx:
            for number in numbers:
                await tx.publish_tx(f"s{number}", 1)

    async with PostgresStore(own_server.url) as store:
        with pytest.raises(DatabaseError, match=r"(?s)out of shared memory.*max_locks_per_trans"):
            await publish_to_ever_more_streams()
        # The table also takes spare shared memory. With the default settings, it holds over 6,400.
        assert 10 * 10 < next(numbers) - 1 < 6400
        offset = await store.stream("s0").publish(2)
        stored = query(own_server.url, 'SELECT "offset" FROM alkstore.__alkstore_events')
        assert stored == [(offset,)]


@pytest.mark.slow
@pytest.mark.parametrize("ending", ["commit", "termination"])
async def test_diagnose_frees_the_notification_queue_after_a_stuck_listener(
    own_server, connect, ending
):
    """A listening session stays in a transaction until the notification queue is full, so that an
    enqueue fails. It still fails after that transaction has ended, and succeeds after `diagnose`,
    which `doctor` calls.

    Before Postgres 17, the queue always holds 8 GB, which is too much to fill. There the test shows
    only that the queue keeps its files until `diagnose` runs.
    """
    can_fill = int((own_server.data / "PG_VERSION").read_text()) >= 17
    if can_fill:
        configure(own_server, max_notify_queue_pages=64)
        own_server.restart()
    admin, listener = await connect(own_server.url), await connect(own_server.url)

    async def enqueue_is_refused():
        error = await error_of(store.queue("q").enqueue(1))
        return "too many notifications in the NOTIFY queue. Nothing was written" in error

    async with PostgresStore(own_server.url) as store:
        await listener.execute("LISTEN stuck")
        await listener.execute("BEGIN")
        # Each large notification takes a page, and the empty ones fill the last page.
        for size in (7900, 0):
            with contextlib.suppress(asyncpg.ProgramLimitExceededError):
                for _ in range(70):
                    await admin.execute("SELECT pg_notify('stuck', repeat('x', $1))", size)
        oldest_file = min((own_server.data / "pg_notify").iterdir())
        if can_fill:
            assert await enqueue_is_refused()
            assert [each.code for each in await store.diagnose()] == ["postgres.notify.queue"]

        if ending == "commit":
            await listener.execute("COMMIT")
        else:
            pid = listener.get_server_pid()
            assert await admin.fetchval("SELECT pg_terminate_backend($1, 60000)", pid)
        assert oldest_file.exists()
        if can_fill:
            assert await enqueue_is_refused()

        assert await store.diagnose() == []
        assert not oldest_file.exists()
        await store.queue("q").enqueue(1)
