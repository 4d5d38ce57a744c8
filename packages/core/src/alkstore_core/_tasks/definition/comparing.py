"""Describe a value in a way that is the same in every process, to compare or to sort it."""

from __future__ import annotations

import contextlib
import functools
from contextvars import ContextVar
from datetime import date, time, timedelta
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final
from uuid import UUID

from alkstore_core._codec.fields import SCALARS, has_fields, state_of
from alkstore_core._codec.quoted_classes import has_quoted_class, ignores_quoted
from alkstore_core._codec.registered_parts import needs_registration
from alkstore_core.errors import CodecError
from alkstore_core.payload import check_decodable, to_json
from alkstore_core.support.context_variables import set_to

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

_EMPTY: Final[dict[Any, Any]] = {}
_LAZY: Final = range, slice, type(_EMPTY.keys()), type(_EMPTY.values()), type(_EMPTY.items())
_shows_lazy: Final = ContextVar("shows_lazy", default=False)
_shows_registered: Final = ContextVar("shows_registered", default=False)


def text_of(value: object) -> str:
    """Return a text that equal values share. An object that is not data gives only its class.

    So does one that needs `register_type`, so that a registration changes no stored digest.
    """
    try:
        return _text(value)
    except (RecursionError, RuntimeError, ValueError):  # It may contain itself, or be changing.
        return type(value).__name__


def stored_text_of(value: object) -> str:
    """Like `text_of`, but with the content of registered types, for a value that is stored.

    Such a value cannot be from before the registration of its class.
    """
    with set_to(_shows_registered, value=True):
        return text_of(value)


def with_lazy_values(text: str, describe: Callable[[], str]) -> str | None:
    """Describe a value again with the content of its ranges, slices and dictionary views.

    `text` is the usual result of `describe`, which has only their classes, because stored digests
    and orders depend on it. Return `None` if the value has none of them.
    """
    if not ("range" in text or "slice" in text or "dict_" in text):
        return None
    with set_to(_shows_lazy, value=True):
        return None if (whole := describe()) == text else whole


def _text(value: object) -> str:
    kind: type = type(value)
    return ascii(value) if kind in SCALARS else _writer(kind)(value)


@functools.lru_cache(maxsize=256)
def _writer(kind: Any) -> Callable[[Any], str]:
    """Choose how to describe a class once, because this runs for each argument of each step."""
    if issubclass(kind, list | tuple):
        return lambda items: f"[{','.join(map(_text, items))}]"
    if issubclass(kind, set | frozenset):
        return lambda items: f"[{','.join(sorted(map(_text, items)))}]"
    if issubclass(kind, dict):
        return _mapping
    if issubclass(kind, str | int | float | Decimal | UUID | date | time | timedelta):
        return _scalar
    if not is_encodable(kind):
        return _unsupported
    return _record if has_fields(kind) else _encoded


def _unsupported(value: object) -> str:
    kind = type(value)
    if _shows_registered.get() and _is_decodable(kind):
        return _record(value) if has_fields(kind) else _encoded(value)
    return _lazy(value) if issubclass(kind, _LAZY) else kind.__name__


def _lazy(value: Any) -> str:
    if not _shows_lazy.get():
        return type(value).__name__
    if isinstance(value, range | slice):
        return f"{type(value).__name__}{_text([value.start, value.stop, value.step])}"
    # Like that of the dictionary itself, the order does not count.
    return f"[{','.join(sorted(map(_text, value)))}]"


def _record(record: object) -> str:
    kind = type(record)
    return kind.__name__ if is_ignored(kind) else _mapping(state_of(record))


def _scalar(value: Any) -> str:
    # A subclass, such as an enum or a secret, may print something other than its value.
    if isinstance(value, str):
        return ascii(str.__str__(value))
    if isinstance(value, int | float):
        return int.__repr__(value) if isinstance(value, int) else float.__repr__(value)
    return ascii(str(value))


def _mapping(items: Mapping[Any, Any]) -> str:
    pairs = [f"{_text(key)}:{_text(item)}" for key, item in items.items()]
    return f"{{{','.join(sorted(pairs))}}}"


def _encoded(value: object) -> str:
    with contextlib.suppress(CodecError):
        return ascii(to_json(value, type(value)))
    return type(value).__name__


@functools.lru_cache(maxsize=256)
def is_encodable(kind: type) -> bool:
    """Return whether the values of a class can be stored without `register_type`."""
    return _is_decodable(kind) and not needs_registration(kind)


def _is_decodable(kind: type) -> bool:
    try:
        check_decodable(kind)
    except Exception:  # noqa: BLE001 - the annotations of its fields can be any expression.
        return False
    return True


def is_ignored(kind: type) -> bool:
    """Return whether the digest being computed has only the name of a class that can be stored."""
    return ignores_quoted.get() and _has_quoted_class(kind)


_has_quoted_class = functools.lru_cache(maxsize=256)(has_quoted_class)
