"""Ask a framework for the address and login of a store's next connection."""

from __future__ import annotations

import functools
import os
from typing import TYPE_CHECKING, Final

from alkstore_core.support.background import in_thread, wait_for_future
from alkstore_core.support.logins import LOGINS, login_key

if TYPE_CHECKING:
    from concurrent.futures import Future

# The key has the process id, because a forked child lacks the thread that would answer.
_requests: Final[dict[tuple[int, str], Future[str]]] = {}
"""The latest request for each URL."""

_answers: Final[dict[str, str]] = {}


class LoginError(ConnectionError):
    """The framework could not supply a login, for example because its token service is down."""


async def current_url(url: str, connect_timeout: float) -> str:
    """Return the URL to connect to now, which is `url` unless a framework supplies another.

    Callers share a request that is pending, so a token service that hangs occupies one thread.

    Raises:
        LoginError: The framework has failed, or has used up its half of `connect_timeout`.

    """
    if not LOGINS or (source := LOGINS.get(login_key(url))) is None:
        return url
    key = os.getpid(), url
    if (asked := _requests.get(key)) is None or asked.done():
        try:
            asked = _requests[key] = in_thread(functools.partial(source, url), "alkstore-login")
        except RuntimeError as error:
            raise LoginError(f"cannot ask the database backend for a login: {error}") from error
    await wait_for_future(asked, seconds := connect_timeout / 2)
    if not asked.done():
        raise LoginError(
            f"the database backend gave no login in {seconds:g} s, which is half of connect_timeout"
        )
    if (failure := asked.exception()) is not None:
        # Omit the error's text and traceback, which may contain credentials.
        raise LoginError(
            f"the database backend's get_connection_params() raised {type(failure).__name__}"
        )
    _answers[url] = asked.result()
    return _answers[url]


def latest_url(url: str) -> str:
    """Return what `current_url` last returned for a URL, without asking again."""
    return _answers.get(url, url)
