"""Record in each message whether its sender has redacted the arguments.

Celery sends a text for the arguments of every task, which is either its own or the sender's. Only
the sending process can tell which, because JSON changes the values that Celery's text describes.
"""

from __future__ import annotations

import contextlib
import contextvars
import json
import uuid
from datetime import date, datetime, time
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final

from celery import current_app, current_task, signals
from celery.utils.saferepr import saferepr

from alkstore_celery._stored_names import UNREDACTED_FIELD

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_celery._messages import Message

REPR_SIZE: Final = 1024
"""Celery's default for `argsrepr_maxsize` and `kwargsrepr_maxsize`."""
_REPR_LEVELS: Final = 3
"""Celery's default for `task_repr_maxlevels`."""
_AS_JSON: Final = str.maketrans("()", "[]", ",'")
"""Removes what JSON changes in a text: tuples become lists, and keys become strings."""
_PLAIN: Final = (type(None), bool, int, float, date, datetime, time, Decimal, uuid.UUID)

_sending = contextvars.ContextVar[tuple[object, Any]]("sending", default=(None, None))
"""The id and the unserialized body of the task that is being sent."""


def is_same(text: str, other: object) -> bool:
    """Return whether two texts describe the same arguments, before or after JSON."""
    return text.translate(_AS_JSON) == str(other).translate(_AS_JSON)


def given_text(properties: Mapping[str, Any], name: str) -> Any:
    """Return the option `argsrepr` or `kwargsrepr`. Celery copies options into the properties."""
    return properties.get(f"{name}repr")


def note_unredacted(message: Message) -> None:
    """Add the property `UNREDACTED_FIELD` to a task's message that is about to be stored.

    It compares the final texts, because a header or a signal's receiver can replace them too.
    """
    (id_, body), headers = _sending.get(), message.get("headers") or {}
    if id_ is None or id_ != headers.get("id") or message.get("content-type") != "application/json":
        return
    with contextlib.suppress(RecursionError):
        message["properties"][UNREDACTED_FIELD] = {
            name: _object_texts(value)
            for name, value in zip(("args", "kwargs"), body, strict=False)
            if given_text(message["properties"], name) is None
            and _is_default(headers.get(f"{name}repr"), name, value, is_complete=True)
        }


def _is_default(text: object, name: str, value: Any, *, is_complete: bool = False) -> bool:
    """Return whether a text is the one that Celery writes for these arguments.

    With `is_complete`, a text is not if limits below Celery's defaults have cut it, because an
    application can hide arguments that way.
    """
    if text == saferepr(value, REPR_SIZE, _REPR_LEVELS):
        return True
    size = getattr(current_app.amqp, f"{name}repr_maxsize")
    levels = current_app.conf.get("task_repr_maxlevels", _REPR_LEVELS)
    has_lower_limit = (size is not None and size < REPR_SIZE) or 0 < (levels or 0) < _REPR_LEVELS
    return not (is_complete and has_lower_limit) and bool(text == saferepr(value, size, levels))


def _object_texts(value: Any) -> Any:
    """Return the texts of the application's own objects in a value, nested by index or key.

    Tools show these instead of the objects' JSON, because a class may hide secrets in its `repr`.
    """
    if isinstance(value, dict | list | tuple):
        items = value.items() if isinstance(value, dict) else enumerate(value)
        return {key: texts for key, item in items if (texts := _object_texts(item)) != {}}
    if type(value) in _PLAIN or isinstance(value, str | bytes):  # Celery ignores a string's `repr`.
        return {}
    text = saferepr(value, REPR_SIZE)
    is_number = isinstance(value, int | float) and text == json.dumps(value)  # As an `IntEnum` is.
    return {} if is_number else text


def _before_publish(headers: Any, body: Any, properties: Any, **_: object) -> None:
    if isinstance(body, dict):  # Message protocol 1 has no texts.
        return
    _sending.set((headers.get("id"), body))
    request = current_task.request if headers.get("retries") and current_task else None
    if not request or request.id != headers.get("id"):
        return
    # Keep the arguments of a retry redacted. Celery would reveal them.
    olds = {"args": list(request.args or ()), "kwargs": request.kwargs}
    for (name, old), sent in zip(olds.items(), body, strict=False):
        key = f"{name}repr"
        if given_text(properties, name) is not None or not _was_redacted(request, name, old):
            continue
        if _is_default(headers.get(key), name, sent):  # Otherwise it has a redaction of its own.
            # Compare texts, because some values, such as arrays, have no plain equality.
            is_kept = is_same(repr(old), repr(sent))
            headers[key] = properties[key] = request.get(key) if is_kept else "(changed by a retry)"


def _was_redacted(request: Any, name: str, value: Any) -> bool:
    """Return whether the running task's `args` or `kwargs` are redacted, or may be.

    An object that hides a value in its `repr` may have arrived as that plain value.
    """
    properties, text = request.properties or {}, request.get(f"{name}repr")
    if text is None:
        return False
    if (objects := properties.get(UNREDACTED_FIELD, {}).get(name)) is not None:
        return bool(objects) and objects != json.loads(json.dumps(_object_texts(value)))
    return given_text(properties, name) is not None or not is_same(saferepr(value, REPR_SIZE), text)


def _after_publish(**_: object) -> None:
    _sending.set((None, None))


signals.before_task_publish.connect(_before_publish)
signals.after_task_publish.connect(_after_publish)
