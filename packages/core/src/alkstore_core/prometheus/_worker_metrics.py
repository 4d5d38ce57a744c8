"""Middlewares that count and time handler calls."""

from __future__ import annotations

import time
import weakref
from typing import TYPE_CHECKING, Final

from prometheus_client import REGISTRY, Counter, Histogram

from alkstore_core._attempts.outcomes import Outcome, attempt_under_way, ending
from alkstore_core.support.names import outbox_behind
from alkstore_core.support.shards import active_shard

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from prometheus_client import CollectorRegistry
    from prometheus_client.metrics_core import Metric

    from alkstore_core._attempts.handler_types import CallNext
    from alkstore_core._store.jobs import JobHandle
    from alkstore_core.values import StreamEvent

BUCKETS: Final = (0.005, 0.025, 0.1, 0.5, 1.0, 5.0, 15.0, 60.0, 300.0, 900.0)
"""Histogram bucket bounds in seconds, for handlers that take from 5 ms to 15 minutes."""

registries: Final[weakref.WeakSet[CollectorRegistry]] = weakref.WeakSet()
"""The registries that have a `WorkerMetrics`. A supervised process reports all of them."""


class _Counter(Counter):
    def collect(self) -> Iterable[Metric]:
        return _without_empty_shard(super().collect())


class _Histogram(Histogram):
    def collect(self) -> Iterable[Metric]:
        return _without_empty_shard(super().collect())


def _without_empty_shard(families: Iterable[Metric]) -> Iterable[Metric]:
    """Remove the label `shard=""` from the main store's samples.

    The client library requires a value for every label, but Prometheus ignores empty ones.
    """
    for family in families:
        for sample in family.samples:
            if not sample.labels.get("shard"):
                sample.labels.pop("shard", None)
    return families


class WorkerMetrics:
    """Prometheus metrics for handlers, and the middlewares that record them.

    `alkstore_jobs_handled_total` and `alkstore_events_handled_total` count calls by outcome.
    `alkstore_job_duration_seconds` and `alkstore_event_duration_seconds` are histograms.
    `alkstore_jobs_timed_out_total` counts calls that exceeded the worker's `timeout`, and
    `alkstore_steps_failed_total` the failed attempts of steps. Labels name only the queues, streams
    and consumers that this process handles, and in a shard the `shard`.

    List these middlewares first, because they do not measure the ones before them. Share one
    instance among all workers of a process: a second one on the same registry raises `ValueError`.
    """

    def __init__(
        self, *, registry: CollectorRegistry = REGISTRY, buckets: Sequence[float] = BUCKETS
    ) -> None:
        self._registry = registry
        if registry is not None:
            registries.add(registry)
        self._known: set[tuple[Counter, tuple[str, ...]]] = set()
        job = ("queue", "kind", "shard")
        event = ("stream", "consumer", "shard")
        self._jobs = _Counter(
            "alkstore_jobs_handled",
            "Job and outbox handler calls, by outcome.",
            (*job, "outcome"),
            registry=registry,
        )
        self._timed_out = _Counter(
            "alkstore_jobs_timed_out",
            "Job and outbox handler calls that timed out.",
            job,
            registry=registry,
        )
        self._failed_steps = _Counter(
            "alkstore_steps_failed",
            "Failed attempts of the steps and transactions of workflows.",
            job,
            registry=registry,
        )
        self._job_seconds = _Histogram(
            "alkstore_job_duration_seconds",
            "Duration of job and outbox handler calls.",
            job,
            registry=registry,
            buckets=buckets,
        )
        self._events = _Counter(
            "alkstore_events_handled",
            "Event handler calls, by outcome.",
            (*event, "outcome"),
            registry=registry,
        )
        self._event_seconds = _Histogram(
            "alkstore_event_duration_seconds",
            "Duration of event handler calls.",
            event,
            registry=registry,
            buckets=buckets,
        )

    async def jobs(self, handle: JobHandle, call_next: CallNext) -> object:
        """The middleware for a `Worker`, an `OutboxWorker` or an `App`: `middlewares=[m.jobs]`."""
        queue = handle.job.queue
        outbox = outbox_behind(queue)
        labels = (queue, "queue") if outbox is None else (outbox, "outbox")
        return await self._counted(labels, call_next, self._jobs, self._job_seconds)

    async def events(self, event: StreamEvent, call_next: CallNext) -> object:
        """The middleware for a `Consumer`: `middlewares=[m.events]`.

        Metrics are labelled with the consumer's name. Outside a `Consumer`, that label is empty.
        """
        attempt = attempt_under_way.get()
        consumer = None if attempt is None else attempt.consumer
        labels = (event.stream, consumer or "")
        return await self._counted(labels, call_next, self._events, self._event_seconds)

    async def _counted(
        self, labels: tuple[str, str], call_next: CallNext, calls: Counter, seconds: Histogram
    ) -> object:
        where = (*labels, active_shard.get() or "")
        if (calls, where) not in self._known:
            # Start each series at 0, because `increase()` misses the first value of a series.
            self._known.add((calls, where))
            for outcome in Outcome:
                calls.labels(*where, str(outcome))
            if calls is self._jobs:
                self._timed_out.labels(*where)
                self._failed_steps.labels(*where)
        began = time.perf_counter()
        try:
            result = await call_next()
        except BaseException as error:
            self._count(where, error, calls)
            raise
        else:
            self._count(where, None, calls)
            return result
        finally:
            seconds.labels(*where).observe(time.perf_counter() - began)

    def _count(self, labels: tuple[str, ...], error: BaseException | None, calls: Counter) -> None:
        end = ending(error)
        calls.labels(*labels, str(end.outcome)).inc()
        if end.timed_out:
            self._timed_out.labels(*labels).inc()
        attempt = attempt_under_way.get()
        if attempt and (failed := sum(each.kind == "failed" for each in attempt.steps)):
            self._failed_steps.labels(*labels).inc(failed)
