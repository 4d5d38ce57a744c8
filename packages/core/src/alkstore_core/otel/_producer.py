"""Trace send operations and add the trace context to their headers."""

from __future__ import annotations

import contextlib
import functools
import time
from typing import TYPE_CHECKING

import attrs
from opentelemetry import context as contexts
from opentelemetry import metrics, trace
from opentelemetry.trace import Link, SpanKind, Status, StatusCode

from alkstore_core._store.store import Store
from alkstore_core.headers import decode_headers
from alkstore_core.otel._attributes import (
    BUCKETS,
    COUNT,
    ERROR,
    MESSAGE,
    SCOPE,
    SHARD,
    Destination,
    error_type,
    queue_or_outbox,
    without_type,
)
from alkstore_core.otel._error_guard import Guard, error_text
from alkstore_core.otel._propagation import carrier_of, creation_context, with_trace_headers
from alkstore_core.spi import OPTIONAL_GROUPS, FollowUp, Session
from alkstore_core.sync._store import SyncStore
from alkstore_core.worker import App

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from typing import Any

    from opentelemetry.metrics import MeterProvider
    from opentelemetry.trace import Span, SpanContext, TracerProvider

    from alkstore_core.jobspec import JobSpec
    from alkstore_core.spi import Entry, Settlement, Topic
    from alkstore_core.values import Job


def instrument(
    store: Store | SyncStore[Any] | App,
    *,
    tracer_provider: TracerProvider | None = None,
    meter_provider: MeterProvider | None = None,
) -> None:
    """Trace and count everything that this store sends, inside and outside transactions.

    Each enqueue, publish and schedule firing gets a span, including the `*_many` and `*_tx` forms
    and calls on joined transactions. The trace context is sent in the headers, unless it would
    exceed their 4,096-byte limit. If the headers already contain a trace context, they are
    unchanged and the span links to it. Tracing errors are logged and never fail a call.

    A span ends when its call returns, so it is recorded even if the transaction rolls back.

    Call this once, before or after `open`. Transactions that are already open are not traced. The
    providers default to the global ones.

    With an App, it applies to every store that the App or its workers use from then on, and the
    spans of a shard have its name.

    Raises:
        Closed: the store was closed.
        TypeError: the argument is neither a store nor an App.

    """
    if isinstance(store, App):
        for source in store._source.all():  # noqa: SLF001 - internal to core.
            producer = _Producer(tracer_provider, meter_provider, source.name)
            source.watch(functools.partial(_tap, producer=producer))
        return
    inner: object = store.wrapped if isinstance(store, SyncStore) else store
    if not isinstance(inner, Store):
        raise TypeError(f"instrument takes a Store or a SyncStore, not a {type(inner).__name__}")
    _tap(inner, _Producer(tracer_provider, meter_provider, None))


def _tap(store: Store, producer: _Producer) -> None:
    def tap(session: Session) -> None:
        # Set the attribute before changing the class: another thread may call a traced method at
        # once, and those methods need the attribute.
        vars(session)["alkstore_producer"] = producer
        if not isinstance(session, _Traced):
            session.__class__ = _traced(type(session))

    store._runtime.tap(tap)  # noqa: SLF001 - internal to core.


class _Producer:
    """Creates the spans and metrics for one store's send operations."""

    def __init__(
        self,
        tracer_provider: TracerProvider | None,
        meter_provider: MeterProvider | None,
        shard: str | None,
    ) -> None:
        self._shard = {} if shard is None else {SHARD: shard}
        meter = metrics.get_meter(SCOPE, meter_provider=meter_provider)
        self.guard = Guard()
        self._tracer = trace.get_tracer(SCOPE, tracer_provider=tracer_provider)
        self._duration = meter.create_histogram(
            "messaging.client.operation.duration",
            unit="s",
            description="Duration of send operations.",
            explicit_bucket_boundaries_advisory=BUCKETS,
        )
        self._sent = meter.create_counter(
            "messaging.client.sent.messages",
            unit="{message}",
            description="Number of messages that the producer tried to send.",
        )

    @contextlib.contextmanager
    def sending(
        self, operation: str, where: Destination, texts: Sequence[str | None], count: int
    ) -> Iterator[_Sending]:
        """Start a span for a send operation, and make it current during the block."""
        attributes = where.attributes(operation, "send") | self._shard
        sending = _Sending(self.guard, f"{where.kind} {where.name!r}")
        token = None
        with self.guard.step("reading the trace context of headers"):
            sending.read(texts)
        with self.guard.step("starting a span"):
            own = [Link(context) for context in sending.given.values() if context is not None]
            # The semantic conventions require the span kind CLIENT instead of PRODUCER if every
            # message already carries its own trace context.
            client = own and len(own) == len({*texts})
            sending.span = self._tracer.start_span(
                f"{operation} {where.name}",
                kind=SpanKind.CLIENT if client else SpanKind.PRODUCER,
                attributes={**attributes, **({} if count == 1 else {COUNT: count})},
                links=own,
            )
        with self.guard.step("making a span current"):
            token = contexts.attach(trace.set_span_in_context(sending.span))
        with self.guard.step("encoding a trace context as headers"):
            sending.carrier = carrier_of(trace.set_span_in_context(sending.span))
        began = time.perf_counter()
        try:
            yield sending
        except BaseException as error:
            with self.guard.step("recording the error on a span"):
                attributes[ERROR] = error_type(error)
                sending.span.set_attribute(ERROR, attributes[ERROR])
                sending.span.set_status(Status(StatusCode.ERROR, error_text(error)))
            with self.guard.step("recording an exception"):
                sending.span.record_exception(error)
            raise
        finally:
            if token is not None:
                with self.guard.step("leaving a span"):
                    contexts.detach(token)
            with self.guard.step("ending a span"):
                sending.span.end()
            with self.guard.step("recording a metric"):
                self._duration.record(time.perf_counter() - began, attributes)
            with self.guard.step("recording a metric"):
                self._sent.add(count, without_type(attributes))


class _Sending:
    """The span of one send operation, and the trace headers to add to its messages."""

    def __init__(self, guard: Guard, label: str) -> None:
        self.given: dict[str | None, SpanContext | None] = {}
        self.carrier: dict[str, str] = {}
        self.span: Span = trace.INVALID_SPAN
        self._guard = guard
        self._label = label
        self._with_context: dict[str | None, str | None] = {}

    def read(self, texts: Sequence[str | None]) -> None:
        """Decode each message's headers, and save any trace context that they have in `given`."""
        self.given = {text: creation_context(decode_headers(text)) for text in {*texts} - {None}}

    def with_context(self, text: str | None) -> str | None:
        """Add this span's context to encoded headers, unless they already carry a trace context."""
        if not self.carrier or self.given.get(text) is not None:
            return text
        if text not in self._with_context:
            self._with_context[text] = text
            with self._guard.step("adding a trace context to headers"):
                self._with_context[text] = with_trace_headers(text, self.carrier, self._label)
        return self._with_context[text]

    def record_ids(self, ids: list[int]) -> list[int]:
        """Return `ids`. If there is exactly one id, also set it as the span's message id."""
        if len(ids) == 1:
            with self._guard.step("recording the message on a span"):
                self.span.set_attribute(MESSAGE, str(ids[0]))
        return ids


class _Traced:
    """A session that traces its enqueues and publishes."""

    alkstore_producer: _Producer


@functools.cache
def _traced(plain: type[Session]) -> type[Session]:  # noqa: C901 - it defines a class.
    """Return a subclass of an engine's `Session` class that traces enqueues and publishes.

    A wrapper object would not work, because it would hide the engine-specific attributes that core
    and the engine look up on a session.
    """

    class Traced(plain, _Traced):  # type: ignore[misc, valid-type]
        async def insert_jobs(
            self,
            queue: str,
            payloads: Sequence[bytes],
            spec: JobSpec,
            *,
            wake: Sequence[Topic] = (),
        ) -> list[int]:
            where = queue_or_outbox(queue)
            sending = self.alkstore_producer.sending(
                "enqueue", where, (spec.headers,), len(payloads)
            )
            with sending as sent:
                headers = sent.with_context(spec.headers)
                if headers is not spec.headers:
                    spec = attrs.evolve(spec, headers=headers)
                ids: list[int] = await super().insert_jobs(queue, payloads, spec, wake=wake)
                return sent.record_ids(ids)

        async def insert_many(
            self, jobs: Sequence[FollowUp], *, wake: Sequence[Topic] = ()
        ) -> list[int]:
            ids: list[int]
            # The base `insert_many` calls `insert_jobs`, which is already traced.
            if plain.insert_many is Session.insert_many:
                ids = await super().insert_many(jobs, wake=wake)
                return ids
            with contextlib.ExitStack() as spans:
                ids = await super().insert_many(self._trace(jobs, spans), wake=wake)
                return ids

        async def replace_jobs(
            self, pairs: Sequence[tuple[Job, FollowUp]], *, wake: Sequence[Topic] = ()
        ) -> set[int]:
            with contextlib.ExitStack() as spans:
                traced = self._trace([new for _, new in pairs], spans)
                pairs = [(old, new) for (old, _), new in zip(pairs, traced, strict=True)]
                ids: set[int] = await super().replace_jobs(pairs, wake=wake)
                return ids

        async def settle(
            self, settlements: Sequence[Settlement], *, wake: Sequence[Topic] = ()
        ) -> int:
            count: int
            # The base `settle` enqueues follow-up jobs with `insert_jobs`, which is already traced.
            if plain.settle is Session.settle or not any(each.jobs for each in settlements):
                count = await super().settle(settlements, wake=wake)
                return count
            with contextlib.ExitStack() as spans:
                traced = [
                    each._replace(jobs=[self._trace([job], spans)[0] for job in each.jobs])
                    for each in settlements
                ]
                count = await super().settle(traced, wake=wake)
                return count

        def _trace(self, jobs: Sequence[FollowUp], spans: contextlib.ExitStack) -> list[FollowUp]:
            """Start one span for each queue among `jobs`, all as children of the current span.

            Return the jobs, each with the trace context of its queue's span in its headers.
            """
            headers: dict[str, list[str | None]] = {}
            for job in jobs:
                headers.setdefault(job.queue, []).append(job.spec.headers)
            parent, sent = contexts.get_current(), {}
            for queue, texts in headers.items():
                where = queue_or_outbox(queue)
                sending = self.alkstore_producer.sending("enqueue", where, texts, len(texts))
                sent[queue] = spans.enter_context(sending)
                spans.callback(contexts.detach, contexts.attach(parent))
            traced = []
            for job in jobs:
                spec = attrs.evolve(
                    job.spec, headers=sent[job.queue].with_context(job.spec.headers)
                )
                traced.append(FollowUp(job.queue, job.payload, spec, wait=job.wait))
            return traced

        async def append(
            self, stream: str, entries: Sequence[Entry], *, wake: Sequence[Topic] = ()
        ) -> list[int]:
            where = Destination(stream, "stream")
            sending = self.alkstore_producer.sending(
                "publish", where, [entry.headers for entry in entries], len(entries)
            )
            with sending as sent:
                entries = [
                    entry._replace(headers=sent.with_context(entry.headers)) for entry in entries
                ]
                offsets: list[int] = await super().append(stream, entries, wake=wake)
                return sent.record_ids(offsets)

    # A shortcut stores its job without the methods above. Its default declines, so core uses them.
    for name in OPTIONAL_GROUPS["shortcuts"]:
        setattr(Traced, name, getattr(Session, name))
    Traced.__name__ = Traced.__qualname__ = f"Traced{plain.__name__}"
    return Traced
