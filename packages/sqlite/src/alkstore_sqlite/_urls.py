"""Read SQLite URLs, including those written for SQLAlchemy."""

from __future__ import annotations

import contextlib
import logging
import os
import re
from typing import Final
from urllib.parse import parse_qsl

from sqlalchemy import make_url

from alkstore_core import InvalidArgument
from alkstore_core.support.platforms import EXAMPLE_PATH, is_escaped, path_of_uri
from alkstore_core.support.quoting import quoted
from alkstore_sqlite.opts import SqliteOpts

_URL: Final = re.compile(r"(sqlite3?(?:\+\w+)?):///(.+)", re.IGNORECASE | re.DOTALL)

_DRIVER_OPTIONS: Final = frozenset(
    {"cached_statements", "check_same_thread", "detect_types", "isolation_level", "timeout", "uri"}
)
_HARMLESS: Final = frozenset(
    {("cache", "private"), ("cache", "shared"), ("journal_mode", "wal"), ("mode", "rwc")}
)
_EXTENSIONS: Final = (".db", ".sqlite", ".sqlite3")
_TRUE: Final = frozenset({"1", "on", "t", "true", "y", "yes"})
_FALSE: Final = frozenset({"0", "off", "f", "false", "n", "no"})

_log = logging.getLogger("alkstore_sqlite")


def parse(url: str) -> tuple[str, SqliteOpts]:
    """Return the path and the options that a URL names.

    Raises:
        InvalidArgument: the URL names no file, or asks for something the store cannot do.

    """
    # A secret or an environment file can add a space or a line end. Releases up to 0.6 made that
    # part of the file's name, so keep opening such a file.
    if (trimmed := url.rstrip()) != url:
        with contextlib.suppress(InvalidArgument):
            path, opts = _parse(url)
            if path != path.rstrip() and os.path.lexists(path):
                text = (
                    "using the file %r, whose name ends in white space; any jobs in %r stay there"
                )
                _log.warning(text, path, path.rstrip())
                return path, opts
        _log.warning("ignoring white space after the URL; remove it, because SQLAlchemy does not")
    return _parse(trimmed)


def _parse(url: str) -> tuple[str, SqliteOpts]:
    match = _URL.fullmatch(url)
    if match is None:
        raise InvalidArgument(
            "a SQLite URL must name a file: sqlite:///app.db for one in the working directory, "
            f"sqlite:///{EXAMPLE_PATH} for an absolute path"
        )
    scheme, rest = match[1].lower(), match[2]
    if "cipher" in scheme:
        raise InvalidArgument(f"{scheme} is not supported: the store cannot encrypt its database")
    options = dict(parse_qsl(rest.partition("?")[2], keep_blank_values=True))
    # Release 0.1 treated all of `rest`, including any "?", as the file name. Files created that way
    # must still open.
    is_literal = _DRIVER_OPTIONS.isdisjoint(options) and not (_has_query(rest) or is_escaped(rest))
    if scheme == "sqlite" and (is_literal or os.path.lexists(rest)):
        _warn_of_second_file(rest)
        return rest, SqliteOpts()
    path = make_url(f"sqlite:///{rest}").database or ""
    if options.get("uri", "").lower() in _TRUE and path.startswith("file:"):
        path = path_of_uri(path)
    if path in {"", ":memory:"} or options.get("mode") == "memory":
        raise InvalidArgument(
            "an in-memory SQLite database cannot hold a store: name a file, or use the URL mem:"
        )
    foreign_keys = _foreign_keys(options.pop("foreign_keys", None))
    for name, value in options.items():
        if name not in _DRIVER_OPTIONS and (name, value.lower()) not in _HARMLESS:
            raise InvalidArgument(
                f"the SQLite URL parameter {quoted(name)} is not supported; remove it"
            )
    if "timeout" not in options:
        return path, SqliteOpts(foreign_keys=foreign_keys)
    try:
        return path, SqliteOpts(busy_timeout=float(options["timeout"]), foreign_keys=foreign_keys)
    except ValueError:
        raise InvalidArgument(
            f"timeout in a SQLite URL must be seconds above 0, not {quoted(options['timeout'])}"
        ) from None


def _foreign_keys(value: str | None) -> bool | None:
    if value is None:
        return None
    if value.lower() not in _TRUE | _FALSE:
        raise InvalidArgument(
            f"foreign_keys in a SQLite URL must be true or false, not {quoted(value)}"
        )
    return value.lower() in _TRUE


def _warn_of_second_file(rest: str) -> None:
    """Warn if the URL could mean two existing files."""
    if _has_query(rest) and os.path.lexists(other := rest.partition("?")[0]):
        text = "using the file %r, but %r exists too; remove the options or the wrong file"
        _log.warning(text, rest, other)


def _has_query(rest: str) -> bool:
    """Return whether a "?" starts parameters, and is not part of a name such as `a?b=c.db`."""
    path, separator, query = rest.partition("?")
    is_name = query.endswith(_EXTENSIONS) and not path.endswith(_EXTENSIONS)
    return bool(separator and re.match(r"[\w-]*(=|&|$)", query)) and not is_name
