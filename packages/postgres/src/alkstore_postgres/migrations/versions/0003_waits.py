"""Store on each job what it is waiting for."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sqlalchemy import BigInteger, Column, Text

from alkstore_postgres.migrations._grants import table_literal

if TYPE_CHECKING:
    from alembic.operations import Operations

revision = "0003"
down_revision = "0002"
branch_labels = None
depends_on = None

_ALTERED = ("__alkstore_jobs",)

# While a request for a table's lock waits behind an open transaction, every other statement on the
# table waits behind that request. So ask briefly and repeatedly, until `lock_timeout` has passed.
_LOCK = """DO $alkstore$
DECLARE
    usual text = current_setting('lock_timeout');
    deadline timestamptz = clock_timestamp() + nullif(CAST(usual AS interval), '0');
    wait_ms integer = 100;
BEGIN
    LOOP
        BEGIN
            PERFORM set_config('lock_timeout', CAST(wait_ms AS text), true);
            EXECUTE concat('LOCK TABLE ', concat_ws(', ', {tables}));
            EXIT;
        EXCEPTION WHEN lock_not_available THEN
            IF clock_timestamp() >= deadline THEN
                RAISE;
            END IF;
        END;
        PERFORM pg_sleep(wait_ms / 1000.0);
        wait_ms = least(wait_ms + 100, 500);
    END LOOP;
    PERFORM set_config('lock_timeout', usual, true);
END $alkstore$"""


def upgrade(operations: Operations, schema: str) -> None:
    """Add the columns. This changes only the catalog, so it is quick on a table of any size."""
    tables = ", ".join(table_literal(schema, table) for table in _ALTERED)
    operations.execute(_LOCK.format(tables=tables))
    for column in (
        Column("wait_reason", Text),
        Column("wait_since", BigInteger),
        Column("wait_until", BigInteger),
    ):
        operations.add_column("__alkstore_jobs", column, schema=schema)
