"""Match stored JSON against expected values that may contain `ANYTHING`."""

from __future__ import annotations

import dataclasses
import operator
import uuid
from typing import Any, Final, final, get_type_hints

import attrs

from alkstore_core import decode_payload, encode_payload
from alkstore_core.testing_support import to_plain, unstructure


@final
class Anything:
    """Equals every value, so that a test can ignore part of a payload."""

    def __eq__(self, other: object) -> bool:
        return True

    __hash__ = None  # type: ignore[assignment]

    def __repr__(self) -> str:
        return "ANYTHING"


ANYTHING: Final[Any] = Anything()
"""Matches any value, including one nested in a payload."""


# A unique placeholder for `ANYTHING` while the rest of the value is encoded.
_OPEN: Final = f"ANYTHING {uuid.uuid4()}"


def pattern(value: Any, *, is_argument: bool = False) -> Any:
    """Round-trip a value through the payload codec, preserving each `ANYTHING`.

    Raises `CodecError` if the value cannot be stored.
    """
    try:
        closed = _closed(value)
    except RecursionError:
        # The value is either circular, which encoding rejects below, or nested too deeply to search
        # for `ANYTHING`.
        closed = value
    # Unlike a plain payload, a task's argument can have the excluded fields of a model.
    plain = decode_payload(encode_payload(to_plain(closed) if is_argument else closed))
    return plain if closed is value else _reopened(plain)


def is_open(value: Any) -> bool:
    """Return whether a value is or contains `ANYTHING`."""
    return _closed(value) is not value


def _closed(value: Any) -> Any:
    """Replace each `ANYTHING` with the placeholder. Return the same object if there is none."""
    if isinstance(value, Anything):
        return _OPEN
    if isinstance(value, dict):
        items = {key: _closed(item) for key, item in value.items()}
        return value if all(items[key] is item for key, item in value.items()) else items
    if isinstance(value, list):
        parts = [_closed(item) for item in value]
        return value if all(map(operator.is_, parts, value)) else parts
    # A pydantic model cannot be built with `ANYTHING`, because it validates its fields.
    is_record = attrs.has(type(value)) or dataclasses.is_dataclass(type(value))
    return _closed_fields(value) if is_record else value


def _closed_fields(value: Any) -> Any:
    """Replace `ANYTHING` with the placeholder in a dataclass or attrs instance.

    If any field holds it, return the instance as JSON data. Such fields are converted as `Any`,
    because the placeholder does not fit their declared types.
    """
    kind = type(value)
    fields = attrs.fields(kind) if attrs.has(kind) else dataclasses.fields(kind)
    given = {field.name: getattr(value, field.name) for field in fields if field.init}
    closed = {name: _closed(item) for name, item in given.items()}
    opened = {name for name, item in given.items() if closed[name] is not item}
    if not opened:
        return value
    hints = get_type_hints(kind, include_extras=True)
    types = [(name, Any if name in opened else hints.get(name, Any)) for name in given]
    return unstructure(dataclasses.make_dataclass(kind.__name__, types)(**closed))


def _reopened(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _reopened(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_reopened(item) for item in value]
    return ANYTHING if value == _OPEN else value


def alike(wanted: Any, found: Any) -> bool:
    """Return whether decoded JSON matches a pattern. Types must match; key order is ignored."""
    pairs = [(wanted, found)]
    while pairs:
        wanted, found = pairs.pop()
        if isinstance(wanted, Anything):
            continue
        if type(wanted) is not type(found):
            return False
        if isinstance(wanted, dict):
            if wanted.keys() != found.keys():
                return False
            pairs += [(value, found[key]) for key, value in wanted.items()]
        elif isinstance(wanted, list):
            if len(wanted) != len(found):
                return False
            pairs += zip(wanted, found, strict=True)
        elif encode_payload(wanted) != encode_payload(found):
            return False
    return True
