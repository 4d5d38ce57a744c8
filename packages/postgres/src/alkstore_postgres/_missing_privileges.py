"""Find the privileges that the application's role lacks on the store's tables and sequences."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from sqlalchemy import Boolean, Text, bindparam, case, column, func, literal_column, select, table

from alkstore_core.sql.op import stepwise
from alkstore_postgres.migrations import REVISION_TABLE, VERSION_TABLE, qualified

if TYPE_CHECKING:
    from alkstore_core.sql.op import Op

_classes = table(
    "pg_class", *map(column, ("oid", "relname", "relkind", "relnamespace")), schema="pg_catalog"
).alias("class")
_schemas = table("pg_namespace", column("oid"), column("nspname"), schema="pg_catalog")

_is_sequence = _classes.c.relkind == literal_column("'S'")
_only_migrations_write = _classes.c.relname.in_(
    [literal_column(f"'{name}'") for name in (REVISION_TABLE, VERSION_TABLE)]
)
_wanted = case(
    (_is_sequence, literal_column("ARRAY['USAGE', 'SELECT']")),
    (_only_migrations_write, literal_column("ARRAY['SELECT']")),
    else_=literal_column("ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']"),
)
_needs = (
    select(
        _classes.c.oid,
        _classes.c.relname.cast(Text).label("name"),
        _is_sequence.label("is_sequence"),
        func.unnest(_wanted, type_=Text).label("privilege"),
    )
    .join(_schemas, _schemas.c.oid == _classes.c.relnamespace)
    .where(
        _schemas.c.nspname == bindparam("schema", type_=Text),
        _classes.c.relname.regexp_match(literal_column("'^__alkstore'")),
        _classes.c.relkind.in_([literal_column(f"'{kind}'") for kind in "rpS"]),
    )
    .subquery("needs")
)
_is_granted = case(
    (_needs.c.is_sequence, func.has_sequence_privilege(_needs.c.oid, _needs.c.privilege)),
    else_=func.has_table_privilege(_needs.c.oid, _needs.c.privilege),
).cast(Boolean)

MISSING: Final = (
    select(_needs.c.name, _needs.c.privilege)
    .where(~_is_granted)
    .order_by(_needs.c.is_sequence, _needs.c.name, _needs.c.privilege)
)

ROLE: Final = select(literal_column("quote_ident(current_user)", Text))


@stepwise
def missing_privileges(schema: str) -> Op[str | None]:
    """Describe what the role lacks of the manual's privileges, as the statements that grant it."""
    lacking: dict[str, list[str]] = {}
    for name, privilege in (yield MISSING, {"schema": schema}).rows:
        lacking.setdefault(name, []).append(privilege)
    if not lacking:
        return None
    ((role,),) = (yield ROLE, {}).rows
    objects: dict[str, list[str]] = {}
    for name, privileges in lacking.items():
        objects.setdefault(", ".join(privileges), []).append(qualified(schema, name))
    grants = (f"GRANT {what} ON {', '.join(names)} TO {role};" for what, names in objects.items())
    return (
        f"role {role} lacks privileges that workers and producers need; unless it is meant only "
        f"for reading, run this as the tables' owner: {' '.join(grants)}"
    )
