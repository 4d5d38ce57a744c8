"""Save the order of the sets in a job's arguments, from its first checkpoint or `once` on.

It is not known in advance whether a job of an `App.task` will reach a checkpoint, so it gets
built-in sets. Its first checkpoint saves their order, which `replayed_sets.py` gives to later runs.

A built-in set can reorder its items when it changes, so the next checkpoint then saves another
order. Each checkpoint also saves a checksum of the items, from which a replay works out what `pop`
returned. Restarting the run with stable sets would be simpler, but would release the job's lock and
repeat its code, even if the job never needs a replay. If a replay gets another order after all,
its steps get other arguments, which holds the job.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from alkstore_core._attempts.exceptions import Snooze
from alkstore_core._state.keys import digest
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import record
from alkstore_core._tasks.definition.comparing import stored_text_of
from alkstore_core._tasks.definition.hashes import hash_varies
from alkstore_core._tasks.definition.stable_sets import (
    StableSet,
    in_sorted_order,
    is_unstable,
    replace_sets,
)
from alkstore_core.support.stored_names import SETS_PART

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._tasks.running.job_context import JobContext
    from alkstore_core._workflows.engine.checkpoint import Checkpoint

Orders: TypeAlias = dict[str, list[int]]
"""The iteration order of each set, as indexes into its sorted items.

The key is the set's path in the arguments. For the order after a change, the key also has the set's
checksum and the position of the checkpoint that saw the change.
"""

MAX_RECORDS: Final = 20
"""The most times that a run saves orders. A set that grows at every step could fill the store."""
MAX_SETS: Final = 10
"""How many sets are watched for changes. Their checksums are in each record of a checkpoint."""
LARGE_SET: Final = 1000
"""Above this size, `once` examines a set only if its size suggests that its order has changed."""


def next_position(context: JobContext) -> int:
    """Return the position of the checkpoint that a run will enter next."""
    return len(context.workflow.entered) + 1 if context.workflow else 1


class Checksums(dict[Any, int]):
    """The number that each item contributes to the checksum of a set."""

    def __missing__(self, item: object) -> int:
        number = self[item] = int(digest(stored_text_of(item))[:12], 16)
        return number

    def of(self, items: Iterable[Any]) -> int:
        """Return the checksum of a set, which is the same in every process."""
        return sum(map(self.__getitem__, items))


class _Watched:
    """A set that the function may change."""

    def __init__(self, items: set[Any]) -> None:
        self._items = items
        self._first = self._order = list(items)
        self._saved: dict[int, list[Any]] = {}
        """The latest order that was saved for each checksum."""
        self._checksums = Checksums()
        self.checksum: int | None = None
        self.size = len(items)

    def needs_check(self) -> bool:
        """Update `size`, and return whether `once` must examine the set, which takes O(n)."""
        removed, self.size = self.size - len(self._items), len(self._items)
        if self.checksum is None or self.size <= LARGE_SET:
            return True
        follows_first_order = removed == 1 and not self._saved
        return bool(removed) and not follows_first_order and len(self._saved) <= MAX_RECORDS

    def unexpected_order(self) -> list[int] | None:
        """Update `checksum`. Return the set's order if a replay would assume a different one."""
        order = list(self._items)
        if self.checksum is not None and order == self._order:
            return None
        self._order, self.checksum = order, self._checksums.of(order)
        if order == (self._saved.get(self.checksum) or list(StableSet(order, self._first))):
            return None
        if len(self._saved) <= MAX_RECORDS:
            self._saved[self.checksum] = order
        return _positions(order)


class SetArguments:
    """The built-in sets in the arguments of one run, if their order depends on the process."""

    def __init__(self) -> None:
        self.orders: Orders = {}
        self._sets: dict[str, _Watched] = {}
        self._once_sets: dict[str, _Watched] = {}
        """Separate watchers for `once`, so that a checkpoint still notices every change."""
        self._saved: set[str] = set()
        self._records = self._once_orders = self._once_calls = 0
        self._has_lost_track = False
        self.hash = 0
        """A hash of all items. If it is equal in two runs, their sets have the same order."""
        self._noted: list[Iterable[Any]] = []

    def all_orders_vary(self) -> bool:
        """Return whether the order of every set is known to differ between processes."""
        return all(any(map(hash_varies, items)) for items in self._noted)

    def note(self, name: str, value: Any) -> Any:
        """Note the order of the sets in an argument that has just been decoded, and return it."""
        return replace_sets(value, self._note, name)

    def _note(self, path: str, items: Any) -> Any:
        if not is_unstable(items):
            return items
        # Rebuild the set the way a stable set is built, so that a derived set such as `a - b` has
        # the same order in a replay whose items have the same hashes.
        copy = set(items)
        if isinstance(items, set):
            items.clear()
            items.update(copy)
            if len(self._sets) < MAX_SETS:
                self._sets[path], self._once_sets[path] = _Watched(items), _Watched(items)
        else:
            items = frozenset(copy)
        self.hash = hash((self.hash, *items))
        self._noted.append(items)
        # Rank the items now, because the function may change one.
        self.orders[path] = _positions(list(items))
        return items

    def enter(self, point: Checkpoint, position: int) -> None:
        """Record the sets' state when a checkpoint is entered, before another branch can run."""
        sums = point.fields["sets"] = {}
        for path, watched in list(self._sets.items()):
            try:
                order = watched.unexpected_order()
            except Exception:  # noqa: BLE001 - the job may have changed an item, and so its hash.
                self._sets.pop(path, None)
                continue
            sums[path] = watched.checksum
            if order is not None and self._records <= MAX_RECORDS:
                self.orders[f"{path} {watched.checksum} {position}"] = order

    def enter_once(self, context: JobContext, number: int) -> tuple[dict[str, Any], Orders]:
        """Like `enter`, for a `once` call. Return its marker's value and the orders to save.

        `number` is the number that an earlier run gave this call, or 0.
        """
        self._once_calls = max(self._once_calls + 1, number)
        states: dict[str, Any] = {}
        value = {"n": self._once_calls, "hash": self.hash, "sets": states}
        for path, watched in self._once_sets.items():
            if not watched.needs_check():
                continue
            try:
                order = watched.unexpected_order()
            except Exception:  # noqa: BLE001 - as in `enter`.
                self._has_lost_track = True
                continue
            states[path] = watched.size, watched.checksum
            if order is not None and self._once_orders < MAX_RECORDS:
                self._once_orders += 1
                self.orders.setdefault(f"{path} {watched.checksum} {next_position(context)}", order)
            elif order is not None:
                self._has_lost_track = True
        value["at"] = next_position(context)
        value["lost"] = self._has_lost_track
        orders = self.orders.copy()
        return value, {} if orders.keys() <= self._saved else orders

    async def save(self, point: Checkpoint) -> None:
        """Store the orders that have been noted, before a checkpoint has an effect."""
        while self._records <= MAX_RECORDS and (keys := self.orders.keys() - self._saved):
            await self._store(point, self._records, {key: self.orders[key] for key in keys})

    async def _store(self, point: Checkpoint, number: int, new: Orders) -> None:
        if number < MAX_RECORDS:
            key = f"{layout.steps(point.ref)}{SETS_PART}{number}"
            write = record(key, new, point.workflow.task.status_ttl, point.ref)
            # A concurrent checkpoint of this run may have stored this record with fewer orders.
            stored: Orders = json.loads((await point.add(write)).value)
            if any(self.orders.get(each) != order for each, order in stored.items()):
                point.stop(Snooze(0))  # An overlapping delivery of the job has saved its order.
            self._saved.update(stored)
        self._records = max(self._records, number + 1)


def _positions(order: list[Any]) -> list[int]:
    ranks = {item: rank for rank, item in enumerate(in_sorted_order(order))}
    return [ranks[item] for item in order]
