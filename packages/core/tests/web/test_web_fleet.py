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
        "act-on-selection",
        "delete-group",
        "confirm-delete",
        "rerun",
        "signal",
        "send-message",
        "discard-message",
    ],
)
async def test_actions_must_be_enabled_and_reject_unauthorized_requests(client, logged_in, action):
    """A request for an action, such as pausing a queue, gets 404 unless the status page was created
    with `actions=True`. With that option, a request without a login gets 401, a forged form gets
    403, and a GET gets 405. The cases vary the action.
    """
    url = f"/{action}?queue=q&id=1"
    browser, token = await logged_in(actions=True)
    data = {"form_token": token}
    get = 400 if action.endswith("-group") else 405  # A group's GET is its confirmation.
    responses = [
        await (await client()).post(url, data=data),
        await (await client(bearer=None, actions=True)).post(url, data=data),
        await browser.post(url, data={"form_token": "wrong"}),
        await browser.post(url, data=data, headers={"sec-fetch-site": "cross-site"}),
        await browser.get(url),
    ]
    assert [response.status_code for response in responses] == [404, 401, 403, 403, get]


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
async def test_pages_work_on_an_engine_without_records(client, dies, url, text):
    """The status page runs on an older engine that cannot store records (key-value data, such as
    the list of workers). Pages such as `/workers` and `/errors` still load instead of failing.
    """
    await dies("q")
    assert (await (await client(bearer=None)).get(url)).status_code == 401
    page = (await (await client()).get(url)).raise_for_status().text
    assert text in page
    assert 'method="post"' not in page


async def test_pausing_is_unavailable_on_an_engine_without_records(client):
    """On an older engine that cannot store records (key-value data), a queue's page has no Pause
    button, and a POST to `/pause` gets 501.
    """
    browser = await client(actions=True)
    assert "Pause" not in (await browser.get("/queue?queue=q")).text
    assert (await browser.post("/pause?queue=q", data={"x": ""})).status_code == 501


@pytest.mark.parametrize(
    "url", ["/?period=x", "/search?q=%00", "/retries?after=x", "/errors?queue=", "/jobs?action=x"]
)
async def test_malformed_parameters_get_400(look, url):
    """A request to the status page has an invalid query parameter, as in `/?period=x` or
    `/retries?after=x`. The response is 400.
    """
    assert (await look(url)).status_code == 400


@pytest.mark.parametrize("name", ["since", "arg", "header", "ref", "state", "task"])
async def test_a_bad_filter_stays_in_the_form(look, name):
    """An operator searches for jobs on the status page with an invalid filter value that contains
    HTML. The response is a 400 page that shows the value, HTML-escaped, in an error message. The
    search form keeps everything that was typed.
    """
    value = "<oops>" * (999 if name == "task" else 1)
    page = await look("/jobs", **{name: value, "text": "kept"}, action="cancel")
    assert page.status_code == 400
    assert re.search(r'id="problem">[^<]*&lt;oops&gt;', page.text)
    assert {html.escape(value), "kept"} <= set(re.findall(r'value="([^"]*)"', page.text))
    assert 'method="post"' not in page.text


async def test_a_search_that_times_out_can_be_continued(look, dies, monkeypatch):
    """A job search on the status page matches two jobs, but times out after finding one. The page
    shows that job and a link to continue. Following the link shows the other job.
    """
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


async def test_the_raw_body_of_a_celery_message_is_never_shown(look, store):
    """A queue holds a Celery message whose encoded body contains a password. Neither the body nor
    the password appears in the status page's job lists, job details or payload download. The job's
    details still show the Celery task's name.
    """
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


async def test_a_group_redrive_that_fails_reports_its_progress(client, store, engine, dies):
    """The status page groups dead jobs by their error. An operator redrives a group of three jobs,
    and the database connection is lost for one of them. The response is a 503 page that says "At
    least 2 of 3 jobs" were redriven, and one job stays dead.
    """
    await dies("q", 3)
    (group,) = await error_groups(store, "q")
    engine.faults["redrive"].append(DatabaseError("connection lost"))
    url = f"/redrive-group?queue=q&group={group.key}&through=3"
    response = await (await client(actions=True)).post(url, data={"x": ""})
    assert response.status_code == 503
    assert "At least 2 of 3 jobs" in response.text
    assert (await store.queue("q").stats()).dead == 1
