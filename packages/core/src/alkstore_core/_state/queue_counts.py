"""Count the jobs of many stored queues, in a number of statements that does not depend on them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._state.frameworks import envelope
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records
from alkstore_core.support.names import outbox_behind

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from alkstore_core._state.celery_messages import Activity
    from alkstore_core._state.task_names import TaskNames
    from alkstore_core.values import QueueStats

MOST_EXAMINED: Final = 50_000
"""How many delayed jobs are read to count the retries. No index tells them from other delays."""
LEAST_EXAMINED: Final = 500
"""How many are read in each queue, however many queues there are."""


class QueueCounts(NamedTuple):
    """A stored queue's statistics, and how many of its delayed jobs wait for a retry."""

    stats: QueueStats
    retrying: int
    is_retrying_partial: bool


async def read_counts(
    names: TaskNames, activity: Activity, queues: Collection[str]
) -> dict[str, QueueCounts]:
    """Count the jobs of stored queues, with the corrections of `activity`."""
    store, reader = names.store, Records(names.store).reader
    stats = await reader().stats_many(sorted(queues)) if queues else {}
    plain = {queue for queue in queues if outbox_behind(queue) is None}
    plain -= {*names.defaults, *names.declared} - activity.queues
    delayed = {queue: each.delayed for queue, each in stats.items() if each.delayed}
    retries: dict[str, tuple[int, bool]] = {}
    # A role for monitoring may be able to read every column but the payload.
    role_may = Records(store).runtime.role_may
    if delayed and not await role_may("SELECT", "jobs"):
        retries, delayed = dict.fromkeys(delayed, (0, True)), {}
    shared = plain.intersection(delayed)
    if activity.now is not None:
        plain -= await names.with_task_jobs(plain - activity.queues)
        shared &= plain
    elif shared:
        may_sample = await role_may("SELECT", "dead_jobs")
        samples = await reader().sample_payloads(sorted(shared)) if may_sample else {}
        shared = {queue for queue, payload in samples.items() if envelope(payload)}
    share = max(fair_share(delayed.values(), MOST_EXAMINED), LEAST_EXAMINED)
    if delayed:
        # A later time is a placeholder. The extra job shows whether a queue exceeds its share.
        bounds = (now := await store.now(), now + layout.FOREVER_S // 2, share + 1)
        # Celery's retry is a new message, so only its payload shows what it is.
        for some, counter in ((delayed.keys() - shared, None), (shared, "retries")):
            retries |= await reader().count_retries(sorted(some), *bounds, counter) if some else {}
    found = {}
    for queue, each in stats.items():
        count, is_partial = retries.get(queue, (0, False))
        actual = await activity.corrected(store.queue(queue), each) if queue in plain else each
        count = min(count, each.delayed, share)
        found[queue] = QueueCounts(actual, count, is_partial and count < each.delayed)
    return found


def fair_share(sizes: Iterable[int], budget: int) -> int:
    """Return the most rows to read from each queue, so that all together fit in the budget."""
    left = sorted(sizes, reverse=True)
    while len(left) > 1 and left[-1] * len(left) <= budget:
        budget -= left.pop()
    return budget // max(len(left), 1)
