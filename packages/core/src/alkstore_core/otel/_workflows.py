"""Link the spans of a workflow's runs, if its job has no trace context that they could share."""

from __future__ import annotations

from typing import TYPE_CHECKING

from opentelemetry import trace
from opentelemetry.context import Context

from alkstore_core.otel._propagation import carrier_of, creation_context
from alkstore_core.support.stored_names import TRACE_PART
from alkstore_core.tasks._running.context import running_job

if TYPE_CHECKING:
    from opentelemetry.trace import Span


def link_runs(span: Span) -> None:
    """Link a resumed workflow's span to the span of its first run.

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
