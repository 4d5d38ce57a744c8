"""Build the indexes that revisions add to existing tables, without blocking writers.

A plain CREATE INDEX stops every write while it waits for its lock and reads the table. A
concurrent build cannot be part of the migration's transaction, so it follows it. Statements are
correct without these indexes, and the catalog shows which are still missing.
"""

from __future__ import annotations

import asyncio
import logging
import time
from typing import TYPE_CHECKING, Final

from sqlalchemy import Text, bindparam, column, func, select, table

from alkstore_core import DatabaseError
from alkstore_postgres._connection.dedicated import make_lasting
from alkstore_postgres._schema import lock_key, told, upgrade_command
from alkstore_postgres.migrations import added_indexes, concurrent_build, qualified

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    import asyncpg
    from sqlalchemy.ext.asyncio import AsyncEngine

    from alkstore_core.sql.op import Op

_log = logging.getLogger(__name__)

OPEN_WAIT_S: Final = 2.0
"""How long opening a store waits for a build before leaving it in the background."""

_POLL_S: Final = 0.2
_NO_TIMEOUT: Final = 365 * 86_400.0

_catalog = table("pg_index", column("indexrelid"), column("indisvalid"))
IS_VALID = select(_catalog.c.indisvalid).where(
    _catalog.c.indexrelid == func.to_regclass(bindparam("name", type_=Text))
)
_IS_VALID_SQL: Final = "SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass($1)"


def missing_indexes(schema: str) -> Op[list[str]]:
    """Return the names of the indexes that are absent or whose build has not finished."""
    missing = []
    for name in added_indexes():
        rows = (yield IS_VALID, {"name": qualified(schema, name)}).rows
        if not (rows and rows[0][0]):
            missing.append(name)
    return missing


async def has_all_indexes(engine: AsyncEngine, schema: str, patience: float) -> bool:
    """Check the indexes without opening a store."""
    names = [qualified(schema, name) for name in added_indexes()]
    with told(f"cannot read schema {schema!r}"):
        async with asyncio.timeout(patience), engine.connect() as connection:
            return all([await connection.scalar(IS_VALID, {"name": name}) for name in names])


async def build_indexes(
    connect: Callable[[], Awaitable[asyncpg.Connection]], schema: str, lock_timeout: float = 0
) -> None:
    """Build the missing indexes, one process at a time. A `lock_timeout` of 0 waits forever.

    Raises:
        DatabaseError: a build failed or timed out. Calling again starts it over.

    """
    failed = f"cannot build the indexes of schema {schema!r}"
    key, deadline = lock_key(f"{schema}\0indexes"), time.monotonic() + lock_timeout
    with told(failed):
        connection = await connect()
        try:
            await make_lasting(connection, "alkstore index build")
            await connection.execute(
                f"SET statement_timeout = 0; SET lock_timeout = {int(lock_timeout * 1000)}"
            )
            # A blocking call would hold a snapshot, and deadlock with the build that waits for it.
            while not await connection.fetchval("SELECT pg_try_advisory_lock($1)", key):
                if lock_timeout and time.monotonic() > deadline:
                    raise DatabaseError(f"{failed}: another process is still building them")
                await asyncio.sleep(_POLL_S)
            for name, definition in added_indexes().items():
                if not await connection.fetchval(_IS_VALID_SQL, qualified(schema, name)):
                    for statement in concurrent_build(schema, name, definition):
                        await connection.execute(statement, timeout=_NO_TIMEOUT)
            await connection.execute(f"SELECT pg_advisory_unlock({key}); RESET ALL")
        finally:
            connection.terminate()


async def build_or_warn(connect: Callable[[], Awaitable[asyncpg.Connection]], schema: str) -> None:
    """Build the missing indexes for an open store, which keeps working if that fails."""
    try:
        await build_indexes(connect, schema)
    except Exception as error:  # noqa: BLE001 - no caller awaits this task's result
        _log.warning("%s; tasks are slower until you run `%s`", error, upgrade_command(schema))
