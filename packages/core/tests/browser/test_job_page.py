"""A job's page in a browser: what comes first, the folds, and sending a message."""

from __future__ import annotations

import pytest
from browsing import NASTY, press, text, wait
from screens import LAPTOP, PHONE, emulate, is_on_first_screen, violations
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain

MODULE = "commerce.fulfilment.international.warehouse_tasks"


async def start(store):
    """Return the addresses of a dead job, a waiting workflow and a held one."""
    app = App(store)

    @app.task(name=f"{MODULE}.print_customs_declaration", max_attempts=1)
    async def label(number: int) -> dict[str, int]:
        if number == 13:
            raise ConnectionError("the carrier's API at labels.example.test did not answer")
        return {"label": number}

    async def pack(number: int) -> None:
        job = current_job()
        await job.step("weigh", lambda: 1.5 * number)
        await job.race("scan", ok=lambda: job.step("read", str), late=lambda: job.sleep("nap", 60))

    @app.workflow(name=f"{MODULE}.ship_consolidated_order")
    async def ship() -> None:
        job = current_job()
        await job.call("label", label.bind(1))
        await job.map("parcels", pack, range(2))
        await job.gather("copies", [label.bind(2), label.bind(13)], return_exceptions=True)
        job.publish("status", {"stage": "packed", "note": NASTY})
        await job.receive("pickups", int, timeout=3600)

    dead, waiting, held = await label.enqueue(13), await ship.enqueue(), await ship.enqueue()
    await held.send("pickups", NASTY)
    await drain(app, collect_errors=True)
    return [f"job?ref={ref.id}" for ref in (dead, waiting, held)]


def refresh(browser):
    """Wait until the page has refreshed itself."""
    browser.execute_script("document.getElementById('as-of').textContent = 'stale'")
    wait(browser, lambda b: text(b, "#as-of") != "stale")


@pytest.mark.parametrize(("screen", "scheme"), [(LAPTOP, "light"), (PHONE, "dark")])
def test_the_error_or_the_wait_is_on_the_first_screen(visit, served, monkeypatch, screen, scheme):
    """Jobs with long names are dead, waiting and held. Each page starts with the cause, and with
    all its folds open it fits the screen's width and passes axe.
    """
    monkeypatch.setattr("alkstore_core.web._rendering.REFRESH_S", 600)
    causes = [
        ("#error summary", "ConnectionError: the carrier's API"),
        ("#reason", "a message on topic 'pickups'"),
        ("#reason", "because it is held"),
    ]
    for address, (selector, cause) in zip(served.do(start(served.store)), causes, strict=True):
        emulate(browser := visit(address), screen, scheme)
        assert cause in text(browser, selector)
        assert is_on_first_screen(browser, selector)
        browser.execute_script("document.querySelectorAll('details').forEach(d => d.open = true)")
        assert browser.execute_script("return document.documentElement.scrollWidth") <= screen[0]
        assert not violations(browser)


@pytest.mark.parametrize("screen", [LAPTOP, PHONE])
def test_a_batch_has_a_progress_bar_and_a_link_to_its_dead_children(
    visit, served, monkeypatch, screen
):
    """The counts are exact although there are more children than the timeline samples."""
    monkeypatch.setattr("alkstore_core.fleet._details.workflows.COUNTED", 5)

    async def start_batches():
        app = App(served.store)
        row = app.task(lambda number: 1 / number, name="row", max_attempts=1)
        calls = [row.using(delay=3600 * (number >= 6)).bind(number) for number in range(8)]
        parent = app.task(lambda: current_job().batch_sync("rows", lambda: calls), name="import")
        refs = await parent.enqueue(), await parent.enqueue()
        await drain(app, collect_errors=True)
        return refs[0].id

    emulate(browser := visit(f"job?ref={served.do(start_batches())}"), screen, "light")
    assert browser.find_element(By.CSS_SELECTOR, "dd progress").get_attribute("value") == "0.75"
    assert text(browser, "#children").startswith("8: 5 succeeded, 1 dead, 2 pending")
    assert text(browser, "#child-states") == "8 children: 5 succeeded, 1 dead, 2 pending"
    assert browser.execute_script("return document.documentElement.scrollWidth") <= screen[0]
    assert not violations(browser)
    press(browser, "#children a")
    assert len(browser.find_elements(By.CSS_SELECTOR, "tbody tr")) == 1
    assert "ZeroDivisionError" in text(browser, "tbody")


def test_folds_and_a_typed_message_survive_refreshes(visit, served):
    """An operator opens a map with the keyboard and types a message that is not JSON. Refreshes
    and the error lose neither, and the corrected message is listed as unread.
    """
    browser = visit(served.do(start(served.store))[1])
    assert "parcels/1/weigh" not in text(browser, "#timeline")
    browser.find_element(By.CSS_SELECTOR, "#timeline summary").send_keys(Keys.ENTER)
    browser.find_element(By.CSS_SELECTOR, "#send summary").click()
    browser.find_element(By.NAME, "value").send_keys('"</textarea>')
    refresh(browser)
    assert "parcels/1/weigh" in text(browser, "#timeline")
    press(browser, "#send button")
    refresh(browser)
    assert "must be JSON" in text(browser, "#problem")
    browser.find_element(By.NAME, "value").send_keys(Keys.END, '"')
    press(browser, "#send button")
    assert text(browser, "#done") == "The message was sent."
    assert text(browser, "#unread tbody").split()[:3] == ["pickups", "unread", '"</textarea>"']
    assert NASTY in text(browser, "#published")
