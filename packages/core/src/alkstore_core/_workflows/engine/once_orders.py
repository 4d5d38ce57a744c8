"""Save the order of a job's set arguments in the transactions of its `once` calls.

A task may number those calls in a loop over a set, so a `once` marker must never commit without the
order. Only the application knows which of its transactions commit, so each transaction adds its own
copy of the order unless it can see one. A shared key would make them wait for each other.
"""

from __future__ import annotations

import json
from operator import methodcaller
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._store.job_records import layout
from alkstore_core._store.records import new_id, record
from alkstore_core.support.stored_names import SETS_PART

if TYPE_CHECKING:
    from alkstore_core._tasks.running.job_context import JobContext
    from alkstore_core._tasks.running.once import Transaction
    from alkstore_core._workflows.engine.set_arguments import Orders, SetArguments
    from alkstore_core.spi import RecordWrite

ONCE_COPY: Final = f"{SETS_PART}once-"
SPARE_BYTES: Final = 2**20
"""The bytes of copies that a run writes before it risks a serialization conflict to find one."""


class OnceOrders:
    """The `once` calls of one run. `sets` is `None` if the run has stable sets."""

    def __init__(self, sets: SetArguments | None, markers: dict[str, dict[str, Any]]) -> None:
        self._sets, self._known = sets, markers
        self._run = new_id()
        self._written: set[str] = set()
        """The key prefixes under which a transaction has added a copy."""
        self._committed: set[str] = set()
        self._bytes = 0
        self._is_overtaken = False

    async def add(self, context: JobContext, tx: Transaction, marker: RecordWrite) -> bool:
        """Like `Transaction.add`, but also save the sets' orders if the marker is new."""
        if self._is_overtaken:
            context.start_over()
        is_known = marker.key in self._known
        earlier = self._known.setdefault(marker.key, {}).get("n", 0)
        value, orders = self._sets.enter_once(context, earlier) if self._sets else (None, {})
        if await tx.add(marker._replace(value=json.dumps(value))):
            if orders:
                await self._save(context.ref, tx, marker, orders)
            return True
        # If an overlapping delivery has committed the marker, its name may refer to another item
        # there, so start over. An uncommitted marker comes from an earlier attempt inside a test's
        # outer transaction.
        if (
            not is_known
            and await tx.ask_outside(lambda s: s.get_records((marker.key,))) is not False
        ):
            self._is_overtaken = True
            context.start_over()
        return False

    async def _save(self, ref: str, tx: Transaction, marker: RecordWrite, orders: Orders) -> None:
        # A run only ever adds orders, so their count identifies the current collection.
        prefix = f"{layout.steps(ref)}{ONCE_COPY}{self._run}-{len(orders)}-"
        if not (prefix in self._written and await self._is_visible(tx, prefix)):
            self._written.add(prefix)
            copy = record(prefix + new_id(), orders, marker.ttl, ref)
            self._bytes += len(copy.value)
            await tx.run(lambda session: session.add_records((copy,)))

    async def _is_visible(self, tx: Transaction, prefix: str) -> bool:
        find = methodcaller("scan_previews", prefix, "", 1, 1)
        if prefix not in self._committed and tx.has_snapshot and await tx.ask_outside(find):
            self._committed.add(prefix)
        may_read = not tx.has_snapshot or self._bytes > SPARE_BYTES
        return prefix in self._committed or (may_read and bool(await tx.run(find)))
