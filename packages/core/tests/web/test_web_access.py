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
    """`status_app` refuses to create a status page if its access token is missing, too short or
    malformed. It also refuses a token that is combined with `insecure_without_token=True`.
    """
    with pytest.raises(DatabaseError, match="token"):
        make_app(**options)


@pytest.mark.parametrize("path", [*PATHS, "/event?stream=s&offset=1", "/event-payload?stream=s"])
@pytest.mark.parametrize("bearer", [None, "", TOKEN[:-1], TOKEN + "x", "é" * 16])
async def test_a_request_without_the_token_gets_the_login_form(client, store, path, bearer):
    """A request to the status page has a wrong access token, or none. Whichever URL it asks for,
    the response is a 401 with a login form, and contains none of the store's data.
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
    """A client that is not logged in to the status page, and sends no access token, posts to
    `/redrive`, `/purge` or `/logout`. The response is 401, and an existing dead job stays dead.
    """
    await dies("q")
    browser = await client(bearer=None, actions=True)
    answer = await browser.post(path, data={"one": "1", "age": "all", "sure": "yes"})
    assert 401 == answer.status_code
    assert 1 == (await store.queue("q").stats()).dead


async def test_two_authorization_headers_are_rejected(client):
    """A request to the status page has two `Authorization` headers. It gets 401, even though one of
    them contains the correct access token.
    """
    browser = await client(bearer=None)
    shown = [("authorization", f"Bearer {TOKEN}"), ("authorization", "Bearer another")]
    assert 401 == (await browser.get("/", headers=shown)).status_code


async def test_logging_in_starts_a_session(client):
    """A browser submits the status page's login form with the correct access token. It is
    redirected to the page that it had asked for, and gets an HttpOnly, SameSite=Strict session
    cookie. The cookie does not contain the access token.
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
    """A browser logs in to the status page over HTTPS. The session cookie that it gets has the
    `Secure` attribute.
    """
    browser = await client(bearer=None, base="https://page.test")
    answer = await browser.post("/login", data={"token": TOKEN})
    assert "secure" in answer.headers["set-cookie"].lower().split("; ")


async def test_logging_in_with_a_wrong_token_fails(client, caplog):
    """A browser submits the status page's login form with a wrong access token. It gets 401 and no
    session cookie. The submitted token appears in neither the response nor the log.
    """
    browser = await client(bearer=None)
    with caplog.at_level(logging.DEBUG):
        answer = await browser.post("/login", data={"token": "wrong-token-of-somebody"})
    assert 401 == answer.status_code
    assert "set-cookie" not in answer.headers
    assert "wrong-token-of-somebody" not in answer.text + caplog.text
    assert "token is incorrect" in answer.text


async def test_the_token_is_in_no_response_and_no_log(client, dies, caplog):
    """A client uses the status page's access token to view several pages and redrive a job. The
    token appears in none of the responses and in no log message.
    """
    await dies("q", 3)
    browser = await client(actions=True)
    with caplog.at_level(logging.DEBUG):
        for path in [*PATHS, "/queue?queue=q&state=dead", "/missing"]:
            answer = await browser.get(path)
            assert TOKEN not in answer.text + str(answer.headers)
        answer = await browser.post("/redrive?queue=q", data={"one": "1"})
    assert TOKEN not in caplog.text + str(answer.headers)


async def test_a_session_expires_after_twelve_hours(logged_in, clock, monkeypatch):
    """A browser logs in to the status page. Its session is still accepted one second before twelve
    hours have passed. At twelve hours, its request gets 401.
    """
    monkeypatch.setattr(app, "SystemClock", lambda: clock)
    browser, _ = await logged_in()
    await clock.advance(SESSION_S - 1)
    assert 200 == (await browser.get("/")).status_code
    await clock.advance(1)
    assert 401 == (await browser.get("/")).status_code


async def test_a_session_is_valid_in_any_app_with_the_same_token(client, make_app, logged_in):
    """A browser logs in to one instance of the status page. Another instance accepts the browser's
    session cookie if both are configured with the same access token, and returns 401 otherwise.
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
    """A request to the status page has a made-up session cookie, such as one that is empty, very
    long or wrongly signed. The response is 401.
    """
    browser = await client(bearer=None)
    cookie = f"alkstore_status={forged}".encode()
    assert 401 == (await browser.get("/", headers={"cookie": cookie})).status_code


async def test_a_session_cookie_with_a_changed_expiry_is_rejected(logged_in):
    """A browser logs in to the status page, and the expiry time in its signed session cookie is
    then edited. The browser's next request gets 401.
    """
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


async def test_a_logout_that_cannot_be_saved_says_so_and_holds_in_this_process(logged_in):
    """A browser logs out of the status page of an engine that stores no records. The page says that
    the logout was not saved. The cookie is deleted, and this process refuses a copy of it.
    """
    browser, token = await logged_in()
    copy = {"cookie": f"alkstore_status={browser.cookies['alkstore_status']}"}
    answer = await browser.post("/logout", data={"form_token": token})
    assert (503, True) == (answer.status_code, "change the token" in answer.text)
    assert not browser.cookies
    assert 401 == (await browser.get("/", headers=copy)).status_code


async def test_a_login_can_lead_to_every_page(client, make_app):
    """A login redirects to whichever page was requested, for each route that needs a login."""
    page = make_app(actions=True)
    browser = await client(page, bearer=None)
    paths = [route.path for route in page.routes if "GET" in route.methods]
    guarded = [path[1:] for path in paths if (await browser.get(path)).status_code == 401]
    assert {"consumer", "trim"} <= set(guarded)
    for wanted in (f"{name}?stream=s" for name in guarded):
        answer = await browser.post("/login", data={"token": TOKEN, "wanted": wanted})
        assert wanted == answer.headers["location"]


@pytest.mark.parametrize(
    ("referer", "wanted"),
    [
        ("https://public.test/ops/queue?queue=a/b", "queue?queue=a/b"),
        ("http://page.test/shards/eu/errors", "shards/eu/errors"),
        ("http://page.test/confirm-delete?queue=q", ""),
        ("", ""),
    ],
)
async def test_an_action_without_a_session_returns_to_its_page(client, referer, wanted):
    """A form is sent after its session has ended. The login leads to the page that had the form, or
    to the overview if that page cannot be loaded again.
    """
    browser = await client(bearer=None, actions=True)
    page = await browser.post("/pause?queue=q", headers={"referer": referer})
    assert f'name="wanted" value="{wanted}"' in page.text


@pytest.mark.parametrize(
    ("headers", "name"),
    [
        ({"host": "page.test:81"}, "alkstore_status_81"),
        ({"host": "[::1]"}, "alkstore_status"),
        ({"host": "inner:81", "x-forwarded-host": "page.test:82, inner:83"}, "alkstore_status_82"),
        ({"host": "inner:81", "origin": "https://page.test"}, "alkstore_status"),
    ],
)
async def test_the_cookie_is_named_after_the_browsers_port(client, headers, name):
    """The cookie's name has the port that the browser sees, not that of a proxy's target."""
    browser = await client(bearer=None)
    answer = await browser.post("/login", data={"token": TOKEN}, headers=headers)
    assert name == answer.headers["set-cookie"].partition("=")[0]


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
    """The status page's login form has a `wanted` field that says where to go after logging in. If
    that field holds an external or otherwise unsafe address, the browser is redirected to the
    overview page instead.
    """
    browser = await client(bearer=None)
    answer = await browser.post("/login", data={"token": TOKEN, "wanted": wanted})
    assert (303, "./") == (answer.status_code, answer.headers["location"])


async def test_the_login_form_remembers_the_requested_page(client):
    """A browser that is not logged in asks the status page for a queue's dead jobs, and gets a
    login form. The form's `wanted` field holds the requested path and query, so that the browser
    can return there after logging in.
    """
    page = await (await client(bearer=None)).get("/queue?queue=a%2Fb&state=dead")
    assert 'name="wanted" value="queue?queue=a%2Fb&amp;state=dead"' in page.text


async def test_insecure_without_token_needs_no_login(client, dies, store):
    """A status page created with `insecure_without_token=True` is served without credentials, and
    has no logout button.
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
    """Every response of the status page, even an error, has a strict Content-Security-Policy, and
    headers that forbid MIME sniffing and framing. Every response except the stylesheet also forbids
    caching.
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
