"""Give a new table the owner and privileges of an existing one."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from alembic.operations import Operations

_COPY: Final = """DO $alkstore$
DECLARE
    model regclass = {model};
    target regclass = {target};
    command text;
BEGIN
    FOR command IN
        SELECT concat('ALTER TABLE ', target, ' OWNER TO ', CAST(relowner AS regrole))
        FROM pg_catalog.pg_class WHERE oid = model
        UNION ALL
        SELECT concat('GRANT ', privilege_type, ' ON ', target, ' TO ',
            CASE grantee WHEN 0 THEN 'PUBLIC' ELSE CAST(CAST(grantee AS regrole) AS text) END)
        FROM pg_catalog.pg_class, aclexplode(relacl) WHERE oid = model AND grantee <> relowner
    LOOP
        EXECUTE command;
    END LOOP;
END $alkstore$"""


def grant_like(operations: Operations, schema: str, table: str, model: str) -> None:
    """Give `table` the owner and privileges of the table `model`.

    ALTER DEFAULT PRIVILEGES is not enough, because it covers only tables that one role creates.
    """
    operations.execute(
        _COPY.format(model=table_literal(schema, model), target=table_literal(schema, table))
    )


def table_literal(schema: str, table: str) -> str:
    """Return a table's qualified name as a string literal for `Operations.execute`."""
    quoted = schema.replace('"', '""')
    return literal(f'"{quoted}".{table}')


def literal(value: str) -> str:
    """Return text as a string literal for `Operations.execute`."""
    return "'" + value.replace("'", "''").replace(":", r"\:") + "'"
