"""A real worker gets into trouble while the overview is open in a browser."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest
from browsing import text, wait

from alkstore_core import App

SHOP = """
import asyncio
from pathlib import Path

from alkstore_core import App
from alkstore_core._worker.reporting import reporter

reporter.REPORT_S = 0.1
app, fixed = App(concurrency=20, grace=0), Path("fixed")

@app.task(name="charge", max_attempts=500, backoff=1, max_backoff=1)
async def charge() -> None:
    if not fixed.exists():
        raise ConnectionError("gateway answered 503")

@app.task(name="fetch_rates")
async def fetch_rates() -> None:
    while not fixed.exists():
        await asyncio.sleep(0.05)

@app.consumer("payments", "ledger")
async def ledger(number: int) -> None:
    if number == 1 and not fixed.exists():
        raise KeyError("net_total")
"""


@pytest.fixture
def worker(served, tmp_path):
    """An `alkstore worker` process on the page's database."""
    (tmp_path / "shop.py").write_text(SHOP)
    env = os.environ | {"ALKSTORE_URL": f"sqlite:///{tmp_path}/app.db"}
    command = [Path(sys.executable).with_name("alkstore"), "worker", "shop:app"]
    with subprocess.Popen(command, cwd=tmp_path, env=env) as process:
        yield
        process.terminate()


async def send_work(store):
    """Give the worker jobs that fail, one that hangs, and an event that it cannot handle."""
    for task in ("fetch_rates", *["charge"] * 10):
        await App(store).send(task)
    await store.stream("payments").publish_many(range(5))


def rows(browser):
    """Return the text of the overview's findings by code. A refresh cannot interrupt a script."""
    found = "[...document.querySelectorAll('#attention tbody tr')]"
    script = f"return {found}.map(row => [row.dataset.key.split(':')[0], row.innerText])"
    return dict(browser.execute_script(script))


def heading_is(browser, expected):
    """Wait until the findings have this heading."""
    wait(browser, lambda b: text(b, "#attention-heading") == expected)


@pytest.mark.usefixtures("worker")
def test_the_overview_follows_three_incidents(visit, served, tmp_path, monkeypatch):
    """Without a reload, the overview names a retry storm, a stuck consumer and a hung job with
    their causes. It gives the all-clear again only when they have ended.
    """
    monkeypatch.setattr("alkstore_core.fleet._checks.attention.MAX_AGE_S", 2)
    monkeypatch.setattr("alkstore_core.fleet._checks.running.PROGRESS_LAG_S", 0)
    browser = visit()
    heading_is(browser, "Nothing needs attention")
    served.do(send_work(served.store))
    codes = {"queue.failing", "consumer.failing", "job.slow"}
    shown = wait(browser, lambda b: codes <= (found := rows(b)).keys() and found)
    heading_is(browser, "Needs attention")
    for code, subject, cause in (
        ("queue.failing", "charge", "gateway answered 503"),
        ("consumer.failing", "ledger", "net_total"),
        ("job.slow", "fetch_rates", "has run for"),
    ):
        assert subject in shown[code]
        assert cause in shown[code]
    (tmp_path / "fixed").touch()
    heading_is(browser, "Nothing needs attention")
