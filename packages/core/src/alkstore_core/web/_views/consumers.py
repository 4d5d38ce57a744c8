"""A consumer's page, and the forms that control consumers and trim streams."""

from __future__ import annotations

import re
from datetime import timedelta
from typing import TYPE_CHECKING, Final, Literal

from starlette.exceptions import HTTPException

from alkstore_core._state.frameworks import shown_payload
from alkstore_core.errors import InvalidArgument
from alkstore_core.fleet._actions import stream_plans as plans
from alkstore_core.support.quoting import quoted
from alkstore_core.support.times import datetime_of, parse_past_time
from alkstore_core.web import _filters as shown
from alkstore_core.web import _params as reading
from alkstore_core.web._login import own_form
from alkstore_core.web._rendering import see_other
from alkstore_core.web._views.endpoints import Endpoints
from alkstore_core.web._views.store import StorePages

if TYPE_CHECKING:
    from datetime import datetime

    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core.web._access import Visit

PAUSE_WAIT_S: Final = 12


class ConsumerPages(Endpoints):
    """The endpoints for consumers and trims. A GET of an action asks, and a POST carries it out."""

    async def consumer(
        self, request: Request, visit: Visit, problem: str | None = None
    ) -> Response:
        """Show a consumer's state, and the event that blocks it.

        `problem` says why a form that moves the consumer was refused.
        """
        stream, name = _names(request)
        try:
            found = await plans.find_consumer(self._store, stream, name)
        except InvalidArgument:
            raise HTTPException(404, f"The stream {stream!r} has no consumer {name!r}.") from None
        event = None
        if (failure := found.failure) is not None:
            following = await self._store.stream(stream).read_since(failure.offset - 1, 1)
            event = next((each for each in following if each.offset == failure.offset), None)
        return self._pages.page(
            "consumer.html",
            visit,
            400 if problem else 200,
            problem=problem,
            typed=request.query_params if problem else {},
            now=await self._store.now(),
            consumer=found,
            event=event,
            body=event and shown.body(shown_payload(event.payload)),
            done=self._pages.outcome(request),
        )

    async def pause(self, request: Request, visit: Visit) -> Response:
        """Pause a consumer."""
        await own_form(request, self._access, visit)
        await self._fleet.pause_consumer(*_names(request))
        return self._report(request, "consumer-paused")

    async def resume(self, request: Request, visit: Visit) -> Response:
        """Resume a paused or stopped consumer."""
        await own_form(request, self._access, visit)
        await self._fleet.resume_consumer(*_names(request))
        return self._report(request, "consumer-resumed")

    async def confirm_skip(self, request: Request, visit: Visit) -> Response:
        """Ask whether to skip the blocking event."""
        offset = _number(request, "offset")
        if (question := await plans.skip_question(self._store, *_names(request), offset)) is None:
            return self._report(request, f"not-skipped:{offset}")
        return await self._ask(
            request, visit, question, "Skip 1 event", "skip-event", offset=offset
        )

    async def skip(self, request: Request, visit: Visit) -> Response:
        """Skip the event that the confirmation has named."""
        await own_form(request, self._access, visit)
        offset = _number(request, "offset")
        is_done = await self._fleet.skip_event(*_names(request), offset)
        return self._report(request, f"{'skipped' if is_done else 'not-skipped'}:{offset}")

    async def confirm_move(self, request: Request, visit: Visit) -> Response:
        """Ask whether to move a consumer, and say how many events that skips or repeats."""
        try:
            to = await self._destination(request)
            move, question = await plans.plan_move(self._store, *_names(request), to, PAUSE_WAIT_S)
        except InvalidArgument as error:
            return await self.consumer(request, visit, str(error))
        if warning := await plans.future_warning(self._store, to):
            question = f"{warning} {question}"
        label, fixed = f"Move and {plans.move_effect(move)}", {"previous": move.previous}
        return await self._ask(
            request, visit, question, label, "move-consumer", offset=move.offset, **fixed
        )

    async def move(self, request: Request, visit: Visit) -> Response:
        """Move a consumer, if it is still where the confirmation has shown it."""
        await own_form(request, self._access, visit)
        offset, previous = _number(request, "offset"), _number(request, "previous")
        move = await self._fleet.move_consumer(*_names(request), offset, previous=previous)
        return self._report(request, f"moved:{move.offset}:{plans.move_effect(move)}")

    async def confirm_removal(self, request: Request, visit: Visit) -> Response:
        """Ask whether to remove a consumer."""
        question = await plans.removal_question(self._store, *_names(request))
        return await self._ask(request, visit, question, "Remove consumer", "remove-consumer")

    async def remove(self, request: Request, visit: Visit) -> Response:
        """Remove a consumer."""
        await own_form(request, self._access, visit)
        stream, name = _names(request)
        await self._fleet.remove_consumer(stream, name)
        return see_other(shown.url("stream", stream=stream, done=self._access.sign("removed")))

    async def confirm_trim(self, request: Request, visit: Visit) -> Response:
        """Ask whether to delete a stream's old events, and say how many they are."""
        stream, keep = _stream(request), request.query_params.get("unread") != "delete"
        try:
            cutoff = await self._time(request, "age")
            trim = await self._fleet.trim_stream(
                stream, older_than=cutoff, keep_unread=keep, dry_run=True
            )
        except InvalidArgument as error:
            pages = StorePages(self._store, self._pages, self._access)
            return await pages.stream(request, visit, str(error))
        if (question := await plans.trim_question(self._store, stream, trim.horizon)) is None:
            return self._report_trim(stream, 0)
        if warning := await plans.future_warning(self._store, cutoff):
            question = f"{warning} {question}"
        fixed = {"horizon": trim.horizon, "unread": None if keep else "delete"}
        return await self._ask(request, visit, question, "Delete events", "trim", **fixed)

    async def trim(self, request: Request, visit: Visit) -> Response:
        """Delete the events up to the offset that the confirmation has named."""
        await own_form(request, self._access, visit)
        stream, keep = _stream(request), request.query_params.get("unread") != "delete"
        horizon = _number(request, "horizon")
        trimmed = await plans.carry_out_trim(self._store, stream, horizon, keep_unread=keep)
        return self._report_trim(stream, trimmed)

    async def _destination(self, request: Request) -> Literal["start", "end"] | int | datetime:
        match request.query_params.get("to"):
            case "start":
                return "start"
            case "end":
                return "end"
            case "time":
                return await self._time(request, "time")
            case "offset":
                text = request.query_params.get("offset", "").strip()
                if re.fullmatch("[0-9]{1,18}", text):
                    return int(text)
                raise InvalidArgument(f"the offset must have 1 to 18 digits, not {quoted(text)}")
            case _:
                raise HTTPException(400, "Choose where to move the consumer.")

    async def _time(self, request: Request, name: str) -> datetime:
        text = request.query_params.get(name, "")
        try:
            moment = parse_past_time(text, reading.asked_zone(request.query_params))
        except ValueError as error:
            raise InvalidArgument(f"{quoted(text)} is not a time or an age: {error}") from None
        if isinstance(moment, timedelta):
            moment = await self._store.now() - moment.total_seconds()
        return datetime_of(moment) if isinstance(moment, (int, float)) else moment

    async def _ask(
        self, request: Request, visit: Visit, question: str, label: str, route: str, **fixed: object
    ) -> Response:
        names = {"stream": _stream(request), "consumer": request.query_params.get("consumer")}
        return self._pages.page(
            "confirm_events.html",
            visit,
            now=await self._store.now(),
            question=question,
            label=label,
            target=shown.url(route, **names, **fixed),
            back=shown.url("stream" if names["consumer"] is None else "consumer", **names),
        )

    def _report(self, request: Request, outcome: str) -> Response:
        stream, name = _names(request)
        done = self._access.sign(outcome)
        return see_other(shown.url("consumer", stream=stream, consumer=name, done=done))

    def _report_trim(self, stream: str, trimmed: int) -> Response:
        done = self._access.sign(f"trimmed:{trimmed}")
        return see_other(shown.url("stream", stream=stream, done=done))


def _names(request: Request) -> tuple[str, str]:
    consumer = reading.asked_name(request, "consumer")
    return _stream(request), consumer


def _stream(request: Request) -> str:
    return reading.asked_name(request, "stream")


def _number(request: Request, name: str) -> int:
    return reading.required(name, request.query_params.get(name))
