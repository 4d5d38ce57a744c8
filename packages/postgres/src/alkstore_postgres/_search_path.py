"""Refuse a store whose deployment has its own `search_path`, but has chosen no schema for jobs.

Only the path with which a session started describes the deployment. A later SET may be for one
tenant, and behind a pooler it may even be another client's.
"""

from __future__ import annotations

import asyncio
import os
import re
from typing import TYPE_CHECKING, Final

from sqlalchemy import text

from alkstore_core.support.search_paths import own_schema, refuse_own_schema
from alkstore_postgres._adapters.adapter import first_row
from alkstore_postgres._connection.dedicated import connect_like
from alkstore_postgres._connection.poolers import is_direct
from alkstore_postgres._connection.url_security import inherited_settings
from alkstore_postgres._connection.urls import for_asyncpg
from alkstore_postgres._schema import database_errors

if TYPE_CHECKING:
    from sqlalchemy.ext.asyncio import AsyncEngine

    from alkstore_core.sql.joining.adapters import Adapter

_CURRENT: Final = (
    "SELECT current_setting('search_path'), "
    "(SELECT nspname::text FROM pg_catalog.pg_namespace WHERE nspname = session_user), "
    "has_table_privilege(to_regclass('pg_catalog.pg_settings'), 'SELECT') "
    "AND has_function_privilege(to_regprocedure('pg_catalog.pg_show_all_settings()'), 'EXECUTE')"
)
_INITIAL: Final = "SELECT reset_val FROM pg_catalog.pg_settings WHERE name = 'search_path'"
_IN_OPTIONS: Final = re.compile(r"\bsearch[_-]path=((?:\\.|\S)+)")


def check_url_path(url: str, describe: str) -> None:
    """Check the path that libpq would take from a URL, its service or `PGOPTIONS`.

    An application's connection may lack the first, and the store's own lacks the other two.
    """
    query = for_asyncpg(url)[1].query
    options = (inherited_settings(query) | query).get("options", os.environ.get("PGOPTIONS", ""))
    *_, path = "", *_IN_OPTIONS.findall(options)
    refuse_own_schema(describe, query.get("search_path", path.replace("\\", "")))


async def check_search_path(
    engine: AsyncEngine, describe: str, time_limit: float | None, *, is_shared: bool
) -> None:
    """Check the path that the URL, the role, the database or a shared engine sets.

    Raises:
        InvalidArgument: It starts with a schema of the deployment's own.

    """
    with database_errors(f"cannot use the {describe}"):
        async with asyncio.timeout(time_limit), engine.connect() as connection, connection.begin():
            current, user_schema, may_read = (await connection.execute(text(_CURRENT))).one()
            path = await connection.scalar(text(_INITIAL)) if may_read else current
        if is_shared and path != current and own_schema(current, user_schema):
            path = await _path_on_connect(engine) or path
    refuse_own_schema(describe, path, user_schema)


async def may_have_own_schema(adapter: Adapter, *, is_shared: bool) -> bool:
    """Return whether an application's connection started with a schema of its own.

    That may be a tenant's, so only the store's own connection can decide on a refusal. With a
    shared engine, whose listeners may have set it, the current path counts too.
    """
    path, user_schema, may_read = await first_row(adapter, _CURRENT) or ("", None, False)
    if may_read and not (is_shared and own_schema(path, user_schema)):
        (path,) = await first_row(adapter, _INITIAL) or (path,)
    return own_schema(path, user_schema) is not None


async def _path_on_connect(engine: AsyncEngine) -> str | None:
    """Return the path that an engine's "connect" listeners set, or `None` behind a pooler."""
    connection = await connect_like(engine)
    try:
        return str(await connection.fetchval(_CURRENT)) if await is_direct(connection) else None
    finally:
        connection.terminate()
