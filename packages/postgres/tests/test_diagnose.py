"""`diagnose` reports the sessions that hold back stream readers or vacuum."""

import asyncio

import asyncpg
import pytest

from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres import _diagnosis as diagnosis


async def test_diagnose_names_the_open_transaction_that_blocks_a_stream(store, sql, monkeypatch):
    """A transaction publishes to a stream and stays open, which holds back that stream's readers.
    `diagnose` reports `postgres.stream.held`, with the stream's name and the SQL that would
    terminate the transaction's session.
    """
    assert [] == await store.diagnose()
    monkeypatch.setattr(diagnosis, "NOTES", _at_once(diagnosis.NOTES))
    await store.stream("s").publish(1)
    assert [] == await store.diagnose()
    async with store.begin_tx() as tx:
        await tx.publish_tx("s", 2)
        pid = await sql.fetchval(
            "SELECT pid FROM pg_stat_activity WHERE state = 'idle in transaction' "
            "AND datname = current_database()"
        )
        (finding,) = await store.diagnose()
    assert "postgres.stream.held" == finding.code
    assert "'s'" in finding.message
    assert f"pg_terminate_backend({pid})" in finding.message


async def test_diagnose_names_the_session_with_an_old_snapshot(store, sql, monkeypatch):
    """While a REPEATABLE READ transaction stays open, `diagnose` reports `postgres.snapshot.old`
    with its backend's process id.
    """
    monkeypatch.setattr(diagnosis, "SNAPSHOTS", _at_once(diagnosis.SNAPSHOTS))
    async with sql.transaction(isolation="repeatable_read"):
        await sql.fetch("SELECT 1")
        findings = await store.diagnose()
    messages = [finding.message for finding in findings]
    (message,) = [text for text in messages if f"backend {sql.get_server_pid()} " in text]
    assert "in a transaction that has been open for 0 s" in message
    assert {"postgres.snapshot.old"} == {finding.code for finding in findings}


@pytest.mark.parametrize("lock", ["UPDATE account SET id = 1", "SELECT pg_advisory_xact_lock(1)"])
async def test_diagnose_names_the_holder_of_a_row_lock(store, sql, postgres_url, monkeypatch, lock):
    """Two sessions wait in line. Neither is blamed, and short or advisory waits do not count."""
    await sql.execute("CREATE TABLE account AS SELECT 1 AS id")
    others = [await asyncpg.connect(postgres_url) for _ in range(2)]
    waiting = "SELECT count(waitstart) FROM pg_locks WHERE pid = ANY($1)"
    async with sql.transaction():
        await sql.execute(lock)
        calls = asyncio.gather(*(each.execute(lock) for each in others))
        while await sql.fetchval(waiting, [each.get_server_pid() for each in others]) < 2:
            pass
        early = await store.diagnose()
        monkeypatch.setattr(diagnosis, "LOCK_WAITS", _at_once(diagnosis.LOCK_WAITS))
        findings = await store.diagnose()
    await calls
    await asyncio.gather(*(each.close() for each in others))
    assert early == await store.diagnose() == []
    expected = ("postgres.lock.held", "info", f"pg_terminate_backend({sql.get_server_pid()})")
    found = [(each.code, each.severity, each.message.split()[-1]) for each in findings]
    assert found == ([] if "advisory" in lock else [expected])


def _at_once(statement):
    """Return the statement without its last condition, which is the minimum age of a finding."""
    bare = statement._generate()
    bare._where_criteria = statement._where_criteria[:-1]
    return bare


async def test_the_statement_that_ends_a_cache_does_not_stall_streams(store, sql):
    """The statement gives up if a reader's transaction stays open, so that publishers go on."""
    await sql.execute("ALTER SEQUENCE alkstore.__alkstore_events_offset_seq CACHE 20")
    (finding,) = await store.diagnose()
    statement = finding.message.rpartition(": ")[2]
    async with store.begin_tx() as tx:
        await tx.read_since_tx("s", 0, 10)
        with pytest.raises(asyncpg.LockNotAvailableError):
            await sql.execute(statement, timeout=30)
        assert await store.stream("s").publish(1) > 0
    await sql.fetch(statement)  # Unlike `execute`, this accepts only a single statement.
    assert [] == await store.diagnose()


async def test_the_statement_that_ends_a_cache_quotes_the_schema(postgres_url, sql):
    """Quotes in the schema's name stay part of the name."""
    async with PostgresStore(postgres_url, opts=PostgresOpts(schema="it's \"$$")) as store:
        await sql.execute("""ALTER SEQUENCE "it's ""$$".__alkstore_jobs_id_seq CACHE 20""")
        (finding,) = await store.diagnose()
        await sql.execute(finding.message.rpartition(": ")[2])
        assert [] == await store.diagnose()


@pytest.mark.parametrize("sequence", ["events_offset", "jobs_id"])
async def test_diagnose_gives_the_statement_that_ends_a_sequences_cache(store, sql, sequence):
    """It also takes effect in a session that has already cached values."""
    name = f"alkstore.__alkstore_{sequence}_seq"
    draw = store.queue("q").enqueue if sequence == "jobs_id" else store.stream("s").publish
    await sql.execute(f"ALTER SEQUENCE {name} CACHE 20")
    await draw(1)
    (finding,) = await store.diagnose()
    assert ("postgres.sequence.cached", "warning") == (finding.code, finding.severity)
    await sql.execute(finding.message.rpartition(": ")[2])
    assert await sql.fetchval(f"SELECT nextval('{name}')") < await draw(2)
    assert [] == await store.diagnose()
