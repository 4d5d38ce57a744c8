"""Find out whether cattrs needs a certain kind of type to build the hooks of an annotation.

That depends on when it builds each hook: at once for `list["Node"]` or `Fraction`, but only on use
for `Optional["Node"]` or `Fraction | None`. So ask a converter that knows neither quoted nor
registered classes.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from cattrs import Converter

from alkstore_core._codec.decoding import build_hooks
from alkstore_core._codec.fields import class_of, is_choice, is_pydantic_dataclass

if TYPE_CHECKING:
    from collections.abc import Callable


class Probe:
    """Looks for the types that `is_wanted` accepts, by raising `signal` when cattrs reaches one.

    cattrs catches some classes of exception, so `signal` decides which types count as needed.
    """

    def __init__(self, is_wanted: Callable[[Any], bool], signal: type[Exception]) -> None:
        def build(target: Any) -> Callable[[Any, Any], Any]:
            if is_wanted(target):
                raise signal("found", target)
            return lambda value, _: value

        self._signal = signal
        self._converter = Converter(structure_fallback_factory=build)
        self._converter.register_structure_hook_factory(
            lambda target: is_choice(target) or is_pydantic_dataclass(class_of(target)), build
        )

    def finds(self, annotation: Any) -> bool:
        """Return whether the hooks of a supported annotation need such a type."""
        try:
            build_hooks(annotation, [], self._converter)
        except Exception as error:  # noqa: BLE001 - the probe lacks the decoder's other hooks.
            return isinstance(error, self._signal)
        return False
