"""`alkstore-postgres`: create, upgrade and check the schema."""

from __future__ import annotations

import argparse
import asyncio
import os
import sys
from functools import partial
from typing import TYPE_CHECKING, Final, NoReturn

import attrs

from alkstore_core import DatabaseError
from alkstore_core.support.urls import without_secrets
from alkstore_postgres._connection.dedicated import connect_like
from alkstore_postgres._connection.hosts import check_server
from alkstore_postgres._connection.pool import own_engine
from alkstore_postgres._connection.urls import (
    apply_url_options,
    describe,
    places,
    with_store_schema,
)
from alkstore_postgres._indexes import build_indexes, has_all_indexes
from alkstore_postgres._other_servers import naming_other_servers
from alkstore_postgres._schema import LOCK_TIMEOUT, ensure_schema, is_known, revision_of
from alkstore_postgres.migrations import VERSION_TABLE, as_sql, head, scripts
from alkstore_postgres.opts import DEFAULT_SCHEMA, PostgresOpts

if TYPE_CHECKING:
    from collections.abc import Sequence

    from sqlalchemy.ext.asyncio import AsyncEngine

URL: Final = "ALKSTORE_POSTGRES_URL"

TIMEOUT: Final = 30.0
"""The default of `--timeout`, in seconds."""

OK: Final = 0
BEHIND: Final = 1
FAILED: Final = 2


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the command. Return 0 on success, 1 if `check` finds an old schema, and 2 on error."""
    parser = _parser()
    parsed = parser.parse_args(arguments)
    if parsed.command != "sql" and not parsed.url:
        parser.error(f"no database given: pass --url, or set {URL}")
    try:
        opts = PostgresOpts(schema=parsed.schema)
        if parsed.command == "sql":
            # The script must be for the same schema as the other commands.
            if "store_schema" in (url := os.environ.get(URL, "")):
                opts = with_store_schema(url, opts)
            print(_sql(opts.schema, parsed.since), end="")  # noqa: T201 - command output
            return OK
        opts = attrs.evolve(opts, connect_timeout=parsed.timeout)
        return asyncio.run(_online(parsed.command, parsed.url, opts))
    except (DatabaseError, ValueError) as error:
        print(f"alkstore-postgres: {error}", file=sys.stderr)  # noqa: T201 - command output
        return FAILED


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        super().error(without_secrets(message))  # It quotes a misplaced URL.


def _parser() -> argparse.ArgumentParser:
    parser = _Parser(
        prog="alkstore-postgres",
        description="Create, upgrade and check the schema that holds alkstore's tables.",
        epilog="Exit status: 0 done, 1 the schema is not at the newest revision (check), 2 failed.",
    )
    shared = _Parser(add_help=False)
    shared.add_argument(
        "--schema",
        default=DEFAULT_SCHEMA,
        help="schema name (default: the URL's store_schema, or else alkstore)",
    )
    online = _Parser(add_help=False)
    online.add_argument(
        "--url",
        default=os.environ.get(URL),
        help="postgresql://user:password@host:port/database, or 'host=... dbname=...' "
        f"(default: ${URL})",
    )
    online.add_argument(
        "--timeout",
        default=TIMEOUT,
        metavar="DURATION",
        help="timeout for connecting and for each check (default: %(default)g); the "
        f"migration itself may take longer, and waits up to {LOCK_TIMEOUT:g} s for a lock",
    )
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    for name, summary in (
        ("upgrade", "create the schema, or upgrade it to the newest revision"),
        ("current", "print the schema's revision"),
        ("check", "exit with 1 if the schema needs an upgrade; change nothing"),
    ):
        commands.add_parser(name, help=summary, description=summary, parents=[shared, online])
    summary = "print the SQL of the upgrade as a psql script"
    sql = commands.add_parser("sql", help=summary, description=summary, parents=[shared])
    sql.add_argument("--since", default="base", help="current revision (default: no schema yet)")
    return parser


def _sql(schema: str, since: str) -> str:
    known = scripts()
    ours = [script.revision for script in known.walk_revisions()]
    if since != "base" and since not in ours:
        raise DatabaseError(f"there is no revision {since!r}; there are {', '.join(ours)}")
    return as_sql(schema, known, since=since)


async def _online(command: str, url: str, opts: PostgresOpts) -> int:
    opts = apply_url_options(url, opts)
    engine = own_engine(url, opts)
    # Allow one timeout to connect to each server, and one more for the query.
    time_limit = opts.connect_timeout * (max(len(places(url)), 1) + 1)
    try:
        async with naming_other_servers(url):
            before = await revision_of(engine, opts.schema, time_limit)
            if command == "current":
                _tell(before or f"schema {opts.schema!r} does not exist")
            elif command == "check":
                return await _check(engine, opts.schema, before, time_limit)
            else:
                await check_server(engine, describe(url), time_limit)
                after = await _upgrade(engine, opts.schema, time_limit)
                done = "is at" if before == after else f"went from {before or 'nothing'} to"
                _tell(f"schema {opts.schema!r} {done} revision {after}")
    finally:
        await engine.dispose()
    return OK


async def _upgrade(engine: AsyncEngine, schema: str, time_limit: float) -> str:
    revision = await ensure_schema(
        engine, schema, migrate=True, time_limit=time_limit, required=True
    )
    if not await has_all_indexes(engine, schema, time_limit):
        try:
            await build_indexes(partial(connect_like, engine), schema, LOCK_TIMEOUT)
        except DatabaseError as error:
            raise DatabaseError(
                f"{error}. The schema is usable. An index build waits for all older transactions; "
                "run this command again when they have ended"
            ) from error
    return revision


async def _check(engine: AsyncEngine, schema: str, revision: str | None, time_limit: float) -> int:
    newest = head(scripts())
    required = await revision_of(engine, schema, time_limit, VERSION_TABLE)
    compatible = is_known(required, scripts()) and not is_known(revision, scripts())
    if revision != newest and not compatible:
        _tell(f"schema {schema!r} is at {revision or 'no revision'}, the newest is {newest}")
        return BEHIND
    if not await has_all_indexes(engine, schema, time_limit):
        _tell(f"schema {schema!r} is at {revision}, but its indexes are not built yet")
        return BEHIND
    which = "a newer, compatible" if compatible else "the newest"
    _tell(f"schema {schema!r} is at {which} revision, {revision}")
    return OK


def _tell(line: str) -> None:
    print(line)  # noqa: T201 - command output
