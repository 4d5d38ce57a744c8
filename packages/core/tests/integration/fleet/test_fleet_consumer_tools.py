"""What the commands, the status page and the metrics do with consumers, streams and locks."""

import asyncio
import html
import json
import re
import time

import httpx
import pytest
from click.testing import CliRunner
from prometheus_client.parser import text_string_to_metric_families

from alkstore_core import ManualClock
from alkstore_core.cli._root import root
from alkstore_core.web import status_app

TOKEN = "a-token-of-sixteen-characters"
NAMES = ("orders", "ledger")
PAGE = "/consumer?stream=orders&consumer=ledger"

pytestmark = pytest.mark.parametrize("url", ["sqlite"], indirect=True)


@pytest.fixture
def clock():
    """A clock that is two hours behind that of the commands."""
    return ManualClock(int(time.time()) - 7200)


@pytest.fixture
def cli(url):
    """Return a function that runs a command, checks its exit status and returns its output."""

    async def cli(*words, status=0, stdin=None):
        env, words = {"ALKSTORE_URL": url, "COLUMNS": "300"}, [*map(str, words)]
        done = await asyncio.to_thread(CliRunner().invoke, root, words, stdin, env, False)
        assert done.exit_code == status, done.output
        return json.loads(done.stdout) if "--json" in words else done.output

    return cli


@pytest.fixture
async def page(store):
    """A client of the status page."""
    async with httpx.AsyncClient(
        transport=httpx.ASGITransport(status_app(store, token=TOKEN, actions=True)),
        base_url="http://page.test",
        headers={"authorization": f"Bearer {TOKEN}"},
        follow_redirects=True,
    ) as client:
        yield client


def text(response):
    """Return a page's visible text."""
    return " ".join(html.unescape(re.sub(r"<[^>]+>", "", response.text)).split())


def form(response, route):
    """Return the URL and the fields of a page's form."""
    pattern = rf'method="post" action="({route}\?[^"]*)".*?name="form_token" value="([^"]*)"'
    target, token = re.search(pattern, response.text).groups()
    return {"url": "/" + html.unescape(target), "data": {"form_token": token}}


async def unread(desk):
    """Return the payloads after the consumer's saved offset."""
    return [event.payload_as(int) for event in await desk.stream.read_from_consumer("ledger", 9)]


async def test_the_commands_show_and_skip_a_blocking_event(desk, cli):
    """The listing has the traceback as text and the command that skips, which asks first."""
    first, bad, _ = await desk.publish(1, 2, 3)
    desk.errors[2] = ValueError("\x1b[2J no total\nforged")
    async with desk.running():
        await desk.reaches(state="failing")
        listing = await cli("stream", "consumers")
        assert re.search(rf"orders +ledger +{first} +2 +failing +2h", listing)
        assert "ValueError: \\x1b[2J no total\n  forged" in listing
        assert f"alkstore stream skip orders ledger {bad}" in listing
        (row,) = (await cli("stream", "consumers", "orders", "--json"))["consumers"]
        assert (first, 2, bad) == (row["offset"], row["lag"], row["failure"]["offset"])
        assert re.search(r"ledger +orders +1 +2 +failing", await cli("status"))

        skip = ("stream", "skip", *NAMES, bad)
        assert f"Skip 1 event, at offset {bad}" in await cli(*skip, stdin="n\n", status=1)
        assert [2, 3] == await unread(desk)
        assert 1 == (await cli(*skip, "--yes", "--json"))["skipped"]
        assert 0 == (await cli(*skip, "--json"))["skipped"]
        await desk.has_handled(1, 3)


async def test_the_commands_pause_move_and_remove(desk, cli, clock):
    """Each move says how many events it skips or repeats, and does nothing unless confirmed."""
    first, _ = await desk.publish(1, 2)
    await clock.advance(7000)
    await desk.publish(3)
    await desk.stream.save_offset("ledger", 0)
    move = ("stream", "move", *NAMES)

    assert "your own loops ignore a pause" in await cli("stream", "pause", *NAMES)
    assert not (await cli("stream", "pause", *NAMES, "--json"))["changed"]
    asked = await cli(*move, "--end", stdin="n\n", status=1)
    assert "It will skip 3 events. Stop any loop of your own" in asked
    assert [1, 2, 3] == await unread(desk)
    assert "still paused: alkstore stream resume" in await cli(*move, "--end", stdin="y\n")
    assert [] == await unread(desk)
    assert "will repeat 1 event" in await cli(*move, "--since", "1h", "--yes")
    assert 1 == (await cli(*move, "--offset", first, "--yes", "--json"))["repeated"]
    done = await cli(*move, "--start", stdin="y\n")
    assert re.search(
        "oldest stored event is 1, published 2h.* will repeat 1 event", done, re.DOTALL
    )
    assert "past the end" in await cli(*move, "--offset", 99, "--yes", status=1)
    for wrong in ((), ("--start", "--offset", 0)):
        assert "pass one of" in await cli(*move, *wrong, status=2)
    assert (await cli("stream", "resume", *NAMES, "--json"))["changed"]

    assert "3 unread events" in await cli("stream", "remove", *NAMES, stdin="n\n", status=1)
    assert (await cli("stream", "remove", *NAMES, "--yes", "--json"))["removed"]
    assert "has no consumer" in await cli("stream", "remove", *NAMES, "--yes", status=1)


async def test_the_command_trims_by_age(desk, cli, clock):
    """A trim by age keeps unread events unless told otherwise, and says how many it deletes."""
    first, _ = await desk.publish(1, 2)
    await clock.advance(7000)
    await desk.publish(3)
    await desk.stream.save_offset("ledger", first)
    trim = ("stream", "trim", "orders", "--older-than", "1h")

    asked = await cli(*trim, "--include-unread", stdin="n\n", status=1)
    assert re.search("delete 2 events of stream 'orders' .* 'ledger' may not have read", asked)
    assert 1 == (await cli(*trim, "--yes", "--json"))["trimmed"]
    assert 0 == (await cli(*trim, "--consumed", "--json"))["trimmed"]
    assert 1 == (await cli(*trim, "--include-unread", "--yes", "--json"))["trimmed"]
    assert [3] == await unread(desk)
    for wrong in (("--to", 1), ("--consumed", "--include-unread")):
        await cli(*trim, *wrong, status=2)


async def test_the_command_releases_a_lock_after_asking(store, cli):
    """The question names the owner, and another token or a free lock is refused."""
    lock = await store.try_lock("import", "host-1", 86_400)
    release = ("release-lock", "import")
    assert "of 'host-1'" in await cli(*release, stdin="n\n", status=1)
    assert "not 99" in await cli(*release, "--token", 99, "--yes", status=1)
    assert 1 == len((await cli("locks", "--json"))["locks"])
    assert lock.token == (await cli(*release, "--token", lock.token, "--yes", "--json"))["token"]
    assert "is not held" in await cli(*release, "--yes", status=1)


async def test_the_page_shows_and_skips_a_blocking_event(desk, page, clock):
    """The overview leads to the consumer's error, and sending the form twice skips one event."""
    _, bad, worse = await desk.publish(1, 2, 3)
    await clock.advance(90)
    desk.errors = {2: ValueError("<b>no total</b>"), 3: ValueError("worse")}
    async with desk.running():
        await desk.reaches(state="failing")
        assert html.escape(PAGE[1:]) in (await page.get("/")).text
        shown = await page.get(PAGE)
        assert "&lt;b&gt;no total" in shown.text
        assert re.search(r"State ?failing .* Unread events ?2 .*\(1 min 30 s ago\)", text(shown))
        assert f"Blocked at event {bad} 1 failed attempt" in text(shown)

        asked = await page.get(f"/skip-event?stream=orders&consumer=ledger&offset={bad}")
        assert [2, 3] == await unread(desk)
        assert f"Event {bad} was skipped" in text(await page.post(**form(asked, "skip-event")))
        await desk.reaches(state="failing", offset=bad, attempts=1)
        assert "already past" in text(await page.post(**form(asked, "skip-event")))
        assert f"Blocked at event {worse}" in text(await page.get(PAGE))


@pytest.mark.parametrize(
    ("query", "left"),
    [
        ("to=start", [1, 2, 3]),
        ("to=offset&offset=1", [2, 3]),
        ("to=time&time=1h", [3]),
        ("to=end", []),
    ],
)
async def test_the_page_moves_a_paused_consumer(desk, page, clock, query, left):
    """The confirmation counts the events, and the consumer continues after the chosen place."""
    await desk.publish(1, 2)
    await clock.advance(7000)
    await desk.publish(3)
    async with desk.running():
        await desk.has_handled(1, 2, 3)
        shown = await page.get(PAGE)
        assert "Pause the consumer first" in text(shown)
        await page.post(**form(shown, "pause-consumer"))
        asked = await page.get(f"/move-consumer?stream=orders&consumer=ledger&{query}")
        assert f"{'repeat' if left else 'skip'} {len(left)} event" in text(asked)
        shown = await page.post(**form(asked, "move-consumer"))
        assert "was moved to offset" in text(shown)
        assert left == await unread(desk)
        assert (400 if left else 200) == (
            await page.post(**form(asked, "move-consumer"))
        ).status_code
        await page.post(**form(shown, "resume-consumer"))
        await desk.has_handled(1, 2, 3, *left)


@pytest.mark.parametrize("route", ["/trim?age=", "/move-consumer?consumer=ledger&to=time&time="])
async def test_the_page_names_a_future_time(desk, page, route):
    """A wrong year would select every event. The present is not the future."""
    await desk.stream.save_offset("ledger", *await desk.publish(1))

    assert "is in the future" in text(await page.get(f"{route}2999-01-01&stream=orders"))
    assert "is in the future" not in text(await page.get(f"{route}now&stream=orders"))


async def test_the_page_removes_a_consumer_and_trims(desk, page, clock):
    """A confirmed trim still keeps what has become unread, and a removal ends that."""
    _, last = await desk.publish(1, 2)
    await clock.advance(7000)
    await desk.stream.save_offset("search", last)
    trim = form(asked := await page.get("/trim?stream=orders&age=1h&unread=keep"), "trim")
    assert "Permanently delete 2 events" in text(asked)
    await desk.stream.save_offset("ledger", 0)
    assert "No event was deleted" in text(await page.post(**trim))
    asked = await page.get("/trim?stream=orders&age=1h&unread=delete")
    assert "'ledger' may not have read" in text(asked)
    assert "unread=delete" in form(asked, "trim")["url"]

    asked = await page.get("/remove-consumer?stream=orders&consumer=ledger")
    assert "was removed" in text(await page.post(**form(asked, "remove-consumer")))
    assert 404 == (await page.get(PAGE)).status_code
    assert "2 events were deleted" in text(await page.post(**trim))
    assert 400 == (await page.get("/trim?stream=orders&age=soon")).status_code


@pytest.mark.parametrize(
    "route",
    ["pause-consumer", "resume-consumer", "skip-event", "move-consumer", "remove-consumer", "trim"],
)
async def test_the_page_rejects_a_foreign_form(desk, page, route):
    """No action is carried out for a form from another site."""
    await desk.stream.save_offset("ledger", 0)
    query = "stream=orders&consumer=ledger&offset=0&previous=0&horizon=1"
    headers = {"sec-fetch-site": "cross-site"}
    sent = await page.post(f"/{route}?{query}", data={"a": "b"}, headers=headers)
    assert 403 == sent.status_code


async def test_the_metrics_have_the_state_and_the_failure(desk, page, clock):
    """A scrape has the facts of the consumer's page."""
    _, bad = await desk.publish(1, 2)
    await clock.advance(90)
    desk.errors[2] = ValueError("no total")
    async with desk.running():
        await desk.reaches(state="failing")
        families = text_string_to_metric_families((await page.get("/metrics")).text)

    found = {
        sample.labels.get("state", sample.name.removeprefix("alkstore_consumer_")): sample.value
        for family in families
        for sample in family.samples
        if sample.labels.get("consumer") == "ledger"
    }
    others = ("running", "stopped", "paused", "offline", "unknown")
    assert {
        "offset": 1,
        "lag_events": 1,
        "oldest_unread_age_seconds": 90,
        "failing": 1,
        **dict.fromkeys(others, 0),
        "failed_attempts": 1,
        "blocking_offset": bad,
        "failing_since_timestamp_seconds": clock.now(),
        "last_advance_timestamp_seconds": clock.now(),
    } == found
