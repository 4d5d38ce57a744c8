"""Build the writes that tell a job's parent and children that the job has ended."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from alkstore_core._attempts.exceptions import error_type
from alkstore_core._attempts.groups import decisive
from alkstore_core._codec.descriptions import add_zones
from alkstore_core._state import keys
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.layout import check_size
from alkstore_core._store.job_records.outcomes import child_result_records
from alkstore_core._store.job_records.watches import unstopped_child_records
from alkstore_core._store.records import record
from alkstore_core._tasks.definition.annotations import return_codec
from alkstore_core.errors import CodecError, InvalidArgument
from alkstore_core.support.stored_names import CHILD_ERROR_PART

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import Settlement, StoredRecord


def error_key(ref: str) -> str:
    """Return the key of the record that stores the error type of a dead child."""
    return f"{layout.steps(ref)}{CHILD_ERROR_PART}"


def ended_at(result: StoredRecord) -> list[float]:
    """Return when a child ended, by the engine's and its host's clock. Old records give 0."""
    return list(map(float, result.version.split("@"))) if "@" in result.version else [0, 0]


def child_result(task: Definition, value: object) -> tuple[str, Any]:
    """Encode and describe the result of a child for its parent, or raise `CodecError`."""
    codec = return_codec(task.function)
    try:
        text = check_size(codec.encode(value))
        return text, add_zones(codec.describe(value), value, text)
    except (CodecError, InvalidArgument) as error:
        raise CodecError(f"cannot pass the result to the parent job: {error}") from None


def with_flow_writes(
    run: Run,
    settlement: Settlement,
    result: tuple[str, Any],
    now: Callable[[], float],
    *,
    cancelled: bool,
) -> Settlement:
    """If `settlement` ends the job, add its result for its parent to read.

    `result` is the JSON text and the description of its unset fields. Also add the records that ask
    workers to check the job's parent, group and children.
    """
    if settlement.action not in {"ack", "dead"}:
        return settlement
    parent, subjects, records = layout.parent_of(run.job), layout.subjects_of(run.job), []
    if cancelled:
        subjects.append(layout.JOB + run.ref)
        records += unstopped_child_records((run.job,))  # Its own children have yet to be cancelled.
    elif settlement.action == "ack" and parent:
        awaited = result if layout.is_result_awaited(run.job) else ("null", None)
        records += child_result_records(run.ref, parent, awaited, now())
    elif parent and run.error is not None:
        raised = {"type": error_type(decisive(run.error)), "error": settlement.error}
        records.append(record(error_key(run.ref), raised, keys.SHORT_TTL, run.ref))
    records += map(layout.watch, subjects)
    return settlement._replace(records=(*settlement.records, *records)) if records else settlement
