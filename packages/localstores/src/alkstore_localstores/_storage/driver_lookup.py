"""Choose a driver by name."""

from __future__ import annotations

from typing import Any

from alkstore_localstores._storage.drivers import Dbapi, SqliteDbapi
from alkstore_localstores.errors import BINDING_SETUP_FAILED, INVALID_INPUT, LocalStoreError, shown


def find(name: Any) -> Dbapi:
    """Return the named driver. Raise `LocalStoreError` if it is unknown or not installed."""
    if name == "sqlite3":
        return SqliteDbapi()
    if name == "turso":
        try:
            from alkstore_localstores._storage.turso_driver import TursoDbapi  # noqa: PLC0415 - an extra
        except ImportError as error:
            raise LocalStoreError(
                BINDING_SETUP_FAILED,
                f"driver 'turso' cannot be loaded: {error}",
                hint="install alkstore-localstores[turso] from the same source as alkstore-core",
            ) from error
        return TursoDbapi()
    raise LocalStoreError(
        INVALID_INPUT, f"unknown driver {shown(name)}", hint="use 'sqlite3' or 'turso'"
    )
