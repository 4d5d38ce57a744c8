"""Build typed objects from JSON values with cattrs, without coercing between JSON types."""

from __future__ import annotations

import collections.abc
import contextlib
import functools
import threading
from datetime import date, datetime
from types import GenericAlias
from typing import (
    TYPE_CHECKING,
    Any,
    Literal,
    TypeVar,
    get_args,
    get_origin,
    get_type_hints,
)

import attrs
from cattrs.errors import StructureHandlerNotFoundError
from cattrs.gen import make_dict_structure_fn, override
from cattrs.preconf.json import make_converter

from alkstore_core._codec import base85
from alkstore_core._codec.fields import (
    SHOWN_ERRORS,
    class_of,
    fields_of,
    has_fields,
    is_choice,
    is_model,
    is_pydantic_dataclass,
    name_of,
    pydantic_config,
    pydantic_fields,
    state_of,
    unwrap,
)
from alkstore_core._codec.hints import quoted_types, written_types
from alkstore_core._codec.keys import decode_key, split_key_type
from alkstore_core._codec.long_collections import is_standard_mapping, long_hook, mapping_hook
from alkstore_core._codec.models import decode_model
from alkstore_core._codec.registered import hooks_of
from alkstore_core._codec.text import FORMATS
from alkstore_core._codec.unions import union_decoder
from alkstore_core.errors import CodecError

if TYPE_CHECKING:
    from collections.abc import Callable

    from cattrs import Converter

_ARRAYS = (collections.abc.Sequence, collections.abc.Set)


class OtherTypeError(TypeError):
    """A JSON value has the wrong type for its annotation."""

    def __init__(self, value: Any, wanted: Any) -> None:
        super().__init__()
        self.found = type(value)
        self.wanted = wanted


def build_hooks(annotation: Any, seen: list[Any], converter: Converter) -> None:
    """Build the cattrs hooks for an annotation and its parts, so that unsupported types fail now.

    cattrs would build some of them only on first use.
    """
    target = unwrap(annotation)
    if target is ... or isinstance(target, TypeVar) or target in seen:
        return
    seen.append(target)
    converter.get_structure_hook(target)
    kind = class_of(target)
    parts = [] if get_origin(target) is Literal else list(get_args(target))
    if is_model(kind):
        kind.model_rebuild()
    elif is_pydantic_dataclass(kind):
        parts = []  # pydantic decodes the types that cattrs cannot.
    elif has_fields(kind):
        # Check only the required fields. A payload can always omit a field that has a default, and
        # a field with a converter is decoded by that converter.
        names = [f.name for f in fields_of(kind) or () if f.init and f.required and not f.converter]
        with contextlib.suppress(NameError):
            parts += [
                hint
                for name, hint in get_type_hints(kind).items()
                if name in names and not getattr(hint, "__parameters__", ())
            ]
    for part in parts:
        build_hooks(part, seen, converter)


def _json_type(target: Any) -> tuple[type, ...]:
    """Return the JSON types that may be decoded as `target`. Empty means no restriction."""
    kind = get_origin(target) or target
    if not isinstance(kind, type):
        return ()
    if issubclass(kind, (str, bytes)):
        return (str,)
    if issubclass(kind, _ARRAYS):
        return (list,)
    if issubclass(kind, collections.abc.Mapping) or has_fields(kind):
        return (dict,)
    return ()


class _Building(threading.local):
    """The ids of the types whose original cattrs hook `_guard` is fetching in this thread.

    `_is_guarded` returns false for these types. Otherwise cattrs would answer the lookup by calling
    `_guard` again, without end.
    """

    def __init__(self) -> None:
        self.ids: set[int] = set()


_building = _Building()


def _is_guarded(target: Any) -> bool:
    return bool(_json_type(target)) and id(target) not in _building.ids


def _guard(target: Any) -> Callable[[Any, Any], Any]:
    """Wrap cattrs' hook in a type check. Without it, a string would be decoded as a list."""
    wanted = _json_type(target)
    if is_pydantic_dataclass(class_of(target)):
        inner = _pydantic_dataclass(target)
    elif split := split_key_type(target):
        inner = _with_typed_keys(*split)
    elif not _converted_fields(target) and (quoted := quoted_types(target)):
        inner = _with_resolved_fields(target, quoted)
    else:
        inner = _original_hook(target)
    if inner is _registered:  # A sequence of the application's may have any form.
        return inner
    long = inner if split_key_type(target) else long_hook(target, inner, decoder)

    def hook(value: Any, _: Any) -> Any:
        if type(value) not in wanted:
            raise OtherTypeError(value, target)
        return long(value, target) if len(value) > SHOWN_ERRORS else inner(value, target)

    return hook


def _original_hook(target: Any) -> Callable[[Any, Any], Any]:
    _building.ids.add(id(target))
    try:
        return decoder.get_structure_hook(target, cache_result=False)
    finally:
        _building.ids.discard(id(target))


def _with_resolved_fields(target: Any, quoted: dict[str, Any]) -> Callable[[Any, Any], Any]:
    # Look the hooks up on use, because a field may refer to its own class.
    def field(hint: Any, value: Any, _: Any) -> Any:
        return decoder.structure(value, hint)

    if not has_fields(kind := class_of(target)):
        items: Any = GenericAlias(tuple, tuple((written_types(kind) | quoted).values()))
        return lambda value, _: kind(*decoder.structure(value, items))
    overrides: dict[str, Any] = {
        name: override(struct_hook=functools.partial(field, hint)) for name, hint in quoted.items()
    }
    return make_dict_structure_fn(target, decoder, **overrides)


def _with_typed_keys(key_type: Any, untyped: Any) -> Callable[[Any, Any], Any]:
    inner, key_hook = decoder.get_structure_hook(untyped), decoder.get_structure_hook(key_type)

    def decode(tree: Any) -> Any:
        return key_hook(tree, key_type)

    def hook(value: Any, _: Any) -> Any:
        typed = {decode_key(key, decode): item for key, item in value.items()}
        if len(typed) != len(value):
            raise CodecError("two keys have the same value")
        return inner(typed, untyped)

    return hook


def _pydantic_dataclass(target: Any) -> Callable[[Any, Any], Any]:
    """Decode it like any dataclass if possible, and otherwise like a model.

    Stored payloads have the first form. The two differ in how they store bytes.
    """
    kind = class_of(target)
    config, fields = pydantic_config(kind), pydantic_fields(kind)
    takes_names = config.get("populate_by_name") or config.get("validate_by_name")

    @functools.cache
    def plain() -> Callable[[Any, Any], Any] | None:
        if not takes_names and any(
            field.validation_alias not in (None, name) for name, field in fields.items()
        ):
            return None  # The constructor would ignore the values that cattrs passes by name.
        with contextlib.suppress(Exception):  # A field has a type that only pydantic supports.
            return _original_hook(target)
        return None

    def hook(value: Any, _: Any) -> Any:
        if (decode := plain()) is not None:
            with contextlib.suppress(Exception):  # Validators can raise anything.
                return decode(value, target)
        built = decode_model(value, target)
        if has_own_bytes(built):  # pydantic would return the Base85 text itself.
            raise CodecError(
                f"{kind.__name__} has bytes, and also a field that only pydantic can decode; "
                "make it a model"
            )
        return built

    return hook


def has_own_bytes(value: Any) -> bool:
    """Return whether a value has any bytes that are not inside a model."""
    if has_fields(type(value)):
        value = {} if is_model(type(value)) else state_of(value)
    if isinstance(value, collections.abc.Mapping):
        value = list(value.items())
    if isinstance(value, str | bytes):
        return isinstance(value, bytes) and bool(value)
    return isinstance(value, _ARRAYS) and any(map(has_own_bytes, value))


def _exactly_none(value: Any, _: Any) -> None:
    if value is not None:
        raise OtherTypeError(value, None)


def _exactly(*wanted: type) -> Callable[[Any, Any], Any]:
    """Return a hook that accepts only values of the `wanted` types and returns `target(value)`."""

    def hook(value: Any, target: Any) -> Any:
        if type(value) not in wanted:
            raise OtherTypeError(value, target)
        return target(value)

    return hook


def _float(value: Any, target: Any) -> Any:
    if type(value) not in (float, int):
        raise OtherTypeError(value, target)
    number = target(value)
    # Keep the integer if converting it to a float would round it, as happens above 2**53.
    return value if target is float and number != value else number


def _date(value: Any, _: Any) -> date:
    try:
        return date.fromisoformat(value)
    except ValueError:
        # A `date` field may have held a `datetime`, which is a subclass. Restore it with its time.
        return datetime.fromisoformat(value)


def _text(value: Any, target: Any) -> Any:
    if type(value) is not str:
        raise OtherTypeError(value, target)
    return FORMATS[target].parse(value)


def _converted_fields(target: Any) -> list[Any]:
    """List the attrs fields that have a converter and a type that needs decoding.

    Such a converter may expect the raw JSON value, as `converter=UUID` expects a string.
    """
    kind = class_of(target)
    if not attrs.has(kind) or not any(field.converter for field in attrs.fields(kind)):
        return []
    fields = attrs.fields(attrs.resolve_types(kind))
    return [f for f in fields if f.converter and (class_of(f.type) in FORMATS or is_model(f.type))]


def _with_converters(target: Any) -> Callable[[Any, Any], Any]:
    def argument(field: Any, value: Any, _: Any) -> Any:
        with contextlib.suppress(Exception):
            typed = decoder.structure(value, field.type)
            field.converter(typed)
            return typed
        return value

    overrides: dict[str, Any] = {
        field.name: override(struct_hook=functools.partial(argument, field))
        for field in _converted_fields(target)
    }
    return make_dict_structure_fn(target, decoder, **overrides)


def is_registered(kind: type) -> bool:
    """Return whether `register_type` decides how the values of a class are stored.

    A supported class keeps its form even if it has a registered base.
    """
    if hooks_of(kind) is None or _has_parts(kind):
        return False
    return decoder.get_structure_hook(kind) is _registered


def lacks_support(kind: type) -> bool:
    """Return whether a class is neither supported nor registered, whatever its fields are."""
    if _has_parts(kind):  # Building its hook now could miss a class that is defined later.
        return False
    try:
        decoder.get_structure_hook(kind)
    except StructureHandlerNotFoundError:
        return True
    return False


def _has_parts(kind: type) -> bool:
    return has_fields(kind) or issubclass(kind, tuple | dict)


def _registered(value: Any, target: Any) -> Any:
    hooks: Any = hooks_of(kind := class_of(target))
    return hooks.structure(value, kind)


def _fallback(target: Any) -> Callable[[Any, Any], Any]:
    if hooks_of(class_of(target)) is not None:
        return _registered
    raise StructureHandlerNotFoundError(f"{name_of(target)} is not a supported type", target)


decoder = make_converter(structure_fallback_factory=_fallback)
decoder.register_structure_hook(str, _exactly(str))
decoder.register_structure_hook(int, _exactly(int))
decoder.register_structure_hook(bool, _exactly(bool))
decoder.register_structure_hook(float, _float)
decoder.register_structure_hook(bytes, lambda text, _: base85.decode(text))
decoder.register_structure_hook(date, _date)
decoder.register_structure_hook(type(None), _exactly_none)
decoder.register_structure_hook_func(lambda target: target is object, lambda value, _: value)
decoder.register_structure_hook_func(lambda target: class_of(target) in FORMATS, _text)
decoder.register_structure_hook_factory(
    is_choice, lambda union: union_decoder(union, decoder, is_registered)
)
decoder.register_structure_hook_factory(lambda t: bool(_converted_fields(t)), _with_converters)
decoder.register_structure_hook_factory(is_standard_mapping, mapping_hook)
decoder.register_structure_hook_factory(_is_guarded, _guard)
decoder.register_structure_hook_func(is_model, decode_model)
