"""Authenticate requests by the access token, or by a session that was opened with it."""

from __future__ import annotations

import contextlib
import hmac
import re
import secrets
from typing import TYPE_CHECKING, Final

from attrs import frozen

from alkstore_core._store.records import Records, record
from alkstore_core.errors import DatabaseError, InvalidArgument
from alkstore_core.integers import check_class
from alkstore_core.support.stored_names import WEB_SECRET_KEY

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core._store.store import Store
    from alkstore_core.clock import Clock
    from alkstore_core.web._logouts import Logouts

COOKIE: Final = "alkstore_status"
"""The start of the session cookie's name."""

SESSION_S: Final = 12 * 3600
"""The lifetime of a session in seconds."""

MIN_TOKEN: Final = 16
"""The minimum token length.

A shorter token could be brute-forced, even offline from the signature in a stolen cookie.
"""


@frozen(kw_only=True)
class Visit:
    """An authenticated request.

    `session` is the session cookie's value, or empty if the request sent the access token in a
    header instead.
    """

    session: str
    form_token: str
    """The CSRF token that this visit's forms include."""
    fresh: bool = False
    may_act: bool = True
    admin_url: str | None = None
    """The URL of Django's admin site, if the page is served inside it."""


class Access:
    """Checks access tokens and sessions.

    Sessions are not stored but signed with the access token, so every server process accepts them,
    and changing the token invalidates them. Only `logouts` are stored.

    With no token configured, all requests are admitted. Sessions then only provide CSRF protection,
    and are signed with the key from `shared_secret`.
    """

    def __init__(
        self,
        token: str | None,
        clock: Clock,
        shared_secret: Callable[[], Awaitable[bytes]] | None = None,
        logouts: Logouts | None = None,
    ) -> None:
        self._logouts = None if token is None else logouts
        self._shared_secret = shared_secret
        self._clock = clock
        self._token = None if token is None else check_token(token)
        self._key = _key_from(self._token or secrets.token_bytes())

    @property
    def open_to_all(self) -> bool:
        """Whether no access token is configured, so that every request is admitted."""
        return self._token is None

    async def admit(self, request: Request, shard: str | None = None) -> Visit | None:
        """Authenticate a request. Return its `Visit`, or `None` if it has no valid credentials."""
        if self._shared_secret is not None:
            # If the shared secret is unavailable, keep using this process's random key.
            with contextlib.suppress(DatabaseError):
                self._key = _key_from(await self._shared_secret())
        # An invalid bearer token may be meant for a proxy in front of this page. So do not reject
        # the request for it, but go on to check the session cookie.
        if any(map(self.accepts, _tokens(request))):
            return self._visit("")
        for session in filter(self._is_live, _sessions(request)):
            if not (self._logouts and await self._logouts.has(_id_of(session), shard)):
                return self._visit(session)
        return self._visit(self.new_session(), fresh=True) if self.open_to_all else None

    def claimed_visits(self, request: Request) -> list[Visit]:
        """Return the visits that a request has credentials for, even those that have logged out.

        This needs no database.
        """
        if self.open_to_all or any(map(self.accepts, _tokens(request))):
            return [self._visit("")]
        return [self._visit(each) for each in _sessions(request) if self._is_live(each)]

    async def end(self, visits: Iterable[Visit]) -> list[str]:
        """End the sessions of visits. Return a description of each store that failed to save it."""
        ids = {_id_of(visit.session) for visit in visits if visit.session}
        return await self._logouts.add(ids, SESSION_S) if self._logouts else []

    def accepts(self, token: str) -> bool:
        """Check a token in constant time."""
        wanted = self._token
        return wanted is not None and hmac.compare_digest(
            self._mac("token", token.strip()), self._mac("token", wanted.decode())
        )

    def new_session(self) -> str:
        """Return a new signed session value for the cookie."""
        text = f"{self._clock.now() + SESSION_S}.{secrets.token_hex(16)}"
        return f"{text}.{self._mac('session', text)}"

    def accepts_form(self, visit: Visit, token: str) -> bool:
        """Check a form's CSRF token. A request that sent the access token needs none."""
        return not visit.session or hmac.compare_digest(
            visit.form_token.encode(), token.encode("utf-8", "surrogatepass")
        )

    def sign(self, text: str) -> str:
        """Append a signature to a text, for `signed` to verify."""
        return f"{text}.{self._mac('text', text)}"

    def signed(self, shown: str) -> str | None:
        """Return the text of a signed value, or `None` if its signature is wrong."""
        text, _, mac = shown.rpartition(".")
        ours = self._mac("text", text).encode()
        return text if hmac.compare_digest(ours, mac.encode("utf-8", "surrogatepass")) else None

    def set_cookie(self, request: Request, response: Response, session: str) -> None:
        """Set the session cookie, or delete it if `session` is empty."""
        response.set_cookie(
            _cookie_name(request),
            session,
            max_age=SESSION_S if session else 0,
            # Let the browser derive the path from its URL, which a proxy may have rewritten.
            path=None,
            secure=_uses_tls(request),
            httponly=True,
            # With no access token configured, the cookie grants nothing, so SameSite=Lax is safe.
            # Strict would omit the cookie after a proxy's login, and the resulting new session
            # would invalidate the forms in other tabs.
            samesite="lax" if self.open_to_all else "strict",
        )

    def _visit(self, session: str, *, fresh: bool = False) -> Visit:
        return Visit(session=session, form_token=self._mac("form", session), fresh=fresh)

    def _is_live(self, session: str) -> bool:
        text, _, mac = session.rpartition(".")
        if not hmac.compare_digest(self._mac("session", text).encode(), mac.encode()):
            return False
        return int(text.partition(".")[0]) > self._clock.now()

    def _mac(self, purpose: str, text: str) -> str:
        message = f"{purpose}\0{text}".encode("utf-8", "surrogatepass")
        return hmac.digest(self._key, message, "sha256").hex()


async def read_shared_secret(store: Store) -> bytes:
    """Read the signing key that all server processes share. The first to ask creates it.

    Raises:
        DatabaseError: The database call failed, or the store has no records.

    """
    records = Records(store)
    while (stored := await records.get(WEB_SECRET_KEY)) is None:
        await records.replace(None, record(WEB_SECRET_KEY, secrets.token_hex()))
    return stored.value.encode()


def check_token(token: str) -> bytes:
    """Return a token's bytes, or raise `InvalidArgument` if it is too weak or malformed."""
    check_class("token", token, str)
    if len(token) < MIN_TOKEN or not token.isascii() or not token.isprintable() or " " in token:
        raise InvalidArgument(
            f"the status page token must have at least {MIN_TOKEN} ASCII characters and no "
            'spaces; create one with python -c "import secrets; print(secrets.token_urlsafe())"'
        )
    return token.encode()


def _key_from(secret: bytes) -> bytes:
    return hmac.digest(secret, b"alkstore status page", "sha256")


def _tokens(request: Request) -> list[str]:
    """Return the access tokens in a request's headers. A header that is repeated is ignored."""
    own, shown = (request.headers.getlist(name) for name in ("alkstore-token", "authorization"))
    scheme, _, bearer = shown[0].partition(" ") if len(shown) == 1 else ("", "", "")
    return (own if len(own) == 1 else []) + ([bearer] if scheme.lower() == "bearer" else [])


def _uses_tls(request: Request) -> bool:
    """Return whether the browser uses HTTPS, which decides the cookie's `Secure` flag.

    Trusting proxy headers is safe here: a client that forges them affects only its own cookie.
    """
    headers = request.headers
    if (origin := headers.get("origin", "")).startswith(("http:", "https:")):
        return origin.startswith("https:")
    # Each proxy appends a value. The first value describes the browser's own connection.
    proto, forwarded = (
        headers.get(name, "").partition(",")[0].strip().lower()
        for name in ("x-forwarded-proto", "forwarded")
    )
    is_forwarded = proto == "https" or re.search(r'\bproto="?https', forwarded) is not None
    return is_forwarded or request.url.scheme == "https"


def _cookie_name(request: Request) -> str:
    """Return a name that includes the browser's port, because all ports of a host share cookies."""
    headers = request.headers
    address = headers.get("origin") or headers.get("x-forwarded-host") or headers.get("host", "")
    port = re.search(r":([0-9]{1,5})$", address.partition(",")[0])
    return f"{COOKIE}_{port[1]}" if port else COOKIE


def _id_of(session: str) -> str:
    return session.split(".")[1]


def _sessions(request: Request) -> list[str]:
    # Return the cookies of all ports, because a proxy can hide the browser's port from a request. A
    # status page at a parent path may have set one too. The signature tells which is ours.
    pairs = [
        pair.strip().partition("=")
        for header in request.headers.getlist("cookie")
        for pair in header.split(";")
    ]
    return [value for name, _, value in pairs if name.startswith(COOKIE)]
