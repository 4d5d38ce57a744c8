"""Resume the workflows whose signal has arrived or whose children have ended."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from alkstore_core._records import PAGE
from alkstore_core._state.flows import layout
from alkstore_core._state.flows.cancelling import cancel_children
from alkstore_core._state.flows.releasing import locate, promote

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from alkstore_core._records import Records

FIRST_PROBE: Final = 4
"""How many children the first query reads. If any is unfinished, the rest need not be read."""

REMEMBERED: Final = 10_000
"""The most `gather` calls for which a worker remembers the index of an unfinished child."""


async def resume(records: Records, refs: Collection[str], hints: dict[str, int]) -> list[str]:
    """Resume the jobs in `refs` that can continue, and cancel the children of deleted ones.

    Args:
        records: The store's records.
        refs: The refs of the workflow jobs to check.
        hints: Where to start looking for an unfinished child of each `gather`; see `unfinished`.

    Returns:
        The refs of the deleted jobs that may have more children to cancel.

    """
    jobs = await locate(records, refs)
    waits, now = {}, 0
    async for stored in records.get_many([layout.wait(ref) for ref in jobs]):
        job, wait, now = jobs[stored.owner or ""], json.loads(stored.value), stored.read_at
        if layout.still_waits(job, wait, now):
            waits[stored.owner or ""] = wait
    keys = [layout.step(ref, name, "signal") for ref in waits for name in waits[ref]["signals"]]
    due = set()
    for start in range(0, len(keys), PAGE):
        for preview in await records.reader().get_previews(keys[start : start + PAGE], 1):
            due.add(preview.record.owner or "")
    counts = {base: count for wait in waits.values() for base, count in wait["children"].items()}
    running = await unfinished(records, counts, now, hints)
    due.update(ref for ref, wait in waits.items() if wait["children"].keys() - running)
    await promote(records, [jobs[ref] for ref in due])
    return await cancel_children(records, [ref for ref in refs if ref not in jobs])


async def unfinished(
    records: Records, counts: Mapping[str, int], now: int, hints: dict[str, int]
) -> set[str]:
    """Return the children's ref prefix for each `gather` that still has an unfinished child.

    Children tend to end in order, so the search goes backward from the child that was last found
    unfinished. It usually stops at once, so the cost of a check does not grow with the number of
    children.

    Args:
        records: The store's records.
        counts: The number of children of each `gather`, keyed by the prefix that their refs share.
        now: The store's time.
        hints: For each ref prefix, the index of the child that was last found unfinished. This
            function updates it.

    """
    if len(hints) > REMEMBERED:
        hints.clear()
    running: set[str] = set()
    checked, size = 0, FIRST_PROBE
    while pending := [base for base in counts if counts[base] > checked and base not in running]:
        probes = {
            layout.child(base, index := (hints.get(base, -1) - back) % counts[base]): (base, index)
            for base in pending
            for back in range(checked, min(checked + size, counts[base]))
        }
        jobs = await locate(records, probes)
        for ref, (base, index) in probes.items():
            if base not in running and not layout.has_ended(jobs.get(ref), now):
                running.add(base)
                hints[base] = index
        checked, size = checked + size, min(size * 8, PAGE)
    return running
