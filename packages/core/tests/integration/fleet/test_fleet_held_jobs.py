"""What the metrics, `doctor`, search, the commands and the status page show of held jobs."""

import asyncio
import html
import json
import re

import httpx
import pytest
from click.testing import CliRunner

from alkstore_core import InvalidArgument, ManualClock, open_store
from alkstore_core._state.flows import holds
from alkstore_core._store.records import Records
from alkstore_core.cli._root import root
from alkstore_core.copying import copy_store
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._bulk import Plan
from alkstore_core.fleet._checks.attention import needs_attention
from alkstore_core.fleet._filter import JobFilter
from alkstore_core.overview import overview
from alkstore_core.prometheus import metrics_text
from alkstore_core.support.stored_names import HELD_PREFIX
from alkstore_core.web import status_app
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain

TOKEN = "a-token-of-sixteen-characters"
MARKUP = "<b>[red]pay"

on_sqlite = pytest.mark.parametrize("url", ["sqlite"], indirect=True)


@pytest.fixture
def clock():
    """A clock in the past, so that the commands, which use the real one, see no future times."""
    return ManualClock(1_700_000_000)


class Shop:
    """Workflows that run the test's `body`. The first one charges and waits for a signal."""

    def __init__(self, store):
        self.store, self.fleet = store, Fleet(store)
        self.app, self.body = App(store, keep_finished="3650d", grace=0, queues=["slow"]), first

        async def flow() -> None:
            await self.body(current_job())

        self.order = self.app.workflow(flow, name="order")
        self.refund = self.app.workflow(flow, name="refund")

    async def run(self, body=None):
        """Run the ready jobs as a worker does."""
        self.body = body or self.body
        await drain(self.app, collect_errors=True, replay=False)

    async def held(self, *tasks, body=None):
        """Start a job of each task, and replay it with other code."""
        refs = [await task.enqueue() for task in tasks]
        await self.run(first)
        for ref in refs:
            job = (await self.fleet.task_job(ref.id)).job
            await self.fleet.run_now(job.queue, job.id)
        await self.run(body or renamed)
        return refs

    async def found(self, **filters):
        """Return the refs of the held jobs."""
        return {job.ref for job in await self.fleet.search(state="held", **filters)}


async def first(job):
    """The code with which the jobs start."""
    await job.step("charge", int)
    await job.wait_for("go")


async def renamed(job):
    """Code that contradicts their history."""
    await job.step(MARKUP, int)


@pytest.fixture
def shop(store):
    """The workflows, on each engine."""
    return Shop(store)


async def counts(store):
    """Return the gauge of held jobs by queue."""
    found = re.findall(
        r'^alkstore_queue_held_jobs{queue="(.*)"} (.*)', await metrics_text(store), re.MULTILINE
    )
    return {queue: float(value) for queue, value in found}


async def findings(store):
    """Return the findings about held jobs by queue."""
    found = await needs_attention(store, await overview(store))
    return {each.subject.name: each for each in found if each.code == "queue.held"}


async def page(store, address):
    """Return the text of a page, in which no name has become markup."""
    async with httpx.AsyncClient(
        transport=httpx.ASGITransport(status_app(store, token=TOKEN, actions=True)),
        base_url="http://page.test",
        headers={"Authorization": f"Bearer {TOKEN}"},
    ) as client:
        text = (await client.get(address)).raise_for_status().text
    assert "<b>" not in text
    return " ".join(html.unescape(re.sub("<[^>]+>", " ", text)).split())


async def command(url, line):
    """Return the output of a command."""
    env = {"ALKSTORE_URL": url, "COLUMNS": "1000"}
    result = await asyncio.to_thread(CliRunner().invoke, root, line, None, env, False)
    return result.output


async def test_held_jobs_gauge_counts_each_queue(shop, store):
    """Workflow jobs are held in two queues, and no worker is running. The Prometheus gauge of held
    jobs has a count for each queue. A job leaves the count as soon as it is cancelled, or is made
    ready with Run now.
    """
    one, two, _, _ = await shop.held(*[shop.order] * 3, shop.refund.using(queue="slow"))
    assert await counts(store) == {"order": 3, "refund@slow": 1}
    await one.cancel()
    await shop.fleet.run_now_matching(ref=two.id, state="held")
    assert await counts(store) == {"order": 1, "refund@slow": 1}
    await shop.fleet.run_now_matching(state="held")
    await shop.run(first)
    assert await counts(store) == await findings(store) == {}
    assert [each async for each in Records(store).scan(HELD_PREFIX) if each.owner != one.id] == []


async def test_held_jobs_gauge_is_capped_per_queue_and_skips_formerly_held_jobs(
    shop, store, monkeypatch
):
    """The Prometheus gauge of held workflow jobs stops counting at a limit, which this test sets to
    two. A queue with three held jobs reports two, and its four formerly held jobs do not use up the
    limit. The limit applies to each queue separately, so another queue still reports its one held
    job.
    """
    monkeypatch.setattr(holds, "COUNTED", 2)
    refs = await shop.held(*[shop.order] * 7, shop.refund)
    for ref in sorted(each.id for each in refs[:7])[:4]:
        await shop.fleet.run_now_matching(ref=ref)
    assert await counts(store) == {"order": 2, "refund": 1}


async def test_the_warning_about_held_jobs_gives_the_cause_and_the_remedy(shop, store):
    """Two workflow jobs in one queue are held, because their code no longer matches their saved
    steps. The status page shows a single warning for the queue. The warning gives that cause, and
    an `alkstore search` command that tries the held jobs again.
    """
    grouped = shop.order.using(group="acme")
    oldest, _ = await shop.held(grouped, shop.order)
    behind = await grouped.enqueue()
    await shop.run()
    [found] = (await findings(store)).values()
    assert (found.severity, found.job) == ("warning", oldest.id)
    assert re.search(r"2 held jobs; job \d+ can block its group.* a deploy or Run now", found.text)
    assert f"job.changed('{MARKUP}', 'charge')" in found.text
    assert found.commands == ("search --queue order --state held --run-now",)
    assert "of 'order' (held)" in (await shop.fleet.task_job(behind.id)).waiting_for.text
    assert "order held 2 for" in await page(store, "/")


async def test_a_hold_that_no_deploy_can_end_offers_only_run_now(shop):
    """A function that a workflow passes to `job.map` must run a workflow step, and here it runs
    none. The job is therefore held: it stays pending and does not run. `Fleet.task_job` says that
    the job waits for an operator's "Run now", and not for a deploy.
    """

    async def effect(_):
        pass

    ref = await shop.order.enqueue()
    await shop.run(lambda job: job.map("mail", effect, [1]))
    reason = (await shop.fleet.task_job(ref.id)).waiting_for
    assert (reason.kind, reason.until, reason.can_run_now) == ("held", None, True)
    assert reason.text.startswith("Run now, because it is held")


async def test_search_selects_exactly_the_held_jobs(shop, store):
    """A search for `state="held"` finds only the workflow jobs that are held at that moment. It
    omits jobs that were held earlier and have since been made ready or continued. It also omits an
    ordinary job whose error message happens to start with "held".
    """
    former, ready, held, other = await shop.held(*[shop.order] * 3, shop.refund)
    await shop.fleet.run_now_matching(ref=former.id)
    await shop.run(first)
    await shop.fleet.run_now_matching(ref=ready.id)
    await store.queue("plain").enqueue(1)
    await (await store.queue("plain").claim_one("w")).retry("held: no", 600)
    assert (await former.status()).last_error.startswith("no longer held: ")
    assert await shop.found() == {held.id, other.id}
    assert await shop.found(task="order") == await shop.found(ref=held.id) == {held.id}
    assert await shop.found(ref=former.id) == set()
    assert await shop.fleet.count_matching(state=["held", "ready"]) == 3
    assert await shop.fleet.count_matching(state="pending") == 5
    assert (await shop.fleet.cancel_matching(task="order", state="held")).done == 1
    assert [(await r.status()).state for r in (former, held)] == ["pending", "cancelled"]


async def test_a_bulk_cancel_of_held_jobs_skips_one_that_is_no_longer_held(shop):
    """A bulk cancel of held workflow jobs first selects the jobs and then cancels them. Between
    these two steps, a selected job is tried again and stops being held. That job is skipped, and
    stays pending.
    """
    [ref] = await shop.held(shop.order)
    plan = await Plan.read(shop.fleet, "cancel", JobFilter(state="held"))
    await shop.fleet.run_now_matching(state="held")
    await shop.run(first)
    assert ((await plan.apply()).skipped, (await ref.status()).state) == (1, "pending")


async def test_the_page_and_timeline_show_a_hold_and_no_failure(shop, store):
    """A workflow's job is held because newly deployed code no longer matches its saved steps. The
    status page and `Fleet.timeline` show the job as held. Neither shows it as failed.
    """
    [ref] = await shop.held(shop.order)
    events = [(each.name, each.state) for each in await shop.fleet.timeline(ref.id)]
    assert events == [("attempt 1", "held"), ("charge", "done"), ("go", "unfinished")]
    for address in (f"/job?ref={ref.id}", "/jobs?state=held"):
        text = await page(store, address)
        assert "pending (held)" in text
        assert f"waiting for a deploy or Run now, because it is held (step '{MARKUP}'" in text
        assert not re.search(r"Last error: | Ready |[Ff]ailed|21\d\d-", text)


@on_sqlite
async def test_commands_show_a_held_job_and_make_it_ready(shop, url):
    """A workflow's job is held: it stays pending because its code no longer matches its saved
    steps. `alkstore jobs --id` shows the job as held. `alkstore doctor` suggests a command for held
    jobs, and running that command makes the job ready to run again.
    """
    [ref] = await shop.held(shop.order)
    text = await command(url, f"jobs order --id {ref.id}")
    assert "pending (held)" in text
    assert MARKUP in text
    assert not re.search(r"failed|21\d\d-", text)
    shown = json.loads(await command(url, f"jobs order --id {ref.id} --json"))
    assert (shown["waiting_for"]["kind"], shown["run_at"]) == ("held", shown["created_at"])
    line = re.search("queue.held: .*: alkstore (search .*)", await command(url, "doctor"))[1]
    assert "1 job made ready" in await command(url, f"{line} --yes")


@pytest.mark.parametrize("ending", ["live", "succeeded", "cancelled"])
async def test_the_timeline_shows_changes_declared_with_job_changed(shop, store, ending):
    """While a workflow's job is unfinished, new versions of its code add and remove steps, and
    declare these changes with `job.changed`. `Fleet.timeline` has a "change" entry for each of
    those steps, whether the job is still waiting, has succeeded or was cancelled.
    """
    added = [f'{n}.{MARKUP}"é{"x" * 80}' for n in range(40)]

    async def declared(job):
        job.changed("charge", *added)
        for name in added:
            await job.step(name, int)
        await job.wait_for("go")

    async def removed(job):
        job.changed("charge", *added)
        await job.wait_for("go")
        await job.wait_for("end")

    [ref] = await shop.held(shop.order, body=declared)
    await ref.signal("go", None)
    await shop.run(removed)
    if ending != "live":
        await (ref.cancel() if ending == "cancelled" else ref.signal("end", None))
        await shop.run()
        assert (await ref.status()).state == ending
    events = await shop.fleet.timeline(ref.id)
    changes = {each.name: each.error for each in events if each.kind == "change"}
    assert changes.keys() == {"charge", *added}
    assert changes["charge"] == "it is saved, but the job went on to 'go' without it"
    assert [each.kind for each in events if each.name == added[0]] == ["step", "change"]
    assert f"charge change excused {changes['charge']}" in await page(store, f"/job?ref={ref.id}")


@on_sqlite
async def test_jobs_command_shows_a_change_declared_with_job_changed(shop, url):
    """A workflow's job is waiting for a signal. A new version of its code removes that wait, and
    calls `job.changed` to declare that the change is intended. After the job has finished,
    `alkstore jobs --id` lists the removed wait as an "excused" change.
    """

    async def removed(job):
        job.changed("*")

    [ref] = await shop.held(shop.order, body=removed)
    text = await command(url, f"jobs order --id {ref.id}")
    assert re.search("change go +excused .* it is saved, but the workflow returned without", text)


async def test_a_held_job_is_still_held_after_copy_store(shop, store, clock, tmp_path):
    """A workflow's job is held, because its code no longer matches its saved steps. After
    `copy_store`, the job is listed as held in the target store too. With the original code
    restored, `Fleet.run_now_matching` lets it finish there.
    """
    [ref] = await shop.held(shop.order)
    async with open_store(f"sqlite:///{tmp_path}/copy.db", clock=clock) as target:
        await copy_store(store, target)
        copy = Shop(target)
        assert (await counts(target), await copy.found()) == ({"order": 1}, {ref.id})
        await copy.fleet.signal(ref.id, "go", None)
        assert (await copy.fleet.run_now_matching(state="held")).done == 1
        await copy.run(first)
        assert (await copy.fleet.task_job(ref.id)).status.state == "succeeded"


async def test_a_held_job_can_be_rerun_only_after_it_has_expired(shop, store, clock):
    """A held workflow job has not ended, so `Fleet.rerun` rejects it and `Fleet.delete_finished`
    skips it. Once the job has passed its expiry time and been swept, it is dead instead of held,
    and can be rerun.
    """
    [ref] = await shop.held(shop.order.using(expires=60))
    with pytest.raises(InvalidArgument):
        await shop.fleet.rerun(ref.id)
    assert (await shop.fleet.delete_finished(state="held")).done == 0
    await clock.advance(120)
    assert (await counts(store), await shop.found()) == ({}, set())
    await store.queue("order").sweep_expired()
    assert (await ref.status()).state == "failed"
    assert "held" not in {each.state for each in await shop.fleet.timeline(ref.id)}
    assert await shop.fleet.rerun(ref.id) != ref.id
