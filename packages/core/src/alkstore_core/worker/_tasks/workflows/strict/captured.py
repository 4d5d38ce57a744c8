"""Describe the variables that a step's function captures, and notice changes in place.

Only the variables of the run count. Those of an enclosing scope, such as an application factory,
outlive the run as globals do, so they may hold settings, caches or counters.
"""

from __future__ import annotations

import functools
import inspect
from types import CellType, FunctionType, MethodType
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._codec.fields import LEAVES
from alkstore_core._state.keys import digest
from alkstore_core.tasks._definition.comparing import text_of, with_lazy_values
from alkstore_core.worker._tasks.workflows.strict.outlines import outline_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

BUDGET: Final = 1_000_000
"""The characters after which a run stops describing one object.

Otherwise a loop whose lambdas capture its whole list would take quadratic time.
"""

_SMALL: Final = 1000
_LENGTH: Final = 12
_OWNERS: Final = frozenset({"self", "cls"})
"""These are not compared, like the object to which a method is bound."""


class Watch:
    """The data that one call of a step can change, by the name of its argument or variable."""

    def __init__(self) -> None:
        self._before: dict[str, tuple[CellType, int]] = {}

    def __contains__(self, name: str) -> bool:
        return name in self._before

    def add(self, name: str, cell: CellType, text: str | None) -> None:
        """Watch a variable, whose value now has this text."""
        self._before[name] = cell, hash(text)

    def add_argument(self, name: str, value: object, text: str) -> None:
        """Watch an argument, unless it cannot change."""
        if type(value) not in LEAVES or type(value) is bytearray:
            self.add(name, CellType(value), text)

    def changed(self) -> list[str]:
        """Return the names of the values that differ now. A new client is not a difference."""
        texts = ((name, _text_in(cell), old) for name, (cell, old) in self._before.items())
        return [name for name, text, old in texts if text is not None and hash(text) != old]


class Captured:
    """Finds the variables of one run of `function` that its steps capture."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self._function = function
        self._spent: dict[int, tuple[object, int]] = {}
        """Each large object and how much of its budget it has used, by its id."""

    def describe(self, call: functools.partial[Any], watch: Watch) -> dict[str, str]:
        """Return the digests of a call's captured data by name, and add the data to `watch`."""
        digests = {}
        for name, cell in self._variables(call).items():
            value = _content(cell)
            _, spent = self._spent.get(id(value), (None, 0))
            if spent >= BUDGET:
                continue
            watch.add(name, cell, text := _text_in(cell))
            if found := _digests(value, text):
                digests[name] = found
            if text is not None and len(text) > _SMALL:
                self._spent[id(value)] = value, spent + len(text)
        return digests

    def _variables(self, call: functools.partial[Any]) -> dict[str, CellType]:
        found: dict[str, CellType] = {}
        pending = [_unwrapped(call.func), *call.args, *call.keywords.values()]
        for function in pending:
            if type(function) is not FunctionType or not self._is_own(function):
                continue
            for name, cell in _cells(function):
                value = _content(cell)
                if name in found or name in _OWNERS or not self._outer.isdisjoint(_ids(cell)):
                    continue
                found[name] = cell
                pending.append(value)
        return found

    def _is_own(self, function: FunctionType) -> bool:
        """Return whether the run has made a function, unlike those of a decorator or factory."""
        name = function.__qualname__
        if "<locals>" not in name or "__wrapped__" in vars(function):
            return False
        is_nested = name.endswith("<lambda>") or name.startswith(self._prefix)
        return is_nested and id(function) not in self._outer

    @functools.cached_property
    def _prefix(self) -> str:
        return f"{getattr(_unwrapped(self._function), '__qualname__', '')}.<locals>."

    @functools.cached_property
    def _outer(self) -> set[int]:
        """The ids of the variables that the workflow's function captures, and of their objects."""
        found: set[int] = set()
        pending: list[Any] = [self._function]
        for each in pending:
            if type(each) is functools.partial:
                pending += [each.func, *each.args, *each.keywords.values()]
            elif type(each) is MethodType:
                pending.append(each.__func__)
            for cell in each.__closure__ or () if type(each) is FunctionType else ():
                if id(cell) not in found:
                    found.update(_ids(cell))
                    pending.append(_content(cell))
        return found


def differing(saved: dict[str, str], given: dict[str, str]) -> list[str]:
    """Return the variables that both runs have described, and that have other data."""
    return [
        name
        for name, digests in given.items()
        if name in saved and set(saved[name].split()).isdisjoint(digests.split())
    ]


def _unwrapped(function: Any) -> Any:
    has_inner = "__wrapped__" in getattr(function, "__dict__", ())
    return inspect.unwrap(function) if has_inner else function


def _cells(function: FunctionType) -> Iterator[tuple[str, CellType]]:
    """Yield a function's captured variables, and its defaults, as in `lambda user=user: ...`."""
    code = function.__code__
    yield from zip(code.co_freevars, function.__closure__ or (), strict=True)
    names = reversed(code.co_varnames[: code.co_argcount])
    defaults = dict(zip(names, reversed(function.__defaults__ or ()), strict=False))
    for name, value in (defaults | (function.__kwdefaults__ or {})).items():
        yield name, CellType(value)


def _content(cell: CellType) -> Any:
    try:
        return cell.cell_contents
    except ValueError:  # The variable has no value yet. A cell is not data, so it is not compared.
        return cell


def _ids(cell: CellType) -> list[int]:
    # Unrelated variables can share one number or string.
    value = _content(cell)
    return [id(cell)] if type(value) in LEAVES or type(value) is tuple else [id(cell), id(value)]


def _text_in(cell: CellType) -> str | None:
    """Describe a variable's value, or return `None` if it is not data."""
    kind = type(value := _content(cell))
    if hasattr(kind, "_sa_class_manager"):  # Reading a field of an ORM object can run a query.
        return None
    try:
        text = text_of(value)
    except Exception:  # noqa: BLE001 - a field can be a property.
        return None
    return None if text == kind.__name__ else text


def _digests(value: object, text: str | None) -> str | None:
    """Return a digest of the data, and another that omits the fields that have their defaults."""
    if text is None and type(value) not in {range, slice}:
        return None
    known = text or text_of(value)
    whole = digest(with_lazy_values(known, lambda: text_of(value)) or known)[:_LENGTH]
    outline = outline_of(value)
    return f"{whole} {outline[:_LENGTH]}" if outline else whole
