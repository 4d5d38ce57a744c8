"""The status page shows and redrives Celery's tasks, which share their queues."""

import json
import re
from types import SimpleNamespace

import pytest
from attrs import evolve
from status_page_rig import (
    page_with_actions,  # noqa: F401 - the fixture `page`
    store_on_each_engine,  # noqa: F401 - the fixture `store`
)

from alkstore_core._state import celery_messages, frameworks, raised
from alkstore_core._store.records import Records, record
from alkstore_core.fleet import Fleet
from alkstore_core.worker import ExternalWorker


async def test_celery_retries_are_shown_separately_from_deliveries(store, page, monkeypatch):
    """A queue holds a Celery message for a call that Celery has retried twice. No worker has
    received this message yet. The status page lists it under its Celery task's name, with 2
    retries, 0 deliveries and the last error.
    """
    call = frameworks.TaskCall("<b>pay", "id", {}, retries=2, error="HTTP 503")
    monkeypatch.setattr(frameworks, "_load", lambda _: SimpleNamespace(read=lambda _: call))
    await store.queue("q").enqueue({"body": call.task, "properties": {"delivery_info": {}}})
    assert "<b>pay q none 1 0" in await page.get("/tasks")
    assert "retry 2, 0 deliveries" in await page.get(page.urls(r"^jobs\?task")[0])
    assert re.search("<b>pay .* retry 2, 0 of 3 deliveries HTTP 503", await page.get("/retries"))
    assert "Deliveries 0 of 3 Retries 2" in await page.get(page.urls(r"^job\?")[0])


async def test_kept_failures_are_dead_jobs(store, page, monkeypatch):
    """A Celery task raises an error in a worker that has `keep_finished` set, so the failure is
    stored. The status page counts it as a dead job in the overview, the metrics and the Errors
    page. It can be redriven or purged like other dead jobs.
    """
    call = frameworks.TaskCall("pay", "id", {"card": "<b>***"}, is_in_chord=True)
    framework = SimpleNamespace(read=lambda _: call, rewrite=lambda job, _: job.payload)
    monkeypatch.setattr(frameworks, "_load", lambda _: framework)
    monkeypatch.setattr(raised, "PAGE", 2)
    queue, fleet = store.queue("a/q"), Fleet(store)
    worker = ExternalWorker(
        store,
        "w",
        status=tuple,
        describe=lambda job: (job, "pay", call.arguments),
        keep_finished="1h",
    )

    async def end(ref, code):
        await queue.enqueue({"body": "secret", "properties": {"delivery_info": {}}})
        handle, error = await queue.claim_one("w"), f"<b>HTTP {code}"
        await (handle.ack() if ref else handle.fail(error))
        state = "succeeded" if code == 200 else "failed"
        worker.ended(handle.job, state, ref=ref and f"{ref:032}", error=error)
        await worker._write()

    await Records(store).reader().put_records([record("extension/parameters/pay", [])])
    assert "only if their workers have keep_finished" in await page.get("/")
    for ref, code in ((1, 503), (1, 200), (2, 503), (2, 402), (3, 503)):
        await end(ref, code)
    assert "a/q queue dead 2 " in await page.get("/")
    assert "keep_finished" not in page.html
    assert "HTTP 503" in await page.get(page.urls(r"^job\?")[0])
    assert "HTTP 402 pay in a/q 1" in await page.get("/errors")
    for ref, code in ((None, 503), (4, 503), (5, 404)):
        await end(ref, code)
    assert re.search(r"recent_deaths{\S+ 5.0", await page.get("/metrics"))
    with monkeypatch.context() as patch:
        patch.setattr(celery_messages, "MOST_COUNTED", 1)
        assert "include only 1 failed" in await page.get("/")
    assert "HTTP 503 pay in a/q 3" in await page.get("/errors")
    redrive = page.urls("redrive-group")[0]
    listed = await page.get(page.urls("queue.*state=dead.*group")[0])
    assert (listed.count("HTTP 503"), "secret" in listed) == (3, False)
    assert "HTTP 503" in await page.get(page.urls(r"^job\?")[0])
    assert "3 jobs were redriven" in await page.post(redrive)
    assert "3 belonged to a chord" in page.html
    assert "were already redriven" in await page.post(redrive)
    await fleet.delete_finished(text="HTTP 404")
    assert (await fleet.stats("a/q")).dead == await fleet.count_matching(state="dead") == 1
    for age, said in (("hour", "No dead jobs of that age"), ("all", "1 dead job was deleted")):
        assert said in await page.post("/purge?queue=a/q", age=age, sure="yes")
    assert ((await fleet.stats("a/q")).dead, (await queue.stats()).ready) == (0, 3)
    assert "No retries" in await page.get("/retries")

    # In a copy of a store, jobs can share a number.
    await (handle := await queue.claim_one("w")).fail("new")
    for ref, error in enumerate(("older", "declined", "old"), 6):
        job = evolve(handle.job, headers={"task-id": error})
        worker.ended(job, "failed", ref=f"{ref:032}", error=error)
    await worker._write()
    await page.get("/errors")
    group = page.urls("redrive-group")[0]
    await page.get(page.urls("queue.*state=dead.*group")[2])
    await page.get(page.urls(r"^job\?")[0])
    for form in 2 * [group, page.urls("^redrive")[0]]:
        await page.post(form, one=job.id)
    assert {job.error for job in await fleet.search(state="dead")} == {"new", "older"}


async def test_a_redrive_button_covers_one_celery_task(store, page, monkeypatch):
    """Jobs of two Celery tasks in one queue fail with the same error. The Errors page has a
    separate Redrive button for each task, which names that task and redrives only its jobs.
    """

    def read(payload):
        return frameworks.TaskCall(json.loads(payload)["body"], "id", {})

    def describe(job):
        return job, read(job.payload).task, {}

    framework = SimpleNamespace(read=read, rewrite=lambda job, _: job.payload)
    monkeypatch.setattr(frameworks, "_load", lambda _: framework)
    queue = store.queue("celery")
    worker = ExternalWorker(store, "w", status=tuple, describe=describe, keep_finished="1h")
    await Records(store).reader().put_records([record("extension/parameters/pay", [])])
    for ref, task in enumerate(("pay", "pay", "refund")):
        await queue.enqueue({"body": task, "properties": {"delivery_info": {}}})
        await (handle := await queue.claim_one("w")).ack()
        worker.ended(handle.job, "failed", ref=f"{ref:032}", error="timeout")
    await worker._write()

    assert "timeout pay in celery 2 " in (text := await page.get("/errors"))
    assert "timeout refund in celery 1 " in text
    redrive = page.urls("redrive-group")[1]
    assert "Redrive all 2 shown" in await page.get(page.urls("^queue.*group")[0])
    assert "Redrive all 3 shown" in await page.get("/queue?queue=celery&state=dead")
    assert 'aria-label="Redrive job 3 of refund"' in page.html
    assert "1 job was redriven" in await page.post(redrive)
    assert [job.task for job in await Fleet(store).search(state="dead")] == ["pay", "pay"]
    monkeypatch.setattr("alkstore_core.web._views.error_groups.BATCH", 1)
    assert "Delete 2 jobs of pay?" in await page.get(*page.urls("^delete-group"))
    assert "2 jobs were deleted" in await page.post(*page.urls("^delete-group"), ids="1.2")


async def test_dead_messages_are_grouped_by_task(store, page, monkeypatch):
    """Three dead Celery messages in one queue have the same error, but belong to two tasks. The
    status page's error list groups them by task, and a group's Redrive button redrives only that
    task's messages. If there are too many messages to inspect, it shows one group for the whole
    queue.
    """
    framework = SimpleNamespace(
        read=lambda payload: frameworks.TaskCall(json.loads(payload)["body"], "id", {}),
        rewrite=lambda job, _: job.payload,
    )
    monkeypatch.setattr(frameworks, "_load", lambda _: framework)
    queue = store.queue("celery")
    for task in ("pay", "pay", "refund"):
        await queue.enqueue({"body": task, "properties": {"delivery_info": {}}})
        await (await queue.claim_one("w")).fail("rejected")
    with monkeypatch.context() as patch:
        patch.setattr("alkstore_core.fleet._details.shared_queues.MOST_READ", 2)
        assert "rejected celery 3 " in await page.get("/errors")
    assert "rejected pay in celery 2 " in await page.get("/errors")
    assert "2 jobs were redriven" in await page.post(page.urls("redrive-group")[0])
    assert [job.task for job in await Fleet(store).search(state="dead")] == ["refund"]


@pytest.mark.parametrize("has_chain", [False, True])
async def test_a_cancel_says_what_becomes_of_a_chain(store, page, monkeypatch, has_chain):
    """When the status page offers to cancel a Celery job that is part of a Celery chain, it warns
    that this affects the rest of the chain. A Celery job without a chain gets no such warning.
    """
    call = frameworks.TaskCall("pay", "id", {})
    framework = SimpleNamespace(read=lambda _: call, rewrite=lambda job, _: job.payload)
    framework.canvas = lambda _: (has_chain, None)
    monkeypatch.setattr(frameworks, "_load", lambda _: framework)
    job_id = await store.queue("q").enqueue({"body": "", "properties": {"delivery_info": {}}})
    for url in (f"/job?queue=q&id={job_id}", "/jobs?queue=q&action=cancel"):
        assert has_chain == ("the rest of its chain" in await page.get(url))
