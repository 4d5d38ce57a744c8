"""Notice a call of an async method whose coroutine is dropped before it has started."""

from __future__ import annotations

import copy
import functools
from collections.abc import Callable
from types import FunctionType, MethodType
from typing import Any, TypeAlias, TypeVar, cast

F = TypeVar("F")
Report: TypeAlias = Callable[[], object]


def if_dropped(
    method: F, reporter: Callable[[Any], Report | None], *, as_function: bool = False
) -> F:
    """Wrap an async method. `reporter` gets the instance, and returns what to call, if anything.

    `as_function` decides whether a mock with `autospec` records `self`, so it must not change for a
    method that has been released.
    """
    return cast("F", (_WatchedFunction if as_function else _WatchedMethod)(method, reporter))


class _Call:
    def __init__(self, report: Report | None) -> None:
        self.report = report

    def __del__(self) -> None:
        if self.report is not None:
            self.report()


class _WatchedMethod:
    def __init__(self, method: Any, reporter: Callable[[Any], Report | None]) -> None:
        async def run(call: _Call, instance: Any, args: Any, kwargs: Any) -> Any:
            call.report = None
            return await method(instance, *args, **kwargs)

        run.__name__, run.__qualname__ = method.__name__, method.__qualname__
        self._run = run
        self._method = method
        self._reporter = reporter
        # Frameworks await a callable only if `inspect.iscoroutinefunction` accepts it, which needs
        # these attributes. Python 3.11 has no `inspect.markcoroutinefunction`.
        copied = ("__code__", "__defaults__", "__kwdefaults__", "__annotations__")
        functools.update_wrapper(self, method, (*functools.WRAPPER_ASSIGNMENTS, *copied))

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        return self._method if instance is None else MethodType(self, instance)

    def __call__(self, instance: Any, /, *args: Any, **kwargs: Any) -> Any:
        if (report := self._reporter(instance)) is None:
            return self._method(instance, *args, **kwargs)
        return self._run(_Call(report), instance, args, kwargs)


class _WatchedFunction(_WatchedMethod):
    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return FunctionType

    def __getattr__(self, name: str) -> Any:
        return getattr(self._method, name)

    def __reduce__(self) -> tuple[Any, ...]:
        return copy.copy, (self._method,)  # A copy or a pickle is the plain function.
