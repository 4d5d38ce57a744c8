"""The forms that redrive and delete dead jobs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from starlette.exceptions import HTTPException

from alkstore_core._state.celery_messages import dead_job, redrive_job
from alkstore_core._state.flows.notices import read_dead_ends
from alkstore_core._store.records import Records
from alkstore_core.errors import AlkstoreError, DatabaseError, InvalidArgument, NotSupported
from alkstore_core.fleet._actions.deleting import count_purged_messages
from alkstore_core.fleet._picks import Pick
from alkstore_core.web import _params as reading
from alkstore_core.web._filters import url
from alkstore_core.web._login import own_form
from alkstore_core.web._rendering import see_other
from alkstore_core.web._views.endpoints import Endpoints

if TYPE_CHECKING:
    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core.web._access import Visit
    from alkstore_core.web._params import Form

AGES: Final[dict[str, int | None]] = {
    "all": None,
    "hour": 3_600,
    "day": 86_400,
    "week": 7 * 86_400,
    "month": 30 * 86_400,
}
"""For each age in the purge form, the seconds that a job must have been dead to be deleted."""


class PartlyDone(Exception):  # noqa: N818 - it describes an outcome for the user.
    """An action failed after part of it had been committed."""


class Actions(Endpoints):
    """The endpoints that redrive and delete dead jobs."""

    async def redrive(self, request: Request, visit: Visit) -> Response:
        """Redrive one dead job, the selected jobs, or all the jobs that the page showed."""
        fields = await own_form(request, self._access, visit)
        source = reading.asked_source(self._store, request.query_params)
        # Parse all input first, so that a 400 response means that nothing was changed.
        ids = _chosen(fields)
        origin = reading.field(fields, "from")
        after = reading.number("after", request.query_params.get("after"))
        jobs = await source.select(self._store)
        fresh: list[int] = []
        chords: set[int] = set()
        gone = futile = 0
        async for job_id in Records(self._store).paced(ids):
            try:
                futile += len(
                    await read_dead_ends(Records(self._store), [await jobs.get_job(job_id)])
                )
                queue, kept = await jobs.locate(job_id), request.query_params.get("kept")
                new = await redrive_job(Records(self._store), queue, job_id, kept, chords)
            except (InvalidArgument, NotSupported) as error:
                refusal = f"Job {job_id} was not redriven: {error}."
                if not fresh:
                    raise HTTPException(409, refusal) from error
                raise PartlyDone(f"Only the first {len(fresh)} were redriven. {refusal}") from error
            except AlkstoreError as error:
                raise PartlyDone(_so_far(fresh, gone, job_id, error)) from error
            if new is None:
                gone += 1
            else:
                fresh.append(new)
        if len(ids) == 1 and fresh:
            done = self._access.sign(f"redriven-as:{ids[0]}:{fresh[0]}:{futile}:{len(chords)}")
            if origin == "job":
                return see_other(source.url("job", id=fresh[0], done=done))
        else:
            done = self._access.sign(f"redriven:{len(fresh)}:{gone}:{futile}:{len(chords)}")
        group = request.query_params.get("group")
        return see_other(
            source.url("queue", state="dead", group=group, after=after or None, done=done)
        )

    async def confirm_delete(self, request: Request, visit: Visit) -> Response:
        """Lead from the ticked jobs of a queue's page to the confirmation of their deletion."""
        fields = await own_form(request, self._access, visit)
        source = reading.asked_source(self._store, request.query_params)
        jobs = await source.select(self._store)
        ids = [reading.required("id", text) for text in fields.get("id", ())]
        found = [
            await dead_job(self._store, await jobs.locate(n), n, None, brief=True) for n in ids
        ]
        picks = [str(Pick.of(job)) for job in found if job]
        return see_other(
            url("selection", action="delete_dead", source=source.jobs.name, pick=picks)
        )

    async def purge(self, request: Request, visit: Visit) -> Response:
        """Delete the jobs that have been dead for longer than the chosen age, or all dead jobs."""
        fields = await own_form(request, self._access, visit)
        source = reading.asked_source(self._store, request.query_params)
        age = reading.field(fields, "age") or ""
        if age not in AGES or reading.field(fields, "sure") != "yes":
            raise HTTPException(400, "Nothing was deleted. Choose an age and confirm the deletion.")
        seconds = AGES[age]
        before = None if seconds is None else await self._store.now() - seconds
        selection = (await source.select(self._store)).certain()
        unread = await count_purged_messages(selection, before)
        deleted = await selection.purge_dead(before)
        done = self._access.sign(f"deleted:{deleted}:{unread}" if unread else f"deleted:{deleted}")
        return see_other(source.url("queue", state="dead", done=done))


def _chosen(fields: Form) -> list[int]:
    """Return the ids of the jobs to redrive: one row's, all shown, or those selected.

    The button that the user pressed decides which.
    """
    if "one" in fields:
        chosen = fields["one"]
    elif "all" in fields:
        chosen = fields.get("shown", [])
    else:
        chosen = fields.get("id", [])
    if not chosen:
        raise HTTPException(400, "No job was selected: nothing was redriven.")
    return list(dict.fromkeys(reading.required("id", text) for text in chosen))


def _so_far(fresh: list[int], gone: int, job_id: int, error: AlkstoreError) -> str:
    fate = "Whether that job was redriven is unknown"
    if isinstance(error, DatabaseError) and error.not_written:
        fate = "That job was not redriven"
    return (
        f"{len(fresh)} redriven and {gone} already gone when the database failed at job {job_id}: "
        f"{error}. {fate}; those after it were not. "
        "Reload the list to see what is left."
    )
