"""Create databases with the schema of an earlier release."""

import contextlib
import sqlite3

from server import sqlalchemy_url
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_postgres.migrations import run, scripts
from alkstore_sqlite import SqliteStore

UNDO = {
    2: """
        DROP TABLE __alkstore_records;
        DROP INDEX __alkstore_jobs_ref;
        DROP INDEX __alkstore_dead_jobs_ref;
        DELETE FROM __alkstore_meta WHERE key = 'schema_revision';
    """,
    3: """
        DROP TABLE __alkstore_finished_jobs;
        DROP TRIGGER __alkstore_jobs_unpin;
        DROP TRIGGER __alkstore_dead_jobs_unpin;
        DROP INDEX __alkstore_dead_jobs_unreported;
        DROP INDEX __alkstore_records_pinned;
        ALTER TABLE __alkstore_dead_jobs DROP COLUMN reported;
        ALTER TABLE __alkstore_dead_jobs DROP COLUMN pinned_ref;
        ALTER TABLE __alkstore_jobs DROP COLUMN pinned_ref;
        ALTER TABLE __alkstore_jobs DROP COLUMN wait_reason;
        ALTER TABLE __alkstore_jobs DROP COLUMN wait_since;
        ALTER TABLE __alkstore_jobs DROP COLUMN wait_until;
        UPDATE __alkstore_meta SET value = '2' WHERE key = 'schema_revision';
    """,
    4: """
        DROP VIEW __alkstore_enqueue;
        UPDATE __alkstore_meta SET value = '3' WHERE key = 'schema_revision';
    """,
}


async def old_postgres(url, *, create_schema=True, to="0001"):
    """Run the revisions up to `to`."""
    engine = create_async_engine(sqlalchemy_url(url))
    async with engine.begin() as connection:
        if create_schema:
            await connection.exec_driver_sql("CREATE SCHEMA alkstore")
        await connection.run_sync(run, "alkstore", scripts(), to=to)
    await engine.dispose()
    return url


async def old_sqlite(path, revision=1):
    """Create a file, and remove what later revisions added."""
    async with SqliteStore(path):
        pass
    with contextlib.closing(sqlite3.connect(path)) as connection:
        for undone in sorted(UNDO, reverse=True):
            if undone > revision:
                connection.executescript(UNDO[undone])
    return str(path)
