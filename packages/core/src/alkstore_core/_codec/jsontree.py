"""Check that a value can be stored as JSON without loss."""

from __future__ import annotations

import math
import sys
from typing import Any, Literal, TypeVar

from alkstore_core._codec import accelerated
from alkstore_core._codec.decoding import is_registered, lacks_support
from alkstore_core._codec.structuring import MAX_DEPTH, has_fields, unstructure
from alkstore_core.errors import CodecError

MAX_DIGITS = 4300
_TOO_BIG = 10**MAX_DIGITS
_SHOWN_STEPS = 20
_EXACT = frozenset({str, int, bool, type(None)})
_SMALLEST, _TOO_LARGE = accelerated.PLAIN_FLOATS
_QUICK_DEPTH = 50
"""Deeper values take the general path, which finds out whether Python can recurse that far."""

T = TypeVar("T")
Path = tuple[str | int, ...]


def encoder_for(value: Any, depth: int = MAX_DEPTH) -> Literal["accelerated", "standard"] | None:  # noqa: C901, PLR0912 - calls would cost more than the walk.
    """Choose the encoder for a value: msgspec ("accelerated") or `json` ("standard").

    Return `None` if the value contains a non-JSON type or a cycle, or is nested too deeply. Invalid
    numbers and strings are left for the encoder to reject.
    """
    kind = type(value)
    if kind in _EXACT:
        return "accelerated"
    if kind is not dict and kind is not list:
        return "standard" if kind is float else None
    level, exponents = [value], False
    for _ in range(depth):
        deeper = []
        for container in level:
            items = container
            if type(container) is dict:
                for key in container:
                    if type(key) is not str:
                        return None
                items = container.values()
            for item in items:
                kind = type(item)
                if kind in _EXACT:
                    continue
                if kind is dict or kind is list:
                    deeper.append(item)
                elif kind is not float:
                    return None
                elif item and not _SMALLEST <= abs(item) < _TOO_LARGE:
                    exponents = True
        if not deeper:
            return "standard" if exponents else "accelerated"
        # Deduplicate, or a cycle with several references would double the list at each level.
        level = list({id(item): item for item in deeper}.values())
    return None


def quick_copy(value: Any) -> Any:
    """Return what `to_plain` would for a list or dict that has only JSON types, or else `None`."""
    if type(value) not in {list, dict} or sys.get_int_max_str_digits() != MAX_DIGITS:
        return None
    if (encoder := encoder_for(value, _QUICK_DEPTH)) is None:
        return None
    try:
        data = accelerated.encode(value)  # This rejects lone surrogates and huge integers.
        if encoder == "standard" and accelerated.decode(data) != value:
            return None  # NaN or infinity has become null.
    except accelerated.REJECTED:
        return None
    return accelerated.copy(value)


def to_plain(value: Any) -> Any:
    """Return an equal copy that uses only JSON types. Classes with fields become dicts.

    Raises:
        CodecError: The value is not JSON. The message gives the position and the type.

    """
    if has_fields(type(value)):
        value = unstructure(value)
        if encoder_for(value):
            return value
    return quick_copy(value) or _plain(value, (), frozenset())


def _plain(value: Any, path: Path, above: frozenset[int]) -> Any:
    if value is None or isinstance(value, bool):
        return value
    if isinstance(value, str):
        return _plain_str(value, path)
    if isinstance(value, int | float):
        return _plain_number(value, path)
    if id(value) in above:
        raise _refusal(path, "a cycle")
    if len(above) >= MAX_DEPTH:
        raise _refusal(path, f"more than {MAX_DEPTH} levels")
    return _plain_container(value, path, above | {id(value)})


def _plain_container(value: Any, path: Path, above: frozenset[int]) -> Any:
    if isinstance(value, list):
        items = value if type(value) is list else _equal(list(value), value, path)
        return [_plain(item, (*path, index), above) for index, item in enumerate(items)]
    if isinstance(value, dict):
        pairs = value if type(value) is dict else _equal(dict(value), value, path)
        return {_key(key, path): _plain(item, (*path, key), above) for key, item in pairs.items()}
    if has_fields(kind := type(value)) or is_registered(kind):
        return _plain(unstructure(value), path, above)
    remedy = "declare its type in a dataclass or model"
    if lacks_support(kind):
        remedy = "add its class with register_type"
    raise _refusal(path, f"a value of type {kind.__name__}", f"convert it first, or {remedy}")


def _key(key: object, path: Path) -> str:
    if isinstance(key, str):
        return _plain_str(key, (*path, key))
    raise _refusal(path, f"a key of type {type(key).__name__}")


def _plain_str(value: str, path: Path) -> str:
    plain = str.__str__(value)
    try:
        plain.encode()
    except UnicodeEncodeError:
        raise _refusal(path, "a lone surrogate") from None
    return plain if type(value) is str else _equal(plain, value, path)


def _plain_number(value: float, path: Path) -> float:
    if isinstance(value, int):
        plain = int.__int__(value)
        if not -_TOO_BIG < plain < _TOO_BIG:
            raise _refusal(path, f"an integer of more than {MAX_DIGITS} digits")
        return _equal(plain, value, path)
    if not math.isfinite(value):
        raise _refusal(path, "a float that is not finite")
    return _equal(float.__float__(value), value, path)


def _equal(plain: T, value: object, path: Path) -> T:
    if plain == value:
        return plain
    raise _refusal(path, f"a {type(value).__name__} that does not equal its plain value")


def _refusal(path: Path, what: str, remedy: str = "convert it first") -> CodecError:
    place = "$" + "".join(map(_step, path[:_SHOWN_STEPS]))
    more = "" if len(path) <= _SHOWN_STEPS else " and below"
    return CodecError(
        f"JSON cannot represent {what}, found at {place}{more} in the payload; {remedy}"
    )


def _step(step: str | int) -> str:
    if isinstance(step, int):
        return f"[{step}]"
    name = str.__str__(step)[:80]
    return f".{name}" if name.isidentifier() else f"[{name!r}]"
