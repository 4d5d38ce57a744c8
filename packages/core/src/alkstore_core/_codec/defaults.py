"""Read the defaults of the fields of dataclasses, attrs classes and pydantic models."""

from __future__ import annotations

import dataclasses
import functools
from typing import Any, Final

import attrs

from alkstore_core._codec.fields import is_model, is_pydantic_dataclass, pydantic_fields

CONTAINERS: Final = (list, tuple, dict, set, frozenset)
UNKNOWN: Final = object()
"""Stands for a default whose factory is not called, as it may have an effect or vary."""


@functools.lru_cache(maxsize=256)
def defaults_of(kind: Any) -> dict[str, Any]:
    """Return the default of each optional field."""
    fields: list[tuple[str, Any, Any]]
    if is_model(kind) or is_pydantic_dataclass(kind):
        named = pydantic_fields(kind).items()
        fields = [(name, f.default, f.default_factory) for name, f in named if not f.is_required()]
    elif attrs.has(kind):
        factory: Any = attrs.Factory  # Its stub declares a function.
        fields = [
            (f.name, f.default, f.default.factory if isinstance(f.default, factory) else None)
            for f in attrs.fields(kind)
            if f.default is not attrs.NOTHING
        ]
    else:
        missing = dataclasses.MISSING
        fields = [
            (f.name, f.default, None if f.default_factory is missing else f.default_factory)
            for f in dataclasses.fields(kind)
            if not (f.default is missing and f.default_factory is missing)
        ]
    return {name: _default(default, factory) for name, default, factory in fields}


def _default(constant: object, factory: Any) -> object:
    if factory is None:
        return constant
    return factory() if factory in CONTAINERS else UNKNOWN
