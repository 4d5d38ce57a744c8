"""The Prometheus gauges that alerts are based on."""

import re

import pytest
from prometheus_client.parser import text_string_to_metric_families

from alkstore_core import EnqueueOpts
from alkstore_core.fleet import Fleet
from alkstore_core.prometheus import _reading, metrics_text
from alkstore_core.worker import App
from alkstore_mem.testing import drain
from alkstore_sqlite import SqliteStore


async def gauge(store, name):
    """Return the value of each series of a metric, by the values of its labels."""
    found = re.findall(rf"^{name}{{(.*)}} (.*)", await metrics_text(store), re.MULTILINE)
    return {tuple(re.findall('"(.*?)"', labels)): float(value) for labels, value in found}


async def test_recent_deaths_gauge_counts_jobs_that_died_outside_a_worker(store, clock):
    """Two jobs die without a worker running them: one expires, and the other is failed through the
    queue API. The Prometheus gauge `alkstore_queue_recent_deaths` counts both. It still counts the
    failed job ten minutes after its death, but not after twenty.
    """
    await store.queue("mail").enqueue(1, EnqueueOpts(expires=5))
    await store.outbox("hooks").enqueue(1)
    await (await store.outbox("hooks").backing.claim_one("w")).fail()
    await clock.advance(600)
    await store.queue("mail").sweep_expired()
    name = "alkstore_queue_recent_deaths"
    assert await gauge(store, name) == {("queue", "mail"): 1, ("outbox", "hooks"): 1}
    await clock.advance(600)
    assert await gauge(store, name) == {("queue", "mail"): 1, ("outbox", "hooks"): 0}


async def test_a_paused_periodic_task_is_not_late(store, clock):
    """A periodic task is due every minute, but no worker has run for an hour. The Prometheus gauge
    of the task's next run shows a time in the past, so the task looks late. After the schedule is
    paused, the gauge is no longer exported.
    """
    app, name = App(store), "alkstore_task_next_run_timestamp_seconds"
    app.task(lambda: None, name="tick", every=60)
    await drain(app)
    await clock.advance(3600)
    assert (await gauge(store, name))["periodic", "tick"] < clock.now() - 3000
    await Fleet(store).pause_schedule("tick")
    assert await gauge(store, name) == {}


async def test_next_run_gauge_shows_the_earliest_unpaused_schedule(store, monkeypatch):
    """A task has three saved schedules, and the one that is due first is paused. The Prometheus
    gauge of the task's next run shows the time of the schedule that is due second.
    """
    monkeypatch.setattr(_reading, "NEXT_SCHEDULES", 2)
    app, fleet = App(store), Fleet(store)
    report, bill = (app.task(lambda: None, name=name) for name in ("report", "bill"))
    for n, (name, task) in enumerate(zip("dcba", (report, report, report, bill), strict=True), 1):
        await task.bind().schedule(name, cron=f"0 0 1 {n + 1} *")
    await fleet.pause_schedule("d")
    times = {each.name: each.next_run_at for each in await fleet.task_schedules()}
    found = await gauge(store, "alkstore_task_next_run_timestamp_seconds")
    assert found == {("task_schedule", "report"): times["c"]}


@pytest.mark.oldest
@pytest.mark.usefixtures("blocking_calls")
async def test_the_age_of_the_oldest_ready_job(path, clock):
    """When a job has been ready for seven seconds on the store's clock,
    `alkstore_queue_oldest_ready_age_seconds` is 7.
    """
    async with SqliteStore(path, clock=clock) as store:
        await store.queue("work").enqueue(1)
        await clock.advance(7)
        told = await metrics_text(store, registry=None)

    samples = {
        (sample.name, sample.labels.get("queue")): sample.value
        for family in text_string_to_metric_families(told)
        for sample in family.samples
    }
    assert 7 == samples["alkstore_queue_oldest_ready_age_seconds", "work"]
