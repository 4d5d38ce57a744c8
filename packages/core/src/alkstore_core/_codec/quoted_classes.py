"""Recognize the annotations in which a class quotes another.

Such a parameter also accepts plain JSON. Workflows of release 0.6 have saved digests in which its
value counts only as the name of its class.
"""

from __future__ import annotations

from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final, ForwardRef, TypeVar

from alkstore_core._codec.probing import Probe
from alkstore_core.support.context_variables import set_to

if TYPE_CHECKING:
    from collections.abc import Callable

T = TypeVar("T")

ignores_quoted: Final = ContextVar("ignores_quoted", default=False)


class _QuotedError(Exception):
    pass


_probe: Final = Probe(lambda target: isinstance(target, str | ForwardRef), _QuotedError)


def has_quoted_class(annotation: Any) -> bool:
    """Return whether a supported annotation has a class that quotes another."""
    return _probe.finds(annotation)


def ignoring_quoted(compute: Callable[..., T], *args: Any) -> T:
    """Return the digest `compute(*args)` with such values reduced to their class names."""
    with set_to(ignores_quoted, value=True):
        return compute(*args)
