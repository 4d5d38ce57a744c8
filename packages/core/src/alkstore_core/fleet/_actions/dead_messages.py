"""Count the unread messages that dead jobs keep for a redrive, which a deletion drops."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from alkstore_core._job_records.conversations import messages_prefix
from alkstore_core._job_records.ids import inbox_of
from alkstore_core._store.records import PAGE, OptionalRecords
from alkstore_core.errors import DatabaseError
from alkstore_core.support.stored_names import INBOX_PREFIX

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._state.selection import Selection
    from alkstore_core.store import Store
    from alkstore_core.values import Job


async def count_messages(store: Store, jobs: Iterable[Job]) -> int:
    """Return how many messages are in the jobs' inboxes."""
    records, count = OptionalRecords(store), 0
    prefixes = [messages_prefix(inbox) for job in jobs if (inbox := inbox_of(job))]
    for prefix in await records.filled_prefixes(prefixes):
        after = ""
        while page := await records.reader().scan_previews(prefix, after, PAGE, 1):
            count, after = count + len(page), page[-1].record.key
    return count


async def count_purged_messages(selection: Selection, before: int | None) -> int:
    """Return how many messages `selection.purge_dead(before)` would drop."""
    count = 0
    with contextlib.suppress(DatabaseError):  # A purge does not need the right to read records.
        if not await OptionalRecords(selection.store).filled_prefixes((INBOX_PREFIX,)):
            return 0
        for source in selection.sources:
            after = 0
            while page := await source.dead_jobs(after_id=after):
                old = [job for job in page if before is None or (job.died_at or 0) < before]
                count += await count_messages(selection.store, old)
                after = page[-1].id
    return count


def messages_note(count: int) -> str:
    """Describe the messages that a deletion drops."""
    messages = "1 unread message" if count == 1 else f"{count:,} unread messages"
    return f"the deletion drops {messages}, which only a redrive would handle"
