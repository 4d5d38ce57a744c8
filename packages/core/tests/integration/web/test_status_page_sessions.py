"""Sessions of the status page, across processes that share a database."""

import contextlib
import re

import httpx
from status_page_rig import TOKEN, fail, store_on_each_engine  # noqa: F401 - a fixture

from alkstore_core.web import status_app


@contextlib.asynccontextmanager
async def browser(store, cookies=None):
    """Provide a client of a new instance of the page, which shares only the store with others."""
    transport = httpx.ASGITransport(status_app(store, token=TOKEN, actions=True))
    options = {"base_url": "http://page.test", "follow_redirects": True, "cookies": cookies}
    async with httpx.AsyncClient(transport=transport, **options) as client:
        yield client


async def log_in(client):
    """Log in, and return the fields that the session's forms send."""
    page = await client.post("/login", data={"token": TOKEN})
    return {"form_token": re.search(r'name="form_token" value="(\w+)"', page.text)[1]}


async def test_a_logout_ends_that_session_in_every_process(store):
    """After a logout, another process refuses a copy of the cookie for pages, metrics and actions.
    Another user's session goes on.
    """
    await fail(store.queue("mail"), ["boom"])
    async with browser(store) as leaving, browser(store) as staying:
        form, _ = await log_in(leaving), await log_in(staying)
        async with browser(store, leaving.cookies) as copy:
            assert 200 == (await copy.get("/")).status_code
            assert "Log in" in (await leaving.post("/logout", data=form)).text
            assert [401, 401] == [(await copy.get(path)).status_code for path in ("/", "/metrics")]
            redrive = await copy.post("/redrive?queue=mail", data={"one": "1", **form})
        assert (401, 1) == (redrive.status_code, (await store.queue("mail").stats()).dead)
        assert 200 == (await staying.get("/")).status_code


async def test_a_logout_ends_each_session_that_the_browser_has(store):
    """A browser has two valid cookies, as from two ports. Its logout ends both sessions."""
    async with browser(store) as first, browser(store) as second, browser(store) as both:
        _, form = await log_in(first), await log_in(second)
        one, two = (each.cookies["alkstore_status"] for each in (first, second))
        both.headers["cookie"] = f"alkstore_status_81={one}; alkstore_status={two}"
        await both.post("/logout", data=form)
        assert [401, 401] == [(await each.get("/")).status_code for each in (first, second)]
