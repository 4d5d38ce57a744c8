"""Choose the member of a union that a JSON value belongs to."""

from __future__ import annotations

import contextlib
import functools
import sys
from collections.abc import Callable, Mapping
from datetime import date
from pathlib import PurePath
from typing import TYPE_CHECKING, Any, Literal, get_args, get_origin, get_type_hints

from cattrs.disambiguators import create_default_dis_func

from alkstore_core._codec.fields import (
    SCALARS,
    aliases_of,
    class_of,
    fields_of,
    has_fields,
    is_model,
    is_pydantic,
    is_pydantic_dataclass,
    members_of,
    name_of,
    pydantic_fields,
)
from alkstore_core._codec.keys import split_key_type
from alkstore_core._codec.registered import hooks_of
from alkstore_core.errors import CodecError

if TYPE_CHECKING:
    from cattrs import Converter


class AmbiguousUnionError(CodecError):
    """A JSON object matches several classes of a union equally well."""


def union_decoder(union: Any, converter: Converter) -> Callable[[Any, Any], Any]:
    """Build the cattrs hook for a union.

    A JSON scalar whose own type is a member stays as it is. An object becomes the class that its
    `Literal` tag or its keys identify. Any other value becomes the first member that accepts it.
    """
    # Sort the members instead of using the declared order. `A | B` equals `B | A`, so a cache may
    # return either one, and the order could differ between processes.
    members = sorted(members_of(union), key=lambda member: (_priority(member), name_of(member)))
    literals = [(type(v), v) for m in members if get_origin(m) is Literal for v in get_args(m)]
    native = {kind for kind in SCALARS if kind in members}
    if int in native:
        native.add(bool)
    if float in native:
        native.add(int)
    records = [member for member in members if has_fields(class_of(member))]
    others = [m for m in members if class_of(m) not in SCALARS and get_origin(m) is not Literal]

    @functools.cache
    def discriminator() -> Callable[[Any], Any] | None:
        if records == others and not any(map(_has_aliases, records)):
            with contextlib.suppress(TypeError, ValueError):
                return create_default_dis_func(converter, *records)
        return None

    def decode(value: Any, _: Any) -> Any:
        if type(value) in native or (type(value), value) in literals:
            return value
        if type(value) is dict and records:
            if (choose := discriminator()) is not None:
                return converter.structure(value, choose(value))
            return _decode_closest(value, others, converter)
        for member in members:
            with contextlib.suppress(Exception):
                return converter.structure(value, member)
        raise CodecError("no member of the union matches")

    return decode


def _has_aliases(member: Any) -> bool:
    """Return whether the keys of a class's JSON may differ from the names of its fields."""
    kind = class_of(member)
    if is_pydantic_dataclass(kind):
        return bool(aliases_of(kind))
    return is_model(kind)


def _priority(member: Any) -> int:
    # Lower numbers are tried first. `date` precedes `datetime`, which would read a date as
    # midnight. Bytes, paths and `Any` come last, because they accept almost any text.
    if member is date:
        return 0
    # In `dict[int, X] | dict[str, X]`, the key "1" stays a string, as it does outside a dictionary.
    if (split := split_key_type(member)) and issubclass(class_of(split[0]), int | float | tuple):
        return 2
    return 2 if member in (Any, object) or issubclass(class_of(member), bytes | PurePath) else 1


def _decode_closest(value: dict[str, Any], members: list[Any], converter: Converter) -> Any:
    """Decode a JSON object as the union member that has fields for most of its keys.

    If that fails, do not try members that match fewer keys. For example, an invalid `PartialRefund`
    could otherwise be decoded as a plain `Refund`, which would drop its amount.
    """
    scored = [(score, m) for m in members if (score := _distance(value, class_of(m))) is not None]
    fewest = min(ignored for (ignored, _), _ in scored)
    closest = [(absent, member) for (ignored, absent), member in scored if ignored == fewest]
    if len(closest) == 1:
        return converter.structure(value, closest[0][1])
    matches: dict[int, list[Any]] = {}
    for absent, member in closest:
        # Check the tags first: decoding each candidate of a recursive union takes exponential time.
        if any(value.get(name, tags[0]) not in tags for name, tags in _tags(class_of(member))):
            continue
        with contextlib.suppress(Exception):
            built = converter.structure(value, member)
            matches.setdefault(absent, []).append(built)
    if not matches:
        raise CodecError("no member of the union matches")
    best = matches[min(matches)]
    if any(type(built) is not type(best[0]) for built in best):
        names = " | ".join(type(built).__name__ for built in best)
        raise AmbiguousUnionError(f"{names} is ambiguous; give each class a Literal tag")
    return best[0]


@functools.lru_cache(maxsize=1024)
def _tags(kind: Any) -> list[tuple[str, tuple[str, ...]]]:
    """List the fields that accept only certain strings, with those strings."""
    names = {field.name for field in fields_of(kind) or () if field.init and not field.converter}
    if not names or is_pydantic(kind):  # A validator may change a tag.
        return []
    with contextlib.suppress(NameError):
        return [
            (name, get_args(hint))
            for name, hint in get_type_hints(kind).items()
            if name in names
            and get_origin(hint) is Literal
            and {*map(type, get_args(hint))} == {str}
        ]
    return []


def _distance(value: dict[str, Any], kind: Any) -> tuple[int, int] | None:
    """Count the keys that `kind` has no field for, and the fields that `value` lacks.

    Return `None` if `kind` cannot be decoded from a JSON object.
    """
    fields = fields_of(kind)
    if fields is None:
        takes_any = kind is object or issubclass(kind, Mapping) or hooks_of(kind) is not None
        return (0, sys.maxsize) if takes_any else None
    names = {field.name for field in fields}
    if _has_aliases(kind):
        names.update(field.alias for field in pydantic_fields(kind).values())
    known = len(names & value.keys())
    return len(value) - known, len(fields) - known
