"""Find the running jobs that may hang or cannot end, according to their workers' reports."""

from __future__ import annotations

import json
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_core._display.formatting import age, frame_text, run_time, some
from alkstore_core._state.frameworks import call_in
from alkstore_core._state.started import read_started
from alkstore_core._state.statistics.minutes import KEEP_S, shared_name
from alkstore_core._state.statistics.run_times import read_run_times
from alkstore_core.fleet._findings import IF_IT_HANGS, FleetFinding
from alkstore_core.fleet._logs import current_line, stacks_of
from alkstore_core.support.stored_names import WORKER_PREFIX

if TYPE_CHECKING:
    from alkstore_core.fleet._checks.scope import Scope
    from alkstore_core.fleet._findings import Subject

USUAL_PERCENTILE: Final = 95
SLOW_FACTOR: Final = 3
"""A job is slow if it makes no progress for this many times the usual time of its task."""
PROGRESS_LAG_S: Final = 7
"""How much later than reported a job's last progress can have been."""


class _Quiet(NamedTuple):
    """A running job that has made no progress since a time."""

    since: int
    id: int
    queue: str
    started_at: int
    place: str
    """Its process and, if that has reported it, its line of code."""


async def check_running(scope: Scope) -> list[FleetFinding]:
    """Check the jobs that live workers have claimed."""
    reports = [json.loads(stored.value) async for stored in scope.records.scan(WORKER_PREFIX)]
    checks = _check_unsaved, _check_hung, _check_slow
    return [finding for check in checks for finding in await check(scope, reports)]


async def _check_hung(scope: Scope, reports: list[dict[str, Any]]) -> list[FleetFinding]:
    """Report, for each task, the oldest job that is held by code which does not stop."""
    hung = defaultdict(list)
    for report in reports:
        for queue, job_id in report.get("hung", ()):
            hung[queue].append((job_id, _place(report, job_id)))
    subjects = await scope.subjects(hung) if hung else {}
    return [_hung(subject, *min(hung[name]), len(hung[name])) for name, subject in subjects.items()]


def _hung(subject: Subject, job_id: int, place: str, count: int) -> FleetFinding:
    detail = (
        f"job {job_id} has timed out, failed or been cancelled, but its code runs on in {place}"
    )
    return FleetFinding(
        subject=subject,
        code="job.hung",
        text=f"{subject} has {some(count, 'hung job')}: {detail}",
        detail=detail,
        count=count,
        advice="end what it waits for, or restart that process; until then it keeps its claim",
        commands=(f"jobs --id {job_id} {subject.operand}",),
        example_id=job_id,
    )


def _place(report: dict[str, Any], job_id: int) -> str:
    place = f"process {report['pid']} on {report['host']!r}"
    line = current_line(stacks_of(report.get("stacks", {}).get(str(job_id), ())))
    return f"{place}, now at {frame_text(line)}" if line else place


async def _check_unsaved(scope: Scope, reports: list[dict[str, Any]]) -> list[FleetFinding]:
    counts, errors = Counter[str](), {}
    for report in reports:
        for queue, count, error in report.get("unsaved", ()):
            counts[queue] += count
            errors[queue] = error
    subjects = await scope.subjects(counts) if counts else {}
    return [
        FleetFinding(
            subject=subject,
            code="job.unsaved",
            text=f"{subject} cannot save {some(counts[name], 'outcome')}: {errors[name]}",
            detail=errors[name],
            count=counts[name],
            advice="fix the error; do not restart or add workers, which would repeat jobs",
        )
        for name, subject in subjects.items()
    ]


async def _check_slow(scope: Scope, reports: list[dict[str, Any]]) -> list[FleetFinding]:
    """Report, for each task, the job that has been without progress for longest."""
    if not (quiet := await _read_quiet(scope, reports)):
        return []
    now, slow = scope.seen.at, {}
    times = await read_run_times(scope.records, now - KEEP_S, now)
    usual = {name: times[name].percentile(USUAL_PERCENTILE) for name in quiet}
    for name, jobs in quiet.items():
        if late := [each for each in jobs if now - each.since > SLOW_FACTOR * (usual[name] or 0)]:
            slow[name] = late
    subjects = await scope.subjects(slow)
    return [_slow(subjects[name], jobs, usual[name], now) for name, jobs in slow.items()]


async def _read_quiet(scope: Scope, reports: list[dict[str, Any]]) -> dict[str, list[_Quiet]]:
    """Return the jobs without progress for `max_age`, by the name that their run times have."""
    jobs, has_shared = [], False
    for report in reports:
        if "progress" not in report:
            continue  # An old report, which its worker has left behind.
        has_shared |= any(loop.get("shared_tasks") for loop in report["loops"])
        for queue, job_id, _, started_at in report["jobs"]:
            progress = report["progress"].get(str(job_id), 0)
            is_hung = [queue, job_id] in report.get("hung", ())
            if scope.is_old(started_at + progress + PROGRESS_LAG_S) and not is_hung:
                place = _place(report, job_id)
                jobs.append(_Quiet(started_at + progress, job_id, queue, started_at, place))
    started = await read_started(scope.records) if jobs and has_shared else {}
    found = defaultdict(list)
    for each in jobs:
        call = call_in(started[each.id].payload) if each.id in started else None
        found[shared_name(each.queue, call.task) if call else each.queue].append(each)
    return found


def _slow(subject: Subject, jobs: list[_Quiet], usual: float | None, now: int) -> FleetFinding:
    job = min(jobs)
    detail = f"job {job.id} has run for {age(now - job.started_at)} in {job.place}"
    detail += f", without progress for {age(now - job.since)}" if job.since > job.started_at else ""
    if usual is None:
        detail += "; no attempt has ended in the last day"
    else:
        detail += f"; most attempts end within {run_time(usual)}"
    more = f" (and {some(len(jobs) - 1, 'more job')} like it)" if len(jobs) > 1 else ""
    return FleetFinding(
        subject=subject,
        code="job.slow",
        severity="info",
        text=f"{subject} may hang: {detail}{more}",
        detail=detail,
        count=len(jobs),
        since=job.since,
        advice=f"check the job; {IF_IT_HANGS}",
        commands=(f"jobs --id {job.id} {subject.operand}",),
        example_id=job.id,
    )
