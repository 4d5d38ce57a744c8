"""alkstore on SQLite: one host, one file."""

from alkstore_core.support.versions import package_version as _version
from alkstore_sqlite._prepare import prepare_engine
from alkstore_sqlite.migrations import leave_out
from alkstore_sqlite.opts import SqliteOpts
from alkstore_sqlite.store import SqliteStore, engine_from_url

__all__ = ["SqliteOpts", "SqliteStore", "engine_from_url", "leave_out", "prepare_engine"]
__version__ = _version("alkstore-sqlite")
