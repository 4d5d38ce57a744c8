"""Divide the children of a deleted workflow into portions, each for one transaction to cancel."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple, Self

from alkstore_core._state import keys
from alkstore_core._state.flows import counting
from alkstore_core._state.flows.counting import ChildCounts, Cursor
from alkstore_core._store.job_records import layout
from alkstore_core.support.capabilities import HandlesChildrenInBulk
from alkstore_core.support.stored_names import COUNTS_PART

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core.spi import Session, StoredRecord

_SUCCESSES_TTL: Final = 30 * 86_400
_CANCELLED: Final = "cancelled"
"""The version of the counts that a cancel has stored."""


class Portion(NamedTuple):
    """Consecutive children of one `gather`, `batch` or `call`."""

    parent: str
    fan_out: StoredRecord
    indexes: range
    stored: StoredRecord | None
    """The cursor as it was read. A `call` has none."""
    cursor: Cursor
    """The cursor once these children have been cancelled."""
    counts: ChildCounts | None
    """The final counts, if this is the last portion and there is a cursor."""

    @classmethod
    async def read(
        cls,
        session: Session,
        parent: str,
        fan_out: StoredRecord,
        stored: StoredRecord | None,
        size: int,
    ) -> Self:
        """Return the next portion, which has up to `size` children."""
        base, now = fan_out.version, fan_out.read_at
        cursor = Cursor.of(stored) if stored else Cursor.at_end(int(fan_out.value))
        start, counts = cursor.cancel_position, None
        if start == 0 and cursor.enqueued > size:
            # Now that the parent is gone, the children's results can expire during a long cancel.
            before = (await counting.count(session, {base: cursor}, now))[base]
            cursor = cursor._replace(succeeded=before.succeeded)
            start = await _first_unfinished(session, base, cursor.enqueued, now)
        indexes = range(start, min(start + size, cursor.enqueued))
        if stored and indexes.stop == cursor.enqueued:
            after = (await counting.count(session, {base: cursor}, now))[base]
            counts = counting.as_cancelled(after, cursor.succeeded)
        cursor = cursor._replace(cancel_position=indexes.stop)
        return cls(parent, fan_out, indexes, stored, cursor, counts)

    @property
    def refs(self) -> list[str]:
        """The refs of the children."""
        return [layout.child(self.fan_out.version, index) for index in self.indexes]

    @property
    def record_keys(self) -> list[str]:
        """The keys of the existing records that `save` may change."""
        own = [self.stored.key, keys.job(self.parent, COUNTS_PART)] if self.stored else []
        return [self.fan_out.key, *own]

    async def save(self, session: Session) -> None:
        """Store that the children have been cancelled, unless the cursor has changed meanwhile.

        A run that has not noticed the deletion of its job may have enqueued more children.
        """
        stored, base = self.stored, self.fan_out.version
        if self.cursor.cancel_position < self.cursor.enqueued:
            write = self.cursor.write(self.parent, base)
            if stored:
                await session.swap_record(write, stored.version)
            else:
                await session.add_records((write,))
        elif stored is None or await session.delete_record(stored.key, stored.version):
            await session.delete_record(self.fan_out.key, base)
            if self.counts is not None:
                await self._add_counts(session, self.counts)
                await self._note_successes(session, self.counts.succeeded)

    async def _note_successes(self, session: Session, succeeded: int) -> None:
        """Keep a cursor for `check_results`, in case a redrive starts the parent again."""
        if succeeded:
            left = self.cursor._replace(cancel_position=0, succeeded=succeeded)
            write = left.write(self.parent, self.fan_out.version)
            await session.put_records((write._replace(ttl=_SUCCESSES_TTL),))

    async def _add_counts(self, session: Session, counts: ChildCounts) -> None:
        """Store final counts, added to those of the job's other branches."""
        found = await session.get_records((keys.job(self.parent, COUNTS_PART),))
        others = (counting.counts_in(each) for each in found if each.version == _CANCELLED)
        counts = counting.add_up([counts, *filter(None, others)])
        write = counting.counts_record(self.parent, counts, keys.STATUS_TTL)
        await session.put_records((write._replace(version=_CANCELLED),))


async def next_portions(
    session: Session, fan_outs: Mapping[str, StoredRecord], size: int
) -> list[Portion]:
    """Return portions with up to `size` children in all. `fan_outs` is keyed by parent."""
    wanted = {ref: counting.cursor_key(ref, each.version) for ref, each in fan_outs.items()}
    cursors = {each.key: each for each in await session.get_records(list(wanted.values()))}
    portions = []
    for ref, fan_out in fan_outs.items():
        if size > 0:
            portion = await Portion.read(session, ref, fan_out, cursors.get(wanted[ref]), size)
            portions.append(portion)
            size -= len(portion.indexes)
    return portions


async def _first_unfinished(session: Session, base: str, count: int, now: int) -> int:
    """Return an index below which every child has ended."""
    if not isinstance(session, HandlesChildrenInBulk):
        return 0
    ref = await session.unfinished_child(base, now, is_last=False)
    return min(layout.index_of(ref), count) if ref else count
