"""Several processes serve one status page without a token, on every engine."""

import asyncio
import contextlib
import re

import httpx

from alkstore_core.fleet import Fleet
from alkstore_core.web import status_app


async def test_any_process_accepts_a_form(store):
    """It also shows the outcome, but only the form's own browser and site may send it."""
    await Fleet(store).pause("q")
    async with contextlib.AsyncExitStack() as stack:
        clients = []
        for _ in range(3):
            app = status_app(store, token=None, insecure_without_token=True, actions=True)
            client = httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://a.test")
            clients.append(await stack.enter_async_context(client))
        first, second, other = clients
        pages = await asyncio.gather(first.get("/queue?queue=q"), other.get("/queue?queue=q"))
        own, foreign = (
            {"form_token": re.search(r'name="form_token" value="(\w+)"', page.text)[1]}
            for page in pages
        )
        second.cookies = first.cookies
        for form, site in ((foreign, "none"), ({"a": "b"}, "none"), (own, "same-site")):
            headers = {"sec-fetch-site": site}
            answer = await second.post("/resume?queue=q", data=form, headers=headers)
            assert (answer.status_code, list(await Fleet(store).paused())) == (403, ["q"])
        answer = await second.post("/resume?queue=q", data=own)
        assert "The queue was resumed." in (await first.get(answer.headers["location"])).text
