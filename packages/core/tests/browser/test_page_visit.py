"""An operator's visit to a busy store: see what is wrong, see why, and act."""

from __future__ import annotations

import pytest
from browsing import bury, press, text, wait
from busy_store import WORST, seed
from screens import LAPTOP, PHONE, emulate, is_on_first_screen, violations

from alkstore_core import EnqueueOpts


@pytest.fixture
def busy(served, monkeypatch):
    """Seed the store, and stop the rapid refreshes, which would keep a processor busy."""
    monkeypatch.setattr("alkstore_core.web._rendering.REFRESH_S", 600)
    served.do(seed(served.store))


def check_screens(browser, first_result, laptop="light", phone="dark"):
    """Check the page with axe, and that its first result needs no scrolling."""
    for size, scheme in ((LAPTOP, laptop), (PHONE, phone)):
        emulate(browser, size, scheme)
        assert violations(browser) == [], size
        assert is_on_first_screen(browser, first_result), size


@pytest.mark.usefixtures("busy")
def test_the_largest_failure_is_explained_in_one_click_and_redriven_in_two(served, visit):
    """One of 100 tasks has 40 dead jobs, and twelve have a newer one. The overview's first row
    leads to its traceback and its redrive, through pages that are accessible on every screen.
    """
    browser = visit()
    check_screens(browser, "#attention tbody tr")
    press(browser, "#attention .excerpt a")
    assert "raise kind(message.format(order))" in text(browser, "main")
    assert "Max retries exceeded for 4711" in text(browser, "pre.error")
    check_screens(browser, "pre.error")

    press(visit(), "#attention .number a")
    check_screens(browser, "#groups tr", laptop="dark", phone="light")
    press(browser, "#groups .button")
    press(browser, "#confirm button")
    stats = served.do(served.store.queue(f"{WORST}@integrations").stats())
    assert (stats.dead, stats.ready) == (0, 40)


@pytest.mark.usefixtures("busy")
def test_a_phone_shows_the_first_result_without_scrolling(visit):
    """With long task names, the first row of each list is on a phone's first screen."""
    emulate(visit(), PHONE)
    for page in ("tasks", "jobs", "retries", "errors", f"queue?queue={WORST}&state=dead"):
        assert is_on_first_screen(visit(page), "tbody tr"), page


@pytest.fixture
def in_newfoundland(browser):
    """Put the browser in a zone that has daylight saving time and a half-hour offset."""
    browser.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": "America/St_Johns"})
    yield
    browser.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": ""})


@pytest.mark.usefixtures("in_newfoundland")
def test_local_time_outlasts_refreshes_and_other_pages(served, visit):
    """After a press of "Local time", each time has the offset of its own date, also after a refresh
    and on the next page. A time in a payload is left alone. A second press goes back to UTC.
    """
    mail, winter = served.store.queue("mail"), "2035-01-01 00:00:00 UTC"
    served.do(mail.enqueue(winter, EnqueueOpts(run_at=2_051_222_400)))
    titles = "return [...document.querySelectorAll('#jobs time')].map((time) => time.title)"
    browser = visit("queue?queue=mail")
    assert browser.execute_script(titles) == [winter]

    browser.find_element("id", "zone").click()
    served.do(mail.enqueue(1, EnqueueOpts(run_at=2_066_860_800)))
    local = ["2034-12-31 20:30:00 -03:30", "2035-06-30 21:30:00 -02:30"]
    wait(browser, lambda b: b.execute_script(titles) == local)
    assert winter in text(browser, "#jobs code")
    assert (
        len(visit(f"jobs?until={local[0]}").find_elements("css selector", "#jobs [data-key]")) == 2
    )
    assert local[1] in text(visit("job?queue=mail&id=2"), "main")

    browser.find_element("id", "zone").click()
    assert "2035-07-01 00:00:00 UTC" in text(browser, "main")


def test_a_problem_keeps_the_focus_when_it_moves_up(served, visit):
    """The second problem's link has the focus. It keeps it when that problem becomes the worst."""
    served.do(bury(served.store, "mail", 3))
    served.do(bury(served.store, "sms", 1))
    browser = visit()
    browser.execute_script("document.querySelector('#attention tr + tr a').focus()")
    served.do(bury(served.store, "sms", 5))
    wait(browser, lambda b: text(b, "#attention a") == "sms")
    assert browser.switch_to.active_element.text == "sms"
