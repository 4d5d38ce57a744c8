"""Names and attributes of spans and metrics.

They follow release 1.45 of OpenTelemetry's semantic conventions for messaging. Attributes that the
conventions do not define use the prefix `messaging.alkstore`.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from alkstore_core.support.names import outbox_behind

SYSTEM: Final = "messaging.system"
DESTINATION: Final = "messaging.destination.name"
KIND: Final = "messaging.alkstore.destination.kind"
OPERATION: Final = "messaging.operation.name"
OPERATION_TYPE: Final = "messaging.operation.type"
CONSUMER: Final = "messaging.consumer.group.name"
MESSAGE: Final = "messaging.message.id"
COUNT: Final = "messaging.batch.message_count"
ATTEMPT: Final = "messaging.alkstore.attempt"
OUTCOME: Final = "messaging.alkstore.outcome"
SHARD: Final = "messaging.alkstore.shard"
ERROR: Final = "error.type"

SCOPE: Final = "alkstore"
BUCKETS: Final = (0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10)
"""The histogram bucket bounds in seconds that the conventions recommend."""


class Destination(NamedTuple):
    """A queue, outbox or stream. `kind` tells them apart, because they can share a name."""

    name: str
    kind: str

    def attributes(self, operation: str, operation_type: str) -> dict[str, str | int]:
        """Return the attributes to set when a span starts, so that samplers can use them."""
        return {
            SYSTEM: SCOPE,
            DESTINATION: self.name,
            KIND: self.kind,
            OPERATION: operation,
            OPERATION_TYPE: operation_type,
        }


def queue_or_outbox(queue: str) -> Destination:
    """Return the queue or outbox that a stored queue name stands for."""
    outbox = outbox_behind(queue)
    return Destination(queue, "queue") if outbox is None else Destination(outbox, "outbox")


def without_type(attributes: dict[str, str | int]) -> dict[str, str | int]:
    """Return the attributes without the operation type, which a counter's name already implies.

    The result is a copy, because the SDK may keep the dictionary that it is given.
    """
    return {key: value for key, value in attributes.items() if key != OPERATION_TYPE}


def error_type(error: BaseException) -> str:
    """Return the error's qualified class name, the low-cardinality value for `error.type`."""
    kind = type(error)
    module = "" if kind.__module__ == "builtins" else f"{kind.__module__}."
    return module + kind.__qualname__
