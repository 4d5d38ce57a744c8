"""The status page's redrive and purge actions, and their protection against forged requests."""

from __future__ import annotations

import html
import re

import pytest
from webforms import form_token

from alkstore_core.errors import DatabaseError


def told(page):
    """Return the text of the page's confirmation message."""
    (text,) = re.findall(r'id="done">(.*?)</p>', page, flags=re.DOTALL)
    return " ".join(html.unescape(re.sub(r"<[^>]+>", "", text)).split())


@pytest.fixture
def send(logged_in):
    """Return a function that sends a form as a browser does, and follows the answer."""

    async def post(path, fields):
        browser, token = await logged_in(actions=True)
        answer = await browser.post(path, data={"form_token": token, **fields})
        if answer.status_code != 303:
            return answer
        return await browser.get("/" + answer.headers["location"])

    return post


async def left(store, name="q"):
    """Return the queue's numbers of dead and ready jobs."""
    stats = await store.queue(name).stats()
    return stats.dead, stats.ready


async def test_redriving_one_job_shows_its_new_id(send, store, dies):
    """An operator redrives one of three dead jobs on the status page. That job becomes ready under
    a new id, and the confirmation message gives both the old id and the new one.
    """
    await dies("q", 3)
    page = await send("/redrive?queue=q", {"one": "2"})
    assert "Job 2 was redriven as job 4." == told(page.text)
    assert (2, 1) == await left(store)


async def test_redriving_from_a_jobs_page_leads_to_the_new_job(send, store, dies):
    """An operator views a dead job on the status page and redrives it from there. The redrive gives
    the job a new id, and the browser is redirected to the page for that id.
    """
    await dies("q")
    page = await send("/redrive?queue=q", {"one": "1", "from": "job"})
    assert "Job 1 was redriven as job 2." == told(page.text)
    assert '<h1><span class="quiet">Job</span> 2 ' in page.text


async def test_only_the_selected_jobs_are_redriven(send, store, dies):
    """The status page lists five dead jobs, and an operator ticks two and submits them for a
    redrive. Those two are redriven, and the other three stay dead.
    """
    await dies("q", 5)
    page = await send("/redrive?queue=q", {"id": ["2", "4"], "shown": ["1", "2", "3", "4", "5"]})
    assert "2 jobs were redriven with new ids." == told(page.text)
    assert [1, 3, 5] == [job.id for job in await store.queue("q").dead_jobs()]


async def test_redrive_all_covers_only_the_jobs_shown(send, store, dies):
    """A queue has four dead jobs. A redrive form from the status page says that only three of them
    were shown to the operator, who pressed the button that redrives all. Those three jobs are
    redriven, and the job that was not shown stays dead.
    """
    await dies("q", 4)
    page = await send("/redrive?queue=q", {"shown": ["1", "2", "3"], "id": ["1"], "all": "yes"})
    assert "3 jobs were redriven with new ids." == told(page.text)
    assert (1, 3) == await left(store)


@pytest.mark.parametrize(
    ("ids", "said"),
    [
        (["1", "2"], "1 job was redriven with a new id. 1 was already redriven or deleted"),
        (["1"], "The job was already redriven or deleted"),
        (["1", "77"], "The jobs were already redriven or deleted"),
    ],
)
async def test_jobs_that_are_no_longer_dead_are_reported_separately(send, store, dies, ids, said):
    """On the status page, an operator submits two jobs for a redrive, but one has already been
    redriven. The confirmation says that one job was redriven now, and that one was "already
    redriven or deleted". The cases vary the submitted ids.
    """
    await dies("q", 2)
    await store.queue("q").redrive(1)
    assert told((await send("/redrive?queue=q", {"id": ids})).text).startswith(said)


async def test_repeated_ids_count_once(send, dies):
    """A redrive request to the status page lists the dead jobs 1, 1 and 2. The confirmation says
    that two jobs were redriven, not three.
    """
    await dies("q", 2)
    page = await send("/redrive?queue=q", {"id": ["1", "1", "2"]})
    assert "2 jobs were redriven with new ids." == told(page.text)


async def test_a_dead_outbox_message_can_be_redriven(send, store):
    """An outbox has a dead message, and an operator redrives it on the status page. The message
    becomes ready for delivery again.
    """
    outbox = store.outbox("hooks")
    await outbox.enqueue(1)
    await (await outbox.backing.claim_one("w")).fail()
    page = await send("/redrive?outbox=hooks", {"one": "1"})
    assert "Job 1 was redriven" in told(page.text)
    assert (0, 1) == ((s := await outbox.backing.stats()).dead, s.ready)


@pytest.mark.parametrize(
    "fields",
    [{}, {"all": "yes"}, {"id": ["x"]}, {"id": ["1", "-1"]}, {"one": ""}, {"shown": ["1"]}],
)
async def test_a_redrive_without_valid_ids_is_rejected(send, store, dies, fields):
    """A redrive request to the status page selects no job, or has an invalid job id such as "x".
    The response is 400, and every dead job stays dead.
    """
    await dies("q", 2)
    assert 400 == (await send("/redrive?queue=q", fields)).status_code
    assert (2, 0) == await left(store)


@pytest.mark.parametrize(
    ("path", "fields"),
    [
        ("/redrive?queue=q&after=x", {"one": "1"}),
        ("/redrive?queue=q&after=-1", {"id": ["1", "2"]}),
        ("/redrive?queue=q", {"one": "1", "from": ["job", "job"]}),
        ("/redrive?queue=q&outbox=q", {"one": "1"}),
        ("/redrive", {"one": "1"}),
        ("/redrive?queue=", {"one": "1"}),
        ("/redrive?queue=q", {"id": ["1", "x"]}),
        ("/purge?queue=q", {"age": ["all", "all"], "sure": "yes"}),
        ("/purge?queue=q", {"age": "all", "sure": ["yes", "yes"]}),
        ("/purge?queue=q&outbox=q", {"age": "all", "sure": "yes"}),
        ("/purge", {"age": "all", "sure": "yes"}),
        ("/purge?queue=", {"age": "all", "sure": "yes"}),
    ],
)
async def test_a_malformed_action_changes_nothing(send, store, dies, path, fields):
    """A request asks the status page to redrive or delete dead jobs, but has malformed parameters:
    for example, it names no queue. The response is 400, and every dead job stays as it was.
    """
    await dies("q", 2)
    assert 400 == (await send(path, fields)).status_code
    assert (2, 0) == await left(store)


async def test_a_redrive_that_fails_midway_reports_its_progress(send, store, dies, engine):
    """An operator redrives three dead jobs on the status page, and the database fails on the third.
    The response is a 503 page. It says that two jobs were redriven, and that it is unknown whether
    the third was.
    """
    await dies("q", 3)
    redriven = engine.auto.redrive

    async def redrive(queue, job_id, *, wake=()):
        if job_id == 3:
            raise DatabaseError("the server is gone")
        return await redriven(queue, job_id, wake=wake)

    engine.auto.redrive = redrive
    answer = await send("/redrive?queue=q", {"id": ["1", "2", "3"]})
    assert 503 == answer.status_code
    assert "2 redriven and 0 already gone when the database failed at job 3" in answer.text
    assert "Whether that job was redriven is unknown" in answer.text


@pytest.mark.parametrize(
    ("age", "deleted"), [("all", 3), ("hour", 2), ("day", 1), ("week", 0), ("month", 0)]
)
async def test_purge_deletes_dead_jobs_older_than_the_chosen_age(
    send, store, dies, clock, age, deleted
):
    """Three jobs died at different times. On the status page, an operator asks to delete the dead
    jobs that are older than a chosen age, such as one hour. Only those jobs are deleted, and the
    confirmation says how many.
    """
    await dies("q")
    await clock.advance(86_400)
    await dies("q")
    await clock.advance(3_601)
    await dies("q")
    page = await send("/purge?queue=q", {"age": age, "sure": "yes"})
    assert (3 - deleted, 0) == await left(store)
    expected = {0: "No dead jobs of that age are left to delete.", 1: "1 dead job was deleted."}
    assert expected.get(deleted, f"{deleted} dead jobs were deleted.") == told(page.text)


@pytest.mark.parametrize(
    "fields",
    [{"age": "all"}, {"sure": "yes"}, {"age": "", "sure": "yes"}, {"age": "x", "sure": "yes"}],
)
async def test_purge_requires_an_age_and_a_confirmation(send, store, dies, fields):
    """The status page's form for deleting dead jobs needs a minimum age and a ticked confirmation
    box. If the age is missing or invalid, or the box is not ticked, the response is 400 and nothing
    is deleted.
    """
    await dies("q")
    answer = await send("/purge?queue=q", fields)
    assert (400, True) == (answer.status_code, "Nothing was deleted" in answer.text)
    assert (1, 0) == await left(store)


async def test_a_request_with_a_bearer_token_needs_no_form_token(client, store, dies):
    """A script sends the status page's access token in an `Authorization: Bearer` header. It can
    redrive a job without the anti-forgery token that a browser's form must include.
    """
    await dies("q")
    browser = await client(actions=True)
    assert 303 == (await browser.post("/redrive?queue=q", data={"one": "1"})).status_code
    assert (0, 1) == await left(store)


@pytest.mark.parametrize("token", ["", "0" * 64, "é", "\ud800"])
async def test_a_form_with_a_wrong_form_token_is_rejected(logged_in, store, dies, token):
    """A logged-in browser submits one of the status page's forms with a wrong anti-forgery token.
    The response is 403, and the requested action is not carried out.
    """
    await dies("q")
    browser, _ = await logged_in(actions=True)
    for path in ("/redrive?queue=q", "/purge?queue=q", "/logout"):
        fields = {"form_token": token.encode("utf-8", "surrogatepass"), "one": "1", "age": "all"}
        assert 403 == (await browser.post(path, data={**fields, "sure": "yes"})).status_code
    assert (1, 0) == await left(store)


async def test_the_form_token_of_another_session_is_rejected(
    client, make_app, logged_in, store, dies
):
    """Two browsers are logged in to the status page. One submits a form with the anti-forgery token
    that was issued to the other, and gets 403.
    """
    await dies("q")
    browser, _ = await logged_in(actions=True)
    _, other = await logged_in(actions=True)
    answer = await browser.post("/redrive?queue=q", data={"form_token": other, "one": "1"})
    assert 403 == answer.status_code


@pytest.mark.parametrize("site", ["cross-site", "same-site"])
async def test_a_post_from_another_site_is_rejected(logged_in, store, dies, site):
    """A logged-in browser posts a valid redrive form to the status page, but its `Sec-Fetch-Site`
    header says that the form came from another origin. The response is 403, and the job stays dead.
    """
    await dies("q")
    browser, token = await logged_in(actions=True)
    answer = await browser.post(
        "/redrive?queue=q",
        data={"form_token": token, "one": "1"},
        headers={"sec-fetch-site": site},
    )
    assert 403 == answer.status_code
    assert (1, 0) == await left(store)


async def test_a_page_without_a_login_still_requires_a_form_token(client, store, dies):
    """A status page is created with `insecure_without_token=True`, so it needs no login. A redrive
    request without an anti-forgery token still gets 403. The same request succeeds with the token
    from one of the page's forms.
    """
    await dies("q", 2)
    open_to_all = {"token": None, "insecure_without_token": True, "actions": True}
    browser = await client(bearer=None, **open_to_all)
    page = await browser.get("/queue?queue=q&state=dead")
    assert 403 == (await browser.post("/redrive?queue=q", data={"one": "1"})).status_code
    fields = {"one": "1", "form_token": form_token(page.text)}
    assert 303 == (await browser.post("/redrive?queue=q", data=fields)).status_code
    assert (1, 1) == await left(store)


async def test_get_requests_cannot_trigger_actions(logged_in, store, dies):
    """A logged-in browser sends GET instead of POST to an action of the status page, such as
    `/redrive` or `/purge`. The response is 405 and nothing changes, even though the parameters are
    valid.
    """
    await dies("q")
    browser, token = await logged_in(actions=True)
    for path in ("/redrive", "/purge", "/logout", "/login"):
        parameters = {"queue": "q", "one": "1", "age": "all", "sure": "yes", "form_token": token}
        assert 405 == (await browser.get(path, params=parameters)).status_code
    assert (1, 0) == await left(store)


async def test_oversized_and_malformed_forms_are_rejected(logged_in):
    """A POST to the status page gets 413 if its form is too large, and 415 if its body is JSON. It
    gets 400 if the form has too many fields or repeats its anti-forgery token.
    """
    browser, token = await logged_in(actions=True)
    path = "/redrive?queue=q"
    assert 413 == (await browser.post(path, data={"id": "1" * 70_000})).status_code
    assert 415 == (await browser.post(path, json={"id": 1})).status_code
    assert 400 == (await browser.post(path, data={"form_token": [token, token]})).status_code
    assert 400 == (await browser.post(path, data={"id": ["1"] * 2_000})).status_code


@pytest.mark.parametrize("done", ["redriven:9:0", "redriven:9:0.", "redriven:9:0." + "0" * 64, "."])
async def test_a_forged_confirmation_message_is_not_shown(look, done):
    """After an action, the status page shows a confirmation message that comes from a signed `done`
    parameter in the URL. If that parameter lacks a valid signature, the page loads without the
    message.
    """
    page = await look("/queue", queue="q", state="dead", done=done)
    assert 200 == page.status_code
    assert 'id="done"' not in page.text
