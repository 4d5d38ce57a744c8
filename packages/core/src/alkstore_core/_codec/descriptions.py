"""Store the time zones of a value in the description of its unset fields; see `unset.py`.

That description already travels with arguments and results, also through workers of release 1.0,
which ignore the addition. An object gets the key `"@zones"`, and a list gets a last run of no
items. This format is stored data.
"""

from __future__ import annotations

import re
from typing import Any, Final, TypeVar

from alkstore_core._codec.unset import PLAIN_JSON, restore_unset
from alkstore_core._codec.zones import describe_zones, restore_zones

T = TypeVar("T")

_KEY: Final = "@zones"
_TIME: Final = re.compile(r":\d\d:\d\d")


def add_zones(description: Any, value: object, text: str) -> Any:
    """Return the description of a value whose JSON is `text`, with the zones of its times."""
    # Searching the text is much faster than searching the value.
    if description == PLAIN_JSON or not (_TIME.search(text) and (zones := describe_zones(value))):
        return description
    if isinstance(description, list):
        return [*description, [0, {_KEY: zones}]]
    return (description or {}) | {_KEY: zones}


def restore(value: T, description: Any) -> T:
    """Give a value that has just been decoded its unset fields and zones, and return it."""
    if not description or description == PLAIN_JSON:
        return value
    if isinstance(description, list):
        count, last = description[-1]
        zones = None if count else last[_KEY]
    else:
        zones = description.get(_KEY)
    restored: T = restore_zones(restore_unset(value, description), zones)
    return restored
