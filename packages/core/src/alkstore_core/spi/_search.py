"""The engine queries that the status page uses to group and search jobs by their errors."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from alkstore_core.values import Job, JobState

ERROR_PREFIX: Final = 160
"""The number of characters of an error that `dead_errors` returns."""

_BATCH: Final = 500


class SearchSession:
    """Optional `Session` reads. The defaults page through whole jobs; override them for speed.

    Results are ordered by id and start above `after_id`. `limit` is positive. `text` is matched
    literally anywhere in `last_error`, ignoring at least the case of ASCII letters.
    """

    if TYPE_CHECKING:

        async def list_dead(self, queue: str, limit: int, after_id: int) -> list[Job]: ...

        async def list_jobs(
            self, queue: str, state: JobState | None, limit: int, after_id: int
        ) -> list[Job]: ...

    async def dead_errors(self, queue: str, limit: int, after_id: int) -> list[tuple[int, str]]:
        """Return the ids of dead jobs, each with the first 160 characters of its error.

        There may be fewer than `limit`. Only an empty result means that none is left.
        """
        jobs = await self.list_dead(queue, min(limit, _BATCH), after_id)
        return [(job.id, (job.last_error or "")[:ERROR_PREFIX]) for job in jobs]

    async def search_dead(self, queue: str, text: str, limit: int, after_id: int) -> list[Job]:
        """Return up to `limit` dead jobs whose error contains `text`."""
        found: list[Job] = []
        while len(found) < limit and (jobs := await self.list_dead(queue, _BATCH, after_id)):
            found += _matching(jobs, text)
            after_id = jobs[-1].id
        return found[:limit]

    async def search_retries(
        self, queue: str, text: str, limit: int, after_id: int, scan: int
    ) -> tuple[list[Job], int | None]:
        """Among the next `scan` live jobs, find up to `limit` whose error contains `text`.

        Also return the id of the last job scanned, or `None` if fewer than `scan` jobs were left.
        """
        found: list[Job] = []
        while scan and (jobs := await self.list_jobs(queue, None, min(scan, _BATCH), after_id)):
            found = (found + _matching(jobs, text))[:limit]
            after_id = jobs[-1].id
            scan -= len(jobs)
        return found, None if scan else after_id


def _matching(jobs: list[Job], text: str) -> list[Job]:
    text = text.lower()
    return [job for job in jobs if job.last_error is not None and text in job.last_error.lower()]
