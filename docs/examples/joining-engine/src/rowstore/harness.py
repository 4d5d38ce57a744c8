# ruff: noqa: D102 - the base classes document each method.
"""Give the conformance suite databases, and an application's transactions on them."""

from __future__ import annotations

import contextlib
import inspect
import sqlite3
import tempfile
from typing import TYPE_CHECKING, Any

from sqlalchemy import NullPool, create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from alkstore_contract import Caller, Facts, Harness
from rowstore.engine import store_from_url

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from alkstore_core import Clock, Store


async def _done(result: Any) -> Any:
    return await result if inspect.isawaitable(result) else result


class _Caller(Caller):
    def __init__(self, subject: Any) -> None:
        self.subject = subject

    async def write(self, value: str) -> None:
        await _done(self.subject.execute(text("INSERT INTO own VALUES (:v)"), {"v": value}))

    async def commit(self) -> None:
        await _done(self.subject.commit())

    async def rollback(self) -> None:
        await _done(self.subject.rollback())

    async def use_snapshot(self) -> bool:
        for statement in ("BEGIN", "SELECT count(*) FROM own"):
            await _done(self.subject.execute(text(statement)))
        return True


class RowHarness(Harness):
    """An address is the path of a file."""

    distribution = "rowstore"
    facts = Facts(
        notify_limit=None,
        durability="durable",
        reach="host",
        receiver_closes_on="close",
        single_writer=True,
        sql_join="both",
    )

    @contextlib.asynccontextmanager
    async def home(self) -> AsyncIterator[str]:
        with (
            tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder,
            contextlib.closing(sqlite3.connect(path := f"{folder}/app.db")) as raw,
        ):
            raw.executescript("PRAGMA journal_mode = WAL; CREATE TABLE own (value TEXT)")
            yield path

    def store(self, address: str, clock: Clock | None) -> Store:
        return store_from_url(f"row:///{address}", clock=clock)

    @contextlib.asynccontextmanager
    async def caller(self, address: str, kind: str) -> AsyncIterator[Caller]:
        blocking = create_engine(f"sqlite:///{address}", poolclass=NullPool)
        awaiting = create_async_engine(f"sqlite+aiosqlite:///{address}", poolclass=NullPool)
        kinds: dict[str, Any] = {
            "Connection": blocking.connect,
            "Session": lambda: Session(blocking),
            "AsyncConnection": awaiting.connect,
            "AsyncSession": lambda: AsyncSession(awaiting),
        }
        subject = await _done(kinds[kind]())
        try:
            await _done(subject.begin())
            yield _Caller(subject)
        finally:
            await _done(subject.close())

    async def written(self, address: str) -> list[str]:
        with contextlib.closing(sqlite3.connect(address)) as raw:
            return sorted(value for (value,) in raw.execute("SELECT value FROM own"))
