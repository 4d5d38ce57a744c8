"""Create databases with the schema of release 0.1."""

import contextlib
import sqlite3

from server import sqlalchemy_url
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_postgres.migrations import run, scripts
from alkstore_sqlite import SqliteStore


async def old_postgres(url, *, create_schema=True):
    """Run the first revision only."""
    engine = create_async_engine(sqlalchemy_url(url))
    async with engine.begin() as connection:
        if create_schema:
            await connection.exec_driver_sql("CREATE SCHEMA alkstore")
        await connection.run_sync(run, "alkstore", scripts(), to="0001")
    await engine.dispose()
    return url


async def old_sqlite(path):
    """Create a file, and remove what later revisions added."""
    async with SqliteStore(path):
        pass
    with contextlib.closing(sqlite3.connect(path)) as connection:
        connection.executescript(
            "DROP TABLE __alkstore_records; DROP INDEX __alkstore_jobs_ref; "
            "DROP INDEX __alkstore_dead_jobs_ref; "
            "DELETE FROM __alkstore_meta WHERE key = 'schema_revision'"
        )
    return str(path)
