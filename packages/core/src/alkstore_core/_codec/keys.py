"""Store dictionary keys of any type as the strings that JSON requires.

A key whose JSON form is not a string, such as an integer or a tuple, is stored as the text of that
JSON: `"7"`, `"[1,2]"`. Only an annotation tells such a key from a string.
"""

from __future__ import annotations

import contextlib
import json
from collections.abc import Callable, Mapping
from typing import Any, get_args, get_origin

from alkstore_core._codec.fields import class_of, unwrap
from alkstore_core.errors import CodecError


def split_key_type(annotation: Any) -> tuple[Any, Any] | None:
    """Return a mapping's key type, and the annotation with `Any` in place of that type.

    Return `None` for other annotations, and if the keys need no conversion.
    """
    arguments = get_args(annotation)
    if not arguments or not issubclass(class_of(annotation), Mapping):
        return None
    # A generic `TypedDict` is also a mapping, but its arguments are not the type of its keys.
    if hasattr(class_of(annotation), "__total__") or unwrap(arguments[0]) in (str, Any, object):
        return None
    return arguments[0], get_origin(annotation)[(Any, *arguments[1:])]


def key_text(tree: Any) -> str:
    """Return the string under which to store a key that has been converted to JSON types."""
    if isinstance(tree, str):
        return tree
    return json.dumps(tree, ensure_ascii=False, allow_nan=False, separators=(",", ":"))


def decode_key(text: str, decode: Callable[[Any], Any]) -> Any:
    """Restore a key with the function that decodes its type."""
    with contextlib.suppress(Exception):  # Constructors and validators can raise anything.
        return decode(text)
    with contextlib.suppress(Exception):
        return decode(json.loads(text))
    raise CodecError("a key does not match the type of the keys")
