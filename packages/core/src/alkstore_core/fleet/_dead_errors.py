"""Read the errors and times of many dead jobs, without loading the jobs if the engine allows."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.spi._search import DeadErrors

if TYPE_CHECKING:
    from alkstore_core._store.records import Records


async def dead_errors(records: Records, queue: str, limit: int, after_id: int) -> DeadErrors:
    """Like `Session.dead_errors`, with the times of death."""
    errors = await records.reader().dead_errors(queue, limit, after_id)
    if isinstance(errors, DeadErrors):
        return errors
    jobs = await records.reader().list_deaths(queue, 0, len(errors), after_id) if errors else []
    return DeadErrors([(job.id, job.last_error, job.died_at or 0) for job in jobs])
