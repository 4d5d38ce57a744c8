"""Keep the worker's polling out of Datadog. Import this in the module that defines the App."""

from ddtrace.trace import tracer

from alkstore_core.datadog import PollingFilter

tracer.configure(trace_processors=[PollingFilter()])
