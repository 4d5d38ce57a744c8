"""Parse query strings and forms. Malformed input gets a 400 response."""

from __future__ import annotations

import contextlib
import re
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final, Literal
from urllib.parse import parse_qs

from attrs import frozen
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect

from alkstore_core._display.states import QUEUE_FILTERS, SYNONYMS
from alkstore_core._state.selection import Selection, select
from alkstore_core._state.timetable import find_zone
from alkstore_core.errors import InvalidArgument
from alkstore_core.fleet import JobFilter
from alkstore_core.integers import I64_MAX
from alkstore_core.support.times import parse_typed_time
from alkstore_core.web._filters import kind_and_name, url

if TYPE_CHECKING:
    from datetime import tzinfo

    from starlette.datastructures import QueryParams
    from starlette.requests import Request

    from alkstore_core._store.queues import JobSource
    from alkstore_core._store.store import Store

Form = dict[str, list[str]]

FORM_LIMIT: Final = 64 * 1024
MAX_FIELDS: Final = 1_000
_FILTERS: Final = (
    *("task", "queue", "state", "arg", "header", "text"),
    *("since", "until", "ref", "parent"),
)


@frozen(kw_only=True)
class Source:
    """The queue or outbox that a page is about."""

    kind: Literal["queue", "outbox"]
    name: str
    jobs: JobSource

    @property
    def target(self) -> str | JobSource:
        """The `queue` argument to pass to `Fleet`: an outbox's handle, or a queue's name.

        A name makes `Fleet` cover all the jobs of a task or named queue. A handle would cover only
        one stored queue.
        """
        return self.name if self.kind == "queue" else self.jobs

    async def select(self, store: Store) -> Selection:
        """Return all the stored queues that this name refers to.

        A task or named queue can span several stored queues, whereas `self.jobs` is only the queue
        with exactly this name.
        """
        return await select(store, self.target)

    def url(self, page: str, **parameters: object) -> str:
        """Build a link to a page about this queue or outbox."""
        return url(page, **{self.kind: self.name}, **parameters)


def asked_source(store: Store, query: QueryParams) -> Source:
    """Return the queue or outbox that a URL names, even if it is empty.

    Raises:
        InvalidName, ReservedName: The name is not allowed.
        HTTPException: The URL names both a queue and an outbox, or neither.

    """
    queue, outbox = query.get("queue"), query.get("outbox")
    if queue is not None and outbox is None:
        return Source(kind="queue", name=queue, jobs=store.queue(queue))
    if outbox is not None and queue is None:
        return Source(kind="outbox", name=outbox, jobs=store.outbox(outbox).backing)
    raise HTTPException(400, "The URL must name one queue or one outbox.")


def asked_name(request: Request, kind: str) -> str:
    """Return the name of the stream or consumer in a URL."""
    if (name := request.query_params.get(kind)) is None:
        raise HTTPException(400, f"The URL must name a {kind}.")
    return name


def stored_source(store: Store, stored: str) -> Source:
    """Return the queue or outbox for the queue name stored on a job."""
    kind, name = kind_and_name(stored)
    jobs = store.queue(name) if kind == "queue" else store.outbox(name).backing
    return Source(kind=kind, name=name, jobs=jobs)


def number(what: str, text: str | None) -> int | None:
    """Parse an optional non-negative 64-bit integer.

    Raises:
        HTTPException: The text is not such an integer.

    """
    if text is None:
        return None
    value = int(text) if re.fullmatch(r"[0-9]{1,19}", text) else None
    if value is None or value > I64_MAX:
        raise HTTPException(400, f"{what} must be an integer from 0 to {I64_MAX}.")
    return value


def required(what: str, text: str | None) -> int:
    """Parse a required non-negative 64-bit integer."""
    value = number(what, text)
    if value is None:
        raise HTTPException(400, f"The parameter {what} is required.")
    return value


def state(text: str | None) -> str | None:
    """Parse the state filter into a `JobState` value. `None` means pending and running jobs."""
    if not text:
        return None
    if text not in QUEUE_FILTERS:
        raise HTTPException(400, "The state must be one of pending, running, dead.")
    return QUEUE_FILTERS[text]


async def form(request: Request) -> Form:
    """Read the fields of a submitted form.

    Raises:
        HTTPException: The body is not a valid form, or is too large.

    """
    kind = request.headers.get("content-type", "").partition(";")[0].strip().lower()
    if kind != "application/x-www-form-urlencoded":
        raise HTTPException(415, "The content type must be application/x-www-form-urlencoded.")
    text = bytearray()
    try:
        async for piece in request.stream():
            text += piece
            if len(text) > FORM_LIMIT:
                raise HTTPException(413, f"The form is larger than {FORM_LIMIT} bytes.")
    except ClientDisconnect as error:
        raise HTTPException(400, "The form is incomplete.") from error
    try:
        return parse_qs(text.decode("ascii"), keep_blank_values=True, max_num_fields=MAX_FIELDS)
    except ValueError as error:
        raise HTTPException(400, "The form is malformed.") from error


def field(fields: Form, name: str) -> str | None:
    """Return a field's only value, or `None` if it is missing."""
    values = fields.get(name, [])
    if len(values) > 1:
        raise HTTPException(400, f"The form contains {name!r} more than once.")
    return values[0] if values else None


def asked_fields(query: QueryParams) -> Form:
    """Return the filters that a URL sets, with the page's own word for each state."""
    fields = {name: given for name in _FILTERS if (given := [*filter(None, query.getlist(name))])}
    if "state" in fields:
        words = (word.strip().lower() for each in fields["state"] for word in each.split(","))
        fields["state"] = [",".join(SYNONYMS.get(word, word) for word in words)]
    return fields


def asked_zone(query: QueryParams) -> tzinfo:
    """Return the zone of a form's typed times. The browser names its own if Local time is on."""
    if "zone" not in query:
        return UTC
    try:
        return find_zone(query["zone"])
    except ValueError:
        raise HTTPException(
            400, f"The server does not know the time zone {query['zone']!r}. Turn Local time off."
        ) from None


def with_offset(text: str, zone: tzinfo) -> str:
    """Write a typed time with its offset, so that it means the same to everyone."""
    with contextlib.suppress(ValueError):
        if isinstance(at := parse_typed_time(text, zone), datetime):
            return at.isoformat(" ")
    return text


def absolute_time(text: str) -> float | None:
    """Return `since` or `until` in Unix seconds, or `None` if it is a duration or invalid."""
    with contextlib.suppress(ValueError):
        at = parse_typed_time(text)
        return at.timestamp() if isinstance(at, datetime) else at
    return None


def job_filter(fields: Form) -> JobFilter:
    """Parse the result of `asked_fields`."""
    single = ("task", "queue", "text", "since", "until", "ref", "parent")
    if repeated := [name for name in single if fields.get(name, [])[1:]]:
        raise InvalidArgument(f"{repeated[0]} is given more than once; clear all but one")
    return JobFilter.parse(
        state=fields.get("state", ()),
        arguments=fields.get("arg", ()),
        headers=fields.get("header", ()),
        **{name: field(fields, name) for name in single},
    )
