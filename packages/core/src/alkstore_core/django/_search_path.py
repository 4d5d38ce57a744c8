"""Refuse a project that sets its own `search_path` on connecting, but no schema for its jobs.

The store checks its own connections, which lack what `connection_created` or the backend sets.
"""

from __future__ import annotations

from django.apps import apps
from django.core.management.base import CommandError
from django.db import connections, router

from alkstore_core.django._settings import is_testing, store_schema
from alkstore_core.errors import InvalidArgument
from alkstore_core.support.search_paths import refuse_own_schema


def check_search_path(alias: str) -> None:
    """Raise `CommandError` if a new connection has its own schema, and the store has none.

    This is not a system check, because those must work without a database.
    """
    if connections[alias].vendor != "postgresql" or store_schema(alias) or is_testing():
        return
    # Packages for tenants have a router, and set the path for each tenant. These share one store.
    if router.routers or apps.is_installed("django_tenants"):
        return
    try:
        path = _path_on_connect(alias)
    except Exception:  # noqa: BLE001 - a backend's token service can raise anything.
        return  # A worker must start while the database is down, and `doctor` reports that itself.
    try:
        refuse_own_schema(f"database {alias!r}", path)
    except InvalidArgument as error:
        raise CommandError(str(error)) from None


def _path_on_connect(alias: str) -> str:
    """Return the path of a new connection, since the caller's may have been set for a tenant."""
    connection = connections[alias].copy()
    connection.settings_dict["OPTIONS"].setdefault("connect_timeout", 5)
    try:
        with connection.cursor() as cursor:
            cursor.execute("SHOW search_path")
            return str(cursor.fetchone()[0])
    finally:
        connection.close()
