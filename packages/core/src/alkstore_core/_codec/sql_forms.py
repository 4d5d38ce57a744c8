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
from typing import Any, Final, TypeVar, get_args, get_type_hints

from alkstore_core._codec.fields import aliases_of, class_of, has_fields, is_model, members_of
from alkstore_core._codec.structuring import structure_value
from alkstore_core._codec.text import FORMATS
from alkstore_core.errors import CodecError

_INVALID: Final = object()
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
            converted = {name: _argument(given[name], type_of(name)) for name in given}
            return _text(converted).encode()
    return payload


def _parse(text: bytes | str) -> Any:
    return json.loads(text, parse_float=Decimal)  # A float would round an amount.


def _text(tree: Any) -> str:
    return json.dumps(tree, default=float)


def _argument(value: Any, annotation: Any) -> Any:
    converted = _convert(value, annotation, "base85")
    # A model may parse the database's form itself, as a field of pydantic's type `Json` does.
    is_worse = converted != value and _decoded(converted, annotation) is _INVALID
    return value if is_worse and _decoded(value, annotation) is not _INVALID else converted


def _convert(value: Any, annotation: Any, bytes_form: str) -> Any:
    members = [member for member in members_of(annotation) if member is not NoneType]
    if len(members) == 1:
        return _convert_member(value, members[0], bytes_form)
    # A container that decodes may still need converting: a model takes a float as a Decimal.
    if not isinstance(value, dict | list) and _decoded(value, annotation) is not _INVALID:
        return value
    for member in members:
        converted = _convert_member(value, member, bytes_form)
        built, kind = _decoded(converted, annotation), class_of(member)
        is_member = type(built) is kind if has_fields(kind) else _is_instance(built, kind)
        if is_member and built is not _INVALID:
            return converted
    return value


def _is_instance(value: object, kind: Any) -> bool:
    return isinstance(value, dict if issubclass(kind, dict) else kind)  # As for a `TypedDict`.


def _decoded(value: Any, annotation: Any) -> Any:
    try:
        return structure_value(json.loads(_text(value)), annotation)
    except CodecError:
        return _INVALID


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
            value = parsed if isinstance(parsed := _parse(value), dict | list | None) else value
    if isinstance(value, dict):
        fields, others = _field_types(annotation), _value_type(annotation)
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


def _field_types(annotation: Any) -> dict[str, Any]:
    """Return the annotation of each field of a class, by name and by alias."""
    kind, types = class_of(annotation), {}
    if is_model(kind):
        types = {name: field.annotation for name, field in kind.model_fields.items()}
    else:
        with contextlib.suppress(NameError):
            given = dict(
                zip(getattr(kind, "__parameters__", ()), get_args(annotation), strict=False)
            )
            types = {name: _filled(hint, given) for name, hint in get_type_hints(kind).items()}
    return types | {alias: types.get(name, Any) for alias, name in aliases_of(kind).items()}


def _filled(hint: Any, given: dict[Any, Any]) -> Any:
    """Replace the type variables in the annotation of a generic class's field."""
    if isinstance(hint, TypeVar):
        return given.get(hint, Any)
    variables = getattr(hint, "__parameters__", ()) if get_args(hint) else ()
    return hint[tuple(given.get(each, Any) for each in variables)] if variables else hint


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
        declared = arguments or _field_types(annotation).values()  # A named tuple has fields.
        return [*declared, *[Any] * count][:count]
    return [arguments[0] if arguments else Any] * count
