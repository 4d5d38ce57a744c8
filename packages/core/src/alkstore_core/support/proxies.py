"""See through the proxies in which tracers wrap database connections and cursors.

A proxy passes `isinstance`, unless the class has a metaclass like asyncpg's. It does not pass a
check of `type(...)`, or a check in a driver's C code.
"""

from __future__ import annotations

from typing import Any, TypeVar

T = TypeVar("T")


def unproxied(value: T) -> T:
    """Return the object inside the proxies of Datadog, OpenTelemetry and other users of wrapt."""
    # Go by the names of the classes. Some tracers have their own copy of wrapt, and reading any
    # attribute of an unknown object, even `__class__`, could evaluate a lazy one.
    names = {each.__name__ for each in type(value).__mro__}
    if "ObjectProxy" not in names or "LazyObjectProxy" in names:
        return value
    proxy: Any = value
    inner: T = getattr(proxy, "__wrapped__", value)
    return value if inner is value else unproxied(inner)
