"""Record the time zones in a value, and restore them after decoding.

JSON has only a time's offset, with which arithmetic across a change to summer time goes wrong. A
description maps the place and wall-clock time of each zoned time to its full ISO text, the key of
its `ZoneInfo` and the name of its fixed `timezone`. This format is stored data.
"""

from __future__ import annotations

import contextlib
import copy
import operator
from collections import deque
from datetime import date, datetime, time, timezone, tzinfo
from typing import TYPE_CHECKING, Any, Final
from zoneinfo import ZoneInfo

from alkstore_core._codec.fields import (
    LEAVES,
    attributes_of,
    has_fields,
    is_flat_model,
    is_pydantic,
    may_contain,
    state_of,
)

if TYPE_CHECKING:
    from collections.abc import Callable

Zones = dict[str, list[Any]]
_Time = datetime | time
_TIMELESS: Final = LEAVES - {datetime}
_DICT_VALUE: Final = ".1"
"""Follows the key in the path of a dictionary's value, which is the second item of a pair."""


def has_times(annotation: Any) -> bool:
    """Return whether a value of this type may contain a time with a zone."""
    # A `date` can be a `datetime`, and pydantic has types of its own, such as `AwareDatetime`.
    return may_contain(annotation, lambda kind: issubclass(kind, date | time) or is_pydantic(kind))


def describe_zones(value: object) -> Zones:
    """Describe the times in a value whose zones are more than an offset."""
    return {
        _place(path, each): [
            each.isoformat(),
            each.tzinfo.key if isinstance(each.tzinfo, ZoneInfo) else None,
            each.tzname() if isinstance(each.tzinfo, timezone) else None,
        ]
        for path, each in _zoned_times(value)
    }


def restore_zones(value: Any, zones: Zones | None, fresh: object = None) -> Any:
    """Give the times in a value that has just been decoded their described zones, and return it.

    A zone of another library, such as dateutil, is taken from the same place in `fresh`. A time
    keeps its offset if its zone is unknown here, would make it another time, or cannot be set.
    """
    if not zones:
        return value
    others = {path: each.tzinfo for path, each in _zoned_times(fresh)}
    restored: set[str] = set()

    def restore(path: str, moment: _Time) -> _Time:
        if _has_zone(moment) or (saved := zones.get(place := _place(path, moment))) is None:
            return moment
        restored.add(place)
        text, key, name = saved
        with contextlib.suppress(KeyError, ValueError, OverflowError, OSError):
            if name is not None and (offset := moment.utcoffset()) is not None:
                return _in_zone(moment, timezone(offset, name), text)
            return _in_zone(moment, ZoneInfo(key) if key else others[path], text)
        return moment

    value = _map_times(value, restore)
    if len(restored) < len(zones):  # A sender that lacks a class has described a dictionary.
        value = _map_times(value, restore, after_field=_DICT_VALUE)
    return value


def _in_zone(moment: _Time, zone: tzinfo | None, text: str) -> _Time:
    # If the class has computed this time from another, only its wall-clock time is right.
    forms = [moment.replace(tzinfo=zone)]
    if isinstance(moment, datetime):
        forms.append(moment.astimezone(zone))  # This finds the second of two repeated hours.
    return next((each for each in forms if each.isoformat() == text), moment)


def _place(path: str, moment: _Time) -> str:
    return f"{path} {moment.replace(tzinfo=None)}"


def _has_zone(moment: _Time) -> bool:
    if isinstance(zone := moment.tzinfo, timezone):
        return not zone.tzname(None).startswith("UTC")
    return zone is not None and not type(zone).__module__.startswith("pydantic_core")


def _zoned_times(value: object) -> list[tuple[str, _Time]]:
    found = []

    def note(path: str, moment: _Time) -> _Time:
        if _has_zone(moment):
            found.append((path, moment))
        return moment

    _map_times(value, note)
    return found


def _map_times(
    value: Any, change: Callable[[str, _Time], _Time], path: str = "$", after_field: str = ""
) -> Any:
    """Apply `change` to each time. Copy the containers that change, but update classes in place."""
    if type(value) in _TIMELESS or is_flat_model(value, _TIMELESS):
        return value
    if isinstance(value, _Time):
        return change(path, value)
    if has_fields(type(value)):
        # Other attributes can refer back to the value, so do not look into them.
        times = {name: v for name, v in attributes_of(value).items() if isinstance(v, _Time)}
        for name, part in (times | state_of(value)).items():
            inner = f"{path}.{name}{after_field}"
            if (changed := _map_times(part, change, inner, after_field)) is not part:
                _assign(value, name, changed)
    elif isinstance(value, dict):
        pairs = list(value.items())
        items = [_map_times(pair, change, f"{path}.{pair[0]}", after_field) for pair in pairs]
        if any(map(operator.is_not, items, pairs)):
            return _with_items(value, items)
    elif isinstance(value, list | tuple | deque | set | frozenset):
        is_set = isinstance(value, set | frozenset)
        items = [
            _map_times(v, change, path if is_set else f"{path}.{n}", after_field)
            for n, v in enumerate(value)
        ]
        if any(map(operator.is_not, items, value)):
            return _with_items(value, items)
    return value


def _with_items(container: Any, items: list[Any]) -> Any:
    """Return a copy with other items, or the container itself if its class refuses that."""
    try:
        if isinstance(container, dict):
            changed = copy.copy(container)
            changed.clear()
            changed.update(dict(items))
            return changed
        if isinstance(container, deque):
            return deque(items, container.maxlen)
        changed = getattr(container, "_make", type(container))(items)
        # The constructor of a subclass may take something other than a list of items.
        return changed if {*map(id, changed)} == {*map(id, items)} else container
    except Exception:  # noqa: BLE001 - such as a read-only subclass
        return container


def _assign(record: Any, name: str, value: object) -> None:
    """Set an attribute, even of a frozen class, without validating it or marking it as set."""
    if name in (getattr(record, "__pydantic_private__", None) or ()):
        record.__pydantic_private__[name] = value
    else:
        with contextlib.suppress(Exception):  # The field may be a property that refuses it.
            object.__setattr__(record, name, value)
