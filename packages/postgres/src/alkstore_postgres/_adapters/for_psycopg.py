"""Run the store's calls on an application's psycopg 3 connection, sync or async."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any, Final

import psycopg
from psycopg.adapt import AdaptersMap, PyFormat
from psycopg.pq import Format, PipelineStatus, TransactionStatus
from psycopg.rows import tuple_row
from sqlalchemy.dialects.postgresql.psycopg import PGDialect_psycopg

from alkstore_core.sql.joining.adapters import state_of
from alkstore_core.sql.op import Result
from alkstore_core.sql.ops import job_control, record_previews
from alkstore_postgres._adapters.adapter import PostgresAdapter, first_row
from alkstore_postgres._ops.queues import insert_as_json

if TYPE_CHECKING:
    from collections.abc import Callable

    from sqlalchemy import Connection

    from alkstore_core.sql.drivers.compile import Request
    from alkstore_core.sql.op import Mode, Op
    from alkstore_postgres._identity import Home

# Build a new map of the default adapters, because the application may have changed the global
# `psycopg.adapters`.
_defaults = AdaptersMap(types=psycopg.postgres.types)
psycopg.postgres.register_default_adapters(_defaults)

_OIDS: Final = [_defaults.types[name].oid for name in ("int4", "int8", "text", "bytea", "bool")]
_LOADERS: Final = [(oid, _defaults.get_loader(oid, Format.TEXT)) for oid in _OIDS]
_DUMPERS: Final = [(cls, _defaults.get_dumper(cls, PyFormat.AUTO)) for cls in (int, str, bytes)]

# Another task may share the connection. If that task has just written, the division by zero raises
# an error, so that the write is not rolled back silently.
_ROLLBACK_IF_EMPTY: Final = "SELECT 1 / (pg_current_xact_id_if_assigned() IS NULL)::int; ROLLBACK"


def adapt(raw: object, _managed: Connection | None, home: Home) -> PostgresAdapter | None:
    """Return the adapter for a psycopg connection."""
    if isinstance(raw, psycopg.Connection):
        return _Psycopg(raw, home, state_of(raw))
    if isinstance(raw, psycopg.AsyncConnection):
        return _AsyncPsycopg(raw, home, state_of(raw))
    return None


def _restore_defaults(adapters: Any) -> None:
    """Replace the application's loaders and dumpers with the defaults, in one cursor's map."""
    for oid, loader in _LOADERS:
        if adapters.get_loader(oid, Format.TEXT) is not loader:
            adapters.register_loader(oid, loader)
    for cls, dumper in _DUMPERS:
        if adapters.get_dumper(cls, PyFormat.AUTO) is not dumper:
            adapters.register_dumper(cls, dumper)


class _Psycopg(PostgresAdapter):
    dialect = PGDialect_psycopg()  # type: ignore[no-untyped-call]

    @property
    def in_transaction(self) -> bool:
        raw = self._raw
        return not raw.autocommit or raw.pgconn.transaction_status != TransactionStatus.IDLE

    async def prepare(self, mode: Mode, op: Callable[..., Op[Any]]) -> str | None:
        if self._raw.autocommit and self._in_pipeline():
            # In pipeline mode, the transaction status is current only after a sync. Running any
            # statement forces one.
            await self.command("SHOW transaction_isolation")
        return await super().prepare(mode, op)

    def commits_alone(self, op: Callable[..., Op[Any]]) -> bool:
        # These are correct at any isolation level: the insert reads no rows, and the reads of a
        # job's status and result take no row locks.
        return not self._in_pipeline() and (
            op is insert_as_json
            or op is job_control.locate_jobs
            or op in {record_previews.get_previews, record_previews.scan_previews}
        )

    async def has_rolled_back(self, error: Exception) -> bool:
        if isinstance(error, psycopg.errors.InvalidSqlStatementName):
            # With libpq before 17, psycopg may send DEALLOCATE after the statement has committed.
            return False
        if isinstance(error, (psycopg.errors.QueryCanceled, psycopg.errors.LockNotAvailable)):
            # A statement can be cancelled after its commit only in a session that has run LISTEN;
            # see `_cancelled_before_commit` in `_connection/driver.py`.
            with contextlib.suppress(psycopg.Error):
                if await first_row(self, "SELECT pg_listening_channels()") is None:
                    return True
        # psycopg raises these itself for an argument that it cannot send.
        is_unsent = isinstance(error, (psycopg.DataError, UnicodeEncodeError))
        return is_unsent or await super().has_rolled_back(error)

    @property
    def is_idle(self) -> bool:
        return super().is_idle and not self._in_pipeline()

    async def end_empty_transaction(self) -> None:
        self._raw.execute(_ROLLBACK_IF_EMPTY, prepare=False)

    def _is_encrypted(self) -> bool:
        return bool(self._raw.pgconn.ssl_in_use)

    def _in_pipeline(self) -> bool:
        return bool(self._raw.pgconn.pipeline_status != PipelineStatus.OFF)

    def _synchronized(self) -> Any:
        """Return a context manager that, in pipeline mode, waits on exit for results and errors."""
        return self._raw.pipeline() if self._in_pipeline() else contextlib.nullcontext()

    async def execute(self, request: Request) -> Result:
        with psycopg.Cursor(self._raw, row_factory=tuple_row) as cursor:
            _restore_defaults(cursor.adapters)
            with self._synchronized():
                cursor.execute(request.sql, request.arguments)
            return Result(cursor.fetchall() if request.gives_rows else [], cursor.rowcount)


class _AsyncPsycopg(_Psycopg):
    is_async = True

    async def end_empty_transaction(self) -> None:
        await self._raw.execute(_ROLLBACK_IF_EMPTY, prepare=False)

    async def execute(self, request: Request) -> Result:
        async with psycopg.AsyncCursor(self._raw, row_factory=tuple_row) as cursor:
            _restore_defaults(cursor.adapters)
            async with self._synchronized():
                await cursor.execute(request.sql, request.arguments)
            return Result(await cursor.fetchall() if request.gives_rows else [], cursor.rowcount)
