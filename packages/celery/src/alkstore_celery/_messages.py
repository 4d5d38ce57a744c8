"""Convert between kombu's messages and the payloads of jobs and events."""

from __future__ import annotations

import contextlib
import json
import math
import time
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from amqp import Message as Amqp
from kombu.utils import json as kombu_json

from alkstore_celery._stored_names import (
    CANCELLED_FIELD,
    ERROR_FIELD,
    UNREDACTED_FIELD,
)
from alkstore_core import CodecError, encode_payload

if TYPE_CHECKING:
    from alkstore_core import Job

Message: TypeAlias = dict[str, Any]

PROPERTIES: Final = frozenset(
    {"body_encoding", "delivery_info", "delivery_tag", *(name for name, *_ in Amqp.PROPERTIES)}
)
_FOR_TOOLS: Final = frozenset({ERROR_FIELD, UNREDACTED_FIELD, "argsrepr", "kwargsrepr"})


def to_payload(message: Message) -> Any:
    """Return a message as a JSON object, which the status page can display.

    If the store would reject that object, return the message's JSON text as a string instead.
    """
    try:
        text = kombu_json.dumps(message)
    except TypeError:
        # Celery passes unknown options as properties, which may not be serializable. Drop them, as
        # RabbitMQ's client does.
        known = PROPERTIES | _FOR_TOOLS
        kept = {name: value for name, value in message["properties"].items() if name in known}
        text = kombu_json.dumps({**message, "properties": kept})
    payload = json.loads(text)
    # A store rejects JSON with lone surrogates, NaN or Infinity, which can appear in headers. Store
    # such a message as text.
    if "\\ud" in text or "NaN" in text or "Infinity" in text:
        try:
            encode_payload(payload)
        except CodecError:
            return text
    return payload


def from_payload(payload: bytes) -> Message | None:
    """Return the message in a payload, or `None` if the payload is not a kombu message."""
    with contextlib.suppress(ValueError, TypeError, KeyError):
        # kombu's decoder is much slower, and differs only for values that have this marker.
        message = (kombu_json.loads if b"__type__" in payload else json.loads)(payload)
        if isinstance(message, str):
            message = kombu_json.loads(message)
        if isinstance(message["properties"]["delivery_info"], dict):
            return dict(message)
    return None


def header_of(message: Message, name: str) -> object:
    """Return a header of a message, or `None` if it is missing or the headers are malformed."""
    headers = message.get("headers")
    return headers.get(name) if isinstance(headers, dict) else None


def task_id_of(message: Message) -> str | None:
    """Return the id of a message's task, if it has one."""
    # Message protocol 1 has the id in its body, and in this property.
    found = header_of(message, "id") or message["properties"].get("correlation_id")
    return found if isinstance(found, str) else None


def apply_actions(job: Job, message: Message) -> None:
    """Adjust a claimed message to what an operator has done to its job."""
    if CANCELLED_FIELD in message["properties"]:
        message["headers"]["expires"] = None  # Celery should report it as revoked, not expired.
    elif (due := run_at(message)) and due > max(job.run_at, job.claimed_at or 0):
        message["headers"]["eta"] = None  # The job was moved forward, but not its message.


def run_at(message: Message) -> int | None:
    """Return the message's ETA in Unix seconds, or `None` if it has no ETA in the future.

    The time is rounded down. Celery's worker waits for the remaining fraction of a second.
    """
    with contextlib.suppress(ValueError, TypeError, KeyError, OverflowError):
        eta = datetime.fromisoformat(message["headers"]["eta"])
        if eta.tzinfo is not None and eta.timestamp() > time.time():
            return math.floor(eta.timestamp())
    return None
