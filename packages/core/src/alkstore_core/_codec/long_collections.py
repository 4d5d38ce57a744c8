"""Decode long lists, sets and dictionaries quickly, and stop once an error message is full.

cattrs keeps an exception and its traceback for every wrong item, about 1.4 KB each.
"""

from __future__ import annotations

import collections
from collections import abc
from typing import TYPE_CHECKING, Any, Final, get_args, get_origin

from cattrs.errors import IterableValidationError, IterableValidationNote
from cattrs.gen import make_mapping_structure_fn

from alkstore_core._codec import accelerated
from alkstore_core._codec.fields import SHOWN_ERRORS, class_of

if TYPE_CHECKING:
    from cattrs import Converter

Hook = abc.Callable[[Any, Any], Any]

_ARRAYS: Final = frozenset(
    {list, set, frozenset, collections.deque}
    | {abc.Sequence, abc.MutableSequence, abc.Set, abc.MutableSet}
)
_MAPPINGS: Final[dict[Any, type]] = {
    dict: dict,
    abc.Mapping: dict,
    abc.MutableMapping: dict,
    collections.OrderedDict: collections.OrderedDict,
    collections.Counter: collections.Counter,
}
"""The class of the value that each kind of mapping is decoded as."""


def is_standard_mapping(target: Any) -> bool:
    """Return whether `mapping_hook` applies to an annotation."""
    return class_of(target) in _MAPPINGS


def mapping_hook(target: Any, converter: Converter) -> Hook:
    """Build cattrs' hook for a mapping.

    If the converter built it, it would also register it, and later bypass the hooks that wrap it.
    """
    kind = _MAPPINGS[class_of(target)]
    return make_mapping_structure_fn(target, converter, kind, val_type=_item_type(target))


def long_hook(target: Any, original: Hook, converter: Converter) -> Hook:
    """Return a hook with the results and messages of cattrs' `original`, for long collections.

    The keys of a mapping must need no decoding.
    """
    if (item_type := _item_type(target)) is Any:
        return original

    def hook(value: Any, _: Any) -> Any:
        if (converted := accelerated.convert(value, target)) is not None:
            return converted
        decode, is_array = converter.get_structure_hook(item_type), type(value) is list
        items, errors = [], []
        for index, item in enumerate(value) if is_array else value.items():
            try:
                items.append(decode(item, item_type))
            except Exception as error:  # noqa: BLE001 - constructors can raise anything.
                error.add_note(IterableValidationNote("in a collection", index, item_type))
                errors.append(error)
                if len(errors) == SHOWN_ERRORS:
                    break
        if errors:
            raise IterableValidationError("invalid items", errors, target)
        # Let cattrs choose the class for an abstract type, and the factory of a `defaultdict`.
        built = original(type(value)(), target)
        if is_array:
            return type(built)(items)
        built.update(dict(zip(value, items, strict=True)))
        return built

    return hook


def _item_type(target: Any) -> Any:
    """Return the one type of all items or values of a standard collection, or else `Any`."""
    origin = get_origin(target)
    match get_args(target):
        case (item,) if origin in _ARRAYS:
            return item
        case (item, rest) if origin is tuple and rest is ...:
            return item
        case (_, item) if origin in _MAPPINGS or origin is collections.defaultdict:
            return item
        case (_,) if origin is collections.Counter:
            return int
    return Any
