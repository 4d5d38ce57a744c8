"""Show URLs without their secrets. Every URL in a log, error, page or `repr` is rendered here."""

from __future__ import annotations

import contextlib
import gc
import re
import sys
import traceback
from typing import TYPE_CHECKING, Final, NamedTuple, Self
from urllib.parse import unquote

if TYPE_CHECKING:
    from collections.abc import Generator

MASK: Final = "***"

SECRET_PARAMETERS: Final = frozenset({"listen_url", "password", "sslpassword"})

# Only these values are shown, because an unknown or misspelled parameter may hold a secret too.
_PUBLIC_PARAMETERS: Final = frozenset(
    {"application_name", "dbname", "host", "hostaddr", "port", "role", "schema", "service", "user"}
    | {"connect_timeout", "pgbouncer", "poll_interval", "pool_size", "timeout", "vacuum"}
    | {"channel_binding", "mode", "sslmode", "sslrootcert", "target_session_attrs"}
    | {"foreign_keys", "store_schema", "uri"}
)
_KNOWN_PARAMETERS: Final = _PUBLIC_PARAMETERS | SECRET_PARAMETERS

_URL: Final = re.compile(r"([\w.+-]+)://(?:([^/?]*)@)?([^/?]*)([^?]*)\??(.*)", re.DOTALL)
_HOST: Final = re.compile(r"(\[[^\]]*\]|[^:=]*)(:\d*)?")
_MAY_BE_SECRET: Final = re.compile(r"=|:.*@", re.DOTALL)

_KEYWORD: Final = r"(?i:pass(?:word|wd|phrase)|(?<![a-z])pass|;\s?pwd|listen_url)\s*="
_WEB_ADDRESS: Final = r"https?://[^\s:/@]*(?::\d+)?(?:[/?\s]|$)"  # One without credentials.
# An unescaped password can contain any character, so it may reach to the line's last @.
_URL_IN_TEXT: Final = r"\b[\w.+-]{1,64}://(?:[^\s:/]*:.*@)?\S*(?<![)'\",;:.])"
_SECRET_IN_TEXT: Final = re.compile(rf"({_KEYWORD}).*|(?!{_WEB_ADDRESS}){_URL_IN_TEXT}")


class PublicParts(NamedTuple):
    """The parts of a URL, still percent-encoded, with a mask in place of each secret."""

    scheme: str
    credentials: str
    hosts: str
    path: str
    query: str


def is_connection_string(text: str) -> bool:
    """Return whether a text starts like libpq's `host=... dbname=...` form."""
    return re.match(r"\s*\w+\s*=", text) is not None


def public_parts(url: str, mask: str = MASK) -> PublicParts | None:
    """Parse a URL for display. Return `None` if a password cannot be told from the other parts."""
    if (found := _URL.fullmatch(url.strip())) is None:
        return None
    scheme, credentials, hosts, path, query = found.groups("")
    if re.search(_KEYWORD, credentials.partition(":")[0] + hosts + path):
        return None  # The ? before the parameters is missing.
    items = [item.partition("=") for item in query.split("&") if item]
    unknown = "".join(name + value for name, _, value in items if name not in _KNOWN_PARAMETERS)
    is_file = scheme.startswith("sqlite") and not hosts
    if "@" in path + unknown and ":" in credentials + hosts + path and not is_file:
        return None  # A password with an unescaped / or ? may end at that @.
    if not (credentials or all(map(_HOST.fullmatch, hosts.split(",")))):
        return None  # What looks like a port may be the start of a password.
    shown, after_secret = [], False
    for name, _, value in items:
        # An unknown name after a secret may be the rest of it, following an unescaped &.
        if name in _KNOWN_PARAMETERS or not after_secret:
            is_public = name in _PUBLIC_PARAMETERS and not _MAY_BE_SECRET.search(unquote(value))
            shown.append(f"{name}={value if is_public else mask}")
            after_secret = not is_public
    user, colon, _ = credentials.partition(":")
    return PublicParts(scheme, f"{user}:{mask}" if colon else user, hosts, path, "&".join(shown))


def shown_url(url: str, mask: str = MASK) -> str:
    """Return a URL with `mask` for each secret. A malformed one is hidden if it may have any."""
    if (parts := public_parts(url, mask)) is not None:
        scheme, credentials, hosts, path, query = parts
        return f"{scheme}://{credentials}{credentials and '@'}{hosts}{path}{query and '?'}{query}"
    if found := _URL.match(url):
        return f"{found[1]}://{mask}"
    return mask if _MAY_BE_SECRET.search(url) else url


def without_secrets(text: str) -> str:
    """Mask the URLs and libpq connection strings that another library's message may quote."""
    return _SECRET_IN_TEXT.sub(lambda hit: hit[1] + MASK if hit[1] else shown_url(hit[0]), text)


class SecretUrl(str):
    """A URL whose `repr` has no secrets, for error reports that list settings and variables."""

    __slots__ = ()

    def __new__(cls, url: str) -> Self:
        """Copy the characters of `url`, ignoring the `__str__` of a subclass such as an enum."""
        return super().__new__(cls, str.__str__(url))

    def __repr__(self) -> str:
        return repr(shown_url(str(self)))


@contextlib.contextmanager
def hiding_locals() -> Generator[None]:
    """If the block raises, clear the variables of the functions that it called.

    Code that parses a URL or connects holds the password in variables, which error reports list.
    """
    seen = [sys.exception()]  # Leave alone an error that the caller is handling.
    try:
        yield
    except BaseException as error:
        pending: list[BaseException | None] = [error]
        while pending:
            if (each := pending.pop()) is not None and each not in seen:
                seen.append(each)
                for frame, _ in traceback.walk_tb(each.__traceback__):
                    # Before Python 3.13, `clear` would close a suspended coroutine. Those versions
                    # track a frame only once it has finished.
                    if gc.is_tracked(frame) or sys.version_info >= (3, 13):
                        with contextlib.suppress(RuntimeError):
                            frame.clear()
                pending += each.__cause__, each.__context__
        raise
