"""Recognize the servers that speak Postgres's protocol, but do not give all of its guarantees."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import logging
from typing import TYPE_CHECKING, Final

import asyncpg
from sqlalchemy import Boolean, exists, literal_column, select, table

from alkstore_core import DatabaseError, Finding
from alkstore_core.sql.drivers.dbapi import Fault
from alkstore_core.sql.op import stepwise
from alkstore_core.support.logs import event
from alkstore_postgres._connection.dedicated import connect_like
from alkstore_postgres._connection.lease import GRACE
from alkstore_postgres._connection.pool import classify, server_error
from alkstore_postgres._connection.poolers import Connector, holds

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator

    from sqlalchemy.ext.asyncio import AsyncEngine

    from alkstore_core.sql.op import Op
    from alkstore_postgres._connection.driver import AutoDriver

_log = logging.getLogger("alkstore_postgres")

_SIGNS: Final = {
    "CockroachDB": "strpos(version(), 'CockroachDB') > 0",
    "YugabyteDB": "strpos(version(), '-YB-') > 0",
    # Aurora DSQL's `version()` looks like that of plain Postgres.
    "Aurora DSQL": (
        "CASE WHEN has_schema_privilege(to_regnamespace('sys'), 'USAGE') "
        "THEN to_regproc('sys.dsql_major_version') IS NOT NULL END"
    ),
}
_HAS_CITUS: Final = "has_table_privilege(to_regclass('pg_dist_partition'), 'SELECT')"

IDENTIFY = select(*(literal_column(each, Boolean) for each in (_HAS_CITUS, *_SIGNS.values())))
IS_DISTRIBUTED = select(exists().select_from(table("pg_dist_partition")))

_UNSUPPORTED: Final = (
    "the server is {}, which alkstore does not support, because it lacks features that the "
    "guarantees of jobs and streams depend on; use Postgres"
)
_NOT_ATOMIC: Final = (
    "this database has Citus distributed or reference tables, which do not commit atomically with "
    "alkstore's tables: a job can start before its row is visible, and after a crash a once or "
    "job.transaction write to them can repeat; keep such rows in the coordinator's local tables, "
    "or guard those writes with a unique constraint and let jobs retry if their row is missing"
)


@stepwise
def check_server_kind() -> Op[list[Finding]]:
    """Report a server that is not Postgres, or whose tables are on several nodes."""
    ((has_citus, *matches),) = (yield IDENTIFY, {}).rows
    found = {}
    if name := next(itertools.compress(_SIGNS, matches), None):
        found["postgres.server.unsupported"] = _UNSUPPORTED.format(name)
    if has_citus and (yield IS_DISTRIBUTED, {}).rows[0][0]:
        found["postgres.server.distributed"] = _NOT_ATOMIC
    return [Finding(code=code, severity="warning", message=text) for code, text in found.items()]


async def log_server_kind(driver: AutoDriver, describe: str) -> None:
    """Log the findings of `check_server_kind`. Its failure must not stop the store."""
    with contextlib.suppress(DatabaseError):
        for finding in await driver.run_inline(check_server_kind):
            _log.warning("%s: %s", describe, finding.message, extra=event("server.unsupported"))


@contextlib.asynccontextmanager
async def naming_other_servers(target: str | AsyncEngine) -> AsyncGenerator[None]:
    """If the block fails on a server that is not Postgres, make the error say so."""
    try:
        yield
    except Exception as error:
        # Do not connect again to identify the server after a connection or login failure. That
        # would double the wait, or could lock the role out.
        is_denied = isinstance(server_error(error), asyncpg.InvalidAuthorizationSpecificationError)
        if is_denied or classify(error) is Fault.CONNECTION or not (name := await _ask(target)):
            raise
        raise DatabaseError(f"{_UNSUPPORTED.format(name)} ({error})") from error


async def _ask(target: str | AsyncEngine) -> str | None:
    """Return the name of the server's product if it is one of `_SIGNS`, or else `None`.

    Where possible, avoid session settings and SQLAlchemy, since either may have caused the error.
    """
    with contextlib.suppress(Exception), contextlib.ExitStack() as stack:
        async with asyncio.timeout(GRACE):
            if isinstance(target, str):
                connection = await Connector(target, GRACE, None, None).connect()
            else:
                connection = await connect_like(target)
            stack.callback(connection.terminate)
            for name, sign in _SIGNS.items():
                if await holds(connection, sign):
                    return name
    return None
