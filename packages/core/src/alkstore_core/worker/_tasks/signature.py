"""Convert a task's arguments and result to JSON and back, following its annotations."""

from __future__ import annotations

import inspect
import typing
from inspect import Parameter
from typing import TYPE_CHECKING, Any

from alkstore_core.errors import CodecError, InvalidArgument
from alkstore_core.payload import check_decodable, decode_payload, encode_stored, from_json, to_json

if TYPE_CHECKING:
    from collections.abc import Callable

_SCALARS = (str, int, float, bool)
_NAMED = (Parameter.POSITIONAL_OR_KEYWORD, Parameter.KEYWORD_ONLY)


class InvalidCall(CodecError, TypeError):  # noqa: N818 - named like the other errors
    """The arguments do not match the task's signature. Nothing was enqueued."""


class Signature:
    """The resolved annotations of a task function.

    Raises:
        NameError: An annotation names something that is not defined yet.
        TypeError: An annotation cannot be stored as JSON.

    """

    def __init__(self, name: str, function: Callable[..., Any], *, keeps_result: bool) -> None:
        self._name = name
        self._signature = inspect.signature(function)
        hints = typing.get_type_hints(function, include_extras=True)
        parameters = self._signature.parameters.values()
        self._types = {p.name: _stored_type(p, hints.get(p.name, Any)) for p in parameters}
        self._result = hints.get("return", Any) if keeps_result else Any
        self._by_keyword = all(p.kind in _NAMED for p in parameters)
        self._scalars = {key: kind for key, kind in self._types.items() if kind in _SCALARS}
        self._required = {
            p.name
            for p in parameters
            if p.default is p.empty and p.kind not in {p.VAR_POSITIONAL, p.VAR_KEYWORD}
        }
        for key, kind in (*self._types.items(), ("return", self._result)):
            try:
                check_decodable(kind)
            except TypeError as error:
                raise TypeError(f"task {name!r}, annotation of {key!r}: {error}") from error

    def encode(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> dict[str, Any]:
        """Check a call and return its payload, keyed by parameter name."""
        try:
            given = self._signature.bind(*args, **kwargs).arguments
        except TypeError as error:
            raise InvalidCall(f"task {self._name!r}: {error}") from None
        for key, value in given.items():
            if type(value) is not self._scalars.get(key):
                given[key] = self._convert(to_json, key, value)
        return given

    def decode(self, payload: bytes) -> tuple[tuple[Any, ...], dict[str, Any]]:
        """Return the positional and keyword arguments of a stored payload."""
        given = decode_payload(payload)
        if given is None:
            given = {}
        if type(given) is not dict:
            raise InvalidCall(f"task {self._name!r}: the payload is not an object of arguments")
        for key, value in given.items():
            if type(value) is not self._scalars.get(key):
                given[key] = self._convert(from_json, key, value)
        if len(given) < len(self._types) and (missing := self._required - given.keys()):
            raise InvalidCall(f"task {self._name!r}: missing argument {min(missing)!r}")
        if self._by_keyword:
            return (), given
        bound = self._signature.bind_partial()
        bound.arguments.update(given)
        bound.apply_defaults()
        return bound.args, bound.kwargs

    def encode_result(self, value: object) -> str:
        """Convert a return value to JSON text."""
        try:
            exact = type(value) is self._result and (value is None or type(value) in _SCALARS)
            tree = value if exact else to_json(value, self._result)
            return encode_stored(tree).decode()
        except (CodecError, InvalidArgument) as error:
            raise CodecError(
                f"task {self._name!r} ran, but its result is invalid: {error}"
            ) from None

    def decode_result(self, stored: object) -> Any:
        """Convert a stored result to the annotated return type."""
        return from_json(stored, self._result)

    def _convert(self, convert: Callable[[Any, Any], Any], key: str, value: object) -> Any:
        if key not in self._types:
            raise InvalidCall(f"task {self._name!r}: unexpected argument {key!r}")
        try:
            return convert(value, self._types[key])
        except CodecError as error:
            hint = ""
            if convert is to_json and self._signature.parameters[key].annotation is Parameter.empty:
                hint = f" (annotate {key!r} to pass types such as Decimal, UUID or datetime)"
            raise InvalidCall(f"task {self._name!r}, argument {key!r}: {error}{hint}") from None


def _stored_type(parameter: Parameter, annotation: Any) -> Any:
    if parameter.kind is Parameter.VAR_POSITIONAL:
        return tuple[annotation, ...]
    if parameter.kind is Parameter.VAR_KEYWORD:
        return dict[str, annotation]
    return annotation
