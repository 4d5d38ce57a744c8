"""Inspect an application's connection while the store is waiting for a connection of its own."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from alkstore_core.sql.drivers.compile import Request

if TYPE_CHECKING:
    from alkstore_core.sql.joining.adapters import Adapter
    from alkstore_postgres._adapters.adapter import PostgresAdapter

_HAS_WRITTEN: Final = "SELECT pg_current_xact_id_if_assigned() IS NOT NULL"


async def may_be_pooled(adapter: PostgresAdapter) -> bool:
    """Return true unless an application's connection is proved to bypass any pooler."""
    # A query could fix the transaction's snapshot, and hide the tables that the store then creates.
    if await has_one_snapshot(adapter):
        return True
    return await first_row(adapter, "SELECT pg_backend_pid()") != (adapter.backend_pid(),)


async def return_to_idle(adapter: PostgresAdapter) -> None:
    """End the transaction that the store's reads began, to free a pooler's connection."""
    # A rollback has side effects, such as closing named cursors, so skip it if there is no pooler.
    if adapter.is_idle or not await may_be_pooled(adapter):
        return
    # Another task that shares the connection may have written in the meantime.
    if await first_row(adapter, _HAS_WRITTEN) == (False,):
        await adapter.end_empty_transaction()


async def has_one_snapshot(adapter: Adapter) -> bool:
    """Return whether the transaction uses one snapshot for all queries. This takes no snapshot."""
    level = await first_row(adapter, "SHOW transaction_isolation")
    return level in {("repeatable read",), ("serializable",)} and adapter.in_transaction


async def first_row(adapter: Adapter, sql: str) -> tuple[Any, ...] | None:
    """Run a query without parameters, and return its first row."""
    return next(iter((await adapter.execute(Request(sql, (), gives_rows=True))).rows), None)
