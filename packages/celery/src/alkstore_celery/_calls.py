"""Read a message's call for display, without unpickling and without undoing a redaction."""

from __future__ import annotations

import ast
import base64
import contextlib
import hashlib
import json
import re
import sys
import traceback
import uuid
from typing import TYPE_CHECKING, Any, Final

from celery import Task, current_task, signals
from celery.utils.saferepr import saferepr
from kombu.compression import decompress
from kombu.utils import json as kombu_json

from alkstore_celery._messages import CANCELLED, ERROR, task_id_of
from alkstore_core.extensions import TaskCall

if TYPE_CHECKING:
    from alkstore_celery._messages import Message

_REPR_SIZE: Final = 1024
"""Celery's default for `argsrepr_maxsize` and `kwargsrepr_maxsize`."""
_AS_JSON: Final = str.maketrans("()", "[]", ",'")
"""Removes what JSON changes in a text: tuples become lists, and keys become strings."""
_OBJECT: Final = re.compile(r"""('(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*")|<[^<>]*>""")


def ref_of_task(task_id: str) -> str:
    """Return the ref of a kept task: the digits of its id if that is a UUID, or else a digest."""
    if re.fullmatch(r"[0-9a-f]{32}", digits := task_id.replace("-", "").lower()):
        return digits
    return hashlib.sha256(task_id.encode(errors="replace")).hexdigest()[:32]


def body_of(message: Message) -> bytes:
    """Return a message's serialized body, or no bytes if it cannot be read."""
    with contextlib.suppress(Exception):  # Each compression library has its own errors.
        body = base64.b64decode(message["body"])
        method = (message.get("headers") or {}).get("compression")
        return decompress(body, method) if method else body
    return b""


def call_of(message: Message) -> TaskCall | None:
    """Return a message's call, or `None` if it names no task."""
    headers = message.get("headers")
    fields = dict(headers) if isinstance(headers, dict) else {}
    fields["args"] = fields["kwargs"] = None
    data = b""
    if message.get("content-type") == "application/json":
        with contextlib.suppress(ValueError, RecursionError):
            match json.loads(data := body_of(message), parse_constant=str):
                case [args, kwargs, canvas]:
                    chord = isinstance(canvas, dict) and canvas.get("chord")
                    fields.update(args=args, kwargs=kwargs, chord=chord)
                case dict(body):  # Message protocol 1.
                    fields |= body
    if not isinstance(task := fields.get("task"), str) or not (id_ := task_id_of(message)):
        return None
    shown = [_shown(fields[name], fields.get(f"{name}repr")) for name in ("args", "kwargs")]
    (args, kwargs), are_real = zip(*shown, strict=True)
    if kwargs and (not isinstance(kwargs, dict) or "args" in kwargs):
        kwargs = {"kwargs": kwargs}
    arguments = ({"args": args} if args else {}) | (kwargs or {})
    may_hide = not (data and all(are_real)) or b'argsrepr"' in data  # As in a linked task.
    properties, retries = message["properties"], fields.get("retries")
    retries = retries if isinstance(retries, int) and 0 < retries < 2**30 else 0
    # This text is stored in a column, which rejects NUL and lone surrogates.
    error = re.sub("[\0\ud800-\udfff]", "?", str(properties.get(ERROR, ""))) or None
    chord = bool(fields.get("chord", fields.get("group")))  # Only a readable body tells which.
    return TaskCall(task, id_, arguments, CANCELLED in properties, may_hide, retries, error, chord)


def note_retry_error(message: Message) -> None:
    """Add its cause to a message that `Task.retry` is sending. Celery's signal comes too late."""
    if (message.get("headers") or {}).get("retries"):
        for frame, _ in traceback.walk_stack(sys._getframe()):  # noqa: SLF001 - documented.
            if frame.f_code is Task.retry.__code__:
                given = frame.f_locals.get("exc")
                if isinstance(error := sys.exception() if given is None else given, BaseException):
                    text = "".join(traceback.format_exception_only(error)).strip()
                    message["properties"][ERROR] = text[:_REPR_SIZE]
                return


def _keep_redaction(headers: Any = None, body: Any = None, **_: object) -> None:
    """Keep the arguments of a retry redacted. Celery would reveal them."""
    request = current_task.request if headers and headers.get("retries") and current_task else None
    if request and request.id == headers.get("id"):
        sent = {"args": body[0], "kwargs": body[1]}
        for name, old in (("args", list(request.args or ())), ("kwargs", request.kwargs)):
            text = request.get(key := f"{name}repr")
            size = getattr(current_task.app.amqp, f"{key}_maxsize")
            if text is None or not _is_same(saferepr(sent[name], size), headers.get(key)):
                continue  # The retry has a redaction of its own.
            # Compare texts, because some values, such as arrays, have no plain equality.
            if not _is_same(saferepr(old, size), text):
                is_kept = _is_same(repr(old), repr(sent[name]))
                headers[key] = text if is_kept else "(changed by a retry)"


signals.before_task_publish.connect(_keep_redaction)


def _is_same(text: str, other: object) -> bool:
    return text.translate(_AS_JSON) == str(other).translate(_AS_JSON)


def _shown(value: Any, text: object) -> tuple[Any, bool]:
    """Return the arguments and true if `text` is Celery's own, or else what `text` shows.

    A message does not say whether its sender has replaced the text, so any difference counts.
    """
    if text is None or text == "()" or text == "{}":  # noqa: PLR1714 - it may not be hashable.
        return (value, True) if text is None else (None, not value)
    text = str(text)
    with contextlib.suppress(Exception):  # Raised for a malformed tagged value.
        if _is_same(repr(value), text):
            return value, True
        encoded = json.dumps(value)
        if _is_same(saferepr(json.loads(encoded, object_hook=_decoded), _REPR_SIZE), text):
            return json.loads(encoded, object_hook=_untagged), True
    with contextlib.suppress(SyntaxError, ValueError, RecursionError, MemoryError):
        source = _OBJECT.sub(lambda found: found[1] or repr(found[0]), text)
        # Celery escapes only the quotes in a string.
        source = re.sub(r"\\(?!')", r"\\\\", source).replace("\n", r"\n").replace("\r", r"\r")
        if isinstance(parsed := _parsed(ast.parse(source, mode="eval").body), (list, dict)):
            return parsed, False
    return text, False


def _decoded(value: dict[str, Any]) -> Any:
    """Decode only kombu's own types. An application's decoder could block the store's loop."""
    own = ("datetime", "date", "time", "decimal", "uuid", "bytes", "base64")
    return kombu_json.object_hook(value) if value.get("__type__") in own else value


def _untagged(value: dict[str, Any]) -> Any:
    """Return a date, UUID or other type that kombu has tagged as native tasks store it."""
    match value:
        case {"__type__": "uuid", "__value__": {"hex": digits}}:
            return str(uuid.UUID(digits))
    return value.get("__value__", value)


def _parsed(node: ast.expr | None) -> Any:
    """Convert a syntax tree to JSON values, so that they can be searched. The rest stays text."""
    match node:
        case ast.Constant(str() | bool() | None as value):
            return value
        case ast.List(items) | ast.Tuple(items):
            return list(map(_parsed, items))
        case ast.Dict(keys, items):
            return {str(_parsed(k)): _parsed(item) for k, item in zip(keys, items, strict=True)}
    text = ast.unparse(node) if node else ""
    return json.loads(text) if re.fullmatch(r"-?[0-9]+(\.[0-9]+)?", text) else text
