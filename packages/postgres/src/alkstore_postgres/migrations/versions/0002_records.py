"""Add the records table, and index jobs by their ref."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sqlalchemy import BigInteger, Column, Text, text

from alkstore_postgres.migrations._grants import grant_like

if TYPE_CHECKING:
    from alembic.operations import Operations

revision = "0002"
down_revision = "0001"
branch_labels = None
depends_on = None

_REF = """(substr(headers, 18, 32)) WHERE substr(headers, 1, 17) = '{"alkstore-ref":"'"""
indexes = {
    "__alkstore_jobs_ref": f"__alkstore_jobs {_REF}",
    "__alkstore_dead_jobs_ref": f"__alkstore_dead_jobs {_REF}",
}

# A few rows (limits, heartbeats) change constantly among many that never do.
_STORAGE = (
    "fillfactor = 80, autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.02, "
    "autovacuum_vacuum_cost_delay = 0, autovacuum_analyze_scale_factor = 0.05"
)


def upgrade(operations: Operations, schema: str) -> None:
    """Create the table, without locking any existing one."""
    operations.create_table(
        "__alkstore_records",
        Column("key", Text(collation="C"), primary_key=True),
        Column("value", Text, nullable=False),
        Column("version", Text, nullable=False),
        Column("expires_at", BigInteger),
        Column("owner", Text),
        schema=schema,
    )
    operations.create_index(
        "__alkstore_records_expiry",
        "__alkstore_records",
        ["expires_at"],
        schema=schema,
        postgresql_where=text("expires_at IS NOT NULL"),
    )
    quote = operations.get_context().dialect.identifier_preparer.quote
    operations.execute(f"ALTER TABLE {quote(schema)}.__alkstore_records SET ({_STORAGE})")
    grant_like(operations, schema, "__alkstore_records", "__alkstore_jobs")
