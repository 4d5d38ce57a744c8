"""Let asyncpg connect although the process may not look into `~/.postgresql`.

A process manager that drops root's rights often leaves `HOME` unchanged. asyncpg then fails while
it looks for optional certificates, and it has no option to skip them. An `SSLContext` of our own
would avoid that, but cannot express `sslmode=prefer` or `allow`. So the store replaces asyncpg's
lookup of the default files, and asyncpg still applies every setting that was given.
"""

from __future__ import annotations

import contextlib
from contextvars import ContextVar
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from asyncpg import connect_utils

from alkstore_core.support.context_variables import set_to

if TYPE_CHECKING:
    from collections.abc import Generator

_CLIENT_FILES: Final = ("postgresql.crt", "postgresql.key")
_ROOT_FILES: Final = ("root.crt", "root.crl")

_find: Final[Any] = getattr(connect_utils, "_dot_postgresql_path", None)
"""asyncpg's private lookup of the default files. If it is `None`, no file is skipped."""
_skipped: Final[ContextVar[tuple[str, ...]]] = ContextVar("skipped_certificates", default=())


@contextlib.contextmanager
def skipping_unreachable_certificates() -> Generator[None]:
    """Treat unreachable default files as absent, only for connections made in this block."""
    if (unreachable := _unreachable()) and _find is not None:
        connect_utils._dot_postgresql_path = _find_unless_skipped  # noqa: SLF001
    with set_to(_skipped, unreachable):
        yield


def has_root_certificate() -> bool:
    """Return whether asyncpg will try to read `~/.postgresql/root.crt`."""
    error = _lookup_error("root.crt")
    return error is None or (isinstance(error, PermissionError) and not _is_denied("."))


def _find_unless_skipped(name: str) -> Path | None:
    return None if name in _skipped.get() else _find(name)


def _unreachable() -> tuple[str, ...]:
    if _is_denied("."):
        return (*_CLIENT_FILES, *_ROOT_FILES)
    # A directory that is known to exist may restrict which servers are trusted, so its root files
    # are never skipped.
    return tuple(filter(_is_denied, _CLIENT_FILES))


def _is_denied(name: str) -> bool:
    return isinstance(_lookup_error(name), PermissionError)


def _lookup_error(name: str) -> Exception | None:
    try:
        (Path.home() / ".postgresql" / name).lstat()
    except (OSError, RuntimeError) as error:  # RuntimeError means that there is no home directory.
        return error
    return None
