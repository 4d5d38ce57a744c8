"""Save the defaults of the fields that a deploy has added to the classes of a saved value.

A default factory, such as one for an id, would otherwise run again in every replay. The outcome's
own record is not changed. Its `completed` record has the same JSON with those fields added.
"""

from __future__ import annotations

import functools
import json
from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._codec.defaults import UNKNOWN, defaults_of
from alkstore_core._codec.fields import aliases_of, field_value, fields_of, has_fields, state_of
from alkstore_core._tasks.definition.comparing import stored_text_of
from alkstore_core.errors import CodecError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from alkstore_core._workflows.engine.checkpoint import Checkpoint

Fields = dict[str, Any]
_Gap = tuple[tuple[Any, ...], type, str]
"""The path of a JSON object, its class, and the name of a field that it lacks."""

_HEAD: Final = 8192
"""The bytes to reserve for a record's other fields."""


def decode_complete(
    point: Checkpoint,
    saved: Fields,
    decode: Callable[[Fields], Any],
    encode: Callable[[Any], tuple[str, Fields]],
) -> Any:
    """Return `decode(saved)` for a checkpoint's outcome, with the same defaults in every run.

    `encode` returns a value's JSON, and fields that include its `unset` description.

    Raises:
        CodecError: The saved value does not fit its type.

    """
    read = functools.partial(_outcome, point)
    value = decode(saved)
    if not has_gaps(saved["value"], value):
        return value
    if (completed := point.get("completed")) and completed["of"] == point.token:
        try:
            value = decode(saved := _completed(point))
            read = functools.partial(_completed, point)
        except CodecError:  # A later deploy has changed the added field.
            saved = read()
        if not has_gaps(saved["value"], value):
            return value
    try:
        text, fields = encode(value)
        data = read()["value"]  # A class can modify the JSON that it is built from.
        if not _fill(data, json.loads(text), value):
            return value
        unset, text = fields["unset"], json.dumps(data)
        filled = decode(read() | {"value": data, "unset": unset})
    except Exception as error:  # noqa: BLE001 - the value is still usable if it does not vary.
        hold_if_unstable(point, lambda: decode(read()), error)
        return value
    if not has_room(point, text):
        hold_if_unstable(point, lambda: decode(read()), "they are too large")
        return value
    save_completed(point, text, unset)
    return filled


def save_completed(point: Checkpoint, text: str, unset: Any) -> None:
    """Defer the record with an outcome's defaults. `Checkpoint.begin` stores it."""
    earlier = point.get("completed") or {}
    count = {"round": earlier.get("round", 0) + 1} if earlier.get("of") == point.token else {}
    # Writing now would let other branches overtake this one.
    point.defer(write := point.write("completed", text, of=point.token, unset=unset, **count))
    point.workflow.cache((write,))


def has_room(point: Checkpoint, text: str) -> bool:
    """Return whether the job can save another record with this value."""
    return point.workflow.size + len(text) + _HEAD <= point.max_bytes


def has_gaps(data: Any, value: Any) -> bool:
    """Return whether a default factory has supplied a field that the JSON of a value lacks."""
    return data is not value and isinstance(data, dict | list) and any(_gaps(data, value, ()))


def hold_if_unstable(point: Checkpoint, decode: Callable[[], Any], error: object) -> None:
    """Hold the job if defaults that could not be saved differ from one decode to the next."""
    try:
        one, other = decode(), decode()
        is_unstable = bool(one != other) and _differ(one, other)
    except Exception:  # noqa: BLE001 - it may hold an array, which cannot be compared.
        return
    if is_unstable:
        point.mismatch(
            f"it would give another value in every replay, because its defaults cannot be saved: "
            f"{error}; give its class constant defaults, and create ids and times in a step"
        )


def _differ(one: Any, other: Any) -> bool:
    """Compare only the data in two values, and not a lock or an iterator."""
    if has_fields(type(one)):
        one, other = state_of(one), state_of(other)
    if isinstance(one, dict):
        one, other = list(one.items()), list(other.items())
    if isinstance(one, list | tuple) and len(one) == len(other):
        return any(map(_differ, one, other))
    return stored_text_of(one) != stored_text_of(other)


def _outcome(point: Checkpoint) -> Fields:
    return point.get("value") or {}


def _completed(point: Checkpoint) -> Fields:
    completed = point.get("completed") or {}
    return _outcome(point) | {"value": completed["value"], "unset": completed.get("unset")}


def _fill(data: Any, whole: Any, value: Any) -> bool:
    """Copy the missing fields from `whole`, which lacks excluded ones. Return whether any were."""
    is_filled = False
    for path, kind, name in list(_gaps(data, value, ())):
        part, source = data, whole
        for key in path:
            part, source = part[key], source[key]
        found = {key: v for key, v in source.items() if aliases_of(kind).get(key, key) == name}
        part.update(found)
        is_filled |= bool(found)
    return is_filled


def _gaps(data: Any, value: Any, path: tuple[Any, ...]) -> Iterator[_Gap]:
    kind: Any = type(value)
    if getattr(kind, "__pydantic_root_model__", False):
        yield from _gaps(data, value.root, path)
        return
    keys = list(data) if isinstance(data, dict) else range(len(data))
    parts: Collection[Any] = ()
    if has_fields(kind) and isinstance(data, dict):
        names = [aliases_of(kind).get(key) or key for key in data]
        yield from ((path, kind, name) for name in _with_factories(kind) if name not in names)
        parts = [field_value(value, name) for name in names]
    elif isinstance(value, Mapping):
        parts = value.values() if isinstance(data, dict) else value.items()
    elif isinstance(value, Collection):
        parts = value
    for key, part in zip(keys, parts, strict=False):
        if isinstance(inner := data[key], dict | list) and inner is not part:
            yield from _gaps(inner, part, (*path, key))


@functools.lru_cache(maxsize=256)
def _with_factories(kind: Any) -> list[str]:
    defaults = defaults_of(kind)
    return [f.name for f in fields_of(kind) or () if f.init and defaults.get(f.name) is UNKNOWN]
