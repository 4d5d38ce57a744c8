"""Resolve the annotations of a class's fields where cattrs does not."""

from __future__ import annotations

import dataclasses
import inspect
from typing import Any, ForwardRef, Literal, TypeVar, get_args, get_origin, get_type_hints

import attrs

from alkstore_core._codec.fields import class_of, is_pydantic_dataclass


def written_types(kind: Any) -> dict[str, Any]:
    """Return the unresolved annotations of a dataclass, attrs class or named tuple."""
    if attrs.has(kind):
        return {field.name: field.type for field in attrs.fields(kind) if field.init}
    if dataclasses.is_dataclass(kind) and not is_pydantic_dataclass(kind):
        return {field.name: field.type for field in dataclasses.fields(kind) if field.init}
    return inspect.get_annotations(kind) if hasattr(kind, "_field_defaults") else {}


def quoted_types(annotation: Any) -> dict[str, Any]:
    """Resolve the fields of a class that quote a part of their type, as `list["Node"]` does."""
    kind = class_of(annotation)
    written = written_types(kind)
    names = [name for name, hint in written.items() if _has_quotes(hint)]
    # cattrs resolves all fields if any of them is quoted as a whole.
    if not names or any(isinstance(hint, str) for hint in written.values()):
        return {}
    # A class that is defined in a function can name itself, although its module cannot.
    for scope in (None, {each.__name__: each for each in kind.__mro__[::-1]}):
        try:
            hints = get_type_hints(kind, localns=scope, include_extras=True)
            return {name: filled(hints[name], annotation) for name in names}
        except Exception:  # noqa: BLE001, S112 - cattrs reports the field if a value needs it.
            continue
    return {}


def filled(hint: Any, owner: Any) -> Any:
    """Replace the type variables in the annotation of a field of `owner`, such as `Page[int]`."""
    given: dict[Any, Any] = {}
    for each in (*getattr(class_of(owner), "__orig_bases__", ()), owner):
        given |= zip(getattr(class_of(each), "__parameters__", ()), get_args(each), strict=False)
    if isinstance(hint, TypeVar):
        return given.get(hint, Any)
    variables = getattr(hint, "__parameters__", ()) if get_args(hint) else ()
    return hint[tuple(given.get(each, Any) for each in variables)] if variables else hint


def _has_quotes(hint: Any) -> bool:
    # Unlike `get_args`, `__args__` leaves out the metadata of `Annotated`, which may be text.
    parts = hint.__args__ if get_args(hint) and get_origin(hint) is not Literal else ()
    return isinstance(hint, str | ForwardRef) or any(map(_has_quotes, parts))
