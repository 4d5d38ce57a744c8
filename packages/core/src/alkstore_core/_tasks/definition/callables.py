"""Look through the decorators, partials and methods around a task's function."""

from __future__ import annotations

import functools
import inspect
from inspect import Parameter
from types import FunctionType, MethodType
from typing import Any, Final, NamedTuple

from alkstore_core._tasks.definition import forwarding
from alkstore_core._tasks.definition.annotations import signature_of
from alkstore_core._tasks.definition.forwarding import Call, Forwarding

_ANY_CALL: Final = inspect.signature(lambda *args, **kwargs: None)  # noqa: ARG005
_VARIADIC: Final = [Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD]
_TRANSPARENT: Final = frozenset({"alkstore_core", "asgiref", "functools", "tenacity"})
"""Packages whose wrappers are trusted to pass arguments on unchanged, without source analysis."""


class Layer(NamedTuple):
    """One wrapper around a task's function."""

    function: Any
    signature: inspect.Signature
    """The wrapper's own parameters, not those of the function that it wraps."""
    forwarding: Forwarding


def check_callable(function: object) -> None:
    """Raise `TypeError` if the object cannot be a task: it is a class, or is not callable."""
    if not callable(function) or inspect.isclass(function):
        raise TypeError(f"@app.task takes a function and keyword options, not {function!r}")


def check_not_generator(name: str, function: Any) -> None:
    """Raise `TypeError` for a generator function, because calling it would not run its body."""
    called = _called(function)
    if inspect.isgeneratorfunction(called) or inspect.isasyncgenfunction(called):
        raise TypeError(f"task {name!r} is a generator; remove the `yield`")


def is_async(function: Any) -> bool:
    """Return whether a call is known to return an awaitable."""
    if inspect.iscoroutinefunction(function) or inspect.iscoroutinefunction(_called(function)):
        return True
    layer = _layer(function)
    return layer is not None and layer.forwarding.returns and is_async(layer.forwarding.inner)


def layers_of(function: Any) -> tuple[list[Layer], Any]:
    """Return the wrappers that may change a call or its result, and the function inside them.

    The wrappers are listed outermost first.
    """
    layer = _layer(function)
    if layer is None:
        return [], function
    below, inner = layers_of(layer.forwarding.inner)
    if not below and _is_described(layer):
        return [], function
    return [layer, *below], inner


def named_part(function: Any) -> Any:
    """Return the outermost function that has a name, or else the class of a callable object."""
    if hasattr(function, "__name__"):
        return function
    layer = _layer(function)
    return type(function) if layer is None else named_part(layer.forwarding.inner)


def parameters_of(function: Any) -> inspect.Signature:
    """Return a callable's signature, or `(*args, **kwargs)` for a built-in that has none."""
    try:
        return signature_of(function)
    except ValueError:
        return _ANY_CALL


def _is_described(layer: Layer) -> bool:
    """Return whether `inspect.signature` correctly reports the parameters of a wrapper."""
    if type(layer.function) is MethodType or isinstance(layer.function, functools.partial):
        return True
    kinds = [each.kind for each in layer.signature.parameters.values()]
    unchanged = layer.forwarding.call == Call() and layer.forwarding.returns
    unchanged &= not layer.forwarding.needs_positional
    return unchanged and kinds == _VARIADIC and hasattr(layer.function, "__wrapped__")


def _called(function: Any) -> Any:
    while isinstance(function, functools.partial):
        function = function.func
    call = type(function).__call__
    return call if type(call) is FunctionType else function


def _layer(function: Any) -> Layer | None:
    # Use `type`, not `isinstance`: a proxy pretends to be of the class that it wraps.
    if type(function) is MethodType:
        return _binding(function, function.__func__, 1)
    if isinstance(function, functools.partial):
        return _binding(function, function.func, len(function.args), function.keywords)
    return _wrapper(function)


def _wrapper(function: Any) -> Layer | None:
    inner = getattr(function, "__wrapped__", None)
    if getattr(function, "__signature__", None) is not getattr(inner, "__signature__", None):
        return None  # The decorator has set `__signature__`, so trust that signature.
    is_function = type(function) is FunctionType
    code = function if is_function else type(function).__call__
    module = function.__globals__.get("__name__", "") if is_function else type(function).__module__
    if inner is None and module == "asgiref.sync":
        inner = function.awaitable  # A fallback could change the task's name unnoticed.
    has_star = type(code) is FunctionType and code.__code__.co_flags & inspect.CO_VARARGS
    if inner is None and not has_star:
        return None
    if inner is not None and (package := module.partition(".")[0]) in _TRANSPARENT:
        # asgiref converts between async and sync, so its wrappers do not return what the inner
        # function returns.
        return Layer(function, _ANY_CALL, Forwarding(inner, Call(), package != "asgiref"))
    if type(code) is not FunctionType:
        return Layer(function, _ANY_CALL, Forwarding(inner))
    found = forwarding.read(code, inner, None if is_function else function)
    if found.inner is None or found.inner is function:
        return None
    # Read the wrapper's own signature from a copy, which lacks the attributes that
    # `functools.wraps` sets.
    bare = FunctionType(code.__code__, {}, None, code.__defaults__, code.__closure__)
    bare.__kwdefaults__ = code.__kwdefaults__
    return Layer(code, signature_of(bare if is_function else MethodType(bare, function)), found)


def _binding(function: Any, inner: Any, count: int, keywords: Any = ()) -> Layer:
    defaults = [Parameter(name, Parameter.KEYWORD_ONLY, default=None) for name in keywords]
    star = Parameter("_args_", Parameter.VAR_POSITIONAL)
    signature = inspect.Signature([star, *defaults, Parameter("_kwargs_", Parameter.VAR_KEYWORD)])
    call = Call((*[None] * count, "*"), tuple((name, name) for name in keywords))
    return Layer(function, signature, Forwarding(inner, call, returns=True))
