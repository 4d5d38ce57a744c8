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

from celery import Task
from celery.utils.saferepr import saferepr
from kombu.compression import decompress
from kombu.utils import json as kombu_json

from alkstore_celery._messages import task_id_of
from alkstore_celery._redaction import REPR_SIZE, given_text, is_same
from alkstore_celery._stored_names import CANCELLED_FIELD, ERROR_FIELD, UNREDACTED_FIELD
from alkstore_core.extensions import TaskCall

if TYPE_CHECKING:
    from alkstore_celery._messages import Message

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


def _fields_of(message: Message) -> tuple[dict[str, Any], bytes]:
    """Return the fields of a message's headers and body, and the body if it is JSON."""
    headers = message.get("headers")
    fields = dict(headers) if isinstance(headers, dict) else {}
    fields["args"] = fields["kwargs"] = None
    data = b""
    if message.get("content-type") == "application/json":
        with contextlib.suppress(ValueError, RecursionError):
            match json.loads(data := body_of(message), parse_constant=str):
                case [args, kwargs, canvas]:
                    fields.update(args=args, kwargs=kwargs, chord=_chord_body(canvas))
                    fields["chain"] = isinstance(canvas, dict) and canvas.get("chain")
                case dict(body):  # Message protocol 1.
                    fields |= body | {"chain": body.get("callbacks")}
    return fields, data


def canvas_of(message: Message) -> tuple[bool, str | None]:
    """Return whether a chain may follow a message's task, and the id of its chord's body."""
    fields, _ = _fields_of(message)
    may_have_chain = bool(fields.get("chain", True))
    match fields.get("chord"):
        case {"options": {"task_id": str(body_id)}}:
            return may_have_chain, body_id
    return may_have_chain, None


def call_of(message: Message) -> TaskCall | None:
    """Return a message's call, or `None` if it names no task."""
    fields, data = _fields_of(message)
    if not isinstance(task := fields.get("task"), str) or not (id_ := task_id_of(message)):
        return None
    properties, retries = message["properties"], fields.get("retries")
    shown = [_shown(name, fields, properties) for name in ("args", "kwargs")]
    (args, kwargs), are_real = zip(*shown, strict=True)
    if kwargs and (not isinstance(kwargs, dict) or "args" in kwargs):
        kwargs = {"kwargs": kwargs}
    arguments = ({"args": args} if args else {}) | (kwargs or {})
    may_hide = not (data and all(are_real)) or b'argsrepr"' in data  # As in a linked task.
    retries = retries if isinstance(retries, int) and 0 < retries < 2**30 else 0
    # This text is stored in a column, which rejects NUL and lone surrogates.
    error = re.sub("[\0\ud800-\udfff]", "?", str(properties.get(ERROR_FIELD, ""))) or None
    chord = bool(fields.get("chord", fields.get("group")))  # Only a readable body tells which.
    return TaskCall(
        task, id_, arguments, CANCELLED_FIELD in properties, may_hide, retries, error, chord
    )


def note_retry_error(message: Message) -> None:
    """Add its cause to a message that `Task.retry` is sending. Celery's signal comes too late."""
    if (message.get("headers") or {}).get("retries"):
        for frame, _ in traceback.walk_stack(sys._getframe()):  # noqa: SLF001 - documented.
            if frame.f_code is Task.retry.__code__:
                given = frame.f_locals.get("exc")
                if isinstance(error := sys.exception() if given is None else given, BaseException):
                    text = "".join(traceback.format_exception_only(error)).strip()
                    message["properties"][ERROR_FIELD] = text[:REPR_SIZE]
                return


def _chord_body(options: Any) -> Any:
    """Return the body of the chord that waits for a task or for the end of its chain, if any."""
    match options:
        case {"chord": chord} if chord:
            return chord
        case {"chain": list(chain)}:
            return next(filter(None, map(_body_after, chain)), None)
    return None


def _body_after(signature: Any) -> Any:
    match signature:
        case {"options": options} if body := _chord_body(options):
            return body
        case {"subtask_type": "chord", "kwargs": {"body": body}}:
            return _body_after(body)
        case {"subtask_type": "chain" | "group", "kwargs": {"tasks": list(tasks)}}:
            return next(filter(None, map(_body_after, tasks)), None)
    return None


def _shown(name: str, fields: dict[str, Any], properties: dict[str, Any]) -> tuple[Any, bool]:
    """Return what to show for `args` or `kwargs`, and whether that is their real value."""
    value, given = fields[name], given_text(properties, name)
    if (text := fields.get(f"{name}repr", given)) is None:
        return value, True
    if (text := str(text)) in {"()", "{}"}:
        return None, not value
    if given is None:
        with contextlib.suppress(Exception):  # Raised for a malformed tagged value.
            objects, encoded = properties.get(UNREDACTED_FIELD, {}).get(name), json.dumps(value)
            if objects is not None or _describes(text, value, encoded):
                encoded = json.dumps(_with_texts(value, objects)) if objects else encoded
                return json.loads(encoded, object_hook=_displayed), not objects
            if 'argsrepr"' in encoded:  # Celery's text reveals the arguments of a signature.
                return "(not shown: has a redacted signature)", False
    return parsed if isinstance(parsed := _read(text), (list, dict)) else text, False


def _describes(text: str, value: Any, encoded: str) -> bool:
    """Return whether a text is Celery's own, for a message that does not say so.

    Any difference counts as a redaction, even one that only JSON has caused.
    """
    if is_same(repr(value), text):
        return True
    return is_same(saferepr(json.loads(encoded, object_hook=_decoded), REPR_SIZE), text)


def _with_texts(value: Any, texts: Any) -> Any:
    """Replace the application's own objects in a JSON value with their texts."""
    if isinstance(texts, str):
        return _read(texts) if texts.startswith(("'", '"')) else texts
    if isinstance(value, list):
        return [_with_texts(item, texts.get(str(n), {})) for n, item in enumerate(value)]
    if isinstance(value, dict):
        return {key: _with_texts(item, texts.get(key, {})) for key, item in value.items()}
    return value


def _read(text: str) -> Any:
    """Return the JSON values in one of Celery's texts, or the text if it is not Python."""
    with contextlib.suppress(SyntaxError, ValueError, RecursionError, MemoryError):
        source = _OBJECT.sub(lambda found: found[1] or repr(found[0]), text)
        # Celery escapes only the quotes in a string.
        source = re.sub(r"\\(?!')", r"\\\\", source).replace("\n", r"\n").replace("\r", r"\r")
        return _parsed(ast.parse(source, mode="eval").body)
    return text


def _decoded(value: dict[str, Any]) -> Any:
    """Decode only kombu's own types. An application's decoder could block the store's loop."""
    own = ("datetime", "date", "time", "decimal", "uuid", "bytes", "base64")
    return kombu_json.object_hook(value) if value.get("__type__") in own else value


def _displayed(value: dict[str, Any]) -> Any:
    """Return one of kombu's tagged types as native tasks store it, and a signature redacted."""
    match value:
        case {"__type__": "uuid", "__value__": {"hex": digits}}:
            return str(uuid.UUID(digits))
        case {"task": _, "options": dict(options)}:  # As in the arguments of `celery.chord_unlock`.
            texts = {name: given_text(options, name) for name in ("args", "kwargs")}
            return value | {name: text for name, text in texts.items() if text is not None}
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
