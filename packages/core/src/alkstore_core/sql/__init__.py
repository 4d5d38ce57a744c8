"""Stores that join an application's transaction. The submodules are internal."""

from alkstore_core.sql.engine import SqlEngine
from alkstore_core.sql.join import JoinedSyncTx, JoinedTx
from alkstore_core.sql.joining.connection import JoinedConnection
from alkstore_core.sql.store import SqlStore, SqlTxHandle

__all__ = ["JoinedConnection", "JoinedSyncTx", "JoinedTx", "SqlEngine", "SqlStore", "SqlTxHandle"]
