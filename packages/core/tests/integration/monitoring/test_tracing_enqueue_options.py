"""An enqueue is traced whichever statement the engine would choose for its options."""

import contextlib

import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from alkstore_core import App, otel

OPTIONS = {
    "plain": {},
    "unique": {"unique_key": "k"},
    "replace": {"unique_key": "k", "replace": True},
    "idempotent": {"idempotency_key": "k"},
    "group": {"group": "g"},
}


@pytest.mark.parametrize("in_transaction", [False, True], ids=["alone", "in a transaction"])
@pytest.mark.parametrize("kind", OPTIONS)
async def test_a_job_carries_the_context_of_its_enqueue_span(store, kind, in_transaction):
    """The options other than `plain` have a shortcut in the engine, which must not bypass it."""
    provider, exporter = TracerProvider(shutdown_on_exit=False), InMemorySpanExporter()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    otel.instrument(store, tracer_provider=provider)
    task = App(store).task(lambda: None, name="mail").using(**OPTIONS[kind])

    async with store.transaction() if in_transaction else contextlib.nullcontext() as tx:
        await (task.using(tx=tx) if in_transaction else task).enqueue()

    (span,), (job,) = exporter.get_finished_spans(), await store.queue("mail").jobs()
    assert f"-{span.context.span_id:016x}-" in job.headers["traceparent"]
