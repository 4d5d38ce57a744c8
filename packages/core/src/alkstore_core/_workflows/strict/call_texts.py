"""Describe the call of a step for its record, and say how a later call differs from that."""

from __future__ import annotations

import inspect
import zlib
from types import FunctionType
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._codec.fields import LEAVES
from alkstore_core._state.keys import digest
from alkstore_core._tasks.definition.comparing import text_of
from alkstore_core._workflows.strict.past import ANONYMOUS

if TYPE_CHECKING:
    import functools

    from alkstore_core._workflows.strict.captured import Watch

LENGTH: Final = 16
"""The characters of a stored digest."""
MAX_NAMED: Final = 20
"""The most arguments of a step for which a hold can say which one differs."""
DIFFER: Final = "its arguments differ from those of an earlier run"


def name_of(call: functools.partial[Any]) -> str:
    """Return the name of a function, or of a method and its class."""
    function = call.func
    if type(function) is FunctionType:  # The usual case, with the same result as below.
        return function.__name__
    name = str(getattr(function, "__name__", type(function).__name__))
    if not inspect.ismethod(function):
        return name
    owner = function.__self__
    return f"{(owner if isinstance(owner, type) else type(owner)).__name__}::{name}"


def spelled(name: str) -> str:
    """Return a function's name in the form on which stored digests depend."""
    return name.replace("::", " ", 1) if "::" in name else f"NoneType {name}"


def call_digest(call: functools.partial[Any]) -> str:
    """Identify a function by its name and the arguments that are bound to it."""
    return digest_of(call_text(name_of(call), call))


def call_text(name: str, call: functools.partial[Any]) -> str:
    """Describe a call of the function with this name."""
    return " ".join([spelled(name), *argument_texts(call)])


def argument_texts(call: functools.partial[Any], watch: Watch | None = None) -> list[str]:
    """Describe each positional argument, and then all the keyword arguments together."""
    texts = [*map(text_of, call.args), text_of(call.keywords) if call.keywords else "{}"]
    if watch is not None:
        for index, value in enumerate(call.args):
            watch.add_argument(f"argument {index + 1}", value, texts[index])
        if not LEAVES.issuperset(map(type, call.keywords.values())):
            watch.add_argument("keyword arguments", call.keywords, texts[-1])
    return texts


def checksum(text: str) -> str:
    """Return a few characters that are likely to differ for another text."""
    return f"{zlib.crc32(text.encode(errors='replace')) & 0xFFFF:x}"


def _which_argument(call: functools.partial[Any], saved: dict[str, Any]) -> str:
    """Name the first argument that differs from those of a step's record, if that is known."""
    old, new = saved.get("each", "").split(), [*map(checksum, argument_texts(call))]
    if len(old) != len(new) or old == new:
        return ""
    index = next(n for n, each in enumerate(new) if each != old[n])
    if index < len(call.args):
        return f", first in argument {index + 1}"
    return f", in the keyword arguments ({', '.join(call.keywords)})"


def call_difference(call: functools.partial[Any], saved: dict[str, Any]) -> str:
    """Say how a call differs from that of a step's record."""
    if (old := saved.get("function")) is None:  # Release 1.0 did not store the name.
        return f"{DIFFER}, or its function was renamed"
    if old == (new := name_of(call)):
        return DIFFER + _which_argument(call, saved)
    names = f"from {old.replace('::', '.')!r} to {new.replace('::', '.')!r}"
    has_same_arguments = digest_of(call_text(old, call)) == saved["call"]
    renamed = f"its function was renamed or replaced, {names}"
    return renamed if has_same_arguments else f"{renamed}, and {DIFFER}"


def digest_of(text: str) -> str:
    """Return the digest of a `call_text`."""
    # Detect a lambda without arguments, after the first word, which is a method's class.
    is_anonymous = text.partition(" ")[2] == "<lambda> {}"
    return ANONYMOUS * is_anonymous + digest(text)[:LENGTH]
