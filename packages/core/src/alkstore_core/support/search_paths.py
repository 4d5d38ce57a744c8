"""Refuse a Postgres application that keeps its own tables apart by schema, but not its jobs."""

from __future__ import annotations

from typing import Final

from alkstore_core.errors import InvalidArgument

# These entries say nothing about which deployment an application is.
_NEUTRAL: Final = frozenset({"", "$user", "pg_catalog", "pg_temp", "alkstore"})


def own_schema(path: str, user_schema: str | None = None) -> str | None:
    """Return the schema with which a `search_path` starts, unless that is `public`.

    `user_schema` is the schema that `$user` stands for, if it exists.
    """
    names = (name.strip(' "').lower() for name in path.split(","))
    resolved = (user_schema or name if name == "$user" else name for name in names)
    first = next((name for name in resolved if name not in _NEUTRAL), "public")
    return None if first == "public" else first


def refuse_own_schema(database: str, path: str, user_schema: str | None = None) -> None:
    """Raise if `path` has an `own_schema`. Call it if no schema was chosen for the store."""
    if (schema := own_schema(path, user_schema)) is not None:
        raise InvalidArgument(
            f"the search_path of the {database} starts with the schema {schema!r}, but no "
            "store_schema is set, so deployments that share this database would run each other's "
            "jobs. Set store_schema in the URL or in Django's ALKSTORE['OPTIONS'], or set "
            "PostgresOpts.schema. Choose 'alkstore' for the only deployment, or for the one that "
            "keeps the existing jobs, including those of the others. Give each other deployment a "
            "new name, which is an empty store"
        )
