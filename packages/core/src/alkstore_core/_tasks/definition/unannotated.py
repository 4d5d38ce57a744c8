"""Convert a value to JSON where its reader's annotation is not known, as for a signal."""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from typing import Any, Final

from alkstore_core._codec.fields import has_fields, is_model
from alkstore_core._codec.keys import key_text
from alkstore_core._codec.structuring import unstructure
from alkstore_core._tasks.definition.annotations import codec_of
from alkstore_core._tasks.definition.stable_sets import built_in_class
from alkstore_core.errors import CodecError

_ARRAYS: Final = (list, tuple, set, frozenset, deque)


def to_json_by_class(value: Any) -> Any:
    """Convert each part of a value according to its own class.

    Raises:
        CodecError: A part cannot be stored.

    """
    try:
        return _convert(value)
    except RecursionError:
        raise CodecError("the value contains itself or is nested too deep") from None


def _convert(value: Any) -> Any:
    if isinstance(value, Mapping):
        tree = {key_text(_convert(key)): _convert(item) for key, item in value.items()}
        if len(tree) != len(value):
            raise CodecError("two keys of the value would be stored as the same text")
        return tree
    kind = built_in_class(value)
    # A `Box[Decimal]` has the class `Box`, which does not say how to store or read its item.
    is_generic = bool(getattr(kind, "__parameters__", ())) and not is_model(kind)
    if kind in _ARRAYS or (is_generic and isinstance(value, tuple)):
        return [_convert(item) for item in value]
    if is_generic and has_fields(kind):
        return _convert(unstructure(value))
    return None if value is None else codec_of(kind).to_json(value)
