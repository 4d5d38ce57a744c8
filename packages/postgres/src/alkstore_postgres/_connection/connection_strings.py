"""Convert libpq's `host=... dbname=...` form to a URL."""

from __future__ import annotations

import re
from typing import Final
from urllib.parse import quote, urlencode

from alkstore_core.errors import InvalidArgument
from alkstore_core.support.urls import SECRET_PARAMETERS, is_connection_string, without_secrets
from alkstore_postgres._connection.url_security import looks_like_security

_SETTING: Final = re.compile(
    r"""
    \s* (?P<keyword> \w+ ) \s* = \s*+
    (?: ' (?P<quoted> (?: \\. | [^\\'] )* ) ' | (?!') (?P<bare> (?: \\.? | [^\\\s] )* ) ) \s*
    """,
    re.ASCII | re.DOTALL | re.VERBOSE,
)
_ESCAPE: Final = re.compile(r"\\(.?)", re.DOTALL)

# The store's own options, and those of libpq's keywords that are not about security.
_KEYWORDS: Final = frozenset(
    {"host", "hostaddr", "port", "dbname", "user", "password", "passfile", "service", "krbsrvname"}
    | {"application_name", "fallback_application_name", "client_encoding", "options"}
    | {"connect_timeout", "tcp_user_timeout", "target_session_attrs", "load_balance_hosts"}
    | {"keepalives", "keepalives_count", "keepalives_idle", "keepalives_interval"}
    | {"min_protocol_version", "max_protocol_version"}
    | {"listen_url", "pgbouncer", "poll_interval", "pool_size", "store_schema", "vacuum"}
)


def as_url(target: str) -> str:
    """Return the URL for a connection string. Return any other text unchanged.

    Raises:
        InvalidArgument: The connection string is malformed.

    """
    if not is_connection_string(target):
        return target
    settings = _parse(target)
    name = quote(settings.pop("dbname", ""), safe="")
    # If the path were just "/", asyncpg would ignore PGDATABASE and the service's database.
    path = f"/{name}" if name else ""
    return f"postgresql://{path}?{urlencode(settings, quote_via=quote)}"


def _parse(text: str) -> dict[str, str]:
    settings, position = {}, 0
    while position < len(text):
        if (found := _SETTING.match(text, position)) is None:
            raise _malformed("lacks an = or a closing quote", position)
        keyword = found["keyword"]
        value = _ESCAPE.sub(r"\1", found["quoted"] or found["bare"] or "")
        if keyword not in _KEYWORDS and not looks_like_security(keyword):
            raise _malformed("has an unknown keyword", position)
        if keyword not in SECRET_PARAMETERS and without_secrets(value) != value:
            raise _malformed(f"has a password in its {keyword}", position)
        settings[keyword], position = value, found.end()
    return settings


def _malformed(problem: str, position: int) -> InvalidArgument:
    # Give only the position, because the text there may be the rest of an unquoted password.
    return InvalidArgument(
        f"the Postgres connection string {problem}, in the setting at character {position + 1}; "
        "separate libpq's keyword=value settings with spaces, and put single quotes around a "
        "value that is empty or has spaces"
    )
