"""The order, colours and buttons of "Needs attention", and the count in the tab's title."""

from __future__ import annotations

import pytest
from browsing import NASTY, press, text, wait
from chromium import REFRESH_S, TOKEN
from screens import LAPTOP, PHONE, emulate, violations
from starlette.responses import Response

from alkstore_core import App, StopToken
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._findings import FleetFinding, Subject
from alkstore_core.web import status_app

ROWS = """
return [...document.querySelectorAll("#attention > div tbody tr")].map((row) => [
  row.cells[0].innerText, getComputedStyle(row.querySelector("[data-state]")).color,
]);
"""
RED, AMBER, GREY = "rgb(168, 35, 29)", "rgb(138, 83, 0)", "rgb(90, 102, 109)"


def finding(name, severity="warning"):
    """Return a finding about `TASK` or `TASK@QUEUE` that advises a pause."""
    subject = Subject("queue", name, *name.split("@"))
    code, pause = "queue.dead" if severity == "info" else "queue.dying", f"pause {subject.operand}"
    return FleetFinding(
        subject=subject, code=code, severity=severity, text="x", detail="boom", commands=(pause,)
    )


@pytest.fixture
def found(monkeypatch):
    """The list of findings that the overview shows."""
    findings = []

    async def read(*_):
        return [*findings]

    monkeypatch.setattr("alkstore_core.web._views.store.needs_attention", read)
    return findings


@pytest.mark.parametrize("size", [LAPTOP, PHONE])
def test_warnings_are_shown_with_the_rest_of_their_subject(visit, found, size):
    """Only information is folded, colour follows severity, and the cause gets most of the width."""
    found += [finding(name, "info") for name in "abcdefghi"]
    found += [finding("a@mail"), finding("z", "error")]
    browser = visit()
    emulate(browser, size)
    expected = [["a@mail", AMBER], *([name, GREY] for name in "abcdefg"), ["z", RED]]
    assert browser.execute_script(ROWS) == expected
    assert text(browser, "#attention summary") == "2 more problems: dead"
    cause = browser.find_element("css selector", "#attention td.excerpt").rect
    assert size[0] / 2 < cause["width"] < size[0] - cause["x"]
    assert violations(browser) == []
    found += map(finding, "jklmnopqr")
    wait(browser, lambda b: [colour for _, colour in b.execute_script(ROWS)].count(AMBER) == 10)


def test_the_title_counts_warnings_even_in_a_hidden_tab(visit, served, found):
    """The count leaves out information, and is not shown as known without a response."""
    found += [finding("a", "info"), finding("b"), finding("c", "error")]
    browser = visit()
    assert browser.title.startswith("(2) Overview")
    browser.execute_script("""
        Object.defineProperty(document, "hidden", {value: true});
        window.delays = [];
        const real = setTimeout;
        window.setTimeout = (call, delay) => {
          if (call.name === "refresh") delays.push(delay);
          return real(call, delay);
        };""")
    working, served.app = served.app, Response(status_code=503)
    wait(browser, lambda b: b.title.startswith("(?) Overview"))
    del found[1:]
    served.app = working
    wait(browser, lambda b: b.title.startswith("Overview"))
    assert set(browser.execute_script("return delays")) == {12_000 * REFRESH_S}


@pytest.mark.parametrize("name", [NASTY, "--outbox"])
def test_the_pause_button_pauses_its_subject(visit, served, found, name):
    """It works with any name, mentions expiry, and is missing from a read-only page."""
    found.append(finding(name))
    browser = visit()
    press(browser, "#attention button")
    assert "still expire" in text(browser, "main")
    assert [*served.do(Fleet(served.store).paused())] == [name]
    served.app = status_app(served.store, token=TOKEN)
    assert not visit().find_elements("css selector", "#attention button")


def test_a_button_that_has_moved_ignores_clicks_briefly(visit, found):
    """A refresh that brings another task's button under the pointer cannot cause a wrong pause."""
    found += map(finding, "abc")
    browser = visit()
    browser.execute_script("""
        window.moved = [];
        const animate = Element.prototype.animate;
        Element.prototype.animate = function (...given) {
          for (const each of this.getAnimations()) each.finish();
          animate.apply(this, given);
          moved.push([this.title, getComputedStyle(this).pointerEvents]);
        };""")
    found.insert(2, finding("new"))
    assert wait(browser, lambda b: b.execute_script("return moved")) == [["c", "none"]]


def test_each_kind_of_pause_is_resumed_from_the_overview(visit, served, monkeypatch):
    """The buttons of real findings resume a named queue, an outbox, a consumer and a schedule."""
    store, fleet = served.store, Fleet(served.store)
    monkeypatch.setattr("alkstore_core.fleet._checks.scope.Scope.is_old", lambda *_: True)

    async def pause_everything():
        task = App(store).task(lambda: None, name="send", queue="mail")
        await task.enqueue()
        await fleet.pause("mail")
        await store.outbox("hooks").enqueue(1)
        await fleet.pause(store.outbox("hooks").backing)
        await store.stream("orders").save_offset("billing", await store.stream("orders").publish(1))
        await fleet.pause_consumer("orders", "billing")
        await task.bind().schedule("digest", cron="@yearly")
        await fleet.pause_schedule("digest")

    served.do(pause_everything())
    assert text(visit(), "#attention button[title='send@mail']") == "Resume mail"
    for name in ("send@mail", "hooks", "orders", "digest"):
        press(visit(), f"#attention button[title='{name}']")
    assert not [each for each in served.do(fleet.findings()) if each.code.endswith(".paused")]


def test_a_periodic_task_whose_runs_die_can_be_run_now(visit, served, monkeypatch):
    """Its schedule's warning shares a group with its dead jobs, and the button enqueues a run."""
    monkeypatch.setattr("alkstore_core.fleet._checks.scope.Scope.is_old", lambda *_: True)
    app, stop, fleet = App(served.store), StopToken(), Fleet(served.store)

    @app.task(name="report", every=1, max_attempts=1)
    async def report() -> None:
        if (await fleet.stats("report")).dead >= 3:
            stop.stop()
        raise KeyError("total")

    async def run_until_all_are_dead():
        await app.run(stop=stop, signals=False)
        while left := await served.store.queue("report").claim_one("w"):
            await left.fail("boom")

    served.do(run_until_all_are_dead())
    browser = visit()
    assert len(browser.find_elements("css selector", "#attention tbody tr:not(.same-subject)")) == 1
    press(browser, "[data-key^='schedule.failing'] button")
    assert served.do(fleet.stats("report")).ready == 1


def test_run_now_asks_for_confirmation(visit, served):
    """The button beside retrying jobs counts them first, and then ends their backoff."""
    queue = served.store.queue("mail")

    async def fail_once():
        await queue.enqueue_many(range(100))
        for handle in await queue.claim_batch("w", 100):
            await handle.retry("boom", 999)

    served.do(fail_once())
    browser = visit()
    press(browser, "#attention .button")
    press(browser, "#confirm button")
    assert text(browser, "#done") == "100 jobs were made ready."
