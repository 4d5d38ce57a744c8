"""The objects that `--json` prints. Within a major version, no field is renamed or removed."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final

import attrs

from alkstore_core._state.frameworks import (
    call_in,
    deliveries_of,
    envelope,
    shown_payload,
    task_and_retries,
)
from alkstore_core._store.records import ref_of
from alkstore_core.cli._render.escaping import payload_fields
from alkstore_core.cli._target import ref_id
from alkstore_core.fleet._reasons import due_time

if TYPE_CHECKING:
    from alkstore_core import Job, Schedule, StreamEvent
    from alkstore_core.cli._snapshots import Rates, Snapshot
    from alkstore_core.fleet._reasons import WaitReason
    from alkstore_core.overview import Overview, QueueOverview, StreamOverview

_EVENTS: Final = frozenset(
    {"lock", "unique_key", "group", "signal", "children", "held", "cancelled_work"}
)


def job_fields(
    job: Job, reason: WaitReason | None, now: int, name: str, *, outbox: bool
) -> dict[str, Any]:
    """Return a job's fields. For an outbox message, the `queue` field is the outbox's name."""
    fields = attrs.asdict(job)
    # These waits have no time limit, so the job's `run_at` is a placeholder.
    is_open = reason and reason.kind in _EVENTS and (reason.kind == "group" or not reason.until)
    if reason and is_open and job.standing(now) == "delayed":
        fields.update(waiting=True, run_at=reason.since)
    elif due_time(job, None, now) is None:
        fields["run_at"] = job.created_at
    fields.update(kind="outbox" if outbox else "queue", state=str(job.state))
    fields["queue"] = name if outbox else job.queue
    fields["standing"] = job.standing(now)
    if ref := ref_of(job):
        fields["ref"] = ref_id(ref)
    if reason:
        blocker = reason.blocker and ref_id(reason.blocker)
        fields["waiting_for"] = attrs.asdict(reason) | {"blocker": blocker}
    if found := task_and_retries(job.payload):
        fields.update(deliveries=deliveries_of(job, found[1]), retries=found[1])
    return _with_payload(fields)


def value_fields(value: Schedule | StreamEvent) -> dict[str, Any]:
    """Return the fields of a schedule or an event."""
    return _with_payload(attrs.asdict(value))


def status_fields(snapshot: Snapshot, rates: Rates | None) -> dict[str, Any]:
    """Return a snapshot's fields, with rates of change if there are any."""
    seen: Overview = snapshot.seen
    return {
        "at": seen.at,
        "seconds": None if rates is None else round(rates.seconds, 3),
        "startable": sum(snapshot.startable_jobs.values()),
        "queues": [_queue_fields(snapshot, queue, rates) for queue in seen.queues],
        "named_queues": [
            _queue_fields(snapshot, queue, rates and rates.named()) for queue in seen.named_queues
        ],
        "streams": [_stream_fields(stream, rates) for stream in seen.streams],
        "locks": [attrs.asdict(lock) for lock in seen.locks],
        "schedules": [value_fields(schedule) for schedule in seen.schedules],
    }


def _queue_fields(snapshot: Snapshot, queue: QueueOverview, rates: Rates | None) -> dict[str, Any]:
    fields = {"name": queue.name, "kind": queue.kind, **attrs.asdict(queue.stats)}
    fields.update(held=snapshot.held(queue), paused=queue.paused, paused_by=list(queue.paused_by))
    fields.update(retrying=queue.retrying, is_retrying_partial=queue.is_retrying_partial)
    fields["startable"] = snapshot.startable(queue)
    if queue.parts:
        fields["parts"] = [_queue_fields(snapshot, part, None) for part in queue.parts]
    if rates is not None:
        fields["backlog_per_s"] = _rounded(rates.backlog(queue))
        fields["dead_per_s"] = _rounded(rates.dead(queue))
    return fields


def _stream_fields(stream: StreamOverview, rates: Rates | None) -> dict[str, Any]:
    consumers = []
    for consumer in stream.consumers:
        fields = attrs.asdict(consumer)
        if rates is not None:
            fields["lag_per_s"] = _rounded(rates.lag(stream, consumer))
        consumers.append(fields)
    fields = {"name": stream.name, **attrs.asdict(stream.bounds), "consumers": consumers}
    if rates is not None:
        fields["events_per_s"] = _rounded(rates.events(stream))
    return fields


def _rounded(value: float | None) -> float | None:
    return None if value is None else round(value, 3)


def _with_payload(fields: dict[str, Any]) -> dict[str, Any]:
    if call := call_in(data := fields.pop("payload")):
        fields["call"] = payload_fields(shown_payload(data)).get("payload")
        if call.may_hide:
            data = json.dumps((envelope(data) or {}) | {"body": None}).encode()
    return fields | payload_fields(data)
