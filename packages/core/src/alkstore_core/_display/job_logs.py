"""What the command line and the status page show of a job's runs, and of where it stands."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeVar

from alkstore_core.errors import NotSupported

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from alkstore_core.fleet import Fleet, Frame, JobDetails, LogLine, RunLog
    from alkstore_core.values import Job

T = TypeVar("T", "LogLine", "RunLog")

UNFINISHED: Final = "this run did not save its end, as in a crash, so its last lines may be missing"


class ShownRun(NamedTuple):
    """A run's log, with its position among the job's logs."""

    number: int
    state: Literal["running", "ended", "unfinished"]
    log: RunLog


class Sample(NamedTuple):
    """The stacks that a running job had at a time."""

    at: int
    stacks: tuple[tuple[Frame, ...], ...]


def numbered(items: Iterable[T]) -> Iterator[tuple[int, T]]:
    """Number lines or runs from 1, counting the omitted ones too."""
    number = 0
    for item in items:
        number += item.omitted_before + 1
        yield number, item


def shown_runs(logs: Iterable[RunLog], job: Job | None, now: int) -> list[ShownRun]:
    """Number a job's logs, and tell its current run from those that were cut short."""
    return [
        ShownRun(number, "ended", log)
        if log.complete
        else ShownRun(number, "running" if _is_current(log, job, now) else "unfinished", log)
        for number, log in numbered(logs)
    ]


def _is_current(log: RunLog, job: Job | None, now: int) -> bool:
    if job is None or job.standing(now) != "processing":
        return False
    # A redrive uses the same attempt numbers again.
    return log.attempt == job.attempts and log.saved_at >= (job.claimed_at or 0)


async def read_runs(fleet: Fleet, details: JobDetails, now: int) -> list[ShownRun]:
    """Return the logs of any job. Only that of a task can have some."""
    return shown_runs(await fleet.logs(details.ref), details.job, now) if details.ref else []


async def read_sample(
    fleet: Fleet, job: Job | None, runs: Iterable[ShownRun], now: int
) -> Sample | None:
    """Return a running job's latest stacks, from its log or from its worker's report."""
    if job is None or job.standing(now) != "processing":
        return None
    found = [Sample(int(log.saved_at), log.stacks) for _, state, log in runs if state == "running"]
    with contextlib.suppress(NotSupported):
        # The report of a killed worker outlasts it, and has an earlier claim of the job.
        found += [
            Sample(worker.seen_at, each.stacks)
            for worker in await fleet.workers()
            for each in worker.jobs
            if (each.queue, each.id, each.started_at) == (job.queue, job.id, job.claimed_at)
        ]
    return max((each for each in found if each.stacks), key=lambda each: each.at, default=None)
