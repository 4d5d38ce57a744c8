"""Logging in and out."""

from __future__ import annotations

import logging
import re
from typing import TYPE_CHECKING, Final

from starlette.exceptions import HTTPException

from alkstore_core.web import _params as reading
from alkstore_core.web._rendering import see_other

if TYPE_CHECKING:
    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core.web._access import Access, Visit
    from alkstore_core.web._rendering import Pages

_ALLOWED_TARGET: Final = re.compile(
    r"(shards/\w[\w.-]*/)?"
    r"(queue|jobs?|stream|event|tasks|schedules|workers|retries|errors|search)?(\?[!-\[\]-~]*)?",
    re.ASCII,
)
"""The allowed redirect targets after a login. This prevents an open redirect."""

_log = logging.getLogger("alkstore_core.web")


class LoginPages:
    """The login form and the login and logout endpoints."""

    def __init__(self, access: Access, pages: Pages) -> None:
        self._access = access
        self._pages = pages

    def ask(self, request: Request, directory: str = "") -> Response:
        """Show the login form, which redirects to the requested page after the login.

        `directory` is the URL path of the requested page's shard, or empty for the main store.
        """
        wanted = request.url.path.rpartition("/")[2]
        if request.url.query:
            wanted += f"?{request.url.query}"
        wanted = directory + (wanted if request.method == "GET" else "")
        return self._form(request, wanted, wrong=False)

    async def login(self, request: Request) -> Response:
        """Check the submitted token and start a session."""
        check_site(request)
        fields = await reading.form(request)
        wanted = reading.field(fields, "wanted") or ""
        if not self._access.accepts(reading.field(fields, "token") or ""):
            _log.warning("status page login failed: incorrect token")
            return self._form(request, wanted, wrong=True)
        response = see_other(wanted if _ALLOWED_TARGET.fullmatch(wanted) else "")
        self._access.set_cookie(request, response, self._access.new_session())
        return response

    async def logout(self, request: Request, visit: Visit) -> Response:
        """Delete the session cookie."""
        await own_form(request, self._access, visit)
        response = see_other("")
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


async def own_form(request: Request, access: Access, visit: Visit) -> reading.Form:
    """Return a form's fields after checking its origin and CSRF token.

    Raises:
        HTTPException: The form is from another site or session, or is malformed.

    """
    check_site(request)
    fields = await reading.form(request)
    if not access.accepts_form(visit, reading.field(fields, "form_token") or ""):
        raise HTTPException(
            403, "This form belongs to another session. Go back, reload the page and try again."
        )
    return fields


def check_site(request: Request) -> None:
    """Raise a 403 error if the browser reports that another site sent the request."""
    if request.headers.get("sec-fetch-site", "none") not in {"none", "same-origin"}:
        raise HTTPException(403, "This form was sent by another site.")
