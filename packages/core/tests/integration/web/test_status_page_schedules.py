"""The status page lists, runs, pauses and deletes schedules."""

from status_page_rig import (
    page_with_actions,  # noqa: F401 - the fixture `page`
    store_on_each_engine,  # noqa: F401 - the fixture `store`
)

from alkstore_core._execution.scheduling.firing import ScheduleRunner
from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.web._views import schedules
from alkstore_core.worker import App


async def test_task_schedules_can_be_listed_run_and_deleted(store, page, monkeypatch):
    """The status page lists task schedules page by page, filtered by a prefix of their names. A
    schedule's buttons run or delete it, and then return to the same filtered page.
    """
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


async def test_pause_button_affects_only_its_own_schedule(store, page):
    """The status page lists a periodic task and a task schedule that have the same name. Pausing or
    resuming one of them leaves the other unchanged.
    """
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
