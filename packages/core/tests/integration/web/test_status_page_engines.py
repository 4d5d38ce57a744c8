"""The status page's search, error groups and controls, on every engine."""

import asyncio
import contextlib
import functools
import html
import json
import random
import re
import uuid
from types import SimpleNamespace

import httpx
import pytest
from attrs import evolve
from old_schemas import old_postgres

from alkstore_core import EnqueueOpts, JobSource, StopToken, open_store
from alkstore_core._state import frameworks, messages, raised
from alkstore_core._state.statistics import history
from alkstore_core._store.records import Records, record
from alkstore_core.fleet import Fleet
from alkstore_core.spi import Session
from alkstore_core.web import status_app
from alkstore_core.web._views import schedules
from alkstore_core.worker import App, ExternalWorker, current_job
from alkstore_core.worker._tasks.scheduling.firing import ScheduleRunner
from alkstore_mem.testing import drain
from alkstore_postgres import PostgresOpts, PostgresStore

TOKEN = "a-token-of-sixteen-characters"


@pytest.fixture(params=["mem", "sqlite", "postgres"])
async def store(request, tmp_path, databases):
    """Open a store on each engine."""
    urls = {"mem": "mem:", "sqlite": f"sqlite:///{tmp_path}/app.db"}
    with contextlib.ExitStack() as stack:
        url = urls.get(request.param) or stack.enter_context(databases.empty())
        async with open_store(url) as opened:
            yield opened


class Page:
    """Reads pages as text and submits the forms on them."""

    def __init__(self, client):
        self.client = client
        self.html = ""

    def _text(self, response):
        self.html = response.text
        assert "<b>" not in self.html
        return " ".join(html.unescape(re.sub("<[^>]+>", " ", self.html)).split())

    def urls(self, pattern):
        """Return the matching links and form targets of the current page."""
        found = map(html.unescape, re.findall(r'(?:href|action)="([^"]*)"', self.html))
        return [url for url in found if re.search(pattern, url)]

    async def get(self, url):
        """Load a page."""
        return self._text((await self.client.get(url)).raise_for_status())

    async def post(self, url, **fields):
        """Submit a form."""
        data = {"x": "", **fields}
        return self._text(await self.client.post(url, data=data, follow_redirects=True))

    def once(self):
        """Return the field by which the current page's form is recognized if it is sent twice."""
        return {"once": re.search(r'name="once" value="([^"]+)"', self.html)[1]}

    async def until(self, url, text):
        """Reload a page until it has the text."""
        async with asyncio.timeout(30):
            while text not in (shown := await self.get(url)):  # noqa: ASYNC110
                await asyncio.sleep(0.05)
        return shown


@pytest.fixture
async def page(store):
    """Open the store's status page, with actions."""
    async with httpx.AsyncClient(
        transport=httpx.ASGITransport(status_app(store, token=TOKEN, actions=True)),
        base_url="http://page.test",
        headers={"authorization": f"Bearer {TOKEN}"},
    ) as client:
        yield Page(client)


async def fail(queue, errors, retry_in=None):
    """Add a dead or retried job for each error, and return their ids."""
    ids = await queue.enqueue_many(errors)
    for job, error in zip(await queue.claim_batch("w", len(ids)), errors, strict=True):
        await (job.fail(error) if retry_in is None else job.retry(error, retry_in))
    return ids


async def test_search_reads(store):
    """The SQL and the defaults for older engines both match literally and ignore case."""
    errors = ["100% full", "a_b", "a/b\\c", "x" * 200 + "Größe"]
    await fail(store.queue("other"), errors)
    dead = await fail(store.queue("q"), errors)
    live = await fail(store.queue("q"), errors, 600)
    await store.queue("q").enqueue("never failed")
    session = Records(store).reader()
    cases = {"%": [0], "FULL": [0], "a_b": [1], "/b\\": [2], "größe": [3], "": [0, 1, 2, 3]}
    for kind in (type(session), Session):
        retries = functools.partial(kind.search_retries, session, "q")
        for text, expected in cases.items():
            jobs = await kind.search_dead(session, "q", text, 9, 0)
            assert [job.id for job in jobs] == [dead[n] for n in expected]
            jobs, end = await retries(text, 9, 0, 9)
            assert ([job.id for job in jobs], end) == ([live[n] for n in expected], None)
        assert await retries("größe", 9, live[0], 2) == ([], live[2])
        assert await kind.dead_errors(session, "q", 9, dead[2]) == [(dead[3], "x" * 160)]


async def test_listing_a_sparse_queue(store):
    """Jobs that lie far apart are listed in order, whatever their state."""
    queue, ids = store.queue("q"), []
    for opts in (EnqueueOpts(delay=600), EnqueueOpts(), EnqueueOpts(priority=1), EnqueueOpts()):
        ids.append(await queue.enqueue(0, opts))
        await store.queue("large").enqueue_many(range(100))
    await queue.claim_one("w")
    assert [job.id for job in await queue.jobs(None, 3)] == ids[:3]
    assert [job.id for job in await queue.jobs("pending", 3, ids[0])] == [ids[1], ids[3]]
    assert [job.id for job in await queue.jobs("processing")] == [ids[2]]


async def test_redrive_a_group(store, page):
    """Only the jobs that the page counted are redriven, and only once."""
    queue, rng = store.queue("q"), random.Random(0)
    similar = [f"<b>order {uuid.UUID(int=rng.getrandbits(128))} line {n}" for n in range(10)]
    ids = await fail(queue, [*similar, "HTTP 503\nbody", "HTTP 503", "HTTP 404"])
    assert (
        "<b>order # line # similar errors q 10 Redrive 10 of q HTTP 503 q 2 Redrive 2 of q"
        " HTTP 404 q 1"
    ) in await page.get("/errors")
    merged, exact, _ = page.urls("^redrive-group")
    await page.get(page.urls("^queue.*group=")[1])
    assert page.urls(r"^job\?") == [f"job?queue=q&id={n}" for n in ids[10:12]]
    later = await fail(queue, similar[:1])
    assert "10 jobs were redriven" in await page.post(merged)
    assert "No job was redriven" in await page.post(merged)
    assert "2 jobs were redriven" in await page.post(exact)
    assert [job.id for job in await queue.dead_jobs()] == [ids[-1], *later]
    assert (await queue.stats()).ready == 12


async def test_search_and_retries(store, page, monkeypatch):
    """Search finds ids, names, payloads and errors; the pages reach every job once."""
    monkeypatch.setattr("alkstore_core.web._views.failures.SCAN", 4)
    monkeypatch.setattr("alkstore_core.web._views.failures.PAGE", 2)
    monkeypatch.setattr("alkstore_core.web._views.search.PAGE", 2)
    queue = store.queue("mail")
    await queue.enqueue_many(range(5), EnqueueOpts(delay=600))
    ids = await fail(queue, ["<b>timeout"] * 5, 600)
    for start, expected in (("/retries", ids), ("/search?q=<b>TIME&queue=mail", ids[::-1])):
        found, following = [], [start]
        while following:
            await page.get(following[0])
            found += page.urls(r"^job\?")
            following = page.urls("after=")
        assert found == [f"job?queue=mail&id={n}" for n in expected]
    (dead,) = await fail(queue, ["refused"])
    hook = await store.outbox("hooks").enqueue({"order": "A-4711"})
    for text, url in (
        ("fuse", f"job?queue=mail&id={dead}"),
        (hook, f"job?outbox=hooks&id={hook}"),
        ("a-4711&outbox=hooks", f"job?outbox=hooks&id={hook}"),
        ("HOOK", "queue?outbox=hooks"),
    ):
        await page.get(f"/search?q={text}")
        assert url in page.urls("")


async def test_rerunning_kept_jobs(store, page):
    """Filters find a kept job, its page has the details, and each form reruns it only once."""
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


async def test_acting_on_no_more_than_was_counted(store, page):
    """Jobs that match after the count are left alone."""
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
async def test_cancelling_claimed_jobs(store, page, monkeypatch, is_task):
    """A job that a worker claims just before the cancel is not reported as cancelled."""

    async def work(number: int) -> None:
        pass

    queue, get_job = store.queue("q"), JobSource.get_job
    enqueue = App(store).task(work, name="q").enqueue if is_task else queue.enqueue
    claimed = []

    async def read_then_claim(source, job_id):
        job = await get_job(source, job_id)
        claimed.extend(await queue.claim_batch("w", 1))
        return job

    await enqueue(1)
    with monkeypatch.context() as patch:
        patch.setattr(JobSource, "get_job", read_then_claim)
        assert "may still run" in await page.post("cancel?queue=q&id=1")
    await claimed[0].ack()

    for number in range(3):
        await enqueue(number)
    await queue.claim_one("w")
    await page.get("/jobs?queue=q&action=cancel")
    answer = await page.post(*page.urls("^act-on-jobs"))
    assert "2 jobs were cancelled. 1 was asked to stop" in answer


async def test_a_confirmation_fixes_what_a_short_name_means(store, page):
    """A task with the same ending that appears later does not change the action."""
    await App(store).task(lambda: None, name="shop.bill").enqueue()
    await page.get("/jobs?task=bill&action=cancel")
    await App(store).task(lambda: None, name="blog.bill").enqueue()
    await page.post(*page.urls("^act-on-jobs"))
    assert await store.queues() == ["blog.bill"]


async def test_controls(store, page):
    """Each button changes the store, and a stale one says that it changed nothing."""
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
    assert re.search(r"mail' has 1 dead job.* dead , [^<]* <b>no digest", await page.get("/"))
    assert page.urls(r"^job\?") == [f"job?queue=mail&id={job.id}"]
    for name, status in (("none", 404), ("%00", 400), ("", 400)):
        response = await page.client.post(f"/run-periodic?task={name}", data={"x": ""})
        assert response.status_code == status


async def test_task_schedules(store, page, monkeypatch):
    """They are paged and filtered, and their forms lead back to the same page."""
    monkeypatch.setattr(schedules, "PAGE", 2)
    app = App(store)
    call = app.task(name="report")(lambda text: text).bind("<b>")
    for name in ("a 1", "a 2", "a <b>&3", "b"):
        await call.schedule(name, cron="0 9 * * 1", timezone="Europe/Berlin")
    arguments = '{"text": "<b>"} { "text": "<b>" }'  # An excerpt, which opens to show them all.
    assert f"a 1 {arguments} report 0 9 * * 1 (Europe/Berlin) never" in await page.get("/")
    assert ">Delete schedule a 1<" in page.html
    assert "a <b>&3" not in await page.get("/schedules?prefix=a")
    assert "a <b>&3" in await page.get(*page.urls("^schedules.*after"))
    run, delete = page.urls("^run-schedule|^unschedule")
    assert "is ready to run" in await page.post(run)
    assert [job.payload for job in await store.queue("report").jobs()] == [b'{"text":"<b>"}']
    assert "The schedule was deleted" in (shown := await page.post(delete))
    assert "No task schedules match" in shown
    assert [each.name for each in await app.schedules()] == ["a 1", "a 2", "b"]
    for url in (run, delete):
        assert "No task schedule is named 'a <b>&3'" in await page.post(url)


async def test_pausing_schedules(store, page):
    """Each button affects its own row, although a periodic task and a schedule share a name."""
    app, fleet = App(store), Fleet(store)
    task = app.task(lambda: None, name="a <b>&", cron="@yearly")
    await task.bind().schedule("a <b>&", cron="@yearly")
    await ScheduleRunner(Records(store), periodic=[task._task]).fire_due(await store.now())

    async def paused():
        return [each.paused for each in (*await fleet.periodic(), *await fleet.task_schedules())]

    assert "no worker declares its task" in await page.get("/")
    periodic, saved = page.urls("^pause-schedule")
    assert "The schedule is paused" in await page.post(periodic)
    assert await paused() == [True, False]
    await page.post(saved)
    await page.get("/")
    for url, expected in zip(
        page.urls("^resume-schedule"), ([False, True], [False] * 2), strict=True
    ):
        assert "The schedule was resumed" in await page.post(url)
        assert await paused() == expected
    assert "No periodic task is named" in await page.post("/pause-schedule?name=x&kind=periodic")
    assert "no longer listed" in await page.post(periodic.replace("pause-schedule", "unschedule"))
    assert (await fleet.periodic(), len(await fleet.task_schedules())) == ([], 1)


async def test_run_all_now(store, page):
    """A short name and a printed time select jobs, and only the delayed ones are counted."""
    task = App(store).task(lambda: None, name="shop.send", queue="mail")
    refs = [await task.using(delay=delay).enqueue() for delay in (None, 600, 600)]
    shown = await page.get(f"/job?ref={refs[0].id}")
    assert "of</span> shop.send</h1>" in page.html
    await page.get(f"/jobs?task=send&since={re.search('Created (.+? UTC)', shown)[1]}")
    assert re.search(r"Run 2 jobs of shop\.\w+ now\?", await page.get(*page.urls("run_now")))
    assert "2 jobs were made ready." in await page.post(*page.urls("^act-on-jobs"))
    assert (await Fleet(store).stats("shop.send")).ready == 3


@pytest.mark.parametrize("keep", [600, None])
async def test_signals(store, page, keep):
    """A refused signal keeps its input, and the workflow has one run time that includes waits."""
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


async def test_kept_failures_are_dead_jobs(store, page, monkeypatch):
    """Counts, alerts, groups and actions agree on the tasks that raised in another framework."""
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
    assert "has 2 dead jobs" in await page.get("/")
    assert "keep_finished" not in page.html
    assert "HTTP 402 pay in a/q 1" in await page.get("/errors")
    for ref, code in ((None, 503), (4, 503), (5, 404)):
        await end(ref, code)
    assert re.search(r"recent_deaths{\S+ 5.0", await page.get("/metrics"))
    with monkeypatch.context() as patch:
        patch.setattr(messages, "MOST_COUNTED", 1)
        assert "include only 1 failed" in await page.get("/")
    assert "HTTP 503 pay in a/q 3" in await page.get("/errors")
    redrive = page.urls("redrive-group")[0]
    listed = await page.get(page.urls("queue.*state=dead.*group")[0])
    assert (listed.count("HTTP 503"), "secret" in listed) == (3, False)
    assert "HTTP 503" in await page.get(page.urls(r"^job\?")[0])
    assert "3 jobs were redriven" in await page.post(redrive)
    assert "3 belonged to a chord" in page.html
    assert "No job was redriven" in await page.post(redrive)
    await fleet.delete_finished(text="HTTP 404")
    assert (await fleet.stats("a/q")).dead == await fleet.count_matching(state="dead") == 1
    for age, said in (("hour", "nothing was deleted"), ("all", "1 dead job was deleted")):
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
    """Two tasks fail alike in one queue. Each gets a button that names and redrives only it."""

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

    assert "timeout pay in celery 2 Redrive 2 of pay" in (text := await page.get("/errors"))
    assert "timeout refund in celery 1 Redrive 1 of refund" in text
    redrive = page.urls("redrive-group")[1]
    assert "Redrive all 2 shown of pay" in await page.get(page.urls("^queue.*group")[0])
    assert "Redrive all 3 shown of celery" in await page.get("/queue?queue=celery&state=dead")
    assert 'aria-label="Redrive job 3 of refund"' in page.html
    assert "1 job was redriven" in await page.post(redrive)
    assert [job.task for job in await Fleet(store).search(state="dead")] == ["pay", "pay"]


async def test_dead_messages_are_grouped_by_task(store, page, monkeypatch):
    """Two tasks' messages die alike. They get a button each, unless there are too many to read."""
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
        patch.setattr("alkstore_core.fleet._shared_queues.MOST_READ", 2)
        assert "rejected celery 3 Redrive 3 of celery" in await page.get("/errors")
    assert "rejected pay in celery 2 Redrive 2 of pay" in await page.get("/errors")
    assert "2 jobs were redriven" in await page.post(page.urls("redrive-group")[0])
    assert [job.task for job in await Fleet(store).search(state="dead")] == ["refund"]


async def test_confirmations_name_their_task(store, page):
    """A search by a short name is confirmed with the full name, and a job's buttons name it."""
    ref = await App(store).task(lambda: None, name="shop.<b>.pay", queue="bank").enqueue()
    assert "Cancel 1 job of shop.<b>.pay?" in await page.get("/jobs?task=pay&action=cancel")
    assert "1 job of shop.<b>.pay in bank?" in await page.get("/jobs?queue=bank&action=cancel")
    assert "Cancel job 1 of shop.<b>.pay" in await page.get(f"/job?ref={ref.id}")


async def test_a_confirmation_without_a_task_filter_names_the_tasks(store, page):
    """It names the three with most jobs and counts the others. A plain queue is named once."""
    app = App(store)
    for name, count in (("a", 1), ("<b>", 4), ("c", 3), ("d", 1)):
        task = app.task(lambda: None, name=name)
        for _ in range(count):
            await task.enqueue()
    await store.queue("q").enqueue_many([1, 2])
    shown = await page.get("/jobs?state=pending&action=cancel")
    assert "Cancel 11 jobs of <b>, c, q and 2 more?" in shown
    assert "Cancel 2 jobs in q?" in await page.get("/jobs?queue=q&action=cancel")


async def test_charts_without_a_worker(store, page):
    """Jobs pile up after the last worker's sample. The depth is current, and the wait is dated."""
    now = await store.now()
    last = history.Totals(started=1, wait_sum=3, depth=0)
    sample = history.contribution(now - now % 60 - 600, "w", {"q": last})
    await Records(store).reader().put_records([sample])
    await store.queue("q").enqueue_many(range(5))
    await store.queue("other").enqueue(1)
    for url, ready in (("/", 6), ("/?period=day", 6), ("/queue?queue=q", 5)):
        assert f"Queue depth {ready} ready now peak {ready} " in await page.get(url)
    assert re.search("Mean wait 3 s, 1[01] min ago", await page.get("/"))
    assert "Mean wait no data" in await page.get("/queue?queue=other")


async def test_a_task_from_failure_to_result(store, page, caplog):
    """The pages show a real worker's traceback, progress, result and totals."""
    # pytest-xdist cannot transmit a captured log that has a lone surrogate.
    caplog.set_level("CRITICAL")
    app, stop, finish = App(store), StopToken(), asyncio.Event()

    @app.task(name="invoice", keep_result=600, every=10**8)
    async def invoice(customer: str = "") -> str:
        if current_job().job.attempts == 1:
            message = "<b>no PDF \udc80"
            raise ValueError(message)
        await current_job().progress(0.5, "<b>half")
        await finish.wait()
        return customer.upper()

    ref = await invoice.enqueue("<b>acme")
    url = f"/job?ref={ref.id}"
    running = asyncio.create_task(app.run(stop=stop))
    try:
        await page.until("/retries", "no PDF")
        await page.post("/run-now?queue=invoice&id=1")
        text = await page.until(url, "50% <b>half")
        assert '"customer": "<b>acme"' in text
        assert "raise ValueError(message)" in text
        await page.until("/workers", "busy")
        await page.until("/", "Run now")
        assert page.urls("^run-periodic") == ["run-periodic?task=invoice"]
    finally:
        finish.set()
        stop.stop()
        await running
    assert 'Result "<B>ACME"' in await page.get(url)
    assert "succeeded" in await page.get(f"/search?q={ref.id}")
    for charted in ("/", "/?period=day", "/queue?queue=invoice"):
        text = await page.get(charted)
        assert "Throughput 1 succeeded" in text
        assert "Failed attempts 1 failed" in text
    assert "Throughput 0 succeeded" in await page.get("/queue?queue=other")


async def test_schema_of_release_0_1(postgres_url):
    """Every page works before the schema is upgraded."""
    url = await old_postgres(postgres_url)
    async with PostgresStore(url, opts=PostgresOpts(migrate=False)) as old:
        await fail(old.queue("q"), ["boom"])
        transport = httpx.ASGITransport(status_app(old, token=None, insecure_without_token=True))
        async with httpx.AsyncClient(transport=transport, base_url="http://page.test") as client:
            page = Page(client)
            for path in (
                "/errors",
                "/search?q=1",
                "/job?queue=q&id=1",
                "/queue?queue=q&state=dead",
            ):
                assert "boom" in await page.get(path)
            assert "Activity" not in await page.get("/")
            assert "No retries" in await page.get("/retries")
            assert "migrate=True" in await page.get("/workers")


async def test_celery_tasks_have_counts_and_retries(store, page, monkeypatch):
    """A retry is listed with its task and error, and its deliveries are shown apart."""
    call = frameworks.TaskCall("<b>pay", "id", {}, retries=2, error="HTTP 503")
    monkeypatch.setattr(frameworks, "_load", lambda _: SimpleNamespace(read=lambda _: call))
    await store.queue("q").enqueue({"body": call.task, "properties": {"delivery_info": {}}})
    assert "<b>pay q none 1 0" in await page.get("/tasks")
    assert "retry 2, 0 deliveries" in await page.get(page.urls(r"^jobs\?task")[0])
    assert re.search("<b>pay .* retry 2, 0 of 3 deliveries HTTP 503", await page.get("/retries"))
    assert "Deliveries 0 of 3 Retries 2" in await page.get(page.urls(r"^job\?")[0])


@pytest.mark.parametrize("has_chain", [False, True])
async def test_a_cancel_says_what_becomes_of_a_chain(store, page, monkeypatch, has_chain):
    """The job's page and the bulk confirmation both have the note, but only for a chain."""
    call = frameworks.TaskCall("pay", "id", {})
    framework = SimpleNamespace(read=lambda _: call, rewrite=lambda job, _: job.payload)
    framework.canvas = lambda _: (has_chain, None)
    monkeypatch.setattr(frameworks, "_load", lambda _: framework)
    job_id = await store.queue("q").enqueue({"body": "", "properties": {"delivery_info": {}}})
    for url in (f"/job?queue=q&id={job_id}", "/jobs?queue=q&action=cancel"):
        assert has_chain == ("the rest of its chain" in await page.get(url))
