"""An operator finds, ticks and deletes jobs in a real browser."""

from __future__ import annotations

from browsing import bury, press, text
from busy_store import WORST, seed
from chromium import TOKEN
from screens import LAPTOP, PHONE, emulate, is_on_first_screen, violations

from alkstore_core.web import status_app
from alkstore_core.worker import App


def test_ticked_jobs_are_deleted_on_a_phone(served, visit):
    """On a phone, an operator searches for a task and deletes all but one of its dead jobs. Each
    list has its first result on the first screen.
    """
    served.do(seed(served.store))
    browser = visit("workers")
    emulate(browser, PHONE, "dark")
    for address in ("errors", "jobs", f"search?q={WORST}"):
        assert is_on_first_screen(visit(address), "tbody tr"), address
    assert len(browser.find_elements("name", "q")) == 1
    assert not browser.find_element("name", "since").is_displayed()
    press(browser, "#counts [href*=dead]")
    assert not browser.find_element("name", "action").is_enabled()
    browser.find_element("class name", "select-all").click()
    browser.find_element("name", "pick").send_keys(" ")
    assert text(browser, ".select-all") == "39 selected"
    press(browser, "[value=delete_dead]")
    assert text(browser, "#confirm button") == "Delete 39 jobs"
    assert is_on_first_screen(browser, "tbody tr")
    press(browser, "#confirm button")
    assert text(browser, "#done") == "39 jobs were deleted."
    assert text(browser, "#jobs th .number") == "40"
    browser.find_element("name", "pick").click()
    browser.find_element("tag name", "summary").click()
    assert violations(browser) == []
    emulate(browser, LAPTOP)
    press(browser, "[value=redrive]")
    assert violations(browser) == []


def test_dead_jobs_of_a_shard_are_deleted_without_javascript(served, visit, tmp_path):
    """Without JavaScript, an operator deletes a shard's dead jobs from each of three lists."""
    served.do(bury(served.store, count=4))
    app = App("mem:", shards={"eu": f"sqlite:///{tmp_path}/app.db"})
    served.app = status_app(app, token=TOKEN, actions=True)
    try:
        browser = visit("workers")
        browser.execute_cdp_cmd("Emulation.setScriptExecutionDisabled", {"value": True})
        press(visit("shards/eu/jobs"), "[value=delete_dead]")
        assert text(browser, "h1") == "No jobs are selected"
        for address, button, left in (
            ("jobs", "[value=delete_dead]", [1, 2, 3]),
            ("queue?queue=mail&state=dead", "[formaction]", [2, 3]),
            ("errors", "#groups .act a + a", []),
        ):
            for box in visit(f"shards/eu/{address}").find_elements("css selector", ".pick input")[
                :1
            ]:
                box.click()
            press(browser, button)
            press(browser, "#confirm button")
            assert browser.current_url.startswith(f"{served.url}shards/eu/{address}")
            assert [job.id for job in served.do(served.store.queue("mail").dead_jobs())] == left
    finally:
        app.close_sync()
