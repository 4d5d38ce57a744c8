"""The pages about a whole store, and about its streams."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Final

from starlette.exceptions import HTTPException

from alkstore_core._state.celery_messages import Activity, uncounted_failures
from alkstore_core._state.exclusion import run_all
from alkstore_core._state.frameworks import call_in, shown_payload
from alkstore_core._state.selection import total
from alkstore_core._state.serving import SILENT_S
from alkstore_core._store.records import OptionalRecords, Records
from alkstore_core._tasks.schedules.control import deleted_tasks
from alkstore_core.errors import NotSupported
from alkstore_core.fleet._checks.attention import findings_by_worker, needs_attention
from alkstore_core.fleet._checks.scope import parts_of
from alkstore_core.fleet._fleet import OptionalFleet
from alkstore_core.fleet._task_summaries import ORDERS, PERIODS, TEXT_ORDERS, arrange
from alkstore_core.overview import overview, stream_overview
from alkstore_core.web import _attention
from alkstore_core.web import _filters as shown
from alkstore_core.web import _params as reading
from alkstore_core.web._charts import history
from alkstore_core.web._rendering import download
from alkstore_core.web._views.endpoints import Endpoints
from alkstore_core.web._views.schedules import stored_refs, undeclared_tasks

if TYPE_CHECKING:
    from collections.abc import Awaitable

    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core._store.streams import StreamHandle
    from alkstore_core.values import StreamBounds, StreamEvent
    from alkstore_core.web._access import Visit

PAGE: Final = 50

_FIRST_SCHEDULES: Final = 10
_GUESSES: Final = 6


class StorePages(Endpoints):
    """The endpoints for the overview, the tasks, the workers, streams and events."""

    async def overview(self, request: Request, visit: Visit) -> Response:
        """Show what needs attention, then the charts and counts for the whole store."""
        seen = await self._single_flight.run(
            "overview", lambda: overview(self._store, idle_tasks=True)
        )
        period = request.query_params.get("period", "hour")
        ready = sum(queue.stats.ready for queue in seen.queues)
        fleet, shared = OptionalFleet(self._store), self._single_flight.run
        reads: list[Awaitable[Any]] = [
            shared("attention", lambda: needs_attention(self._store, seen)),
            shared(("history", period, ready), lambda: history(self._store, None, period, ready)),
            fleet.periodic(),
            fleet.task_schedules(limit=_FIRST_SCHEDULES),
            fleet.last_runs(),
            deleted_tasks(OptionalRecords(self._store)),
        ]
        attention, charts, periodic, saved, runs, deleted = await run_all(reads)
        last = [*runs.values(), *(t.last_run for t in periodic), *(s.last_run for s in saved)]
        busy = [q for q in seen.queues if q.stats != total(()) or q.paused_by]
        idle = [q for q in seen.queues if q.stats == total(()) and not q.paused_by]
        return self._pages.page(
            "overview.html",
            visit,
            now=seen.at,
            seen=seen,
            attention=_attention.arrange(attention),
            buttons=partial(_attention.buttons, periodic, runs),
            retrying={(q.kind, q.name) for q in parts_of(seen) if q.retrying},
            dying={(q.kind, q.name) for q in parts_of(seen) if q.stats.dead},
            listed_schedules={*(t.name for t in periodic), *(s.name for s in seen.schedules)},
            held={each.subject.name: each.count for each in attention if each.code == "queue.held"},
            uncounted=await uncounted_failures(
                self._store, max([0, *(q.stats.dead for q in busy)])
            ),
            busy=busy,
            kept=[] if busy else sorted(await Records(self._store).reader().finished_tasks()),
            idle=idle,
            runs=runs,
            stored=await stored_refs(self._store, last),
            history=charts,
            periodic=periodic,
            deleted=deleted,
            saved=saved,
            undeclared=await undeclared_tasks(self._store, saved),
            done=self._pages.outcome(request),
        )

    async def tasks(self, request: Request, visit: Visit) -> Response:
        """List the tasks that match the filter, in the requested order."""
        query = request.query_params
        period, order = query.get("period", "hour"), query.get("sort", "name")
        text, reverse = query.get("filter", "").strip(), "reverse" in query
        if period not in PERIODS:
            raise HTTPException(400, f"The period must be hour or day, not {period!r}.")
        if order not in ORDERS:
            raise HTTPException(400, f"Sort by one of {', '.join(ORDERS)}, not {order!r}.")
        found, unsupported = [], None
        try:
            found = await self._single_flight.run(
                ("tasks", period), lambda: self._fleet.tasks(period=PERIODS[period])
            )
        except NotSupported as error:
            unsupported = str(error)
        return self._pages.page(
            "tasks.html",
            visit,
            now=await self._store.now(),
            tasks=arrange(found, text, order, reverse=reverse),
            uncounted=await uncounted_failures(self._store),
            total=len(found),
            unsupported=unsupported,
            period=period,
            order=order,
            ascending=(order in TEXT_ORDERS) != reverse,
            reverse=reverse,
            text=text,
        )

    async def workers(self, _: Request, visit: Visit) -> Response:
        """List the live worker processes, starting with those that a finding names."""
        try:
            workers, unsupported = await self._fleet.workers(), None
        except NotSupported as error:
            workers, unsupported = [], str(error)
        now, started = await self._store.now(), (await Activity.read(self._store)).started
        tasks = {job.id: call.task for job in started.values() if (call := call_in(job.payload))}
        named = await self._single_flight.run(
            "named workers", lambda: findings_by_worker(self._store, workers)
        )
        return self._pages.page(
            "workers.html",
            visit,
            now=now,
            workers=sorted(workers, key=lambda worker: worker.id not in named),
            named=named,
            tasks=tasks,
            silent_s=SILENT_S,
            unsupported=unsupported,
        )

    async def stream(self, request: Request, visit: Visit, problem: str | None = None) -> Response:
        """Show a stream's consumers, and its latest events or those after an offset.

        `problem` says why the form that trims the stream was refused.
        """
        stream = self._store.stream(reading.asked_name(request, "stream"))
        after = reading.number("after", request.query_params.get("after"))
        seen = await self._single_flight.run(
            ("stream", stream.name), lambda: stream_overview(self._store, stream.name)
        )
        if after is None:
            events = await _latest(stream, seen.bounds)
        else:
            events = await stream.read_since(after, PAGE)
        return self._pages.page(
            "stream.html",
            visit,
            400 if problem else 200,
            problem=problem,
            typed=request.query_params if problem else {},
            now=await self._store.now(),
            seen=seen,
            events=events,
            after=after,
            more=after is not None and len(events) == PAGE,
            done=self._pages.outcome(request),
        )

    async def event(self, request: Request, visit: Visit) -> Response:
        """Show an event and the start of its payload."""
        event = await self._asked_event(request)
        return self._pages.page(
            "event.html",
            visit,
            now=await self._store.now(),
            event=event,
            body=shown.body(shown_payload(event.payload)),
        )

    async def event_payload(self, request: Request, _: Visit) -> Response:
        """Download an event's payload."""
        event = await self._asked_event(request)
        return download(shown_payload(event.payload), f"event-{event.offset}-payload")

    async def _asked_event(self, request: Request) -> StreamEvent:
        stream = self._store.stream(reading.asked_name(request, "stream"))
        offset = reading.required("offset", request.query_params.get("offset"))
        for event in await stream.read_since(offset - 1, 1):
            if event.offset == offset:
                return event
        raise HTTPException(404, f"The stream {stream.name!r} has no event at offset {offset}.")


async def _latest(stream: StreamHandle, bounds: StreamBounds) -> list[StreamEvent]:
    """Return the last page of a stream's events, newest first.

    Streams can only be read forwards and their offsets have gaps, so the starting offset is
    estimated from the average gap. With very uneven gaps, the page may not be full.
    """
    if not bounds.count:
        return []
    span = bounds.last - bounds.first + 1
    back = max(PAGE, PAGE * span // bounds.count)
    best: list[StreamEvent] = []
    for _ in range(_GUESSES):
        events = await stream.read_since(max(bounds.last - back, bounds.first - 1), 2 * PAGE)
        if len(events) < 2 * PAGE or events[-1].offset >= bounds.last:
            best = max(best, events, key=len)
            if len(events) >= PAGE or back >= span:
                break
            back *= 4
        else:
            # The read started too early to reach the last event.
            back = max(PAGE, back // 3)
    return best[: -PAGE - 1 : -1]
