"""Choose the member of a union that a JSON value belongs to."""

from __future__ import annotations

import contextlib
import functools
import sys
from collections.abc import Callable, Mapping
from datetime import date
from pathlib import PurePath
from types import NoneType
from typing import TYPE_CHECKING, Any, Final, Literal, get_args, get_origin, get_type_hints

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
from alkstore_core._codec.registered import REGISTERED, hooks_of
from alkstore_core.errors import CodecError

if TYPE_CHECKING:
    from cattrs import Converter

_EXACT: Final = 0
_OTHER_FORM: Final = 1
_DROPS_KEYS: Final = 2
"""How well a decoded value stands for its JSON, from the best to the worst."""


class AmbiguousUnionError(CodecError):
    """A JSON value matches several classes of a union equally well."""


def union_decoder(
    union: Any, converter: Converter, is_registered: Callable[[type], bool]
) -> Callable[[Any, Any], Any]:
    """Build the cattrs hook for a union."""
    # Sort the members instead of using the declared order. `A | B` equals `B | A`, so a cache may
    # return either one, and the order could differ between processes.
    members = sorted(members_of(union), key=lambda member: (_priority(member), name_of(member)))

    @functools.cache
    def decoder_after(_registrations: int) -> Callable[[Any, Any], Any]:
        # cattrs may have cached this hook before a member was registered.
        registered = [class_of(member) for member in members if is_registered(class_of(member))]
        supported = [member for member in members if class_of(member) not in registered]
        if registered:
            return _registered_decoder(registered, supported, converter)
        return _supported_decoder(supported, converter)

    def decode(value: Any, target: Any) -> Any:
        return decoder_after(len(REGISTERED))(value, target)

    return decode


def _registered_decoder(
    registered: list[type], supported: list[Any], converter: Converter
) -> Callable[[Any, Any], Any]:
    """Choose the member that would store the value as it is stored.

    That a registered class accepts a value says little, because it may ignore or convert parts.
    """
    decode_supported = _supported_decoder(supported, converter)
    takers = len(registered) + any(_distance({}, class_of(member)) for member in supported)

    def decode(value: Any, target: Any) -> Any:
        if value is None and NoneType in supported:
            return None
        matches: dict[int, list[Any]] = {}
        for kind in registered:
            with contextlib.suppress(Exception):
                built: Any = converter.structure(value, kind)
                matches.setdefault(_fit(value, built, kind), []).append(built)
        try:
            built = decode_supported(value, target)
        except Exception as error:
            if isinstance(error, AmbiguousUnionError) or not matches:
                raise
        else:
            distance = _distance(value, type(built)) if type(value) is dict else None
            matches.setdefault(_DROPS_KEYS if distance and distance[0] else _EXACT, []).append(
                built
            )
        best = matches[fit := min(matches)]
        if fit == _DROPS_KEYS and takers > 1:  # It may be an invalid value of another member.
            raise AmbiguousUnionError(
                f"{type(best[0]).__name__} would drop keys that may belong to another member of "
                "the union; correct the value, or add fields for them"
            )
        return _only(best)

    return decode


def _fit(value: Any, built: Any, kind: type) -> int:
    """Compare a JSON value with the form in which a registered class stores its decoded copy."""
    hooks: Any = hooks_of(kind)
    form = hooks.unstructure(built)
    if isinstance(form, dict) and type(value) is dict and value.keys() - form.keys():
        return _DROPS_KEYS
    return _EXACT if isinstance(form, type(value)) and form == value else _OTHER_FORM


def _supported_decoder(members: list[Any], converter: Converter) -> Callable[[Any, Any], Any]:
    """Choose among members that are not registered.

    A JSON scalar whose own type is a member stays as it is. An object becomes the class that its
    `Literal` tag or its keys identify. Any other value becomes the first member that accepts it.
    """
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
    return _only(matches[min(matches)])


def _only(best: list[Any]) -> Any:
    """Return the first of several equally good values, unless their classes differ."""
    if any(type(built) is not type(best[0]) for built in best):
        names = " | ".join(type(built).__name__ for built in best)
        raise AmbiguousUnionError(
            f"{names} is ambiguous; give each class a Literal tag, or remove one from the union"
        )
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
        takes_any = kind is object or issubclass(kind, Mapping)
        return (0, sys.maxsize) if takes_any else None
    names = {field.name for field in fields}
    if _has_aliases(kind):
        names.update(field.alias for field in pydantic_fields(kind).values())
    known = len(names & value.keys())
    return len(value) - known, len(fields) - known
