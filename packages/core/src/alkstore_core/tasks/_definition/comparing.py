"""Describe a value in a way that is the same in every process, to compare or to sort it."""

from __future__ import annotations

import contextlib
import functools
import json

from alkstore_core._codec.fields import has_fields, state_of
from alkstore_core.errors import CodecError
from alkstore_core.payload import check_decodable, to_json


def text_of(value: object) -> str:
    """Return a text that equal values share. An object that is not data gives only its class."""
    try:
        return json.dumps(_tree(value))
    except (RecursionError, RuntimeError):  # It contains itself, or another thread is changing it.
        return type(value).__name__


def _tree(value: object) -> object:
    if value is None or isinstance(value, str | int | float):
        return value
    if isinstance(value, list | tuple):
        return [_tree(item) for item in value]
    if isinstance(value, set | frozenset):
        return sorted(map(text_of, value))
    if isinstance(value, dict):
        keys = {text_of(key): key for key in value}
        return {text: _tree(value[keys[text]]) for text in sorted(keys)}
    kind: type = type(value)
    if _is_data(kind):
        with contextlib.suppress(CodecError):
            return _tree(state_of(value)) if has_fields(kind) else to_json(value, kind)
    return kind.__name__


@functools.lru_cache(maxsize=256)
def _is_data(kind: type) -> bool:
    try:
        check_decodable(kind)
    except Exception:  # noqa: BLE001 - the annotations of its fields can be any expression.
        return False
    return True
