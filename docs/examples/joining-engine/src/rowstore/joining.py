# ruff: noqa: D102 - `JoinedConnection` documents each method.
"""Run the storage operations on an application's connection."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

from alkstore_core import InvalidArgument
from alkstore_core.sql import JoinedConnection
from rowstore.session import RowSession

if TYPE_CHECKING:
    from collections.abc import Callable


class Sqlite3Connection(JoinedConnection):
    """A connection of the blocking driver."""

    def __init__(self, raw: Any, path: str, now: Callable[[], int]) -> None:
        self.raw = raw
        self.path = path
        self.session = RowSession(lambda work: work(self.execute), now)

    @property
    def in_transaction(self) -> bool:
        # Python 3.12 added `autocommit`, which overrides `isolation_level`.
        autocommits = self.raw.isolation_level is None or getattr(self.raw, "autocommit", 0) is True
        return bool(self.raw.in_transaction or not autocommits)

    async def verify(self) -> None:
        file = (await self.execute("PRAGMA database_list"))[0][2]
        if Path(file).resolve() != Path(self.path).resolve():  # noqa: ASYNC240 - quick.
            raise InvalidArgument(f"the connection is on {file!r}, not on {self.path!r}")

    async def command(self, sql: str) -> None:
        await self.execute(sql)

    async def execute(self, sql: str, *parameters: object) -> list[Any]:
        return list(self.raw.execute(sql, parameters))


class AiosqliteConnection(Sqlite3Connection):
    """A connection of the asynchronous driver."""

    is_async = True

    async def execute(self, sql: str, *parameters: object) -> list[Any]:
        return list(await self.raw.execute_fetchall(sql, parameters))
