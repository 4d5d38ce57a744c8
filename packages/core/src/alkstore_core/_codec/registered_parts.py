"""Recognize the classes that can be decoded only because of `register_type`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from cattrs import Converter
from cattrs.errors import StructureHandlerNotFoundError

from alkstore_core._codec.decoding import build_hooks, is_registered
from alkstore_core._codec.fields import class_of, is_choice, is_pydantic_dataclass
from alkstore_core._codec.registered import REGISTERED

if TYPE_CHECKING:
    from collections.abc import Callable


def _reject_registered(target: Any) -> Callable[[Any, Any], Any]:
    if is_registered(class_of(target)):
        raise StructureHandlerNotFoundError("registered", target)
    return lambda value, _: value


# Whether a field matters depends on when cattrs builds its hook: at once for `Fraction`, but only
# on use for `Fraction | None`. So ask a converter to which no class has been added.
_probe: Final = Converter(structure_fallback_factory=_reject_registered)
_probe.register_structure_hook_factory(
    lambda target: is_choice(target) or is_pydantic_dataclass(class_of(target)), _reject_registered
)


def needs_registration(kind: type) -> bool:
    """Return whether a class that `check_decodable` accepts would fail it without registrations."""
    try:
        if REGISTERED:
            build_hooks(kind, [], _probe)
    except Exception as error:  # noqa: BLE001 - the probe lacks the decoder's other hooks.
        return isinstance(error, StructureHandlerNotFoundError)
    return False
