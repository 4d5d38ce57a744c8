"""The status page behind a proxy."""

import pytest
from starlette.applications import Starlette
from starlette.routing import Mount
from webforms import TOKEN, form_token

PROXIES = ["Basic dXNlcjpwYXNz", "Bearer the.proxys.token", "Negotiate abc"]


@pytest.mark.parametrize("credentials", PROXIES)
async def test_a_proxys_authorization_header_is_ignored(client, dies, credentials):
    """A proxy adds its own `Authorization` header to each request for the status page. That header
    alone gives no access. A browser behind the proxy can still log in with the page's access token
    and redrive a job.
    """
    await dies("q")
    browser = await client(bearer=None, actions=True)
    browser.headers["authorization"] = credentials
    assert 401 == (await browser.get("/")).status_code
    login = await browser.get("/", headers={"accept": "text/html"})
    assert (403, True) == (login.status_code, 'type="password"' in login.text)
    await browser.post("/login", data={"token": TOKEN})
    token = form_token((await browser.get("/")).text)
    for sent, status in (("", 403), (token, 303)):
        answer = await browser.post("/redrive?queue=q", data={"one": "1", "form_token": sent})
        assert status == answer.status_code


@pytest.mark.parametrize(("token", "status"), [(TOKEN, 200), (TOKEN + "x", 401), ("", 401)])
async def test_a_script_can_send_the_access_token_in_the_alkstore_token_header(
    client, token, status
):
    """A proxy in front of the status page uses the `Authorization` header for its own credentials.
    A script therefore sends the page's access token in the `Alkstore-Token` header. The correct
    token gets 200, and a wrong or empty one gets 401.
    """
    headers = {"authorization": PROXIES[0], "alkstore-token": token}
    assert status == (await (await client(bearer=None)).get("/", headers=headers)).status_code


@pytest.mark.parametrize(
    ("headers", "secure"),
    [
        ({"x-forwarded-proto": "https, http"}, True),
        ({"x-forwarded-proto": "http, https"}, False),
        ({"forwarded": 'for=192.0.2.1;Proto="https"'}, True),
        ({"origin": "https://public.test"}, True),
        ({"origin": "http://public.test", "x-forwarded-proto": "https"}, False),
    ],
)
async def test_the_cookie_is_secure_if_the_browser_uses_https(client, headers, secure):
    """A browser logs in to the status page through a proxy that forwards the request over plain
    HTTP. If a header such as `X-Forwarded-Proto` shows that the browser used HTTPS, the session
    cookie is marked `Secure`. Otherwise it is not. The cases vary the headers.
    """
    answer = await (await client(bearer=None)).post(
        "/login", data={"token": TOKEN}, headers=headers
    )
    assert secure == ("Secure" in answer.headers["set-cookie"].split("; "))


@pytest.mark.parametrize("mount", ["", "/jobs"])
async def test_login_works_behind_a_proxy_that_rewrites_host_and_path(client, make_app, mount):
    """A proxy publishes the status page at `/ops/status`, and forwards requests with a different
    host and path. After a login, the redirect and the session cookie's path both use the public
    address, not the internal one.
    """
    page = Starlette(routes=[Mount(mount, make_app())])

    async def proxy(scope, receive, send):
        headers = [(k, b"10.0.0.1:8484" if k == b"host" else v) for k, v in scope["headers"]]
        path = mount + scope["path"].removeprefix("/ops/status")
        await page({**scope, "path": path, "headers": headers}, receive, send)

    browser = await client(proxy, bearer=None)
    form = {"token": TOKEN, "wanted": "tasks"}
    answer = await browser.post("/ops/status/login", data=form, follow_redirects=True)
    assert (200, "http://page.test/ops/status/tasks") == (answer.status_code, answer.url)
    assert ["/ops/status"] == [cookie.path for cookie in browser.cookies.jar]
