"""Keep finished jobs, and store on each job its wait, its pinned records and its death report."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sqlalchemy import JSON, BigInteger, Column, Double, Text, text

from alkstore_postgres.migrations._grants import grant_like, table_literal

if TYPE_CHECKING:
    from alembic.operations import Operations

revision = "0003"
down_revision = "0002"
branch_labels = None
depends_on = None

indexes = {
    "__alkstore_dead_jobs_unreported": (
        "__alkstore_dead_jobs (queue, died_at) WHERE reported IS NULL"
    ),
    "__alkstore_records_pinned": (
        "__alkstore_records (owner) WHERE expires_at - 9223372036854775806 = 0"
    ),
}

_ALTERED = ("__alkstore_jobs", "__alkstore_dead_jobs")

_FINISHED = "__alkstore_finished_jobs"
# Rows are inserted and later deleted, never updated. The table can be far larger than the others,
# so its vacuum keeps the server's usual throttling.
_STORAGE = "autovacuum_vacuum_scale_factor = 0.05, autovacuum_analyze_scale_factor = 0.02"

# The trigger only inserts a row with a new key, so a deletion never waits for a lock on a record.
_UNPIN = """CREATE FUNCTION {schema}.__alkstore_unpin() RETURNS trigger
LANGUAGE plpgsql AS $alkstore$
BEGIN
    EXECUTE concat('INSERT INTO ', quote_ident(TG_TABLE_SCHEMA), '.__alkstore_records ',
        '(key, value, version) VALUES ($1, ''null'', $2) ON CONFLICT DO NOTHING')
    USING concat('gone/', TG_TABLE_NAME, '/', OLD.id), OLD.pinned_ref;
    RETURN NULL;
END $alkstore$"""
_OWN_UNPIN = """DO $alkstore$
BEGIN
    EXECUTE (
        SELECT concat('ALTER FUNCTION ', CAST(relnamespace AS regnamespace),
            '.__alkstore_unpin() OWNER TO ', CAST(relowner AS regrole))
        FROM pg_catalog.pg_class WHERE oid = CAST({jobs} AS regclass));
END $alkstore$"""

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
    """Add the table and columns. This rewrites no rows, so it is quick on a store of any size."""
    name = '"' + schema.replace('"', '""').replace(":", r"\:") + '"'
    for table in _ALTERED:
        # This sets the default again, under a lock that blocks no reads or writes. It fails at once
        # for a role that does not own the table, and waits long enough to cancel an autovacuum.
        operations.execute(f"ALTER TABLE {name}.{table} ALTER backoff_base_s SET STATISTICS -1")
    _create_finished_jobs(operations, schema)
    operations.execute(f"ALTER TABLE {name}.{_FINISHED} SET ({_STORAGE})")
    tables = ", ".join(table_literal(schema, table) for table in _ALTERED)
    operations.execute(_LOCK.format(tables=tables))
    for column in (
        Column("wait_reason", Text),
        Column("wait_since", BigInteger),
        Column("wait_until", BigInteger),
    ):
        operations.add_column("__alkstore_jobs", column, schema=schema)
    operations.add_column("__alkstore_dead_jobs", Column("reported", BigInteger), schema=schema)
    operations.execute(_UNPIN.format(schema=name))
    operations.execute(_OWN_UNPIN.format(jobs=table_literal(schema, "__alkstore_jobs")))
    for table in _ALTERED:
        operations.add_column(table, Column("pinned_ref", Text), schema=schema)
        operations.execute(
            f"CREATE TRIGGER __alkstore_unpin AFTER DELETE ON {name}.{table} FOR EACH ROW "
            f"WHEN (OLD.pinned_ref IS NOT NULL) EXECUTE FUNCTION {name}.__alkstore_unpin()"
        )


def _create_finished_jobs(operations: Operations, schema: str) -> None:
    operations.create_table(
        _FINISHED,
        Column("ref", Text(collation="C"), primary_key=True),
        Column("job_id", BigInteger, nullable=False),
        Column("task", Text(collation="C"), nullable=False),
        Column("queue", Text(collation="C")),
        Column("state", Text, nullable=False),
        Column("arguments", JSON, nullable=False),
        Column("headers", JSON, nullable=False),
        Column("priority", BigInteger, nullable=False),
        Column("attempts", BigInteger, nullable=False),
        Column("worker", Text),
        Column("error", Text),
        Column("enqueued_at", BigInteger, nullable=False),
        Column("started_at", Double),
        Column("finished_at", Double, nullable=False),
        Column("keep_until", BigInteger, nullable=False),
        Column("details", JSON),
        schema=schema,
    )
    operations.create_index(f"{_FINISHED}_expiry", _FINISHED, ["keep_until"], schema=schema)
    order, late = ["enqueued_at", "job_id"], text("finished_at - enqueued_at > 3600")
    operations.create_index(f"{_FINISHED}_time", _FINISHED, order, schema=schema)
    operations.create_index(f"{_FINISHED}_task", _FINISHED, ["task", *order], schema=schema)
    operations.create_index(
        f"{_FINISHED}_late", _FINISHED, order, schema=schema, postgresql_where=late
    )
    grant_like(operations, schema, _FINISHED, "__alkstore_jobs")
