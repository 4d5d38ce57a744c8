# ruff: noqa: D102 - `spi` documents each method.
"""Implement the engine interface for finished jobs on SQL."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.spi._finished import FinishedSession
from alkstore_core.sql.op import Mode
from alkstore_core.sql.ops import finished
from alkstore_core.sql.tables import FINISHED_REVISION

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi import FinishedJob
    from alkstore_core.sql.op import Driver


class SqlFinishedSession(FinishedSession):
    """The part of `SqlSession` for finished jobs. Without their table, it keeps none."""

    schema_revision: int
    _driver: Driver
    _reads: Driver

    @property
    def _has_finished(self) -> bool:
        return self.schema_revision >= FINISHED_REVISION

    def _deleted(self, rows: int) -> int:
        """Return `rows`. An engine overrides this to count the rows that it must vacuum."""
        return rows

    async def keep_finished(self, jobs: Sequence[FinishedJob]) -> None:
        if not self._has_finished:
            await super().keep_finished(jobs)
        await self._driver.run(Mode.WRITE, finished.keep, jobs)

    async def get_finished(self, refs: Sequence[str], *, brief: bool = False) -> list[FinishedJob]:
        if not self._has_finished:
            return []
        return await self._reads.run(Mode.READ, finished.get, refs, brief)

    async def scan_finished(self, after: str, limit: int, max_bytes: int) -> list[FinishedJob]:
        if not self._has_finished:
            return []
        return await self._reads.run(Mode.READ, finished.scan, after, limit, max_bytes)

    async def forget_finished(self, refs: Sequence[str]) -> int:
        if not self._has_finished:
            return 0
        return self._deleted(await self._driver.run(Mode.WRITE, finished.forget, refs))

    async def prune_finished(self, limit: int) -> int:
        # Look first, so that an idle worker does not take the write lock.
        if not (self._has_finished and await self._reads.run(Mode.READ, finished.has_old)):
            return 0
        return self._deleted(await self._driver.run(Mode.WRITE, finished.prune, limit))
