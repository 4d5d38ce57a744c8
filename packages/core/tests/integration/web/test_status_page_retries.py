"""Retrying jobs in searches and on the status page, and the progress of an action on many jobs."""

from types import SimpleNamespace

import pytest
from status_page_rig import fail, page_with_actions  # noqa: F401 - the fixture `page`

from alkstore_core import EnqueueOpts, ManualClock
from alkstore_core._state import frameworks
from alkstore_core.fleet import Fleet, JobFilter
from alkstore_core.fleet._bulk import Plan
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(1_800_000_000)


@pytest.fixture
async def outage(store, monkeypatch):
    """Two retrying jobs and a delayed one in a task, a workflow, a queue, an outbox and Celery."""
    app, later = App(store), EnqueueOpts(delay=600)

    async def charge(order: int) -> None:
        raise ConnectionError("<b>gateway down")

    async def checkout(order: int) -> None:
        await (
            current_job().step("charge", charge, order)
            if order
            else current_job().sleep("nap", 600)
        )

    task = app.task(charge, name="task", backoff=600)
    flow = app.workflow(checkout, name="flow", backoff=600)
    for order in (1, 2):
        await task.enqueue(order)
        await flow.enqueue(order)
    await flow.enqueue(0)
    await task.using(delay=600).enqueue(0)
    await drain(app, collect_errors=True)
    plain, hooks = store.queue("plain"), store.outbox("hooks")
    for target, source in ((plain, plain), (hooks, hooks.backing)):
        for opts in (EnqueueOpts(), EnqueueOpts(), later):
            await target.enqueue(0, opts)
        for handle in await source.claim_batch("w", 2):
            await handle.retry("refused", 600)

    def read(payload):
        retries = frameworks.envelope(payload)["headers"]["retries"]
        return frameworks.TaskCall("pay", "id", {}, retries=retries, error="HTTP 503")

    celery = SimpleNamespace(read=read, rewrite=lambda job, _: job.payload)
    monkeypatch.setattr(frameworks, "_load", lambda _: celery)
    for retries in (1, 2, 0):
        headers = {"task": "pay", "retries": retries}
        message = {"body": "", "headers": headers, "properties": {"delivery_info": {}}}
        await store.queue("celery").enqueue(message, later)


@pytest.mark.usefixtures("outage")
async def test_the_state_retrying_selects_retries_of_every_kind(store):
    """An action on the state `retrying` reaches each kind of retry, but no other delayed job."""
    fleet = Fleet(store)
    found = await fleet.search(state="retrying")
    assert [(job.state, job.waiting_for.kind) for job in found] == [("pending", "retry")] * 10
    for name in ("task", "flow", "plain", "hooks", "celery"):
        assert (await fleet.run_now_matching(queue=name, state="retrying")).done == 2
    assert await fleet.count_matching(state="retrying") == 0
    assert await fleet.count_matching(state="delayed") == 5


@in_memory
@pytest.mark.usefixtures("outage")
async def test_tables_count_retrying_jobs_apart_from_delayed_ones(store, page):
    """The pages have a count of retrying jobs while there are any, and `Delayed` omits them."""
    overview = await page.get("/")
    for name in ("task", "flow", "plain", "hooks outbox", "celery"):
        assert f"{name} 0 \N{EN DASH} 1 2 0" in overview
    assert "Delayed 1 Retrying 2 Running 0" in await page.get("/queue?queue=flow")
    assert "Backlog Retrying Dead" in await page.get("/tasks")
    assert {"retries?queue=flow", "jobs?task=pay&state=retrying"} <= {*page.urls("retr")}
    assert "Pending 15 Retrying 10 Waiting (suspended) 1" in await page.get("/jobs")
    for name in ("plain", "hooks", "task", "flow"):
        await Fleet(store).cancel_matching(queue=name, state="retrying")
    assert "Delayed 1 Running 0" in await page.get("/queue?queue=plain")


@pytest.mark.usefixtures("outage")
async def test_retries_are_grouped_by_error(page):
    """The Retries view has a group for each error, even that of a step, which lists its jobs."""
    text = await page.get("/retries")
    for group in (
        "ConnectionError: <b>gateway down task 2",
        "step 'charge': ConnectionError: <b>gateway down flow 2",
        "refused plain 2",
        "refused hooks",
        "HTTP 503 pay in celery 2",
    ):
        assert group in text
    groups = {*page.urls("group=")}
    assert len(groups) == 5
    for group in groups:
        await page.get(group)
        assert len(page.urls(r"^job\?")) == 2
    assert "refused" not in await page.get("/retries?queue=flow")
    assert len(page.urls(r"^job\?")) == 2


@in_memory
async def test_a_group_of_retries_is_read_in_bounded_pages(store, page, monkeypatch):
    """A group's count is marked if its queue was read in part, and its pages miss no job."""
    monkeypatch.setattr("alkstore_core.web._views.failures.MOST_READ", 8)
    monkeypatch.setattr("alkstore_core.web._views.failures.PAGE", 3)
    monkeypatch.setattr("alkstore_core.web._retries._BATCH", 2)
    errors = ["refused", *(f"no order {n}" for n in range(7000, 7010))]
    ids = await fail(store.queue("q"), errors, 600)
    assert "no order # similar errors q 7+" in await page.get("/retries")
    found, following = [], page.urls("group=")
    while following:
        await page.get(following[0])
        found += page.urls(r"^job\?")
        following = page.urls("after=")
    assert found == [f"job?queue=q&id={n}" for n in ids[1:]]


@in_memory
@pytest.mark.parametrize("action", ["cancel", "run_now", "redrive", "rerun", "delete_dead"])
async def test_every_bulk_action_reports_its_progress(store, action, monkeypatch):
    """A plan reports a growing number of jobs, which ends at its count."""
    monkeypatch.setattr("alkstore_core.fleet._bulk.BATCH", 2)
    app, reports = App(store), []

    @app.task(name="task", max_attempts=2 if action in {"cancel", "run_now"} else 1, backoff=600)
    async def task() -> None:
        raise ValueError

    async def report(handled):
        reports.append(handled)

    for _ in range(5):
        await task.enqueue()
    await drain(app, collect_errors=True)
    await (await Plan.read(Fleet(store), action, JobFilter())).apply(report)
    assert reports == ([1, 2, 3, 4, 5] if action in {"run_now", "redrive"} else [2, 4, 5])


@in_memory
@pytest.mark.parametrize("link", ["action=redrive", "redrive-group", "delete-group"])
async def test_the_page_serves_the_progress_of_a_confirmed_action(store, page, link, monkeypatch):
    """The progress of an action is stored under its form, which still cannot be sent twice."""
    monkeypatch.setattr("alkstore_core.web._views.progress.SAVE_S", 0)
    await fail(store.queue("q"), ["boom"] * 3)
    await page.get("/errors" if "group" in link else "/jobs?queue=q")
    await page.get(page.urls(link)[0])
    target, once = page.urls("count=")[0], page.once()
    assert (await page.client.get("/progress", params=once)).json() is None
    await page.post(target, **once, ids="1.2.3")
    assert (await page.client.get("/progress", params=once)).json() == {"handled": 3, "total": 3}
    assert "Already sent" in await page.post(target, **once, ids="1.2.3")
