"""Helpers that drive the status page in a browser, and sample data for its pages."""

from __future__ import annotations

from chromium import REFRESH_S
from selenium.common import StaleElementReferenceException
from selenium.webdriver.common.by import By
from selenium.webdriver.support.ui import WebDriverWait

from alkstore_core import EnqueueOpts
from alkstore_core._state.task_names import declare_tasks
from alkstore_core._store.records import Records

NASTY = "</script><img src=x onerror='window.hacked=1'><script>window.hacked=1</script>"

PAGES = (
    "",
    "queue?queue=mail",
    "queue?queue=mail&state=dead",
    "job?queue=mail&id=1",
    "stream?stream=orders",
    "consumer?stream=orders&consumer=billing",
    "event?stream=orders&offset=1",
    "tasks",
    "workers",
    "retries",
    "errors",
    "search?q=m",
    "jobs?queue=mail&action=cancel",
    "job?queue=mail&id=999",
)


def wait(browser, ready):
    """Poll `ready(browser)` for up to 20 seconds, until it is true."""
    replaced = [StaleElementReferenceException]
    return WebDriverWait(browser, 20, 0.02, ignored_exceptions=replaced).until(ready)


def wait_in_page(browser):
    """Wait in the browser for five refresh intervals."""
    browser.execute_async_script("setTimeout(arguments[1], arguments[0])", 5000 * REFRESH_S)


def text(browser, selector):
    """Return the visible text of an element."""
    return browser.find_element(By.CSS_SELECTOR, selector).text


def skip_click_delay(browser):
    """End the half second in which the buttons of a new page ignore clicks."""
    browser.execute_script("for (const each of document.getAnimations()) each.finish()")


def press(browser, selector):
    """Press a button or a link, and wait for the page it leads to."""
    page = browser.find_element(By.TAG_NAME, "html")
    skip_click_delay(browser)
    browser.find_element(By.CSS_SELECTOR, selector).click()
    wait(browser, lambda _: gone(page))


def gone(element):
    """Return whether an element's page has been replaced."""
    try:
        element.is_enabled()
    except Exception:  # noqa: BLE001 - each driver has its own words for it.
        return True
    return False


async def bury(store, name="mail", count=3, error="boom"):
    """Put dead jobs into a queue."""
    queue = store.queue(name)
    await queue.enqueue_many([{"n": n} for n in range(count)])
    for handle in await queue.claim_batch("worker", count):
        await handle.fail(error)


async def fill(store):
    """Put something into every table of the page."""
    await bury(store)
    await store.queue("mail").enqueue_many(range(60))
    await store.queue("mail").claim_one("worker-1")
    await store.queue("late").enqueue(1, EnqueueOpts(delay=999))
    await store.queue("a-name-without-any-space-" * 8).enqueue({"text": "x" * 500})
    await store.outbox("hooks").enqueue(1)
    await store.queue("late").enqueue(2)
    await (await store.queue("late").claim_one("worker-1")).retry("unreachable-host-" * 9, 999)
    await store.stream("orders").publish_many([{"text": "y" * 500}] * 5)
    await store.stream("orders").save_offset("billing", 2)
    await store.try_lock("import", "host-1", 600)
    await store.schedule("digest", "@every 15m", "mail", None)
    await declare_tasks(Records(store), {"late": None, "send": "urgent"}, ["urgent"])
    await store.queue("send@urgent").enqueue_many(range(2))
