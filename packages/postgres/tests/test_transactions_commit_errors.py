"""An error in answer to a commit leaves the outcome unknown, unless it proves a rollback."""

import asyncio
from unittest.mock import AsyncMock

import asyncpg
import psycopg
import pytest
from proxy import Proxy

from alkstore_core import App, DatabaseError, current_job
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._connection import driver

JOBS = "alkstore.__alkstore_jobs"
IDLE = b"Z\0\0\0\5I"


class FailsAfterCommit(Proxy):
    """Adds an error to the answer of each successful commit whose trigger has asked for one."""

    state = b"53200"

    async def _pump(self, reader, writer):
        while data := await reader.read(65536):
            if b"fail afterwards" in data:
                while not data.endswith(IDLE):
                    data += await reader.readexactly(1)
                fields = b"SERROR\0VERROR\0C%s\0Mtoo late\0\0" % self.state
                data = (
                    data.removesuffix(IDLE) + b"E" + (len(fields) + 4).to_bytes(4) + fields + IDLE
                )
            writer.write(data)
        raise ConnectionResetError


async def on_commit(sql, event, action="RAISE WARNING 'fail afterwards'"):
    """Run a statement in the commit of each transaction that causes an event."""
    await sql.execute(
        f"CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {action}; RETURN NULL; "
        f"END $$; CREATE CONSTRAINT TRIGGER f AFTER {event} INITIALLY DEFERRED FOR EACH ROW "
        "EXECUTE FUNCTION f()"
    )


async def configure(store, *statements):
    """Run statements in the session of a store that has one connection."""
    async with store.transaction() as tx:
        for statement in statements:
            await tx.connection.exec_driver_sql(statement)


async def check_unknown(call):
    """Check that a call raises an error that reports an unknown outcome."""
    with pytest.raises(DatabaseError, match=r"too late.*unknown") as caught:
        await call
    assert not caught.value.not_written


@pytest.fixture
async def proxy(postgres_url):
    """The proxy in front of the test's database."""
    async with FailsAfterCommit(postgres_url) as proxy:
        yield proxy


@pytest.fixture
async def direct(postgres_url):
    """A store with one direct connection."""
    async with PostgresStore(postgres_url, opts=PostgresOpts(pool_size=1)) as store:
        yield store


@pytest.fixture(params=["implicit", "explicit"])
async def store(proxy, request):
    """A store behind the proxy. For a pooler, it sends a COMMIT after each statement."""
    opts = PostgresOpts(pgbouncer=request.param == "explicit")
    async with PostgresStore(proxy.url, opts=opts) as store:
        yield store


async def test_a_committed_enqueue_is_not_repeated(store, proxy, sql, request):
    """Postgres commits an enqueue, but a proxy makes the client receive an error in reply. The
    store does not retry, so the job is stored only once. The caller gets an error that says the
    outcome is unknown.
    """
    await on_commit(sql, f"INSERT ON {JOBS}")
    queue = store.queue("q")
    # Only an explicit COMMIT can be cancelled after it has succeeded.
    explicit = request.node.callspec.params["store"] == "explicit"
    cancellations = (b"57014", b"55P03") if explicit else ()
    for proxy.state in (*cancellations, b"53200", b"40003", b"XX000", b"ZZ999"):
        await check_unknown(queue.enqueue(0))
        await asyncio.gather(*(check_unknown(queue.enqueue(n)) for n in range(4)))
        await check_unknown(store.with_tx(lambda tx: tx.enqueue_tx("q", 0)))
        assert await sql.execute(f"DELETE FROM {JOBS}") == "DELETE 6"


async def test_committed_acks_are_not_sent_again(store, sql):
    """The server commits three concurrent acks but answers with an error. Each ack raises an error
    that says the outcome is unknown. The store does not retry them, since a retry would find the
    jobs gone and wrongly return False.
    """
    await on_commit(sql, f"DELETE ON {JOBS}")
    await store.queue("q").enqueue_many(range(3))
    handles = await store.queue("q").claim_batch("w", 3)
    await asyncio.gather(*(check_unknown(handle.ack()) for handle in handles))


async def test_a_workflow_step_is_not_repeated_if_its_commit_succeeds_but_reports_an_error(
    store, sql
):
    """A job inserts a row in a workflow step, using `current_job().transaction`. Postgres commits
    the step, but the client gets an error in reply to the commit. The row is inserted only once,
    and the job returns the step's result.
    """
    await sql.execute("CREATE TABLE charges ()")
    await on_commit(sql, "INSERT ON charges")
    app = App(store)

    async def charge(tx) -> int:
        await tx.connection.exec_driver_sql("INSERT INTO charges DEFAULT VALUES")
        return 7

    @app.task(name="order", max_attempts=1, keep_result="1h")
    async def order() -> int:
        return await current_job().transaction("charge", store.transaction, charge)

    ref = await order.enqueue()
    await app.run(burst=True, signals=False)
    assert (await ref.result(timeout=5), await sql.execute("TABLE charges")) == (7, "SELECT 1")


@pytest.mark.parametrize("store", ["implicit"], indirect=True)
async def test_transactions_and_joined_connections_report_an_unknown_outcome(store, proxy, sql):
    """Postgres commits an enqueue, but a proxy makes the client receive an error in reply. The
    caller gets an error that says the outcome is unknown, and the job is stored. This holds for
    `tx.commit`, and for an enqueue on an autocommit connection passed to `store.join`.
    """
    await on_commit(sql, f"INSERT ON {JOBS}")
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", 0)
    await check_unknown(tx.commit())
    with pytest.raises(DatabaseError, match="may have taken effect"):
        await tx.enqueue_tx("q", 0)
    raw = await asyncpg.connect(proxy.url)
    await check_unknown(store.join(raw).enqueue_tx("q", 0))
    await raw.close()
    async with await psycopg.AsyncConnection.connect(proxy.url, autocommit=True) as raw:
        await check_unknown(store.join(raw).enqueue_tx("q", 0))

    def enqueue():
        with psycopg.connect(proxy.url, autocommit=True) as raw:
            store.join(raw).enqueue_tx("q", 0)

    await check_unknown(asyncio.to_thread(enqueue))
    assert await sql.execute(f"TABLE {JOBS}") == "SELECT 4"


@pytest.mark.parametrize(
    "action", [None, "PERFORM pg_cancel_backend(pg_backend_pid()), pg_sleep(30)"]
)
async def test_a_certain_rollback_sets_not_written(store, sql, action):
    """An enqueue fails during its commit, in a way that proves that Postgres rolled it back, such
    as a violated deferred constraint. No job is stored. The DatabaseError says so by having
    `not_written` set to True.
    """
    if action:
        await on_commit(sql, f"INSERT ON {JOBS}", action)
    else:
        await sql.execute(f"ALTER TABLE {JOBS} ADD UNIQUE (payload) INITIALLY DEFERRED")
    with pytest.raises(DatabaseError) as caught:
        await store.queue("q").enqueue_many([0, 0])
    assert (caught.value.not_written, await sql.execute(f"TABLE {JOBS}")) == (True, "SELECT 0")


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.parametrize("setting", ["statement_timeout", "lock_timeout"])
async def test_a_timeout_behind_a_table_lock_sets_not_written(direct, sql, setting):
    """Another session has locked the jobs table, so an enqueue and the `release` of a claimed job
    both time out. Both errors have `not_written` set, which says that nothing was stored. Once the
    table is unlocked, the same `release` succeeds.
    """
    queue = direct.queue("q")
    await queue.enqueue(0)
    [handle] = await queue.claim_batch("w", 1)
    await configure(direct, f"SET {setting} = 300")
    async with sql.transaction():
        await sql.execute(f"LOCK {JOBS} IN SHARE MODE")
        errors = await asyncio.gather(queue.enqueue(1), handle.release(), return_exceptions=True)
    assert [error.not_written for error in errors] == [True, True]
    assert await handle.release()
    assert await sql.fetchval(f"SELECT array_agg(attempts) FROM {JOBS}") == [0]


@pytest.mark.slow
@pytest.mark.oldest
async def test_a_locked_row_fails_only_its_own_ack_even_if_another_session_waits_first(
    direct, postgres_url, sql
):
    """A store acknowledges three claimed jobs concurrently. Another session has locked one job's
    row, and yet another is already waiting for that row. Only the locked job's `ack` times out,
    with `not_written` set on the error to show that it changed nothing. The other two calls
    succeed.
    """
    ids = await direct.queue("q").enqueue_many(range(3))
    handles = await direct.queue("q").claim_batch("w", 3)
    await configure(direct, "SET statement_timeout = 400")
    lock = f"SELECT FROM {JOBS} WHERE id = {ids[0]} FOR UPDATE"
    other = await asyncpg.connect(postgres_url)
    async with sql.transaction():
        await sql.execute(lock)
        waiter = asyncio.create_task(other.execute(lock))
        while not await sql.fetchval("SELECT pg_blocking_pids($1)", other.get_server_pid()):
            pass
        first, *rest = await asyncio.gather(*(h.ack() for h in handles), return_exceptions=True)
    await waiter
    await other.close()
    assert (first.not_written, rest) == (True, [True, True])


@pytest.mark.parametrize("listen", ["UNLISTEN *", "LISTEN own"])
async def test_a_job_stored_despite_a_cancel_request_is_not_reported_as_not_written(
    direct, sql, listen
):
    """Another session calls `pg_cancel_backend` while an enqueue is committing. Whenever the job is
    stored despite this, the caller does not get a DatabaseError with `not_written` set. That flag
    would wrongly tell the caller that a retry is safe.
    """
    await on_commit(sql, f"INSERT ON {JOBS}", "NOTIFY own")
    await configure(direct, "SET commit_delay = 100000", "SET commit_siblings = 0")
    await configure(direct, "SET log_min_duration_statement = 0", "SET log_min_messages = debug1")
    await configure(direct, "SET trace_notify = on", listen)
    # A transaction that notifies holds this lock while it commits.
    cancel = (
        "SELECT pg_cancel_backend(pid) FROM pg_locks JOIN pg_stat_activity USING (pid) "
        "WHERE datname = current_database() AND locktype = 'object' AND objid = 0"
    )
    for _ in range(3):
        call = asyncio.create_task(direct.queue("q").enqueue(0))
        while not (call.done() or await sql.fetchval(cancel)):
            pass
        [result] = await asyncio.gather(call, return_exceptions=True)
        stored = await sql.fetch(f"DELETE FROM {JOBS} RETURNING id")
        assert not (stored and isinstance(result, DatabaseError) and result.not_written)


@pytest.mark.parametrize("store", ["implicit"], indirect=True)
async def test_a_cancellation_is_unknown_if_the_session_is_lost(store, proxy, sql, monkeypatch):
    """An enqueue commits, but the server answers with a "query cancelled" error, and the connection
    is lost before the store can check what happened. The enqueue raises an error that says the
    outcome is unknown.
    """
    await on_commit(sql, f"INSERT ON {JOBS}")
    proxy.state = b"57014"
    monkeypatch.setattr(driver, "holds", AsyncMock(side_effect=ConnectionResetError))
    await check_unknown(store.queue("q").enqueue(0))
