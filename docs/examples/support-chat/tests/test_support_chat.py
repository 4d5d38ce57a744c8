"""The support chat with a real server, real workers and a real browser."""

import contextlib
import os
import runpy
import shutil
import socket
import sqlite3
import subprocess
import sys
import sysconfig
import time
import uuid
from pathlib import Path

import httpx
import pytest
from selenium import webdriver
from selenium.webdriver.chrome.service import Service

EXAMPLE = Path(__file__).resolve().parents[1]
CHROMIUM = runpy.run_path(str(EXAMPLE.parents[2] / "packages/core/tests/browser/chromium.py"))
TIMEOUT_S = 45
FOREVER_S = 600
MARKUP = "<img src=x onerror=alert(1)> <b>hello</b>"


def until(condition):
    """Poll a function until it returns a true value, and return that."""
    deadline = time.monotonic() + TIMEOUT_S
    while not (value := condition()):
        assert time.monotonic() < deadline
        time.sleep(0.05)
    return value


class Shop:
    """Runs the example's processes in one folder, with one log."""

    def __init__(self, folder):
        self.folder, self.log = folder, folder / "log"
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        self.url = f"http://127.0.0.1:{self.port}"

    @contextlib.contextmanager
    def process(self, *command, **settings):
        """Run a process, and end it with SIGKILL."""
        settings |= {"PYTHONPATH": str(EXAMPLE), "ALKSTORE_URL": "sqlite:///chat.db"}
        with (
            self.log.open("a") as log,
            subprocess.Popen(
                [sys.executable, "-W", "error", *command],
                cwd=self.folder,
                env=os.environ | settings,
                stdout=log,
                stderr=log,
            ) as process,
        ):
            try:
                yield process
            finally:
                process.kill()
                print(self.log.read_text())

    def worker(self, word_s=0, payment_s=0):
        return self.process(
            *(sysconfig.get_path("scripts") + "/alkstore", "worker", "conversation:tasks"),
            CHAT_WORD_SECONDS=str(word_s),
            CHAT_PAYMENT_SECONDS=str(payment_s),
        )

    def refunds(self, order):
        """Return the number of requests for each refund of an order that was paid."""
        with contextlib.closing(sqlite3.connect(self.folder / "payments.db")) as db:
            if not db.execute("SELECT * FROM sqlite_master").fetchall():
                return []
            rows = db.execute("SELECT requests FROM refunds WHERE order_id = ?", (order,))
            return [requests for (requests,) in rows]


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """The example with its web server. No process may log a traceback or advise a workflow."""
    shop = Shop(tmp_path_factory.mktemp("shop"))
    with shop.process("-m", "uvicorn", "web:app", f"--port={shop.port}", "--no-access-log") as web:
        until(lambda: web.poll() is not None or "Uvicorn running" in shop.log.read_text())
        assert web.poll() is None
        yield shop
    assert "Traceback" not in shop.log.read_text()
    assert "@app.workflow" not in shop.log.read_text()


@pytest.fixture
def browser(tmp_path):
    """The system's Chromium."""
    options = webdriver.ChromeOptions()
    options.binary_location = CHROMIUM["program"]()
    for flag in (*CHROMIUM["FLAGS"], f"--user-data-dir={tmp_path / 'profile'}"):
        options.add_argument(flag)
    with webdriver.Chrome(options=options, service=Service(shutil.which("chromedriver"))) as driver:
        yield driver


@pytest.mark.realtime
def test_refund_is_paid_once_despite_kills(shop, browser):
    """One worker is killed during an approved payment, and another while it streams the answer.
    Only the interrupted calls are repeated, one refund is paid, and the page shows the answer
    once. The customer's markup stays text.
    """

    def texts(selector):
        script = "return [...document.querySelectorAll(arguments[0])].map(p => p.textContent)"
        return browser.execute_script(script, selector)

    with shop.worker(payment_s=FOREVER_S):
        browser.get(shop.url)
        browser.find_element("id", "text").send_keys(f"{MARKUP}\n")
        until(lambda: texts("#lines .agent"))
        assert [True, True] == [MARKUP in text for text in texts("#lines p")]
        assert [] == texts("#log img, #log b")

        browser.find_element("id", "text").send_keys("Please refund order 17\n")
        until(lambda: "order 17" in texts("#request")[0])
        browser.refresh()
        until(browser.find_element("id", "approve").is_displayed)
        assert [] == shop.refunds(17)
        browser.find_element("id", "approve").click()
        until(lambda: shop.refunds(17))

    with shop.worker(word_s=FOREVER_S):
        until(lambda: ["Thank "] == texts("#draft"))
        assert [2] == shop.refunds(17)

    # The response ends even while the answer is stuck, which frees the browser's connection.
    events = f"{shop.url}/chats/{browser.current_url.partition('#')[2]}/answer"
    assert "Thank " in httpx.get(events, timeout=TIMEOUT_S, trust_env=False).text

    browser.execute_script(
        "const draft = document.getElementById('draft'); window.drafts = [];"
        "new MutationObserver(() => drafts.push(draft.textContent))"
        ".observe(draft, {childList: true})"
    )
    with shop.worker(word_s=0.05):
        until(lambda: len(texts("#lines .agent")) == 2)

    answer = "Thank you for waiting. Order 17 has been refunded. Is there anything else I can do?"
    assert ["Please refund order 17", answer] == texts("#lines p")[2:]
    drafts = browser.execute_script("return drafts")
    assert "Thank you " in drafts
    assert all(answer.startswith(draft) for draft in drafts), drafts
    assert [2] == shop.refunds(17)


def test_declined_refund_is_not_paid(shop):
    """Three messages arrive before any worker runs, and the staff decline the refund that one of
    them asks for. A second decision is rejected, nothing is paid, and all are answered in order.
    Each request is sent twice, including a last one that waits for its answer.
    """
    chat, messages = f"{shop.url}/chats/{uuid.uuid4()}", ["Hello", "Refund order 18", "Bye"]
    with httpx.Client(timeout=TIMEOUT_S, trust_env=False) as client:
        assert 204 == client.get(f"{chat}/answer").status_code
        assert 422 == client.post(f"{chat}/messages", json={"text": ""}).status_code
        for text in messages * 2:
            request = {"json": {"text": text}, "headers": {"Idempotency-Key": text}}
            assert 202 == client.post(f"{chat}/messages", **request).status_code
        with shop.worker():
            approval = until(lambda: client.get(chat).json().get("approval"))
            address = f"{chat}/approvals/{approval['id']}"
            assert 202 == client.post(address, json={"approved": False}).status_code
            assert 409 == client.post(address, json={"approved": True}).status_code
            until(lambda: len(client.get(chat).json().get("lines", [])) == 6)
            lines = [line["text"] for line in client.get(chat).json()["lines"]]
            request = {"json": {"text": "Hello"}, "headers": {"Idempotency-Key": "question"}}
            answers = [client.post(f"{chat}/questions", **request).json() for _ in range(2)]
            request["json"] = {"text": "Another question"}
            assert 422 == client.post(f"{chat}/questions", **request).status_code
            (last,) = client.get(chat).json()["lines"][7:]
    assert [last["text"]] * 2 == answers
    assert messages == lines[::2]
    assert "not approved" in lines[3]
    assert [] == shop.refunds(18)
