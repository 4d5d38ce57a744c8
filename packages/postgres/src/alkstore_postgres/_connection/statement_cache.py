"""Keep cached statements from changing the application's values after a migration.

Postgres infers the type of a parameter without a cast from the column that it meets, once, when the
statement is prepared. If an integer column then becomes numeric, the statement still takes an
integer, and asyncpg silently sends 19.99 as 19. Such a statement is therefore prepared for each
execution. SQLAlchemy casts the parameters of Core and ORM statements, so those stay cached: if the
type of a result changes, the server raises an error.

Behind a pooler nothing is cached. Statements have no names there, so the server parses them again
for each execution, and cannot report that their types have changed.
"""

from __future__ import annotations

import functools
import re
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, MutableMapping, Sequence

    import asyncpg
    from sqlalchemy import Connection

# A match inside a string literal or a comment only keeps the statement out of the cache.
_WITHOUT_CAST: Final = re.compile(r"\$\d++(?!::)")


def has_fixed_types(sql: str) -> bool:
    """Return whether a statement casts all its parameters, which fixes their types."""
    return _WITHOUT_CAST.search(sql) is None


class _FixedTypesCache:
    """A view of SQLAlchemy's statement cache that has only the statements with fixed types."""

    def __init__(self, cache: MutableMapping[str, object]) -> None:
        self._cache = cache

    def __contains__(self, sql: str) -> bool:
        return sql in self._cache and has_fixed_types(sql)

    def __getitem__(self, sql: str) -> object:
        return self._cache[sql]

    def __setitem__(self, sql: str, statement: object) -> None:
        if has_fixed_types(sql):
            self._cache[sql] = statement


def restrict_cache(adapter: Any, *, is_direct: bool) -> Callable[[], None]:
    """Restrict the statement cache of SQLAlchemy's connection. Return a function that undoes it."""
    # SQLAlchemy's public setting must be given before connecting, which is too early to know
    # whether there is a pooler.
    cache = adapter._prepared_statement_cache  # noqa: SLF001
    restricted = _FixedTypesCache(cache) if is_direct and cache is not None else None
    adapter._prepared_statement_cache = restricted  # noqa: SLF001
    return functools.partial(setattr, adapter, "_prepared_statement_cache", cache)


class _UncachedBatches:
    """Runs `executemany` without the cache in which asyncpg would keep the statement."""

    def __init__(self, raw: asyncpg.Connection) -> None:
        self._raw = raw

    async def executemany(self, sql: str, rows: Iterable[Sequence[object]]) -> None:
        statement = await self._raw.prepare(sql, name="")
        await statement.executemany(rows)


def prepare_batch_again(
    _connection: Connection, cursor: Any, sql: str, _rows: object, _context: object, is_batch: bool
) -> None:
    """Keep `executemany` from caching a statement whose parameter types are not fixed.

    This `before_cursor_execute` listener is needed because `executemany` uses asyncpg's cache,
    which `restrict_cache` does not cover.
    """
    if is_batch and not has_fixed_types(sql):
        cursor._connection = _UncachedBatches(cursor._connection)  # noqa: SLF001
