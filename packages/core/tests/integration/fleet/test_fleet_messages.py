"""What `Fleet`, the commands and the status page do with a workflow's messages."""

import asyncio
import html
import json
import re
import time

import httpx
import pytest
from click.testing import CliRunner
from waiting import until

from alkstore_core import ManualClock
from alkstore_core._state.flows import inboxes
from alkstore_core._tasks.refs import waiters
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._details import messages as message_details
from alkstore_core.web import status_app
from alkstore_core.worker import App, Fail, current_job
from alkstore_mem.testing import drain

TOKEN = "a-token-of-sixteen-characters"

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)
on_sqlite = pytest.mark.parametrize("url", ["sqlite"], indirect=True)


@pytest.fixture
def clock():
    """A clock that agrees with that of the commands."""
    return ManualClock(int(time.time()))


@pytest.fixture
def app(store):
    """An App on the store."""
    return App(store)


@pytest.fixture
def auction(app):
    """A workflow that publishes each bid. It continues after a 0, and dies after a 13."""

    @app.workflow(name="auction", keep_finished="9d")
    async def auction() -> None:
        job = current_job()
        try:
            while bid := await job.receive("bids", int, timeout=600, close=True):
                if bid == 13:
                    raise Fail("unlucky")
                job.publish("last", {"bid": bid})
            job.continue_with(auction.bind())
        except TimeoutError:
            await job.sleep("pay", 600)

    return auction


@pytest.fixture
def start(app, auction):
    """Return a function that runs a new auction with these bids."""

    async def start(*bids):
        ref = await auction.enqueue()
        for bid in bids:
            assert await ref.send("bids", bid)
        await drain(app, collect_errors=True)
        return ref

    return start


@pytest.fixture
def cli(url):
    """Return a function that runs a command, checks its exit status and returns its output."""

    async def cli(*words, status=0, stdin=None):
        env = {"ALKSTORE_URL": url, "COLUMNS": "300"}
        done = await asyncio.to_thread(CliRunner().invoke, root, words, stdin, env, False)
        assert done.exit_code == status, done.output
        return json.loads(done.stdout) if "--json" in words else done.output

    return cli


def browser(store, *, actions=True):
    """Return a client of the status page."""
    return httpx.AsyncClient(
        transport=httpx.ASGITransport(status_app(store, token=TOKEN, actions=actions)),
        base_url="http://page.test",
        headers={"authorization": f"Bearer {TOKEN}"},
        follow_redirects=True,
    )


async def messages(fleet, ref):
    """Return the messages in a job's timeline."""
    return [(e.name, e.state, e.preview) for e in await fleet.timeline(ref) if e.kind == "message"]


async def receives(fleet, ref):
    """Return the state and value of each `receive`."""
    return [(s.state, s.preview) for s in (await fleet.workflow(ref)).steps if s.kind == "receive"]


@in_memory
async def test_a_receive_shows_its_wait_and_outcome(app, start, fleet, store, clock):
    """A job receives a message and waits in vain for another. Its kept history still says so."""
    ref = await start(5)
    why = (await fleet.task_job(ref.id)).waiting_for
    assert (why.text.split(",")[0], why.can_run_now) == ("a message on topic 'bids'", False)
    assert why.until == pytest.approx(await store.now() + 600, abs=1)
    assert await receives(fleet, ref.id) == [("received", "5"), ("waiting", None)]
    await drain(app, advance=True)
    await clock.advance(86_400)
    await store._runtime.session().prune_records(1000)
    assert await receives(fleet, ref.id) == [("received", None), ("timed out", None)]
    assert all(each.started_at and each.finished_at for each in await fleet.timeline(ref.id))


@in_memory
async def test_receives_in_a_race_are_named_held_and_stopped(app, fleet):
    """Two topics race. The reason names both, a wrong type holds one, and the loser is stopped."""

    @app.workflow(keep_finished="1d")
    async def either() -> None:
        job = current_job()
        await job.race("r", x=lambda: job.receive("a", int), y=lambda: job.receive("b", int))

    ref = await either.enqueue()
    await drain(app)
    why = (await fleet.task_job(ref.id)).waiting_for
    assert (why.text.split(",")[0], why.until) == (
        "a message on topic 'a' and a message on topic 'b'",
        None,
    )
    await ref.send("b", "one")
    await drain(app, collect_errors=True)
    assert await receives(fleet, ref.id) == [("unfinished", None), ("held", '"one"')]
    assert await fleet.discard_message(ref.id)
    await ref.send("b", 1)
    await drain(app)
    assert await receives(fleet, ref.id) == [("stopped", None), ("received", None)]


@in_memory
async def test_a_repeated_form_does_not_discard_a_later_message(app, start, fleet, store):
    """Two messages have the wrong type. Sending the first one's form twice leaves the second."""
    ref = await start("<b>one", "two")
    async with browser(store, actions=False) as client:
        page = (await client.get(f"/job?ref={ref.id}")).text
        assert ("&lt;b&gt;one" in page, "<b>" in page, "Discard m" in page) == (True, False, False)
    async with browser(store) as client:
        page = (await client.get(f"/job?ref={ref.id}")).text
        form = html.unescape(re.search(r'action="(discard-message[^"]+)', page)[1])
        assert "was discarded" in (await client.post(form, data={"x": ""})).text
        await drain(app, collect_errors=True)
        for stale in (form, f"discard-message?ref={ref.id}", "discard-message"):
            assert "no longer holds" in (await client.post(stale, data={"x": ""})).text
    assert await receives(fleet, ref.id) == [("held", '"two"')]
    assert [state for _, state, _ in await messages(fleet, ref.id)] == ["discarded", "unread"]


@in_memory
async def test_a_message_is_not_discarded_after_its_hold_has_ended(start, fleet):
    """A held job is ready to run again, perhaps with a corrected type, so its message stays."""
    ref = await start("one")
    assert await fleet.run_now("auction", 1)
    assert not await fleet.discard_message(ref.id)


async def test_the_timeline_shows_the_start_of_each_topic(start, fleet, monkeypatch):
    """A dead job has too many messages to show. The timeline says where it has left some out."""
    monkeypatch.setattr(message_details, "PER_TOPIC", 2)
    ref, topic = await start(13, 1, 2, 3, 4), "🙂" * inboxes.MAX_TOPIC
    await ref.send(topic, "x" * 9000)
    assert sorted(await messages(fleet, ref.id), key=lambda each: each[0]) == [
        ("bids", "unread", "1"),
        ("bids", "unread", "2"),
        ("bids", "more not shown", None),
        (topic, "unread", '"' + "x" * 199 + "…"),
    ]
    monkeypatch.setattr(message_details, "TOPICS", 1)
    assert (await messages(fleet, ref.id))[-1] == ("other topics", "more not shown", None)


@in_memory
async def test_deleting_a_finished_job_deletes_its_messages(app, start, fleet):
    """A cancelled job has left a message. `delete_finished` leaves nothing of it."""
    ref = await start("secret")
    await ref.cancel()
    await drain(app)
    assert await messages(fleet, ref.id) == [("bids", "unread", '"secret"')]
    await fleet.delete_finished(all=True)
    assert await fleet.timeline(ref.id) == []


@on_sqlite
async def test_a_ref_finds_the_messages_of_a_job_that_is_gone(app, fleet, store, cli, clock):
    """A plain task leaves a message and no outcome. The page and the command still show it."""
    ref = await app.task(lambda: None, name="plain").enqueue()
    await ref.send("<b>\x1b\udc80", "<b>hello\x9b")
    await drain(app)
    await clock.advance(10)
    await drain(app)
    assert await fleet.task_job(ref.id) is None
    shown = await cli("jobs", "plain", "--id", ref.id, status=1)
    assert re.search(r"message <b>\\x1b.* unread .*<b>hello\\x9b", shown)
    async with browser(store) as client:
        page = (await client.get(f"/search?q={ref.id}")).text
    assert ("&lt;b&gt;hello" in page, "<b>" in page) == (True, False)


@on_sqlite
async def test_a_job_names_the_successor_that_has_its_messages(start, fleet, store, cli):
    """A job has continued. The tools name its successor, and show the unread message only there."""
    ref = await start(0, "one")
    new = (await cli("jobs", "auction", "--id", ref.id, "--json"))["successor"]
    assert [len(await messages(fleet, each)) for each in (ref.id, new)] == [0, 1]
    assert new in await cli("jobs", "auction", "--id", ref.id)
    assert f"continued as job {new}" in await cli("send", ref.id, "bids", status=1)
    async with browser(store) as client:
        assert f'href="job?ref={new}"' in (await client.get(f"/job?ref={ref.id}")).text


@on_sqlite
async def test_commands_send_discard_and_get(app, start, cli):
    """`get` waits for a value. After a wrong message is discarded, the next one replaces it."""
    ref = await start()
    getting = asyncio.create_task(cli("get", "1", "last", "--timeout", "20s"))
    await until(lambda: waiters._watchers)
    await ref.send("bids", 4)
    await drain(app)
    assert await getting == '{"bid": 4}\n'
    assert await cli("send", "1", "bids", '"x"', "--json") == {"ref": ref.id, "topic": "bids"}
    await cli("send", ref.id, "bids", "-", stdin="5")
    await drain(app, collect_errors=True)
    assert await cli("discard-message", "1", "--json") == {"ref": ref.id}
    await drain(app, advance=True)
    found = await cli("get", ref.id, "last", "--queue", "auction", "--json")
    assert found == {"ref": ref.id, "name": "last", "value": {"bid": 5}}


@on_sqlite
async def test_commands_explain_their_failures(app, start, cli, clock, monkeypatch):
    """Invalid input exits with status 2, and a refusal with 1."""
    await start()
    dead = await start(13)
    await clock.advance(601)
    await drain(app)
    monkeypatch.setattr(inboxes, "MAX_UNREAD", 1)
    for text, status, *words in [
        ("must be JSON", 2, "send", "1", "bids", "x"),
        ("1 to 190", 2, "send", "1", ""),
        ("closed topic", 1, "send", "1", "bids"),
        ("does not exist", 1, "send", "a" * 32, "bids"),
        ("after a redrive", 0, "send", dead.id, "bids"),
        ("at its limit", 1, "send", dead.id, "bids"),
        ("1 to 200", 2, "get", "1", ""),
        ("not published", 1, "get", "1", "last", "--timeout", "0.01s"),
        ("is dead", 1, "get", dead.id, "last"),
        ("not held", 1, "discard-message", "1"),
    ]:
        assert text in await cli(*words, status=status)


@on_sqlite
async def test_a_message_to_another_topic_names_the_awaited_one(start, cli, store):
    """The command and the form say so, but not for the right topic or a job that is ready."""
    ref = await start()
    assert "it now waits on topic 'bids'" in await cli("send", ref.id, "Bids", "1")
    async with browser(store) as client:
        for topic in ("a:<b>", "bids"):
            form = {"topic": topic, "value": "1"}
            page = html.unescape((await client.post(f"send-message?ref={ref.id}", data=form)).text)
            assert ("it was waiting on topic 'bids'." in page) == (topic != "bids")
    assert "waits" not in await cli("send", ref.id, "bids", "1")
    assert "now waits" in await cli("send", ref.id, "other")
    await Fleet(store).run_now("auction", 1)
    assert "waits" not in await cli("send", ref.id, "other")


@on_sqlite
@pytest.mark.parametrize("is_kept", [True, False])
async def test_the_tools_name_the_latest_job_of_a_chain(start, cli, store, clock, is_kept):
    """The first job has continued three times. Its id leads on even after its records are gone."""
    ref = await start(5, 0, 0, 0)
    latest = (await store.queue("auction").jobs())[0].headers["alkstore-ref"]
    if is_kept:
        assert (await cli("jobs", "auction", "--id", ref.id, "--json"))["latest"] == latest
        assert re.search(f"latest job +{latest}", await cli("jobs", "auction", "--id", ref.id))
        assert f"job {latest} may have a newer value" in await cli("get", ref.id, "last")
    else:
        await clock.advance(10 * 86_400)
        await store._runtime.session().prune_records(1000)
        await store._runtime.session().prune_finished(1000)
    refusal = await cli("cancel", "auction", ref.id, status=1)
    assert f"its chain goes on as job {latest} of 'auction'" in refusal
    assert ("has ended: succeeded;" in refusal) == is_kept
    assert f"has continued as job {latest}" in await cli("send", ref.id, "bids", status=1)
    async with browser(store) as client:
        page = await client.get(f"/job?ref={ref.id}")
    assert f'href="job?ref={latest}" id="latest"' in page.text
    assert page.status_code == (200 if is_kept else 404)
    await cli("cancel", "auction", latest)
    assert f"has ended with job {latest}" in await cli("cancel", "auction", ref.id, status=1)


@in_memory
async def test_the_page_shows_an_unread_signal(app, start, store):
    """Its name and value stay text."""
    ref = await start()
    assert await ref.signal("<i>stop", "<b>now")
    assert await ref.send("bids", 0)
    await drain(app, collect_errors=True)
    async with browser(store) as client:
        held = (await client.get(f"/job?ref={ref.id}")).text
        assert await Fleet(store).discard_message(ref.id)
        await drain(app)
        page = (await client.get(f"/job?ref={ref.id}")).text
    assert ("&lt;b&gt;now" in held, "<i>" in held, "<b>" in held) == (True, False, False)
    assert ("Unread signals" in page, "<i>" in page, "<b>" in page) == (True, False, False)
    assert re.search(r"Signal &lt;i&gt;stop.*discarded.*&lt;b&gt;now", page)


@in_memory
async def test_deleting_a_job_deletes_its_values_from_its_chain(app, start, fleet):
    """The chain goes on, and keeps the value of a job that was not deleted."""
    first = await start(5, 0)
    await fleet.delete_finished(all=True)
    with pytest.raises(TimeoutError):
        await first.chain.get("last")
    second = app.ref((await fleet.search(state="pending"))[0].ref)
    for bid in (0, 7, 0):
        assert await first.chain.send("bids", bid)
    await drain(app)
    assert (await fleet.delete_finished(ref=second.id)).done == 1
    assert await first.chain.get("last") == {"bid": 7}


@on_sqlite
async def test_send_looks_only_in_the_given_queue(app, start, cli):
    """The job belongs to another task."""
    ref = await start()
    await app.task(lambda: None, name="other").enqueue()
    assert "not 'other'" in await cli("send", "--queue", "other", ref.id, "bids", "1", status=1)


@in_memory
async def test_the_signal_form_says_what_became_of_a_signal(app, store):
    """One is awaited, one is kept, one is repeated, and one has no job."""
    ref = await app.workflow(lambda: current_job().wait_for_sync("go"), name="flow").enqueue()
    await drain(app)
    async with browser(store) as client:

        async def post(name, job=ref.id):
            answer = await client.post(f"signal?ref={job}", data={"name": name, "value": "1"})
            return (
                answer.status_code,
                "was not waiting" in answer.text,
                "already has" in answer.text,
            )

        assert await post("go") == (200, False, False)
        assert await post("other") == (200, True, False)
        assert await post("go") == (409, False, True)
        assert await post("go", "0" * 32) == (409, False, False)


@in_memory
async def test_a_job_is_no_longer_held_once_its_message_is_discarded(start, fleet):
    """Until a worker resumes the job, its reason no longer asks to discard the message."""
    ref = await start("one")
    assert (await fleet.task_job(ref.id)).waiting_for.kind == "held"
    assert await fleet.discard_message(ref.id)
    assert "now that its message is discarded" in (await fleet.task_job(ref.id)).waiting_for.text
