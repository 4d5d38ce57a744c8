"""Record which fields of pydantic models were not set, and restore that after decoding.

A model's JSON has all of its fields, so that no default factory runs again and any reader can use
it. Decoding that JSON marks every field as set. The unset ones are therefore stored beside the
value, as JSON that follows the value's shape and leaves out each part that has none:

* For a class with fields or a dictionary, it is an object with those fields or keys. A model's
  object also lists its own unset fields under `"*"`. Under `"+"`, it lists the set fields that
  decoding may not read: those of `unread.py`, and those that were set to their default of `None`.
  `"="` has the values of the former, by name.
* For a sequence, it is a list of `[count, description]` pairs, each for a run of similar items.
* For a set, it is an object whose keys are the JSON of the items.

This format is stored data.
"""

from __future__ import annotations

import itertools
import json
import sys
from collections.abc import Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from enum import Enum
from typing import Any, Final, TypeVar

from alkstore_core._codec.fields import (
    LEAVES,
    SCALARS,
    aliases_of,
    has_fields,
    is_array,
    is_model,
    state_of,
)
from alkstore_core._codec.jsontree import encoder_for
from alkstore_core._codec.structuring import unstructure
from alkstore_core._codec.unread import (
    Copy,
    decoded_copy,
    encode_fields,
    restore_field,
    unread_fields,
)

T = TypeVar("T")

_UNSET: Final = "*"
_SET: Final = "+"
_VALUES: Final = "="
_OWN: Final = frozenset({_UNSET, _SET, _VALUES})
_NO_COPIES: Final = itertools.repeat(None)


def unset_fields(value: object) -> Any:
    """Describe the unset fields of the models in a storable value, or return `None`."""
    if "pydantic" not in sys.modules or encoder_for(value):
        return None
    return _describe(value)


def unset_suffix(unset: Any) -> str:
    """Return the text to put after the value in a record's JSON. Tools read only its start."""
    return f', "unset": {json.dumps(unset)}' if unset else ""


def restore_unset(value: T, unset: Any) -> T:
    """Mark the described fields as unset in a value that has just been decoded, and return it.

    Parts of the description that the value lacks are ignored, because its classes may have changed.
    """
    if isinstance(unset, list) and is_array(value):
        each = (description for count, description in unset for _ in range(count))
        for item, description in zip(value, each, strict=False):
            restore_unset(item, description)
    elif isinstance(unset, dict):
        # After a deploy has renamed a field, its old name is an alias.
        kind: Any = type(value)
        renamed = aliases_of(kind)
        unset = {renamed.get(name, name): each for name, each in unset.items()}
        if _VALUES in unset and has_fields(kind):
            for name, tree in unset[_VALUES].items():
                is_given = name in unset.get(_SET, ())
                restore_field(value, renamed.get(name, name), tree, is_given=is_given)
        if is_model(kind):
            model: Any = value
            fields_set = model.model_fields_set
            fields_set |= kind.model_fields.keys() & unset.get(_SET, ())
            fields_set -= {_unset_name(model, name, renamed) for name in unset.get(_UNSET, ())}
            if unset.keys() <= _OWN:
                return value
        for name, part in _named_parts(value):
            restore_unset(part, unset.get(name))
    return value


def _unset_name(model: Any, name: str, renamed: dict[str, str]) -> str:
    """Return a stored field's current name, unless it was merged into a field that has a value."""
    if (current := renamed.get(name)) is None:
        return name
    field = type(model).model_fields[current]
    return current if field.default_factory or getattr(model, current) == field.default else name


def _describe(value: Any, copy: Copy | None = None) -> Any:
    if type(value) in LEAVES:
        return None
    if is_array(value):
        copies = (Copy(each, copy.aliases) for each in copy.value) if copy else _NO_COPIES
        groups = itertools.groupby(map(_describe, value, copies))
        runs = [[len(list(run)), each] for each, run in groups]
        return runs if any(each for _, each in runs) else None
    unread, read = [], {}
    if copy := copy or decoded_copy(value):
        unread = unread_fields(value, copy)
        read = {n: Copy(p, copy.aliases) for n, p in _named_parts(copy.value) if n not in unread}
    parts = _named_parts(value)
    found = {name: each for name, part in parts if (each := _describe(part, read.get(name)))}
    if unread:
        found[_VALUES] = encode_fields(value, unread)
    if is_model(kind := type(value)):
        fields, given = kind.model_fields, value.model_fields_set
        if names := [name for name in fields if name not in given]:
            found[_UNSET] = names
        nulls = (name for name, field in fields.items() if field.default is None)
        doubtful = dict.fromkeys(unread + [name for name in nulls if getattr(value, name) is None])
        if names := [name for name in doubtful if name in given]:
            found[_SET] = names
    return found or None


def _named_parts(value: Any) -> Iterator[tuple[str, Any]]:
    """Yield the parts that may hold a model, with a name that is the same in every process."""
    if has_fields(type(value)):
        yield from state_of(value).items()
    elif isinstance(value, Mapping):
        yield from ((_name(key), item) for key, item in value.items() if type(item) not in SCALARS)
    elif isinstance(value, AbstractSet):
        yield from ((_name(item), item) for item in _containers(value))


def _containers(items: Iterable[Any]) -> Iterator[Any]:
    return (item for item in items if has_fields(type(item)) or isinstance(item, tuple | frozenset))


def _name(value: object) -> str:
    tree = unstructure(value)
    if isinstance(tree, list | dict):
        return json.dumps(tree, default=str, sort_keys=True)
    return str(tree.value if isinstance(tree, Enum) else tree)
