"""Logging in to the status page, and its protection against stored markup."""

from __future__ import annotations

from browsing import NASTY, PAGES, bury, fill, gone, press, text, wait
from chromium import TOKEN
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from starlette.applications import Starlette
from starlette.datastructures import Headers
from starlette.responses import Response
from starlette.routing import Mount

from alkstore_core import EnqueueOpts


def test_logging_in_opens_the_requested_page_and_logging_out_deletes_the_cookie(served, visit):
    """A user who is not logged in opens the URL of a queue on the status page. After logging in,
    the user arrives at that queue, with a session cookie that scripts cannot read. Logging out
    deletes the cookie.
    """
    served.do(fill(served.store))
    browser = visit("queue?queue=mail")
    wait(browser, lambda b: text(b, "h1") == "Queue mail")
    assert served.url + "queue?queue=mail" == browser.current_url
    assert "" == browser.execute_script("return document.cookie")
    press(browser, "form[action=logout] button")
    assert "Log in" == text(browser, "h1")
    assert [] == browser.get_cookies()
    browser.find_element(By.ID, "token").send_keys("not-this-token-of-ours" + Keys.ENTER)
    wait(browser, lambda b: b.find_elements(By.ID, "wrong"))


def test_the_token_is_never_shown(served, browser):
    """A user logs in to the status page by typing an access token into a password field. After the
    login, the token is in neither the page's HTML nor its URL.
    """
    browser.get(served.url)
    wait(browser, lambda b: b.switch_to.active_element.get_attribute("id") == "token")
    field = browser.switch_to.active_element
    assert ("token", "password") == (field.get_attribute("name"), field.get_attribute("type"))
    field.send_keys(TOKEN + Keys.ENTER)
    wait(browser, lambda _: gone(field))
    wait(browser, lambda b: text(b, "h1") == "Overview")
    assert TOKEN not in browser.page_source + browser.current_url


def test_the_status_page_works_behind_a_proxy(served, browser):
    """The status page is behind a proxy that strips a path prefix and requires HTTP basic
    authentication. Logging in and redriving jobs work, and the proxy asks for its password only
    once.
    """
    served.do(bury(served.store))
    page, challenges = Starlette(routes=[Mount("/jobs", served.app)]), []

    async def proxy(scope, receive, send):
        if Headers(scope=scope).get("authorization") == "Basic dXNlcjpwYXNz":
            await page({**scope, "path": scope["path"].removeprefix("/ops")}, receive, send)
        else:
            challenges.append(scope["path"])
            await Response("", 401, {"WWW-Authenticate": 'Basic realm="ops"'})(scope, receive, send)

    served.app = proxy
    browser.get(served.url.replace("//", "//user:pass@") + "ops/")
    browser.get(served.url + "ops/jobs/errors")
    browser.find_element(By.ID, "token").send_keys(TOKEN)
    press(browser, ".login button")
    press(browser, "#groups .button")
    press(browser, "#confirm button")
    assert "3 jobs were redriven with new ids." == text(browser, "#done")
    assert ["/ops/"] == [path for path in challenges if path.startswith("/ops")]


def test_pages_log_no_browser_errors(served, visit):
    """Each view of the status page that refreshes automatically is opened in a browser. The
    browser's console stays empty: there are no script errors and no violations of the content
    security policy.
    """
    served.do(fill(served.store))
    browser = visit()
    browser.get_log("browser")
    for page in PAGES[:-3]:  # Search results and error pages do not refresh.
        browser.get(served.url + page)
        wait(browser, lambda b: text(b, "#live-state") == "Live")
    assert [] == browser.get_log("browser")


def test_stored_markup_is_shown_and_never_runs(served, visit):
    """A queue's name and its jobs' payloads contain HTML markup, and the status page shows that
    markup as plain text. If a script is inserted into the page anyway, the content security policy
    keeps it from running.
    """

    async def work(store):
        await bury(store, NASTY, 1, NASTY)
        await store.queue(NASTY).enqueue({NASTY: NASTY}, EnqueueOpts(headers={NASTY: NASTY}))
        await store.stream(NASTY).publish(NASTY)
        await store.try_lock(NASTY, NASTY, 60)

    served.do(work(served.store))
    browser = visit()
    assert NASTY == text(browser, "#queues a")
    press(browser, "#queues a")
    assert f"Queue {NASTY}" == text(browser, "h1")
    press(browser, "#jobs a")
    assert NASTY in text(browser, "pre")
    put_in = "document.body.insertAdjacentHTML('beforeend', arguments[0]);"
    put_in += "const s = document.createElement('script'); s.text = 'window.hacked = 1';"
    browser.execute_script(put_in + "document.body.append(s)", NASTY)
    assert browser.execute_script("return window.hacked === undefined")
