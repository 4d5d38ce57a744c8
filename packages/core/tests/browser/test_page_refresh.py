"""The status page refreshes itself in the browser."""

from __future__ import annotations

from browsing import fill, text, wait, wait_in_page
from selenium.webdriver.common.by import By

from alkstore_core import StopToken
from alkstore_core.worker import App


def requests_while_waiting(browser):
    """Count the requests that the page starts. The server would also count late arrivals."""
    browser.execute_script(
        "window.asked = 0; const real = fetch; window.fetch = (...a) => (asked++, real(...a))"
    )
    wait_in_page(browser)
    return browser.execute_script("return window.asked")


def test_a_refresh_keeps_scroll_position_and_focus(served, visit):
    """The status page's overview is open, scrolled down and with a link focused. When more jobs are
    enqueued, the page shows the new counts without a reload. The scroll position and the focus stay
    where they were.
    """
    served.do(fill(served.store))
    browser = visit()
    browser.set_window_size(1280, 400)
    browser.execute_script("window.mine = 1; scrollTo(0, 150)")
    link = browser.find_element(By.CSS_SELECTOR, "#queues tr[data-key='queue:mail'] a")
    browser.execute_script("arguments[0].focus({preventScroll: true})", link)
    served.do(served.store.queue("mail").enqueue_many(range(1000)))
    served.do(served.store.queue("another").enqueue(1))
    ready = "#queues tr[data-key='queue:mail'] td"
    wait(browser, lambda b: text(b, ready) == "1,059")
    wait(browser, lambda b: b.find_elements(By.CSS_SELECTOR, "tr[data-key='queue:another']"))
    assert [1, 150] == browser.execute_script("return [window.mine, scrollY]")
    assert link == browser.switch_to.active_element


def test_refreshing_can_be_stopped(served, visit):
    """A user turns off the status page's automatic refresh. The page then requests no updates, even
    after a reload. Once the user turns refreshing back on, the page shows a queue that was created
    in the meantime.
    """
    browser = visit()
    browser.find_element(By.ID, "live-toggle").click()
    assert ("Not refreshing", "Start refreshing") == (
        text(browser, "#live-state"),
        text(browser, "#live-toggle"),
    )
    browser.refresh()
    assert "Not refreshing" == text(browser, "#live-state")
    wait_in_page(browser)  # Let a request in flight finish.
    served.do(served.store.queue("q").enqueue(1))
    assert 0 == requests_while_waiting(browser)
    assert [] == browser.find_elements(By.CSS_SELECTOR, "tr[data-key]")
    browser.find_element(By.ID, "live-toggle").click()
    wait(browser, lambda b: b.find_elements(By.CSS_SELECTOR, "tr[data-key='queue:q']"))


def test_a_hidden_tab_does_not_refresh(served, visit):
    """While the browser tab with a queue's page is hidden, the page requests no updates. When the
    tab becomes visible again, the page shows a job that was enqueued in the meantime.
    """
    served.do(served.store.queue("q").enqueue(0))
    browser = visit("queue?queue=q")
    hide = """Object.defineProperty(document, "hidden", {value: HIDDEN, configurable: true});
    document.dispatchEvent(new Event("visibilitychange"))"""
    hidden = {"source": hide.replace("HIDDEN", "true")}
    script = browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", hidden)
    for begin in (lambda: browser.execute_script(hidden["source"]), browser.refresh):
        begin()
        wait_in_page(browser)  # Let a request in flight finish.
        # Together, these waits outlast the interval of a hidden overview.
        assert [requests_while_waiting(browser) for _ in range(2)] == [0, 0]
    browser.execute_cdp_cmd("Page.removeScriptToEvaluateOnNewDocument", script)
    served.do(served.store.queue("q").enqueue("a new job"))
    browser.execute_script(hide.replace("HIDDEN", "false"))
    wait(browser, lambda b: "a new job" in text(b, "main"))


def test_an_open_page_outlasts_a_database_outage(served, visit):
    """The database becomes unavailable while the status page is open. The page keeps its contents
    and says "No response; retrying". When the database is back, the page says "Live" again without
    a reload.
    """
    served.do(served.store.queue("q").enqueue(1))
    browser = visit()
    wait(browser, lambda b: text(b, "#live-state") == "Live")
    closed, served.store._runtime._loop = served.store._runtime._loop, None
    wait(browser, lambda b: text(b, "#live-state") == "No response; retrying")
    assert "q" == text(browser, "#queues a")
    served.store._runtime._loop = closed
    wait(browser, lambda b: text(b, "#live-state") == "Live")


def test_an_open_page_notices_that_its_login_has_ended(served, visit):
    """The browser's session cookie is deleted while the status page is open. The page then says
    "Logged out", and hides its button for automatic refreshing.
    """
    browser = visit()
    browser.delete_all_cookies()
    wait(browser, lambda b: text(b, "#live-state") == "Logged out; reload the page")
    assert not browser.find_element(By.ID, "live-toggle").is_displayed()


def test_an_open_job_page_says_when_the_job_is_deleted(served, visit):
    """The page of a running job in a plain queue is open in a browser. When the job is
    acknowledged, and so deleted, the page changes to "No longer exists".
    """

    async def work(store):
        await store.queue("q").enqueue(1)
        return await store.queue("q").claim_one("w")

    handle = served.do(work(served.store))
    browser = visit("job?queue=q&id=1")
    wait(browser, lambda b: text(b, "#fields dd") == "running")
    served.do(handle.ack())
    wait(browser, lambda b: text(b, "#live-state") == "No longer exists")


def test_an_open_job_page_shows_the_result_when_the_job_succeeds(served, visit):
    """The status page is open on a pending job. When a worker has run the job, the page shows the
    job's result without a reload.
    """
    app, stop = App(served.store), StopToken()

    @app.task(name="double", keep_result=600)
    async def double(n: int) -> int:
        stop.stop()
        return 2 * n

    served.do(double.enqueue(21))
    browser = visit("job?queue=double&id=1")
    served.do(app.run(stop=stop))
    wait(browser, lambda b: text(b, "#outcome") == "Result\n42")


def test_the_locks_section_is_shown_only_while_a_lock_is_held(served, visit):
    """The status page's overview is open in a browser. It gains a "Locks" section when an alkstore
    lock is taken, and loses the section when the lock is released.
    """
    browser = visit()
    assert "Locks" not in text(browser, "main")
    lock = served.do(served.store.try_lock("import", "host-1", 600))
    wait(browser, lambda b: "host-1" in text(b, "main"))
    served.do(lock.release())
    wait(browser, lambda b: "Locks" not in text(b, "main"))
