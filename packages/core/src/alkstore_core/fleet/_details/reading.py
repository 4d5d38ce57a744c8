"""Turn stored records into the values that `Fleet` returns."""

from __future__ import annotations

import dataclasses
import json
from typing import TYPE_CHECKING, Any

from attrs import evolve

from alkstore_core._state.chains import find_latest
from alkstore_core._state.frameworks import call_in, canvas_of
from alkstore_core._state.statistics.failures import failures_of
from alkstore_core._state.statistics.setbacks import read_examples
from alkstore_core._state.status import (
    TASK_STATES,
    AttemptError,
    TaskStatus,
    read_status,
    read_successors,
)
from alkstore_core._store.job_records.finished import as_job
from alkstore_core._store.records import OptionalRecords
from alkstore_core.fleet._checks.failure_facts import total_of
from alkstore_core.fleet._logs import stacks_of
from alkstore_core.fleet._reasons import explain
from alkstore_core.fleet._summaries import kept_arguments, kept_counts
from alkstore_core.fleet._values import (
    HistoryPoint,
    JobDetails,
    KeptJob,
    PeriodicTask,
    RunningJob,
    WorkerInfo,
    WorkerQueue,
)
from alkstore_core.support.stored_names import ERROR_PART, TASK_ID_HEADER, WORKER_PREFIX

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._state.last_runs import LastRun
    from alkstore_core._state.selection import Selection
    from alkstore_core._state.statistics.history import Totals
    from alkstore_core._store.records import Records
    from alkstore_core._tasks.schedules.stored import Schedule
    from alkstore_core.spi import FinishedJob
    from alkstore_core.values import Job


async def list_workers(records: Records) -> list[WorkerInfo]:
    """Read the records in which worker processes report their queues, jobs and outcomes."""
    values = {each.key: json.loads(each.value) async for each in records.scan(WORKER_PREFIX)}
    failures = filter(None, (each.get("last_failure") for each in values.values()))
    errors = await read_examples(records, (key for _, key in failures))
    return [_worker_info(key, value, errors) for key, value in values.items()]


def _worker_info(key: str, value: dict[str, Any], errors: dict[str, str]) -> WorkerInfo:
    failed_at, error_key = value.get("last_failure") or (None, "")
    stacks = value.get("stacks", {})
    return WorkerInfo(
        id=key.removeprefix(WORKER_PREFIX),
        host=value["host"],
        pid=value["pid"],
        started_at=value["started_at"],
        seen_at=value["seen_at"],
        queues=tuple(WorkerQueue(*row) for row in value["queues"]),
        jobs=tuple(
            RunningJob(queue, job_id, attempt, started_at, stacks_of(stacks.get(str(job_id), ())))
            for queue, job_id, attempt, started_at in value["jobs"]
        ),
        succeeded=value.get("succeeded"),
        failed=value.get("failed"),
        last_failed_at=failed_at,
        last_error=errors.get(error_key),
        consumers=tuple((stream, name) for stream, name in value.get("consumers", ())),
    )


def periodic_task(schedule: Schedule, last_run: LastRun | None) -> PeriodicTask:
    """Describe a periodic task's stored schedule."""
    return PeriodicTask(
        name=schedule.name,
        spec=schedule.spec,
        next_run_at=schedule.state["next"],
        paused=schedule.paused,
        last_run=last_run,
    )


def history_point(at: int, minutes: Sequence[Totals]) -> HistoryPoint:
    """Combine per-minute totals into the history point that starts at `at`."""
    total = total_of(minutes)
    return HistoryPoint(
        at=at,
        succeeded=total.succeeded,
        failed=total.failed,
        dead=total.dead,
        depth=max((minute.depth for minute in minutes if minute.depth is not None), default=None),
        wait_mean_s=total.wait_sum / total.started if total.started else None,
        wait_max_s=total.wait_max if total.started else None,
    )


async def plain_details(records: Records, job: Job) -> JobDetails:
    """Read the details of a job that was enqueued directly on a queue, not through a task."""
    failures = OptionalRecords(records.store).scan(failures_of(job))
    errors = [AttemptError(**json.loads(s.value)) async for s in failures]
    shown = call.with_retries(job) if (call := call_in(job.payload)) else job
    status = TaskStatus(
        state=TASK_STATES.get(job.standing(await records.store.now()), "pending"),
        attempts=shown.attempts,
        errors=tuple(sorted(errors, key=lambda error: error.attempt)),
        last_error=shown.last_error,
    )
    (reason,) = await explain(records.store, (job,))
    details = JobDetails(queue=job.queue, job=job, ref=None, status=status, waiting_for=reason)
    if call is None:
        return details
    return evolve(
        details,
        task=call.task,
        task_id=call.id,
        retries=call.retries,
        deliveries=job.attempts,
        chord_body=canvas_of(job.payload).chord_body,
    )


async def task_details(records: Records, ref: str, job: Job | None) -> JobDetails | None:
    """Read the details of a task's job, which may have finished."""
    status, outcome = await read_status(records, ref)
    kept = None if job else next(iter(await records.reader().get_finished((ref,))), None)
    if job is None and kept is None and not outcome:
        return None
    task_id = json.loads(kept.headers).get(TASK_ID_HEADER) if kept else None
    if kept and kept.state == "failed":
        saved = json.loads(kept.details or "{}").get("timeline", {})
        errors = [
            AttemptError(
                **{field.name: each[field.name] for field in dataclasses.fields(AttemptError)}
            )
            for part, each in saved.items()
            if part.startswith(ERROR_PART)
        ]
        status = dataclasses.replace(status, errors=tuple(errors))
    retries, deliveries = kept_counts(kept) if kept and task_id else (None, None)
    message = as_job(kept).payload if kept and task_id else b""
    successors = () if job or task_id else await read_successors(records, (ref,))
    latest = (await find_latest(records.reader(), ref)).ref if successors else None
    return JobDetails(
        chord_body=canvas_of(message).chord_body if call_in(message) else None,
        retries=retries,
        deliveries=deliveries,
        task=kept.task if kept and task_id else None,
        task_id=task_id,
        queue=job.queue if job else as_job(kept).queue if kept else outcome["task"],
        job=job,
        ref=ref,
        status=status,
        has_result=status.state == "succeeded" and "result" in outcome,
        result=outcome.get("result"),
        kept=kept and _kept_job(kept),
        successor=next(iter(successors), None),
        latest=latest,
        waiting_for=(await explain(records.store, (job,)))[0] if job else None,
    )


def is_selected(details: JobDetails, selection: Selection) -> bool:
    """Return whether a task's job belongs to a selected queue, or did before it finished."""
    if details.queue in selection.queues:
        return True
    if details.kept:
        return selection.name in {details.kept.task, details.kept.queue}
    # A result has only the task's name, without `@QUEUE`.
    return not details.job and any(task == details.queue for task, _ in selection.pairs.values())


def _kept_job(row: FinishedJob) -> KeptJob:
    fields = row._asdict()
    del fields["ref"], fields["details"]
    fields.update(arguments=kept_arguments(row.arguments), headers=json.loads(row.headers))
    return KeptJob(id=fields.pop("job_id"), **fields)
