"""A client of the status page, and the fixtures `store` and `page` for modules to import."""

import asyncio
import contextlib
import html
import re

import httpx
import pytest

from alkstore_core import open_store
from alkstore_core.web import status_app

TOKEN = "a-token-of-sixteen-characters"


@pytest.fixture(name="store", params=["mem", "sqlite", "postgres"])
async def store_on_each_engine(request, tmp_path, databases):
    """Open a store on each engine."""
    urls = {"mem": "mem:", "sqlite": f"sqlite:///{tmp_path}/app.db"}
    with contextlib.ExitStack() as stack:
        url = urls.get(request.param) or stack.enter_context(databases.empty())
        async with open_store(url) as opened:
            yield opened


class Page:
    """Reads pages as text and submits the forms on them."""

    def __init__(self, client):
        self.client = client
        self.html = ""

    def _text(self, response):
        self.html = response.text
        assert "<b>" not in self.html
        return " ".join(html.unescape(re.sub("<[^>]+>", " ", self.html)).split())

    def urls(self, pattern):
        """Return the matching links and form targets of the current page."""
        found = map(html.unescape, re.findall(r'(?:href|action)="([^"]*)"', self.html))
        return [url for url in found if re.search(pattern, url)]

    async def get(self, url):
        """Load a page."""
        return self._text((await self.client.get(url)).raise_for_status())

    async def post(self, url, **fields):
        """Submit a form."""
        data = {"x": "", **fields}
        return self._text(await self.client.post(url, data=data, follow_redirects=True))

    def once(self):
        """Return the field by which the current page's form is recognized if it is sent twice."""
        return {"once": re.search(r'name="once" value="([^"]+)"', self.html)[1]}

    async def until(self, url, text):
        """Reload a page until it has the text."""
        async with asyncio.timeout(30):
            while text not in (shown := await self.get(url)):  # noqa: ASYNC110
                await asyncio.sleep(0.05)
        return shown


@pytest.fixture(name="page")
async def page_with_actions(store):
    """Open the store's status page, with actions."""
    async with httpx.AsyncClient(
        transport=httpx.ASGITransport(status_app(store, token=TOKEN, actions=True)),
        base_url="http://page.test",
        headers={"authorization": f"Bearer {TOKEN}"},
    ) as client:
        yield Page(client)


async def fail(queue, errors, retry_in=None):
    """Add a dead or retried job for each error, and return their ids."""
    ids = await queue.enqueue_many(errors)
    for job, error in zip(await queue.claim_batch("w", len(ids)), errors, strict=True):
        await (job.fail(error) if retry_in is None else job.retry(error, retry_in))
    return ids
