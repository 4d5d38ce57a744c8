"""The layout and accessibility of the status page."""

from __future__ import annotations

import asyncio

from browsing import PAGES, bury, fill, press, text, wait
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from alkstore_core import StopToken
from alkstore_core.worker import App

CONTRAST = """
const over = (top, under) => under.map((v, i) => top[i] * top[3] + v * (1 - top[3]));
const rgba = (css) => [...css.match(/[\\d.]+/g).map(Number), 1].slice(0, 4);
const linear = (v) => (v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4);
const light = (c) => 0.2126 * linear(c[0] / 255) + 0.7152 * linear(c[1] / 255)
  + 0.0722 * linear(c[2] / 255);
const behind = (e) => e === null ? [255, 255, 255]
  : over(rgba(getComputedStyle(e).backgroundColor), behind(e.parentElement));
const shown = (e) => e.getClientRects().length
  && [...e.childNodes].some((n) => n.nodeType === Node.TEXT_NODE && n.data.trim());
const ratio = (e) => {
  const under = light(behind(e));
  const text = light(over(rgba(getComputedStyle(e).color), behind(e)));
  return (Math.max(text, under) + 0.05) / (Math.min(text, under) + 0.05);
};
return [...document.querySelectorAll("body *")].filter(shown)
  .map((e) => [ratio(e), e.outerHTML.slice(0, 120)]).sort((x, y) => x[0] - y[0])[0];
"""

USABLE = """
window.left = new Set([...document.querySelectorAll(
  "a[href], button, input:not([type=hidden]), summary, select, [tabindex='0']")]
  .filter((e) => e.checkVisibility() && !e.disabled));
return window.left.size"""

STANDING = """
const e = document.activeElement;
window.left.delete(e);
return getComputedStyle(e).outlineStyle"""


def tab(browser):
    """Press the Tab key."""
    for kind in ("keyDown", "keyUp"):
        key = {"type": kind, "key": "Tab", "code": "Tab", "windowsVirtualKeyCode": 9}
        browser.execute_cdp_cmd("Input.dispatchKeyEvent", key)


def test_the_tab_key_reaches_every_control(served, visit):
    """The status page lists a queue's dead jobs. Pressing Tab repeatedly reaches every link, field
    and button, and the focused one is always visibly marked.
    """
    served.do(bury(served.store))
    browser = visit("queue?queue=mail&state=dead")
    browser.find_element(By.TAG_NAME, "body").send_keys(Keys.TAB)
    usable = browser.execute_script(USABLE)
    assert "none" != browser.execute_script(STANDING)
    # Stop at the last control. One more Tab would move the focus to the browser's own window, and
    # the next page would not get it back.
    for _ in range(usable - 1):
        tab(browser)
        assert "none" != browser.execute_script(STANDING)
    assert 0 == browser.execute_script("return window.left.size")


def test_the_skip_link_moves_the_focus_to_the_content(visit):
    """On the status page, the first press of Tab focuses a "Skip to content" link. Pressing Enter
    then moves the focus to the page's main content.
    """
    browser = visit()
    browser.find_element(By.TAG_NAME, "body").send_keys(Keys.TAB)
    wait(browser, lambda b: b.switch_to.active_element.text == "Skip to content")
    browser.switch_to.active_element.send_keys(Keys.ENTER)
    wait(browser, lambda b: b.switch_to.active_element.get_attribute("id") == "main")


def test_no_view_is_wider_than_the_window(served, visit):
    """In browser windows from 320 to 1280 pixels wide, no view of the status page needs horizontal
    scrolling.
    """
    served.do(fill(served.store))
    browser = visit()
    beyond = "const e = document.documentElement; return e.scrollWidth - e.clientWidth"
    for page in PAGES:
        browser.get(served.url + page)
        for width in (320, 390, 660, 1280):
            metrics = {"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": width < 660}
            browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
            assert (page, width, 0) == (page, width, browser.execute_script(beyond))


def test_a_duration_fits_its_tile_at_every_width(served, visit):
    """The status page shows a queue's figures in small boxes called tiles. In windows from 320 to
    1280 pixels wide, the duration "23 h 59 min" fits on one line inside its tile.
    """
    served.do(fill(served.store))
    browser = visit("queue?queue=mail")
    for width in (320, 390, 660, 700, 800, 1000, 1100, 1280):
        metrics = {"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": width < 660}
        browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
        found = browser.execute_script("""
            const time = [...document.querySelectorAll(".tile dd")].at(-1);
            const page = document.documentElement;
            time.textContent = "23 h 59 min";
            return [
              Math.round(time.clientHeight / parseFloat(getComputedStyle(time).lineHeight)),
              Math.max(time.scrollWidth - time.clientWidth, 0),
              page.scrollWidth - page.clientWidth,
            ]""")
        assert (width, [1, 0, 0]) == (width, found)


def test_text_has_enough_contrast(served, visit):
    """In both light and dark mode, all text on the status page has a contrast of at least 4.5 to 1
    with its background, as WCAG level AA requires.
    """
    served.do(fill(served.store))
    browser = visit()
    background = "return getComputedStyle(document.body).backgroundColor"
    for page in PAGES:
        browser.get(served.url + page)
        for scheme, sheet in (("light", "rgb(247, 248, 248)"), ("dark", "rgb(18, 23, 26)")):
            feature = {"name": "prefers-color-scheme", "value": scheme}
            browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [feature]})
            assert sheet == browser.execute_script(background)
            ratio, element = browser.execute_script(CONTRAST)
            assert ratio >= 4.5, (page, scheme, element)


def test_every_view_has_accessible_html(served, visit):
    """Every view of the status page has the HTML structure that screen readers need. For example,
    each field has a label, each table row has a header cell, and there is exactly one `h1`.
    """
    served.do(fill(served.store))
    browser = visit()
    for page in PAGES:
        browser.get(served.url + page)
        found = browser.execute_script("""
            const all = (q) => [...document.querySelectorAll(q)];
            const ids = all("[id]").map((e) => e.id);
            console.log(1); return [
              all("th:not([scope])").length,
              all("tbody tr[data-key]").filter((r) => !r.querySelector("th")).length,
              all("input:not([type=hidden]), select")
                .filter((e) => !e.labels.length && !e.ariaLabel).length,
              all("button").filter((e) => !e.textContent.trim()).length,
              ids.length - new Set(ids).size,
              all("h1").length, all("main").length, document.documentElement.lang,
            ]""")
        assert (page, [0, 0, 0, 0, 0, 1, 1, "en"]) == (page, found)
        assert browser.title.endswith(" · alkstore")


def test_the_overview_shows_dead_jobs_first_and_sums_up_idle_tasks(served, visit):
    """An application has some dead jobs, and 30 tasks without any jobs. In a phone-sized window,
    the status page's overview shows a link to the dead jobs without scrolling. The 30 tasks take up
    only one line, "30 idle tasks".
    """
    app, stop = App(served.store), StopToken()
    for n in range(30):
        app.task(lambda: None, name=f"shop.task_{n}")
    served.do(bury(served.store))
    running = asyncio.run_coroutine_threadsafe(app.run(stop=stop, signals=False), served.loop)
    try:
        browser = visit()
        metrics = {"width": 390, "height": 800, "deviceScaleFactor": 1, "mobile": True}
        browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
        wait(browser, lambda b: text(b, "#idle") == "30 idle tasks")
        assert browser.execute_script("return document.documentElement.scrollHeight") < 1600
        assert browser.find_element(By.CSS_SELECTOR, "#attention td").location["y"] < 400
        press(browser, "#attention a")
        assert browser.current_url.endswith("queue?state=dead&queue=mail")
    finally:
        served.loop.call_soon_threadsafe(stop.stop)
        running.result(20)
