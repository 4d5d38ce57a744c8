"""Give a decoded set the same order in every process, so that a workflow can loop over it.

The order of a set follows the hashes of its items, and each process hashes text differently.
"""

from __future__ import annotations

import itertools
import typing
from collections.abc import Set as AbstractSet
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final, get_args
from uuid import UUID

from alkstore_core._codec.fields import SCALARS, class_of, fields_of, is_model, unwrap
from alkstore_core.tasks._definition.comparing import text_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator


class StableSet(set[Any]):
    """A set with a fixed order. Its copies and the results of its operators are plain sets."""

    def __init__(self, items: Iterable[Any] = ()) -> None:
        super().__init__(items)
        # Fix the order now. It must not depend on a loop in a step, which a replay skips.
        self._reversed = _ordered(super().__iter__())[::-1]

    def __iter__(self) -> Iterator[Any]:
        known = self._reversed
        return itertools.chain(filter(self.__contains__, reversed(known)), self._added(known))

    def _added(self, known: list[Any]) -> Iterator[Any]:
        yield from _ordered(self.difference(known))

    def __repr__(self) -> str:
        return repr(set(self))

    def __reduce__(self) -> tuple[Any, ...]:
        return set, (list(self),)

    def pop(self) -> Any:
        while self:
            self._reversed = self._reversed or list(self)[::-1]
            if (item := self._reversed.pop()) in self:
                self.remove(item)
                return item
        return super().pop()


class StableFrozenset(frozenset[Any]):
    """Like `StableSet`."""

    _order: list[Any] | None = None

    def __iter__(self) -> Iterator[Any]:
        self._order = self._order or _ordered(super().__iter__())
        return iter(self._order)

    def __repr__(self) -> str:
        return repr(frozenset(self))

    def __reduce__(self) -> tuple[Any, ...]:
        return frozenset, (list(self),)


BUILT_IN: Final[dict[type, type]] = {StableSet: set, StableFrozenset: frozenset}
_STABLE: Final = {built_in: stable for stable, built_in in BUILT_IN.items()}


def stable_if_set(value: Any) -> Any:
    """Return a stable copy of a set whose order depends on the process, or else `value`."""
    stable = _STABLE.get(type(value))
    # A waiting job may depend on the order that a set of numbers has always had.
    return value if stable is None or all(map(_has_fixed_hash, value)) else stable(value)


def with_stable_sets(value: Any) -> Any:
    """Replace the sets in a value that has just been decoded."""
    kind: Any = type(value)
    if kind in SCALARS:
        return value
    if kind in _STABLE:
        return stable_if_set(value)
    if kind is list:
        value[:] = map(with_stable_sets, value)  # A constructor may have kept another reference.
    if kind is tuple:
        return tuple(map(with_stable_sets, value))
    if isinstance(value, tuple) and hasattr(value, "_make"):
        return value._make(map(with_stable_sets, value))
    if isinstance(value, dict):
        for key, item in value.items():
            value[key] = with_stable_sets(item)
    for field in fields_of(kind) or ():
        old = getattr(value, field.name, None)
        if (new := with_stable_sets(old)) is not old:
            object.__setattr__(value, field.name, new)
    return value


def has_sets(annotation: Any) -> bool:
    """Return whether a value of this type may contain a set."""
    pending, seen = [annotation], {}
    while pending:
        if id(each := unwrap(pending.pop())) in seen:
            continue
        seen[id(each)], kind = each, class_of(each)
        if issubclass(kind, AbstractSet):
            return True
        pending += get_args(each)
        if is_model(kind):
            pending += [field.annotation for field in kind.model_fields.values()]
        elif fields_of(kind) or issubclass(kind, tuple | dict):  # A `NamedTuple` or `TypedDict`.
            try:
                pending += typing.get_type_hints(kind).values()
            except Exception:  # noqa: BLE001 - an annotation can be any expression.
                return True
    return False


def _ordered(items: Iterable[Any]) -> list[Any]:
    return sorted(items, key=lambda item: item if type(item) is str else text_of(item))


def _has_fixed_hash(item: object) -> bool:
    if isinstance(item, tuple | frozenset):
        return all(map(_has_fixed_hash, item))
    kind: type = type(item)
    if fields := fields_of(kind):
        return all(_has_fixed_hash(getattr(item, each.name)) for each in fields if each.compared)
    return kind in {bool, int, float, Decimal, UUID}
