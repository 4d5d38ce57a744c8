"""Give a decoded set the same order in every process, so that a workflow can loop over it.

The order of a set follows the hashes of its items, and each process hashes text differently.
"""

from __future__ import annotations

import itertools
from collections.abc import Set as AbstractSet
from typing import TYPE_CHECKING, Any, Final, Self

from alkstore_core._codec.fields import SCALARS, fields_of, is_model, may_contain
from alkstore_core._tasks.definition.comparing import stored_text_of
from alkstore_core._tasks.definition.hashes import has_only_numbers, hash_varies

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator


class StableSet(set[Any]):
    """A set with a fixed order. Its copies and the results of its operators are plain sets."""

    def __init__(self, items: Iterable[Any] = (), order: list[Any] | None = None) -> None:
        super().__init__(items)
        # Fix the order now. It must not depend on a loop in a step, which a replay skips.
        self._reversed = (order or in_sorted_order(super().__iter__()))[::-1]

    def __iter__(self) -> Iterator[Any]:
        known = self._reversed
        return itertools.chain(filter(self.__contains__, reversed(known)), self._added(known))

    def _added(self, known: list[Any]) -> Iterator[Any]:
        yield from in_sorted_order(self.difference(known))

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

    def __new__(cls, items: Iterable[Any] = (), order: list[Any] | None = None) -> Self:
        self = super().__new__(cls, items)
        self._order = order
        return self

    def __iter__(self) -> Iterator[Any]:
        self._order = self._order or in_sorted_order(super().__iter__())
        return iter(self._order)

    def __repr__(self) -> str:
        return repr(frozenset(self))

    def __reduce__(self) -> tuple[Any, ...]:
        return frozenset, (list(self),)


_STABLE: Final[dict[type, type]] = {set: StableSet, frozenset: StableFrozenset}


def built_in_class(value: object) -> type:
    """Return the class of a value, or the built-in class for which a stable set stands."""
    if isinstance(value, StableSet | StableFrozenset):
        return set if isinstance(value, set) else frozenset
    return type(value)


def is_unstable(value: Any) -> bool:
    """Return whether a value is a built-in set whose order depends on the process."""
    if type(value) not in _STABLE:
        return False
    # A waiting job may depend on the order that a set of numbers has always had.
    return not all(map(has_only_numbers, value)) or any(map(hash_varies, value))


def stable_if_set(value: Any) -> Any:
    """Return a sorted copy of a set whose order depends on the process, or else `value`."""
    return _STABLE[type(value)](value) if is_unstable(value) else value


def with_stable_sets(value: Any) -> Any:
    """Sort the sets in a value that has just been decoded."""
    return replace_sets(value, lambda _, items: stable_if_set(items))


def has_sets(annotation: Any) -> bool:
    """Return whether a value of this type may contain a set."""
    return may_contain(annotation, lambda kind: issubclass(kind, AbstractSet))


def in_sorted_order(items: Iterable[Any]) -> list[Any]:
    """Sort items of any class in the same way in every process."""
    return sorted(items, key=lambda item: item if type(item) is str else stored_text_of(item))


def replace_sets(value: Any, replace: Callable[[str, Any], Any], path: str = "") -> Any:
    """Put `replace(path, items)` in the place of each built-in set, and return the value.

    `path` is that of the value itself. A container is changed only if one of its parts is replaced.
    """
    return _Replacer(replace).visit(path, value)


class _Replacer:
    def __init__(self, replace: Callable[[str, Any], Any]) -> None:
        self._replace = replace
        self._visited: dict[int, tuple[Any, Any]] = {}
        """Each part and its replacement. A constructor may have shared it, or made a cycle."""

    def visit(self, path: str, part: Any) -> Any:
        if id(part) not in self._visited:
            self._visited[id(part)] = part, part
            self._visited[id(part)] = part, self._rebuilt(path, part)
        return self._visited[id(part)][1]

    def _rebuilt(self, path: str, part: Any) -> Any:
        kind: Any = type(part)
        if kind is set or kind is frozenset:
            return self._replace(path, part)
        if kind is tuple or (isinstance(part, tuple) and hasattr(part, "_make")):
            if new := self._changes(path, enumerate(part)):
                items = (new.get(index, item) for index, item in enumerate(part))
                return tuple(items) if kind is tuple else kind._make(items)
        elif kind is list:
            for index, item in self._changes(path, enumerate(part)).items():
                part[index] = item
        elif isinstance(part, dict):
            for key, item in self._changes(path, part.items()).items():
                dict.__setitem__(part, key, item)  # A subclass may be read-only.
        if fields := fields_of(kind):
            self._change_fields(path, part, [field.name for field in fields])
        return part

    def _change_fields(self, path: str, owner: Any, names: list[str]) -> None:
        values = ((name, getattr(owner, name, None)) for name in names)
        if not (changes := self._changes(path, values)):
            return
        for name, item in changes.items():
            object.__setattr__(owner, name, item)
        # The constructor may have kept a field's set under another name too.
        private = owner.__pydantic_private__ if is_model(type(owner)) else None
        for attributes in (getattr(owner, "__dict__", {}), private or {}):
            for name, item in attributes.items():
                attributes[name] = self._visited.get(id(item), (item, item))[1]

    def _changes(self, path: str, parts: Iterable[tuple[Any, Any]]) -> dict[Any, Any]:
        containers = ((key, old) for key, old in parts if type(old) not in SCALARS)
        pairs = (
            (key, old, self.visit(f"{path}/{stored_text_of(key)}", old)) for key, old in containers
        )
        return {key: new for key, old, new in pairs if new is not old}
