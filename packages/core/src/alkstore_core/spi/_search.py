"""The engine queries that search jobs, and that group dead jobs by their errors."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from alkstore_core.spi._finished import FinishedJob
    from alkstore_core.values import Job

ERROR_PREFIX: Final = 160
"""The number of characters of an error that `dead_errors` returns."""

_BATCH: Final = 500


class Position(NamedTuple):
    """A place in the order of a search: a job's enqueue time in seconds, and its id."""

    time: int
    id: int


class Scan(NamedTuple):
    """What one step of a search looks for.

    Core checks each job that it gets. An engine may therefore ignore any field and return more
    jobs, but must not omit one that fits.
    """

    states: Collection[str]
    """Values of `TaskStatus.state`.

    A job that is dead or expired has failed, and one whose claim has expired is pending.
    """
    task: str | None
    """A task's name. A live or dead job of Celery or Django has it only in its payload."""
    queue: str | None
    """A named queue, or a stored queue name."""
    since: int
    """The job is running, or was enqueued, claimed, dead-lettered or finished no earlier."""
    until: int
    """The job was enqueued earlier."""
    needles: Sequence[str]
    """Lower-case ASCII texts, each of which occurs in the job's payload, headers or error.

    Compare them with the stored text in lower case, without its spaces and double quotes, and with
    a comma in place of each closing brace and full stop. An engine may omit a job in which a needle
    occurs only by joining two words, as `blueteam` does in `Blue Team`.

    If a needle starts with `alkstore-`, they may also occur in a finished job's `details`.
    """
    span: int
    """About how many rows to examine."""
    limit: int
    """About how many jobs to return. Return fewer if they would exceed about 4 MiB."""
    job_id: int | None = None
    """The id that a finished job must have."""


class Needles(list[str]):
    """`Scan.needles` that a live or dead job need not have if its payload has a text of `unless`.

    `Scan` cannot gain a field for this, because engines may unpack it.
    """

    def __init__(self, needles: Sequence[str], *unless: str) -> None:
        super().__init__(needles)
        self.unless: Sequence[str] = unless


class DelayedOnly(list[str]):
    """`Scan.states` in which `pending` need not cover the jobs that are already due."""


class DeadErrors(list[tuple[int, str]]):
    """A result of `dead_errors` that also has each job's `died_at`, which saves core a query."""

    def __init__(self, rows: Sequence[tuple[int, str | None, int]]) -> None:
        super().__init__([(job_id, error or "") for job_id, error, _ in rows])
        self.died_at: Sequence[int] = [row[2] for row in rows]


class SearchSession:
    """Optional `Session` reads. The defaults page through whole jobs; override them for speed.

    Where there is an `after_id`, results are ordered by id and start above it. `limit` is positive.
    `text` is matched literally anywhere in `last_error`, ignoring at least the case of ASCII
    letters.
    """

    if TYPE_CHECKING:

        async def get_job(self, queue: str, job_id: int) -> Job | None: ...

        async def list_dead(self, queue: str, limit: int, after_id: int) -> list[Job]: ...

        async def list_jobs(
            self, queue: str, state: JobState | None, limit: int, after_id: int
        ) -> list[Job]: ...

    async def search_jobs(
        self, scan: Scan, queues: Sequence[str], before_id: int
    ) -> tuple[list[Job], Position | None]:
        """Return the live and dead jobs of `queues` with the next lower ids, highest first.

        Also return the position of the lowest job examined, or `None` if no job is left below it. A
        job that dies meanwhile must be returned once. The default reads all jobs in one step.
        """
        found: dict[int, Job] = {}
        for queue in queues:
            after = 0
            while page := await self.list_jobs(queue, None, _BATCH, after):
                found |= {job.id: job for job in page}
                after = page[-1].id
            after = 0
            while "failed" in scan.states and (page := await self.list_dead(queue, _BATCH, after)):
                found |= {job.id: job for job in page}
                after = page[-1].id
        return [found[id_] for id_ in sorted(found, reverse=True) if id_ < before_id], None

    async def preview_job(self, queue: str, job_id: int) -> Job | None:
        """Like `get_job`, but a payload of over 16 MiB may be empty."""
        return await self.get_job(queue, job_id)

    async def preview_jobs(
        self, queue: str, state: JobState | None, limit: int, after_id: int
    ) -> list[Job]:
        """Like `list_jobs`, or `list_dead` for `DEAD`, but a payload of over 16 MiB may be empty.

        Supervisors and operators' tools use it, so that a large job cannot exhaust their memory.
        """
        if state is JobState.DEAD:
            return await self.list_dead(queue, limit, after_id)
        return await self.list_jobs(queue, state, limit, after_id)

    async def sample_payloads(self, queues: Sequence[str]) -> dict[str, bytes]:  # noqa: ARG002
        """Return the payload of any one job of each queue. Omit one that is slow or too large."""
        return {}

    async def list_claims(self, queue: str) -> list[tuple[int, str, int, int]]:
        """Return the `id`, `worker_id`, `run_at` and `claim_expires_at` of each claimed job."""
        found, after = list[tuple[int, str, int, int]](), 0
        while page := await self.list_jobs(queue, JobState.PROCESSING, _BATCH, after):
            found += [(j.id, j.worker_id or "", j.run_at, j.claim_expires_at or 0) for j in page]
            after = page[-1].id
        return found

    async def search_finished(
        self,
        scan: Scan,  # noqa: ARG002
        before: Position,  # noqa: ARG002
        floor: Position,
    ) -> tuple[list[FinishedJob], Position]:
        """Return the next finished jobs below `before` and not below `floor`, highest first.

        Also return the lowest position examined, which is `floor` if no job is left. Omit jobs that
        are past their time. In a copied store several jobs can have one position: return all of
        them or none. An engine that keeps finished jobs must override this.
        """
        return [], floor

    async def finished_tasks(self) -> list[str]:
        """Return the name of each task that has finished jobs, once and in any order."""
        return []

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
        """Among the next `scan` live jobs, find the first `limit` whose error contains `text`.

        Also return the id of the last job scanned, or `None` if fewer than `scan` jobs were left.
        An empty `text` matches every job that has an error.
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
