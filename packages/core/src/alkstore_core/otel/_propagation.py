"""Read and write the trace context in headers, within their 4,096-byte limit."""

from __future__ import annotations

import itertools
import logging
from typing import TYPE_CHECKING

from opentelemetry import propagate, trace
from opentelemetry.context import Context
from opentelemetry.propagators.textmap import Getter

from alkstore_core.errors import CodecError
from alkstore_core.headers import decode_headers, encode_headers

if TYPE_CHECKING:
    from collections.abc import Mapping

_log = logging.getLogger("alkstore_core.otel")


class _AnyCase(Getter["Mapping[str, str]"]):
    """Looks up headers case-insensitively, because they may have been copied from HTTP."""

    def get(self, carrier: Mapping[str, str], key: str) -> list[str] | None:
        if key in carrier:
            return [carrier[key]]
        wanted = key.lower()
        return [carrier[name] for name in carrier if name.lower() == wanted] or None

    def keys(self, carrier: Mapping[str, str]) -> list[str]:
        return list(carrier)


_any_case = _AnyCase()


def extracted(headers: dict[str, str], context: Context) -> Context:
    """Return `context` with the trace context and baggage from the headers added."""
    return propagate.extract(headers, context, getter=_any_case)


def creation_context(headers: dict[str, str] | None) -> trace.SpanContext | None:
    """Return the span context that a message's headers carry, if any."""
    if not headers:
        return None
    span = trace.get_current_span(extracted(headers, Context()))
    found = span.get_span_context()
    return found if found.is_valid else None


def carrier_of(context: Context) -> dict[str, str]:
    """Return the headers that the configured propagators produce for a context."""
    carrier: dict[str, str] = {}
    propagate.inject(carrier, context=context)
    return carrier


def with_trace_headers(text: str | None, carrier: dict[str, str], where: str) -> str | None:
    """Add trace headers to encoded headers, without replacing any that the caller set.

    If the result exceeds the size limit, trace headers are dropped from the end until it fits, so
    tracing never makes an enqueue fail.
    """
    own = decode_headers(text) or {}
    taken = {key.lower() for key in own}
    added = [(key, value) for key, value in carrier.items() if key.lower() not in taken]
    for count in range(len(added), 0, -1):
        try:
            fitting = encode_headers({**own, **dict(itertools.islice(added, count))})
        except CodecError:
            continue
        if count < len(added):
            _log.debug("%s: no room in the headers for %s", where, ", ".join(dict(added[count:])))
        return fitting
    if added:
        _log.debug("%s: no room in the headers for a trace context", where)
    return text
