"""Find the workflows that are held, wait beside a failed branch, or leave messages unread."""

from __future__ import annotations

import json
import shlex
from typing import TYPE_CHECKING, Final

from alkstore_core._display.formatting import age, some
from alkstore_core._state.flows.holds import COUNTED, PREFIX, list_held
from alkstore_core._state.flows.unread import Backlog, sample_backlogs
from alkstore_core._state.waits import locate_waits, read_waits
from alkstore_core._store.records import PAGE, ref_of
from alkstore_core.fleet._findings import FleetFinding
from alkstore_core.fleet._reasons import WaitReason, explain
from alkstore_core.support.stored_names import (
    FAILED_BRANCH_PREFIX,
    GROUP_HEADER,
    KEY_HEADER,
    PARENT_HEADER,
)

if TYPE_CHECKING:
    from alkstore_core.fleet._checks.scope import Scope

PILE: Final = 10
"""A job that is busy or asleep may leave fewer messages on a topic for later."""

_BLOCKED_BY_HOLD: Final = {
    GROUP_HEADER: "its group",
    KEY_HEADER: "its unique key",
    PARENT_HEADER: "its parent",
}


async def check_workflows(scope: Scope) -> list[FleetFinding]:
    """Report the problems that only workflows have."""
    return await _check_holds(scope) + await _check_branches(scope) + await _check_messages(scope)


async def _check_holds(scope: Scope) -> list[FleetFinding]:
    """Report how many jobs of each queue are held, and why the oldest of them is."""
    queues = [name for name, queue in scope.queues.items() if queue.stats.delayed]
    held, found = await list_held(scope.records, queues), []
    subjects = await scope.subjects(held)
    reasons = await explain(scope.store, [jobs[0] for jobs in held.values()])
    for (queue, jobs), reason in zip(held.items(), reasons, strict=True):
        if reason is None or reason.kind != "held":
            continue  # It has been resumed meanwhile.
        job, count = jobs[0], some(len(jobs), "held job")
        subject, is_cut = subjects[queue], len(jobs) == COUNTED
        text = f"{subject} has {'at least ' * is_cut}{count}; job {job.id} "
        if blocked := [
            what for key, what in _BLOCKED_BY_HOLD.items() if key in (job.headers or ())
        ]:
            text += f"can block {' and '.join(blocked)}, and "
        text += f"is waiting for {reason.text:.1000}"
        found.append(
            FleetFinding(
                subject=subject,
                code="queue.held",
                text=text,
                detail=f"{job.last_error or reason.text:.1000}".removeprefix(PREFIX),
                count=len(jobs),
                is_lower_bound=is_cut,
                since=reason.since,
                advice="after correcting the cause, use Run now on the jobs that are still held",
                commands=(f"search --queue {shlex.quote(queue)} --state held --run-now",),
                job=ref_of(job),
            )
        )
    return found


async def _check_branches(scope: Scope) -> list[FleetFinding]:
    """Report each queue's oldest workflow that waits although one of its branches has failed."""
    records = scope.records
    if not (page := await records.reader().scan_records(FAILED_BRANCH_PREFIX, "", PAGE)):
        return []
    listed = {each.owner or "": each.value for each in page}
    located = await locate_waits(records, listed)
    waiting = await read_waits(records, located.values(), page[0].read_at)
    queues: dict[str, list[str]] = {}
    for ref in sorted(waiting, key=lambda ref: located[ref].job.id):
        queues.setdefault(located[ref].job.queue, []).append(ref)
    found, subjects = [], await scope.subjects(queues)
    for queue, (ref, *others) in queues.items():
        branch, error, count = json.loads(listed[ref])
        subject = subjects[queue]
        text = f"job {located[ref].job.id} of {subject} is waiting, but its branch {branch!r} "
        text += f"and {count - 1:,} more have" if count > 1 else "has"
        text += f" failed: {error:.200}"
        text += f" (and at least {some(len(others), 'more job')} like it)" if others else ""
        found.append(
            FleetFinding(
                subject=subject,
                code="branch.failed",
                text=text,
                detail=f"{branch} has failed: {error:.200}",
                count=1 + len(others),
                is_lower_bound=len(page) == PAGE,
                advice="end the waits of its other branches, or cancel it",
                job=ref,
            )
        )
    return found


async def _check_messages(scope: Scope) -> list[FleetFinding]:
    """Report each queue's topic with the oldest message that its job does not get to."""
    backlogs = await sample_backlogs(scope.records, scope.seen.at - scope.max_age)
    reasons = await explain(scope.store, [each.job for each in backlogs])
    queues: dict[str, list[tuple[Backlog, WaitReason | None]]] = {}
    for each, reason in zip(backlogs, reasons, strict=True):
        if each.count >= PILE or (reason and reason.kind == "signal"):
            queues.setdefault(each.job.queue, []).append((each, reason))
    found = []
    for queue, subject in (await scope.subjects(queues)).items():
        (each, reason), *others = queues[queue]
        count = f"{'at least ' * each.is_lower_bound}{some(each.count, 'message')}"
        detail = f"job {each.job.id} has {count} on topic {each.topic!r}"
        detail += f", unread for up to {age(scope.seen.at - each.since)}"
        detail += f", and waits for {reason.text:.1000}" if reason else ""
        if jobs := {other.job.id for other, _ in others} - {each.job.id}:
            detail += f" (and at least {some(len(jobs), 'more job')} like it)"
        found.append(
            FleetFinding(
                subject=subject,
                code="job.unread",
                severity="info",
                text=f"{subject} leaves messages unread: {detail}",
                detail=detail,
                count=each.count + sum(other.count for other, _ in others),
                is_lower_bound=each.is_lower_bound or bool(others),
                since=each.since,
                advice="check that the sender and the workflow use the same topic, or cancel it",
                commands=(f"cancel {subject.operand} {each.job.id}",),
                job=ref_of(each.job),
            )
        )
    return found
