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
    own = node.args
    named = [*own.posonlyargs, *own.args, *own.kwonlyargs]
    scope = _closure(wrapper)
    if instance is not None and named:
        scope[named[0].arg] = instance
    star, stars = (each.arg if each else None for each in (own.vararg, own.kwarg))
    calls = [each for each in ast.walk(node) if isinstance(each, ast.Call)]
    if inner is None:
        starred = (c for c in calls if any(_is_star(each, star) for each in c.args))
        found = {id(f): f for c in starred if callable(f := _value(c.func, scope))}
        if len(found) != 1:
            return Forwarding(None)
        (inner,) = found.values()
    calls = [call for call in calls if _value(call.func, scope) is inner]
    parents = {child: each for each in ast.walk(node) for child in ast.iter_child_nodes(each)}
    uses = [(each, parents[each]) for each in parents if isinstance(each, ast.Name)]
    changed = {name.id for name, _ in uses if not isinstance(name.ctx, ast.Load)}
    kept = {each.arg for each in named} - changed
    shapes = {_shape(call, kept, star, stars) for call in calls}
    understood = (
        len(shapes) == 1
        and not changed & {star, stars}
        and all(_only_reads(parent) for name, parent in uses if name.id == stars)
        and not any(_escapes(name, parent, scope, inner) for name, parent in uses)
    )
    prepends = any(_is_star(each, star) for call in calls for each in call.args[1:])
    star_uses = [parent for name, parent in uses if name.id == star]
    prepends |= any(isinstance(u, ast.BinOp) and isinstance(u.left, ast.Tuple) for u in star_uses)
    prepends |= any(
        isinstance(each, ast.Tuple) and any(_is_star(item, star) for item in each.elts[1:])
        for each in parents
        if star in changed
    )
    is_method = any(_is_bound(call.func, scope, inner) for call in calls)
    # The `*args` of a decorator on `__call__` begin with the instance.
    is_method |= bool(calls) and instance is not None and not (own.posonlyargs or own.args)
    return Forwarding(
        inner,
        shapes.pop() if understood else None,
        _returns(node, calls, uses),
        (prepends and not understood) or _indexes(node, star_uses, parents),
        prepends or is_method,
        tuple((each.arg, ast.unparse(each.annotation)) for each in named if each.annotation),
        is_method,
    )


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
        return (_name(parent.func) or getattr(parent.func, "attr", "")) in _READERS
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
    return not isinstance(parent, ast.Call) or (
        parent.func is not name and _name(parent.func) != "wraps" and not _is_wraps(parent.func)
    )


def _is_wraps(node: ast.AST) -> bool:
    return isinstance(node, ast.Attribute) and node.attr == "wraps"


def _indexes(node: _Function, uses: list[ast.AST], parents: dict[ast.AST, ast.AST]) -> bool:
    """Return whether the wrapper indexes or unpacks `args` without checking its length."""

    def always_runs(each: ast.AST) -> bool:
        parent = parents[each]
        is_branch = isinstance(parent, ast.If | ast.IfExp) and each is not parent.test
        is_handler = isinstance(parent, ast.ExceptHandler)
        return parent is node or (not is_branch and not is_handler and always_runs(parent))

    tests = ast.If | ast.IfExp | ast.BoolOp | ast.UnaryOp
    guarded = any(
        isinstance(use, tests) or (isinstance(use, ast.Call) and _name(use.func) == "len")
        for use in uses
    ) or any(
        isinstance(each, ast.ExceptHandler) and "IndexError" in ast.dump(each)
        for each in ast.walk(node)
    )
    return not guarded and any(
        (isinstance(use, ast.Subscript) and isinstance(use.slice, ast.Constant))
        or (isinstance(use, ast.Assign) and isinstance(use.targets[0], ast.Tuple))
        for use in filter(always_runs, uses)
    )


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
