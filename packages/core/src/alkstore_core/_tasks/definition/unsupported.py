"""Find the annotations that no stored value can satisfy.

A value whose annotation is unusable is stored as plain JSON. That serves a protocol or a name that
only type checkers import, but not a class such as `Fraction`.
"""

from __future__ import annotations

import contextlib
import inspect
from types import NoneType
from typing import Any, Protocol, get_args, get_type_hints

from alkstore_core._codec.decoding import lacks_support
from alkstore_core._codec.fields import class_of, fields_of, is_pydantic, members_of

_JSON_TYPES = (str, int, float, bool, list, dict)


def unsupported_class(annotation: Any) -> type | None:
    """Return a class that keeps every value of the annotation from being stored, if any.

    This builds no hook for a class with fields, because the module that defines it may not have
    been imported to its end.
    """
    if any(map(_may_be_json, members_of(annotation))):
        return None
    return _needed_class(annotation, frozenset())


def _may_be_json(member: Any) -> bool:
    """Return whether plain JSON can be a value of a type, if only as `None` or an empty list."""
    kind = class_of(member)
    # Like a protocol, an abstract class leaves the class of its values open.
    if kind in (NoneType, complex) or inspect.isabstract(kind):  # A `float` counts as a `complex`.
        return True
    return issubclass(kind, _JSON_TYPES)


def _needed_class(annotation: Any, seen: frozenset[type]) -> type | None:
    """Find an unsupported class in each member of an annotation, apart from `None`."""
    members = [member for member in members_of(annotation) if member not in (None, NoneType)]
    found = [_in_member(member, seen) for member in members]
    return found[0] if found and all(found) else None


def _in_member(member: Any, seen: frozenset[type]) -> type | None:
    kind = class_of(member)
    if kind is object or kind in seen or is_pydantic(kind) or Protocol in kind.__bases__:
        return None
    if hasattr(kind, "__get_pydantic_core_schema__"):  # Text stands for `EmailStr` or `HttpUrl`.
        return None
    if (fields := fields_of(kind)) is not None:
        parts, seen = [], seen | {kind}
        required = {each.name for each in fields if each.init and each.required}
        required -= {each.name for each in fields if each.converter}
        with contextlib.suppress(Exception):  # An annotation can be any expression.
            parts = [hint for name, hint in get_type_hints(kind).items() if name in required]
    elif lacks_support(kind) and not any(issubclass(each, kind) for each in _JSON_TYPES):
        return kind  # type: ignore[no-any-return]
    else:
        parts = list(get_args(member))
    return next(filter(None, (_needed_class(part, seen) for part in parts)), None)
