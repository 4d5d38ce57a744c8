"""Let the application add types to the codec."""

from __future__ import annotations

import inspect
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core._codec.decoding import is_registered, lacks_support
from alkstore_core._codec.registered import REGISTERED, TypeHooks

if TYPE_CHECKING:
    from collections.abc import Callable

T = TypeVar("T")


def register_type(
    kind: type[T], unstructure: Callable[[T], Any], structure: Callable[[Any, type[T]], T]
) -> None:
    """Support a class and its subclasses in arguments, results, steps, signals and payloads.

    Call it in every process, before you define the tasks that use the class.

    Args:
        kind: The class. Registering it again replaces its functions.
        unstructure: Takes a value and returns JSON data.
        structure: Takes that data and the annotated class, and returns the value.

    Raises:
        TypeError: `kind` is not a class, or a function does not take those arguments.
        ValueError: alkstore supports the class itself, so stored jobs may depend on its form.

    """
    if not isinstance(kind, type):
        raise TypeError(f"register_type takes a class, not {kind!r}")
    _check_function("unstructure", unstructure, "value")
    _check_function("structure", structure, "data", "cls")
    if not (lacks_support(kind) or is_registered(kind)):
        raise ValueError(
            f"cannot register {kind.__name__}: alkstore supports it already, and stored jobs may "
            "depend on its form; if one of its fields is not supported, register that field's class"
        )
    REGISTERED[kind] = TypeHooks(unstructure, structure)


def _check_function(name: str, function: Any, *parameters: str) -> None:
    try:
        inspect.signature(function, follow_wrapped=False).bind(*parameters)
    except ValueError:
        pass  # Some built-in functions, such as `str`, have no signature.
    except TypeError:
        raise TypeError(
            f"register_type: {name} must be a function of ({', '.join(parameters)}), not "
            f"{function!r}"
        ) from None
