"""Save the defaults of the fields that a signal's sender omitted, so that replays reuse them.

A default factory, such as one for an id, would otherwise run again in every replay. The sender's
own record is not changed, because other waits can read it with other types.

A class can modify the JSON that it is built from, so each decode gets a copy. Only the first decode
decides whether a signal fits its type. Later decodes and comparisons may raise any exception, so
they run in `_attempt`.

These are the candidates for a signal's JSON:

* `sent`: what the sender wrote.
* `whole`: the decoded value, encoded again. It has every default, but no unknown fields.
* `merged`: `sent`, with the fields that only `whole` has.
* `least`: `sent`, with only the saved defaults that a new decode would not give again.
"""

from __future__ import annotations

import functools
import json
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core._codec.fields import (
    aliases_of,
    attributes_of,
    difference,
    has_fields,
    is_array,
    other_attributes,
    state_of,
)
from alkstore_core._codec.unset import restore_unset, unset_fields
from alkstore_core._codec.zones import Zones, describe_zones, restore_zones
from alkstore_core._workflows.engine.added_defaults import (
    has_gaps,
    has_room,
    hold_if_unstable,
    save_completed,
)
from alkstore_core.payload import encode_payload

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._tasks.definition.annotations import ValueCodec
    from alkstore_core._workflows.engine.checkpoint import Checkpoint

T = TypeVar("T")


def with_defaults(point: Checkpoint, codec: ValueCodec, sent: dict[str, Any]) -> Any:
    """Decode the outcome of a wait for a signal.

    Raises:
        CodecError: The value that was sent does not fit the type.

    """
    value, saved = _decoded(point, codec, sent), point.get("completed")
    # Ignore saved defaults that belong to an earlier signal, which a corrected one has replaced.
    if saved is None or saved["of"] != point.token:
        may_lack = codec.is_annotated and not _is_complete(sent["value"], value)
        saved = _save(point, codec, sent) if may_lack else None
    elif has_gaps(saved["value"], value):  # A deploy has added a field since then.
        saved = _save(point, codec, saved) or saved
    if saved is None:
        return value
    return _attempt(lambda: _restored(point, codec, sent, saved, value), otherwise=value)


def _attempt(compute: Callable[[], T], *, otherwise: T) -> T:
    """Decode or compare a candidate, and return `otherwise` if the application's class raises.

    A deploy may have changed the class, it may not read its own output, or it may hold an array,
    which cannot be compared. The signal is still usable as it was sent.
    """
    try:
        return compute()
    except Exception:  # noqa: BLE001
        return otherwise


def _restored(
    point: Checkpoint, codec: ValueCodec, sent: dict[str, Any], saved: dict[str, Any], value: Any
) -> Any:
    """Return `value`, the decoded form of `sent`, with the saved defaults in place of new ones."""
    completed = _decoded(point, codec, saved)
    if difference(completed, value) is None:
        return value

    # Leave constant defaults to the class, because JSON can change their types.
    def prefer_least() -> Any:
        data = _merged(sent["value"], saved["value"], codec.to_json(value))
        least = _decoded(point, codec, saved | {"value": data})
        return least if difference(completed, least) is None else completed

    return restore_zones(_attempt(prefer_least, otherwise=completed), saved.get("zones"), value)


def with_zones(point: Checkpoint, codec: ValueCodec, value: Any, text: str) -> str:
    """Return a value's JSON `text`, plus a `zones` field for the time zones that JSON loses."""
    # If this fails, the value is still usable with its offsets.
    return _attempt(lambda: _with_lost_zones(point, codec, value, text), otherwise=text)


def _with_lost_zones(point: Checkpoint, codec: ValueCodec, value: Any, text: str) -> str:
    if codec.is_annotated and (zones := describe_zones(value)):
        kept = describe_zones(codec.decode(json.loads(text)))
        lost = {place: zone for place, zone in zones.items() if place not in kept}
        if lost and has_room(point, longer := f'{text}, "zones": {json.dumps(lost)}'):
            _attempt(lambda: _check_derived(point, codec, value, text, lost), otherwise=None)
            return longer
    return text


def _check_derived(
    point: Checkpoint, codec: ValueCodec, value: Any, text: str, zones: Zones
) -> None:
    """Hold the job if a constructor depends on a time zone, which is restored only afterwards."""
    copies = (restore_zones(codec.decode(json.loads(text)), zones, value) for _ in range(2))
    first, second = map(attributes_of, copies)
    for name, original in attributes_of(value).items():
        if first[name] == second[name] != original:
            point.mismatch(
                f"{name!r} would change when its defaults are saved, because a constructor then "
                "sees only the offset of a time; call astimezone(zone) on that time there"
            )


def copy_of(data: Any) -> Any:
    """Copy parsed JSON, which may be nested too deep for `copy.deepcopy`."""
    return json.loads(json.dumps(data))


def _is_complete(sent: Any, value: Any) -> bool:
    """Return whether `sent` clearly has every field of `value`, without building a class again."""
    pending = [(sent, value)]
    while pending:
        data, part = pending.pop()
        if data is None and part is not None:
            return False
        if isinstance(data, dict):
            if has_fields(kind := part.__class__):
                names = aliases_of(kind)
                data, part = {names.get(key, key): v for key, v in data.items()}, state_of(part)
            if not isinstance(part, dict) or any(str(key) not in data for key in part):
                return False
            pending += [(data[str(key)], each) for key, each in part.items()]
        elif isinstance(data, list) and any(isinstance(each, dict | list | None) for each in data):
            if not is_array(part) or len(part) != len(data):
                return False
            pending += zip(data, part, strict=True)
    return True


def _decoded(point: Checkpoint, codec: ValueCodec, saved: dict[str, Any]) -> Any:
    place = f"a signal to task {point.workflow.task.name!r}"
    value = codec.decode_checkpoint(copy_of(saved["value"]), place=place, is_foreign=True)
    return restore_unset(value, saved.get("unset"))


def _save(point: Checkpoint, codec: ValueCodec, sent: dict[str, Any]) -> dict[str, Any] | None:
    """If the signal lacks fields, defer a record with their defaults, and return its content."""
    decode = functools.partial(_decoded, point, codec, sent)
    try:
        # Encoding can use up an iterator, so this is a copy.
        value = restore_zones(decode(), sent.get("zones"))
        if (data := _completed(codec, sent["value"], codec.to_json(value))) is None:
            return None
        if lost := _lost_attributes(codec, value, sent["value"], data):
            hold_if_unstable(point, decode, f"that would change {lost[0]}")
            return None
        text, unset = encode_payload(data).decode(), unset_fields(value)
    except Exception as error:  # noqa: BLE001 - the signal is still usable as it was sent.
        hold_if_unstable(point, decode, error)
        return None
    if not has_room(point, text):
        hold_if_unstable(point, decode, "they are too large")
        return None
    save_completed(point, with_zones(point, codec, value, text), unset)
    return point.get("completed")


def _completed(codec: ValueCodec, sent: Any, whole: Any) -> Any:
    """Return the data to save if `sent` lacks some fields of `whole`, and otherwise `None`."""
    if (merged := _merged(sent, whole)) == sent:
        return None

    def choose() -> Any:
        value = codec.decode(copy_of(whole))
        # Prefer `merged`, which keeps unknown fields that a later deploy may read. With an alias,
        # it can decode differently.
        if difference(value, codec.decode(copy_of(merged))) is None:
            return merged
        # If the class has reordered the items, a null may only seem to have been replaced.
        has_all_fields = _merged(sent, whole, fills_nulls=False) == sent
        if has_all_fields and difference(value, codec.decode(copy_of(sent))) is None:
            return None
        return whole

    return _attempt(choose, otherwise=whole)


def _lost_attributes(codec: ValueCodec, value: Any, sent: Any, completed: Any) -> list[str]:
    """Return the paths of the attributes that would change if the defaults had been sent."""

    def attributes(data: Any) -> set[tuple[str, Any]]:
        return set(other_attributes(codec.decode(copy_of(data))))

    if not (found := set(other_attributes(value))):
        return []
    # `with_defaults` leaves the constant defaults to the class.
    least = _merged(sent, completed, codec.to_json(codec.decode(copy_of(sent))))
    changed = found - attributes(least)
    # Ignore attributes that differ in every decode, such as the current time.
    return sorted(path for path, _ in changed & attributes(sent))


def _merged(sent: Any, whole: Any, fresh: Any = None, *, fills_nulls: bool = True) -> Any:
    """Add the fields of `whole` that `sent` lacks, unless `fresh` has them with the same value."""
    if fills_nulls and sent is None and whole != fresh:  # The class has replaced the null.
        return whole
    merge = functools.partial(_merged, fills_nulls=fills_nulls)
    if isinstance(sent, dict) and isinstance(whole, dict):
        fresh = fresh if isinstance(fresh, dict) else {}
        added = {key: each for key, each in whole.items() if (key, each) not in fresh.items()}
        return added | {k: merge(each, whole.get(k), fresh.get(k)) for k, each in sent.items()}
    if isinstance(sent, list) and isinstance(whole, list) and len(sent) == len(whole):
        fresh = fresh if isinstance(fresh, list) and len(fresh) == len(sent) else [None] * len(sent)
        return list(map(merge, sent, whole, fresh))
    return sent
