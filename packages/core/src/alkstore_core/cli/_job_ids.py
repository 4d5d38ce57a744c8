"""Name a job by its number, or by the `TaskRef.id` that applications store and log."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.cli._errors import Refused
from alkstore_core.cli._params import I64
from alkstore_core.fleet import Fleet
from alkstore_core.headers import is_ref

if TYPE_CHECKING:
    from alkstore_core import Store


def job_id(text: str) -> int | str:
    """Parse an ID argument."""
    return text if is_ref(text) else I64.convert(text, None, None)


async def job_number(store: Store, queue: str, given: int | str) -> int:
    """Return the current number of a job, which changes when it is redriven."""
    if isinstance(given, int):
        return given
    details = await Fleet(store).task_job(given)
    if details is None:
        raise Refused(f"{queue!r} has no job {given}; it may have finished")
    if details.queue != queue:
        raise Refused(f"job {given} belongs to {details.queue!r}, not {queue!r}")
    if details.job is None:
        raise Refused(f"job {given} has finished: {details.status.state}")
    return details.job.id
