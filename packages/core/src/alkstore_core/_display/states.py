"""The words for a job's state on the status page and the command line.

Python values and JSON have other spellings, which programs rely on. This module translates them.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core._state.flows.counting import ChildCounts

STATES: Final = ("pending", "running", "succeeded", "dead", "cancelled")

SYNONYMS: Final = {
    "waiting": "pending",
    "processing": "running",
    "completed": "succeeded",
    "failed": "dead",
    "canceled": "cancelled",
}
"""The other spellings of the states. Filters accept them."""

COUNTS: Final = {
    "ready": "ready",
    "delayed": "delayed",
    "processing": "running",
    "lapsed": "claim expired",
    "expired": "expired",
    "dead": "dead",
}
"""The heading of each count in `QueueStats`."""

QUEUE_FILTERS: Final = {
    "pending": "pending",
    "running": "processing",
    "dead": "dead",
    "processing": "processing",
    "failed": "dead",
}
"""The `JobState` that each word selects in the list of a queue's jobs."""

_LABELS: Final = SYNONYMS | {
    "ready": "pending",
    "delayed": "pending",
    "lapsed": "pending (claim expired)",
    "held": "pending (held)",
    "expired": "dead (expired)",
}


def state_label(value: str) -> str:
    """Return the words for a `Job.standing`, or for the `state` of a status, child or last run."""
    return _LABELS.get(value, value)


def event_label(kind: str, value: str) -> str:
    """Return the words for the state of a timeline event. Only a child is a job."""
    return state_label(value) if kind == "child" else value


def children_by_label(counts: ChildCounts) -> list[tuple[str, int]]:
    """Return the states that any of the children have, each with its count."""
    numbers = counts.succeeded, counts.failed, counts.cancelled, counts.pending
    labels = "succeeded", "dead", "cancelled", "pending"
    return [(label, number) for label, number in zip(labels, numbers, strict=True) if number]


def all_children_by_label(
    states: Mapping[str, int], total: int, exact: ChildCounts | None
) -> list[tuple[str, int]]:
    """Count all of a job's children. `states` has more detail, but may be a sample or outdated."""
    is_complete = sum(states.values()) == total and {"ended", "deleted"}.isdisjoint(states)
    if exact and exact.total == total and not is_complete:
        return children_by_label(exact)
    return count_by_label(states)


def count_by_label(counts: Mapping[str, int]) -> list[tuple[str, int]]:
    """Add up the counts of the values that read the same, largest first."""
    totals: Counter[str] = Counter()
    for value, count in counts.items():
        totals[state_label(value)] += count
    return totals.most_common()
