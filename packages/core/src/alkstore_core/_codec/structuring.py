"""Convert typed objects to JSON values and back, and report failures as `CodecError`."""

from __future__ import annotations

import functools
from collections.abc import Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from typing import Any

from cattrs import transform_error

from alkstore_core._codec.decoding import OtherTypeError, decoder
from alkstore_core._codec.encoding import encoder
from alkstore_core._codec.fields import (
    LEAVES,
    SCALARS,
    SHOWN_ERRORS,
    fields_of,
    has_fields,
    is_model,
    name_of,
)
from alkstore_core.errors import CodecError
from alkstore_core.integers import with_article

__all__ = ["MAX_DEPTH", "has_fields", "structure_value", "unstructure"]

MAX_DEPTH = 500  # Well below the interpreter's recursion limit, and the same on each version.


def unstructure(value: Any, annotation: Any = None) -> Any:
    """Convert a value to JSON types according to `annotation`, or to its class if there is none.

    Unsupported values are left in place for `jsontree` to reject.

    Raises:
        CodecError: data would be lost, or the value contains itself or more than 500 levels.

    """
    # Check the depth first: on CPython 3.13.0, cattrs can recurse without end instead of raising
    # `RecursionError`.
    if _is_bounded(value):
        try:
            return encoder.unstructure(value, annotation)
        except CodecError as error:
            problem = str(error)
        except RecursionError:
            problem = "it is nested too deep"
        except Exception as error:  # noqa: BLE001 - user classes and hooks can raise anything.
            problem = f"{type(error).__name__} while reading its fields"
    else:
        problem = f"it contains itself or more than {MAX_DEPTH} levels"
    raise CodecError(f"cannot encode {_one(type(value))}: {problem}")


def structure_value(value: Any, target: Any) -> Any:
    """Build a value of type `target` from decoded JSON.

    Raises:
        CodecError: the JSON does not match `target`, or the type is not supported.

    """
    try:
        return decoder.get_structure_hook(target)(value, target)
    except RecursionError:
        places = ["it is nested too deep"]
    except OtherTypeError as error:
        raise CodecError(f"the payload is {_describe_error(error, target)}") from None
    except Exception as error:  # noqa: BLE001 - user classes and hooks can raise anything.
        # cattrs' errors quote the payload, so describe them instead of chaining them.
        places = transform_error(error, format_exception=_describe_error)
    shown = "; ".join(places[:SHOWN_ERRORS])
    raise CodecError(f"cannot decode the payload as {name_of(target)}: {shown}")


def _is_bounded(value: Any) -> bool:
    level = [value]
    for _ in range(MAX_DEPTH):
        # Deduplicate, or a cycle with several references would double the list at each level.
        parts = {id(p): p for item in level for p in _parts(item) if type(p) not in SCALARS}
        if not (level := list(parts.values())):
            return True
    return False


@functools.lru_cache(maxsize=1024)
def _walked_fields(kind: Any) -> list[str] | None:
    # Do not descend into pydantic models, because pydantic detects cycles itself.
    fields = () if is_model(kind) else fields_of(kind)
    return None if fields is None else [field.name for field in fields]


def _parts(value: Any) -> Iterable[Any]:
    if type(value) is list:
        return value
    if type(value) in LEAVES:
        return ()
    if type(value) is dict:
        return value.values()
    names = _walked_fields(value.__class__)
    if names is not None:
        return [getattr(value, name, None) for name in names]
    if isinstance(value, Mapping):
        return value.values()
    is_array = isinstance(value, (Sequence, AbstractSet)) and not isinstance(value, (str, bytes))
    return value if is_array else ()


def _describe_error(error: BaseException, wanted: Any) -> str:
    if isinstance(error, OtherTypeError):
        return f"{_one(error.found)}, not {_one(error.wanted if wanted is None else wanted)}"
    if isinstance(error, CodecError):
        return str(error)
    problem = "missing" if isinstance(error, KeyError) else type(error).__name__
    return problem if wanted is None else f"{problem}, expected {name_of(wanted)}"


def _one(target: Any) -> str:
    if target is None or target is type(None):
        return "None"
    return with_article(name_of(target))
