"""Refuse to follow a framework to another database while jobs wait at the URL's own address."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Final

import asyncpg

from alkstore_core import DatabaseError, InvalidArgument
from alkstore_core.sql.tables import dead_jobs, jobs
from alkstore_core.support.urls import hiding_locals
from alkstore_postgres._connection.hosts import Servers
from alkstore_postgres._connection.logins import latest_url
from alkstore_postgres._connection.urls import describe, parameters_of, servers
from alkstore_postgres._identity import Identity, identity_sql
from alkstore_postgres._schema import database_errors
from alkstore_postgres.migrations import qualified

if TYPE_CHECKING:
    from alkstore_postgres.opts import PostgresOpts

_PLACEHOLDER_TIMEOUT: Final = 2.0
"""Seconds to wait for the URL's own address, which is often a placeholder that never answers."""


async def refuse_to_strand_jobs(url: str, opts: PostgresOpts) -> None:
    """Compare a URL's database with the one to which the store has just connected.

    Raises:
        InvalidArgument: They differ, and the URL's own has jobs.

    """
    new = latest_url(url)
    with hiding_locals():
        if new == url or _address(new) == _address(url):
            return
    old = None
    # If the URL's own address or login does not work, no store can have been opened with it.
    with contextlib.suppress(OSError, DatabaseError, asyncpg.PostgresError, asyncpg.InterfaceError):
        old = await _identify(url, opts.schema, _PLACEHOLDER_TIMEOUT, only_with_jobs=True)
    if old is None:
        return
    with database_errors(f"cannot use the {describe(new)}"):
        found = await _identify(new, opts.schema, opts.connect_timeout, only_with_jobs=False)
    # The OIDs are not enough, because two servers that were set up alike have the same.
    if found != old:
        raise InvalidArgument(
            f"the database backend chooses the {describe(new)}, but the settings name the "
            f"{describe(url)}, which has jobs that this store would not run. If they are this "
            "deployment's, first let them finish, or move them with `alkstore copy`. Then put "
            "the backend's NAME, HOST and PORT into DATABASES"
        )


def _address(url: str) -> object:
    return describe(url), servers(url), parameters_of(url).get("service")


async def _identify(
    url: str, schema: str, seconds: float, *, only_with_jobs: bool
) -> Identity | None:
    connection = await Servers(url, timeout=seconds, statement_cache_size=0).connect()
    try:
        await connection.execute("BEGIN", timeout=seconds)  # Keep one session behind a pooler.
        row = await connection.fetchrow(identity_sql(schema), timeout=seconds)
        if row is not None and only_with_jobs:
            live, dead = (qualified(schema, table.name) for table in (jobs, dead_jobs))
            query = f"SELECT EXISTS (TABLE {live}) OR EXISTS (TABLE {dead})"
            if not await connection.fetchval(query, timeout=seconds):
                return None
    finally:
        await connection.close()
    return None if row is None else Identity(*row)
