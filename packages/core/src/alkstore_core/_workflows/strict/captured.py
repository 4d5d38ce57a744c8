"""Describe the variables that a step's function captures, and notice changes in place.

Only the variables of the run count. Those of an enclosing scope, such as an application factory,
outlive the run as globals do, so they may hold settings, caches or counters.
"""

from __future__ import annotations

import functools
import inspect
import marshal
from types import CellType, FunctionType, MethodType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_core._codec.defaults import CONTAINERS
from alkstore_core._codec.fields import LEAVES, SCALARS
from alkstore_core._state.keys import digest
from alkstore_core._tasks.definition.comparing import text_of, with_lazy_values
from alkstore_core._workflows.strict.outlines import outline_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_core._tasks.running.job_context import JobContext

BUDGET: Final = 1_000_000
"""The characters after which a run stops describing one object.

Otherwise a loop whose lambdas capture its whole list would take quadratic time.
"""

_BUILT_IN: Final = SCALARS | {bytes, *CONTAINERS}
_SMALL: Final = 1000
_LENGTH: Final = 12
_OWNERS: Final = frozenset({"self", "cls"})
"""These are not compared, like the object to which a method is bound."""


class _State(NamedTuple):
    """What a variable held at one time."""

    snapshot: bytes | None
    """Its marshalled value. If that is the same later, the value need not be described again."""
    text_hash: int
    size: int = 0
    digests: str | None = None


class Watch:
    """The data that one call of a step can change, by the name of its argument or variable."""

    def __init__(self) -> None:
        self.before: dict[str, tuple[CellType, _State]] = {}

    def add_argument(self, name: str, value: object, text: str) -> None:
        """Watch an argument that has this text, unless it cannot change or is not data."""
        kind = type(value)
        if (kind not in LEAVES or kind is bytearray) and text != kind.__name__:
            self.before[name] = CellType(value), _State(_snapshot(value), hash(text))

    def is_built_in(self) -> bool:
        """Return whether the data has only built-in types, and so no class with fields."""
        return all(state.snapshot is not None for _, state in self.before.values())

    def changed(self) -> dict[str, str]:
        """Return the digests of the values that differ now. A new client is not a difference."""
        digests = {}
        for name, (cell, old) in self.before.items():
            value = _content(cell)
            if old.snapshot is not None and old.snapshot == _snapshot(value):
                continue
            if (text := _data_text(value)) is not None and hash(text) != old.text_hash:
                digests[name] = _state_of(value, _snapshot(value)).digests or ""
        return digests


class Captured:
    """Finds the variables of one run that its steps capture."""

    def __init__(self, context: JobContext) -> None:
        self._context = context
        self._latest: dict[str, _State] = {}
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
            state, snapshot = self._latest.get(name), _snapshot(value)
            if state is None or snapshot is None or snapshot != state.snapshot:
                state = self._latest[name] = _state_of(value, snapshot)
            watch.before[name] = cell, state
            if state.digests:
                digests[name] = state.digests
            if state.size > _SMALL:
                self._spent[id(value)] = value, spent + state.size
        return digests

    def _variables(self, call: functools.partial[Any]) -> dict[str, CellType]:
        found: dict[str, CellType] = {}
        pending = [_unwrapped(call.func), *call.args, *call.keywords.values()]
        for function in pending:
            if type(function) is not FunctionType or not self._is_own(function):
                continue
            for name, cell in _cells(function):
                is_outer = self._outer and not self._outer.isdisjoint(_ids(cell))
                if not (is_outer or name in found or name in _OWNERS):
                    found[name] = cell
                    pending.append(_content(cell))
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
        return f"{getattr(_unwrapped(self._context.function), '__qualname__', '')}.<locals>."

    @functools.cached_property
    def _outer(self) -> set[int]:
        """The ids of the variables that the workflow's function captures, and of their objects."""
        found: set[int] = set()
        pending: list[Any] = [self._context.function]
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
    if not (function.__defaults__ or function.__kwdefaults__):
        return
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


def _snapshot(value: object) -> bytes | None:
    """Serialize built-in data, much faster than `text_of`. Equal values can give other bytes."""
    try:
        return marshal.dumps(value) if type(value) in _BUILT_IN else None  # type: ignore[arg-type]
    except ValueError:
        return None


def _data_text(value: object) -> str | None:
    """Describe a value, or return `None` if it is not data."""
    kind = type(value)
    if hasattr(kind, "_sa_class_manager"):  # Reading a field of an ORM object can run a query.
        return None
    try:
        text = text_of(value)
    except Exception:  # noqa: BLE001 - a field can be a property.
        return None
    return None if text == kind.__name__ else text


def _state_of(value: object, snapshot: bytes | None) -> _State:
    """Give data a digest, and another that omits the fields that have their defaults."""
    text = _data_text(value)
    if text is None and type(value) not in {range, slice}:
        return _State(None, hash(None))
    whole = known = text or text_of(value)
    outline = None
    if snapshot is None:  # It may have ranges or classes with fields.
        whole, outline = with_lazy_values(known, lambda: text_of(value)) or known, outline_of(value)
    digests = digest(whole)[:_LENGTH] + (f" {outline[:_LENGTH]}" if outline else "")
    return _State(snapshot, hash(text), len(whole), digests)
