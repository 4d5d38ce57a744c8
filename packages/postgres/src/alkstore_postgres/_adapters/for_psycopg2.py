"""Run the store's calls on an application's psycopg2 connection."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import psycopg2  # type: ignore[import-untyped]
from psycopg2 import extensions
from sqlalchemy.dialects.postgresql.psycopg2 import PGDialect_psycopg2

from alkstore_core.sql.joining.adapters import state_of
from alkstore_core.sql.op import Result
from alkstore_core.support.proxies import unproxied
from alkstore_postgres._adapters.adapter import PostgresAdapter

if TYPE_CHECKING:
    from sqlalchemy import Connection

    from alkstore_core.sql.drivers.compile import Request
    from alkstore_postgres._identity import Home


def _read_bytes(value: str | None, cursor: object) -> bytes | None:
    """Return `bytes` where psycopg2 would return a `memoryview`."""
    return None if value is None else bytes(psycopg2.BINARY(value, cursor))


_TYPECASTERS: Final = (
    extensions.BOOLEAN,
    extensions.INTEGER,
    extensions.LONGINTEGER,
    extensions.UNICODE,
    extensions.new_type(psycopg2.BINARY.values, "BYTES", _read_bytes),
)


def adapt(raw: object, _managed: Connection | None, home: Home) -> PostgresAdapter | None:
    """Return the adapter for a psycopg2 connection."""
    return _Psycopg2(raw, home, state_of(raw)) if isinstance(raw, extensions.connection) else None


class _Psycopg2(PostgresAdapter):
    dialect = PGDialect_psycopg2()  # type: ignore[no-untyped-call]

    @property
    def in_transaction(self) -> bool:
        raw = self._raw
        if raw.autocommit and self.is_idle:
            # Inside `with connection:` psycopg2 begins a transaction even in autocommit mode,
            # and only executing a statement reveals that.
            with raw.cursor(cursor_factory=extensions.cursor) as cursor:
                cursor.execute("SHOW transaction_isolation")
            return not self.is_idle
        return True

    async def execute(self, request: Request) -> Result:
        with self._raw.cursor(cursor_factory=extensions.cursor) as cursor:
            for typecaster in _TYPECASTERS:
                extensions.register_type(typecaster, unproxied(cursor))
            cursor.execute(request.sql, request.arguments)
            return Result(cursor.fetchall() if request.gives_rows else [], cursor.rowcount)
