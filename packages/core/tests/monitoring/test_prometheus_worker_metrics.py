"""`WorkerMetrics`: the Prometheus counters and histograms of job and event handlers."""

import pytest
from dict_engine import until
from outcomes import ENDINGS, Scenes
from prometheus_client import CollectorRegistry

from alkstore_core.prometheus import WorkerMetrics, metrics_text
from alkstore_core.worker import Consumer, OutboxWorker, Outcome, Retry


@pytest.fixture
def registry():
    """An empty Prometheus registry."""
    return CollectorRegistry()


@pytest.fixture
def metrics(registry):
    """Worker metrics in the test's registry."""
    return WorkerMetrics(registry=registry)


@pytest.mark.parametrize("scene", ENDINGS)
async def test_jobs_are_counted_by_outcome(engine, store, runs, clock, registry, metrics, scene):
    """A worker with the `WorkerMetrics` middleware handles one job. The counter
    `alkstore_jobs_handled_total` is then 1 for that job's outcome, such as `retried`, and 0 for
    every other outcome. The cases vary how the job ends.
    """
    await Scenes(engine, store, runs, clock).play(scene, [metrics.jobs])
    outcome, timed_out, _ = ENDINGS[scene]
    job = {"queue": "q", "kind": "queue"}

    handled = {
        sample.labels["outcome"]: sample.value
        for family in registry.collect()
        for sample in family.samples
        if sample.name == "alkstore_jobs_handled_total"
    }
    assert {str(each): int(each == outcome) for each in Outcome} == handled
    assert int(timed_out) == registry.get_sample_value("alkstore_jobs_timed_out_total", job)
    assert 1 == registry.get_sample_value("alkstore_job_duration_seconds_count", job)


async def test_outbox_messages_are_counted_as_their_own_kind(store, runs, registry, metrics):
    """An `OutboxWorker` with the `WorkerMetrics` middleware handles a message. The counter
    `alkstore_jobs_handled_total` counts it under the outbox's name, with the label `kind="outbox"`.
    """
    await store.outbox("mail").enqueue(1)

    async def handler(_):
        pass

    runs(OutboxWorker(store, "mail", handler, middlewares=[metrics.jobs]))
    labels = {"queue": "mail", "kind": "outbox", "outcome": "acked"}
    await until(lambda: registry.get_sample_value("alkstore_jobs_handled_total", labels))


async def test_events_are_counted_by_outcome(store, runs, registry, metrics):
    """A stream consumer with the `WorkerMetrics` middleware fails on an event once, and then
    succeeds. The metrics count one `retried` and one `acked` outcome, labelled with the names of
    the stream and the consumer.
    """
    await store.stream("orders").publish(1)
    tries = []

    async def handler(_):
        tries.append(1)
        if len(tries) == 1:
            raise Retry("busy", delay=0)

    runs(Consumer(store, "orders", "billing", handler, middlewares=[metrics.events]))
    event = {"stream": "orders", "consumer": "billing"}

    def handled(outcome):
        labels = {**event, "outcome": outcome}
        return registry.get_sample_value("alkstore_events_handled_total", labels)

    await until(lambda: handled("acked"))
    assert (1, 1) == (handled("retried"), handled("acked"))
    assert 2 == registry.get_sample_value("alkstore_event_duration_seconds_count", event)


async def test_consumers_that_share_a_middleware_are_counted_by_name(
    store, runs, registry, metrics
):
    """Two stream consumers share one `WorkerMetrics` middleware, and each handles one event. The
    Prometheus metrics count one handled event under each consumer's name.
    """
    await store.stream("orders").publish(1)

    async def handler(_):
        pass

    async def handle():
        return "done"

    def handled(consumer):
        labels = {"stream": "orders", "consumer": consumer, "outcome": "acked"}
        return registry.get_sample_value("alkstore_events_handled_total", labels)

    for name in ("billing", "search"):
        runs(Consumer(store, "orders", name, handler, middlewares=[metrics.events]))
    await until(lambda: handled("billing") and handled("search"))
    (event,) = await store.stream("orders").read_since(0, 1)
    assert "done" == await metrics.events(event, handle)
    assert [1, 1, 1] == [handled(name) for name in ("billing", "search", "")]


async def test_metrics_text_has_store_and_worker_metrics(
    engine, store, runs, clock, registry, metrics
):
    """A worker with the `WorkerMetrics` middleware has handled a job. Given that middleware's
    registry, `metrics_text` returns both the worker's count of handled jobs and the queue's job
    counts from the database.
    """
    await Scenes(engine, store, runs, clock).play("retried", [metrics.jobs])
    text = await metrics_text(store, registry=registry)

    assert 'alkstore_jobs_handled_total{kind="queue",outcome="retried",queue="q"} 1.0' in text
    assert 'alkstore_queue_jobs{kind="queue",queue="q",state="delayed"} 1.0' in text


def test_a_second_worker_metrics_in_one_registry_is_rejected(registry, metrics):
    """A Prometheus registry already holds the metrics of one `WorkerMetrics` middleware. Creating a
    second `WorkerMetrics` with that registry raises `ValueError`, because the metric names would be
    duplicated.
    """
    with pytest.raises(ValueError, match="Duplicated timeseries"):
        WorkerMetrics(registry=registry)
