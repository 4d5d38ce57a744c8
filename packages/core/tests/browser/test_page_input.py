"""Double clicks and typed times in a real browser."""

from __future__ import annotations

from browsing import bury, press, skip_click_delay, text

RECORD_SUBMITS = """
window.submits = 0;
addEventListener("submit", (event) => {
  submits += !event.defaultPrevented;
  event.preventDefault();
});
"""


def test_a_double_click_sends_a_form_once(served, visit):
    """A button ignores a click on a new page, the second of a double click, and a repeated submit.
    It works again when the user comes back to the page.
    """
    served.do(bury(served.store))
    browser = visit("queue?queue=mail&state=dead")
    browser.execute_script(RECORD_SUBMITS)
    button = browser.find_element("name", "one")

    def submits_after_click(count):
        at = {"x": button.rect["x"] + 9, "y": button.rect["y"] + 9, "clickCount": count}
        for kind in ("mousePressed", "mouseReleased"):
            event = {"type": kind, "button": "left", **at}
            browser.execute_cdp_cmd("Input.dispatchMouseEvent", event)
        return browser.execute_script("return submits")

    # Stop the page's time in its first half second.
    browser.execute_script(
        "window.setTimeout = () => {}; arguments[0].style.animationDuration = '999s'", button
    )
    assert submits_after_click(1) == 0
    skip_click_delay(browser)
    assert [submits_after_click(count) for count in (2, 1, 1)] == [0, 1, 1]
    browser.execute_script("dispatchEvent(new Event('pageshow'))")
    assert submits_after_click(1) == 2


def test_a_typed_time_follows_the_chosen_zone(visit):
    """With Local time on, a time without a zone gets the offset of its own day."""
    browser = visit("workers")
    browser.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": "Europe/Berlin"})
    browser.find_element("id", "zone").click()
    try:
        for typed, chip in (
            ("2026-01-31", "2026-01-31 00:00:00 +01:00"),
            ("2026-07-01T21:24", "2026-07-01 21:24:00 +02:00"),
            ("4 March 2026 9pm", "2026-03-04 21:00:00 +01:00"),
            ("2026-01-31 12:00 UTC", "2026-01-31 13:00:00 +01:00"),
            ("1d", "since 1d"),
        ):
            visit("jobs").find_element("tag name", "summary").click()
            browser.find_element("name", "since").send_keys(typed)
            press(browser, ".filters button")
            assert text(browser, ".chip").endswith(chip)
    finally:
        browser.execute_script("localStorage.clear()")
        browser.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": ""})
