"""Recognize the annotations in which a class quotes another.

Such a parameter also accepts plain JSON. Workflows of release 0.6 have saved digests in which its
value counts only as the name of its class.
"""

from __future__ import annotations

from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final, ForwardRef, TypeVar

from cattrs import Converter

from alkstore_core._codec.decoding import build_hooks
from alkstore_core._codec.fields import class_of, is_choice, is_pydantic_dataclass
from alkstore_core.support.context_variables import set_to

if TYPE_CHECKING:
    from collections.abc import Callable

T = TypeVar("T")

ignores_quoted: Final = ContextVar("ignores_quoted", default=False)


class _QuotedError(Exception):
    pass


def _reject_quoted(target: Any) -> Callable[[Any, Any], Any]:
    if isinstance(target, str | ForwardRef):
        raise _QuotedError
    return lambda value, _: value


# Whether a quote matters depends on when cattrs builds its hook: at once for `list["Node"]`, but
# only on use for `Optional["Node"]`. So ask a converter that cannot resolve quotes.
_probe: Final = Converter(structure_fallback_factory=_reject_quoted)
_probe.register_structure_hook_factory(
    lambda target: is_choice(target) or is_pydantic_dataclass(class_of(target)), _reject_quoted
)


def has_quoted_class(annotation: Any) -> bool:
    """Return whether a supported annotation has a class that quotes another."""
    try:
        build_hooks(annotation, [], _probe)
    except Exception as error:  # noqa: BLE001 - the probe lacks the decoder's other hooks.
        return isinstance(error, _QuotedError)
    return False


def ignoring_quoted(compute: Callable[..., T], *args: Any) -> T:
    """Return the digest `compute(*args)` with such values reduced to their class names."""
    with set_to(ignores_quoted, value=True):
        return compute(*args)
