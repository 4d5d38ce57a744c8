"""Describe a call's arguments, so that another process can tell whether it repeats the call.

Digests of these texts are stored with idempotency keys, so a change would cause false warnings.
"""

from __future__ import annotations

import dataclasses
import functools
import json
from collections.abc import Mapping
from collections.abc import Set as AbstractSet
from datetime import UTC, datetime
from decimal import Context, Decimal
from typing import Any, Final, TypeAlias, get_origin

import attrs

from alkstore_core._codec.decoding import is_registered
from alkstore_core._codec.fields import (
    SCALARS,
    fields_of,
    has_fields,
    is_array,
    is_model,
    is_pydantic,
    pydantic_fields,
    state_of,
)
from alkstore_core._store.job_records.ids import digest
from alkstore_core._tasks.definition.comparing import is_encodable, stored_text_of

Fingerprints: TypeAlias = tuple[str, ...]
"""Two calls have the same arguments if they share one of these. It is empty if they are unknown."""

_CONSTANT: Final = list, tuple, set, frozenset, dict, str, int, float, Decimal
"""The factories that are known always to return the same value."""
_GENERATED: Final = object()
"""Stands for a default that may differ each time, such as a new id."""


def fingerprints_of(
    stored: str | bytes, given: Mapping[str, Any], defaults: Mapping[str, Any]
) -> Fingerprints:
    """Describe arguments both as JSON and as they were given, by name.

    Only the JSON is the same for a sender that lacks the task's classes. Only the given values show
    which parts are sets or defaults.
    """
    try:
        return digest(_text(json.loads(stored))), digest(_without_defaults(given, defaults))
    except Exception:  # noqa: BLE001 - a default can be any object, and must not fail the call.
        return ()


def _text(value: Any) -> str:
    if type(value) in SCALARS:
        return ascii(int(value) if type(value) is float and value.is_integer() else value)
    if has_fields(type(value)):
        return _record(value)
    if isinstance(value, Mapping):
        pairs = (f"{_text(key)}:{_text(item)}" for key, item in value.items())
        return f"{{{','.join(sorted(pairs))}}}"
    if isinstance(value, AbstractSet):
        return f"[{','.join(sorted(map(_text, value)))}]"
    return f"[{','.join(map(_text, value))}]" if is_array(value) else _leaf(value)


def _leaf(value: object) -> str:
    kind: type = type(value)
    # A database can return an equal amount or time in another form.
    if isinstance(value, Decimal) and value.is_finite():
        value = value.normalize(Context(prec=len(value.as_tuple().digits)))
    elif isinstance(value, datetime) and value.utcoffset() is not None:
        value = value.astimezone(UTC)
    # `text_of` omits a value that only pydantic can store, such as a URL.
    return stored_text_of(value) if is_encodable(kind) or is_registered(kind) else ascii(str(value))


def _without_defaults(values: Mapping[str, Any], defaults: Mapping[str, Any]) -> str:
    pairs = []
    for name, value in values.items():
        text = _text(value)
        if name not in defaults or text != _text(defaults[name]):
            pairs.append(f"{_text(name)}:{text}")
    return f"{{{','.join(sorted(pairs))}}}"


def _record(record: Any) -> str:
    kind: Any = type(record)
    values, defaults = state_of(record), _defaults_of(kind)
    # Only a model knows whether a value has come from its factory.
    given = record.model_fields_set if is_model(kind) else ()
    for field in fields_of(kind) or ():
        if not field.init or (defaults[field.name] is _GENERATED and field.name not in given):
            values.pop(field.name, None)
    # The members of a union may differ only in a tag that has a default.
    return f"{kind.__name__}{_without_defaults(values, defaults)}"


@functools.lru_cache(maxsize=256)
def _defaults_of(kind: Any) -> dict[str, Any]:
    """Return the default of each field. That of a required one is its library's sentinel."""
    if attrs.has(kind):
        return {
            each.name: _default(each.default, getattr(each.default, "factory", None))
            for each in attrs.fields(kind)
        }
    if is_pydantic(kind):
        fields = pydantic_fields(kind)
    else:
        fields = {each.name: each for each in dataclasses.fields(kind)}
    return {name: _default(each.default, each.default_factory) for name, each in fields.items()}


def _default(value: object, factory: Any) -> object:
    if (get_origin(factory) or factory) in _CONSTANT:
        return factory()
    return _GENERATED if callable(factory) else value
