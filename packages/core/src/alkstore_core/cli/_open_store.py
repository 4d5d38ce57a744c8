"""Opening the store that the command line names."""

from __future__ import annotations

import asyncio
import contextlib
import re
import sqlite3
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar
from urllib.parse import unquote

import click

from alkstore_core import JobSource, Store, open_store
from alkstore_core.cli._errors import NoDatabase
from alkstore_core.cli._render.escaping import safe

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Coroutine

T = TypeVar("T")


def run(work: Coroutine[Any, Any, T]) -> T:
    """Do it in an event loop of its own."""
    return asyncio.run(work)


@contextlib.asynccontextmanager
async def opened(url: str | None, *, create: bool = False) -> AsyncGenerator[Store]:
    """The store of a URL, open; a file that is not there is made with `create` alone.

    Raises:
        ClickException: there is no URL, or nothing where it says.
        DatabaseError: the database is not reached, or refuses.

    """
    if not url:
        raise click.UsageError("no database given: pass --url sqlite:///app.db or set ALKSTORE_URL")
    if url.lower().startswith("mem:"):
        raise click.UsageError(
            "an in-memory database is private to its process; use the URL of your "
            "application's file or server"
        )
    if url.endswith("\r"):
        raise click.UsageError(
            "the URL ends with a carriage return: save the file that sets it with LF line endings"
        )
    if ":" not in url or re.match(r"[A-Za-z]:(\\|/(?!/))", url):
        raise click.UsageError(f"{url!r} is not a URL; for a SQLite file, use sqlite:///{url}")
    path = file_of(url)
    # An operator who mistypes a path is not to look at an empty file and be content.
    if path is not None and not create:
        if not exists(path):
            raise NoDatabase(
                f"there is no file {path}; check the path, or create it with alkstore worker "
                "or enqueue --create"
            )
        if not await asyncio.to_thread(_has_tables, path):
            raise NoDatabase(
                f"{path} has no alkstore tables and was not changed; use your application's "
                "database file"
            )
    async with open_store(url) as store:
        yield store


def file_of(url: str) -> Path | None:
    """The absolute path of a SQLite URL; `None` for those of other engines."""
    if not url.lower().startswith("sqlite"):
        return None
    # The engine knows the URL's spellings and parameters. Creating a store opens nothing.
    path = getattr(open_store(url)._runtime.engine, "path", None)  # noqa: SLF001 - internal to core.
    return None if path is None else Path(path).absolute()


def name_of(url: str) -> str:
    """What people call the database of a URL: a file's name, or the last part of a path."""
    path = file_of(url)
    if path is not None:
        return path.name
    # Nothing of a password that was not encoded may be taken for a path.
    name = safe(url).partition("?")[0].rpartition("/")[2]
    return "alkstore" if not name or "@" in name or ":" in name else unquote(name)


def exists(path: Path) -> bool:
    """Whether there is such a file.

    Raises:
        ClickException: nobody can tell, as behind a directory that is closed to us.

    """
    try:
        return path.exists()
    except OSError as error:
        raise NoDatabase(f"cannot access {path}: {error.strerror}") from None


def source_of(store: Store, name: str, *, outbox: bool) -> JobSource:
    """The queue, or what is behind the outbox."""
    return store.outbox(name).backing if outbox else store.queue(name)


def _has_tables(path: Path) -> bool:
    """Whether a store was opened on that file before; a file that says nothing may be one.

    Opening it as a store would make the tables, in whoever's file it is.
    """
    try:
        with contextlib.closing(sqlite3.connect(f"{path.as_uri()}?mode=ro", uri=True)) as file:
            found = file.execute("SELECT 1 FROM sqlite_master WHERE name = '__alkstore_meta'")
            return found.fetchone() is not None
    except sqlite3.Error:
        # The engine says better what is wrong with it.
        return True
