"""Open connections without leaving state on a server session that a pooler may share.

A pooler in transaction mode passes a session on to the application's other clients, and no test can
reliably tell which mode a pooler uses. So a connection gets session settings, session locks and
named statements only if it is proved to be *direct*, which means that it bypasses any pooler.
"""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Any, Final

import asyncpg

from alkstore_core.support.urls import SecretUrl
from alkstore_postgres._connection.hosts import Connection, Servers
from alkstore_postgres._connection.logins import current_url
from alkstore_postgres._connection.urls import describe

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping

    Connect = Callable[[], Awaitable[asyncpg.Connection]]

_log = logging.getLogger("alkstore_postgres")

# A proxy may accept startup parameters and ignore them.
_APPLIED: Final = "current_setting('plan_cache_mode') = 'force_generic_plan'"


async def holds(connection: asyncpg.Connection, condition: str, **options: Any) -> bool:
    """Evaluate a SQL condition in one round trip, without preparing a statement."""
    status: str = await connection.execute(f"SELECT WHERE {condition}", **options)
    return status == "SELECT 1"


async def is_direct(connection: asyncpg.Connection, also: str = "true", **options: Any) -> bool:
    """Return whether the connection has a session to itself, and the condition `also` holds.

    A pooler announces a made-up process id, to route cancel requests. Only a direct connection is
    told its backend's real one.
    """
    pid = int(connection.get_server_pid())
    return await holds(connection, f"pg_backend_pid() = {pid} AND {also}", **options)


class Connector:
    """Connects with session settings until it detects a pooler, and from then on without them."""

    def __init__(
        self, url: str, timeout: float, name: str | None, settings: Mapping[str, str] | None
    ) -> None:
        """Parse the URL. `name` is the `application_name`. `settings=None` assumes a pooler."""
        named = {} if name is None else {"application_name": name}
        self._describe = describe(url)
        self._condition = _APPLIED if settings else "true"
        self._url, self._timeout = SecretUrl(url), timeout
        self._direct = None
        if settings is not None:
            self._direct = Servers(url, timeout=timeout, server_settings={**named, **settings})
        # A pooler may report outdated server status, so do not use it to detect standbys.
        self._pooled = Servers(
            url,
            timeout=timeout,
            skip_read_only=False,
            server_settings=named,
            statement_cache_size=0,
        )

    async def connect(self) -> Connection:
        """Open a connection. Its `is_direct` says whether the settings apply."""
        login = await current_url(self._url, self._timeout)
        if self._direct is not None and (direct := await self._try_direct(self._direct, login)):
            return direct
        connection = await self._pooled.connect(login)
        if self._direct is not None:
            _log.info("the %s is behind a connection pooler", self._describe)
            self._direct = None
        return connection

    async def _try_direct(self, servers: Servers, login: str) -> Connection | None:
        try:
            connection = await servers.connect(login)
        except asyncpg.FeatureNotSupportedError:  # RDS Proxy
            return None
        except Exception as error:
            if "unsupported startup parameter" in str(error):  # PgBouncer
                return None
            raise
        try:
            connection.is_direct = await is_direct(connection, self._condition)
        finally:
            if not connection.is_direct:
                connection.terminate()
        return connection if connection.is_direct else None
