"""The page for schedules, and the forms that run, pause, resume and delete them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from starlette.exceptions import HTTPException

from alkstore_core._state import keys
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import OptionalRecords, Records
from alkstore_core._tasks.schedules.control import deleted_tasks
from alkstore_core.fleet._fleet import OptionalFleet
from alkstore_core.fleet._reasons import explain
from alkstore_core.support.stored_names import OUTCOME_PART
from alkstore_core.web._filters import url
from alkstore_core.web._login import own_form
from alkstore_core.web._rendering import see_other
from alkstore_core.web._views.endpoints import Endpoints

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core._state.last_runs import LastRun
    from alkstore_core._store.store import Store
    from alkstore_core.web._access import Visit
    from alkstore_core.worker import TaskSchedule

PAGE: Final = 50


async def undeclared_tasks(store: Store, schedules: Sequence[TaskSchedule]) -> set[str]:
    """Return the tasks of these schedules that no worker declares."""
    tasks = [each.task for each in schedules]
    return await (await TaskNames.read(store)).undeclared(tasks) if tasks else set()


async def stored_refs(store: Store, runs: Iterable[LastRun | None]) -> set[str]:
    """Return the refs of those runs whose job has a page: it exists, is kept or has a result."""
    refs = {run.ref: run.id for run in runs if run and run.ref}
    gone = {keys.job(ref, OUTCOME_PART): ref for ref, job_id in refs.items() if job_id is None}
    found = {ref for ref, job_id in refs.items() if job_id is not None}
    if gone:
        records = Records(store)
        kept = await records.reader().get_finished([*gone.values()], brief=True)
        found |= {job.ref for job in kept}
        found |= {gone[outcome.key] async for outcome in records.get_many([*gone])}
    return found


async def ready_outcome(store: Store, job_id: int, queues: Sequence[str] | None = None) -> str:
    """Return the outcome of Run now for a job in one of `queues`, or else in any queue."""
    for queue in queues or await store.queues():
        if job := await Records(store).preview(queue, job_id):
            (why,) = await explain(store, (job,))
            if why and why.kind == "paused":
                return f"due:{job_id}:{why}"
            break
    return f"ready:{job_id}"


def list_url(request: Request, done: str) -> str:
    """Return the URL of the list in which a schedule's button was pressed."""
    query = request.query_params
    if query.get("from") != "schedules":
        return url("./", done=done)
    return url("schedules", **{key: query.get(key) for key in ("prefix", "after")}, done=done)


class SchedulePages(Endpoints):
    """Lists and controls schedules. An action redirects back to the list that it came from."""

    async def schedules(self, request: Request, visit: Visit) -> Response:
        """List the periodic tasks and schedules whose names start with the filter."""
        prefix, after = (request.query_params.get(name, "") for name in ("prefix", "after"))
        fleet = OptionalFleet(self._store)
        found = await fleet.task_schedules(prefix=prefix, after=after, limit=PAGE + 1)
        periodic = [each for each in await fleet.periodic() if each.name.startswith(prefix)]
        queued = [each for each in await self._store.schedules() if each.name.startswith(prefix)]
        runs = await fleet.last_runs()
        last = [*runs.values(), *(t.last_run for t in periodic), *(s.last_run for s in found)]
        return self._pages.page(
            "schedules.html",
            visit,
            now=await self._store.now(),
            periodic=periodic,
            queue_schedules=queued,
            runs=runs,
            deleted=await deleted_tasks(OptionalRecords(self._store)),
            schedules=found[:PAGE],
            undeclared=await undeclared_tasks(self._store, found),
            stored=await stored_refs(self._store, last),
            following=found[PAGE - 1].name if len(found) > PAGE else None,
            prefix=prefix,
            after=after,
            done=self._pages.outcome(request),
        )

    async def run(self, request: Request, visit: Visit) -> Response:
        """Enqueue an extra job for a schedule now, in addition to its regular runs."""
        name = await self._name(request, visit)
        job_id = await self._fleet.run_task_schedule(name)
        outcome = None if job_id is None else await ready_outcome(self._store, job_id)
        return self._report(request, name, outcome)

    async def delete(self, request: Request, visit: Visit) -> Response:
        """Delete a task schedule or, with `kind=periodic`, remove a periodic task from the list."""
        name = await self._name(request, visit)
        if request.query_params.get("kind") == "periodic":
            await self._fleet.forget_periodic(name)
            return see_other(list_url(request, self._access.sign("unlisted")))
        deleted = await self._fleet.delete_task_schedule(name)
        return self._report(request, name, "unscheduled" if deleted else None)

    async def pause(self, request: Request, visit: Visit) -> Response:
        """Pause a task schedule or, with `kind=periodic`, a periodic task."""
        return await self._set_paused(request, visit, paused=True)

    async def resume(self, request: Request, visit: Visit) -> Response:
        """Resume a task schedule or, with `kind=periodic`, a periodic task."""
        return await self._set_paused(request, visit, paused=False)

    async def _set_paused(self, request: Request, visit: Visit, *, paused: bool) -> Response:
        name = await self._name(request, visit)
        change = self._fleet.pause_schedule if paused else self._fleet.resume_schedule
        outcome = "schedule-paused" if paused else "schedule-resumed"
        if request.query_params.get("kind") != "periodic":
            exists = await change(name, kind="task_schedule") is not None
            return self._report(request, name, outcome if exists else None)
        if await change(name, kind="periodic") is None:
            raise HTTPException(404, f"No periodic task is named {name!r}.")
        return see_other(list_url(request, self._access.sign(outcome)))

    async def _name(self, request: Request, visit: Visit) -> str:
        await own_form(request, self._access, visit)
        if not (name := request.query_params.get("name")):
            raise HTTPException(400, "The URL must name a schedule.")
        return name

    def _report(self, request: Request, name: str, outcome: str | None) -> Response:
        if outcome is None:
            raise HTTPException(404, f"No task schedule is named {name!r}.")
        place = {key: request.query_params.get(key) or None for key in ("prefix", "after")}
        return see_other(url("schedules", **place, done=self._access.sign(outcome)))
