"""The classes that the application has added with `register_type`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable


class TypeHooks(NamedTuple):
    """How to convert the values of a class to JSON types and back."""

    unstructure: Callable[[Any], Any]
    structure: Callable[[Any, Any], Any]


REGISTERED: Final[dict[type, TypeHooks]] = {}


def hooks_of(kind: type) -> TypeHooks | None:
    """Return the hooks of a class or of its nearest registered base."""
    if not REGISTERED:
        return None
    return next((REGISTERED[base] for base in kind.__mro__ if base in REGISTERED), None)


def is_same_value(sent: Any, received: Any) -> bool:
    """Compare a value that has hooks with its decoded copy."""
    kind = type(sent)
    if kind is not type(received):  # A model of pydantic 1 equals any other with its fields.
        return False
    has_own_eq = any("__eq__" in vars(base) for base in kind.__mro__[:-1])
    if has_own_eq and isinstance(is_equal := sent == received, bool):
        return is_equal
    # `==` compares identity, or returns an array. Only the stored forms can be compared.
    hooks = hooks_of(kind)
    return hooks is not None and bool(hooks.unstructure(sent) == hooks.unstructure(received))
