"""Read the `ALKSTORE` setting, and derive a store's URL from `DATABASES`."""

from __future__ import annotations

from typing import Any, Final
from urllib.parse import quote, unquote, urlencode, urlsplit

from django.conf import settings
from django.core import mail
from django.core.exceptions import ImproperlyConfigured
from django.db import connections

IN_MEMORY: Final = "sqlite:///:memory:"

_DEFAULTS: Final[dict[str, Any]] = {
    "DATABASE": "default",
    "OPTIONS": {},
    "IMPORTS": (),
    "CONCURRENCY": 10,
    "TIMEOUT": None,
    "GRACE": 30,
    "MIDDLEWARES": (),
}
# These configure Django or psycopg, and are not connection parameters.
_CLIENT_OPTIONS: Final = frozenset(
    {"autocommit", "connection_factory", "context", "cursor_factory", "isolation_level", "pool"}
    | {"prepare_threshold", "row_factory", "server_side_binding"}
)


def setting(name: str) -> Any:
    """Return one key of the `ALKSTORE` setting."""
    given = getattr(settings, "ALKSTORE", {})
    if unknown := given.keys() - _DEFAULTS.keys():
        raise ImproperlyConfigured(
            f"ALKSTORE has an unknown key {min(unknown)!r}; use {', '.join(_DEFAULTS)}"
        )
    value = given.get(name, _DEFAULTS[name])
    if isinstance(value, str) and isinstance(_DEFAULTS[name], tuple):
        raise ImproperlyConfigured(f"ALKSTORE[{name!r}] must be a list, not {value!r}")
    if name == "DATABASE" and value not in connections:
        raise ImproperlyConfigured(f"ALKSTORE['DATABASE'] is {value!r}, which is not in DATABASES")
    return value


def is_testing() -> bool:
    """Return whether Django's test environment, which adds a mail outbox, is set up."""
    return hasattr(mail, "outbox")


def database_url() -> str:
    """Return the URL of the database that Django uses now; the test runner changes it."""
    connection = connections[setting("DATABASE")]
    database = connection.settings_dict
    if connection.vendor == "postgresql":
        return _postgres_url(database)
    if connection.vendor != "sqlite":
        raise ImproperlyConfigured(
            f"alkstore needs SQLite or PostgreSQL, but DATABASES[{connection.alias!r}] uses "
            f"{database['ENGINE']}; name another alias in ALKSTORE['DATABASE']"
        )
    if connection.is_in_memory_db():
        return IN_MEMORY
    path = str(database["NAME"])
    if path.startswith("file:"):
        path = unquote(urlsplit(path).path)
    timeout = {**database["OPTIONS"], **setting("OPTIONS")}.get("timeout")
    # A URL with parameters cannot carry these characters in the same way on every SQLAlchemy.
    if not timeout or "?" in path or "%" in path:
        return f"sqlite:///{path}"
    return f"sqlite:///{path}?timeout={timeout}"


def _postgres_url(database: dict[str, Any]) -> str:
    given = {
        "dbname": database["NAME"],
        **{key: value for key, value in database["OPTIONS"].items() if key not in _CLIENT_OPTIONS},
        **{k.lower(): database[k] for k in ("USER", "PASSWORD", "HOST", "PORT") if database[k]},
        **setting("OPTIONS"),
    }
    given["role"] = given.pop("assume_role", given.get("role"))
    query = {key: str(value) for key, value in given.items() if value is not None and value != ""}
    name = quote(query.pop("dbname", ""), safe="")
    return f"postgresql:///{name}?{urlencode(query, quote_via=quote)}"
