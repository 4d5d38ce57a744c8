"""Login links, logouts and cookies of the status page, in a real browser."""

import contextlib
import ssl
import subprocess
import sys
import threading
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

import pytest
from browsing import bury, press, text, wait
from chromium import TOKEN
from selenium.webdriver.common.by import By

from alkstore_core.web import status_app


@contextlib.contextmanager
def command(path):
    """Run `alkstore web` without a token, and provide the link that it prints."""
    main = "from alkstore_core.cli import main; main()"
    arguments = [sys.executable, "-c", main, "web", "--port", "0", "--url", f"sqlite:///{path}"]
    with subprocess.Popen(arguments, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process.stdout.readline().split()[-1]
        finally:
            process.kill()


def shows(browser, heading):
    """Wait for a page with this heading."""
    wait(browser, lambda b: text(b, "h1").startswith(heading))


def test_the_printed_link_logs_in_beside_a_page_on_another_port(visit, tmp_path, monkeypatch):
    """The link that `alkstore web` prints logs in. Neither that login nor its logout disturbs a
    page on another port of the host.
    """
    monkeypatch.delenv("ALKSTORE_WEB_TOKEN", raising=False)
    browser = visit()
    other = browser.current_url
    with command(tmp_path / "app.db") as link:
        browser.get(link)
        shows(browser, "Overview")
        assert link.partition("#")[0] == browser.current_url
        press(browser, "form[action=logout] button")
        shows(browser, "Log in")
    browser.get(other)
    shows(browser, "Overview")


def test_a_links_token_stays_out_of_urls_and_headers(served, browser):
    """A login link is opened in a tab that shows the login form, and again after the login. Its
    token is then in no address, no entry of the tab's history, and no request's URL or headers.
    """
    page, requests = served.app, []

    async def recording(scope, receive, send):
        requests.append(scope)
        await page(scope, receive, send)

    served.app = recording
    browser.get(url := served.url + "tasks")
    for _ in range(2):
        browser.get(f"{url}#token={TOKEN}")
        wait(browser, lambda b: b.current_url == url)
        shows(browser, "Tasks")
    assert TOKEN not in str(browser.execute_cdp_cmd("Page.getNavigationHistory", {})["entries"])
    assert TOKEN not in str([(r["raw_path"], r["query_string"], r["headers"]) for r in requests])


def test_a_copied_cookie_ends_with_log_out(served, visit):
    """A copy of the cookie is useless after Log out, also in a process that did not see it."""
    browser = visit()
    (cookie,) = browser.get_cookies()
    press(browser, "form[action=logout] button")
    served.app = status_app(served.store, token=TOKEN, actions=True)
    browser.add_cookie(cookie)
    browser.get(served.url)
    shows(browser, "Log in")


class Proxy(BaseHTTPRequestHandler):
    """Forwards a request to `server.target`, without its `Host` and the prefix `/ops/jobs`."""

    def handle(self):
        with contextlib.suppress(OSError):  # The browser drops its spare connections.
            super().handle()

    def do_GET(self):
        del self.headers["host"]
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        path = self.path.removeprefix("/ops/jobs")
        with contextlib.closing(HTTPConnection(self.server.target)) as page:
            page.request(self.command, path, body, dict(self.headers))
            answer = page.getresponse()
            self.send_response_only(answer.status)
            for header in answer.getheaders():
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(answer.read())

    do_POST = do_GET  # noqa: N815 - the base class chooses the name.


@pytest.fixture
def public_url(served, browser, tmp_path):
    """The page's URL behind a `Proxy` that ends TLS."""
    key, certificate = tmp_path / "key.pem", tmp_path / "certificate.pem"
    make = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=127.0.0.1"]
    subprocess.run([*make, "-keyout", key, "-out", certificate], check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    browser.execute_cdp_cmd("Security.setIgnoreCertificateErrors", {"ignore": True})
    with ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as server:
        server.target = urlsplit(served.url).netloc
        server.socket = tls.wrap_socket(
            server.socket, server_side=True, do_handshake_on_connect=False
        )
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        yield f"https://127.0.0.1:{server.server_port}/ops/jobs/"
        server.shutdown()
    browser.execute_cdp_cmd("Security.setIgnoreCertificateErrors", {"ignore": False})


def test_the_page_works_behind_a_proxy_that_ends_tls(served, browser, public_url):
    """Behind a proxy that ends TLS and rewrites the host and path, the cookie is `Secure` and has
    the public path. An action whose session has ended returns to its page, and Log out works.
    """
    served.do(bury(served.store))
    browser.get(f"{public_url}errors#token={TOKEN}")
    shows(browser, "Dead jobs")
    (cookie,) = browser.get_cookies()
    assert (True, "/ops/jobs") == (cookie["secure"], cookie["path"])
    press(browser, "#groups .button")
    browser.delete_all_cookies()
    press(browser, "#confirm button")
    browser.find_element(By.ID, "token").send_keys(TOKEN)
    press(browser, ".login button")
    press(browser, "#confirm button")
    assert "3 jobs were redriven with new ids." == text(browser, "#done")
    press(browser, "form[action=logout] button")
    assert (public_url, []) == (browser.current_url, browser.get_cookies())
