"""Rewrite the JSON that databases write for their column types into the forms that we decode.

| Annotation | Also accepted |
|---|---|
| `bool` | SQLite's 1 and 0 |
| `Decimal` | a number, with all of its digits |
| `bytes` | Postgres's hexadecimal `bytea` |
| `timedelta` | Postgres's `interval`, without months or years |
| an object or array | SQLite's JSON column, which is text |

Any other value is left as it is, for the decoder to accept or reject.
"""

from __future__ import annotations

import base64
import contextlib
import json
import re
from collections.abc import Callable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from datetime import timedelta
from decimal import Decimal
from types import NoneType
from typing import Any, Final, get_args, get_type_hints

from alkstore_core._codec.fields import class_of, has_fields, is_model, members_of
from alkstore_core._codec.structuring import structure_value
from alkstore_core._codec.text import FORMATS
from alkstore_core.errors import CodecError

_BYTEA: Final = re.compile(r"\\x([0-9a-fA-F]*)")
_INTERVAL: Final = re.compile(
    r"(?=.)(?:([+-]?\d+) days? ?)?(?:([+-]?)(\d+):(\d\d):(\d\d)(?:\.(\d{1,6}))?)?", re.ASCII
)
_BYTES_FORMS: Final[dict[str, Callable[[bytes], bytes]]] = {
    "base85": base64.b85encode,
    # The values of pydantic's `val_json_bytes`, which applies inside a model.
    "utf8": bytes,
    "base64": base64.urlsafe_b64encode,
    "hex": base64.b16encode,
}


def from_sql(payload: bytes, type_of: Callable[[str], Any]) -> bytes:
    """Rewrite an object of arguments. `type_of` returns the annotation of a parameter."""
    with contextlib.suppress(ValueError, RecursionError):  # The decoder reports these.
        if isinstance(given := _parse(payload), dict):
            converted = {name: _convert(given[name], type_of(name), "base85") for name in given}
            return _text(converted).encode()
    return payload


def _parse(text: bytes | str) -> Any:
    return json.loads(text, parse_float=Decimal)  # A float would round an amount.


def _text(tree: Any) -> str:
    return json.dumps(tree, default=float)


def _convert(value: Any, annotation: Any, bytes_form: str) -> Any:
    members = [member for member in members_of(annotation) if member is not NoneType]
    if len(members) == 1:
        return _convert_member(value, members[0], bytes_form)
    if _decodes(value, annotation):
        return value
    for member in members:
        converted = _convert_member(value, member, bytes_form)
        # In a union with `str`, any text would be decoded as a string.
        if not (str in members and isinstance(converted, str)) and _decodes(converted, member):
            return converted
    return value


def _decodes(value: Any, annotation: Any) -> bool:
    try:
        structure_value(json.loads(_text(value)), annotation)
    except CodecError:
        return False
    return True


def _convert_member(value: Any, annotation: Any, bytes_form: str) -> Any:
    kind = class_of(annotation)
    if is_model(kind):
        bytes_form = kind.model_config.get("val_json_bytes", "utf8")
        if "root" in kind.model_fields and kind.__pydantic_root_model__:
            return _convert(value, kind.model_fields["root"].annotation, bytes_form)
    is_container = has_fields(kind) or issubclass(kind, Mapping | Sequence | AbstractSet)
    if not is_container or issubclass(kind, str | bytes):
        return _convert_scalar(value, kind, bytes_form)
    if isinstance(value, str):
        with contextlib.suppress(ValueError):
            value = parsed if isinstance(parsed := _parse(value), dict | list) else value
    if isinstance(value, dict):
        fields, others = _field_types(kind), _value_type(annotation)
        return {key: _convert(value[key], fields.get(key, others), bytes_form) for key in value}
    if isinstance(value, list):
        kinds = _item_types(annotation, len(value))
        return [_convert(*pair, bytes_form) for pair in zip(value, kinds, strict=True)]
    return value


def _convert_scalar(value: Any, kind: Any, bytes_form: str) -> Any:
    if kind is bool and type(value) is int and value in {0, 1}:
        return bool(value)
    if kind is Decimal and type(value) in {int, Decimal}:
        return str(value)
    if kind is bytes and isinstance(value, str) and (match := _BYTEA.fullmatch(value)):
        # A model's bytes are UTF-8 by default. Others become lone surrogates, which it rejects.
        data = _BYTES_FORMS[bytes_form](bytes.fromhex(match[1]))
        return data.decode(errors="surrogateescape")
    if kind is timedelta and isinstance(value, str) and (match := _INTERVAL.fullmatch(value)):
        days, sign, hours, minutes, seconds, fraction = match.groups("0")
        with contextlib.suppress(OverflowError):
            time = timedelta(0, int(seconds), int(fraction.ljust(6, "0")), 0, int(minutes))
            time += timedelta(hours=int(hours))
            return FORMATS[timedelta].write(timedelta(int(days)) + (-time if sign == "-" else time))
    return value


def _field_types(kind: Any) -> dict[str, Any]:
    """Return the annotation of each field of a class, by name and by alias."""
    if is_model(kind):
        fields = kind.model_fields.items()
        return {key: field.annotation for name, field in fields for key in (field.alias, name)}
    with contextlib.suppress(NameError):
        return get_type_hints(kind)
    return {}


def _value_type(annotation: Any) -> Any:
    """Return the type of a mapping's values, or `Any`."""
    match get_args(annotation):
        case (_, values) if issubclass(class_of(annotation), Mapping):
            return values
    return Any


def _item_types(annotation: Any, count: int) -> list[Any]:
    """Return the types of the first `count` items of an array."""
    kind, arguments = class_of(annotation), get_args(annotation)
    if issubclass(kind, tuple) and ... not in arguments:
        declared = arguments or _field_types(kind).values()  # A named tuple has fields.
        return [*declared, *[Any] * count][:count]
    return [arguments[0] if arguments else Any] * count
