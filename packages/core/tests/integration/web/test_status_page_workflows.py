"""A workflow's page: its table of checkpoints, its published values, and sending it a message."""

import asyncio
import html
import re

import httpx
import pytest

from alkstore_core import ManualClock
from alkstore_core._state.flows import inboxes
from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._details import messages as message_details
from alkstore_core.web import status_app
from alkstore_core.web._views import job_history
from alkstore_core.worker import App, Fail, current_job
from alkstore_mem.testing import drain

TOKEN = "a-token-of-sixteen-characters"

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)


@pytest.fixture
def clock():
    """The store's clock, at the start of a minute."""
    return ManualClock(1_800_000_000)


@pytest.fixture
def app(store):
    """An App on the store."""
    return App(store)


@pytest.fixture
def echo(app):
    """A task that returns its argument in a list, and dies of a 13."""

    @app.task(name="echo")
    async def echo(number: int) -> list[int]:
        if number == 13:
            raise Fail("unlucky")
        return [number]

    return echo


async def started(app, body, decorator="workflow"):
    """Run `body(job)` as a workflow until it waits or ends."""

    @getattr(app, decorator)(name="flow", keep_finished="9d", keep_result="1d")
    async def flow() -> None:
        await body(current_job())

    ref = await flow.enqueue()
    await drain(app, collect_errors=True)
    return ref


async def request(store, address, *, actions=True, **form):
    """Get a page, or post a form to it."""
    async with httpx.AsyncClient(
        transport=httpx.ASGITransport(status_app(store, token=TOKEN, actions=actions)),
        base_url="http://page.test",
        headers={"authorization": f"Bearer {TOKEN}"},
        follow_redirects=True,
    ) as client:
        return await (client.post(address, data=form) if form else client.get(address))


async def page(store, ref, query="", **options):
    """Return the HTML of a job's page."""
    return (await request(store, f"/job?ref={ref.id}{query}", **options)).raise_for_status().text


async def send(store, ref, value, topic="bids", once="form"):
    """Post the form that sends a message."""
    return await request(store, f"/send-message?ref={ref.id}", topic=topic, value=value, once=once)


def words(markup):
    """Return the text of some HTML."""
    return " ".join(html.unescape(re.sub("<[^>]+>", " ", markup)).split())


def rows(markup):
    """Return the name, state and value in each row of the timeline."""
    return [words(each) for each in re.findall(r'(?s)class="of-\w+">(.*?)<td class="start', markup)]


def open_folds(markup):
    """Return the summaries of the timeline's open folds."""
    return [words(each) for each in re.findall(r"<details open>\s*(.*?)</summary>", markup)]


@in_memory
@pytest.mark.parametrize("decorator", ["workflow", "task"])
async def test_each_checkpoint_has_one_row(app, store, echo, decorator):
    """A workflow has finished. Only its `call` loses the stored list, and not in `Fleet`."""
    divisors = iter([0, 2])

    async def body(job):
        await job.step("divide", lambda: 8 // next(divisors))
        await job.sleep("nap", 5)
        await job.wait_for("go")
        await job.call("one", echo.bind(1))
        await job.gather("all", [echo.bind(2)])
        await job.map("m", lambda n: job.parallel("p", lambda: job.step("s", int, n)), [3])

    ref = await started(app, body, decorator)
    await ref.signal("go", ["yes"])
    await drain(app, advance=True, collect_errors=True)
    assert rows(shown := await page(store, ref)) == [
        "attempt 1 succeeded",
        "divide step, 2 attempts done 4",
        "divide step failed ZeroDivisionError: integer division or modulo by zero",
        "nap sleep done",
        'go wait_for received ["yes"]',
        "one call done [1]",
        "echo child 1, not kept succeeded",
        "all gather done [[2]]",
        "echo child 2, not kept succeeded",
        "m map of 1 done",
        "m/0/p parallel of 1 done",
        "m/0/p/0/s step done 3",
    ]
    assert (open_folds(shown), "Send a message" in shown) == ([], False)
    steps = (await Fleet(store).workflow(ref.id)).steps
    assert [step.preview for step in steps if step.kind == "call"] == ["[[1]]"]


@in_memory
async def test_a_dead_workflow_starts_with_its_error_and_opens_its_failure(app, store, echo):
    """A child dies in the second of two maps. Only that map is open, below the error."""

    async def body(job):
        await job.map("good", lambda n: job.step("s", int, n), [1])
        await job.map("bad", lambda n: job.call("c", echo.bind(n)), [13])

    shown = await page(store, await started(app, body))
    assert open_folds(shown) == ["bad: In its branches: 1 unfinished"]
    assert rows(shown)[-2:] == ["bad/0/c call unfinished", "echo job 2 dead unlucky"]
    assert re.search("unlucky.* State dead .*Timeline.*Arguments.*Backoff base", words(shown))
    assert (shown.count('<pre class="error"'), "</span> Unhandled" in shown) == (1, False)
    assert 'href="jobs?state=dead&amp;task=flow"' in shown
    link = html.unescape(re.search(r'id="delete" href="([^"]+)', shown)[1])
    assert "Delete 1 job" in words((await request(store, link)).text)


@in_memory
async def test_every_child_can_be_reached(app, store, echo, monkeypatch):
    """Two calls have more children than a page lists. The second links to its own children."""
    monkeypatch.setattr(job_history, "CHILDREN", 2)

    async def body(job):
        await job.gather("first", [echo.bind(1)] * 3)
        await job.gather("second", [echo.using(delay=60).bind(1)] * 9)

    ref = await started(app, body)
    assert 'after=3#timeline">List its 9 children' in await page(store, ref)
    shown = await page(store, ref, "&after=3")
    assert open_folds(shown) == ["second: 2 of 9 children: 2 pending"]
    assert "12 children: 9 pending , 3 succeeded Listed: 4 to 5" in words(shown)
    await ref.cancel()
    assert "second gather cancelled" in rows(await page(store, ref))


@in_memory
async def test_published_values_are_shown_while_they_last(app, store, clock, monkeypatch):
    """A read-only page has the latest values and no form. It says when it leaves values out."""

    async def body(job):
        for name, value in [("stage", 1), ("stage", 2), ("<b>", "x" * 9000)]:
            job.publish(name, value)
        await job.receive("bids", int)

    ref = await started(app, body)
    shown = words(await page(store, ref, actions=False))
    assert f'Published values Name Value <b> "{"x" * 199}… stage 2 Timeline' in shown
    assert "Send a message" not in shown
    monkeypatch.setattr(message_details, "PUBLISHED", 1)
    await ref.cancel()
    assert "more than these 1." in await page(store, ref)
    await clock.advance(10 * 86_400)
    assert await message_details.read_published(Records(store), ref.id, None) == ({}, False)


async def test_a_double_click_sends_one_message(app, store):
    """One form arrives twice at once. Only another value or another form sends again."""
    ref = await started(app, lambda job: job.receive("bids", int))
    answers = await asyncio.gather(send(store, ref, "1"), send(store, ref, "1"))
    assert sorted("already sent" in each.text for each in answers) == [False, True]
    await send(store, ref, "null")
    await send(store, ref, "1", once="next")
    events = await Fleet(store).timeline(ref.id)
    assert [each.preview for each in events if each.kind == "message"] == ["1", "null", "1"]


@in_memory
async def test_a_refused_message_keeps_its_text(app, store, echo, monkeypatch):
    """Each refusal gives its reason and the typed value, also when its form is sent again."""

    async def body(job):
        await job.receive("bids", int)
        job.continue_with(echo.bind(13))

    async def refused(ref, status, reason, value, topic="bids"):
        for _ in range(2):
            answer = await send(store, ref, value, topic)
            assert answer.status_code == status
            assert re.search(f"{reason}.* {value} ", words(answer.text) + " ")

    monkeypatch.setattr(inboxes, "MAX_UNREAD", 1)
    ref, gone = await started(app, body), await echo.enqueue(1)
    await refused(ref, 400, "must be JSON", "<b>ten")
    await refused(ref, 400, "1 to 190", "4711", topic="")
    await send(store, ref, "1")
    await refused(ref, 409, "at its limit", "4711")
    await drain(app, collect_errors=True)
    successor = echo.ref((await Fleet(store).task_job(ref.id)).successor)
    await refused(ref, 409, f"continued as job {successor.id}", "4711")
    await refused(gone, 409, "has finished", "4711")
    assert "only after a redrive" in (await send(store, successor, "1")).text


@in_memory
async def test_a_hold_shows_its_next_retry_and_ends_with_the_discard(app, store):
    """A message holds a job twice. Once it is discarded, no worker has to run to show that."""
    ref, fleet = await started(app, lambda job: job.receive("bids", int)), Fleet(store)
    await ref.send("bids", "ten")
    await drain(app, collect_errors=True)
    assert "once the worker that held it has stopped." in await page(store, ref)
    await fleet.run_now("flow", 1)
    await drain(app, collect_errors=True)
    assert "has stopped ( in 1 min at the earliest)" in words(await page(store, ref))
    assert await fleet.discard_message(ref.id)
    shown = words(await page(store, ref))
    assert "waiting for a worker to resume it" in shown
    assert 'bids discarded "ten"' in shown
    assert "held" not in shown


@in_memory
async def test_a_blank_message_is_refused(app, store):
    """A blank value is not sent as null, which could hold the job."""
    ref = await started(app, lambda job: job.wait_for("go"))
    answer = await send(store, ref, " \n")
    assert (answer.status_code, "cannot be blank" in answer.text) == (400, True)
    assert "Unread messages" not in answer.text


@in_memory
async def test_an_open_wait_does_not_shrink_the_time_bars(app, store, clock):
    """After a day of waiting, a short sleep still takes most of the scale."""

    async def body(job):
        await job.sleep("nap", 9)
        await job.wait_for("go")

    ref = await started(app, body)
    await drain(app, advance=True)
    await clock.advance(86_400)
    widths = re.findall(r'width="([\d.]+)%', await page(store, ref))
    assert [round(float(each), -1) for each in widths] == [100, 90, 10]
