"""The status page's buttons and bulk actions, on every engine."""

import random
import re
import uuid

import httpx
import pytest
from status_page_rig import (
    TOKEN,
    Page,
    fail,
    page_with_actions,  # noqa: F401 - the fixture `page`
    store_on_each_engine,  # noqa: F401 - the fixture `store`
)

from alkstore_core import EnqueueOpts
from alkstore_core._state import celery_messages
from alkstore_core.fleet import Fleet
from alkstore_core.web import status_app
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain


async def test_redrive_button_of_an_error_group_covers_only_the_jobs_shown(store, page):
    """The status page shows ten dead jobs with similar errors as one group, with a Redrive button.
    An eleventh job then dies with such an error. Pressing the button redrives only the ten jobs
    that were shown, and pressing it again redrives nothing.
    """
    queue, rng = store.queue("q"), random.Random(0)
    similar = [f"<b>order {uuid.UUID(int=rng.getrandbits(128))} line {n}" for n in range(10)]
    ids = await fail(queue, [*similar, "HTTP 503\nbody", "HTTP 503", "HTTP 404"])
    groups = "<b>order # line # similar errors q 10 .* Redrive 10 jobs… .* HTTP 503 q 2 .* 404 q 1 "
    assert re.search(groups, await page.get("/errors"))
    merged, exact, _ = page.urls("^redrive-group")
    await page.get(page.urls("^queue.*group=")[1])
    assert page.urls(r"^job\?") == [f"job?queue=q&id={n}" for n in ids[10:12]]
    later = await fail(queue, similar[:1])
    assert "10 jobs were redriven" in await page.post(merged)
    assert "The jobs were already redriven" in await page.post(merged)
    assert "2 jobs were redriven" in await page.post(exact)
    assert [job.id for job in await queue.dead_jobs()] == [ids[-1], *later]
    assert (await queue.stats()).ready == 12


@pytest.mark.slow
async def test_rerun_forms_enqueue_a_finished_job_once_each(store, page):
    """The status page has two forms that rerun a finished job: one in the search results, and one
    on the job's own page. Each form enqueues one copy of the job. Submitting the same form again
    says "already sent", and enqueues nothing.
    """
    app, fleet = App(store, keep_finished=600), Fleet(store)
    task = app.task(name="shop.invoice")(lambda order, note: (order, note))
    ref = await task.using(headers={"tenant": "<b>&"}).enqueue(4711, "<b>")
    await task.enqueue(4712, "")
    assert "keep_finished=" in await page.get("/jobs")
    await drain(app)
    await page.get("/jobs?task=invoic&arg=order=4711&header=tenant=<b>%26&since=1d&state=")
    assert "keep_finished=" not in await page.get(*page.urls(r"task=shop\.invoice"))
    assert page.urls(r"^job\?") == [f"job?ref={ref.id}"]
    assert "Rerun 1 job of shop.invoice?" in await page.get(*page.urls("action=rerun"))
    forms = [(*page.urls("^act-on-jobs"), page.once(), "1 job was rerun")]
    await page.get("/search?q=1")
    shown = await page.get(page.urls(r"^job\?")[0])
    for fact in ('"note": "<b>"', "tenant <b>&", "Finished", "attempt 1 succeeded"):
        assert fact in shown
    assert (await page.client.get(*page.urls("^job-payload"))).json()["order"] == 4711
    forms.append((*page.urls("^rerun"), page.once(), "The call is enqueued"))
    for url, once, outcome in forms:
        assert outcome in await page.post(url, **once)
        assert "already sent" in await page.post(url, **once)
    gone = await page.client.post(f"/rerun?ref={'0' * 32}", data={"x": ""})
    assert (gone.status_code, "keep_finished" in gone.text) == (400, True)
    assert [job.arguments["order"] for job in await fleet.search(state="pending")] == [4711] * 2


async def test_bulk_redrive_spares_a_job_that_died_after_the_confirmation_was_shown(store, page):
    """The status page asks to confirm a bulk redrive of the one dead job that matches a filter. A
    second matching job dies before the user confirms. Only the first job is redriven.
    """
    queue = store.queue("q")
    await fail(queue, ["boom", "other"])
    await queue.enqueue_many(["boom"] * 2)
    assert "Redrive 1 job of q?" in await page.get("/jobs?text=boom&action=redrive")
    (redrive,) = page.urls("^act-on-jobs")
    await (await queue.claim_one("w")).fail("boom")
    assert "More jobs match now" in await page.post(redrive.replace("last_", "no_"))
    assert "1 job was redriven" in await page.post(redrive)
    for action, outcome in (("redrive", "1 job was redriven"), ("cancel", "3 jobs were cancel")):
        await page.get(f"/jobs?text=boom&since=30000d&action={action}")
        assert outcome in await page.post(*page.urls("^act-on-jobs"))
    assert [job.error for job in await Fleet(store).search()] == ["other"]


@pytest.mark.parametrize("is_task", [False, True])
async def test_job_claimed_just_before_a_cancel_is_not_shown_as_cancelled(
    store, page, monkeypatch, is_task
):
    """A user cancels a pending job on the status page, but a worker claims the job at that moment.
    The page answers that the job "may still run". Likewise, a bulk cancel reports a claimed job as
    "asked to stop", separately from the jobs that it cancelled.
    """

    async def work(number: int) -> None:
        pass

    queue, read = store.queue("q"), celery_messages.to_remove
    enqueue = App(store).task(work, name="q").enqueue if is_task else queue.enqueue
    claimed = []

    async def read_then_claim(*given):
        job = await read(*given)
        claimed.extend(await queue.claim_batch("w", 1))
        return job

    await enqueue(1)
    with monkeypatch.context() as patch:
        patch.setattr(celery_messages, "to_remove", read_then_claim)
        assert "may still run" in await page.post("cancel?queue=q&id=1")
    await claimed[0].ack()

    for number in range(3):
        await enqueue(number)
    await queue.claim_one("w")
    await page.get("/jobs?queue=q&action=cancel")
    answer = await page.post(*page.urls("^act-on-jobs"))
    assert "2 jobs were cancelled. 1 was asked to stop" in answer


async def test_bulk_cancel_spares_a_task_that_matches_only_later(store, page):
    """The status page asks to confirm a bulk cancel for the short task name `bill`, which matches
    only `shop.bill`. If a job of `blog.bill` is enqueued before the user confirms, that job is not
    cancelled.
    """
    await App(store).task(lambda: None, name="shop.bill").enqueue()
    await page.get("/jobs?task=bill&action=cancel")
    await App(store).task(lambda: None, name="blog.bill").enqueue()
    await page.post(*page.urls("^act-on-jobs"))
    assert await store.queues() == ["blog.bill"]


async def test_buttons_pause_run_and_cancel(store, page):
    """A user presses the status page's buttons to pause and resume an outbox, to run a delayed job
    now, to cancel that job, and to fire a schedule. Each button has its effect in the store.
    """
    outbox = store.outbox("hooks")
    job_id = await outbox.enqueue(1, EnqueueOpts(delay=600))
    await page.get("/queue?outbox=hooks")
    assert "This outbox is paused" in await page.post(*page.urls("^pause"))
    assert list(await Fleet(store).paused()) == [outbox.backing.name]
    await page.post(*page.urls("^resume"))
    assert await Fleet(store).paused() == {}

    await page.get(f"/job?outbox=hooks&id={job_id}")
    run, cancel = page.urls("^run-now|^cancel")
    await page.post(run)
    assert (await outbox.backing.stats()).ready == 1
    assert "no longer delayed" in await page.post(run)
    assert "was cancelled" in await page.post(cancel)
    assert await outbox.backing.jobs() == []
    assert "was not cancelled" in await page.post(cancel)

    await store.schedule("digest", "@every 1h", "mail", None)
    await page.get("/")
    await page.post(*page.urls("^run-periodic"))
    (job,) = await store.queue("mail").jobs()
    await (await store.queue("mail").claim_one("w")).fail("<b>no digest")
    assert re.search(r"mail queue dead 1 .* dead , [^<]* <b>no digest", await page.get("/"))
    assert page.urls(r"^job\?queue") == [f"job?queue=mail&id={job.id}"]
    for name, status in (("none", 404), ("%00", 400), ("", 400)):
        response = await page.client.post(f"/run-periodic?task={name}", data={"x": ""})
        assert response.status_code == status


async def test_bulk_run_now_makes_the_delayed_matches_ready(store, page):
    """A filter on the status page matches one ready job and two delayed jobs. The bulk action "Run
    now" asks to confirm only the two delayed jobs, and then makes them ready.
    """
    task = App(store).task(lambda: None, name="shop.send", queue="mail")
    refs = [await task.using(delay=delay).enqueue() for delay in (None, 600, 600)]
    shown = await page.get(f"/job?ref={refs[0].id}")
    assert "of</span> shop.send</h1>" in page.html
    await page.get(f"/jobs?task=send&since={re.search('Created (.+? UTC)', shown)[1]}")
    assert re.search(r"Run 2 jobs of shop\.\w+ now\?", await page.get(*page.urls("run_now")))
    assert "2 jobs were made ready." in await page.post(*page.urls("^act-on-jobs"))
    assert (await Fleet(store).stats("shop.send")).ready == 3


@pytest.mark.parametrize("keep", [600, None])
async def test_signal_form_sends_a_signal_or_keeps_its_input(store, page, keep):
    """A workflow waits for a signal, and the status page offers a form to send it. If the user
    submits a value that is not valid JSON, the page says so and keeps what was typed. With a valid
    value, the page says that the signal was sent.
    """
    app, fleet = App(store, keep_finished=keep), Fleet(store)

    @app.task(name="order")
    async def order() -> None:
        assert await current_job().wait_for("<b>ok", str) == "yes"

    ref, cancelled = await order.enqueue(), await order.enqueue()
    await drain(app)
    await cancelled.cancel()
    viewer = httpx.ASGITransport(status_app(store, token=TOKEN))
    async with httpx.AsyncClient(transport=viewer, headers=page.client.headers) as client:
        assert "Send a signal" not in await Page(client).get(f"http://page.test/job?ref={ref.id}")
    await page.get(f"/job?ref={ref.id}")
    (url,) = page.urls("^signal")
    assert re.search("not sent.*JSON.*<b>yes", await page.post(url, name="<b>ok", value="<b>yes"))
    assert "was not waiting for it" in await page.post(url, name="other", value="1")
    sent = await page.client.post(url, data={"name": "<b>ok", "value": '"yes"'})
    assert re.search('already has.*"no"', await page.post(url, name="<b>ok", value='"no"'))
    await drain(app)
    outcome = await page.client.get(sent.headers["location"], follow_redirects=True)
    assert "The signal was sent." in outcome.text
    assert re.search('not sent.*"no"', await page.post(url, name="<b>ok", value='"no"'))
    jobs = await fleet.search()
    assert [job.state for job in jobs] == (["cancelled", "succeeded"] if keep else [])
    for job in jobs:
        (attempt,) = (each for each in await fleet.timeline(job.ref) if each.kind == "attempt")
        assert (job.started_at, job.finished_at) == (attempt.started_at, attempt.finished_at)
        resumed = (await fleet.task_job(job.ref)).kept.started_at
        assert (resumed is None) == (job.state == "cancelled")
        assert resumed is None or resumed > job.started_at


async def test_confirmations_name_their_task(store, page):
    """A user filters the status page by the last part of a task's name, or by its queue, and
    chooses to cancel the matching jobs. The confirmation question gives the task's full name. So
    does the Cancel button on a single job's page.
    """
    ref = await App(store).task(lambda: None, name="shop.<b>.pay", queue="bank").enqueue()
    assert "Cancel 1 job of shop.<b>.pay?" in await page.get("/jobs?task=pay&action=cancel")
    assert "1 job of shop.<b>.pay in bank?" in await page.get("/jobs?queue=bank&action=cancel")
    assert "Cancel job 1 of shop.<b>.pay" in await page.get(f"/job?ref={ref.id}")


async def test_a_confirmation_without_a_task_filter_names_the_tasks(store, page):
    """A bulk cancel on the status page matches the jobs of four tasks and one plain queue. Its
    confirmation names the three of these that have the most jobs, and adds "and 2 more". With a
    filter for the plain queue, the confirmation names only that queue.
    """
    app = App(store)
    for name, count in (("a", 1), ("<b>", 4), ("c", 3), ("d", 1)):
        task = app.task(lambda: None, name=name)
        for _ in range(count):
            await task.enqueue()
    await store.queue("q").enqueue_many([1, 2])
    shown = await page.get("/jobs?state=pending&action=cancel")
    assert "Cancel 11 jobs of <b>, c, q and 2 more?" in shown
    assert "Cancel 2 jobs in q?" in await page.get("/jobs?queue=q&action=cancel")
