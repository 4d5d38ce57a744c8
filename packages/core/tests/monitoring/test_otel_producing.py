"""Tracing of producers: each enqueue or publish has a span, whose context goes into the headers."""

import logging
import subprocess
import sys

import pytest
from dict_engine import DictEngine
from opentelemetry import baggage, context
from opentelemetry.trace import SpanKind, StatusCode
from telemetry import Telemetry, traceparent

from alkstore_core import Closed, DatabaseError, EnqueueOpts, Store, otel
from alkstore_core.headers import MAX_HEADERS_BYTES, encode_headers
from alkstore_core.sync import SyncStore

CUSTOM = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"


@pytest.fixture
def telemetry():
    """An in-memory recorder of spans and metrics."""
    return Telemetry()


@pytest.fixture
def traced(store, telemetry):
    """The open store, traced."""
    otel.instrument(store, **telemetry.providers)
    return store


class Sending:
    """One method for each API that sends a single message with headers."""

    def __init__(self, store):
        self.store = store

    async def enqueue(self, headers):
        """Enqueue a job."""
        await self.store.queue("work").enqueue(1, EnqueueOpts(headers=headers))

    async def outbox_enqueue(self, headers):
        """Enqueue an outbox message."""
        await self.store.outbox("work").enqueue(1, EnqueueOpts(headers=headers))

    async def publish(self, headers):
        """Publish an event."""
        await self.store.stream("work").publish(1, headers)

    async def publish_with_key(self, headers):
        """Publish an event with a key."""
        await self.store.stream("work").publish_with_key("key", 1, headers)

    async def enqueue_tx(self, headers):
        """A job in a transaction."""
        async with self.store.transaction() as tx:
            await tx.enqueue_tx("work", 1, EnqueueOpts(headers=headers))

    async def enqueue_many_tx(self, headers):
        """Enqueue a batch of one job in a transaction."""
        async with self.store.transaction() as tx:
            await tx.enqueue_many_tx("work", [1], EnqueueOpts(headers=headers))

    async def outbox_enqueue_tx(self, headers):
        """A message in a transaction."""
        async with self.store.transaction() as tx:
            await tx.outbox_enqueue_tx("work", 1, EnqueueOpts(headers=headers))

    async def publish_tx(self, headers):
        """An event in a transaction."""
        async with self.store.transaction() as tx:
            await tx.publish_tx("work", 1, headers)

    async def publish_with_key_tx(self, headers):
        """An event with a key in a transaction."""
        async with self.store.transaction() as tx:
            await tx.publish_with_key_tx("work", "key", 1, headers)


WAYS = [name for name in vars(Sending) if not name.startswith("_")]
each_way = pytest.mark.parametrize("way", WAYS)


def sent_by(way):
    """Return the span name and the destination kind that this way of sending should record."""
    if "publish" in way:
        return "publish work", "stream"
    return "enqueue work", "outbox" if "outbox" in way else "queue"


def stored_headers(engine):
    """Return the headers of all stored jobs and events."""
    stored = [*engine.data.jobs.values(), *engine.data.events.values()]
    return [item.headers for item in stored]


@each_way
async def test_every_way_of_sending_stores_its_span_in_the_headers(engine, traced, telemetry, way):
    """On a traced store, each method that enqueues a job or publishes an event records a producer
    span, as a child of the caller's current span. The job or event is stored with a `traceparent`
    header that identifies the producer span.
    """
    with telemetry.tracer.start_as_current_span("request") as request:
        await getattr(Sending(traced), way)({"tenant": "17"})
    name, kind = sent_by(way)
    span = telemetry.one(name)

    assert [{"tenant": "17", "traceparent": traceparent(span)}] == stored_headers(engine)
    assert request.get_span_context().span_id == span.parent.span_id
    assert SpanKind.PRODUCER is span.kind
    assert StatusCode.UNSET is span.status.status_code
    assert {
        "messaging.system": "alkstore",
        "messaging.destination.name": "work",
        "messaging.alkstore.destination.kind": kind,
        "messaging.operation.name": name.split()[0],
        "messaging.operation.type": "send",
        "messaging.message.id": "1",
    } == span.attributes


@each_way
async def test_a_traceparent_from_the_caller_is_kept(engine, traced, telemetry, way):
    """A caller sends a job or event with its own `traceparent` header on a traced store. The header
    is stored unchanged. The span recorded for sending has a link to the span that the header names.
    """
    await getattr(Sending(traced), way)({"traceparent": CUSTOM})
    span = telemetry.one(sent_by(way)[0])

    assert [{"traceparent": CUSTOM}] == stored_headers(engine)
    assert [CUSTOM] == [traceparent_of(link) for link in span.links]
    assert SpanKind.CLIENT is span.kind


@each_way
async def test_a_capitalised_traceparent_from_the_caller_is_kept(engine, traced, telemetry, way):
    """A caller sends a job or event on a traced store, with a header spelled `Traceparent`. No
    lower-case `traceparent` is added beside it. The span recorded for sending has a link to the
    span that the header names.
    """
    await getattr(Sending(traced), way)({"Traceparent": CUSTOM})
    span = telemetry.one(sent_by(way)[0])

    assert [{"Traceparent": CUSTOM}] == stored_headers(engine)
    assert [CUSTOM] == [traceparent_of(link) for link in span.links]


def traceparent_of(link):
    """Return the `traceparent` header for a link's context."""
    return f"00-{link.context.trace_id:032x}-{link.context.span_id:016x}-01"


@each_way
@pytest.mark.parametrize("room", [0, 60])
async def test_headers_at_the_size_limit_are_sent_without_a_trace_context(
    engine, traced, telemetry, caplog, way, room
):
    """A job or event is sent on a traced store with headers so large that adding `traceparent`
    would exceed the size limit. It is stored with only the caller's headers, and a DEBUG line says
    that there was no room for the trace context.
    """
    caplog.set_level(logging.DEBUG, "alkstore_core.otel")
    filler = MAX_HEADERS_BYTES - room - len(encode_headers({"filler": ""}))
    headers = {"filler": "x" * filler}
    await getattr(Sending(traced), way)(headers)

    assert [headers] == stored_headers(engine)
    _, kind = sent_by(way)
    assert [f"{kind} 'work': no room in the headers for a trace context"] == caplog.messages


async def test_oversized_baggage_is_dropped_but_the_trace_context_is_sent(engine, traced, caplog):
    """A job is enqueued on a traced store while the current OpenTelemetry baggage is too large for
    a job's headers. The job is stored with a `traceparent` header but no baggage, and a DEBUG line
    says that there was no room for the baggage.
    """
    caplog.set_level(logging.DEBUG, "alkstore_core.otel")
    long = baggage.set_baggage("one", "x" * 3_000, baggage.set_baggage("other", "x" * 3_000))
    token = context.attach(long)
    try:
        await traced.queue("work").enqueue(1)
    finally:
        context.detach(token)

    assert [["traceparent"]] == [list(headers) for headers in stored_headers(engine)]
    assert ["queue 'work': no room in the headers for baggage"] == caplog.messages


@pytest.mark.parametrize(
    ("own", "added"),
    [
        ({"traceparent": CUSTOM}, set()),
        ({"baggage": "tenant=mine"}, {"traceparent"}),
        ({"Baggage": "tenant=mine"}, {"traceparent"}),
    ],
)
async def test_tracing_replaces_no_header_of_the_caller(engine, traced, own, added):
    """A job is enqueued on a traced store, with a `baggage` header that differs from the current
    OpenTelemetry baggage. The caller's header is stored unchanged. The same holds for a
    `traceparent` header that the caller gives.
    """
    token = context.attach(baggage.set_baggage("tenant", "ours"))
    try:
        await traced.queue("work").enqueue(1, EnqueueOpts(headers=own))
    finally:
        context.detach(token)
    (headers,) = stored_headers(engine)

    assert own.keys() | added == headers.keys()
    assert own == {key: headers[key] for key in own}


async def test_an_enqueue_in_a_forked_child_raises_without_a_span(clock, telemetry):
    """A store that was opened before a fork cannot be used in the child process. With tracing on,
    an enqueue after a simulated fork still raises the `DatabaseError` that says so, and records no
    span.
    """
    store = Store(DictEngine(clock))
    await store.open()
    otel.instrument(store, **telemetry.providers)
    store._runtime.forget_parent()
    with pytest.raises(DatabaseError, match="before the process forked"):
        await store.queue("work").enqueue(1)

    assert () == telemetry.spans


async def test_a_batch_is_one_span(engine, traced, telemetry):
    """On a traced store, one call of `enqueue_many` or `publish_many` records a single span, with
    the batch size as an attribute. Every job or event in the batch gets a `traceparent` header that
    identifies that span.
    """
    await traced.queue("work").enqueue_many([1, 2, 3])
    await traced.stream("facts").publish_many([1, 2])
    jobs, events = telemetry.one("enqueue work"), telemetry.one("publish facts")

    assert [
        *[{"traceparent": traceparent(jobs)}] * 3,
        *[{"traceparent": traceparent(events)}] * 2,
    ] == stored_headers(engine)
    assert 3 == jobs.attributes["messaging.batch.message_count"]
    assert 2 == events.attributes["messaging.batch.message_count"]
    assert "messaging.message.id" not in jobs.attributes


async def test_a_failed_enqueue_marks_its_span_as_an_error(engine, traced, telemetry):
    """An enqueue on a traced store fails with a `DatabaseError`. The caller gets that error, and
    the span for the enqueue has an error status with the error's message.
    """
    engine.faults["insert_jobs"].append(DatabaseError("the disk is full"))
    with pytest.raises(DatabaseError, match="the disk is full"):
        await traced.queue("work").enqueue(1)
    span = telemetry.one("enqueue work")

    assert StatusCode.ERROR is span.status.status_code
    assert "DatabaseError: the disk is full" == span.status.description
    assert "alkstore_core.errors.DatabaseError" == span.attributes["error.type"]
    assert ["exception"] == [event.name for event in span.events]


async def test_sent_messages_and_call_durations_are_measured(traced, telemetry):
    """A traced store enqueues one job, and then a batch of three. Its OpenTelemetry metrics count
    four sent messages, and record two call durations.
    """
    await traced.queue("work").enqueue(1)
    await traced.queue("work").enqueue_many([1, 2, 3])
    said = {
        "messaging.system": "alkstore",
        "messaging.destination.name": "work",
        "messaging.alkstore.destination.kind": "queue",
        "messaging.operation.name": "enqueue",
    }

    assert [(said, 4)] == telemetry.points("messaging.client.sent.messages")
    assert [({**said, "messaging.operation.type": "send"}, 2)] == telemetry.points(
        "messaging.client.operation.duration"
    )


async def test_a_store_can_be_instrumented_before_or_after_open(clock, telemetry):
    """`otel.instrument` is called on a store before the store is opened, and a second time
    afterwards. Each enqueue records exactly one span, both before and after the second call.
    """
    store = Store(DictEngine(clock))
    otel.instrument(store, **telemetry.providers)
    async with store:
        await store.queue("early").enqueue(1)
        otel.instrument(store, **telemetry.providers)
        await store.queue("late").enqueue(1)
        async with store.transaction() as tx:
            await tx.enqueue_tx("late", 1)

    assert 1 == len(telemetry.named("enqueue early"))
    assert 2 == len(telemetry.named("enqueue late"))


def test_a_sync_store_can_be_instrumented(engine, telemetry):
    """`otel.instrument` turns on tracing for a `SyncStore`. Enqueuing a job then records a span,
    and so does publishing an event in a transaction.
    """
    with SyncStore(Store(engine)) as store:
        otel.instrument(store, **telemetry.providers)
        store.queue("work").enqueue(1)
        with store.transaction() as tx:
            tx.publish_tx("facts", 1)

    assert ["enqueue work", "publish facts"] == [span.name for span in telemetry.spans]


def test_instrument_rejects_an_object_that_is_not_a_store(store):
    """`otel.instrument` is given a `Queue` instead of a store. It raises a `TypeError` which says
    that it takes a `Store` or a `SyncStore`.
    """
    with pytest.raises(TypeError, match="takes a Store or a SyncStore, not a Queue"):
        otel.instrument(store.queue("work"))


async def test_instrument_rejects_a_closed_store(clock):
    """`otel.instrument` is asked to turn on tracing for a store that has been closed. It raises
    `Closed`.
    """
    async with Store(DictEngine(clock)) as store:
        pass
    with pytest.raises(Closed, match="construct and open a new one"):
        otel.instrument(store)


async def test_instrumenting_one_store_does_not_trace_another(clock, traced, telemetry):
    """`otel.instrument` turns on OpenTelemetry tracing for one store. An enqueue on a different
    store records no span.
    """
    async with Store(DictEngine(clock)) as other:
        await other.queue("work").enqueue(1)

    assert () == telemetry.spans


async def test_no_header_is_added_without_an_sdk(engine, store):
    """With only the OpenTelemetry API and no SDK configured, an instrumented store adds no trace
    headers.
    """
    otel.instrument(store)
    await store.queue("work").enqueue(1)
    await store.stream("work").publish(1, {"tenant": "17"})

    assert [None, {"tenant": "17"}] == stored_headers(engine)


OFF = """
import asyncio, sys
import alkstore_core, alkstore_core.worker, alkstore_core.overview
print(sorted(m for m in sys.modules if m.startswith(("opentelemetry", "prometheus_client"))))
"""


@pytest.mark.slow
def test_core_does_not_import_telemetry_libraries():
    """Importing `alkstore_core` and its `worker` and `overview` modules loads neither
    `opentelemetry` nor `prometheus_client`.
    """
    done = subprocess.run([sys.executable, "-c", OFF], capture_output=True, check=True, text=True)
    assert "[]" == done.stdout.strip()


MISSING = """
import sys
sys.modules["opentelemetry"] = sys.modules["prometheus_client"] = None
for name in ("otel", "prometheus"):
    try:
        __import__(f"alkstore_core.{name}")
    except ModuleNotFoundError as error:
        print(error)
"""


@pytest.mark.slow
def test_a_missing_telemetry_library_names_the_extra_to_install():
    """Importing `alkstore_core.otel` without OpenTelemetry installed raises an error that gives the
    pip command for the missing extra. So does importing `alkstore_core.prometheus` without
    `prometheus_client`.
    """
    command = [sys.executable, "-c", MISSING]
    done = subprocess.run(command, capture_output=True, check=True, text=True)
    assert "install alkstore-core[otel]" in done.stdout
    assert "install alkstore-core[prometheus]" in done.stdout
