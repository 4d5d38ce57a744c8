"""Open a store by URL, which selects the engine."""

from __future__ import annotations

import functools
import re
import weakref
from importlib.metadata import entry_points
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._store.store import Store
from alkstore_core.errors import DatabaseError, InvalidArgument
from alkstore_core.integers import check_class
from alkstore_core.support.urls import SecretUrl, hiding_locals, is_connection_string

if TYPE_CHECKING:
    from importlib.metadata import EntryPoint

    from alkstore_core.clock import Clock

GROUP: Final = "alkstore.engines"
KNOWN: Final = {
    "sqlite": "alkstore-sqlite",
    "postgresql": "alkstore-postgres",
    "mem": "alkstore-mem",
}
NEEDS_URL: Final = (
    "a connection string such as 'host=... dbname=...' does not name an engine; use a URL with a "
    "scheme, such as postgresql://user@host/database, or pass the string to PostgresStore"
)

URLS: Final[weakref.WeakKeyDictionary[Store, str]] = weakref.WeakKeyDictionary()
"""The URL of each store that `open_store` created.

A store is omitted if its URL cannot recreate it, because it has an injected clock or is `mem:`.
"""

_ALIASES: Final = {
    "sqlite3": "sqlite",
    **dict.fromkeys(
        ("postgres", "postgis", "pgsql", "psql", "timescale", "timescaledb"), "postgresql"
    ),
}

# Driver names may contain an underscore, as in postgresql+psycopg_async.
_SCHEME = re.compile(r"([a-z][a-z0-9_.+-]*):", re.IGNORECASE)


def open_store(url: str, *, clock: Clock | None = None) -> Store:
    """Return an unopened store for a URL. Open it with `async with`.

    The scheme selects the engine: `sqlite:///app.db` (the path follows the third slash),
    `postgresql://…`, `postgres://…` or `mem:`. A driver suffix, as in `postgresql+psycopg://` or
    `sqlite+aiosqlite://`, is accepted. Other engines register a `factory(url, *, clock=None) ->
    Store` in the entry point group `alkstore.engines`.

    Raises:
        InvalidArgument: the scheme is unknown or the URL is malformed. The message omits the URL,
            which may contain a password.
        DatabaseError: the engine is not installed or cannot be imported.

    """
    check_class("url", url, str)
    url = SecretUrl(url)
    if is_connection_string(url):
        raise InvalidArgument(NEEDS_URL)
    match = _SCHEME.match(url)
    if match is None:
        raise InvalidArgument(
            "a store URL must start with a scheme, such as sqlite:///app.db, postgresql://… or mem:"
        )
    with hiding_locals():
        store = _load(_entry(match[1].lower()))(str(url), clock=clock)
    if not isinstance(store, Store):
        raise DatabaseError(f"the engine's factory returned {type(store).__name__}, not a Store")
    if clock is None and url.lower() != "mem:":
        URLS[store] = url
    return store


@functools.cache  # Finding entry points reads the metadata of every installed package.
def _entry(scheme: str) -> EntryPoint:
    base = scheme.partition("+")[0]
    family = _ALIASES.get(base, base)
    installed = entry_points(group=GROUP)
    for name in (scheme, base, family):
        found = {entry.value: entry for entry in installed if entry.name == name}
        if len(found) > 1:
            owners = sorted(_owner(entry) for entry in found.values())
            raise DatabaseError(
                f"several engines are registered for the scheme {name!r}: {', '.join(owners)}"
            )
        for entry in found.values():
            return entry
    if family in KNOWN:
        raise DatabaseError(
            f"the engine for {family!r} is not installed: install {KNOWN[family]} "
            "from the same source as alkstore-core"
        )
    names = sorted({entry.name for entry in installed})
    known = ", ".join(f"{name} ({package})" for name, package in KNOWN.items())
    raise InvalidArgument(
        f"no engine supports this URL's scheme; installed: {', '.join(names) or 'none'}; "
        f"available from the same source as alkstore-core: {known}"
    )


def _load(entry: EntryPoint) -> Any:
    try:
        return entry.load()
    except (ImportError, AttributeError) as error:
        raise DatabaseError(
            f"the engine {entry.name!r} of {_owner(entry)} cannot be imported: {error}"
        ) from error


def _owner(entry: EntryPoint) -> str:
    return entry.value if entry.dist is None else entry.dist.name
