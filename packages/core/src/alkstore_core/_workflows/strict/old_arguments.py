"""Compare a call with the digests that releases up to 1.0 saved under `App.task`.

They saved those for the checkpoints in and after branches, in the field `args`, and replayed the
order of the branches. Without that order, only the digests show that a step gets other work.
The functions below must keep giving the digests that those releases gave.
"""

from __future__ import annotations

import contextlib
import functools
import json
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._codec.models import both_forms
from alkstore_core._codec.quoted_classes import ignoring_quoted
from alkstore_core._state.keys import digest
from alkstore_core._tasks.definition.annotations import codec_of
from alkstore_core._tasks.definition.comparing import is_encodable, is_ignored
from alkstore_core.errors import CodecError

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

_IMMUTABLE: Final = (int, float, str, bytes, tuple, frozenset)
_LENGTH: Final = 12


def has_other_arguments(saved: Mapping[str, Any], call: Callable[..., Any]) -> bool:
    """Return whether an old record is for the same function, but for other values."""
    if "args" not in saved:
        return False
    signature, values = _bound(call)
    if saved["args"][0] != digest(signature)[:_LENGTH]:
        return False
    return any(
        old not in {_digest(value), ignoring_quoted(_digest, value)}
        for n, (old, value) in enumerate(zip(saved["args"][1].split(), values, strict=True))
        if n not in saved.get("times", ())  # These arguments were the current time.
    )


def _bound(call: Callable[..., Any]) -> tuple[str, list[Any]]:
    bound = functools.partial(call)
    function: Any = bound.func
    name, values = getattr(function, "__name__", type(function).__name__), list(bound.args)
    if name == "<lambda>":
        name += str(function.__code__.co_names + function.__code__.co_freevars)
        values += function.__defaults__ or ()
        for cell in function.__closure__ or ():
            with contextlib.suppress(ValueError):  # The variable has no value yet.
                values += [cell.cell_contents] if type(cell.cell_contents) in _IMMUTABLE else []
    keywords = sorted(bound.keywords)
    return str([name, len(values), keywords]), values + [bound.keywords[key] for key in keywords]


def _digest(value: object) -> str:
    return digest(_text(value))[:_LENGTH]


def _text(value: object) -> str:
    try:
        return json.dumps(value, default=_plain, sort_keys=True)
    except (TypeError, ValueError, RuntimeError):
        return type(value).__name__


def _plain(value: object) -> object:
    if isinstance(value, set | frozenset):
        return sorted(map(_text, value))
    kind: type = type(value)
    if is_encodable(kind) and not is_ignored(kind):
        with contextlib.suppress(CodecError):
            return both_forms(codec_of(kind).to_json, value)[1]
    return kind.__name__
