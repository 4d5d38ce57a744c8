"""Check the names that select what a worker runs."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

LISTED_TASKS: Final = 10


def choose(
    known: set[tuple[str, str]], tasks: Iterable[str], names: Mapping[str, Iterable[str] | None]
) -> set[tuple[str, str]]:
    """Return `(kind, name)` for each queue, outbox or consumer that `names` selects.

    Args:
        known: `(kind, name)` for each of the App's queues, outboxes and consumers.
        tasks: The names of the App's tasks. An error message lists only the first few.
        names: The selected names by kind. If all are `None`, everything is selected.

    Raises:
        TypeError: The names are not a list of strings.
        ValueError: A name is unknown.

    """
    asked = {kind: name_list(kind, some) for kind, some in names.items() if some is not None}
    if not asked:
        return known
    chosen = {(kind, name) for kind, some in asked.items() for name in some}
    if unknown := chosen - known:
        unlisted = {("queue", name) for name in sorted(tasks)[LISTED_TASKS:]}
        has = _describe(known - unlisted) or "nothing"
        if unlisted:
            has += f" and {len(unlisted)} more tasks"
        if any("," in name for _, name in unknown):
            has += "; give each name separately, without commas"
        raise ValueError(f"there is no handler for {_describe(unknown)}; the App handles {has}")
    return chosen


def name_list(kind: str, names: Iterable[str]) -> list[str]:
    """Return the names as a list. Raise `TypeError` for a bare string or a non-string item."""
    if isinstance(names, (str, bytes)) or not isinstance(names, Iterable):
        raise TypeError(f"{kind} names must be a list, not {names!r}")
    found = list(names)
    for name in found:
        if not isinstance(name, str):
            raise TypeError(f"{kind} names must be strings, not {name!r}")
    return found


def _describe(handled: Iterable[tuple[str, str]]) -> str:
    return ", ".join(f"{kind} {name!r}" for kind, name in sorted(handled))
