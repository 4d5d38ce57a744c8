"""Trace handler calls as part of the sender's trace."""

from __future__ import annotations

import asyncio
import time
from typing import TYPE_CHECKING

from opentelemetry import context as contexts
from opentelemetry import metrics, trace
from opentelemetry.context import Context
from opentelemetry.trace import Link, SpanKind, Status, StatusCode

from alkstore_core._attempts.exceptions import Snooze
from alkstore_core._attempts.groups import decisive
from alkstore_core._attempts.outcomes import Outcome, attempt_under_way, ending
from alkstore_core._tasks.running.context import running_job
from alkstore_core.otel._attributes import (
    ATTEMPT,
    BUCKETS,
    CONSUMER,
    ERROR,
    MESSAGE,
    OUTCOME,
    SCOPE,
    SHARD,
    Destination,
    error_type,
    queue_or_outbox,
    without_type,
)
from alkstore_core.otel._error_guard import Guard, error_text
from alkstore_core.otel._propagation import carrier_of, creation_context, extracted
from alkstore_core.support.shards import active_shard
from alkstore_core.support.stored_names import TRACE_PART

if TYPE_CHECKING:
    from opentelemetry.metrics import MeterProvider
    from opentelemetry.trace import Span, TracerProvider

    from alkstore_core._attempts.handler_types import CallNext, Middleware
    from alkstore_core._store.jobs import JobHandle
    from alkstore_core.values import StreamEvent

_FAILED = frozenset({Outcome.RETRIED, Outcome.DEAD})
_FAILURES = tuple(map(str, (Outcome.RETRIED, Outcome.DEAD, Outcome.LOST)))


def trace_jobs(
    *,
    link_only: bool = False,
    tracer_provider: TracerProvider | None = None,
    meter_provider: MeterProvider | None = None,
) -> Middleware[JobHandle]:
    """Return a middleware that traces each handler call of a `Worker`, `OutboxWorker` or `App`.

    The handler's span is a child of the span that enqueued the job. With `link_only`, it links to
    that span instead, and continues the current trace or starts a new one. The span is current
    inside the handler, including a synchronous handler's thread.

    List this middleware first: it does not measure the middlewares before it, or see how they
    change an exception. The providers default to the global ones.
    """
    processing = _Processing(tracer_provider, meter_provider, link_only=link_only)

    async def traced(handle: JobHandle, call_next: CallNext) -> object:
        job = handle.job
        return await processing.run(
            queue_or_outbox(job.queue),
            job.headers,
            {MESSAGE: str(job.id), ATTEMPT: job.attempts},
            call_next,
        )

    return traced


def trace_events(
    *,
    link_only: bool = False,
    tracer_provider: TracerProvider | None = None,
    meter_provider: MeterProvider | None = None,
) -> Middleware[StreamEvent]:
    """Return a middleware like `trace_jobs`, for a `Consumer`. Spans have the consumer's name."""
    processing = _Processing(tracer_provider, meter_provider, link_only=link_only)

    async def traced(event: StreamEvent, call_next: CallNext) -> object:
        where = Destination(event.stream, "stream")
        details: dict[str, str | int] = {MESSAGE: str(event.offset)}
        consumer: str | None = None
        if (attempt := attempt_under_way.get()) is not None:
            details[ATTEMPT] = attempt.number
            consumer = attempt.consumer
        return await processing.run(where, event.headers, details, call_next, consumer)

    return traced


class _Processing:
    """Creates the spans and metrics for handler calls."""

    def __init__(
        self,
        tracer_provider: TracerProvider | None,
        meter_provider: MeterProvider | None,
        *,
        link_only: bool,
    ) -> None:
        meter = metrics.get_meter(SCOPE, meter_provider=meter_provider)
        self._tracer = trace.get_tracer(SCOPE, tracer_provider=tracer_provider)
        self._duration = meter.create_histogram(
            "messaging.process.duration",
            unit="s",
            description="Duration of handler calls.",
            explicit_bucket_boundaries_advisory=BUCKETS,
        )
        self._consumed = meter.create_counter(
            "messaging.client.consumed.messages",
            unit="{message}",
            description="Number of messages passed to handlers.",
        )
        # A backend may miss the first value of a series, so an alert needs one that starts at 0.
        # Those of `_consumed` cannot, because their `error.type` is not known in advance.
        self._failures = meter.create_counter(
            "alkstore.process.failures",
            unit="{message}",
            description="Number of handler calls that failed, by outcome.",
        )
        self._known: set[tuple[str | int, ...]] = set()
        self._link_only = link_only
        self._guard = Guard()

    async def run(
        self,
        where: Destination,
        headers: dict[str, str] | None,
        details: dict[str, str | int],
        call_next: CallNext,
        consumer: str | None = None,
    ) -> object:
        """Call the handler within its span."""
        attributes = where.attributes("process", "process")
        if consumer is not None:
            attributes[CONSUMER] = consumer
        if (shard := active_shard.get()) is not None:
            attributes[SHARD] = shard
        if (key := tuple(attributes.values())) not in self._known:
            self._known.add(key)
            for outcome in _FAILURES:
                self._count_failures(0, {**attributes, OUTCOME: outcome})
        span: Span = trace.INVALID_SPAN
        token = None
        context = contexts.get_current()
        with self._guard.step("starting a span"):
            span, context = self._start(where, headers, {**attributes, **details})
        with self._guard.step("making a span current"):
            token = contexts.attach(context)
        began = time.perf_counter()
        error: BaseException | None = None
        try:
            return await call_next()
        except BaseException as raised:
            error = raised
            raise
        finally:
            if token is not None:
                with self._guard.step("leaving a span"):
                    contexts.detach(token)
            self._end(span, error, attributes, time.perf_counter() - began)
            # Break the reference cycle between this frame and the error's traceback.
            del error

    def _start(
        self, where: Destination, headers: dict[str, str] | None, attributes: dict[str, str | int]
    ) -> tuple[Span, Context]:
        ambient = trace.get_current_span()
        context = contexts.get_current()
        links: list[Link] = []
        with self._guard.step("reading a message's trace context"):
            if headers and (creation := creation_context(headers)) is not None:
                # Extract the context even with `link_only`, to keep the message's baggage.
                context = extracted(headers, context)
                links.append(Link(creation))
                if self._link_only:
                    context = trace.set_span_in_context(ambient, context)
                elif ambient.get_span_context().is_valid:
                    links.append(Link(ambient.get_span_context()))
        span = self._tracer.start_span(
            f"process {where.name}",
            context=context,
            kind=SpanKind.CONSUMER,
            attributes=attributes,
            links=links,
        )
        return span, trace.set_span_in_context(span, context)

    def _end(
        self,
        span: Span,
        error: BaseException | None,
        attributes: dict[str, str | int],
        seconds: float,
    ) -> None:
        """End the span and record metrics. If one step fails, the later steps still run."""
        cancelled = isinstance(error, asyncio.CancelledError)
        with self._guard.step("reading a handler's outcome"):
            attributes.update(_ended(error))
        with self._guard.step("recording the outcome on a span"):
            span.set_attributes(
                {key: attributes[key] for key in (OUTCOME, ERROR) if key in attributes}
            )
            if ERROR in attributes:
                text = str(attributes[ERROR]) if error is None or cancelled else error_text(error)
                span.set_status(Status(StatusCode.ERROR, text))
        with self._guard.step("linking the runs of a workflow"):
            _link_runs(span)
        if isinstance(leaf := decisive(error), Snooze) and ERROR not in attributes:
            # A workflow raises `Snooze` to retry a failed step later. Record the step's own error,
            # which is the `__cause__` of the `Snooze`.
            error = leaf.__cause__
        if error is not None and not cancelled:
            with self._guard.step("recording an exception"):
                span.record_exception(error)
        with self._guard.step("ending a span"):
            span.end()
        with self._guard.step("recording a metric"):
            self._duration.record(seconds, attributes)
        with self._guard.step("recording a metric"):
            self._consumed.add(1, without_type(attributes))
        if attributes.get(OUTCOME) in _FAILURES:
            self._count_failures(1, attributes)

    def _count_failures(self, count: int, attributes: dict[str, str | int]) -> None:
        known = {key: value for key, value in without_type(attributes).items() if key != ERROR}
        with self._guard.step("recording a metric"):
            self._failures.add(count, known)


def _ended(error: BaseException | None) -> dict[str, str | int]:
    """Return the outcome and error attributes for a handler call that has ended."""
    end, error = ending(error), decisive(error)
    attributes: dict[str, str | int] = {OUTCOME: str(end.outcome)}
    if end.timed_out:
        attributes[ERROR] = "timeout"
    elif end.outcome is Outcome.LOST:
        attributes[ERROR] = "claim_lost"
    elif end.outcome is Outcome.RELEASED and isinstance(error, Snooze):
        pass
    elif error is not None and not isinstance(error, asyncio.CancelledError):
        attributes[ERROR] = error_type(error)
    elif end.outcome in _FAILED:
        attributes[ERROR] = "cancelled"
    return attributes


def _link_runs(span: Span) -> None:
    """Link a resumed workflow's span to the span of its first run.

    This is needed only if the job has no trace context that its runs could share.

    The first run saves its span context in a record. That record is written with the run's outcome
    and read with the workflow's checkpoints, so it needs no extra SQL statement.
    """
    context = running_job.get(None)
    if (
        context is None
        or not span.get_span_context().is_valid
        or creation_context(context.job.headers)
    ):
        return
    saved = context.remember(
        TRACE_PART, lambda: carrier_of(trace.set_span_in_context(span, Context()))
    )
    if first := creation_context(saved):
        span.add_link(first)
