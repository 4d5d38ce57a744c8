"""Build the indexes that revisions add to existing tables, without blocking writers.

A plain CREATE INDEX stops every write while it waits for its lock and reads the table. A concurrent
build cannot run in a transaction, so it runs after the migration commits. Statements are correct
without these indexes, and the catalog shows which are still missing.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from typing import TYPE_CHECKING, Final

from sqlalchemy import Text, bindparam, column, func, select, table

from alkstore_core import DatabaseError
from alkstore_core.sql.op import stepwise
from alkstore_postgres._connection.dedicated import configure_long_lived
from alkstore_postgres._connection.poolers import holds
from alkstore_postgres._schema import database_errors, lock_key, upgrade_command
from alkstore_postgres.migrations import added_indexes, concurrent_build, qualified

if TYPE_CHECKING:
    import asyncpg
    from sqlalchemy.ext.asyncio import AsyncEngine

    from alkstore_core.sql.op import Op
    from alkstore_postgres._connection.poolers import Connect

_log = logging.getLogger("alkstore_postgres")

OPEN_WAIT_S: Final = 2.0
"""Seconds that opening a store waits for an index build, which then continues in the background."""

_POLL_S: Final = 0.2
_POOLER_WAIT_S: Final = 5.0
_NO_TIMEOUT: Final = 365 * 86_400.0

_catalog = table("pg_index", column("indexrelid"), column("indisvalid"))
IS_VALID = select(_catalog.c.indisvalid).where(
    _catalog.c.indexrelid == func.to_regclass(bindparam("name", type_=Text))
)
# The index name is inserted in hexadecimal, so that it needs no quoting.
_IS_VALID_SQL: Final = (
    "(SELECT indisvalid FROM pg_index "
    "WHERE indexrelid = to_regclass(convert_from(decode('{}', 'hex'), 'UTF8')))"
)
# Begins the transaction that holds the build lock. At READ COMMITTED an idle transaction has no
# snapshot, so the concurrent build does not wait for it.
_BEGIN_HOLDING: Final = (
    "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = 0"
)


@stepwise
def missing_indexes(schema: str, revision: str = "head") -> Op[list[str]]:
    """Return the names of the indexes that are absent or whose build has not finished."""
    missing = []
    for name in added_indexes(to=revision):
        rows = (yield IS_VALID, {"name": qualified(schema, name)}).rows
        if not (rows and rows[0][0]):
            missing.append(name)
    return missing


async def has_all_indexes(engine: AsyncEngine, schema: str, time_limit: float) -> bool:
    """Return whether all added indexes have been built, without opening a store."""
    names = [qualified(schema, name) for name in added_indexes()]
    with database_errors(f"cannot read schema {schema!r}"):
        async with asyncio.timeout(time_limit), engine.connect() as connection:
            return all([await connection.scalar(IS_VALID, {"name": name}) for name in names])


async def build_indexes(
    connect: Connect,
    schema: str,
    lock_timeout: float = 0,
    *,
    revision: str = "head",
) -> None:
    """Build the missing indexes, one process at a time. A `lock_timeout` of 0 waits forever.

    Through a pooler, the role's own timeouts apply.

    Raises:
        DatabaseError: a build failed or timed out. Calling again starts it over.

    """
    failed = f"cannot build the indexes of schema {schema!r}"
    key, deadline = lock_key(f"{schema}\0indexes"), time.monotonic() + lock_timeout
    with database_errors(failed), contextlib.ExitStack() as opened:
        holder = connection = await connect()
        opened.callback(connection.terminate)
        pooled = not await configure_long_lived(connection, "alkstore index build")
        if pooled:
            # Through a pooler, a lock can be held only in a transaction. A concurrent build cannot
            # run in one, so a second connection holds the lock.
            holder = await connect()
            opened.callback(holder.terminate)
        else:
            await connection.execute(
                f"SET statement_timeout = 0; SET lock_timeout = {int(lock_timeout * 1000)}"
            )
        # Poll for the lock. A blocking lock call would hold a snapshot, and the other process's
        # build would wait for that snapshot: a deadlock.
        while not await _try_lock(holder, key, pooled=pooled):
            if lock_timeout and time.monotonic() > deadline:
                raise DatabaseError(f"{failed}: another process is still building them")
            await asyncio.sleep(_POLL_S)
        for name, definition in added_indexes(to=revision).items():
            is_valid = _IS_VALID_SQL.format(qualified(schema, name).encode().hex())
            # Use a timeout behind a pooler. If `holder` occupies the pooler's only server session,
            # this query would otherwise wait forever.
            if not await holds(connection, is_valid, timeout=_POOLER_WAIT_S if pooled else None):
                for statement in concurrent_build(schema, name, definition):
                    await connection.execute(statement, timeout=_NO_TIMEOUT)
        await holder.execute("COMMIT" if pooled else f"SELECT pg_advisory_unlock({key}); RESET ALL")


async def _try_lock(connection: asyncpg.Connection, key: int, *, pooled: bool) -> bool:
    if not pooled:
        return await holds(connection, f"pg_try_advisory_lock({key})")
    await connection.execute(_BEGIN_HOLDING)
    if not (locked := await holds(connection, f"pg_try_advisory_xact_lock({key})")):
        await connection.execute("COMMIT")
    return locked


async def build_or_warn(connect: Connect, schema: str, revision: str, wait: float = 0) -> None:
    """Build the missing indexes. A failure is only logged, because the store works without them.

    A nonzero `wait` is the lock timeout in seconds. In that case errors are raised, except for a
    missing privilege.
    """
    try:
        await build_indexes(connect, schema, wait, revision=revision)
    except Exception as error:
        if wait and getattr(error.__cause__, "sqlstate", None) != "42501":  # insufficient_privilege
            raise
        _log.warning("%s; tasks are slower until you run `%s`", error, upgrade_command(schema))
