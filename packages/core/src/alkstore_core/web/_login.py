"""Logging in and out."""

from __future__ import annotations

import logging
import re
from typing import TYPE_CHECKING, Final

from starlette.exceptions import HTTPException

from alkstore_core.web import _params as reading
from alkstore_core.web._places import directory as shard_directory
from alkstore_core.web._rendering import see_other

if TYPE_CHECKING:
    from collections.abc import Collection

    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core.web._access import Access, Visit
    from alkstore_core.web._rendering import Pages

_TARGET: Final = re.compile(r"(shards/\w[\w.-]*/)?(?P<page>[\w-]*)(\?[!-\[\]-~]*)?", re.ASCII)
"""The form of a redirect target after a login. It is relative, which prevents an open redirect."""

_log = logging.getLogger("alkstore_core.web")


class LoginPages:
    """The login form and the login and logout endpoints.

    `targets` are the names of the pages to which a login may lead.
    """

    def __init__(self, access: Access, pages: Pages, targets: Collection[str]) -> None:
        self._access = access
        self._pages = pages
        self._targets = targets

    def ask(self, request: Request, directory: str = "") -> Response:
        """Show the login form, which leads to the requested page, or to the page of a sent form.

        `directory` is the URL path of the requested page's shard, or empty for the main store.
        """
        if request.method == "POST":
            wanted = referring_page(request.headers.get("referer", ""), self._targets) or directory
        else:
            wanted = directory + request.url.path.rpartition("/")[2]
            if request.url.query:
                wanted += f"?{request.url.query}"
        return self._form(request, wanted, wrong=False)

    async def login(self, request: Request) -> Response:
        """Check the submitted token and start a session."""
        check_site(request)
        fields = await reading.form(request)
        wanted = reading.field(fields, "wanted") or ""
        if not self._access.accepts(reading.field(fields, "token") or ""):
            _log.warning("status page login failed: incorrect token")
            return self._form(request, wanted, wrong=True)
        response = see_other(_allowed(wanted, self._targets))
        self._access.set_cookie(request, response, self._access.new_session())
        return response

    async def logout(self, request: Request) -> Response:
        """End the browser's sessions and delete its cookie, even if a database is down."""
        if not (visits := self._access.claimed_visits(request)):
            return self.ask(request)
        await own_form(request, self._access, *visits)
        response = see_other("")
        if failures := await self._access.end(visits):
            detail = (
                "This browser is logged out, but the logout could not be saved, so other server "
                "processes may accept a copy of its cookie for up to 12 hours. To end all "
                f"sessions, change the token. The error was in {'; '.join(failures)}"
            )
            response = self._pages.failure(503, "Logout not saved", detail)
        self._access.set_cookie(request, response, "")
        return response

    def _form(self, request: Request, wanted: str, *, wrong: bool) -> Response:
        if "text/html" in request.headers.get("accept", "") and "authorization" in request.headers:
            # The browser is sending a password for a proxy's HTTP authentication. A 401 would make
            # it forget that password and prompt again, so respond with 403.
            return self._pages.page("login.html", status=403, wanted=wanted, wrong=wrong)
        response = self._pages.page("login.html", status=401, wanted=wanted, wrong=wrong)
        response.headers["WWW-Authenticate"] = "Bearer"
        return response


def referring_page(referer: str, targets: Collection[str]) -> str:
    """Return the page in a `Referer` header, relative to the main store's pages, or else `""`."""
    address, mark, query = referer.partition("?")
    *parents, page = address.split("/")
    shard = parents[-1] if parents[-2:-1] == ["shards"] else None
    return _allowed(f"{shard_directory(shard)}{page}{mark}{query}", targets)


def _allowed(wanted: str, targets: Collection[str]) -> str:
    found = _TARGET.fullmatch(wanted)
    return wanted if found and found["page"] in targets else ""


async def own_form(request: Request, access: Access, *visits: Visit) -> reading.Form:
    """Return a form's fields after checking its origin, and that a visit has its CSRF token.

    Raises:
        HTTPException: The form is from another site or session, or is malformed.

    """
    check_site(request)
    fields = await reading.form(request)
    token = reading.field(fields, "form_token") or ""
    if not any(access.accepts_form(visit, token) for visit in visits):
        raise HTTPException(
            403, "This form belongs to another session. Go back, reload the page and try again."
        )
    return fields


def check_site(request: Request) -> None:
    """Raise a 403 error if the browser reports that another site sent the request."""
    if request.headers.get("sec-fetch-site", "none") not in {"none", "same-origin"}:
        raise HTTPException(403, "This form was sent by another site.")
