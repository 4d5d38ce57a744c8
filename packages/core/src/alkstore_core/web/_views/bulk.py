"""Confirm an action on many jobs, and then apply it to the jobs that were confirmed."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Final

from starlette.datastructures import QueryParams
from starlette.exceptions import HTTPException

from alkstore_core._display.states import state_label
from alkstore_core._store.job_records.ids import digest
from alkstore_core._store.records import Records
from alkstore_core.errors import AlkstoreError, InvalidArgument, NotSupported
from alkstore_core.fleet import SearchTimeout
from alkstore_core.fleet._actions.targets import Action, Bound
from alkstore_core.fleet._bulk import Plan
from alkstore_core.fleet._picks import Pick
from alkstore_core.fleet._search import resolved
from alkstore_core.web import _params as reading
from alkstore_core.web._filters import url
from alkstore_core.web._login import own_form
from alkstore_core.web._params import asked_fields, job_filter
from alkstore_core.web._rendering import see_other
from alkstore_core.web._views.actions import PartlyDone
from alkstore_core.web._views.endpoints import Endpoints
from alkstore_core.web._views.jobs import PAGE
from alkstore_core.web._views.progress import Progress, use_once

if TYPE_CHECKING:
    from collections.abc import Collection

    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core.web._access import Visit

ACTIONS: Final[dict[Action, str]] = {
    "cancel": "cancelled",
    "run_now": "made ready",
    "redrive": "redriven",
    "rerun": "rerun",
    "delete_dead": "deleted",
}

COUNT_S: Final = 10.0
"""How long the count before an action may take, in seconds."""
MOST_IDS: Final = 3000
"""The most ids that are sure to fit in a form."""
_ADVICE: Final = "Nothing was changed. Go back and reload to count again."
_SELECTION: Final = ("selected", "pick", "source")


class BulkPages(Endpoints):
    """The endpoints that act on the matches of a search, or on ticked jobs."""

    async def confirm(self, request: Request, visit: Visit) -> Response:
        """List the jobs that an action would change, and ask for confirmation."""
        query, now = request.query_params, await self._store.now()
        action, fields, picks = _action(query), asked_fields(query), _picks(query)
        wanted = (await resolved(Records(self._store), job_filter(fields), COUNT_S)).pinned(now)
        # The filter accepts Unix seconds only with nine digits or more.
        since, until = (f"{max(at, 0):016.6f}" for at in wanted.period(now))
        pinned = fields | {"since": [since] if "since" in fields else [], "until": [until]}
        pinned |= {n: [str(v)] if (v := getattr(wanted, n)) else [] for n in ("task", "queue")}
        pinned |= {name: query.getlist(name) for name in _SELECTION}
        shown: dict[str, Any] = {"now": now, "action": action, "back": self._back(query)}
        try:
            plan = await Plan.read(self._fleet, action, wanted, COUNT_S, picks=picks)
            jobs = await self._fleet._describe(plan.first(PAGE))  # noqa: SLF001 - internal to core.
        except (SearchTimeout, InvalidArgument, NotSupported) as error:
            return self._pages.page("confirm.html", visit, count=0, problem=str(error), **shown)
        bound = plan.bound
        target = url(
            "act-on-jobs" if picks is None else "act-on-selection",
            action=action,
            count=plan.count,
            back=url("", **fields)[1:],
            last_id=bound.last_id,
            last_end=bound.last_end,
            **pinned,
        )
        return self._pages.page(
            "confirm.html",
            visit,
            queue=pinned["queue"],
            states=[*map(state_label, wanted.state)],
            picks=picks,
            plan=plan,
            count=plan.count,
            ids=ids_field(bound.ids or ()),
            jobs=jobs,
            target=target,
            **shown,
        )

    async def act(self, request: Request, visit: Visit) -> Response:
        """Apply an action to those of the confirmed jobs that still match."""
        form, query = await own_form(request, self._access, visit), request.query_params
        action, wanted = _action(query), job_filter(asked_fields(query))
        confirmed = reading.required("count", query.get("count"))
        bound = asked_bound(query, ids := reading.field(form, "ids"))
        progress = await use_once(self._store, form)
        plan = await Plan.read(self._fleet, action, wanted, bound=bound, picks=_picks(query))
        outcome = await apply_confirmed(plan, action, confirmed, ids, progress)
        return see_other(self._back(query, self._access.sign(outcome)))

    async def rerun(self, request: Request, visit: Visit) -> Response:
        """Enqueue a finished job again."""
        await use_once(self._store, await own_form(request, self._access, visit))
        ref = request.query_params.get("ref", "")
        new, is_new = await self._fleet._rerun(ref)  # noqa: SLF001 - internal to core.
        done = self._access.sign(f"{'rerun' if is_new else 'not-rerun'}:{new}")
        return see_other(url("job", ref=ref, done=done))

    def _back(self, query: QueryParams, done: str | None = None) -> str:
        """Return the URL of the list in which the action was chosen."""
        if "source" in query:
            source = reading.stored_source(self._store, query["source"])
            return source.url("queue", state="dead", done=done)
        # Return to the filters as they were typed, without the times that the count has fixed.
        return url("jobs", **asked_fields(QueryParams(query.get("back", query))), done=done)


async def apply_confirmed(
    plan: Plan, action: Action, confirmed: int, ids: str | None, progress: Progress
) -> str:
    """Apply a plan unless it goes beyond the confirmed count and ids, and return the outcome."""
    if plan.count > confirmed:
        raise HTTPException(409, f"More jobs match now than were counted. {_ADVICE}")
    if action == "delete_dead":
        check_digest(ids, plan.bound.ids or ())
    try:
        result = await plan.apply(partial(progress.report, plan.count))
    except AlkstoreError as error:
        if notes := " ".join(getattr(error, "__notes__", ())):
            raise PartlyDone(f"{notes} Then it failed: {error}") from error
        raise
    counts = f"{result.done - result.running}:{confirmed - result.done}:{result.running}"
    return f"matching:{ACTIONS[action]}:{counts}"


def _picks(query: QueryParams) -> list[Pick] | None:
    """Return the selected jobs, which may be none, or `None` for all matches."""
    is_selection = any(name in query for name in _SELECTION)
    try:
        return [*map(Pick.parse, query.getlist("pick"))] if is_selection else None
    except InvalidArgument as error:
        raise HTTPException(400, str(error)) from None


def _action(query: QueryParams) -> Action:
    for action in ACTIONS:
        if action == query.get("action"):
            return action
    raise HTTPException(400, f"The action must be one of {', '.join(ACTIONS)}.")


def ids_field(ids: Collection[int]) -> str:
    """Return ids as a form field, or `#` and their digest if there are too many."""
    text = ".".join(map(str, sorted(ids)))
    return text if len(ids) <= MOST_IDS else f"#{digest(text)}"


def check_digest(confirmed: str | None, ids: Collection[int]) -> None:
    """Reject a form that neither lists its ids nor has the digest of these."""
    # Times are whole seconds, so only the ids prove that no job has died since the count.
    is_listed = confirmed is not None and not confirmed.startswith("#")
    if not is_listed and confirmed != ids_field(ids):
        raise HTTPException(409, f"These jobs were not the ones confirmed. {_ADVICE}")


def asked_bound(query: QueryParams, ids: str | None) -> Bound:
    """Read what a confirmation has recorded of its jobs."""
    try:
        listed = None if ids is None or ids.startswith("#") else {*map(int, ids.split("."))}
        return Bound(
            float(query.get("last_id", "inf")), float(query.get("last_end", "inf")), listed
        )
    except ValueError:
        raise HTTPException(400, "last_id, last_end and ids must be numbers.") from None
