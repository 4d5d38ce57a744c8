"""Read when and why a queue's jobs have died, without loading them all."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._state.queue_counts import fair_share
from alkstore_core._state.raised import list_raised, raised_pages, raised_queues
from alkstore_core._state.statistics.setbacks import error_pattern, first_line
from alkstore_core._store.records import Records
from alkstore_core.integers import I64_MAX
from alkstore_core.spi._search import DeadErrors

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping

    from alkstore_core._store.store import Store

SAMPLE: Final = 100
MOST_SEARCHED: Final = 20_000
"""How many dead jobs of all queues are searched by their time of death, which has no index.

A long workflow or a delayed job can die long after those with higher ids.
"""


class Death(NamedTuple):
    """A dead job or a kept failure of Celery, with the first line of its error."""

    at: int
    job_id: int
    error: str


async def latest_deaths(store: Store, counts: Mapping[str, int]) -> dict[str, list[Death]]:
    """Sample stored queues. `counts` has their numbers of dead jobs and kept failures."""
    if not counts:
        return {}
    span = max(fair_share(counts.values(), MOST_SEARCHED), SAMPLE)
    found = await Records(store).reader().list_last_deaths([*counts], SAMPLE, span)
    for queue in (await raised_queues(store)).intersection(counts):
        kept = await _kept_failures(store, queue, counts[queue])
        found[queue] = sorted([*found[queue], *kept])[-SAMPLE:]
    return {q: [Death(at, id_, first_line(error)) for at, id_, error in found[q]] for q in counts}


async def _kept_failures(store: Store, queue: str, count: int) -> list[Death]:
    after = await _near_end(lambda n: list_raised(store, queue, SAMPLE, n), count)
    kept = await anext(raised_pages(store, queue, after, SAMPLE), None) or []
    return [Death(int(row.finished_at), row.job_id, row.error or "") for row in kept]


async def dead_errors(records: Records, queue: str, limit: int, after_id: int) -> DeadErrors:
    """Like `Session.dead_errors`, with the times of death."""
    errors = await records.reader().dead_errors(queue, limit, after_id)
    if isinstance(errors, DeadErrors):
        return errors
    jobs = await records.reader().list_deaths(queue, 0, len(errors), after_id) if errors else []
    return DeadErrors([(job.id, job.last_error, job.died_at or 0) for job in jobs])


def commonest(deaths: Iterable[Death]) -> Death:
    """Return the latest death with the commonest error, ignoring numbers and ids in the text."""
    similar = defaultdict(list)
    for death in sorted(deaths, reverse=True):
        similar[error_pattern(death.error)].append(death)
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
