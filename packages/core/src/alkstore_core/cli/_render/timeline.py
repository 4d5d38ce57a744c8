"""Show a job's timeline, and what is kept of a finished job."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import attrs

from alkstore_core._display.states import event_label, state_label
from alkstore_core.cli._render.escaping import lines, shown
from alkstore_core.cli._render.numbers import age, iso_time, until
from alkstore_core.cli._render.tables import Column, Sheet
from alkstore_core.cli._target import ref_id

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from alkstore_core.fleet import JobDetails
    from alkstore_core.fleet._values import TimelineEvent


def timeline_json(events: Sequence[TimelineEvent]) -> list[dict[str, Any]]:
    """Return the events for `--json`."""
    return [attrs.asdict(each) | {"ref": each.ref and ref_id(each.ref)} for each in events]


def timeline_sheet(events: Sequence[TimelineEvent]) -> Sheet:
    """Return the table of a job's events."""
    columns = [Column("event", long=True, wrap=True), Column("state"), Column("started")]
    columns += [Column("took", right=True), Column("worker", long=True), Column("error", long=True)]
    has_values = any(each.preview for each in events)
    columns += [Column("value", long=True)] if has_values else []
    rows = [
        (
            each.name if each.kind == "attempt" else f"{each.kind} {each.name}",
            event_label(each.kind, each.state) + (f", won by {each.winner}" if each.winner else ""),
            *(_precise(each.started_at), _took(each.started_at, each.finished_at)),
            *(each.worker or "-", each.error or "-"),
            *([each.preview or "-"] if has_values else []),
        )
        for each in events
    ]
    return Sheet("Timeline", columns, rows)


def finished_json(details: JobDetails) -> dict[str, Any]:
    """Return the fields of a finished job for `--json`."""
    status, ref = details.status, ref_id(details.ref or "")
    fields = {"ref": ref, "state": status.state, "attempts": status.attempts, "task": details.queue}
    if details.kept:
        fields |= attrs.asdict(details.kept, recurse=False)
    if details.retries is not None:
        fields.update(deliveries=details.deliveries, retries=details.retries)
    if details.successor:
        fields["successor"] = ref_id(details.successor)
        fields["latest"] = ref_id(details.latest or details.successor)
    return fields | ({"result": details.result} if details.has_result else {})


def finished_fields(details: JobDetails, now: int) -> Iterator[tuple[str, str]]:
    """Yield the label and text of each field of a finished job."""
    kept, status = details.kept, details.status
    if kept:
        yield "id", str(kept.id)
    yield "ref", shown(ref_id(details.ref or ""))
    if details.task_id:
        yield "task id", shown(details.task_id)
    yield "task", shown(kept.task if kept else details.queue)
    yield "state", state_label(status.state)
    if details.successor:
        yield "successor", shown(ref_id(details.successor))
    if details.latest and details.latest != details.successor:
        yield "latest job", shown(ref_id(details.latest))
    if details.retries is None:
        yield "attempts", str(status.attempts)
    else:
        yield "deliveries", str(details.deliveries)
        yield "retries", str(details.retries)
    if kept:
        yield "queue", shown(kept.queue or "-")
        yield "priority", str(kept.priority)
        yield "created", f"{iso_time(kept.enqueued_at)}  ({until(kept.enqueued_at, now)})"
        yield "started", _precise(kept.started_at)
        yield "finished", f"{_precise(kept.finished_at)}  ({until(int(kept.finished_at), now)})"
        yield "worker", shown(kept.worker or "-")
        yield "kept until", iso_time(kept.keep_until)
        for name, value in kept.headers.items():
            yield "header", shown(f"{name}={value}")
    yield "last error", lines(status.last_error or "-")


def _precise(time: float | None) -> str:
    if time is None:
        return "-"
    seconds, rest = divmod(round(time * 1000), 1000)
    return iso_time(seconds).replace("Z", f".{rest:03d}Z")


def _took(start: float | None, end: float | None) -> str:
    if start is None or end is None:
        return "-"
    return f"{max(end - start, 0):.3f}s" if end - start < 60 else age(round(end - start))  # noqa: PLR2004 - a minute.
