"""Describe a call so that it can still be recognized when its classes gain or lose optional fields.

An *outline* has a digest of the call without the fields that have their defaults, and a digest for
each of those fields. Two outlines match if they agree wherever both have a digest. So a new field
does not count as a difference, but a changed default does.
"""

from __future__ import annotations

from collections import defaultdict
from numbers import Number
from typing import Any, Final

from alkstore_core._codec.defaults import CONTAINERS, UNKNOWN, defaults_of
from alkstore_core._codec.fields import SCALARS, has_fields, state_of
from alkstore_core._state.keys import digest
from alkstore_core._tasks.definition.comparing import is_encodable, text_of

MAX_FIELDS: Final = 150
"""The most optional fields in an outline, since operators' tools read only a record's start."""

_LENGTH: Final = 16
_FIELD_LENGTH: Final = 5


def outline_of(call: object) -> str | None:
    """Return the outline of a call's name and arguments, or `None` if they have no fields."""
    try:
        if not _has_records(call):
            return None
        text = (writer := _Writer()).text(call, "")
    except (RecursionError, RuntimeError, ValueError):  # As in `text_of`.
        return None
    if len(writer.optional) > MAX_FIELDS:
        return None
    fields = (
        digest(path)[:_FIELD_LENGTH]
        + digest(",".join(values))[:_FIELD_LENGTH]
        + ("?" if path in writer.unknown else "")
        for path, values in writer.optional.items()
    )
    return " ".join([digest(text)[:_LENGTH], *fields])


def differs_only_in_fields(saved: str, given: str | None) -> bool:
    """Return whether two outlines match, and one has optional fields that the other lacks."""
    if given is None or saved[:_LENGTH] != given[:_LENGTH]:
        return False
    old, new = (
        {field[:_FIELD_LENGTH]: field for field in each.split()[1:]} for each in (saved, given)
    )
    dropped = "".join(old[key] for key in old.keys() - new.keys())
    added = "".join(new[key] for key in new.keys() - old.keys())
    if "?" in dropped and "?" in added:
        return False  # It may be one renamed field with another value.
    return bool(dropped or added) and all(old[key] == new[key] for key in old.keys() & new.keys())


def _has_records(value: Any) -> bool:
    """Return whether a value contains a class with fields, without the cost of describing it."""
    kind: Any = type(value)
    if not issubclass(kind, CONTAINERS):
        return has_fields(kind)
    items = value.values() if issubclass(kind, dict) else value
    return any(_has_records(item) for item in items if type(item) not in SCALARS)


class _Writer:
    """Describes a value like `text_of`, but collects the fields at their defaults separately."""

    def __init__(self) -> None:
        self.optional: dict[str, list[str]] = defaultdict(list)
        """The omitted values, keyed by their path of classes and fields."""
        self.unknown: set[str] = set()
        """The paths in `optional` whose default is unknown, so any value counts as the default."""

    def text(self, value: Any, path: str) -> str:
        kind: Any = type(value)
        if kind in SCALARS:
            return ascii(value)
        if issubclass(type(value), dict):
            value = sorted(value.items(), key=lambda pair: text_of(pair[0]))
        elif issubclass(type(value), set | frozenset):
            value = sorted(value, key=text_of)
        if issubclass(type(value), list | tuple):
            return f"[{','.join(self.text(item, path) for item in value)}]"
        if has_fields(kind) and is_encodable(kind):
            return self._record(value, kind, path)
        return text_of(value)

    def _record(self, record: object, kind: type, path: str) -> str:
        defaults, given = defaults_of(kind), []
        for name, value in sorted(state_of(record).items()):
            inner = f"{path}/{kind.__name__}.{name}"
            text = self.text(value, inner)
            if defaults.get(name) is UNKNOWN:
                self.unknown.add(inner)
            if inner in self.unknown or (name in defaults and _is_equal(value, defaults[name])):
                self.optional[inner].append(text)
            else:
                given.append(f"{name!a}:{text}")
        # Include the class name, or two classes that differ only in a constant field look alike.
        return f"{kind.__name__}({','.join(given)})"


def _is_equal(value: object, default: object) -> bool:
    # Decoding turns the default of `price: float = 0` into 0.0.
    are_numbers = isinstance(default, Number) and isinstance(value, Number)
    return (are_numbers and value == default) or text_of(value) == text_of(default)
