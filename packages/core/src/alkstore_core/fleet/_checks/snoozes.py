"""Find the jobs that keep snoozing."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._display.formatting import age, some
from alkstore_core._state.flows.releasing import locate
from alkstore_core._state.statistics.setbacks import first_line
from alkstore_core.fleet._findings import FleetFinding

if TYPE_CHECKING:
    from alkstore_core._state.statistics.setbacks import Snoozes
    from alkstore_core.fleet._checks.scope import Scope


async def check_snoozes(scope: Scope, snoozes: list[Snoozes]) -> list[FleetFinding]:
    """Report each queue's job that has kept snoozing for longest."""
    old = [each for each in snoozes if scope.is_old(each.since) and each.queue in scope.queues]
    jobs = await locate(scope.records, [each.ref for each in old if each.ref])
    first: dict[str, Snoozes] = {}
    for each in old:
        stats, job = scope.queues[each.queue].stats, jobs.get(each.ref)
        # A plain job has no ref to find it by, so ask only whether its queue has any job left.
        is_gone = each.ref and not (job and job.died_at is None)
        if not is_gone and (stats.ready or stats.delayed or stats.processing):
            first.setdefault(each.queue, each)
    found = []
    for name, subject in (await scope.subjects(first)).items():
        each = first[name]
        detail = f"job {each.job_id} has snoozed at least {each.count} times"
        detail += f" in {age(scope.seen.at - each.since)}"
        if each.is_postponed and (job := jobs.get(each.ref)):
            detail += f", as its worker cannot run it: {first_line(job.last_error or '')}"
        more = f", and {some(each.jobs - 1, 'more job')} like it" if each.jobs > 1 else ""
        found.append(
            FleetFinding(
                subject=subject,
                code="job.snoozing",
                severity="info",
                text=f"{subject} does not finish: {detail}{more}",
                detail=detail,
                count=each.jobs,
                is_lower_bound=True,
                since=each.since,
                advice="a snooze uses no attempt, so cancel the job if it waits in vain",
                commands=(f"cancel {subject.operand} {each.job_id}",),
                job=each.ref or None,
                example_id=each.job_id,
            )
        )
    return found
