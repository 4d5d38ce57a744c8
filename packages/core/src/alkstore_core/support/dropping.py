"""Notice a call of an async method whose coroutine is dropped before it has started."""

from __future__ import annotations

import functools
from collections.abc import Callable
from types import FunctionType, MethodType
from typing import Any, TypeAlias, TypeVar, cast

F = TypeVar("F")
Report: TypeAlias = Callable[[], object]


def if_dropped(method: F, reporter: Callable[[Any], Report | None]) -> F:
    """Wrap an async method. `reporter` gets the instance, and returns what to call, if anything."""
    return cast("F", _WatchedMethod(method, reporter))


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
        functools.update_wrapper(self, method)

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return FunctionType  # For any other class, `autospec` would expect `self` as an argument.

    def __getattr__(self, name: str) -> Any:
        # Frameworks await a callable only if `inspect.iscoroutinefunction` accepts it, which needs
        # the function's attributes. Python 3.11 has no `inspect.markcoroutinefunction`.
        return getattr(self._method, name)

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        return self._method if instance is None else MethodType(self, instance)

    def __call__(self, instance: Any, /, *args: Any, **kwargs: Any) -> Any:
        if (report := self._reporter(instance)) is None:
            return self._method(instance, *args, **kwargs)
        return self._run(_Call(report), instance, args, kwargs)
