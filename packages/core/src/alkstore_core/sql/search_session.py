# ruff: noqa: D102 - `spi` documents each method.
"""Implement the engine interface for searching on SQL."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.spi._search import SearchSession
from alkstore_core.sql.op import Mode
from alkstore_core.sql.ops import search
from alkstore_core.sql.tables import FINISHED_REVISION

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi import FinishedJob
    from alkstore_core.spi._search import Position, Scan
    from alkstore_core.sql.op import Driver
    from alkstore_core.values import Job


class SqlSearchSession(SearchSession):
    """The part of `SqlSession` that searches jobs."""

    schema_revision: int
    _reads: Driver

    async def search_jobs(
        self, scan: Scan, queues: Sequence[str], before_id: int
    ) -> tuple[list[Job], Position | None]:
        return await self._reads.run(Mode.READ, search.search_jobs, scan, queues, before_id)

    async def search_finished(
        self, scan: Scan, before: Position, floor: Position
    ) -> tuple[list[FinishedJob], Position]:
        if self.schema_revision < FINISHED_REVISION:
            return [], floor
        return await self._reads.run(Mode.READ, search.search_finished, scan, before, floor)

    async def finished_tasks(self) -> list[str]:
        if self.schema_revision < FINISHED_REVISION:
            return []
        return await self._reads.run(Mode.READ, search.finished_tasks)

    async def sample_payloads(self, queues: Sequence[str]) -> dict[str, bytes]:
        return await self._reads.run(Mode.READ, search.sample_payloads, queues)
