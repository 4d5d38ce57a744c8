"""Keep the enum members that JSON encodes as plain scalars, if no annotation can restore them.

A record's `enums` field lists their classes, such as a `StrEnum`. It also has a compressed text
with one character for each key and scalar: the number of its class, or 0. The `types` field is not
used, because it could take a large value over the size limit.
"""

from __future__ import annotations

import base64
import contextlib
import functools
import zlib
from collections.abc import Mapping
from enum import Enum, EnumType
from types import NoneType
from typing import TYPE_CHECKING, Any, get_args

from alkstore_core._codec.fields import class_of, is_array, members_of
from alkstore_core._codec.jsontree import encoder_for
from alkstore_core._tasks.definition.annotations import codec_of
from alkstore_core._workflows.engine.class_names import class_name, class_named
from alkstore_core.errors import CodecError

if TYPE_CHECKING:
    from collections.abc import Callable


def describe_enums(function: Callable[..., Any], value: object, annotation: Any) -> dict[str, Any]:
    """Return the `enums` field for what `function` has returned, or nothing."""
    if encoder_for(value) or not _is_untyped(annotation):
        return {}
    names: list[str] = []
    numbers: list[str] = []
    inner = f"{getattr(functools.partial(function).func, '__qualname__', '')}.<locals>."

    @functools.cache
    def number_of(kind: type) -> str:
        # A class that the step itself defines does not exist in a replay, so no run gets members.
        if not issubclass(kind, Enum) or kind.__qualname__.startswith(inner):
            return chr(0)
        names.append(class_name(kind))
        return chr(len(names))

    _map_scalars(value, lambda scalar: numbers.append(number_of(scalar.__class__)))
    if not names:
        return {}
    return {"enums": [names, base64.b64encode(zlib.compress("".join(numbers).encode())).decode()]}


def restore_enums(function: Callable[..., Any], value: Any, annotation: Any, enums: Any) -> Any:
    """Put the members back into a decoded value, unless a deploy has given it an annotation."""
    if not _is_untyped(annotation):
        return value
    names, packed = enums
    kinds = [_enum_named(name, functools.partial(function)) for name in names]
    numbers = map(ord, zlib.decompress(base64.b64decode(packed)).decode())

    @functools.cache
    def member(number: int, scalar: object) -> Any:
        if (kind := kinds[number - 1]) is None:
            return scalar
        # Compare with the member itself, because its `value` can differ from its JSON.
        equal = [each for each in kind if each == scalar] if issubclass(kind, Enum) else []
        return equal[0] if len(equal) == 1 else codec_of(kind).decode(scalar)

    return _map_scalars(value, lambda v: member(n, v) if (n := next(numbers)) else v)


def _enum_named(name: str, call: functools.partial[Any]) -> Any:
    """Find an enum. Several local classes can have one name, so prefer the one that `call` has."""
    given = [*call.args, *call.keywords.values()]
    for cell in getattr(call.func, "__closure__", None) or ():
        with contextlib.suppress(ValueError):  # The variable has no value yet.
            given.append(cell.cell_contents)
    for kind in (*given, *map(type, given)):
        if issubclass(type(kind), EnumType) and class_name(kind) == name:
            return kind
    try:
        return class_named(name, Enum)
    except CodecError:
        if "<locals>" in name:  # Only the skipped step defines it, so nothing compares with it.
            return None
        raise


def _is_untyped(annotation: Any) -> bool:
    """Return whether an annotation gives no item a type, like `Any` or `list[dict[str, Any]]`."""
    return all(
        each in (Any, object, NoneType)
        or (class_of(each) in {dict, list} and all(map(_is_untyped, get_args(each)[-1:])))
        for each in members_of(annotation)
    )


def _map_scalars(value: Any, function: Callable[[Any], Any]) -> Any:
    if isinstance(value, Mapping):
        return {function(key): _map_scalars(item, function) for key, item in value.items()}
    return [_map_scalars(item, function) for item in value] if is_array(value) else function(value)
