"""`SqliteStore`, a store in one SQLite file."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.sql.store import SqlStore
from alkstore_core.support.capabilities import HasAdvisories
from alkstore_sqlite._diagnosis import advisories
from alkstore_sqlite._engine import SqliteEngine
from alkstore_sqlite._urls import parse
from alkstore_sqlite.opts import SqliteOpts

if TYPE_CHECKING:
    import os

    from alkstore_core import Clock, Finding


class SqliteStore(SqlStore, HasAdvisories):
    """A store in one SQLite file, shared by any number of processes on one host.

    `path` is a path on a local disk, not a URI. The file is created if it is missing, but its
    directory must exist. SQLite keeps its `-wal` and `-shm` files next to it. Timestamps and
    deadlines use the host's clock, unless you pass `clock`.
    """

    def __init__(
        self,
        path: str | os.PathLike[str],
        *,
        opts: SqliteOpts | None = None,
        clock: Clock | None = None,
    ) -> None:
        """Configure the store. Open it with `open()` or `async with`."""
        super().__init__(SqliteEngine(path, SqliteOpts() if opts is None else opts, clock))

    def advisories(self) -> list[Finding]:
        """Return known risks of the installed SQLite library, which `alkstore doctor` prints.

        Unlike the findings of `diagnose`, they do not mean that the database is unhealthy.
        """
        return advisories()


def engine_from_url(url: str, *, clock: Clock | None = None) -> SqliteStore:
    """Return an unopened store for `sqlite:///app.db` or `sqlite+aiosqlite:///app.db?timeout=9`.

    Raises:
        InvalidArgument: the URL names no file, or has a parameter that the store cannot honour.

    """
    path, opts = parse(url)
    return SqliteStore(path, opts=opts, clock=clock)
