"""Give a job that has checkpoints or `once` markers stable sets, in the order of its first run.

If no order was saved, as under `App.workflow` or in release 0.6, the order is sorted.
"""

from __future__ import annotations

import functools
import json
import logging
import math
import re
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._state import keys
from alkstore_core._store.job_records import layout
from alkstore_core._tasks.definition.stable_sets import (
    StableFrozenset,
    StableSet,
    in_sorted_order,
    is_unstable,
    replace_sets,
)
from alkstore_core._workflows.engine.once_orders import ONCE_COPY
from alkstore_core._workflows.engine.set_arguments import Checksums, next_position
from alkstore_core.support.logs import job_event
from alkstore_core.support.stored_names import SETS_PART, WAIT_PART

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from alkstore_core._store.records import Records
    from alkstore_core._tasks.running.job_context import JobContext
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.set_arguments import Orders, SetArguments

_REMEDY: Final = "in a new task, name each once() call after its item"

_log = logging.getLogger("alkstore_core.worker.tasks")


class SavedSets:
    """The set orders and checksums that `SetArguments` saved in earlier runs of a job."""

    def __init__(self, context: JobContext) -> None:
        self.context: JobContext = context
        self.has_checkpoints = False
        self.orders: Orders = {}
        self.sums: dict[int, dict[str, int]] = {}
        """The checksums of the sets at each checkpoint, by its position."""
        self.markers: dict[str, dict[str, Any]] = {}
        """The value of each `once` marker, which is empty unless its run had built-in sets."""
        self.once_at: dict[int, int] = {}
        """The position of the checkpoint that followed each call of `once`, by its number."""
        self.once_sums: dict[str, dict[int, dict[int, int]]] = {}
        """The checksums saved by `once` calls, keyed by set path, set size and call number."""

    async def read(self, records: Records) -> None:
        """Read the job's records."""
        if not records.are_supported:
            return
        steps, markers = layout.steps(self.context.ref), keys.once_prefix(self.context.ref)
        has_steps, has_markers = await records.reader().scan_prefixes((steps, markers), 1)
        # An order commits no later than its marker, so read the markers first.
        if has_markers:
            await self._read_markers(records, markers)
        if has_markers or has_steps:
            await self._read_steps(records, steps)

    async def _read_markers(self, records: Records, prefix: str) -> None:
        async for stored in records.scan(prefix):
            value = self.markers[stored.key] = json.loads(stored.value) or {}
            for path, (size, checksum) in value.get("sets", {}).items():
                self.once_sums.setdefault(path, {}).setdefault(size, {})[value["n"]] = checksum
                self.once_at[value["n"]] = value["at"]

    async def _read_steps(self, records: Records, prefix: str) -> None:
        async for stored in records.scan(prefix):
            part = stored.key.removeprefix(prefix)
            if part.startswith(SETS_PART):
                self.orders |= json.loads(stored.value)
                if part.startswith(ONCE_COPY):
                    continue
            elif "." in part and not part.endswith(".signal"):
                if '"sets": ' in stored.value and "sets" in (fields := json.loads(stored.value)):
                    self.sums[fields["n"]] = fields["sets"]
            elif part != WAIT_PART:
                continue  # A job without checkpoints can have signals and failed attempts.
            self.has_checkpoints = True

    def needs_stable_sets(self, own: SetArguments) -> bool:
        """Return whether the built-in sets of this run could contradict an earlier run."""
        markers = self.markers.values()
        if not self.has_checkpoints and all(each.get("hash") == own.hash for each in markers):
            return False
        if any(each.get("lost") for each in markers):
            self.warn(f"it keeps changing a set argument, whose order may differ; {_REMEDY}")
        if self.has_checkpoints or self.orders:
            return True
        self.warn(
            "an earlier release has committed its once() calls without the order of its set "
            "argument; if it numbers them in a loop over that set, check which items they cover",
        )
        # Releases 0.6 and 0.7 store the same markers, but 0.6 sorted its sets and 0.7 did not. Use
        # the sorted order only if the built-in order is certain to differ between processes.
        # Otherwise this run's built-in sets may still have the order that 0.7 used.
        return own.all_orders_vary()

    def warn(self, problem: str) -> None:
        """Log that `once`, which compares no arguments, may get the items in another order."""
        job = self.context.job
        _log.warning("job %d: %s", job.id, problem, extra=job_event("once.set_order", job))

    def last_once(self) -> int:
        """Return the number that the first run gave this run's latest call of `once`, or 0."""
        for name in list(self.context.once_names)[-1:]:
            return int(self.markers.get(keys.once(self.context.ref, name), {}).get("n", 0))
        return 0

    @functools.cached_property
    def later_orders(self) -> dict[str, dict[int, dict[int, list[int]]]]:
        """The orders of changed sets, keyed by path, checksum and checkpoint position."""
        found: dict[str, dict[int, dict[int, list[int]]]] = {}
        for key, order in self.orders.items():
            if parts := re.fullmatch(r"(.*) (\d+) (\d+)", key):
                found.setdefault(parts[1], {}).setdefault(int(parts[2]), {})[int(parts[3])] = order
        return found

    def apply(self, name: str, value: Any) -> Any:
        """Return an argument that has just been decoded, with stable sets."""
        return replace_sets(value, self._stable, name)

    def enter(self, point: Checkpoint, position: int) -> None:
        """Copy the first run's checksums into the records that this run writes again."""
        if position in self.sums:
            point.fields["sets"] = self.sums[position]

    async def save(self, point: Checkpoint) -> None:
        """Do nothing, because every later run gets the same stable sets."""

    def _stable(self, path: str, items: Any) -> Any:
        if not is_unstable(items):
            return items
        if isinstance(items, frozenset):
            return StableFrozenset(set(items), _arranged(items, self.orders.get(path, [])))
        return ReplayedSet(set(items), path, self) if path in self.orders else StableSet(items)


class ReplayedSet(StableSet):
    """A set that iterates and pops in the same order as the built-in set of the first run."""

    def __new__(cls, items: Iterable[Any] = (), *state: Any) -> Any:
        # Code such as `attrs.asdict` copies a collection by calling its class.
        return super().__new__(cls) if state else StableSet(items)

    def __init__(self, items: set[Any], path: str, saved: SavedSets) -> None:
        self._first = _arranged(items, saved.orders[path])
        super().__init__(items, self._first)
        self._path, self._saved, self._checksums = path, saved, Checksums()
        self._later = saved.later_orders.get(path, {})
        self._once_sums = saved.once_sums.get(path, {})
        self._least_size = min(self._once_sums, default=math.inf)
        self._last_once = 0
        self._lost_at = 0
        """The latest checkpoint position at which `pop` could not tell which item to return."""

    def __iter__(self) -> Iterator[Any]:
        items = list(StableSet(self.copy(), self._first))
        if not (orders := self._later and self._later.get(self._checksums.of(items))):
            return iter(items)
        if passed := [each for each in orders if each <= next_position(self._saved.context)]:
            return iter(_arranged(items, orders[max(passed)]))
        # A deploy may have removed a checkpoint, so the set can reach this state earlier.
        return iter(items if items == self._first else _arranged(items, orders[min(orders)]))

    def pop(self) -> Any:
        saved, path = self._saved, self._path
        position = next_position(saved.context)
        after = None if position == self._lost_at else saved.sums.get(position, {}).get(path)
        if seen := self._once_sums.get(len(self) - 1, {}):
            self._last_once = max(self._last_once, saved.last_once())
        ahead = sorted(each for each in seen.items() if each[0] > self._last_once)
        clues = [(self._last_once, after), *ahead[:1]]
        if ahead and (saved.once_at[ahead[0][0]] <= position or ahead[0][1] == after):
            clues.reverse()  # Prefer `once`: it came before the checkpoint, or has the same sum.
        for number, checksum in clues:
            if checksum is not None and (found := self._items_that_leave(checksum)):
                self._last_once = number
                self.remove(found[0])
                return found[0]
        if after is not None or len(self) - 1 > self._least_size:
            # The first run has changed more than one item before its next checkpoint or `once`.
            has_grown = not self._lost_at and (self._later or self.difference(self._first))
            if has_grown and saved.markers:
                problem = f"its replay may pop from the changed set {path!r} in another order"
                saved.warn(f"{problem}; {_REMEDY}")
            self._lost_at = position
        return super().pop()

    def _items_that_leave(self, checksum: int) -> list[Any]:
        """Return each item whose removal would give the set this checksum."""
        missing = self._checksums.of(items := self.copy()) - checksum
        return [item for item in items if self._checksums[item] == missing]


def _arranged(items: Collection[Any], positions: list[int]) -> list[Any]:
    ranked = in_sorted_order(items)
    return [ranked[each] for each in positions] if len(positions) == len(ranked) else ranked
