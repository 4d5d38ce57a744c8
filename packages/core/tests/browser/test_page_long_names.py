"""The layout of the status page with long task names, nested arguments and long errors."""

from __future__ import annotations

import asyncio

from browsing import text, wait

from alkstore_core import StopToken
from alkstore_core.worker import App, Fail, current_job
from alkstore_mem.testing import drain

NAMES = [
    f"saleor.graphql.{module}.mutations.tasks.recalculate_checkout_prices_task{suffix}"
    for module in ("checkout", "draft_order")
    for suffix in ("", "_v2")
]
LINES = [{"variant": {"id": "UHJvZHVjdFZhcmlhbnQ6Mzg0", "tags": ["gift", "sale"]}}] * 5
ERROR = "HTTPSConnectionPool(host='hooks.example.com', port=443): Max retries exceeded. " * 3

MEASURE = """
const all = (query) => [...document.querySelectorAll(query)].filter((e) => e.checkVisibility());
const lines = (row) => row.offsetHeight / parseFloat(getComputedStyle(row).lineHeight);
const broken = [];
for (const name of all(".long")) {
  const texts = document.createTreeWalker(name, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    for (const word of texts.currentNode.data.matchAll(/[a-z0-9]+/gi)) {
      const range = new Range();
      range.setStart(texts.currentNode, word.index);
      range.setEnd(texts.currentNode, word.index + word[0].length);
      if (range.getClientRects().length > 1) broken.push(word[0]);
    }
  }
}
return {
  names: all("tbody .long").length,
  // The padding of a row is less than a line.
  lines: Math.floor(Math.max(...all("tbody tr:not(.inner)").map(lines))),
  broken,
  cut: all(".clip .long").length,
  sideways: all("html, .wide").some((e) => e.scrollWidth > e.clientWidth),
};
"""

SEARCH = """
getSelection().empty();
// A match in a closed disclosure selects nothing.
while (find(arguments[0]) && !getSelection().toString());
return getSelection().toString();
"""


async def fill(app, release):
    """Make dead, retrying and finished jobs, schedules, and a workflow whose ref is returned."""

    async def work(outcome: str, lines: list[dict]) -> None:
        if outcome == "dead":
            raise Fail(ERROR)
        if outcome == "retry":
            raise ConnectionError(ERROR)
        if outcome == "running":
            await release.wait()

    tasks = [app.task(work, name=name, queue="checkout-events", backoff=3600) for name in NAMES]
    calls = [task.bind(outcome, LINES) for task in tasks for outcome in ("ok", "dead", "retry")]

    @app.workflow(name="saleor.graphql.checkout.mutations.workflows.complete_checkout_and_pay")
    async def checkout() -> None:
        await current_job().step("reserve_stock", lambda: LINES)
        await current_job().gather("recalculate", calls[2::3])

    await app.enqueue_many(calls)
    await calls[0].schedule("nightly-prices-of-default-channel", cron="@yearly")
    ref = await checkout.enqueue()
    await drain(app, collect_errors=True)
    await tasks[0].enqueue("running", LINES)
    return ref


def test_long_task_names_stay_whole_in_short_rows(served, visit):
    """The status page shows tasks with long names in its tables. In a laptop-sized window, each row
    takes at most two lines. Even in a phone-sized window, no name is cut off or broken within a
    word.
    """
    app, stop, release = App(served.store, keep_finished=600), StopToken(), asyncio.Event()
    ref = served.do(fill(app, release))
    running = asyncio.run_coroutine_threadsafe(app.run(stop=stop, signals=False), served.loop)
    try:
        browser = visit("workers")
        wait(browser, lambda b: NAMES[0] in text(b, "main"))
        queue = "queue?queue=checkout-events"
        pages = ("workers", "", "jobs", "tasks", "retries", "errors", f"job?ref={ref.id}")
        for page in (*pages, queue, f"{queue}&state=dead"):
            browser.get(served.url + page)
            for width, most_lines in ((1366, 2), (390, 12)):
                metrics = {"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": False}
                browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
                found = browser.execute_script(MEASURE)
                assert found.pop("names"), page
                assert found.pop("lines") <= most_lines, (page, width)
                assert found == {"broken": [], "cut": 0, "sideways": False}, (page, width)
                # The browser's search finds a whole name, and copying it adds nothing.
                assert browser.execute_script(SEARCH, NAMES[0]) == NAMES[0], (page, width)
    finally:
        served.loop.call_soon_threadsafe(release.set)
        served.loop.call_soon_threadsafe(stop.stop)
        running.result(20)
