"""Encode and decode pydantic's models and dataclasses with their serializers and validators."""

from __future__ import annotations

import functools
import inspect
import json
import sys
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from alkstore_core._codec.fields import (
    SCALARS,
    class_of,
    difference,
    has_fields,
    is_array,
    is_model,
    pydantic_config,
    state_of,
)
from alkstore_core.errors import CodecError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator


def encode_model(model: Any, declared: Any, decode: Callable[[Any, Any], Any]) -> Any:
    """Dump a model or pydantic dataclass as JSON that `decode(tree, declared)` restores.

    Raises:
        CodecError: The fields differ, as for a masked `SecretStr` or an excluded field.

    """
    _load_expired(model)
    problem = None
    for tree in _dumps(model, declared):
        try:
            problem = difference(model, decode(tree, declared))
        except CodecError as error:
            problem = f"its JSON fails validation: {error}"
        except Exception as error:  # noqa: BLE001 - pydantic passes on most errors of a validator.
            problem = f"a validator raises {type(error).__name__} when it reads the JSON"
        if problem is None:
            return tree
    raise CodecError(f"{problem}; declare a field type that keeps the value")


def decode_model(tree: Any, declared: Any) -> Any:
    """Validate decoded JSON as a model or pydantic dataclass.

    Raises:
        CodecError: validation failed. The message names fields, never values.

    """
    kind = class_of(declared)
    try:
        if _is_table(kind):
            return kind.model_validate(tree)
        model = _validator(declared)(json.dumps(tree))
        _validate_tables(model)
    except ValueError as error:
        if not hasattr(error, "errors"):
            raise
        places = [
            f"{e['type']} at {'.'.join(map(str, (kind.__name__, *e['loc'])))}"
            for e in error.errors()
        ]
    else:
        return model
    raise CodecError(", ".join(places[:5]))


def _dumps(model: Any, declared: Any) -> Iterator[Any]:
    """Yield the JSON forms of a model, the preferred one first."""
    if is_model(declared):
        dump = model.model_dump
    else:
        dump = functools.partial(_adapter(declared).dump_python, model)
    dump = functools.partial(dump, mode="json", round_trip=True, warnings=False)
    # Try field aliases first, as they are a model's usual JSON form. Fall back to field names,
    # because a serialization-only alias cannot be read back.
    try:
        yield dump(by_alias=True)
    except UnicodeDecodeError:
        raise CodecError(
            "it has bytes that are not UTF-8; set ser_json_bytes and val_json_bytes to 'base64' in "
            "its configuration"
        ) from None
    yield dump(by_alias=False)
    # pydantic does not validate defaults. A default of `None` may be valid only if it is left out,
    # as for `name: str = None` or a validator that expects a string.
    if exclude := _unset_nulls(model):
        for by_alias in (True, False):
            yield dump(by_alias=by_alias, exclude=exclude)


def _unset_nulls(value: Any) -> dict[Any, Any]:
    """Return pydantic's `exclude` argument for the unset fields whose default is `None`."""
    if has_fields(kind := type(value)):
        parts: Any = state_of(value).items()
    elif isinstance(value, Mapping):
        parts = value.items()
    else:
        parts = enumerate(value) if is_array(value) else ()
    exclude: dict[Any, Any] = {key: each for key, part in parts if (each := _unset_nulls(part))}
    if is_model(kind):
        for name, field in kind.model_fields.items():
            if name not in value.model_fields_set and field.default is None:
                exclude[name] = True
    return exclude


@functools.lru_cache(maxsize=1024)
def _adapter(declared: Any) -> Any:
    return sys.modules["pydantic"].TypeAdapter(declared)


@functools.lru_cache(maxsize=1024)
def _validator(declared: Any) -> Callable[[str], Any]:
    validate: Callable[..., Any] = (
        declared.model_validate_json if is_model(declared) else _adapter(declared).validate_json
    )
    # `by_name` was added in pydantic 2.11.
    known = "by_name" in inspect.signature(validate).parameters
    return functools.partial(validate, by_name=True) if known else validate


def _is_table(kind: Any) -> bool:
    return bool(pydantic_config(kind).get("table"))


def _tables(value: Any) -> Iterator[Any]:
    """Yield the SQLModel table rows in a value."""
    if is_model(type(value)):
        if _is_table(type(value)):
            yield value
            return
        value = vars(value)
    if isinstance(value, dict | list | tuple):
        for item in value.values() if isinstance(value, dict) else value:
            if type(item) not in SCALARS:
                yield from _tables(item)


def _load_expired(model: Any) -> None:
    # Reload the attributes that SQLAlchemy expired at a commit, or `model_dump` would omit them.
    for row in _tables(model):
        try:
            for name in type(row).model_fields:
                getattr(row, name)
        except Exception as error:  # noqa: BLE001 - the ORM's errors are not importable here.
            raise CodecError(
                f"cannot load the expired fields of {type(row).__name__} "
                f"({type(error).__name__}); refresh the row first"
            ) from None


def _validate_tables(model: Any) -> None:
    # SQLModel validates a table model only in `model_validate`. Without this step, a nested row
    # would keep its raw JSON values, such as a str in a UUID field.
    for row in _tables(model):
        valid = type(row).model_validate(row)
        for name in type(row).model_fields:
            setattr(row, name, getattr(valid, name))
