"""The forms that pause and resume queues, cancel or run jobs, and discard messages."""

from __future__ import annotations

from typing import TYPE_CHECKING

from starlette.exceptions import HTTPException

from alkstore_core._state.celery_messages import actual_job
from alkstore_core._state.frameworks import call_in
from alkstore_core._store.records import Records, ref_of
from alkstore_core.fleet._access import stored_ref
from alkstore_core.fleet._actions.cancelling import cancel_job
from alkstore_core.fleet._reasons import explain
from alkstore_core.headers import is_ref
from alkstore_core.web import _params as reading
from alkstore_core.web._filters import url
from alkstore_core.web._login import own_form
from alkstore_core.web._rendering import see_other
from alkstore_core.web._views.endpoints import Endpoints
from alkstore_core.web._views.schedules import list_url, ready_outcome

if TYPE_CHECKING:
    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core.web._access import Visit
    from alkstore_core.web._params import Source


class Controls(Endpoints):
    """The endpoints that control queues and jobs. Each redirects to a page with the outcome."""

    async def pause(self, request: Request, visit: Visit) -> Response:
        """Pause a queue."""
        source = await self._source(request, visit)
        await self._fleet.pause(source.jobs)
        return see_other(source.url("queue"))

    async def resume(self, request: Request, visit: Visit) -> Response:
        """Resume a queue."""
        source = await self._source(request, visit)
        was_paused = await self._fleet.resume(source.jobs)
        return self._report(source, "resumed" if was_paused else "not-paused")

    async def cancel(self, request: Request, visit: Visit) -> Response:
        """Cancel a live job."""
        source = await self._source(request, visit)
        job_id = reading.required("id", request.query_params.get("id"))
        selection = await source.select(self._store)
        jobs = await selection.locate(job_id)
        job = await actual_job(self._store, jobs, job_id, brief=True)
        if not (result := await cancel_job(Records(self._store), jobs, job_id)):
            raise HTTPException(409, f"Job {job_id} was not cancelled: it has already ended.")
        if result == "requested":  # The job's own page shows whether and where it still runs.
            outcome = "revoked" if job and call_in(job.payload) else "cancelling"
            done = self._access.sign(f"{outcome}:{job_id}")
            return see_other(source.url("job", id=job_id, done=done))
        return self._report(source, f"cancelled:{job_id}")

    async def run_now(self, request: Request, visit: Visit) -> Response:
        """Make a delayed job ready."""
        source = await self._source(request, visit)
        job_id = reading.required("id", request.query_params.get("id"))
        job = await (await source.select(self._store)).get_job(job_id)
        if job and job.standing(await self._store.now()) == "delayed":
            (why,) = await explain(self._store, (job,))
            if why and not why.can_run_now:
                raise HTTPException(409, f"Job {job_id} cannot run now: it is waiting for {why}.")
        if not await self._fleet.run_now(source.target, job_id):
            raise HTTPException(409, f"Job {job_id} is no longer delayed.")
        done = self._access.sign(
            await ready_outcome(self._store, job_id, [job.queue] if job else None)
        )
        # A job can get a new id when it runs, whereas its ref or Celery id stays.
        call = call_in(job.payload) if job else None
        ref = call.id if call else ref_of(job) if job else ""
        if is_ref(stored_ref(ref)):
            return see_other(url("job", ref=ref, done=done))
        return see_other(
            source.url("queue", done=done) if call else source.url("job", id=job_id, done=done)
        )

    async def discard_message(self, request: Request, visit: Visit) -> Response:
        """Discard the message that holds a job, if it is still the one that the page has shown."""
        await own_form(request, self._access, visit)
        ref, message = (request.query_params.get(name, "") for name in ("ref", "message"))
        is_done = await self._fleet.discard_message(ref, message_id=message)
        done = self._access.sign("discarded" if is_done else "not-discarded")
        return see_other(url("job", ref=ref, done=done))

    async def run_periodic(self, request: Request, visit: Visit) -> Response:
        """Enqueue an extra run of a periodic task or a schedule."""
        await own_form(request, self._access, visit)
        task, schedule = (request.query_params.get(name, "") for name in ("task", "schedule"))
        if bool(task) == bool(schedule):
            raise HTTPException(400, "The URL must name one task or one schedule.")
        run = self._fleet.run_periodic if task else self._fleet.run_schedule
        job_id = await run(task or schedule)
        if job_id is None:
            raise HTTPException(404, f"No periodic task or schedule is named {task or schedule!r}.")
        done = self._access.sign(await ready_outcome(self._store, job_id))
        return see_other(list_url(request, done))

    async def _source(self, request: Request, visit: Visit) -> Source:
        await own_form(request, self._access, visit)
        return reading.asked_source(self._store, request.query_params)

    def _report(self, source: Source, outcome: str) -> Response:
        return see_other(source.url("queue", done=self._access.sign(outcome)))
