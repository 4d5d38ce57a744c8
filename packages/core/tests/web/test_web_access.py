"""Authentication on the status page, and the security headers of its responses."""

from __future__ import annotations

import logging

import pytest
from webforms import TOKEN

from alkstore_core.errors import DatabaseError
from alkstore_core.web import _app as app
from alkstore_core.web._access import SESSION_S

PATHS = [
    "/",
    "/queue?queue=q",
    "/job?queue=q&id=1",
    "/job-payload?queue=q&id=1",
    "/stream?stream=s",
]


@pytest.mark.parametrize(
    "options",
    [
        {"token": None},
        {"insecure_without_token": True},
        {"token": ""},
        {"token": "x" * 15},
        {"token": "with a space in the middle"},
        {"token": "einige-ümläute-und-so-weiter"},
        {"token": b"bytes-of-sixteen-characters"},
    ],
)
def test_a_missing_or_weak_token_is_rejected(make_app, options):
    """`status_app` raises for a missing, short or malformed token, and for a token combined with
    `insecure_without_token`.
    """
    with pytest.raises(DatabaseError, match="token"):
        make_app(**options)


@pytest.mark.parametrize("path", [*PATHS, "/event?stream=s&offset=1", "/event-payload?stream=s"])
@pytest.mark.parametrize("bearer", [None, "", TOKEN[:-1], TOKEN + "x", "é" * 16])
async def test_a_request_without_the_token_gets_the_login_form(client, store, path, bearer):
    """With a missing or wrong bearer token, each page returns 401 with a login form and none of the
    store's data.
    """
    await store.queue("secret-name").enqueue("secret-payload")
    page = await (await client(bearer=None)).get(
        path, headers={} if bearer is None else {"authorization": f"Bearer {bearer}".encode()}
    )
    assert (401, "Bearer") == (page.status_code, page.headers["www-authenticate"])
    assert 'type="password"' in page.text
    assert "secret" not in page.text


@pytest.mark.parametrize("path", ["/redrive?queue=q", "/purge?queue=q", "/logout"])
async def test_actions_require_the_token(client, dies, store, path):
    """A POST to redrive, purge or log out without the token returns 401 and changes nothing."""
    await dies("q")
    browser = await client(bearer=None, actions=True)
    answer = await browser.post(path, data={"one": "1", "age": "all", "sure": "yes"})
    assert 401 == answer.status_code
    assert 1 == (await store.queue("q").stats()).dead


async def test_two_authorization_headers_are_rejected(client):
    """A request with two `Authorization` headers gets 401, even if one has the right token."""
    browser = await client(bearer=None)
    shown = [("authorization", f"Bearer {TOKEN}"), ("authorization", "Bearer another")]
    assert 401 == (await browser.get("/", headers=shown)).status_code


async def test_logging_in_starts_a_session(client):
    """Posting the token redirects to the wanted page and sets an HttpOnly, SameSite=Strict session
    cookie that does not contain the token.
    """
    browser = await client(bearer=None)
    answer = await browser.post("/login", data={"token": TOKEN, "wanted": "queue?queue=q"})
    assert (303, "queue?queue=q") == (answer.status_code, answer.headers["location"])
    cookie = answer.headers["set-cookie"].lower()
    assert {"httponly", "samesite=strict"} <= set(cookie.split("; "))
    assert "secure" not in cookie
    assert TOKEN not in cookie
    assert 200 == (await browser.get("/")).status_code


async def test_the_session_cookie_is_secure_over_https(client):
    """Logging in over HTTPS sets the `Secure` attribute on the session cookie."""
    browser = await client(bearer=None, base="https://page.test")
    answer = await browser.post("/login", data={"token": TOKEN})
    assert "secure" in answer.headers["set-cookie"].lower().split("; ")


async def test_logging_in_with_a_wrong_token_fails(client, caplog):
    """A login with a wrong token returns 401 without a cookie, and the token appears in neither the
    page nor the log.
    """
    browser = await client(bearer=None)
    with caplog.at_level(logging.DEBUG):
        answer = await browser.post("/login", data={"token": "wrong-token-of-somebody"})
    assert 401 == answer.status_code
    assert "set-cookie" not in answer.headers
    assert "wrong-token-of-somebody" not in answer.text + caplog.text
    assert "token is incorrect" in answer.text


async def test_the_token_is_in_no_response_and_no_log(client, dies, caplog):
    """The access token appears in no response body, response header or log message."""
    await dies("q", 3)
    browser = await client(actions=True)
    with caplog.at_level(logging.DEBUG):
        for path in [*PATHS, "/queue?queue=q&state=dead", "/missing"]:
            answer = await browser.get(path)
            assert TOKEN not in answer.text + str(answer.headers)
        answer = await browser.post("/redrive?queue=q", data={"one": "1"})
    assert TOKEN not in caplog.text + str(answer.headers)


async def test_a_session_expires_after_twelve_hours(logged_in, clock, monkeypatch):
    """A session is accepted one second before twelve hours have passed on the server's clock, and
    gets 401 from then on.
    """
    monkeypatch.setattr(app, "SystemClock", lambda: clock)
    browser, _ = await logged_in()
    await clock.advance(SESSION_S - 1)
    assert 200 == (await browser.get("/")).status_code
    await clock.advance(1)
    assert 401 == (await browser.get("/")).status_code


async def test_a_session_is_valid_in_any_app_with_the_same_token(client, make_app, logged_in):
    """A session cookie is accepted by another instance of the page with the same token, and
    rejected by one with a different token.
    """
    browser, _ = await logged_in()
    for token, status in [(TOKEN, 200), ("another-token-of-that-kind", 401)]:
        other = await client(make_app(token=token), bearer=None)
        other.cookies = browser.cookies
        assert status == (await other.get("/")).status_code


@pytest.mark.parametrize(
    "forged", ["", ".", "9999999999.00.00", "9999999999.abc", "é.ü.x", TOKEN, "9" * 5000 + ".a.b"]
)
async def test_a_forged_session_cookie_is_rejected(client, forged):
    """A session cookie that the page did not sign gets 401, however malformed it is."""
    browser = await client(bearer=None)
    cookie = f"alkstore_status={forged}".encode()
    assert 401 == (await browser.get("/", headers={"cookie": cookie})).status_code


async def test_a_session_cookie_with_a_changed_expiry_is_rejected(logged_in):
    """A valid session cookie whose expiry time has been edited gets 401."""
    browser, _ = await logged_in()
    end, nonce, mac = browser.cookies["alkstore_status"].split(".")
    browser.cookies.set("alkstore_status", f"{int(end) + 1}.{nonce}.{mac}", domain="page.test")
    assert [401] == [(await browser.get("/")).status_code]


async def test_a_second_cookie_of_the_same_name_does_not_hide_the_session(logged_in):
    """A request that has two session cookies of the same name, one valid and one invalid, is
    accepted. A browser can send both if two status pages share a host.
    """
    browser, _ = await logged_in()
    ours = browser.cookies["alkstore_status"]
    both = {"cookie": f"alkstore_status={ours}; other=1; alkstore_status=1.2.3"}
    browser.cookies.clear()
    assert 200 == (await browser.get("/", headers=both)).status_code


async def test_logging_out_ends_the_session(logged_in):
    """After a POST to `/logout`, the browser's next request gets 401."""
    browser, token = await logged_in()
    answer = await browser.post("/logout", data={"form_token": token})
    assert 303 == answer.status_code
    assert 401 == (await browser.get("/")).status_code


@pytest.mark.parametrize(
    "wanted",
    [
        "https://evil.test/",
        "//evil.test",
        "/\\evil.test",
        "job\\..",
        "javascript:alert(1)",
        "../x",
        "queue?a\r\nset-cookie:b=c",
        "redrive",
        "job/../../x",
    ],
)
async def test_login_redirects_only_to_the_pages_own_views(client, wanted):
    """If the login form's `wanted` value is an external or otherwise unsafe address, the login
    redirects to the overview instead.
    """
    browser = await client(bearer=None)
    answer = await browser.post("/login", data={"token": TOKEN, "wanted": wanted})
    assert (303, "./") == (answer.status_code, answer.headers["location"])


async def test_the_login_form_remembers_the_requested_page(client):
    """The login form has the requested path and query in its `wanted` field, for the redirect after
    logging in.
    """
    page = await (await client(bearer=None)).get("/queue?queue=a%2Fb&state=dead")
    assert 'name="wanted" value="queue?queue=a%2Fb&amp;state=dead"' in page.text


async def test_insecure_without_token_needs_no_login(client, dies, store):
    """With `insecure_without_token=True`, the page is served without credentials and has no logout
    button.
    """
    await dies("q")
    browser = await client(bearer=None, token=None, insecure_without_token=True)
    page = await browser.get("/")
    assert 200 == page.status_code
    assert "Log out" not in page.text


@pytest.mark.parametrize(
    "path", ["/", "/nothing", "/queue", "/style.css", "/job?queue=q&id=9", "/login", "/broken"]
)
@pytest.mark.parametrize("bearer", [None, TOKEN])
async def test_every_response_has_security_headers(client, make_app, path, bearer):
    """Every response, including errors, has a strict Content-Security-Policy and forbids sniffing
    and framing. Only the stylesheet may be cached.
    """
    answer = await (await client(make_app(), bearer=bearer)).get(path)
    policy = dict(d.split(" ", 1) for d in answer.headers["content-security-policy"].split("; "))
    assert {"'none'"} == {policy[k] for k in ("default-src", "base-uri", "frame-ancestors")}
    assert "'self'" == policy["script-src"] == policy["style-src"] == policy["form-action"]
    assert ("nosniff", "DENY") == (
        answer.headers["x-content-type-options"],
        answer.headers["x-frame-options"],
    )
    assert path == "/style.css" or "no-store" == answer.headers["cache-control"]
