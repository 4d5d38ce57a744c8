"""A database that was copied without its sequences or its rows is reported, with a remedy."""

import asyncio

import pytest

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres.cli import main
from alkstore_postgres.migrations import REVISION_TABLE, VERSION_TABLE

RESTART = "ALTER SEQUENCE alkstore.__alkstore_{}_seq RESTART"


def repair_in(message):
    """Return the SQL statement with which a message ends."""
    return message[message.index("SELECT setval") :]


async def subscribe(store):
    """Wait briefly for the consumer's next event."""
    async with store.stream("orders").subscribe("billing") as events:
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(events.recv(), 0.2)


async def read(store):
    """Read the consumer's next events."""
    assert [] == await store.stream("orders").read_from_consumer("billing", 10)


@pytest.mark.parametrize(("consume", "severity"), [(subscribe, "warning"), (read, "error")])
async def test_a_consumer_reports_a_sequence_that_is_behind(store, sql, caplog, consume, severity):
    """After an incomplete restore, the Postgres sequence that numbers events is lower than a
    consumer's saved offset, so the consumer would miss new events. Reading the stream logs this
    problem once, with SQL that repairs the sequence. After that SQL is run, the consumer gets new
    events.
    """
    orders = store.stream("orders")
    last = [await orders.publish(number) for number in range(3)][-1]
    await orders.save_offset("billing", last)
    await orders.save_offset("stopped for good", 2**63 - 1)
    if severity == "warning":  # Only the saved offset remains as evidence.
        await orders.trim_to(last)
    await read(store)
    assert ([], "") == (await store.diagnose(), caplog.text)

    await sql.execute(RESTART.format("events_offset"))
    await consume(store)
    await consume(store)
    (record,), (finding,) = caplog.records, await store.diagnose()
    assert (severity.upper(), "alkstore.sequence.behind") == (record.levelname, record.event_name)
    assert (severity, "postgres.sequence.behind") == (finding.severity, finding.code)
    assert record.message == finding.message

    for number in range(2):  # A repeated repair must not set the sequence back.
        await sql.execute(repair_in(finding.message))
        await orders.publish(number)
    assert [4, 5] == [event.offset for event in await orders.read_from_consumer("billing", 10)]
    assert [] == await store.diagnose()


@pytest.mark.parametrize("next_value", [1, 3, 4, 100])
async def test_the_repair_of_a_restarted_sequence_shows_the_stored_events(store, sql, next_value):
    """Both sequences were restarted, after three jobs and events. Whether their next values are too
    low, right or high, the advised repairs make the events readable and never lower those values.
    """
    await store.stream("orders").publish_many(range(3))
    await store.queue("mail").enqueue_many(range(3))
    for name in ("events_offset", "jobs_id"):
        await sql.execute(f"{RESTART.format(name)} WITH {next_value}")
    for finding in await store.diagnose():
        await sql.execute(repair_in(finding.message))
    assert (3, []) == (len(await store.stream("orders").read_since(0, 9)), await store.diagnose())
    assert await store.stream("orders").publish(3) >= max(next_value, 4)
    assert await store.queue("mail").enqueue(3) >= max(next_value, 4)


async def test_reading_after_a_distant_offset_is_no_error(store, caplog):
    """A stream has one event, and `read_since` is called with the offset one billion. It returns no
    events. It also logs no warning about an incompletely restored database, because a caller may
    pass any offset.
    """
    await store.stream("orders").publish(1)
    assert ([], "") == (await store.stream("orders").read_since(10**9, 10), caplog.text)


async def test_diagnose_reports_job_ids_that_are_behind(store, sql):
    """After an incomplete restore, the Postgres sequence for job ids would issue a dead job's id
    again. `diagnose` reports this with SQL to repair it, and after that SQL is run a new job gets
    an unused id.
    """
    queue = store.queue("mail")
    await queue.enqueue(1)
    await (await queue.claim_one("w")).fail("broken")
    await sql.execute(RESTART.format("jobs_id"))
    (finding,) = await store.diagnose()
    await sql.execute(repair_in(finding.message))
    assert (2, []) == (await queue.enqueue(2), await store.diagnose())


@pytest.mark.parametrize("migrate", [True, False])
async def test_a_restore_without_rows_names_the_remedies(postgres_url, sql, capsys, migrate):
    """The tables that record a schema's revision are empty, as after restoring a backup without its
    data. `open` and `alkstore-postgres upgrade` both fail, with advice to copy the missing rows
    from the original database. Once those rows are back, the store opens.
    """
    async with PostgresStore(postgres_url):
        pass
    for table in (REVISION_TABLE, VERSION_TABLE):
        await sql.execute(f"CREATE TABLE {table} AS TABLE alkstore.{table}")
        await sql.execute(f"TRUNCATE alkstore.{table}")
    store = PostgresStore(postgres_url, opts=PostgresOpts(migrate=migrate))
    with pytest.raises(DatabaseError, match=r"is empty.*copy the rows.*or drop the schema"):
        await store.open()
    assert 2 == await asyncio.to_thread(main, ["upgrade", "--url", postgres_url])
    assert "copy the rows" in capsys.readouterr().err

    for table in (REVISION_TABLE, VERSION_TABLE):
        await sql.execute(f"INSERT INTO alkstore.{table} TABLE public.{table}")
    async with store:
        assert 1 == await store.queue("mail").enqueue(1)
