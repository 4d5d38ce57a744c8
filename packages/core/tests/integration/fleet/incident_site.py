"""An application in which a test stages an incident, and what its operators would see."""

import asyncio
import contextlib
import html
import re
from collections import Counter

import httpx
from prometheus_client.parser import text_string_to_metric_families
from task_rig import running
from waiting import until

from alkstore_core import App
from alkstore_core._worker.reporting import reporter
from alkstore_core.fleet import Fleet
from alkstore_core.prometheus import metrics_text
from alkstore_core.web import status_app

TOKEN = "a-token-of-sixteen-characters"
MINUTES = 7
"""How long a situation lasts. It exceeds the default `max_age`, which the page and gauge use."""


class Site:
    """A store with one worker. Its functions fail or hang until `is_fixed` is set."""

    def __init__(self, store, clock):
        self.store, self.clock, self.fleet = store, clock, Fleet(store)
        self.calls, self.is_fixed = Counter(), asyncio.Event()
        self.workers = contextlib.AsyncExitStack()
        self.app, self.web = self.new_release(), status_app(store, token=TOKEN)

    def new_release(self):
        """Replace the App with one that has only an unrelated task, and return it."""
        self.app = App(self.store, concurrency=50, queues={"mail": 1}, grace=0)
        self.app.task(self.hang, name="unrelated")
        return self.app

    async def start(self, **options):
        """Start the App's worker."""
        await self.workers.enter_async_context(running(self.app, **options))
        await until(self.fleet.workers)

    async def stop(self):
        """Stop the workers."""
        await self.workers.aclose()

    def call(self, error=None):
        """Count a call, and raise the error unless it has been fixed."""
        self.calls["all"] += 1
        if error and not self.is_fixed.is_set():
            raise error

    async def run(self) -> None:
        """Count a call, as a task that succeeds."""
        self.call()

    async def hang(self) -> None:
        """Count a call, and wait until it is fixed."""
        self.call()
        await self.is_fixed.wait()

    async def called(self, count):
        """Wait until there have been this many calls."""
        await until(lambda: self.calls["all"] >= count)

    async def settle(self, *queues):
        """Wait until these queues have no ready or running job, and the worker has reported."""

        async def is_idle():
            counts = [await self.fleet.stats(queue) for queue in queues]
            # A worker counts a success only once it has heard of the commit.
            workers = (w for each in reporter._reporters.values() for w in each.workers)
            saving = {run.job.queue for each in workers for run in each.runs if run.finished}
            if any(each.processing for each in counts) or saving.intersection(queues):
                return False
            if is_due := any(each.ready or each.lapsed for each in counts):
                await self.clock.advance(1)  # The worker's polls follow the clock too.
            return not is_due

        await until(is_idle)
        for (store, _), each in list(reporter._reporters.items()):
            if store is self.store:
                async with each._writing:
                    await each._report()

    async def minutes(self, *queues, count=MINUTES):
        """Yield after each minute, in which the worker runs whatever is due in these queues."""
        for minute in range(count):
            for _ in range(3):  # A longer step would outrun the renewal of claims.
                await self.settle(*queues)
                await self.clock.advance(20)
            yield minute
        await self.settle(*queues)

    async def wait(self, *queues, count=MINUTES):
        """Let some `minutes` pass."""
        async for _ in self.minutes(*queues, count=count):
            pass

    async def findings(self):
        """Return the findings that every tool shows."""
        return [each for each in await self.fleet.findings() if not each.is_minor]

    async def page(self):
        """Return the heading of the overview's findings, and the text of each of its rows."""
        async with httpx.AsyncClient(transport=httpx.ASGITransport(self.web)) as client:
            got = await client.get("http://page.test", headers={"authorization": f"Bearer {TOKEN}"})
        section = re.search(r'(?s)<section id="attention".*?</section>', got.text)[0]
        rows = re.findall(r'(?s)<tr data-key="([^:"]+):[^>]*>(.*?)</tr>', section)
        texts = [(code, html.unescape(re.sub("<[^>]+>", "", row))) for code, row in rows]
        return re.search("<h2[^>]*>(.*?)</h2>", section)[1], texts

    async def gauge(self):
        """Return the values of `alkstore_findings` by the values of its labels."""
        text = await metrics_text(self.store, registry=None)
        labels = ("code", "severity", "kind", "subject", "consumer")
        return {
            tuple(sample.labels.get(label) or None for label in labels): sample.value
            for family in text_string_to_metric_families(text)
            for sample in family.samples
            if sample.name == "alkstore_findings"
        }
