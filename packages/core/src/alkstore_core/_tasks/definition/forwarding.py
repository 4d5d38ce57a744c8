"""Read from a wrapper's source how it calls the function that it wraps.

`functools.wraps` reports the inner function's parameters, which need not be the wrapper's. This
module understands only simple calls, such as `function(*args, **kwargs)`. If a wrapper does
anything more complex, the task's arguments cannot be validated, so any arguments are accepted.
"""

from __future__ import annotations

import ast
import contextlib
import functools
import inspect
import linecache
from types import MethodType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import FunctionType

_Function = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda
_READERS: Final = frozenset(
    {"print", "repr", "str", "len", "dict", "format", "get", "items", "keys", "values", "copy"}
    | {"debug", "info", "warning", "error", "exception", "log"}
)
"""The names of functions and methods that are assumed not to modify a wrapper's `kwargs`."""


class Call(NamedTuple):
    """How a wrapper calls the inner function.

    Each argument is given as the name of the wrapper's parameter that it comes from, or as `None`
    if the wrapper supplies the value itself.
    """

    args: tuple[str | None, ...] = ("*",)
    """`"*"` stands for the wrapper's `*args`."""
    keywords: tuple[tuple[str, str | None], ...] = ()
    passes_kwargs: bool = True


class Forwarding(NamedTuple):
    """What a wrapper's source shows about how it calls the wrapped function, `inner`."""

    inner: Any
    call: Call | None = None
    returns: bool = False
    """Whether the wrapper returns the inner function's result unchanged."""
    needs_positional: bool = False
    """Whether the wrapper would fail if its positional arguments were passed by name."""
    prepends: bool = False
    """Whether the wrapper inserts its own argument before the caller's positional arguments."""
    annotations: tuple[tuple[str, str], ...] = ()
    """The source text of the wrapper's own annotations, which `functools.wraps` overwrites."""
    is_method: bool = False
    """Whether Python passes `self` to `inner`, before the arguments of `call`."""


def read(wrapper: FunctionType, inner: Any, instance: Any = None) -> Forwarding:
    """Work out from a wrapper's source how it calls `inner`.

    If `inner` is `None`, use the function in the wrapper's closure that is called with `*args`.
    """
    node = _definition(wrapper)
    if node is None:
        return Forwarding(inner)
    source = _Source(node, _closure(wrapper), instance)
    if inner is None and (inner := source.called_with_star()) is None:
        return Forwarding(None)
    calls = source.calls_of(inner)
    shapes = source.shapes_of(calls)
    understood = len(shapes) == 1 and not source.may_change_arguments(inner)
    prepends, is_method = source.prepends(calls), source.is_method(calls, inner)
    return Forwarding(
        inner,
        shapes.pop() if understood else None,
        returns=_returns(node, calls, source.uses),
        needs_positional=(prepends and not understood) or source.indexes_star(),
        prepends=prepends or is_method,
        annotations=source.annotations(),
        is_method=is_method,
    )


class _Source:
    """A wrapper's syntax tree. `star` and `stars` are the names of its `*args` and `**kwargs`."""

    def __init__(self, node: _Function, scope: dict[str, Any], instance: Any) -> None:
        self.node, self.scope, self.instance = node, scope, instance
        own = node.args
        self.named = [*own.posonlyargs, *own.args, *own.kwonlyargs]
        if instance is not None and self.named:
            scope[self.named[0].arg] = instance
        self.star, self.stars = (each.arg if each else None for each in (own.vararg, own.kwarg))
        self.parents = {c: each for each in ast.walk(node) for c in ast.iter_child_nodes(each)}
        self.calls = [each for each in self.parents if isinstance(each, ast.Call)]
        self.uses = [(n, parent) for n, parent in self.parents.items() if isinstance(n, ast.Name)]
        self.changed = {name.id for name, _ in self.uses if not isinstance(name.ctx, ast.Load)}

    def called_with_star(self) -> Any:
        """Return the function that is called with `*args`, or `None` unless there is just one."""
        called = (_value(c.func, self.scope) for c in self.calls if self._has_star(c.args))
        found = {id(each): each for each in called if callable(each)}
        return found.popitem()[1] if len(found) == 1 else None

    def calls_of(self, inner: Any) -> list[ast.Call]:
        return [call for call in self.calls if _value(call.func, self.scope) is inner]

    def shapes_of(self, calls: list[ast.Call]) -> set[Call | None]:
        kept = {each.arg for each in self.named} - self.changed
        return {_shape(call, kept, self.star, self.stars) for call in calls}

    def may_change_arguments(self, inner: Any) -> bool:
        """Return whether `inner` may get other arguments than its calls show."""
        return (
            bool(self.changed & {self.star, self.stars})
            or not all(map(_only_reads, self._uses_of(self.stars)))
            or any(_escapes(name, parent, self.scope, inner) for name, parent in self.uses)
        )

    def prepends(self, calls: list[ast.Call]) -> bool:
        """Look for `inner(own, *args)`, `(own,) + args` or `args = (own, *args)`."""
        sums = (each for each in self._uses_of(self.star) if isinstance(each, ast.BinOp))
        tuples = (each for each in self.parents if isinstance(each, ast.Tuple))
        return (
            any(self._has_star(call.args[1:]) for call in calls)
            or any(isinstance(each.left, ast.Tuple) for each in sums)
            or (self.star in self.changed and any(self._has_star(t.elts[1:]) for t in tuples))
        )

    def is_method(self, calls: list[ast.Call], inner: Any) -> bool:
        own = self.node.args
        # The `*args` of a decorator on `__call__` begin with the instance.
        if calls and self.instance is not None and not (own.posonlyargs or own.args):
            return True
        return any(_is_bound(call.func, self.scope, inner) for call in calls)

    def indexes_star(self) -> bool:
        """Return whether the wrapper indexes or unpacks `args` without checking its length."""

        def always_runs(each: ast.AST) -> bool:
            parent = self.parents[each]
            is_branch = isinstance(parent, ast.If | ast.IfExp) and each is not parent.test
            is_handler = isinstance(parent, ast.ExceptHandler)
            return parent is self.node or (not (is_branch or is_handler) and always_runs(parent))

        uses = self._uses_of(self.star)
        tests = ast.If | ast.IfExp | ast.BoolOp | ast.UnaryOp
        guarded = any(
            isinstance(use, tests) or (isinstance(use, ast.Call) and _name(use.func) == "len")
            for use in uses
        ) or any(
            isinstance(each, ast.ExceptHandler) and "IndexError" in ast.dump(each)
            for each in ast.walk(self.node)
        )
        return not guarded and any(
            (isinstance(use, ast.Subscript) and isinstance(use.slice, ast.Constant))
            or (isinstance(use, ast.Assign) and isinstance(use.targets[0], ast.Tuple))
            for use in filter(always_runs, uses)
        )

    def annotations(self) -> tuple[tuple[str, str], ...]:
        return tuple((a.arg, ast.unparse(a.annotation)) for a in self.named if a.annotation)

    def _uses_of(self, variable: str | None) -> list[ast.AST]:
        return [parent for name, parent in self.uses if name.id == variable]

    def _has_star(self, items: list[ast.expr]) -> bool:
        return any(_is_star(each, self.star) for each in items)


def _is_bound(node: ast.AST, scope: dict[str, Any], inner: Any) -> bool:
    """Return whether `node` gives `inner` as a bound method, which `_value` leaves unbound."""
    return (
        isinstance(node, ast.Attribute)
        and inspect.getattr_static(type(_value(node.value, scope)), node.attr, None) is inner
        and hasattr(type(inner), "__get__")
        and not isinstance(inner, staticmethod | MethodType | functools.partial)
    )


def _definition(function: FunctionType) -> _Function | None:
    code = function.__code__
    source = "".join(linecache.getlines(code.co_filename, function.__globals__))
    found = _functions(source).get((code.co_name, code.co_firstlineno), [])
    return found[0] if len(found) == 1 else None


@functools.lru_cache(maxsize=8)
def _functions(source: str) -> dict[tuple[str, int], list[_Function]]:
    found: dict[tuple[str, int], list[_Function]] = {}
    with contextlib.suppress(SyntaxError, ValueError, RecursionError):
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, _Function):
                line = min(each.lineno for each in (node, *getattr(node, "decorator_list", ())))
                found.setdefault((getattr(node, "name", "<lambda>"), line), []).append(node)
    return found


def _closure(function: FunctionType) -> dict[str, Any]:
    scope = {}
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
        with contextlib.suppress(ValueError):  # The variable is not assigned yet.
            scope[name] = cell.cell_contents
    return scope


def _value(node: ast.AST, scope: dict[str, Any]) -> Any:
    if isinstance(node, ast.Attribute):
        return inspect.getattr_static(_value(node.value, scope), node.attr, None)
    return scope.get(node.id) if isinstance(node, ast.Name) else None


def _name(node: ast.AST | None) -> str:
    return node.id if isinstance(node, ast.Name) else ""


def _called_name(call: ast.Call) -> str:
    return _name(call.func) or getattr(call.func, "attr", "")


def _is_star(node: ast.AST, name: str | None) -> bool:
    return isinstance(node, ast.Starred) and _name(node.value) == name


def _shape(call: ast.Call, kept: set[str], star: str | None, stars: str | None) -> Call | None:
    def source(node: ast.AST) -> str | None:
        return "*" if _is_star(node, star) else _name(node) if _name(node) in kept else None

    spread = [_name(each.value) for each in call.keywords if each.arg is None]
    if spread not in ([], [stars]) or any(
        isinstance(each, ast.Starred) and not _is_star(each, star) for each in call.args
    ):
        return None
    keywords = tuple((each.arg, source(each.value)) for each in call.keywords if each.arg)
    return Call(tuple(map(source, call.args)), keywords, bool(spread))


def _only_reads(parent: ast.AST) -> bool:
    """Return whether the expression `parent` uses `kwargs` without modifying it."""
    if isinstance(parent, ast.Call):
        return _called_name(parent) in _READERS
    if isinstance(parent, ast.Attribute):
        return parent.attr in _READERS
    if isinstance(parent, ast.Subscript):
        return isinstance(parent.ctx, ast.Load)
    if isinstance(parent, ast.keyword):
        return parent.arg is None
    return isinstance(parent, ast.FormattedValue | ast.Compare | ast.If)


def _escapes(name: ast.Name, parent: ast.AST, scope: dict[str, Any], inner: Any) -> bool:
    """Check whether the inner function is handed to other code, which may call it differently."""
    if scope.get(name.id) is not inner or isinstance(parent, ast.Attribute):
        return False
    if not isinstance(parent, ast.Call):
        return True
    return parent.func is not name and _called_name(parent) != "wraps"


def _returns(node: _Function, calls: list[ast.Call], uses: list[tuple[ast.Name, ast.AST]]) -> bool:
    def is_call(value: ast.AST | None) -> bool:
        return (value.value if isinstance(value, ast.Await) else value) in calls

    def is_result(value: ast.AST | None) -> bool:
        stores = [p for n, p in uses if n.id == _name(value) and not isinstance(n.ctx, ast.Load)]
        assigned = [isinstance(each, ast.Assign) and is_call(each.value) for each in stores]
        return is_call(value) or (bool(assigned) and all(assigned))

    values = [node.body] if isinstance(node, ast.Lambda) else list(_returned(node))
    return bool(values) and all(map(is_result, values))


def _returned(node: ast.AST) -> Iterator[ast.expr | None]:
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.Return):
            yield child.value
        elif not isinstance(child, _Function):
            yield from _returned(child)
