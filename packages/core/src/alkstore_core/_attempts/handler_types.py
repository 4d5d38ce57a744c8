"""The types of handlers and middlewares."""

from collections.abc import Awaitable, Callable
from typing import TypeAlias, TypeVar

T = TypeVar("T")

Handler: TypeAlias = Callable[..., object]
"""An async or plain function. Its annotations select its arguments."""

CallNext: TypeAlias = Callable[[], Awaitable[object]]
"""What a middleware awaits to call the next middleware, or finally the handler."""

Middleware: TypeAlias = Callable[[T, CallNext], Awaitable[object]]
"""Wraps each call of a handler: `async def timed(handle, call_next): await call_next()`."""
