"""Set a context variable for a block."""

import contextlib
from collections.abc import Generator
from contextvars import ContextVar
from typing import TypeVar

T = TypeVar("T")


@contextlib.contextmanager
def set_to(variable: ContextVar[T], value: T) -> Generator[None]:
    """Give a variable a value inside the block, and in any asyncio tasks that the block starts."""
    token = variable.set(value)
    try:
        yield
    finally:
        # `reset` fails in another context. A framework may exit the block there, and so does the
        # garbage collector when it closes an abandoned coroutine.
        with contextlib.suppress(ValueError):
            variable.reset(token)
