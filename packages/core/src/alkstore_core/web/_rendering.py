"""Render templates into responses with security headers."""

from __future__ import annotations

import copy
import functools
import hashlib
from importlib.resources import files
from typing import TYPE_CHECKING, Any, Final

from jinja2 import Environment, PackageLoader, StrictUndefined
from starlette.responses import HTMLResponse, RedirectResponse, Response

from alkstore_core import __version__
from alkstore_core._display.formatting import (
    attempts,
    frame_text,
    percent,
    progress_text,
    run_time,
    since,
)
from alkstore_core._display.job_logs import UNFINISHED, numbered
from alkstore_core._display.states import (
    COUNTS,
    all_children_by_label,
    children_by_label,
    event_label,
    state_label,
)
from alkstore_core._state.celery_messages import needs_canvas_note
from alkstore_core._state.frameworks import CANVAS_NOTES, call_in
from alkstore_core._store.job_records.ids import new_id
from alkstore_core.fleet._findings import FINDING_LABELS
from alkstore_core.fleet._logs import current_line
from alkstore_core.fleet._reasons import due_time, shown_state
from alkstore_core.web import _filters as shown
from alkstore_core.web._places import Place

if TYPE_CHECKING:
    from starlette.requests import Request

    from alkstore_core.web._access import Access, Visit

REFRESH_S: Final = 5

HEADERS: Final = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": (
        "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; "
        "img-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
    ),
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "same-origin",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
    "X-Robots-Tag": "noindex",
}

ASSETS: Final = {
    "style.css": "text/css",
    "lists.css": "text/css",
    "job.css": "text/css",
    "clicks.js": "text/javascript",
    "live.js": "text/javascript",
    "login.js": "text/javascript",
    "progress.js": "text/javascript",
    "selection.js": "text/javascript",
    "times.js": "text/javascript",
    "icon.svg": "image/svg+xml",
}


class Pages:
    """Renders the HTML pages, error pages and static files of one status page application."""

    def __init__(self, access: Access, title: str, *, actions: bool) -> None:
        self._access = access
        self._actions = actions
        self._assets = {
            name: (files("alkstore_core.web") / "static" / name).read_bytes() for name in ASSETS
        }
        self._common: dict[str, object] = {
            "digest": hashlib.sha256(b"".join(self._assets.values())).hexdigest()[:12],
            "title": title,
            "place": Place(),
        }

    def at(self, place: Place) -> Pages:
        """Return a copy of this object that renders the pages of the shard that `place` names."""
        pages = copy.copy(self)
        pages._common = self._common | {"place": place}  # noqa: SLF001 - a copy of this object.
        return pages

    def page(
        self, template: str, visit: Visit | None = None, status: int = 200, **context: Any
    ) -> Response:
        """Render a page. Pass `visit` for an authenticated request, to include actions and logout.

        With a `visit`, `context` must include the store's time as `now`.
        """
        text = (
            _environment()
            .get_template(template)
            .render(
                template=template,
                refresh=REFRESH_S,
                inside=visit is not None,
                leavable=visit is not None and bool(visit.session) and not self._access.open_to_all,
                form_token=visit.form_token if visit is not None else "",
                admin_url=visit.admin_url if visit is not None else None,
                actions=visit is not None and self.may_act(visit),
                **self._common,
                **context,
            )
        )
        # A traceback or a progress message can hold lone surrogates, for example from a file name.
        body = shown.escape_bidi(text).encode(errors="backslashreplace")
        return HTMLResponse(body, status, HEADERS)

    def may_act(self, visit: Visit) -> bool:
        """Return whether a visitor gets the buttons that change something."""
        return visit.may_act and self._actions

    def outcome(self, request: Request) -> list[str] | None:
        """Return the result of the action that redirected to this page, such as `["deleted", "3"]`.

        The result comes from the URL's `done` parameter. Return `None` if the parameter is missing
        or its signature is wrong.
        """
        signed = self._access.signed(request.query_params.get("done", ""))
        return None if signed is None else signed.split(":")

    def failure(
        self, status: int, heading: str, detail: str, headers: dict[str, str] | None = None
    ) -> Response:
        """Render an error page."""
        response = self.page("failure.html", status=status, heading=heading, detail=detail)
        response.headers.update(headers or {})
        return response

    async def asset(self, request: Request) -> Response:
        """Serve a static file. Its URL includes a content hash, so browsers can cache it."""
        name = request.url.path.rpartition("/")[2]
        headers = {**HEADERS, "Cache-Control": "max-age=604800, immutable"}
        return Response(self._assets[name], headers=headers, media_type=ASSETS[name])


@functools.cache
def _environment() -> Environment:
    environment = Environment(
        loader=PackageLoader("alkstore_core.web"),
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    environment.filters.update(
        as_json=shown.as_json,
        attempts=attempts,
        body=shown.body,
        breakable=shown.breakable,
        calendar=shown.calendar,
        call=call_in,
        called_task=shown.called_task,
        duration=shown.duration,
        excerpt=shown.excerpt,
        form_value=shown.form_value,
        frame_text=frame_text,
        kind_and_name=shown.kind_and_name,
        long_name=shown.long_name,
        percent=percent,
        run_time=run_time,
        sentence=shown.sentence,
        short_name=shown.short_name,
        shortened=shown.shortened,
        since=since,
    )
    environment.globals.update(
        CANVAS_NOTES=CANVAS_NOTES,
        COUNTS=COUNTS,
        FINDING_LABELS=FINDING_LABELS,
        UNFINISHED=UNFINISHED,
        current_line=current_line,
        numbered=numbered,
        all_children_by_label=all_children_by_label,
        children_by_label=children_by_label,
        progress_text=progress_text,
        event_label=event_label,
        needs_canvas_note=needs_canvas_note,
        state_label=state_label,
        distance=shown.distance,
        url=shown.url,
        version=__version__,
        due_time=due_time,
        shown_state=shown_state,
        new_id=new_id,
    )
    return environment


def download(data: bytes, name: str) -> Response:
    """Return a response that the browser saves as a file and never renders."""
    headers = {
        **HEADERS,
        "Content-Disposition": f'attachment; filename="{name}"',
        "Content-Security-Policy": "default-src 'none'; sandbox",
    }
    return Response(data, headers=headers, media_type="application/octet-stream")


def see_other(location: str) -> Response:
    """Return a 303 redirect, to the overview if `location` is empty."""
    return RedirectResponse(location or "./", 303, HEADERS)
