"""After a mistake or an action, the status page says what has happened and how to go on."""

import asyncio
import re
from importlib.resources import files

import pytest
from click.testing import CliRunner
from status_page_rig import (
    fail,
    page_with_actions,  # noqa: F401 - the fixture `page`
    store_on_each_engine,  # noqa: F401 - the fixture `store`
)

from alkstore_core import App, EnqueueOpts, current_job
from alkstore_core._execution.scheduling.firing import ScheduleRunner
from alkstore_core._store.job_records.ids import digest
from alkstore_core._store.records import Records, record
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet
from alkstore_core.web import _error_groups
from alkstore_core.web._views import search

on_one_engine = pytest.mark.parametrize("store", ["sqlite"], indirect=True)


async def cli(tmp_path, line):
    """Return the output of a command on the SQLite store."""
    env = {"ALKSTORE_URL": f"sqlite:///{tmp_path}/app.db", "COLUMNS": "200"}
    return (await asyncio.to_thread(CliRunner().invoke, root, line, env=env)).output


def test_no_form_is_restored_by_the_browser():
    """Every form turns off the browser's restoring of its controls, unless it only searches or logs
    in or out.
    """
    templates = (files("alkstore_core.web") / "templates").iterdir()
    forms = [form for each in templates for form in re.findall("<form .*", each.read_text("utf-8"))]
    others = [form for form in forms if not re.search('role="search"|login|logout', form)]
    assert others
    assert [form for form in others if 'autocomplete="off"' not in form] == []


async def test_a_unique_key_finds_kept_and_dead_jobs(store, page, monkeypatch):
    """A search lists every job that had a unique key, page by page, and no job that only has its
    digest among its arguments.
    """
    app = App(store, keep_finished=3600)

    @app.task(name="ship", max_attempts=1)
    async def ship(note: str) -> None:
        assert note != "dies"

    for note, options in (
        ("first", {"unique_key": "order-17"}),
        ("dies", {"unique_key": "order-17"}),
        ("last", {"unique_key": "order-17", "unique_until": "started"}),
        (f"other {digest('order-17')}", {"unique_key": "order-18"}),
    ):
        await ship.using(**options).enqueue(note)
        await app.run(burst=True, signals=False)
    found = re.findall(r'"note": "(\w+)', await page.get("/search?q=order-17"))
    assert found == ["last", "dies", "first"]
    monkeypatch.setattr(search, "PAGE", 2)
    assert '"first"' not in await page.get("/search?q=order-17")
    assert '"first"' in await page.get(*page.urls("key_after"))


async def test_long_errors_beyond_the_limit_are_marked(store, page, monkeypatch):
    """A group whose errors could not all be compared says that they may differ."""
    await fail(store.queue("mail"), ["x" * 200] * 3)
    assert "different errors" not in await page.get("/errors")
    monkeypatch.setattr(_error_groups, "MOST_COMPARED", 1)
    monkeypatch.setattr(_error_groups, "_LOADED_AT_ONCE", 1)
    assert "may be different errors" in await page.get("/errors")


@on_one_engine
async def test_a_wrong_age_or_offset_is_shown_beside_its_field(store, page):
    """The form comes back with the typed value and the reason."""
    await store.stream("orders").save_offset("billing", await store.stream("orders").publish(1))
    move = "/move-consumer?stream=orders&consumer=billing"
    for url, name, typed in (
        ("/trim?stream=orders", "age", "soon"),
        (f"{move}&to=time", "time", "soon"),
        (f"{move}&to=offset", "offset", "x"),
        (f"{move}&to=offset", "offset", "999"),
    ):
        response = await page.client.get(f"{url}&{name}={typed}")
        assert response.status_code == 400
        field = f'name="{name}"[^>]* value="{typed}"[^>]*></label>'
        assert re.search(rf'{field}(\s*<button>.*)?\s*<p class="failure"', response.text), typed
    response = await page.client.get("/jobs?since=today&zone=Mars")
    assert (response.status_code, "Turn Local time off" in response.text) == (400, True)


@on_one_engine
async def test_schedules_lists_every_kind(store, page):
    """The menu leads to periodic tasks and queue schedules too, whose buttons return to that list.
    Run now says when the task is paused.
    """
    task = App(store).task(lambda: None, name="report", cron="@yearly")
    await ScheduleRunner(Records(store), periodic=[task._task]).fire_due(await store.now())
    await store.schedule("digest", "@every 15m", "mail", None)
    await page.get("/workers")
    assert "digest for mail" in await page.get(*page.urls("^schedules$"))
    assert "digest" not in await page.get("/schedules?prefix=rep")
    run, pause = page.urls("^run-periodic|^pause-schedule")
    assert "Schedules The schedule is paused" in await page.post(pause)
    await Fleet(store).pause("report")
    assert "Schedules Job 1 is due, but is waiting for the end of the pause" in await page.post(run)
    assert "digest" not in page.html


@on_one_engine
async def test_run_now_stays_on_the_job_and_names_a_pause(store, page):
    """Run now returns to the job's page, and does not call the job of a paused queue ready."""
    mail, task = store.queue("mail"), App(store).task(lambda: None, name="report")
    plain, ref = (
        await mail.enqueue(1, EnqueueOpts(delay=999)),
        await task.using(delay=999).enqueue(),
    )
    await Fleet(store).pause("report")
    for url, expected in (
        (f"/job?queue=mail&id={plain}", "is ready to run. Job 1 of mail"),
        (f"/job?ref={ref.id}", "is due, but is waiting for the end of the pause of"),
    ):
        await page.get(url)
        assert expected in await page.post(*page.urls("^run-now"))
        assert page.urls("^cancel")


async def test_children_have_numbers_and_arguments(store, page):
    """Succeeded children can be told apart, and a job without a result names `keep_result`."""
    app = App(store, keep_finished=3600)

    @app.task(name="resize")
    async def resize(photo: str) -> None: ...

    @app.workflow(name="album")
    async def album() -> None:
        await current_job().gather("all", [resize.bind(photo) for photo in "abc"])

    ref = await album.enqueue()
    await app.run(burst=True, signals=False)
    shown = await page.get(f"/job?ref={ref.id}&after=1")
    assert 'resize child 3 succeeded {"photo": "c"}' in shown
    assert "keep_result" in shown


@on_one_engine
async def test_jobs_of_a_silent_worker_are_marked(store, page, tmp_path):
    """The page and the command mark the running jobs of a worker that has stopped reporting."""
    job_id, now = await store.queue("mail").enqueue(1), await store.now()
    await store.queue("mail").claim_one("w")
    entry = {"host": "h", "pid": 1, "started_at": now, "loops": [{"id": "w"}]}
    entry |= {"queues": [["mail", "w", 1, 1, False]], "jobs": [["mail", job_id, 1, now]]}
    for silence, is_marked in ((-60, False), (30, True)):
        write = record("worker/1", entry | {"seen_at": now - silence})
        await (await Records(store).writer()).put_records([write])
        for shown in (await page.get("/workers"), await cli(tmp_path, "workers")):
            assert ("may have died" in shown.rpartition("Running jobs")[2]) == is_marked


@on_one_engine
async def test_a_mistyped_queue_cannot_be_paused(store, page):
    """An unknown name is called unknown and has no Pause button, unlike an idle task."""
    app = App(store)
    app.task(lambda: None, name="report")
    await app.run(burst=True, signals=False)
    assert "Nothing is known by this name" in await page.get("/queue?queue=reprot")
    assert not page.urls("^pause")
    assert "Nothing is known" not in await page.get("/queue?queue=report")
    assert page.urls("^pause")
    await Fleet(store).pause("reprot")
    await page.get("/queue?queue=reprot")
    assert page.urls("^resume")


@on_one_engine
async def test_a_search_reads_what_people_type(store, page, tmp_path):
    """An id may follow `#` or `job`, and `=` may have spaces. A reversed period gets a hint."""
    await store.queue("mail").enqueue_many([{"order": 1}, {"order": 4711}])
    for text in ("%232", "job 2", "Job %232"):
        assert "Job with this id" in await page.get(f"/search?q={text}")
    assert '{"order": 4711}' in await page.get("/search?q=order = 4711")
    assert "Until is not after Since" in await page.get("/jobs?since=1d&until=2d")
    assert "Until is not after" not in await page.get("/jobs?since=2d&until=1d")
    assert "--until is not after --since" in await cli(tmp_path, "search --since 1d --until 2d")
    assert "is not after" not in await cli(tmp_path, "search --since 2d --until 1d")
