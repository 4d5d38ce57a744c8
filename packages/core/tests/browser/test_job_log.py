"""A job's log in a browser."""

import asyncio
import logging

from browsing import NASTY, text, wait
from screens import PHONE, emulate, violations

from alkstore_core import App

LAST_LINE_IS_IN_VIEW = """
const bottom = (selector) => document.querySelector(selector).getBoundingClientRect().bottom;
return bottom(".log p:last-child") <= bottom(".log");
"""


def test_the_page_follows_a_job_to_its_end(served, visit, monkeypatch):
    """On a phone, the page shows a running job's lines and where it stands. Without a reload, it
    then shows the last line, although nothing else is kept of the job.
    """
    monkeypatch.setattr("alkstore_core._worker.jobs.log_writer.LONG_S", 0)
    app, may_end, log = App(served.store), asyncio.Event(), logging.getLogger("shop")

    @app.task(keep_logs=True)
    async def charge() -> None:
        for _ in range(10):
            log.warning("%s %s", NASTY, "x" * 100)
        await may_end.wait()
        log.warning("charged")

    page = visit(f"job?ref={served.do(charge.enqueue()).id}")
    emulate(page, PHONE)
    worker = asyncio.run_coroutine_threadsafe(app.run(burst=True, signals=False), served.loop)
    try:
        wait(page, lambda b: NASTY in text(b, "#log"))
        assert " in charge" in text(page, "#position")
        assert page.execute_script("return document.documentElement.scrollWidth <= innerWidth")
        assert not violations(page)
    finally:
        served.loop.call_soon_threadsafe(may_end.set)
        worker.result(20)

    wait(page, lambda b: "charged" in text(b, "#log") and "has ended" in text(b, "#reason"))
    assert "running" not in text(page, "main").lower()
    assert page.execute_script(LAST_LINE_IS_IN_VIEW)
