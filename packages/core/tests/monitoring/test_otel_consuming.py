"""Tracing of handlers: each span continues the sender's trace and records the outcome."""

import asyncio

import pytest
from dict_engine import until
from opentelemetry import baggage, context, trace
from opentelemetry.trace import SpanKind, StatusCode
from outcomes import ENDINGS, Scenes
from telemetry import Telemetry

from alkstore_core import EnqueueOpts, JobHandle, otel
from alkstore_core.worker import Consumer, Fail, OutboxWorker, Retry, Worker

ERRORS = {"retried", "dead", "lost"}


@pytest.fixture
def telemetry():
    """An in-memory recorder of spans and metrics."""
    return Telemetry()


@pytest.fixture
def traced(store, telemetry):
    """The open store, traced."""
    otel.instrument(store, **telemetry.providers)
    return store


@pytest.fixture
def tracing(telemetry):
    """The middleware that traces jobs."""
    return otel.trace_jobs(**telemetry.providers)


def parent_of(span):
    """Return a span's trace id and its parent's span id."""
    return span.context.trace_id, None if span.parent is None else span.parent.span_id


def ids(span):
    """Return a span's trace id and span id."""
    return span.context.trace_id, span.context.span_id


def linked(span):
    """Return the trace and span ids of a span's links."""
    return [(link.context.trace_id, link.context.span_id) for link in span.links]


def plain(seen):
    """Return a synchronous handler that records its payload and the current span."""

    def handler(payload):
        seen.append((payload, trace.get_current_span().get_span_context()))

    return handler


def asynchronous(seen):
    """Return an async handler that records its payload and the current span."""

    async def handler(payload):
        await asyncio.sleep(0)
        seen.append((payload, trace.get_current_span().get_span_context()))

    return handler


@pytest.mark.parametrize("kind", [asynchronous, plain])
async def test_a_trace_runs_from_the_request_to_the_handler(traced, telemetry, tracing, runs, kind):
    """A job is enqueued inside an OpenTelemetry span for a request, and a traced worker then
    handles it. The span for enqueuing is a child of the request's span. The span for handling is a
    child of the span for enqueuing.
    """
    seen = []
    with telemetry.tracer.start_as_current_span("request"):
        async with traced.transaction() as tx:
            await tx.enqueue_tx("work", "payload")
    runs(Worker(traced, "work", kind(seen), middlewares=[tracing]))
    await _wait_for(lambda: telemetry.named("process work"))

    request, sent = telemetry.one("request"), telemetry.one("enqueue work")
    handled = telemetry.one("process work")
    assert ids(request) == parent_of(sent)
    assert ids(sent) == parent_of(handled)
    assert [ids(sent)] == linked(handled)
    assert [("payload", handled.context)] == seen
    assert SpanKind.CONSUMER is handled.kind
    assert {
        "messaging.system": "alkstore",
        "messaging.destination.name": "work",
        "messaging.alkstore.destination.kind": "queue",
        "messaging.operation.name": "process",
        "messaging.operation.type": "process",
        "messaging.message.id": "1",
        "messaging.alkstore.attempt": 1,
        "messaging.alkstore.outcome": "acked",
    } == handled.attributes


async def _wait_for(happened):
    async with asyncio.timeout(30):
        while not happened():  # noqa: ASYNC110 - a thread has no event of this loop.
            await asyncio.sleep(0.001)


async def test_each_attempt_is_a_span(traced, telemetry, tracing, runs):
    """A traced job is retried twice and then succeeds. Each of the three attempts gets its own
    span, as a child of the span that enqueued the job. Each attempt's span records its number and
    outcome.
    """
    await traced.queue("work").enqueue(1)
    tries = []

    async def handler(_):
        tries.append(1)
        if len(tries) < 3:
            raise Retry("not yet", delay=0)

    runs(Worker(traced, "work", handler, middlewares=[tracing]))
    await until(lambda: len(telemetry.named("process work")) == 3)

    sent, handled = telemetry.one("enqueue work"), telemetry.named("process work")
    assert [ids(sent)] * 3 == [parent_of(span) for span in handled]
    said = [
        (s.attributes[f"messaging.alkstore.{a}"]) for s in handled for a in ("attempt", "outcome")
    ]
    assert [1, "retried", 2, "retried", 3, "acked"] == said


async def test_jobs_of_one_batch_have_sibling_spans(traced, telemetry, tracing, runs):
    """One `enqueue_many` call enqueues three jobs on a traced store, and records a single span. A
    traced worker handles each job in a separate span, and all three are children of the span for
    enqueuing.
    """
    await traced.queue("work").enqueue_many([1, 2, 3])
    runs(Worker(traced, "work", asynchronous([]), middlewares=[tracing]))
    await until(lambda: len(telemetry.named("process work")) == 3)

    sent, handled = telemetry.one("enqueue work"), telemetry.named("process work")
    assert [ids(sent)] * 3 == [parent_of(span) for span in handled]
    assert {"1", "2", "3"} == {span.attributes["messaging.message.id"] for span in handled}


async def test_an_outbox_message_continues_the_trace(traced, telemetry, tracing, runs):
    """A message is enqueued in an outbox on a traced store, and a traced `OutboxWorker` handles it.
    The span for handling the message is a child of the span for enqueuing it.
    """
    async with traced.transaction() as tx:
        await tx.outbox_enqueue_tx("mail", 1)
    runs(OutboxWorker(traced, "mail", asynchronous([]), middlewares=[tracing]))
    await until(lambda: telemetry.named("process mail"))

    sent, handled = telemetry.one("enqueue mail"), telemetry.one("process mail")
    assert ids(sent) == parent_of(handled)
    assert "outbox" == handled.attributes["messaging.alkstore.destination.kind"]


async def test_a_stream_event_continues_the_trace(traced, telemetry, runs):
    """A traced consumer handles a stream event on its second attempt. Each attempt has its own
    span, which is a child of the span that published the event. The spans record the consumer's
    name, the attempt number and the outcome.
    """
    async with traced.transaction() as tx:
        await tx.publish_tx("orders", 1)
    tracing = otel.trace_events(**telemetry.providers)
    tries = []

    async def handler(_):
        tries.append(1)
        if len(tries) == 1:
            raise Retry("not yet", delay=0)

    runs(Consumer(traced, "orders", "billing", handler, middlewares=[tracing]))
    await until(lambda: len(telemetry.named("process orders")) == 2)

    sent, (first, second) = telemetry.one("publish orders"), telemetry.named("process orders")
    assert ids(sent) == parent_of(first) == parent_of(second)
    assert ("retried", 1) == tuple(
        first.attributes[f"messaging.alkstore.{what}"] for what in ("outcome", "attempt")
    )
    assert {
        "messaging.system": "alkstore",
        "messaging.destination.name": "orders",
        "messaging.alkstore.destination.kind": "stream",
        "messaging.consumer.group.name": "billing",
        "messaging.operation.name": "process",
        "messaging.operation.type": "process",
        "messaging.message.id": "1",
        "messaging.alkstore.attempt": 2,
        "messaging.alkstore.outcome": "acked",
    } == second.attributes


async def test_consumers_that_share_a_middleware_are_traced_by_name(traced, telemetry, runs):
    """Two stream consumers share one `trace_events` middleware, and both handle an event. The span
    and the metrics for each handling carry the name of the consumer that did it.
    """
    await traced.stream("orders").publish(1)
    tracing = otel.trace_events(**telemetry.providers)
    for name in ("billing", "search"):
        runs(Consumer(traced, "orders", name, asynchronous([]), middlewares=[tracing]))
    await until(lambda: len(telemetry.named("process orders")) == 2)

    group = "messaging.consumer.group.name"
    assert ["billing", "search"] == sorted(
        span.attributes[group] for span in telemetry.named("process orders")
    )
    counted = telemetry.points("messaging.client.consumed.messages")
    assert {"billing", "search"} == {said[group] for said, _ in counted if group in said}


async def test_an_event_traced_outside_a_consumer_has_no_consumer_name(traced, telemetry):
    """The `trace_events` middleware is called directly with an event and a handler, not by a stream
    consumer. It returns the handler's result, and records a span that has no consumer name.
    """
    await traced.stream("orders").publish(1)
    (event,) = await traced.stream("orders").read_since(0, 1)

    async def handle():
        return "done"

    assert "done" == await otel.trace_events(**telemetry.providers)(event, handle)
    assert "messaging.consumer.group.name" not in telemetry.one("process orders").attributes


async def test_an_enqueue_in_a_handler_is_a_child_span(traced, telemetry, tracing, runs):
    """A traced worker handles a job, and the handler enqueues a second job. The span for that
    enqueue is a child of the span for handling the first job.
    """
    await traced.queue("first").enqueue(1)

    async def handler(_):
        await traced.queue("second").enqueue(2)

    runs(Worker(traced, "first", handler, middlewares=[tracing]))
    await until(lambda: telemetry.named("process first"))

    assert ids(telemetry.one("process first")) == parent_of(telemetry.one("enqueue second"))


@pytest.mark.parametrize("scene", ENDINGS)
async def test_spans_and_metrics_record_the_outcome_of_a_job(
    engine, store, runs, clock, telemetry, tracing, scene
):
    """A traced worker handles one job. The job's span and the OpenTelemetry metrics record the same
    outcome, such as `retried`, and the type of any error. The cases vary how the job ends.
    """
    await Scenes(engine, store, runs, clock).play(scene, [tracing])
    await until(lambda: telemetry.spans)
    outcome, _, error = ENDINGS[scene]
    span = telemetry.one("process q")

    assert outcome == span.attributes["messaging.alkstore.outcome"]
    assert error == span.attributes.get("error.type")
    expected = StatusCode.ERROR if outcome in ERRORS else StatusCode.UNSET
    assert expected is span.status.status_code
    said = {
        "messaging.system": "alkstore",
        "messaging.destination.name": "q",
        "messaging.alkstore.destination.kind": "queue",
        "messaging.operation.name": "process",
        "messaging.alkstore.outcome": outcome,
        **({} if error is None else {"error.type": error}),
    }
    assert [(said, 1)] == telemetry.points("messaging.client.consumed.messages")
    assert [({**said, "messaging.operation.type": "process"}, 1)] == telemetry.points(
        "messaging.process.duration"
    )
    failures = telemetry.points("alkstore.process.failures")
    assert {each: int(each == outcome) for each in ("retried", "dead", "lost")} == {
        labels["messaging.alkstore.outcome"]: count for labels, count in failures
    }
    assert not any("error.type" in labels for labels, _ in failures)


async def test_a_handler_exception_is_recorded_on_the_span(
    engine, store, runs, clock, telemetry, tracing
):
    """A traced worker handles a job whose handler raises. The job's span gets an `exception` event
    with the exception's type, message and stack trace.
    """
    await Scenes(engine, store, runs, clock).play("retried", [tracing])
    span = telemetry.one("process q")
    (event,) = span.events

    assert "ValueError: no route" == span.status.description
    assert "exception" == event.name
    assert "ValueError" == event.attributes["exception.type"]
    assert "no route" == event.attributes["exception.message"]
    assert "in handler" in event.attributes["exception.stacktrace"]


async def test_link_only_starts_a_new_trace(traced, telemetry, runs):
    """A worker uses the middleware `trace_jobs(link_only=True)`. A handler's span then starts a new
    trace, and has a link to the span that enqueued the job instead of being its child.
    """
    tracing = otel.trace_jobs(link_only=True, **telemetry.providers)
    await traced.queue("work").enqueue(1)
    runs(Worker(traced, "work", asynchronous([]), middlewares=[tracing]))
    await until(lambda: telemetry.named("process work"))

    sent, handled = telemetry.one("enqueue work"), telemetry.one("process work")
    assert handled.parent is None
    assert sent.context.trace_id != handled.context.trace_id
    assert [ids(sent)] == linked(handled)


@pytest.mark.parametrize("link_only", [True, False])
async def test_a_span_around_the_job_becomes_a_link_or_the_parent(
    traced, telemetry, runs, link_only
):
    """An outer middleware starts a span of its own, and the worker records a span for handling the
    job. By default, the job's span is a child of the span that enqueued the job, and only links to
    the middleware's span. With `trace_jobs(link_only=True)`, the middleware's span is its parent
    instead. The span of the code that has started the worker plays no part.
    """

    async def outer(_, call_next):
        with telemetry.tracer.start_as_current_span("ambient"):
            return await call_next()

    tracing = otel.trace_jobs(link_only=link_only, **telemetry.providers)
    await traced.queue("work").enqueue(1)
    with telemetry.tracer.start_as_current_span("request"):
        running = runs(Worker(traced, "work", asynchronous([]), middlewares=[outer, tracing]))
        await until(lambda: telemetry.named("ambient"))
        await running.end()

    assert (ambient := telemetry.one("ambient")).parent is None
    sent, handled = telemetry.one("enqueue work"), telemetry.one("process work")
    if link_only:
        assert ids(ambient) == parent_of(handled)
        assert [ids(sent)] == linked(handled)
    else:
        assert ids(sent) == parent_of(handled)
        assert [ids(sent), ids(ambient)] == linked(handled)


@pytest.mark.parametrize("headers", [None, {"traceparent": "nonsense"}, {"tenant": "17"}])
async def test_a_job_without_a_trace_context_starts_a_new_trace(
    store, telemetry, tracing, runs, headers
):
    """A traced worker handles a job whose `traceparent` header is missing or invalid. The span for
    handling the job has no parent and no links.
    """
    await store.queue("work").enqueue(1, EnqueueOpts(headers=headers))
    runs(Worker(store, "work", asynchronous([]), middlewares=[tracing]))
    await until(lambda: telemetry.spans)
    handled = telemetry.one("process work")

    assert handled.parent is None
    assert () == handled.links


async def test_the_traceparent_header_is_read_case_insensitively(store, telemetry, tracing, runs):
    """A job's trace context is in a header spelled `Traceparent` instead of `traceparent`. A traced
    worker still reads it, and makes the job's span a child of the span that the header identifies.
    """
    trace_id, span_id = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"
    headers = {"Traceparent": f"00-{trace_id}-{span_id}-01"}
    await store.queue("work").enqueue(1, EnqueueOpts(headers=headers))
    runs(Worker(store, "work", asynchronous([]), middlewares=[tracing]))
    await until(lambda: telemetry.spans)

    assert (int(trace_id, 16), int(span_id, 16)) == parent_of(telemetry.one("process work"))


async def test_baggage_reaches_the_handler(traced, tracing, runs):
    """OpenTelemetry baggage that is set when a job is enqueued can be read in its handler."""
    token = context.attach(baggage.set_baggage("tenant", "17"))
    try:
        await traced.queue("work").enqueue(1)
    finally:
        context.detach(token)
    seen = []

    async def handler(_):
        seen.append(baggage.get_baggage("tenant"))

    runs(Worker(traced, "work", handler, middlewares=[tracing]))
    await until(lambda: seen)

    assert ["17"] == seen


async def test_the_middleware_can_be_called_from_run_once(traced, telemetry, tracing):
    """`Outbox.run_once` passes one message to a delivery function, without a worker. That function
    calls the `trace_jobs` middleware itself, with a handler that raises. A span is recorded for the
    handler, marked as an error, as a child of the span that enqueued the message.
    """
    outbox = traced.outbox("mail")
    await outbox.enqueue(1)

    async def failing():
        raise Fail("no such address")

    async def deliver(handle: JobHandle):
        await tracing(handle, failing)

    await outbox.run_once("w", deliver)

    handled = telemetry.one("process mail")
    assert ids(telemetry.one("enqueue mail")) == parent_of(handled)
    assert StatusCode.ERROR is handled.status.status_code


async def test_a_job_span_does_not_leak_into_the_next_job(traced, tracing, runs):
    """A traced worker handles two jobs, one after the other. Each job's handler runs in a different
    span. Afterwards, the code that started the worker still has no current span.
    """
    await traced.queue("work").enqueue_many([1, 2])
    seen = []
    runs(Worker(traced, "work", asynchronous(seen), concurrency=1, middlewares=[tracing]))
    await until(lambda: len(seen) == 2)

    assert 2 == len({span.span_id for _, span in seen})
    assert not trace.get_current_span().get_span_context().is_valid
