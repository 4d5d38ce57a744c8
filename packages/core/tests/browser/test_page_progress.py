"""The progress of an action on many jobs."""

import asyncio

from browsing import bury, press, text

from alkstore_core.web._views import progress

# WebDriver cannot read a page that is waiting for the next one, so the page records what it shows.
# It keeps the first reading, which releases the action. Later readings depend on timing.
WATCH = """
const box = document.querySelector(".working");
new MutationObserver(() => {
  if (!box.innerText.includes(" of ")) return;
  const fits = document.documentElement.scrollWidth <= innerWidth;
  const share = box.firstChild.position;
  sessionStorage.shown ??= [box.innerText.trim(), share, box.checkVisibility(), fits];
  fetch("seen");
}).observe(box, { subtree: true, childList: true });
"""


def test_a_confirmation_shows_progress_until_the_action_ends(served, visit, monkeypatch):
    """While an action is under way, its page shows how many jobs are done, even on a phone."""
    served.do(bury(served.store, count=4))
    seen, report, page = asyncio.Event(), progress.Progress.report, served.app

    async def app(scope, receive, send):
        if scope["path"] == "/seen":
            seen.set()
        await page(scope, receive, send)

    async def stalled(*arguments):
        await report(*arguments)
        await asyncio.wait_for(seen.wait(), 20)

    monkeypatch.setattr(progress, "SAVE_S", 0)
    monkeypatch.setattr(progress.Progress, "report", stalled)
    served.app = app
    visit()
    browser = visit("jobs?queue=mail&action=redrive")
    phone = {"width": 360, "height": 700, "deviceScaleFactor": 1, "mobile": False}
    browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", phone)
    assert not text(browser, ".working")
    browser.execute_script(WATCH)
    press(browser, "#confirm button")
    assert browser.execute_script("return sessionStorage.shown") == "1 of 4 jobs,0.25,true,true"
    assert "4 jobs" in text(browser, "main")
