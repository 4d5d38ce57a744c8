"""Access to the fleet pages and forms, and how they behave on an engine without records."""

import base64
import html
import re

import pytest

from alkstore_core import DatabaseError
from alkstore_core.fleet import Fleet, SearchTimeout
from alkstore_core.web._error_groups import error_groups


@pytest.mark.parametrize(
    "action",
    [
        "pause",
        "resume",
        "cancel",
        "run-now",
        "run-periodic",
        "redrive-group",
        "run-schedule",
        "pause-schedule",
        "resume-schedule",
        "unschedule",
        "act-on-jobs",
        "rerun",
        "signal",
    ],
)
async def test_actions_are_protected(client, logged_in, action):
    """An action needs the opt-in, a login, the form token and a same-origin request."""
    url = f"/{action}?queue=q&id=1"
    browser, token = await logged_in(actions=True)
    data = {"form_token": token}
    responses = [
        await (await client()).post(url, data=data),
        await (await client(bearer=None, actions=True)).post(url, data=data),
        await browser.post(url, data={"form_token": "wrong"}),
        await browser.post(url, data=data, headers={"sec-fetch-site": "cross-site"}),
        await browser.get(url),
    ]
    assert [response.status_code for response in responses] == [404, 401, 403, 403, 405]


@pytest.mark.parametrize(
    ("url", "text"),
    [
        ("/workers", "upgrade the engine"),
        ("/schedules", "No task schedules"),
        ("/retries", "No retries"),
        ("/errors", "boom"),
        ("/search?q=OOM", "boom"),
        ("/jobs?state=dead&action=redrive", "boom"),
        ("/metrics", "alkstore_"),
    ],
)
async def test_pages_without_records(client, dies, url, text):
    """The pages need a login, are read-only by default, and work on a 0.1 engine."""
    await dies("q")
    assert (await (await client(bearer=None)).get(url)).status_code == 401
    page = (await (await client()).get(url)).raise_for_status().text
    assert text in page
    assert 'method="post"' not in page


async def test_pause_without_records(client):
    """The button is hidden, and a script gets 501 instead of a database outage."""
    browser = await client(actions=True)
    assert "Pause" not in (await browser.get("/queue?queue=q")).text
    assert (await browser.post("/pause?queue=q", data={"x": ""})).status_code == 501


@pytest.mark.parametrize(
    "url", ["/?period=x", "/search?q=%00", "/retries?after=x", "/errors?queue=", "/jobs?action=x"]
)
async def test_bad_parameters(look, url):
    """Malformed parameters get 400."""
    assert (await look(url)).status_code == 400


@pytest.mark.parametrize("name", ["since", "arg", "header", "ref", "state", "task"])
async def test_a_bad_filter_stays_in_the_form(look, name):
    """The message names the mistake, and nothing that was typed is lost."""
    value = "<oops>" * (999 if name == "task" else 1)
    page = await look("/jobs", **{name: value, "text": "kept"}, action="cancel")
    assert page.status_code == 400
    assert re.search(r'id="problem">[^<]*&lt;oops&gt;', page.text)
    assert {html.escape(value), "kept"} <= set(re.findall(r'value="([^"]*)"', page.text))
    assert 'method="post"' not in page.text


async def test_a_search_that_stops_can_be_continued(look, dies, monkeypatch):
    """The page shows what was found so far, and a link that goes on from there."""
    await dies("q", 2)
    search = Fleet.search

    async def slow(fleet, *arguments, **options):
        error = SearchTimeout("stopped; add a task")
        error.found = (await search(fleet, *arguments, **options))[:1]
        error.cursor = error.found[0].cursor
        raise error

    with monkeypatch.context() as patch:
        patch.setattr(Fleet, "search", slow)
        page = (await look("/jobs", text="boom")).raise_for_status().text
    assert "Stopped; add a task" in page
    rest = await look(html.unescape(re.search(r'href="([^"]+)" id="next"', page)[1]))
    assert re.findall(r'data-key="job:(\d+)"', page + rest.text) == ["2", "1"]


async def test_a_celery_message_is_never_shown(look, store):
    """Lists, pages and downloads have the call instead, so redacted arguments stay hidden."""
    body = base64.b64encode(b'[["hunter2"], {}, {}]').decode()
    message = {
        "body": body,
        "content-type": "application/json",
        "headers": {"task": "shop.login", "id": "the-id", "argsrepr": "(<b>,)", "kwargsrepr": "{}"},
        "properties": {"delivery_info": {}, "body_encoding": "base64"},
    }
    await store.queue("celery").enqueue(message)
    for path in ("/job-payload", "/queue", "/jobs", "/job"):
        page = (await look(path, queue="celery", id=1)).raise_for_status().text
        assert not re.search(f"hunter2|{body[:12]}", page)
    assert re.search(r"shop\.login</h1>.*the-id", page, re.DOTALL)
    assert "<b>" not in page


async def test_interrupted_group_redrive(client, store, engine, dies):
    """A database failure reports how far the redrive got."""
    await dies("q", 3)
    (group,) = await error_groups(store, "q")
    engine.faults["redrive"].append(DatabaseError("connection lost"))
    url = f"/redrive-group?queue=q&group={group.key}&through=3"
    response = await (await client(actions=True)).post(url, data={"x": ""})
    assert response.status_code == 503
    assert "At least 2 of 3 jobs" in response.text
    assert (await store.queue("q").stats()).dead == 1
