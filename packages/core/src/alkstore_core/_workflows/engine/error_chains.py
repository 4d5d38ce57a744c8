"""Check whether one exception was caused by another."""

from __future__ import annotations


def wraps(outer: BaseException | None, error: BaseException | None) -> bool:
    """Return whether `outer` was raised from `error`, or while that was being handled."""
    seen = set()
    while outer is not None and id(outer) not in seen:
        if contains(outer, error):
            return True
        seen.add(id(outer))
        outer = outer.__cause__ or outer.__context__
    return False


def contains(outer: BaseException | None, error: BaseException | None) -> bool:
    """Return whether `outer` is `error`, or an exception group that contains it."""
    if isinstance(outer, BaseExceptionGroup):
        return any(contains(inner, error) for inner in outer.exceptions)
    return outer is error
