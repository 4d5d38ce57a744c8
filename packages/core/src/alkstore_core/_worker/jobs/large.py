"""Read the payload of a large job, which its claim has left in the database.

The attempt is committed before the read, so a job that does not fit in memory runs out of attempts
whether the read raises `MemoryError` or the kernel kills the process. `Intake` runs it alone.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from attrs import evolve

from alkstore_core._attempts.exceptions import Retry
from alkstore_core._store.jobs import JobHandle
from alkstore_core._worker.jobs.commits import log_failure
from alkstore_core._worker.state import Run
from alkstore_core.errors import DatabaseError
from alkstore_core.support.policy.error_text import storable_error
from alkstore_core.support.sizes import LARGE_PAYLOAD_BYTES

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._attempts.decision import Decision
    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core._worker.jobs.completer import Completer

    Failed = Callable[[Run, Decision, BaseException], None]

TOO_LARGE: Final = (
    f"its payload of over {LARGE_PAYLOAD_BYTES >> 20} MiB may not fit in the worker's memory"
)


async def with_payload(
    runtime: Runtime, completer: Completer, run: Run, failed: Failed
) -> Run | None:
    """Return a `Run` that has the job's payload. If there is none, queue the attempt's outcome."""
    job = run.job
    try:
        stored = await runtime.session().get_job(job.queue, job.id)
    except (MemoryError, DatabaseError) as error:  # A driver may report one as the other.
        cause = storable_error(error)
        retry = Retry(f"cannot read job {job.id}: {TOO_LARGE} ({cause})")
        decision = run.decide(retry)
        log_failure(run, decision, retry, None)
        completer.end(run, decision)
        failed(run, decision, retry)
        return None
    except BaseException:
        completer.release(run)
        raise
    # The job may have been deleted, and after lost commits its id may belong to another.
    if stored is None or (stored.created_at, stored.headers) != (job.created_at, job.headers):
        return None
    handle = JobHandle(runtime, evolve(job, payload=stored.payload))
    return Run(handle, run.route, run.began_at, run.epoch)
