"""The Jobs view, which searches jobs and acts on those that match."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any, Final

from starlette.datastructures import QueryParams
from starlette.exceptions import HTTPException

from alkstore_core._display.states import STATES, SYNONYMS
from alkstore_core._state.messages import Activity, read_parameters
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import OptionalRecords, Records, record, segment
from alkstore_core.errors import AlkstoreError, InvalidArgument, InvalidName, NotSupported
from alkstore_core.fleet import Fleet, JobFilter, SearchTimeout
from alkstore_core.fleet._bulk import Action, Bound, Plan
from alkstore_core.fleet._reasons import explain
from alkstore_core.fleet._search import TIMEOUT_S, find_kept, resolved
from alkstore_core.support.stored_names import OPTIONS_PREFIX, USED_FORM_PREFIX
from alkstore_core.web import _params as reading
from alkstore_core.web._filters import url
from alkstore_core.web._login import own_form
from alkstore_core.web._rendering import see_other
from alkstore_core.web._views.actions import PartlyDone
from alkstore_core.web._views.failures import Matches, asked_sources
from alkstore_core.web._views.jobs import PAGE

if TYPE_CHECKING:
    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core.store import Store
    from alkstore_core.web._access import Access, Visit
    from alkstore_core.web._params import Form
    from alkstore_core.web._rendering import Pages

FIELDS: Final = ("task", "queue", "state", "arg", "header", "text", "since", "until", "ref")
ACTIONS: Final[dict[Action, str]] = {
    "cancel": "cancelled",
    "run_now": "made ready",
    "redrive": "redriven",
    "rerun": "rerun",
}

COUNT_S: Final = 10.0
"""How long the count before an action may take, in seconds."""
BOX_S: Final = 0.7
"""How long the search box looks before it offers to continue, in seconds."""
_FORM_TTL: Final = 7 * 86_400
_MAX_QUERY: Final = 500


class SearchPages:
    """The endpoints that list matching jobs, and act on them."""

    def __init__(self, store: Store, pages: Pages, access: Access) -> None:
        self._store = store
        self._fleet = Fleet(store)
        self._pages = pages
        self._access = access

    async def jobs(self, request: Request, visit: Visit) -> Response:
        """List a page of matching jobs. With `action`, count them and ask for confirmation."""
        query = request.query_params
        return await self._list(request, visit, _fields(query), query.get("after") or None)

    async def search(self, request: Request, visit: Visit) -> Response:
        """List the jobs with a text, after any job with that id or ref and tasks with that name."""
        query, store = request.query_params, self._store
        text = query.get("q", "").strip()
        if len(text) > _MAX_QUERY or "\0" in text:
            raise HTTPException(400, f"A search can have up to {_MAX_QUERY} characters and no NUL.")
        sources, by_id, by_ref, kept = await asked_sources(store, query), [], None, None
        if re.fullmatch("[0-9]{1,18}", text):
            activity = await Activity.read(store)
            rows = [job for source in sources if (job := await source.jobs.get_job(int(text)))]
            started = [job for job in activity.started.values() if job.id == int(text)]
            by_id = [
                Matches(reading.stored_source(store, job.queue), [job], await explain(store, [job]))
                for job in [*map(activity.actual, rows)] or started
            ]
            kept = None if by_id else await find_kept(Records(store), int(text), None)
        queues = {source.jobs.name for source in sources}
        if await Records(store).are_supported():
            by_ref = await self._fleet.task_job(kept or text)
            if by_ref is None and await self._fleet.timeline(text):  # Messages outlast their job.
                return see_other(url("job", ref=text))
            queues |= {queue.name for each in await self._fleet.workers() for queue in each.queues}
        name = "ref" if by_ref and not kept else "text"
        given = {name: text, "queue": query.get("outbox", "")}
        fields = {name: [value] for name, value in given.items() if value} | _fields(query)
        return await self._list(
            request, visit, fields, query=text, by_id=by_id, by_ref=by_ref, queues=queues
        )

    async def act(self, request: Request, visit: Visit) -> Response:
        """Apply an action to the matching jobs, unless there are more than `count`."""
        form, query = await own_form(request, self._access, visit), request.query_params
        action, wanted = _action(query), _filter(_fields(query))
        confirmed = reading.required("count", query.get("count"))
        try:
            bound = Bound(*(float(query.get(name, "inf")) for name in Bound._fields))
        except ValueError:
            raise HTTPException(400, "last_id and last_end must be numbers.") from None
        await self._use_once(form)
        plan = await Plan.read(self._fleet, action, wanted, bound=bound)
        if plan.count > confirmed:
            raise HTTPException(
                409, "More jobs match now than were counted. Go back and reload to count again."
            )
        try:
            result = await plan.apply()
        except AlkstoreError as error:
            if notes := " ".join(getattr(error, "__notes__", ())):
                raise PartlyDone(f"{notes} Then it failed: {error}") from error
            raise
        counts = f"{result.done - result.running}:{confirmed - result.done}:{result.running}"
        done = self._access.sign(f"matching:{ACTIONS[action]}:{counts}")
        # Return to the filters as they were typed, without the times that the count has fixed.
        back = _fields(QueryParams(query.get("back", request.url.query)))
        return see_other(url("jobs", **back, done=done))

    async def rerun(self, request: Request, visit: Visit) -> Response:
        """Enqueue a finished job again."""
        await self._use_once(await own_form(request, self._access, visit))
        ref = request.query_params.get("ref", "")
        new = await self._fleet.rerun(ref)
        return see_other(url("job", ref=ref, done=self._access.sign(f"rerun:{new}")))

    async def _list(
        self, request: Request, visit: Visit, fields: Form, after: str | None = None, **more: Any
    ) -> Response:
        now, query = await self._store.now(), request.query_params
        action = _action(query) if "action" in query and visit.may_act else None
        jobs, following, problem, status, pinned, plan = [], None, None, 200, fields, None
        seconds = BOX_S if "query" in more else TIMEOUT_S
        try:
            records = Records(self._store)
            wanted = await resolved(records, _filter(fields), COUNT_S if action else seconds)
            jobs = await self._fleet.search(wanted, limit=PAGE + 1, after=after, timeout=seconds)
        except SearchTimeout as error:
            jobs, following, problem = list(error.found), error.cursor, str(error)
        except (InvalidArgument, InvalidName, NotSupported) as error:
            problem, status = str(error), 400
        if action and status == 200:  # noqa: PLR2004
            wanted = wanted.pinned(now)
            # The filter accepts Unix seconds only with nine digits or more.
            since, until = (f"{max(at, 0):016.6f}" for at in wanted.period(now))
            pinned = fields | {"since": [since] if "since" in fields else [], "until": [until]}
            pinned |= {n: [str(v)] if (v := getattr(wanted, n)) else [] for n in ("task", "queue")}
            try:
                plan = await Plan.read(self._fleet, action, wanted, COUNT_S)
                pinned |= {name: [str(value)] for name, value in plan.bound._asdict().items()}
            except (SearchTimeout, InvalidArgument, NotSupported) as error:
                problem = str(error)
        kept = await Records(self._store).reader().finished_tasks()
        celery = await read_parameters(self._store)
        names = await (await TaskNames.read(self._store)).all()
        return self._pages.page(
            "jobs.html",
            visit,
            status,
            now=now,
            fields=fields,
            states=(*STATES, "held"),
            state=",".join(SYNONYMS.get(each, each) for each in fields.get("state", ())),
            names=sorted({*names, *kept, *celery}),
            celery=celery,
            jobs=jobs[:PAGE],
            after=after,
            following=jobs[PAGE - 1].cursor if len(jobs) > PAGE else following,
            problem=problem,
            action=action,
            plan=plan,
            pinned=pinned,
            keeps=bool(kept) or await self._is_keeping(),
            done=self._pages.outcome(request),
            **more,
        )

    async def _is_keeping(self) -> bool:
        """Return whether a worker has declared a task that keeps finished jobs."""
        options = [each.value async for each in OptionalRecords(self._store).scan(OPTIONS_PREFIX)]
        return any(json.loads(each).get("keep") for each in options)

    async def _use_once(self, form: Form) -> None:
        """Reject a form that was sent before, so that a double click does not rerun jobs twice."""
        if once := reading.field(form, "once"):
            used = record(USED_FORM_PREFIX + segment(once), None, _FORM_TTL)
            if not await OptionalRecords(self._store).replace(None, used):
                raise HTTPException(409, "This form was already sent, and was not repeated.")


def _action(query: QueryParams) -> Action:
    for action in ACTIONS:
        if action == query.get("action"):
            return action
    raise HTTPException(400, f"The action must be one of {', '.join(ACTIONS)}.")


def _fields(query: QueryParams) -> Form:
    """Return the filters that a URL sets."""
    return {name: given for name in FIELDS if (given := [*filter(None, query.getlist(name))])}


def _filter(fields: Form) -> JobFilter:
    single = ("task", "queue", "text", "since", "until", "ref")
    if repeated := [name for name in single if fields.get(name, [])[1:]]:
        raise InvalidArgument(f"{repeated[0]} is given more than once; clear all but one")
    return JobFilter.parse(
        state=fields.get("state", ()),
        arguments=fields.get("arg", ()),
        headers=fields.get("header", ()),
        **{name: reading.field(fields, name) for name in single},
    )
