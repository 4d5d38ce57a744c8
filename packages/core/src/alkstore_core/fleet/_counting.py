"""Count the matches of a search by state, reading only a bounded part of a large store."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Final, NamedTuple

from attrs import evolve

from alkstore_core._display.states import state_label
from alkstore_core._state.raised import list_raised, raised_queues
from alkstore_core.fleet._matching import WAIT_STATES
from alkstore_core.fleet._search import Cursor, Search, SearchTimeout

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._store.records import Records
    from alkstore_core.fleet._filter import JobFilter
    from alkstore_core.fleet._summaries import JobSummary

COUNTED: Final = (
    *("pending", "retrying", "suspended", "held"),
    *("running", "succeeded", "dead", "cancelled"),
)
MOST: Final = 1000
STATE_S: Final = 0.015
"""The seconds that the count of one state may take after its first step."""


class Count(NamedTuple):
    """A number of jobs, which is a lower bound unless it is exact."""

    number: int
    is_exact: bool


async def count_states(records: Records, wanted: JobFilter) -> dict[str, Count]:
    """Count what the filter would find with each of the `COUNTED` states in place of its own."""
    # Only Celery's failures are among the finished jobs, which have no index by state.
    raised, counts = await raised_queues(records.store), {}
    for state in COUNTED:
        where = evolve(wanted, state=state)
        search = Search(records, where, STATE_S, with_kept=bool(raised) or state != "dead")
        counts[state] = await _count(search)
    if (
        counts["dead"].number < MOST
        and not counts["dead"].is_exact
        and evolve(wanted, state=None).is_empty
    ):
        counts["dead"] = max(counts["dead"], await _dead_by_queue(records, raised))
    return counts


def count_found(jobs: Sequence[JobSummary], *, is_exact: bool) -> dict[str, Count]:
    """Count the results of a search that had no filter by state."""
    states = [state_label(job.state) for job in jobs]
    states += [WAIT_STATES.get(job.waiting_for.kind, "") for job in jobs if job.waiting_for]
    return {state: Count(states.count(state), is_exact) for state in COUNTED}


async def _count(search: Search) -> Count:
    number = 0
    with contextlib.suppress(SearchTimeout):
        async with contextlib.aclosing(search.run(Cursor())) as matches:
            while number < MOST:
                if await anext(matches, None) is None:
                    return Count(number, is_exact=True)
                number += 1
    return Count(number, is_exact=False)


async def _dead_by_queue(records: Records, raised: set[str]) -> Count:
    """Count dead jobs that are behind too many newer jobs for a search to reach them in time."""
    number = 0
    for queue in raised.union(await records.reader().names("queue")):
        number += len(await records.reader().dead_errors(queue, MOST, 0))
        number += len(await list_raised(records.store, queue, MOST)) if queue in raised else 0
        if number >= MOST:
            break
    return Count(min(number, MOST), is_exact=False)
