"""Find the fields that pydantic does not read back from a model's JSON, and restore their values.

The JSON may have a field under an alias that is only for output, or may leave it out. Such JSON is
accepted while the field equals its default, but the default can be another when the job runs.

`unset.py` stores those values beside the JSON. Choosing other JSON would instead change what other
programs read, and would hold each workflow that has saved the digest of its children's payloads.
"""

from __future__ import annotations

import contextlib
import functools
import json
from typing import TYPE_CHECKING, Any, Final, NamedTuple, get_type_hints

from alkstore_core._codec.fields import difference, is_model, is_pydantic_dataclass
from alkstore_core._codec.jsontree import to_plain
from alkstore_core._codec.models import decode_model, encode_model
from alkstore_core._codec.structuring import structure_value, unstructure
from alkstore_core.errors import CodecError

if TYPE_CHECKING:
    from collections.abc import Iterator

Aliases = dict[type, dict[str, str]]
"""The output-only aliases of the fields that have a default, by class and field name."""

_MODELS: Final = frozenset({"model", "definition-ref"})


class Copy(NamedTuple):
    """A part of a model as decoding returns it, and the aliases that the model's JSON has used."""

    value: Any
    aliases: Aliases


def decoded_copy(value: Any) -> Copy | None:
    """Encode and decode a value, unless it is of a class that reads all that it is given."""
    if (aliases := _output_aliases(value.__class__)) is None:
        return None
    try:
        text = json.dumps(tree := unstructure(value))
        copy = structure_value(tree, type(value))
    except (CodecError, TypeError):  # A generic class may need the parameters of its annotation.
        return None
    used = {
        kind: {name: alias for name, alias in fields.items() if f"{json.dumps(alias)}:" in text}
        for kind, fields in aliases.items()
    }
    return None if difference(value, copy) else Copy(copy, used)


def unread_fields(value: Any, copy: Copy) -> list[str]:
    """List the fields that were written under an output-only alias, or given but left out."""
    names = set(copy.aliases.get(kind := type(value), ()))
    if is_model(kind) and type(copy.value) is kind:
        names |= value.model_fields_set - copy.value.model_fields_set
    return sorted(names)


def encode_fields(record: Any, names: list[str]) -> dict[str, Any]:
    """Return the JSON of those of the named fields that can be stored, unlike a `SecretStr`."""
    trees = {}
    for name in names:
        with contextlib.suppress(Exception):  # The field may have any type.
            tree = encode_model(getattr(record, name), _type_of(record, name), decode_model)
            trees[name] = to_plain(tree)
    return trees


def restore_field(record: Any, name: str, tree: Any, *, is_given: bool) -> None:
    """Replace the default that decoding has given to a field with the value from `tree`."""
    kind = record.__class__
    is_read = not is_model(kind) or name in record.model_fields_set
    aliases = _output_aliases(kind) or {}
    if is_read and _is_pydantic(kind) and name not in aliases.get(kind, ()):
        return  # The reader has another class than the writer.
    try:
        value = decode_model(tree, _type_of(record, name))
    except Exception:  # noqa: BLE001 - a deploy has removed the field, or changed its type.
        return
    if has_changed := difference(value, getattr(record, name)):
        # Let model validators compute other fields again. They accepted this value in the writer.
        with contextlib.suppress(Exception):
            kind.__pydantic_validator__.validate_assignment(record, name, value)
    if has_changed or is_given:
        object.__setattr__(record, name, value)


def _type_of(record: Any, name: str) -> Any:
    kind = type(record)
    return kind.model_fields[name].annotation if is_model(kind) else get_type_hints(kind)[name]


def _is_pydantic(kind: Any) -> bool:
    return is_model(kind) or is_pydantic_dataclass(kind)


@functools.lru_cache(maxsize=1024)
def _output_aliases(kind: Any) -> Aliases | None:
    """Search a class and those in its fields. Return `None` if no field can be left unread."""
    aliases: Aliases = {}
    can_omit = False
    for schema, owner in _schemas(kind.__pydantic_core_schema__ if _is_pydantic(kind) else None):
        if "serialization" in schema:  # A custom serializer can drop the fields of any model in it.
            can_omit |= any(each["type"] in _MODELS for each, _ in _schemas(schema))
        fields = schema["fields"] if schema["type"] == "model-fields" else {}
        if schema["type"] == "dataclass-field":
            fields = {schema["name"]: schema}
        for name, field in fields.items():
            if field["schema"]["type"] != "default":
                continue
            is_excluded = bool(field.get("serialization_exclude"))
            can_omit |= is_excluded or "serialization_exclude_if" in field
            by_alias = owner.get("config", {}).get("validate_by_alias", True)
            alias = name if is_excluded else field.get("serialization_alias", name)
            if alias != name and not (by_alias and _reads(field.get("validation_alias"), alias)):
                aliases.setdefault(owner["cls"], {})[name] = alias
    return aliases if aliases or can_omit else None


def _reads(paths: Any, key: str) -> bool:
    return paths in (key, [key]) or (isinstance(paths, list) and [key] in paths)


def _schemas(part: Any, owner: Any = None) -> Iterator[tuple[dict[str, Any], Any]]:
    """Yield each schema in a core schema of pydantic, with the schema of its class."""
    if type(part) is dict and type(part.get("type")) is str:
        owner = part if "cls" in part else owner
        yield part, owner
        part = [each for key, each in part.items() if key not in {"default", "metadata"}]
    if type(part) in {dict, list, tuple}:
        for each in part.values() if type(part) is dict else part:
            yield from _schemas(each, owner)
