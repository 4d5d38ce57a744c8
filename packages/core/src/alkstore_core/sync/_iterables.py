"""Consume iterable arguments in the caller's thread, not on the event loop.

A generator may block, may use a connection that belongs to the thread, or may call the store.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, TypeVar, overload

from alkstore_core.sync._jobs import SyncJobHandle

if TYPE_CHECKING:
    from alkstore_core._store.jobs import JobHandle

T = TypeVar("T")


def collected(payloads: Iterable[T]) -> Iterable[T]:
    """Return the payloads as a list.

    A string, bytes, dict or non-iterable is returned unchanged, so that the store rejects it.
    """
    if isinstance(payloads, (str, bytes, dict)) or not isinstance(payloads, Iterable):
        return payloads
    return list(payloads)


@overload
def wrapped_handles(handles: Iterable[SyncJobHandle]) -> list[JobHandle]: ...
@overload
def wrapped_handles(handles: Iterable[SyncJobHandle | int]) -> list[JobHandle | int]: ...
def wrapped_handles(handles: Iterable[Any]) -> list[Any]:
    """Replace each synchronous handle with its asynchronous one, and keep other items."""
    return [h.wrapped if isinstance(h, SyncJobHandle) else h for h in handles]
