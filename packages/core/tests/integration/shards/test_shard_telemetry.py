"""Metrics and traces name a job's shard, and are unchanged for the main store."""

import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from prometheus_client import CollectorRegistry

from alkstore_core import otel
from alkstore_core.prometheus import WorkerMetrics, metrics_text
from alkstore_core.worker import App
from alkstore_mem import MemStore
from alkstore_mem.testing import drain


@pytest.fixture
def tracing():
    """A tracer provider, and a function that returns its finished spans."""
    provider, exporter = TracerProvider(), InMemorySpanExporter()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    return provider, exporter.get_finished_spans


def test_job_metrics_and_spans_name_their_shard(tracing):
    """A task runs once in the main store and twice in the shard "eu". The Prometheus metrics and
    OpenTelemetry spans of the two jobs in "eu" are labelled with that shard. Those of the job in
    the main store have no shard label.
    """
    (provider, spans), registry = tracing, CollectorRegistry()
    middlewares = [otel.trace_jobs(tracer_provider=provider), WorkerMetrics(registry=registry).jobs]
    app = App("mem:", shards={"eu": "mem:"}, middlewares=middlewares)
    send = app.task(name="send")(lambda: None)
    for shard in (None, "eu", "eu"):
        send.using(shard=shard).enqueue_sync()
    drain(app)
    app.close_sync()
    for extra, count in (({}, 1), ({"shard": "eu"}, 2)):
        labels = {"queue": "send", "kind": "queue", **extra}
        assert registry.get_sample_value("alkstore_job_duration_seconds_count", labels) == count
        labels["outcome"] = "acked"
        assert registry.get_sample_value("alkstore_jobs_handled_total", labels) == count
    shards = [span.attributes.get("messaging.alkstore.shard", "") for span in spans()]
    assert sorted(shards) == ["", "eu", "eu"]


async def test_metrics_text_labels_every_series_with_the_shard():
    """`metrics_text` returns a store's metrics in Prometheus format. When it is called with
    `shard="eu"`, every series in its output has the label `shard="eu"`.
    """
    async with MemStore() as store:
        await store.queue("mail").enqueue(1)
        lines = (await metrics_text(store, registry=None, shard="eu")).splitlines()
    assert 'alkstore_locks{shard="eu"} 0.0' in lines
    assert all('shard="eu"' in line for line in lines if not line.startswith("#"))


def test_enqueue_span_names_the_shard_that_receives_the_job(tracing, tmp_path):
    """An App is traced with `otel.instrument`. A job is enqueued in the shard "eu", and when it
    runs it enqueues a second job in "us". The first enqueue span is labelled with "eu", and the
    second with "us".
    """
    provider, spans = tracing
    main, eu, us = (f"sqlite:///{tmp_path}/{name}.db" for name in ("main", "eu", "us"))
    app = App(main, shards={"eu": eu, "us": us})
    otel.instrument(app, tracer_provider=provider)
    second = app.task(name="second")(lambda: None)

    @app.task(name="first")
    async def first() -> None:
        await second.using(shard="us").enqueue()

    first.using(shard="eu").enqueue_sync()
    drain(app)
    app.close_sync()
    found = {span.name: span.attributes["messaging.alkstore.shard"] for span in spans()}
    assert found == {"enqueue first": "eu", "enqueue second": "us"}
