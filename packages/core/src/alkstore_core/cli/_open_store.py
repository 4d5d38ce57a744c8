"""Opening the store that the command line names."""

from __future__ import annotations

import asyncio
import contextlib
import re
import sqlite3
from pathlib import Path
from typing import TYPE_CHECKING, Self
from urllib.parse import unquote

import click

from alkstore_core import JobSource, Store, open_store
from alkstore_core._state.selection import Selection, select
from alkstore_core._store.registry import NEEDS_URL
from alkstore_core.cli._errors import NoDatabase
from alkstore_core.cli._task_names import full_name, mention_full_name
from alkstore_core.support.capabilities import ProbesServer
from alkstore_core.support.platforms import sqlite_uri
from alkstore_core.support.urls import SecretUrl, is_connection_string, public_parts, shown_url

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator


class AppStore(str):  # noqa: SLOT000 - a subclass of str cannot have a slot.
    """Wraps an App's `Store` object so that it can be passed where commands expect a URL.

    The string value is a description of the store, for messages.
    """

    store: Store

    def __new__(cls, store: Store) -> Self:
        self = super().__new__(cls, f"the App's {type(store).__name__}")
        self.store = store
        return self


@contextlib.asynccontextmanager
async def opened(url: str | None, *, create: bool = False) -> AsyncGenerator[Store]:
    """Open the store at a URL. A missing SQLite file is created only with `create`.

    Raises:
        ClickException: The URL is missing or does not point to an alkstore database.
        DatabaseError: The database is unreachable or rejects the connection.

    """
    url = checked_url(url)
    path = file_of(url)
    # A mistyped path must fail instead of showing a new, empty database.
    if path is not None and not create:
        if not exists(path):
            raise NoDatabase(
                f"there is no file {path}; check the path, or create it with alkstore worker "
                "or enqueue --create"
            )
        if not await asyncio.to_thread(_has_tables, path):
            raise NoDatabase(
                f"{path} has no alkstore tables and was not changed; use your application's "
                "database file, and in a container, mount the directory that contains it"
            )
    async with _store_at(url) as store:
        yield store


async def probe(url: str) -> None:
    """Raise like `opened` if a database's file or server is out of reach. Change nothing in it."""
    url = checked_url(url)
    if (path := file_of(url)) is not None and not exists(path):
        raise NoDatabase(f"there is no file {path}")
    if isinstance(engine := _store_at(url)._runtime.engine, ProbesServer):  # noqa: SLF001
        await engine.probe()


def checked_url(url: str | None) -> str:
    """Return a URL that a command can use, or raise `UsageError`."""
    if not url:
        raise click.UsageError("no database given: pass --url sqlite:///app.db or set ALKSTORE_URL")
    is_object = isinstance(url, AppStore)
    if url.lower().startswith("mem:") or (is_object and url.endswith("MemStore")):
        raise click.UsageError(
            "an in-memory database is private to its process; use the URL of your "
            "application's file or server"
        )
    if isinstance(url, AppStore):
        if url.store.is_open:
            raise click.UsageError(f"{url} is opened on import; give the App a URL, or pass --url")
        return url
    if is_connection_string(url):
        raise click.UsageError(NEEDS_URL)
    if ":" not in url or re.match(r"[A-Za-z]:(\\|/(?!/))", url):
        url = shown_url(url)
        raise click.UsageError(f"{url!r} is not a URL; for a SQLite file, use sqlite:///{url}")
    return SecretUrl(url)


def file_of(url: str) -> Path | None:
    """Return the absolute path of a SQLite URL's file, or `None` for other engines."""
    if not isinstance(url, AppStore) and not url.lower().startswith("sqlite"):
        return None
    # Let the engine parse the URL, which has several forms. Creating a store does not open it.
    path = _store_at(url)._runtime.engine.path  # noqa: SLF001 - internal to core.
    return Path(path).absolute() if path else None


def _store_at(url: str) -> Store:
    return url.store if isinstance(url, AppStore) else open_store(url)


def name_of(url: str) -> str:
    """Return a display name: the SQLite file's name or the URL's last path segment."""
    path = file_of(url)
    if path is not None:
        return path.name
    parts = public_parts(url)
    return unquote(parts.path.rpartition("/")[2] if parts else "") or "alkstore"


def exists(path: Path) -> bool:
    """Return whether a file exists.

    Raises:
        ClickException: The path cannot be checked, for example without permission.

    """
    try:
        return path.exists()
    except OSError as error:
        raise NoDatabase(f"cannot access {path}: {error.strerror}") from None


def source_of(store: Store, name: str, *, outbox: bool) -> JobSource:
    """Return the queue with this name, or the queue that backs this outbox."""
    return store.outbox(name).backing if outbox else store.queue(name)


async def selected(store: Store, name: str, *, outbox: bool, exact: bool = False) -> Selection:
    """Return the jobs of an outbox, or of a queue, task or named queue.

    A task's name may be short, unless `exact` is true. The selection then has the full name.
    """
    if outbox:
        return await select(store, store.outbox(name).backing)
    if exact:
        await mention_full_name(store, name)
    return await select(store, name if exact else await full_name(store, name))


def _has_tables(path: Path) -> bool:
    """Return whether a SQLite file has alkstore's tables. An unreadable file counts as `True`.

    Use `sqlite3` directly, because opening a store would create tables in an unrelated database.
    """
    try:
        with contextlib.closing(sqlite3.connect(sqlite_uri(path, "ro"), uri=True)) as file:
            found = file.execute("SELECT 1 FROM sqlite_master WHERE name = '__alkstore_meta'")
            return found.fetchone() is not None
    except sqlite3.Error:
        # Let the engine open the file, because its error message is more specific.
        return True
