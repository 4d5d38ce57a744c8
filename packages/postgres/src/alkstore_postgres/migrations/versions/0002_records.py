"""Add the records table, index jobs by their ref, and leave room in their pages for claims."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sqlalchemy import BigInteger, Column, Text, text

from alkstore_postgres.migrations._grants import grant_like, table_literal

if TYPE_CHECKING:
    from alembic.operations import Operations

revision = "0002"
down_revision = "0001"
branch_labels = None
depends_on = None

_REF = "(substr(headers, 18, 32))"
_HAS_REF = """substr(headers, 1, 17) = '{"alkstore-ref":"'"""
indexes = {
    # A claim adds a second entry beside each job's first. With room for it, no page splits.
    "__alkstore_jobs_ref": f"__alkstore_jobs {_REF} WITH (fillfactor = 45) WHERE {_HAS_REF}",
    "__alkstore_dead_jobs_ref": f"__alkstore_dead_jobs {_REF} WHERE {_HAS_REF}",
}

# A few rows (limits, heartbeats) change constantly among many that never do.
_STORAGE = (
    "fillfactor = 80, autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.02, "
    "autovacuum_vacuum_cost_delay = 0, autovacuum_analyze_scale_factor = 0.05"
)

# If a claim's row version fits in the same page, the payload is not written to the WAL again.
# This is only tuning: it keeps an administrator's own value, and does not wait for a long vacuum.
_HALF_FULL_PAGES = """DO $alkstore$
DECLARE
    jobs regclass = {jobs};
    usual text = current_setting('lock_timeout');
BEGIN
    IF (SELECT 'fillfactor=70' = ANY (reloptions) FROM pg_catalog.pg_class WHERE oid = jobs) THEN
        PERFORM set_config('lock_timeout', '2s', true);
        EXECUTE concat('ALTER TABLE ', jobs, ' SET (fillfactor = 50)');
        PERFORM set_config('lock_timeout', usual, true);
    END IF;
EXCEPTION WHEN lock_not_available THEN
    NULL;
END $alkstore$"""


def upgrade(operations: Operations, schema: str) -> None:
    """Create the table, without blocking reads or writes of existing ones."""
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
    operations.execute(_HALF_FULL_PAGES.format(jobs=table_literal(schema, "__alkstore_jobs")))
