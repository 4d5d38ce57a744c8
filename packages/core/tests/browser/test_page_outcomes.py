"""In a real browser, the page acts on what was chosen and reports what has happened."""

from __future__ import annotations

import asyncio
import contextlib
import re
from datetime import UTC, datetime, timedelta
from functools import partial
from zoneinfo import ZoneInfo

import pytest
from browsing import bury, press, text, wait
from click.testing import CliRunner

from alkstore_core import App, StopToken, current_job
from alkstore_core._app.activity import Activity
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet
from alkstore_core.worker import Consumer, run

TICKED = "return [...document.querySelectorAll('.pick :checked')].map(box => box.ariaLabel)"


@pytest.fixture(params=[True, False], ids=["scripts", "no scripts"])
def restored(request, visit):
    """Turn scripts on or off, and return whether the page then restores the ticks itself."""
    browser = visit("workers")
    browser.execute_cdp_cmd("Emulation.setScriptExecutionDisabled", {"value": not request.param})
    return request.param


def tick(browser, *ids):
    """Tick the rows of these jobs."""
    for job_id in ids:
        browser.find_element("css selector", f"[aria-label='Select job {job_id}']").click()


def go_back(browser):
    """Go back to a list, and return the ids of its ticked jobs."""
    browser.back()
    wait(browser, lambda b: b.find_elements("css selector", ".pick input"))
    # The page was loaded again, and did not come from the back/forward cache.
    loaded = browser.execute_script("return performance.getEntriesByType('navigation')[0].type")
    assert loaded == "back_forward"
    return sorted(int(label.split()[-1]) for label in browser.execute_script(TICKED))


@contextlib.contextmanager
def working(served, serve):
    """Run a worker on the server's event loop."""
    stop = StopToken()
    worker = asyncio.run_coroutine_threadsafe(serve(stop=stop, signals=False), served.loop)
    try:
        yield
    finally:
        served.loop.call_soon_threadsafe(stop.stop)
        worker.result(20)


def test_back_ticks_no_other_jobs_in_a_search(served, visit, restored):
    """After Back to a list that has grown, the same jobs are ticked, or none."""
    mail = served.store.queue("mail")
    served.do(mail.enqueue_many(range(4)))
    tick(browser := visit("jobs"), 3, 4)
    press(browser, "[value=cancel]")
    served.do(mail.enqueue_many(range(3)))
    assert go_back(browser) == ([3, 4] if restored else [])
    if restored:
        press(browser, "[value=cancel]")
        press(browser, "#confirm button")
        assert [job.id for job in served.do(mail.jobs())] == [1, 2, 5, 6, 7]
        assert text(browser, "#done") == "2 jobs were cancelled."
        browser.refresh()
        assert not browser.find_elements("id", "done")


def test_back_ticks_no_other_dead_jobs(served, visit, restored):
    """After a redrive and Back, the jobs that have moved up are not ticked, and the form that
    deletes by age is no longer confirmed.
    """
    served.do(bury(served.store, count=5))
    tick(browser := visit("queue?queue=mail&state=dead"), 1, 2)
    browser.find_element("css selector", ".purge summary").click()
    browser.find_element("name", "sure").click()
    if restored:
        served.do(bury(served.store, count=1))
        wait(browser, lambda b: b.find_element("id", "jobs-changed").is_displayed())
    press(browser, "[name=selected]")
    assert go_back(browser) == []
    assert not browser.find_element("name", "sure").is_selected()


def test_a_stopped_consumer_is_listed_and_cannot_be_removed(served, visit, tmp_path, monkeypatch):
    """The page and the command list a worker that has only consumers. While it lives, neither
    removes one that has stopped at an event.
    """
    monkeypatch.setattr("alkstore_core._worker.reporting.reporter.REPORT_S", 0.05)
    store, orders = served.store, served.store.stream("orders")
    offsets = served.do(orders.publish_many(range(4)))
    cli = partial(CliRunner().invoke, root, env={"ALKSTORE_URL": f"sqlite:///{tmp_path}/app.db"})

    async def bill(number: int) -> None:
        assert number < 2

    async def audit(number: int) -> None: ...

    async def serve(**options):
        billing = Consumer(store, orders, "billing", bill, max_attempts=1)
        consumers = [billing, Consumer(store, orders, "audit", audit)]
        Activity(consumers, None).outlast_poisoned_events()  # As `alkstore worker` does.
        await run(*consumers, **options)

    with working(served, serve):
        browser = visit("workers")
        wait(browser, lambda b: text(b, "#workers").count("consumer of orders") == 2)
        wait(browser, lambda _: served.do(orders.get_offset("billing")) == offsets[1])
        press(browser, "#workers [href$=billing]")
        wait(browser, lambda b: text(b, "#fields dd").startswith("stopped"))
        wait(browser, lambda _: "billing" not in str(served.do(store.locks())))
        press(browser, "[data-key=remove]")
        assert "is still declared in" in text(browser, ".failure")
        assert re.search("orders +billing", cli("workers").output)
        assert "is still declared in" in cli("stream remove orders billing --yes").output
    assert served.do(orders.get_offset("billing")) == offsets[1]
    assert served.do(Fleet(store).remove_consumer("orders", "billing"))


def test_every_time_without_an_offset_is_local(served, visit):
    """With Local time on, each way to write a time is local, in the filters, in the links of All
    that match, and in a trim.
    """
    served.do(served.store.queue("mail").enqueue(1))
    served.do(served.store.stream("orders").publish(1))
    zone, browser = ZoneInfo("Pacific/Kiritimati"), visit("workers")
    browser.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": zone.key})
    browser.find_element("id", "zone").click()
    try:
        for typed, expected in (
            ("today", "{0} 00:00:00"),
            ("20200107", "2020-01-07 00:00:00"),
            ("2020-01-07 09:00Z", "2020-01-07 23:00:00"),
            ("yesterday 09:00", "{1} 09:00:00"),
        ):
            visit("jobs").find_element("tag name", "summary").click()
            browser.find_element("name", "since").send_keys(typed)
            before = datetime.now(UTC)
            press(browser, ".filters button")
            days = [at.astimezone(zone).date() for at in (before, datetime.now(UTC))]
            chips = [f"{expected.format(day, day - timedelta(1))} +14:00" for day in days]
            assert text(browser, ".chip time") in chips
        link = browser.find_element("css selector", "#bulk a").get_attribute("href")
        assert link.endswith("09%3A00%3A00%2B14%3A00")
        visit("stream?stream=orders").find_element("css selector", "#trim summary").click()
        browser.find_element("name", "age").send_keys("29990107")
        press(browser, "#trim button")
        assert "2999-01-07 00:00:00+14:00 is in the future" in text(browser, "#confirm")
    finally:
        browser.execute_script("localStorage.clear()")
        browser.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": ""})


def test_a_unique_key_finds_its_jobs_and_prevents_a_rerun(served, visit):
    """A search for a unique key lists the kept job that had it and the one that holds it. A rerun
    of the first says that nothing was enqueued, and names the holder.
    """
    app = App(served.store, keep_finished=3600)
    ship = app.task(name="ship")(lambda: None).using(unique_key="order-17")
    first = served.do(ship.enqueue())
    served.do(app.run(burst=True, signals=False))
    visit("workers")
    browser = visit("search?q=order-17")
    assert "succeeded" in text(browser, "#with-key")
    holder = served.do(ship.enqueue())
    assert len(visit("search?q=order-17").find_elements("css selector", "#with-key tr")) == 2
    visit(f"job?ref={first.id}").find_element("css selector", "[data-key=rerun] summary").click()
    press(browser, "[data-key=rerun] button")
    assert text(browser, "#done") == f"Not rerun: job {holder.id} holds the same unique key."


def test_an_open_page_says_that_its_workflow_has_ended(served, visit):
    """With default settings, the page of a waiting workflow drops its state and its buttons when
    the workflow ends, and names `keep_finished`.
    """
    app = App(served.store)

    @app.workflow(name="approval")
    async def approval() -> None:
        await current_job().wait_for("approved")

    ref = served.do(approval.enqueue())
    with working(served, app.run):
        browser = visit(f"job?ref={ref.id}")
        wait(browser, lambda b: "waiting for signal" in text(b, "#reason"))
        served.do(ref.signal("approved"))
        wait(browser, lambda b: "This job has ended" in text(b, "main"))
    assert "keep_finished" in (shown := text(browser, "main"))
    assert not {"pending", "waiting", "Cancel"} & {*shown.split()}


def test_a_group_says_that_it_has_several_errors(served, visit):
    """Errors that differ only after character 160, or on their second line, are marked, with a
    link to a job of each. A group of equal long errors is not.
    """
    start = "the payment provider has refused the request " * 4
    for queue, errors in {
        "long": [f"{start}card stolen", f"{start}try again", f"{start}try again"],
        "lines": ["refused\ncard stolen", "refused\ntry again"],
        "equal": [start, start],
    }.items():
        for error in errors:
            served.do(bury(served.store, queue, 1, error))
    browser = visit("errors")
    marks = [each.text for each in browser.find_elements("class name", "endings")]
    assert [mark.partition(" start")[0] for mark in marks] == ["2 different errors"] * 2
    press(browser, ".endings a")
    assert "card stolen" in text(browser, "#error")
