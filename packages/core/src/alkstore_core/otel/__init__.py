"""OpenTelemetry traces and metrics. Requires `alkstore-core[otel]`.

`instrument` adds the trace context to the headers of jobs, messages and events. The middlewares
`trace_jobs` and `trace_events` continue the trace in handlers. This package adds no overhead unless
you import it.

Names follow OpenTelemetry's semantic conventions for messaging.
"""

try:
    import opentelemetry.trace  # noqa: F401 - fail early with an installation hint.
except ModuleNotFoundError as _missing:
    raise ModuleNotFoundError(
        "alkstore_core.otel needs OpenTelemetry's API: install alkstore-core[otel] "
        "from the same source as alkstore-core",
        name=_missing.name,
    ) from _missing

from alkstore_core.otel._consumer import trace_events, trace_jobs
from alkstore_core.otel._producer import instrument

__all__ = ["instrument", "trace_events", "trace_jobs"]
