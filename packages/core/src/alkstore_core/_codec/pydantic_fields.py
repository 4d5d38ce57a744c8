"""Find the fields that pydantic does not read back from a model's JSON.

The JSON may have a field under an alias that is only for output, or may leave it out. The decoded
copy is then equal only through the field's default, which can be another when the job runs.
"""

from __future__ import annotations

import functools
import itertools
import json
from collections.abc import Iterator, Mapping
from collections.abc import Set as AbstractSet
from typing import Any, Final, NamedTuple

from alkstore_core._codec.excluded import CONSTANT_FACTORIES, hidden_fields, report_dropped
from alkstore_core._codec.fields import LEAVES, difference, has_fields, is_array, state_of

_MODELS: Final = ("model", "definition-ref")


class Unread(NamedTuple):
    """A field of `record`, and the JSON object that should have it under `name`."""

    record: Any
    name: str
    node: dict[str, Any]
    alias: str | None
    ran_factory: bool


def unread_fields(model: Any, decoded: Any, dumped: Any) -> list[Unread]:
    """List the fields whose values the JSON of a model can lose, and log the excluded ones."""
    if not (known := doubtful_classes(decoded.__class__)):
        return []
    text = json.dumps(dumped)  # A serializer may have moved an alias to any place.

    def visit(value: Any, copy: Any, tree: Any) -> Iterator[Unread]:
        if (kind := copy.__class__) in LEAVES:
            return
        if not has_fields(kind):
            for parts in _items(value, copy, tree):
                yield from visit(*parts)
            return
        fields = known.get(kind) or doubtful_classes(kind).get(kind, {})
        node, copies = tree if fields and type(tree) is dict else {"root": tree}, state_of(copy)
        given, read = (getattr(each, "model_fields_set", ()) for each in (value, copy))
        report_dropped(value, node)
        shown = {k: part for k, part in state_of(value).items() if k not in hidden_fields(kind)}
        for name, part in shown.items():
            key, is_output_only, schema = fields.get(name, (name, False, {}))
            varies = schema.get("default_factory") not in CONSTANT_FACTORIES
            ran_factory = varies and name not in read
            # `read` does not settle this case, because it includes what validators have assigned.
            if is_output_only and name not in node and f"{json.dumps(key)}:" in text:
                is_tag = len(schema["schema"].get("expected", ())) == 1
                is_computed = difference(part, schema.get("default", part))
                if varies or is_computed or (name in given and not is_tag):
                    yield Unread(value, name, node, key, ran_factory)
            # What is left out may be a secret. For a constant, the mark of `unset.py` is enough.
            elif ran_factory and name in given:
                yield Unread(value, name, node, None, ran_factory)
            else:
                yield from visit(part, copies.get(name), node.get(key, node.get(name)))

    return list(visit(model, decoded, dumped))


def _items(value: Any, copy: Any, tree: Any) -> Iterator[tuple[Any, Any, Any]]:
    if isinstance(value, Mapping):
        value, copy = value.values(), map(copy.get, value)
    elif isinstance(value, AbstractSet):
        copy = map({each: each for each in copy}.get, value)
    elif not is_array(value):
        return
    trees = tree.values() if type(tree) is dict else tree if type(tree) is list else ()
    yield from zip(value, copy, itertools.chain(trees, itertools.repeat(None)), strict=False)


@functools.lru_cache(maxsize=1024)
def doubtful_classes(kind: Any) -> dict[type, dict[str, tuple[str, bool, Any]]]:
    """Describe a pydantic class and those in its fields, unless they always read all their JSON.

    Each field has its key in the JSON, whether that key is only for output, and its core schema.
    """
    classes: dict[type, dict[str, tuple[str, bool, Any]]] = {}
    is_doubtful = False
    for schema, owner in schemas_in(getattr(kind, "__pydantic_core_schema__", None)):
        if "serialization" in schema:  # A custom serializer can drop the fields of any model in it.
            is_doubtful |= any(each["type"] in _MODELS for each, _ in schemas_in(schema))
        fields = schema["fields"] if schema["type"] == "model-fields" else {}
        if schema["type"] == "dataclass-field":
            fields = {schema["name"]: schema}
        for name, field in fields.items():
            key, paths = field.get("serialization_alias", name), field.get("validation_alias")
            reads = paths in (key, [key]) or (isinstance(paths, list) and [key] in paths)
            reads &= owner.get("config", {}).get("validate_by_alias", True)
            is_output_only = key != name and not reads and field["schema"]["type"] == "default"
            is_excluded = field.get("serialization_exclude") or "serialization_exclude_if" in field
            is_doubtful |= is_output_only or is_excluded
            classes.setdefault(owner["cls"], {})[name] = key, is_output_only, field["schema"]
    return classes if is_doubtful else {}


def schemas_in(part: Any, owner: Any = None) -> Iterator[tuple[dict[str, Any], Any]]:
    """Yield each schema in a core schema of pydantic, with the schema of its class."""
    if type(part) is dict and type(part.get("type")) is str:
        owner = part if "cls" in part else owner
        yield part, owner
        part = [each for key, each in part.items() if key not in {"default", "metadata"}]
    if type(part) in {dict, list, tuple}:
        for each in part.values() if type(part) is dict else part:
            yield from schemas_in(each, owner)
