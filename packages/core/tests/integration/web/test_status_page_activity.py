"""The status page shows the progress of jobs and charts of activity, if the schema has them."""

import asyncio
import re

import httpx
import pytest
from old_schemas import old_postgres
from status_page_rig import (
    Page,
    fail,
    page_with_actions,  # noqa: F401 - the fixture `page`
    store_on_each_engine,  # noqa: F401 - the fixture `store`
)

from alkstore_core import StopToken
from alkstore_core._state.statistics import history
from alkstore_core._store.records import Records
from alkstore_core.web import status_app
from alkstore_core.worker import App, current_job
from alkstore_postgres import PostgresOpts, PostgresStore


async def test_status_page_follows_a_job_from_failure_to_result(store, page, caplog):
    """A job fails once in a real worker, and then reports progress and succeeds. The status page
    shows its traceback, progress and result, and the charts count one failure and one success.
    """
    # pytest-xdist cannot transmit a captured log that has a lone surrogate.
    caplog.set_level("CRITICAL")
    app, stop, finish = App(store), StopToken(), asyncio.Event()

    @app.task(name="invoice", keep_result=600, every=10**8)
    async def invoice(customer: str = "") -> str:
        if current_job().job.attempts == 1:
            message = "<b>no PDF \udc80"
            raise ValueError(message)
        await current_job().progress(0.5, "<b>half")
        await finish.wait()
        return customer.upper()

    ref = await invoice.enqueue("<b>acme")
    url = f"/job?ref={ref.id}"
    running = asyncio.create_task(app.run(stop=stop))
    try:
        await page.until("/retries", "no PDF")
        await page.post("/run-now?queue=invoice&id=1")
        text = await page.until(url, "50% <b>half")
        assert '"customer": "<b>acme"' in text
        assert "raise ValueError(message)" in text
        await page.until("/workers", "busy")
        await page.until("/", "Run now")
        assert page.urls("^run-periodic") == ["run-periodic?task=invoice"]
    finally:
        finish.set()
        stop.stop()
        await running
    assert 'Result "<B>ACME"' in await page.get(url)
    assert "succeeded" in await page.get(f"/search?q={ref.id}")
    for charted in ("/", "/?period=day", "/queue?queue=invoice"):
        text = await page.get(charted)
        assert "Throughput 1 succeeded" in text
        assert "Failed attempts 1 failed" in text
    assert "Throughput 0 succeeded" in await page.get("/queue?queue=other")


async def test_charts_show_current_backlog_without_a_worker(store, page):
    """No worker has saved statistics for ten minutes, and jobs have been enqueued since. The status
    page's charts still show the current number of ready jobs. They label the mean waiting time as
    ten minutes old.
    """
    now = await store.now()
    last = history.Totals(started=1, wait_sum=3, depth=0)
    sample = history.contribution(now - now % 60 - 600, "w", {"q": last})
    await Records(store).reader().put_records([sample])
    await store.queue("q").enqueue_many(range(5))
    await store.queue("other").enqueue(1)
    for url, ready in (("/", 6), ("/?period=day", 6), ("/queue?queue=q", 5)):
        assert f"Queue depth {ready} ready now peak {ready} " in await page.get(url)
    assert re.search("Mean wait 3 s, 1[01] min ago", await page.get("/"))
    assert "Mean wait no data" in await page.get("/queue?queue=other")


@pytest.mark.slow
async def test_status_page_works_on_the_schema_of_release_0_1(postgres_url):
    """A Postgres database still has the schema of release 0.1. The status page shows its dead jobs,
    omits the activity charts, and says how to upgrade the schema.
    """
    url = await old_postgres(postgres_url)
    async with PostgresStore(url, opts=PostgresOpts(migrate=False)) as old:
        await fail(old.queue("q"), ["boom"])
        transport = httpx.ASGITransport(status_app(old, token=None, insecure_without_token=True))
        async with httpx.AsyncClient(transport=transport, base_url="http://page.test") as client:
            page = Page(client)
            for path in (
                "/errors",
                "/search?q=1",
                "/job?queue=q&id=1",
                "/queue?queue=q&state=dead",
            ):
                assert "boom" in await page.get(path)
            assert "Activity" not in await page.get("/")
            assert "No retries" in await page.get("/retries")
            assert "migrate=True" in await page.get("/workers")
