"""Sample a queue's newest dead jobs, to tell when and why it fails without reading them all."""

from __future__ import annotations

import re
from collections import defaultdict
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._state.raised import list_raised, raised_pages
from alkstore_core._store.records import Records
from alkstore_core.integers import I64_MAX

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    from alkstore_core.store import Store

SAMPLE: Final = 100
_LINE: Final = 200
_NUMBER_OR_ID: Final = re.compile(r"\b[\w-]*\d[\w-]*")


class Death(NamedTuple):
    """A dead job or a kept failure of Celery, with the first line of its error."""

    at: int
    job_id: int
    error: str


async def latest_deaths(store: Store, queue: str, count: int) -> list[Death]:
    """Sample the highest ids among the `count` dead jobs and kept failures of a stored queue."""
    reader, after = Records(store).reader, 0
    if count > SAMPLE:
        after = await _near_end(lambda n: reader().dead_errors(queue, SAMPLE, n), count)
    jobs = await reader().list_deaths(queue, 0, SAMPLE, after)
    found = [Death(job.died_at or 0, job.id, _line(job.last_error)) for job in jobs]
    if len(found) < count:
        after = await _near_end(lambda n: list_raised(store, queue, SAMPLE, n), count)
        kept = await anext(raised_pages(store, queue, after, SAMPLE), None) or []
        found += [Death(int(row.finished_at), row.job_id, _line(row.error)) for row in kept]
    return found


def commonest(deaths: Iterable[Death]) -> Death:
    """Return the latest death with the commonest error, ignoring numbers and ids in the text."""
    similar = defaultdict(list)
    for death in sorted(deaths, reverse=True):
        similar[_NUMBER_OR_ID.sub("#", death.error)].append(death)
    return max(similar.values(), key=len)[0]


async def _near_end(read: Callable[[int], Awaitable[list[tuple[int, str]]]], count: int) -> int:
    """Return an id that is followed by the last rows: at most a sample, and at least a quarter.

    Engines read only forwards. So guess from the spacing of the first ids, and then bisect.
    """
    if len(page := await read(0)) < SAMPLE:
        return 0
    low, high = page[0][0], I64_MAX
    step = (page[-1][0] - low) * max(count - SAMPLE // 2, 1) // (SAMPLE - 1)
    while high - low > 1:
        guess = min(low + step, (low + high) // 2)
        page = await read(guess)
        if len(page) == SAMPLE:
            low, step = page[0][0], 2 * step
        elif len(page) < SAMPLE // 4:
            high = guess
        else:
            return guess
    return low


def _line(error: str | None) -> str:
    return (error or "").lstrip()[:_LINE].partition("\n")[0]
