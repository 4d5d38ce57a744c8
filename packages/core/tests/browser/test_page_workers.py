"""Each process's outcomes and findings, on the Workers page and in `alkstore workers`."""

from __future__ import annotations

import json

import pytest
from browsing import NASTY, press, text
from click.testing import CliRunner
from screens import LAPTOP, PHONE, emulate, is_on_first_screen, violations

from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet, WorkerInfo
from alkstore_core.fleet._findings import FleetFinding, Subject

HOST = "shop-worker-7d9f8b6c5-x2kqp"


@pytest.fixture
def workers(served, monkeypatch):
    """Three processes on one host: an older release, a healthy one and one that a finding names."""
    now = served.do(served.store.now())
    same = {"host": HOST, "started_at": now, "seen_at": now, "queues": (), "jobs": ()}
    error = {"last_failed_at": now, "last_error": f"{NASTY}\x1b[2J"}
    listed = [
        WorkerInfo(id="old", pid=1, **same),
        WorkerInfo(id="good", pid=2, succeeded=70, failed=0, **same),
        WorkerInfo(id="bad", pid=3, succeeded=4, failed=129, **error, **same),
    ]

    async def list_workers(_):
        return listed

    async def check(_):
        subject = Subject("worker", HOST)
        return [FleetFinding(subject=subject, code="worker.failing", text="why", workers=("bad",))]

    monkeypatch.setattr(Fleet, "workers", list_workers)
    monkeypatch.setattr("alkstore_core.fleet._checks.attention.check_setbacks", check)
    return listed


@pytest.mark.usefixtures("workers")
def test_a_finding_leads_to_its_marked_worker(visit):
    """It is listed first, with its error as text. An older worker's counts are not shown as 0."""
    browser = visit()
    press(browser, "#attention a")
    counts = browser.find_elements("css selector", "[data-label=Succeeded], [data-label=Failed]")
    assert [each.text for each in counts] == ["4", "129", *"\N{EN DASH}" * 2, "70", "0"]
    assert text(browser, "#workers").count("failing") == 1
    for size in (LAPTOP, PHONE):
        emulate(browser, size)
        assert "pid 3 failing" in text(browser, "#workers th")
        assert NASTY in text(browser, "#workers .excerpt")
        assert is_on_first_screen(browser, "#workers .excerpt")
        assert violations(browser) == []


def test_the_commands_show_the_same(workers, tmp_path, monkeypatch):
    """`workers` marks the process, and counts no queue while none has failed. `doctor` does not
    call the queues OK.
    """

    def run(line):
        env = {"ALKSTORE_URL": f"sqlite:///{tmp_path}/app.db", "COLUMNS": "200"}
        return CliRunner().invoke(root, line, env=env, catch_exceptions=False).stdout

    output = run("workers")
    *rows, error = [line for line in output.splitlines() if line.startswith(HOST)]
    assert [row.split()[-2:] for row in rows] == [["-", "-"], ["70", "0"], ["4", "129"]]
    assert ["(worker.failing)" in row for row in rows] == [False, False, True]
    assert (NASTY in error, "\x1b" in error) == (True, False)
    assert "worker.failing: why" in output
    fields = [(w["failed"], w["findings"]) for w in json.loads(run("workers --json"))["workers"]]
    assert fields == [(None, []), (0, []), (129, ["worker.failing"])]
    assert "queues:" not in run("doctor")
    workers.pop()
    monkeypatch.delattr("alkstore_core.fleet._checks.attention.overview")
    assert "Last errors" not in run("workers")
