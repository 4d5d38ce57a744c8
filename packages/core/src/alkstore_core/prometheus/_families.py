"""Convert a store overview to a limited number of Prometheus series."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

from prometheus_client.core import GaugeMetricFamily

from alkstore_core._state.consumer_details import STATES as CONSUMER_STATES

if TYPE_CHECKING:
    from prometheus_client.metrics_core import Metric

    from alkstore_core._state.consumer_details import ConsumerDetails
    from alkstore_core.fleet import FleetFinding
    from alkstore_core.overview import ConsumerOverview, Overview, QueueOverview, StreamOverview

STATES: Final = ("ready", "delayed", "processing", "lapsed", "expired", "dead")


def stored_queues(seen: Overview) -> tuple[QueueOverview, ...]:
    """List each `TASK@QUEUE` separately, to match the labels of the workers' metrics."""
    return tuple(part for queue in seen.queues for part in queue.parts or (queue,))


def families_of(seen: Overview, limit: int) -> list[Metric]:
    """Return the gauges for the first `limit` queues, streams, consumers and schedules."""
    consumers = [(stream.name, found) for stream in seen.streams for found in stream.consumers]
    details = [found for stream in seen.streams for found in stream.details]
    queues = stored_queues(seen)
    families = [
        *_of_queues(queues[:limit]),
        *_of_named_queues(seen.named_queues[:limit]),
        *_of_streams(seen.streams[:limit]),
        *_of_consumers(consumers[:limit]),
        *_of_consumer_states(details[:limit], seen.at),
    ]
    locks = GaugeMetricFamily("alkstore_locks", "Number of locks currently held.", len(seen.locks))
    next_fires = GaugeMetricFamily(
        "alkstore_schedule_next_fire_timestamp_seconds",
        "Next run time of a schedule, in Unix seconds.",
        labels=("schedule",),
    )
    # Apply the limit to the schedules that are furthest away, so that it hides no late one.
    for schedule in sorted(seen.schedules, key=lambda each: each.next_fire_at)[:limit]:
        next_fires.add_metric((schedule.name,), schedule.next_fire_at)
    omitted = GaugeMetricFamily(
        "alkstore_omitted",
        "Number of items omitted from these metrics because of the limit.",
        labels=("what",),
    )
    for what, found in (
        ("queues", queues),
        ("named_queues", seen.named_queues),
        ("streams", seen.streams),
        ("consumers", consumers),
        ("schedules", seen.schedules),
    ):
        omitted.add_metric((what,), max(len(found) - limit, 0))
    return [*families, locks, next_fires, omitted]


def findings_family(findings: list[FleetFinding], limit: int) -> Metric:
    """Return the gauge of findings, for up to `limit` subjects of each code and severity."""
    gauge = GaugeMetricFamily(
        "alkstore_findings", "Number of jobs, events or schedules that a finding is about."
    )
    counts, listed = Counter[tuple[str, ...]](), Counter[tuple[str, ...]]()
    for each in findings:
        subject = each.subject
        key = each.code, each.severity, subject.kind, subject.label, subject.consumer or ""
        counts[key] += max(each.count, 1)
    for values, count in counts.items():
        listed[values[:2]] += 1
        if listed[values[:2]] <= limit:
            labels = zip(("code", "severity", "kind", "subject", "consumer"), values, strict=True)
            gauge.add_sample(gauge.name, {name: value for name, value in labels if value}, count)
    return gauge


def _of_queues(queues: tuple[QueueOverview, ...]) -> list[Metric]:
    jobs = GaugeMetricFamily(
        "alkstore_queue_jobs",
        "Number of jobs in a queue, or messages in an outbox, by state.",
        labels=("queue", "kind", "state"),
    )
    oldest = GaugeMetricFamily(
        "alkstore_queue_oldest_ready_age_seconds",
        "Seconds that the oldest ready job has waited; 0 if no job is ready.",
        labels=("queue", "kind"),
    )
    retrying = GaugeMetricFamily(
        "alkstore_queue_retrying_jobs",
        "Number of the delayed jobs that wait for another attempt after a failure.",
        labels=("queue", "kind"),
    )
    for queue in queues:
        retrying.add_metric((queue.name, queue.kind), queue.retrying)
        for state in STATES:
            jobs.add_metric((queue.name, queue.kind, state), getattr(queue.stats, state))
        oldest.add_metric((queue.name, queue.kind), queue.stats.oldest_ready_age_s or 0)
    return [jobs, oldest, retrying]


def _of_named_queues(queues: tuple[QueueOverview, ...]) -> list[Metric]:
    jobs = GaugeMetricFamily(
        "alkstore_named_queue_jobs",
        "Number of jobs of all tasks in a named queue, by state.",
        labels=("queue", "state"),
    )
    oldest = GaugeMetricFamily(
        "alkstore_named_queue_oldest_ready_age_seconds",
        "Seconds that a named queue's oldest ready job has waited; 0 if no job is ready.",
        labels=("queue",),
    )
    for queue in queues:
        for state in STATES:
            jobs.add_metric((queue.name, state), getattr(queue.stats, state))
        oldest.add_metric((queue.name,), queue.stats.oldest_ready_age_s or 0)
    return [jobs, oldest]


def _of_streams(streams: tuple[StreamOverview, ...]) -> list[Metric]:
    events = GaugeMetricFamily(
        "alkstore_stream_events", "Number of events stored in a stream.", labels=("stream",)
    )
    last = GaugeMetricFamily(
        "alkstore_stream_last_offset", "The offset of a stream's last event.", labels=("stream",)
    )
    for stream in streams:
        events.add_metric((stream.name,), stream.bounds.count)
        last.add_metric((stream.name,), stream.bounds.last)
    return [events, last]


def _of_consumers(consumers: list[tuple[str, ConsumerOverview]]) -> list[Metric]:
    offsets = GaugeMetricFamily(
        "alkstore_consumer_offset",
        "The offset that a consumer has saved.",
        labels=("stream", "consumer"),
    )
    lags = GaugeMetricFamily(
        "alkstore_consumer_lag_events",
        "Number of stored events after a consumer's saved offset.",
        labels=("stream", "consumer"),
    )
    for stream, consumer in consumers:
        offsets.add_metric((stream, consumer.name), consumer.offset)
        lags.add_metric((stream, consumer.name), consumer.lag)
    return [offsets, lags]


def _of_consumer_states(consumers: list[ConsumerDetails], now: int) -> list[Metric]:
    def gauge(name: str, text: str, *labels: str) -> GaugeMetricFamily:
        return GaugeMetricFamily(name, text, labels=("stream", "consumer", *labels))

    states = gauge("alkstore_consumer_state", "1 for a consumer's state, 0 for the rest.", "state")
    oldest = gauge(
        "alkstore_consumer_oldest_unread_age_seconds",
        "Seconds since a consumer's first unread event was published; 0 if it has none.",
    )
    advanced = gauge(
        "alkstore_consumer_last_advance_timestamp_seconds",
        "When a consumer last finished an event, in Unix seconds; absent if unknown.",
    )
    attempts = gauge(
        "alkstore_consumer_failed_attempts",
        "Number of failed attempts at the event that blocks a consumer; 0 if none does.",
    )
    blocked_at = gauge(
        "alkstore_consumer_blocking_offset",
        "The offset of the event that blocks a consumer; absent if none does.",
    )
    since = gauge(
        "alkstore_consumer_failing_since_timestamp_seconds",
        "When that event first failed, in Unix seconds; absent if no event blocks the consumer.",
    )
    for each in consumers:
        labels, failure = (each.stream, each.name), each.failure
        for state in CONSUMER_STATES:
            states.add_metric((*labels, state), int(each.state == state))
        published = now if each.oldest_unread_at is None else each.oldest_unread_at
        oldest.add_metric(labels, max(now - published, 0))
        if each.advanced_at is not None:
            advanced.add_metric(labels, each.advanced_at)
        attempts.add_metric(labels, failure.attempts if failure else 0)
        if failure:
            blocked_at.add_metric(labels, failure.offset)
            since.add_metric(labels, failure.since)
    return [states, oldest, advanced, attempts, blocked_at, since]
