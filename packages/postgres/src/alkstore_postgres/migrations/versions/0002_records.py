"""Add the records table, and index jobs by their ref."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sqlalchemy import BigInteger, Column, Text, text

if TYPE_CHECKING:
    from alembic.operations import Operations

revision = "0002"
down_revision = "0001"
branch_labels = None
depends_on = None


def upgrade(operations: Operations, schema: str) -> None:
    """Create the table and the indexes."""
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
    for table in ("__alkstore_jobs", "__alkstore_dead_jobs"):
        operations.create_index(
            f"{table}_ref",
            table,
            [text("substr(headers, 18, 32)")],
            schema=schema,
            postgresql_where=text("""substr(headers, 1, 17) = '{"alkstore-ref":"'"""),
        )
