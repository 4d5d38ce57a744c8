"""Choose between the login in a store's URL and the one that a framework supplies."""

from __future__ import annotations

import contextlib
import functools
import logging
from typing import TYPE_CHECKING, Final, TypeVar

from alkstore_core.errors import InvalidArgument
from alkstore_core.support.background import in_thread, wait_for_future
from alkstore_core.support.logins import LOGINS, login_key
from alkstore_core.support.logs import event
from alkstore_core.support.urls import SecretUrl

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core.support.logins import Login

T = TypeVar("T")

_log = logging.getLogger("alkstore_postgres")

# SQLSTATE prefixes of a lost connection, and of a server that is full, starting or shutting down.
_UNAVAILABLE_STATES: Final = ("0800", "53", "57")


class LoginError(ConnectionError):
    """The framework could not supply a login, for example because its token service is down."""


class Logins:
    """The logins for one URL. If the server rejects one of them, the other is tried."""

    def __init__(self, url: str, timeout: float) -> None:
        """Give the framework half of the connect `timeout`, to leave time for connecting."""
        self._url = SecretUrl(url)
        self._seconds = timeout / 2
        self._is_own_rejected = False
        self._has_warned = False

    async def connect(self, attempt: Callable[[str], Awaitable[T]]) -> T:
        """Call `attempt` with a URL that has a login. If all fail, raise the framework's error."""
        if not LOGINS or (source := LOGINS.get(login_key(self._url))) is None:
            return await attempt(self._url)
        try:
            login = await self._ask(source)
        except LoginError as error:
            with contextlib.suppress(Exception):
                return self._warned(await attempt(self._url), "settings'", error)
            raise
        if login.url == self._url:
            return await attempt(self._url)
        return await self._try_both(login, attempt)

    async def _try_both(self, login: Login, attempt: Callable[[str], Awaitable[T]]) -> T:
        if login.is_preferred or self._is_own_rejected:
            try:
                return await attempt(login.url)
            except Exception as error:
                if _is_rejection(error):
                    with contextlib.suppress(Exception):
                        return self._warned(await attempt(self._url), "settings'", error)
                raise
        try:
            return await attempt(self._url)
        except Exception as error:
            if not _is_rejection(error):
                raise
            connection = self._warned(await attempt(login.url), "database backend's", error)
        self._is_own_rejected = True  # Repeating a failed login could lock its role out.
        return connection

    def _warned(self, connection: T, whose: str, error: Exception) -> T:
        """Log once that a connection has the second choice of login, and return the connection."""
        if not self._has_warned:
            self._has_warned = True
            text = "using the %s login, because the other one has failed: %s"
            _log.warning(text, whose, str(error), extra=event("login.replaced"))
        return connection

    async def _ask(self, source: Callable[[str], Login]) -> Login:
        try:
            asked = in_thread(functools.partial(source, self._url), "alkstore-login")
        except RuntimeError as error:
            raise LoginError(f"cannot ask the database backend for a login: {error}") from error
        await wait_for_future(asked, self._seconds)
        if not asked.done():
            raise LoginError(
                f"the database backend gave no login in {self._seconds:g} s, which is half of "
                "connect_timeout"
            )
        if (failure := asked.exception()) is not None:
            # Omit the error's text and traceback, which may contain credentials.
            raise LoginError(
                f"the database backend's get_connection_params() raised {type(failure).__name__}"
            )
        return asked.result()


def _is_rejection(error: BaseException) -> bool:
    """Return whether a login or its options are at fault, and not an unavailable server."""
    if isinstance(error, ConnectionError) and error.__cause__ is not None:
        error = error.__cause__  # The error of the last of several servers.
    if state := getattr(error, "sqlstate", None):
        # PgBouncer has the SQLSTATE 08P01 for all errors, and names the limit that it has reached.
        return not (state.startswith(_UNAVAILABLE_STATES) or "(max_" in str(error))
    # A server that fails verification must not get a login with weaker TLS options.
    return isinstance(error, InvalidArgument | PermissionError)
