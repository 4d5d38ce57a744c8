"""The engine interface for a worker's periodic checks."""

from __future__ import annotations

from abc import abstractmethod
from typing import TYPE_CHECKING, Literal

from attrs import evolve

from alkstore_core.spi._jobs import JobSession

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.values import Job

NameKind = Literal["queue", "stream"]


class UpkeepSession(JobSession):
    """The `Session` methods that find work across queues.

    The defaults are correct, but read every queue, so an idle worker's cost grows with stored jobs.
    """

    @abstractmethod
    async def names(self, kind: NameKind) -> list[str]:
        """Return the names of the queues or streams that have any row.

        Include outbox queues, queues with only dead jobs, and streams with only saved offsets.
        """

    async def list_unreported(self, queues: Sequence[str], since: int, limit: int) -> list[Job]:
        """Return the jobs that died at `since` or later, except those marked as reported.

        Return all, or any `limit` of them, in any order. The payloads may be empty.
        """
        found: list[Job] = []
        for queue in sorted(set(queues).intersection(await self.names("queue"))):
            after = 0
            while page := await self.list_deaths(queue, since, limit, after):
                found += [evolve(job, payload=b"") for job in page]
                after = page[-1].id
        return found

    async def mark_reported(self, ids: Sequence[int]) -> int:  # noqa: ARG002
        """Leave these dead jobs out of `list_unreported`, and return how many were marked.

        Skip the jobs that another transaction has locked. The default marks none.
        """
        return 0

    async def queues_to_sweep(self, queues: Sequence[str]) -> set[str]:
        """Return at least those of `queues` in which `sweep` or `purge_retired` would find a job.

        The default returns each that has any job.
        """
        return set(queues).intersection(await self.names("queue"))

    async def count_ready(self) -> dict[str, int]:
        """Return `stats(queue).ready` for each queue in which that is not zero."""
        counts = {queue: (await self.stats(queue)).ready for queue in await self.names("queue")}
        return {queue: count for queue, count in counts.items() if count}
