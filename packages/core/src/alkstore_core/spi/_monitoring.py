"""The engine queries with which monitoring tools read many queues at once."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from alkstore_core.headers import is_ref
from alkstore_core.spi._claims import ClaimSession
from alkstore_core.support.stored_names import REF_HEADER
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.values import Job, QueueStats

DEATH_PREFIX: Final = 300
"""The number of characters of an error that `list_last_deaths` returns."""

_BATCH: Final = 500


class MonitoringSession(ClaimSession):
    """Optional `Session` reads of many queues. The defaults make calls for each queue."""

    async def stats_many(self, queues: Sequence[str]) -> dict[str, QueueStats]:
        """Return the `stats` of each queue, even if it is empty."""
        return {queue: await self.stats(queue) for queue in queues}

    async def count_retries(
        self, queues: Sequence[str], after: int, until: int, limit: int, counter: str | None
    ) -> dict[str, tuple[int, bool]]:
        """Count each queue's retries, and return with the count whether it may be too low.

        Examine the first `limit` unexpired jobs with a `run_at` above `after`, which is now or
        later, and below `until`. A job whose stored wait lasts is a retry if the reason is `retry`.
        Another job is one if it has an attempt and an error, or if its payload has the text
        `"COUNTER":` before a digit from 1 to 9. `counter` has only letters. The default looks only
        at each queue's first 500 pending jobs.
        """
        found, pattern = {}, re.compile(f'"{counter}":[1-9]'.encode())
        for queue in queues:
            page = await self.list_jobs(queue, JobState.PENDING, _BATCH, 0)
            jobs = [j for j in page if j.standing(after) == "delayed" and j.run_at < until]
            first = sorted(jobs, key=lambda job: job.run_at)[:limit]
            refs = [*filter(is_ref, {(job.headers or {}).get(REF_HEADER, "") for job in first})]
            located = await self.locate_waits(refs) if refs else ()
            reasons = {j.id: wait.reason for j, wait in located if wait and wait.until == j.run_at}
            count = sum(
                reasons[job.id] == "retry"
                if job.id in reasons
                else bool(
                    (job.attempts and job.last_error) or (counter and pattern.search(job.payload))
                )
                for job in first
            )
            found[queue] = count, len(page) == _BATCH or len(first) == limit
        return found

    async def locate_claimed(self, queues: Sequence[str]) -> list[Job]:
        """Return each queue's claimed job with the earliest `claim_expires_at`, even a past one.

        Jobs past their `expires_at` may be skipped, and the payloads may be empty.
        """
        found = []
        for queue in queues:
            first, after = list["Job"](), 0
            while page := await self.list_jobs(queue, JobState.PROCESSING, _BATCH, after):
                first = [min(first + page, key=lambda job: job.claim_expires_at or 0)]
                after = page[-1].id
            found += first
        return found

    async def locate_samples(self, queues: Sequence[str]) -> list[Job]:
        """Return any one live job of each queue, or else a dead one. The payloads may be empty."""
        found = []
        for queue in queues:
            found += await self.list_jobs(queue, None, 1, 0) or await self.list_dead(queue, 1, 0)
        return found

    async def list_last_deaths(
        self, queues: Sequence[str], limit: int, span: int
    ) -> dict[str, list[tuple[int, int, str]]]:
        """Of each queue's `span` dead jobs with the highest ids, find the `limit` that died last.

        Return the `died_at`, the id and the first 300 characters of the error of each, sorted. The
        default reads all dead jobs.
        """
        found = {}
        for queue in queues:
            rows, after = list[tuple[int, int, str]](), 0
            while page := await self.list_deaths(queue, 0, _BATCH, after):
                rows += [(j.died_at or 0, j.id, (j.last_error or "")[:DEATH_PREFIX]) for j in page]
                after = page[-1].id
                del rows[:-span]
            found[queue] = sorted(rows)[-limit:]
        return found
