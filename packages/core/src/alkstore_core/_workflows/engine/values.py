"""Encode a step's value. If no annotation can restore it, save its types beside it."""

from __future__ import annotations

from types import NoneType
from typing import TYPE_CHECKING, Annotated, Any, Final, Union, get_args, get_origin

from alkstore_core._codec.descriptions import add_zones, restore
from alkstore_core._codec.fields import generic_origin, is_union
from alkstore_core._codec.unset import unset_fields
from alkstore_core._tasks.definition.annotations import codec_of, return_codec
from alkstore_core._tasks.definition.catalog import CATALOGS
from alkstore_core._tasks.definition.stable_sets import built_in_class, stable_if_set
from alkstore_core._tasks.refs.refs import TaskRef
from alkstore_core._workflows.engine.class_names import class_name, class_named
from alkstore_core._workflows.engine.enum_members import describe_enums, restore_enums
from alkstore_core.errors import CodecError
from alkstore_core.payload import encode_stored

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._tasks.definition.definition import Definition

_PLAIN: Final = (type(None), bool, int, float, str)
_COLLECTIONS: Final = {kind.__name__: kind for kind in (list, tuple, set, frozenset)}


def encode(function: Callable[..., Any], value: object) -> tuple[str, dict[str, Any]]:
    """Return the JSON of what `function` returned, and the other fields to save with it."""
    refs: list[object] = []
    rejection = None
    if not isinstance(value[0] if type(value) is list and value else value, TaskRef):
        codec = return_codec(function)
        try:
            text = codec.encode(value)
            unset = add_zones(codec.describe(value), value, text)
            return text, {"unset": unset, **describe_enums(function, value, codec.type)}
        except CodecError as error:
            rejection = None if codec.type is Any or codec.takes_json else str(error)
    try:
        data, types = _describe(value, refs)
    except (CodecError, RecursionError) as error:
        problem = str(error) if isinstance(error, CodecError) else "it is nested too deep"
        raise CodecError(rejection or problem) from None
    if rejection and not refs:
        raise CodecError(rejection)
    return _typed(value, data, types)


def decode(function: Callable[..., Any], saved: dict[str, Any], task: Definition) -> Any:
    """Rebuild a value from the fields of its record, in a job of `task`."""
    if "types" in saved:
        return decode_typed(saved, task)
    codec = return_codec(function)
    value = codec.decode_checkpoint(saved["value"], saved.get("unset"))
    if "enums" in saved:
        value = restore_enums(function, value, codec.type, saved["enums"])
    return restore(value, saved["unset"]) if "unset" in saved else value


def encode_typed(value: object) -> tuple[str, dict[str, Any]]:
    """Like `encode`, for a value that no annotation describes."""
    try:
        data, types = _describe(value, [])
    except RecursionError:
        raise CodecError("it is nested too deep") from None
    return _typed(value, data, types)


def _typed(value: object, data: Any, types: Any) -> tuple[str, dict[str, Any]]:
    text = encode_stored(data).decode()
    return text, {"types": types, "unset": add_zones(unset_fields(value), value, text)}


def decode_typed(saved: dict[str, Any], task: Definition) -> Any:
    """Rebuild a value that was saved with its types."""
    return restore(_build(saved["value"], saved["types"], task), saved.get("unset"))


def decode_error(saved: dict[str, Any], task: Definition) -> Exception:
    """Rebuild an exception without calling its `__init__`, whose parameters are unknown."""
    name, args, attributes = decode_typed(saved, task)
    if not issubclass(kind := class_named(name), Exception):
        raise CodecError(f"class {name} is not an exception")
    try:
        error = kind.__new__(kind, *args)
    except TypeError as problem:
        raise CodecError(f"cannot rebuild a {name}: {problem}") from None
    vars(error).update(attributes)
    return error


def _describe(value: Any, refs: list[object]) -> tuple[Any, Any]:
    kind = built_in_class(value)
    if kind in _PLAIN:
        return value, None
    if kind is TaskRef:
        refs.append(value)
        return value.id, ["ref", value._task and value._task.name, value.duplicate]
    if isinstance(value, dict):
        pairs, types = _describe(list(value.items()), refs)
        return dict(pairs) if all(type(key) is str for key in value) else pairs, ["dict", types]
    if kind in _COLLECTIONS.values():
        items = [_describe(item, refs) for item in value]
        return [data for data, _ in items], [kind.__name__, *(types for _, types in items)]
    data = codec_of(kind).to_json(value)
    return data, class_name(kind) if generic_origin(kind) is kind else ["generic", _spelling(kind)]


def _spelling(annotation: Any) -> Any:
    """Describe a type such as `Page[list[Item]]`, which cannot be imported by its name."""
    if annotation is NoneType or annotation is ...:
        return repr(annotation)
    if is_union(annotation):
        return ["typing:Union", *map(_spelling, get_args(annotation))]
    origin, arguments = get_origin(annotation) or annotation, get_args(annotation)
    if generic_origin(origin) is not origin:
        origin, arguments = generic_origin(origin), origin.__pydantic_generic_metadata__["args"]
    if origin is Annotated or not isinstance(origin, type):
        raise CodecError(
            f"cannot save the type {annotation}; give the function a return annotation"
        )
    return [class_name(origin), *map(_spelling, arguments)]


def _spelled(spelling: Any) -> Any:
    if isinstance(spelling, str):
        return ... if spelling == repr(...) else None
    name, *arguments = spelling
    origin: Any = Union if name == "typing:Union" else class_named(name)
    return origin[tuple(map(_spelled, arguments))] if arguments else origin


def _build(data: Any, types: Any, task: Definition) -> Any:
    match types:
        case None:
            return data
        case ["ref", name, duplicate]:
            # ruff: noqa: SLF001 - internal to core.
            apps = sorted(CATALOGS, key=lambda app: app._tasks is not task.siblings)
            app = next((each for each in apps if name in each._tasks), apps[0])
            return TaskRef(app._tasks.get(name), app, data, duplicate)
        case ["dict", pairs]:
            return dict(_build(data.items() if isinstance(data, dict) else data, pairs, task))
        case ["generic", spelling]:
            return codec_of(_spelled(spelling)).decode_checkpoint(data, place=_place(task))
        case [kind, *items]:
            built = (_build(*pair, task) for pair in zip(data, items, strict=True))
            return stable_if_set(_COLLECTIONS[kind](built))
    return codec_of(class_named(types)).decode_checkpoint(data, place=_place(task))


def _place(task: Definition) -> str:
    return f"a saved value of task {task.name!r}"
