"""Warn a Postgres application that keeps its own tables apart by schema, but not its jobs."""

from __future__ import annotations

import logging
from typing import Final

from alkstore_core.support.logs import event

_log = logging.getLogger("alkstore_core.schemas")

# These entries say nothing about which deployment an application is.
_NEUTRAL: Final = frozenset({"", "$user", "pg_catalog", "pg_temp", "alkstore"})


def warn_of_own_search_path(database: str, path: str) -> None:
    """Warn if `path` starts with a schema other than `public`. Call it if no schema was chosen."""
    names = (name.strip(' "').lower() for name in path.split(","))
    if next((name for name in names if name not in _NEUTRAL), "public") != "public":
        _log.warning(
            "the %s has the search_path %s, but jobs are in the schema 'alkstore', so deployments "
            "that share this database run each other's jobs. Give each its own store_schema, in "
            "its URL or in Django's ALKSTORE['OPTIONS'], or its own PostgresOpts.schema. A new "
            "schema is an empty store: choose 'alkstore' for the deployment that keeps the "
            "existing jobs, including those of the others, or if there is no other",
            database,
            path,
            extra=event("schema.shared"),
        )
