"""Running the engine's operations on the application's SQLAlchemy connections."""

import asyncio
import gc

import pytest
from async_connection_driver import AsyncConnectionDriver
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import DatabaseError
from alkstore_core.jobspec import JobSpec
from alkstore_core.spi import Claim, Entry
from alkstore_core.sql.drivers import compile as connection_drivers
from alkstore_core.sql.drivers.compile import Compiler
from alkstore_core.sql.op import Mode
from alkstore_core.sql.ops import claims, dead_letters, locks, queues, streams, transfer
from alkstore_core.sql.tables import metadata
from alkstore_sqlite import prepare_engine

SPEC = JobSpec(
    priority=0,
    delay=None,
    run_at=None,
    expires=None,
    max_attempts=3,
    visibility_timeout_s=300,
    backoff_base_s=5,
    dead_letter_retention_s=None,
    headers=None,
)


@pytest.fixture
async def connection(tmp_path):
    """A connection to a database with our tables, in a transaction."""
    engine = prepare_engine(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/ops.db"))
    async with engine.connect() as opened:
        await opened.run_sync(metadata.create_all)
        await opened.commit()
        await opened.begin()
        yield opened
    await engine.dispose()


@pytest.fixture
def run(connection):
    """A function that runs an operation with the time fixed at 1,000."""
    driver = AsyncConnectionDriver(connection, lambda: 1_000)

    async def run_op(op, *args):
        return await driver.run(Mode.WRITE, op, *args)

    return run_op


async def test_operations_work_on_an_async_sqlalchemy_connection(run):
    """The internal SQL functions of alkstore are run on a SQLAlchemy `AsyncConnection` with
    aiosqlite. Jobs inserted that way can be claimed and acknowledged, and events appended to a
    stream can be read back.
    """
    payloads = [b"1", '"\\u0000 😀"'.encode(), b"3"]
    assert [1, 2, 3] == await run(queues.insert_jobs, "q", payloads, SPEC)
    assert [4] == await run(queues.insert_jobs, "q", [b"4"], SPEC)
    jobs = await run(claims.claim, "q", "w", 10)
    assert [*payloads, b"4"] == [job.payload for job in jobs]
    assert 1 == await run(queues.ack, "q", [Claim(1, 1)])
    assert 1 == await run(queues.ack, "q", [Claim(1, 1), Claim(2, 1)])
    assert [3, 4] == await run(queues.extend, "q", [Claim(3, 1), Claim(4, 1)], 60)
    assert await run(queues.requeue, "q", Claim(3, 1), 60, "boom")
    assert await run(dead_letters.bury, "q", Claim(4, 1), "boom")
    assert 5 == await run(dead_letters.redrive, "q", 4)
    assert [1, 2] == await run(streams.append, "s", [Entry(b"1", "k"), Entry(b"2")])
    assert [2] == [event.offset for event in await run(streams.read, "s", 1, 10)]
    assert [None, 1, 1] == [
        await run(streams.save_offset, "s", "c", 1),
        await run(streams.get_offset, "s", "c"),
        await run(locks.acquire, "l", "a", 60),
    ]
    assert 2 == len(await run(transfer.dump, "jobs", None, 10))


async def test_a_cancelled_operation_runs_to_its_end(connection, run):
    """An asyncio task is cancelled while it inserts 5,000 jobs on a SQLAlchemy `AsyncConnection`.
    The insert completes before CancelledError is raised, so all 5,000 jobs can then be claimed on
    that connection.
    """
    task = asyncio.create_task(run(queues.insert_jobs, "q", [b"1"] * 5_000, SPEC))
    await asyncio.sleep(0)
    await asyncio.sleep(0)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    assert 5_000 == len(await run(claims.claim, "q", "w", 10_000))
    await connection.rollback()


async def test_a_driver_error_is_wrapped_in_database_error(connection, run):
    """The jobs table has been dropped, so alkstore's query for a job fails. The caller gets a
    DatabaseError whose `__cause__` is the database driver's OperationalError.
    """
    await connection.exec_driver_sql("DROP TABLE __alkstore_jobs")
    with pytest.raises(DatabaseError, match="no such table") as caught:
        await run(queues.get_job, "q", 1)
    assert "OperationalError" == type(caught.value.__cause__).__name__


@pytest.mark.slow
@pytest.mark.oldest
async def test_discarded_sqlalchemy_engines_leak_no_statement_compilers(store, path, ways):
    """A store keeps `Compiler` objects that cache the SQL for connections passed to `store.join`.
    When an application repeatedly creates a SQLAlchemy engine, enqueues through it and discards it,
    the number of those objects does not grow.
    """

    def compilers() -> int:
        gc.collect()
        return sum(isinstance(thing, Compiler) for thing in gc.get_objects())

    async def join_each() -> None:
        for kind in ways.JOINED:
            async with ways.owner_of(kind, path) as owner:
                await ways.settled(store.join(owner).enqueue_tx("x", 1))

    await join_each()
    alive, kept = compilers(), len(connection_drivers._compilers)
    for _ in range(3):
        await join_each()

    assert kept == len(connection_drivers._compilers)
    # The count may fall, because the stores of earlier tests can be collected meanwhile.
    assert compilers() <= alive
