"""A failure in OpenTelemetry does not change the result of the traced operation."""

import logging

import opentelemetry.sdk.metrics as sdk_metrics
import opentelemetry.sdk.trace as sdk_trace
import pytest
from dict_engine import until
from opentelemetry import context, propagate
from opentelemetry.trace import StatusCode
from telemetry import Telemetry

from alkstore_core import DatabaseError, EnqueueOpts, otel
from alkstore_core.worker import Fail, Retry, Worker

CUSTOM = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

POINTS = {
    "start_span": (sdk_trace.Tracer, "start_span"),
    "get_span_context": (sdk_trace.Span, "get_span_context"),
    "set_attribute": (sdk_trace.Span, "set_attribute"),
    "set_attributes": (sdk_trace.Span, "set_attributes"),
    "set_status": (sdk_trace.Span, "set_status"),
    "record_exception": (sdk_trace.Span, "record_exception"),
    "end": (sdk_trace.Span, "end"),
    "is_recording": (sdk_trace.Span, "is_recording"),
    "record": (sdk_metrics.Histogram, "record"),
    "add": (sdk_metrics.Counter, "add"),
    "extract": (propagate, "extract"),
    "inject": (propagate, "inject"),
    "attach": (context, "attach"),
    "detach": (context, "detach"),
}
each_point = pytest.mark.parametrize("points", [*([point] for point in POINTS), list(POINTS)])


class UnspeakableError(Exception):
    """An exception whose `str` and `repr` raise."""

    def __str__(self):
        raise ValueError("no text")

    __repr__ = __str__


class Unspeakable:
    """A reason for `Retry` or `Fail` whose `str` and `repr` raise."""

    def __str__(self):
        raise ValueError("no text")

    __repr__ = __str__


@pytest.fixture
def telemetry():
    """An in-memory recorder of spans and metrics."""
    return Telemetry()


@pytest.fixture
def breaking(monkeypatch):
    """Return a function that makes the named OpenTelemetry calls raise."""

    def breaks(points):
        for point in points:
            where, name = POINTS[point]
            # The metric classes are abstract, so patch their subclasses as well.
            for kind in (where, *getattr(where, "__subclasses__", list)()):
                if name in vars(kind):
                    monkeypatch.setattr(kind, name, _raise)

    return breaks


def _raise(*_, **__):
    raise UnspeakableError


NO_TEXT = "Unspeakable whose text cannot be had"

# What the handler raises, then the job's state, whether it has the requested delay, and its error.
ENDS = {
    "returns": (None, None),
    "raises": (ValueError("no route"), ("pending", False, "ValueError: no route")),
    "retries": (Retry("busy", delay=600), ("pending", True, "busy")),
    "fails": (Fail("no such address"), ("dead", False, "no such address")),
    "raises_without_text": (
        UnspeakableError(),
        ("pending", False, "UnspeakableError whose text cannot be had"),
    ),
    "retries_without_text": (Retry(Unspeakable(), delay=600), ("pending", True, NO_TEXT)),
    "fails_without_text": (Fail(Unspeakable()), ("dead", False, NO_TEXT)),
}
each_end = pytest.mark.parametrize("end", ENDS)


async def handled(store, runs, telemetry, end):
    """Run one traced job that ends as `ENDS[end]` says, and return its stored state."""
    error, _ = ENDS[end]
    queue = store.queue("work")
    job_id = await queue.enqueue(1, EnqueueOpts(headers={"traceparent": CUSTOM}))
    calls = []

    async def handler(payload):
        calls.append(payload)
        if error is not None:
            raise error

    tracing = otel.trace_jobs(**telemetry.providers)
    running = runs(Worker(store, "work", handler, middlewares=[tracing]))
    await until(lambda: calls)
    await running.end()
    job = await queue.get_job(job_id)
    return None if job is None else (str(job.state), job.run_at >= 1_600, job.last_error)


@pytest.mark.slow
@each_end
@each_point
async def test_a_broken_tracer_does_not_change_the_outcome_of_a_job(
    store, runs, telemetry, breaking, points, end
):
    """The OpenTelemetry functions that tracing uses are made to raise, one at a time and then all
    together. In every case, a job succeeds, is retried or becomes dead just as it would without
    tracing.
    """
    breaking(points)

    assert ENDS[end][1] == await handled(store, runs, telemetry, end)


@each_end
async def test_a_job_is_traced_even_if_its_error_cannot_be_printed(store, runs, telemetry, end):
    """A traced worker records a span and metrics for a job, whether the job succeeds or fails. This
    holds even if the handler raises an exception whose `__str__` itself raises. The span then has a
    placeholder as its error text.
    """
    await handled(store, runs, telemetry, end)
    span = telemetry.one("process work")

    expected = ENDS[end][1]
    assert (None if expected is None else expected[2]) == span.status.description
    assert 1 == len(telemetry.points("messaging.process.duration"))
    assert 1 == len(telemetry.points("messaging.client.consumed.messages"))


@pytest.mark.parametrize("point", ["set_attributes", "set_status", "record_exception"])
async def test_a_failing_span_call_does_not_prevent_the_span_or_metrics(
    store, runs, telemetry, breaking, point
):
    """A traced job fails and becomes dead, and OpenTelemetry raises when asked to record details on
    the job's span. The span is still ended, and the metrics still count one dead job.
    """
    breaking([point])
    await handled(store, runs, telemetry, "fails")

    assert telemetry.one("process work")
    ((said, count),) = telemetry.points("messaging.client.consumed.messages")
    assert ("dead", 1) == (said["messaging.alkstore.outcome"], count)


async def test_a_job_whose_trace_context_cannot_be_read_starts_a_new_trace(
    store, runs, telemetry, breaking
):
    """A traced worker handles a job, and OpenTelemetry raises while reading the trace context from
    the job's headers. Handling the job still produces a span, which has no parent.
    """
    breaking(["extract"])
    await handled(store, runs, telemetry, "returns")

    assert telemetry.one("process work").parent is None


@each_point
async def test_a_broken_tracer_does_not_prevent_sending(engine, store, telemetry, breaking, points):
    """The OpenTelemetry functions that tracing uses are made to raise, one at a time and then all
    together. In every case, jobs and events are still stored, with the headers that the caller
    gave.
    """
    otel.instrument(store, **telemetry.providers)
    breaking(points)

    assert 1 == await store.queue("work").enqueue(1)
    assert [2, 3] == await store.queue("work").enqueue_many([2, 3])
    async with store.transaction() as tx:
        assert 4 == await tx.enqueue_tx("work", 4, EnqueueOpts(headers={"tenant": "17"}))
        await tx.publish_tx("facts", 1, {"traceparent": CUSTOM})
    assert {1, 2, 3, 4} == engine.data.jobs.keys()
    assert [{"traceparent": CUSTOM}] == [event.headers for event in engine.data.events.values()]
    (job,) = await store.queue("work").jobs(None, 1, 3)
    assert "17" == job.headers["tenant"]


@each_point
async def test_a_broken_tracer_does_not_replace_a_database_error(
    engine, store, telemetry, breaking, points
):
    """An enqueue on a traced store fails with a `DatabaseError`, and the OpenTelemetry functions
    that trace it raise too. The caller gets the `DatabaseError`, with no tracing error chained to
    it.
    """
    otel.instrument(store, **telemetry.providers)
    breaking(points)
    engine.faults["insert_jobs"].append(DatabaseError("the disk is full"))

    with pytest.raises(DatabaseError, match="the disk is full") as caught:
        await store.queue("work").enqueue(1)
    assert caught.value.__context__ is None


async def test_an_unprintable_enqueue_error_is_raised_and_traced(engine, store, telemetry):
    """An enqueue on a traced store fails with an exception whose `__str__` itself raises. The
    caller gets the original exception, and the span for the enqueue has an error status.
    """
    otel.instrument(store, **telemetry.providers)
    engine.faults["insert_jobs"].append(UnspeakableError())

    with pytest.raises(UnspeakableError):
        await store.queue("work").enqueue(1)
    span = telemetry.one("enqueue work")
    assert StatusCode.ERROR is span.status.status_code
    assert "UnspeakableError whose text cannot be had" == span.status.description


async def test_a_repeated_tracer_failure_is_logged_as_a_warning_once(
    store, telemetry, breaking, caplog
):
    """On each of three enqueues, OpenTelemetry raises both when ending a span and when recording a
    metric. Each of these two problems is logged as a warning with a traceback the first time, and
    at DEBUG level after that.
    """
    caplog.set_level(logging.DEBUG, "alkstore_core.otel")
    otel.instrument(store, **telemetry.providers)
    breaking(["end", "add"])
    for number in range(3):
        await store.queue("work").enqueue(number)

    told = [(record.levelname, record.getMessage(), record.exc_info) for record in caplog.records]
    why = (
        "failed, but the traced operation is unaffected: UnspeakableError whose text cannot be had"
    )
    span, metric = f"tracing: ending a span {why}", f"tracing: recording a metric {why}"
    assert [
        *[("WARNING", span), ("WARNING", metric)],
        *[("DEBUG", span), ("DEBUG", metric)] * 2,
    ] == [(level, text) for level, text, _ in told]
    assert [True, True, *[False] * 4] == [bool(trace) for _, _, trace in told]
