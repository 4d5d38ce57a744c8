"""An operator uses the status page's links and forms in a real browser."""

from __future__ import annotations

import asyncio
import re

from browsing import NASTY, bury, fill, press, text, wait, wait_in_page
from chromium import TOKEN
from selenium.webdriver.common.by import By

from alkstore_core.web import status_app
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain


def test_a_schedule_can_be_paused_and_resumed(served, visit):
    """On the status page, an operator can pause and resume a task schedule, even if the schedule's
    name contains HTML markup.
    """

    async def save(store):
        await App(store).task(lambda: None, name="t").bind().schedule(NASTY, cron="@yearly")

    served.do(save(served.store))
    browser = visit()
    press(browser, "form[action^=pause-schedule] button")
    assert "paused" in text(browser, "#task-schedules td[data-label='Next run']")
    press(browser, "form[action^=resume-schedule] button")
    assert "The schedule was resumed." == text(browser, "#done")


def test_a_consumer_can_be_paused_moved_and_resumed(served, visit):
    """An operator pauses a consumer whose name contains markup, types an offset, and confirms."""
    stream = served.store.stream("orders")
    served.do(stream.publish_many(range(5)))
    served.do(stream.save_offset(NASTY, 5))
    browser = visit("stream?stream=orders")
    press(browser, "#consumers a")
    press(browser, "form[action^=pause-consumer] button")
    browser.find_element(By.CSS_SELECTOR, "#move summary").click()
    browser.find_element(By.NAME, "offset").send_keys("2")
    press(browser, "form[data-key='move:offset'] button")
    assert "It will repeat 3 events." in text(browser, "#confirm")
    press(browser, "#confirm button")
    assert 2 == served.do(stream.get_offset(NASTY))
    press(browser, "form[action^=resume-consumer] button")
    assert "The consumer was resumed." == text(browser, "#done")


def test_a_selected_dead_job_stays_selected_and_is_redriven(served, visit):
    """An operator ticks a dead job on the status page, and then more jobs die. The automatic
    refresh keeps the list and the tick as they are, and the redrive button redrives only that job.
    """
    served.do(bury(served.store))
    browser = visit("queue?queue=mail&state=dead")
    browser.find_element(By.CSS_SELECTOR, "input[name=id][value='2']").click()
    assert not browser.find_element(By.ID, "jobs-changed").is_displayed()
    served.do(bury(served.store, count=2))
    wait(browser, lambda b: b.find_element(By.ID, "jobs-changed").is_displayed())
    assert 3 == len(browser.find_elements(By.CSS_SELECTOR, "#jobs tr"))
    assert browser.find_element(By.CSS_SELECTOR, "input[value='2']").is_selected()
    press(browser, "button[name=selected]")
    assert "Job 2 was redriven as job 6." == text(browser, "#done")
    assert "done=" not in browser.current_url
    assert [1, 3, 4, 5] == [job.id for job in served.do(served.store.queue("mail").dead_jobs())]
    browser.refresh()
    assert [] == browser.find_elements(By.ID, "done")


def test_deleting_dead_jobs_needs_a_confirmation(served, visit):
    """An operator submits the status page's form for deleting a queue's dead jobs. The browser
    refuses until the form's confirmation box is ticked, and then the jobs are deleted.
    """
    served.do(bury(served.store))
    browser = visit("queue?queue=mail&state=dead")
    browser.find_element(By.TAG_NAME, "summary").click()
    browser.find_element(By.CSS_SELECTOR, "option[value=all]").click()
    delete = browser.find_element(By.CSS_SELECTOR, "form[action^=purge] button")
    delete.click()
    assert browser.execute_script(
        "return document.querySelector('[name=sure]').matches(':invalid')"
    )
    browser.find_element(By.NAME, "sure").click()
    press(browser, "form[action^=purge] button")
    assert "3 dead jobs were deleted." == text(browser, "#done")


def test_the_status_page_works_without_javascript(served, visit):
    """With JavaScript disabled in the browser, an operator can still redrive a dead job on the
    status page. The controls for automatic refreshing are hidden.
    """
    served.do(bury(served.store))
    browser = visit()
    browser.execute_cdp_cmd("Emulation.setScriptExecutionDisabled", {"value": True})
    browser.get(served.url)
    assert not browser.find_element(By.ID, "live").is_displayed()
    browser.get(served.url + "queue?queue=mail&state=dead")
    press(browser, "button[name=one][value='3']")
    assert "Job 3 was redriven as job 4." == text(browser, "#done")


def test_an_operator_redrives_and_cancels_jobs_and_pauses_their_queue(served, visit):
    """On the status page, an operator redrives all jobs that died of the same error. The operator
    then finds one of them by its id, cancels it and pauses its queue.
    """
    served.do(bury(served.store))
    browser = visit("errors")
    press(browser, "#groups .button")
    press(browser, "#confirm button")
    assert "3 jobs were redriven with new ids." == text(browser, "#done")
    browser.find_element(By.NAME, "q").send_keys("4")
    press(browser, "[role=search] button")
    press(browser, "tbody th a")
    browser.find_element(By.TAG_NAME, "summary").click()
    wait_in_page(browser)  # The confirmation stays open across refreshes.
    press(browser, "button.danger")
    assert "Job 4 was cancelled." == text(browser, "#done")
    press(browser, "#control button")
    assert "Resume queue" == text(browser, "#control button")


def test_a_named_queue_can_be_paused_and_resumed(served, visit):
    """Jobs of two tasks are enqueued to a named queue, which then appears on the status page
    without a reload. An operator pauses the queue, and the page of one of those tasks shows the
    queue as paused. The operator then resumes the queue.
    """
    app = App(served.store, queues=["urgent"])

    async def function() -> None: ...

    send, digest = (app.task(function, name=name, queue="mail") for name in ("send", "digest"))
    browser = visit()
    for task in (send, digest, send.using(queue="urgent")):
        served.do(task.enqueue())
    wait(browser, lambda b: "urgent" in text(b, "#named"))
    press(browser, "#named a")
    assert "Named queue mail" == text(browser, "h1")
    assert "2" == text(browser, "#stats dd")
    press(browser, "#control button")
    assert "Resume queue" == text(browser, "#control button")
    press(browser, "#parts tr:last-child th a")
    assert "Task send" == text(browser, "h1")
    assert "mail paused" == text(browser, "#parts tbody th")
    assert 2 == len(browser.find_elements(By.CSS_SELECTOR, "#jobs tr"))
    press(browser, "#control .changed a")
    press(browser, "#control button")
    assert "The named queue was resumed." == text(browser, "#done")
    assert "paused" not in text(browser, "#parts")


def test_filtering_the_task_list_keeps_its_sort_order(served, visit):
    """In a phone-sized window, clicking a column heading sorts the status page's list of tasks.
    Filtering the list afterwards keeps that sort order.
    """
    served.do(fill(served.store))
    browser = visit("tasks")
    metrics = {"width": 390, "height": 800, "deviceScaleFactor": 1, "mobile": True}
    browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
    for first in ("send", "late"):
        press(browser, "thead a[href*=backlog]")
        assert first == text(browser, "#tasks th")
    browser.find_element(By.NAME, "filter").send_keys("URG")
    press(browser, ".filter button")
    assert ("Tasks 1 of 2", "send") == (text(browser, "h1"), text(browser, "#tasks th"))
    assert "Backlog" == text(browser, "[aria-sort=ascending]")


def test_run_now_empties_the_list_of_held_jobs(served, visit):
    """Two workflow jobs are held: they stay pending because their code broke a rule for workflows.
    An operator opens the status page's list of held jobs, and presses "Run now" to try them again.
    After the operator confirms, the list is empty.
    """
    app = App(served.store)

    @app.workflow(name="order")
    async def order() -> None:
        await current_job().map(NASTY, lambda _: asyncio.sleep(1), [1])

    async def hold() -> None:
        await app.enqueue_many([order.bind(), order.bind()])
        await drain(app, collect_errors=True, replay=False)

    served.do(hold())
    browser = visit()
    assert ["order", "held", "2"] == text(browser, "#attention tbody").split()[:3]
    press(browser, "#attention a[href*='state=held']")
    assert ["Held", "2"] == text(browser, "#counts [aria-current]").split()
    assert "pending (held)" in text(browser, "#jobs")
    press(browser, "#bulk a[href*=run_now]")
    press(browser, "#confirm button")
    assert "2 jobs" in text(browser, ".done")
    assert "No jobs match" in text(browser, "#jobs")
    assert browser.execute_script("return window.hacked") is None


def test_a_finished_job_can_be_found_and_rerun(served, visit):
    """On the status page, an operator searches for a finished job by one of its arguments, and
    reruns it. The rerun enqueues a new job, which the operator can then cancel.
    """
    app = App(served.store, keep_finished=600)
    task = app.task(lambda note: note, name="invoice")

    async def finish():
        await app.enqueue_many([task.bind(NASTY), task.bind("other")])
        await drain(app)

    served.do(finish())
    browser = visit()
    press(browser, "nav a[href=jobs]")
    browser.find_element(By.CSS_SELECTOR, "#filters summary").click()
    browser.find_element(By.NAME, "arg").send_keys(f"note={NASTY}")
    press(browser, ".filters button")
    assert NASTY in text(browser, "#jobs")
    found = browser.current_url
    press(browser, "#jobs a")
    browser.find_element(By.CSS_SELECTOR, "[data-key=rerun] summary").click()
    press(browser, "[data-key=rerun] button")
    press(browser, "#done a")
    assert "waiting for" in text(browser, "#reason")
    browser.get(found)
    press(browser, "#bulk a")
    assert "Cancel 1 job of invoice?" == text(browser, "#confirm h1")
    press(browser, "#confirm button")
    assert "1 job was cancelled." == text(browser, "#done")
    assert f"note={NASTY}" == browser.find_element(By.NAME, "arg").get_attribute("value")
    assert browser.execute_script("return window.hacked") is None


def test_a_workflow_is_inspected_and_signalled_from_its_page(visit, served):
    """A workflow is waiting for a signal. On the status page, an operator sees the workflow's steps
    and sends the signal with a form. The workflow continues, and the page shows the child jobs that
    it then starts.
    """
    app = App(served.store)
    child = app.task(lambda: None, name="render")

    @app.task(name="checkout")
    async def checkout() -> None:
        job = current_job()
        await job.step(NASTY, lambda: NASTY)
        await job.wait_for("approval", bool, timeout=3600)
        await job.gather("pages", [child.using(delay=600).bind()] * 101)

    async def start():
        ref = await checkout.enqueue()
        await drain(app)
        return ref

    async def resume():
        await drain(app)

    ref = served.do(start())
    browser = visit(f"job?ref={ref.id}")
    assert re.search(r"signal 'approval'.*\(times out in", text(browser, "#reason"))
    assert NASTY in text(browser, "#timeline")
    assert text(browser, ".of-step th") == f"{NASTY} step"
    assert "Run now" not in text(browser, "#control")
    browser.find_element(By.CSS_SELECTOR, "#signal summary").click()
    browser.find_element(By.NAME, "value").send_keys(f"</textarea>{NASTY}")
    press(browser, "#signal button")
    browser.execute_script("document.getElementById('as-of').textContent = 'stale'")
    wait(browser, lambda b: text(b, "#as-of") != "stale")
    assert "The signal was not sent" in text(browser, "#problem")
    value = browser.find_element(By.NAME, "value")
    assert value.get_attribute("value") == f"</textarea>{NASTY}"
    value.clear()
    value.send_keys("true")
    press(browser, "#signal button")
    assert text(browser, "#done") == "The signal was sent."
    served.do(resume())
    wait(browser, lambda _: "101 pending" in text(browser, "#child-states"))
    assert browser.execute_script("return window.hacked") is None
    press(browser, "#next")
    assert len(browser.find_elements(By.CSS_SELECTOR, ".of-child")) == 1
    press(browser, ".of-child a")
    assert text(browser, "#parent") == ref.id


def test_a_mistyped_message_is_discarded_from_its_jobs_page(visit, served):
    """A message with markup holds a workflow. Its page shows the message as text. After the
    operator has discarded it, the page shows that the job waits for the next one.
    """
    app = App(served.store)

    @app.workflow(name="auction")
    async def auction() -> None:
        await current_job().receive("bids", int, timeout=3600)

    async def run():
        await drain(app, collect_errors=True)

    async def start():
        ref = await auction.enqueue()
        await ref.send("bids", "<b>ten</b>" + NASTY + "x" * 300)
        await run()
        return ref

    browser = visit(f"job?ref={served.do(start()).id}")
    assert "<b>ten</b>" in text(browser, "#message")
    browser.find_element(By.CSS_SELECTOR, "#message summary").click()
    press(browser, "#message button")
    assert text(browser, "#done") == "The message was discarded."
    served.do(run())
    wait(browser, lambda _: "a message on topic 'bids'" in text(browser, "#reason"))
    assert "discarded" in text(browser, "#unread")
    assert text(browser, "#message") == text(browser, "#signal") == ""
    assert browser.execute_script("return window.hacked") is None


def test_one_login_covers_all_shards(browser, served, visit):
    """An App has two shards, "eu" and "us", and a job in "us". An operator logs in to the status
    page of "eu". Without logging in again, the operator finds the job by its id, opens its page
    under "us", and cancels it.
    """
    app = App("mem:", shards={"eu": "mem:", "us": "mem:"})
    app.task(name="send")(lambda: None)
    ref = app.send_sync("send", shard="us")
    served.app = status_app(app, token=TOKEN, actions=True)
    try:
        visit("shards/eu/workers")
        assert browser.title == "Workers · eu · alkstore"
        browser.find_element(By.NAME, "q").send_keys(ref.id)
        press(browser, "[role=search] button")
        press(browser, "main a")
        assert (text(browser, ".shards [aria-current]"), text(browser, "#ref")) == ("us", ref.id)
        browser.find_element(By.CSS_SELECTOR, "[data-key=cancel] summary").click()
        press(browser, "[data-key=cancel] button")
        assert browser.current_url.startswith(f"{served.url}shards/us/queue")
        assert ref.status_sync().state == "cancelled"
        press(browser, ".shards a")
        assert (browser.current_url, browser.title) == (served.url, "Overview · main · alkstore")
    finally:
        app.close_sync()
