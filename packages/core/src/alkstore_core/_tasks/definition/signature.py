"""Convert a task's arguments and result to JSON and back, following its annotations."""

from __future__ import annotations

from inspect import Parameter
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from alkstore_core._attempts.exceptions import InvalidCall
from alkstore_core._codec import accelerated
from alkstore_core._codec.descriptions import add_zones, restore
from alkstore_core._codec.models import in_stable_form
from alkstore_core._codec.sql_forms import from_sql
from alkstore_core._codec.unset import PLAIN_JSON, unset_fields
from alkstore_core._tasks.definition.annotations import parameter_codecs, return_codec
from alkstore_core._tasks.definition.callables import parameters_of
from alkstore_core.errors import CodecError, InvalidArgument
from alkstore_core.headers import unset_in
from alkstore_core.payload import decode_payload
from alkstore_core.support.stored_names import SQL_HEADER

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from alkstore_core._tasks.definition.annotations import ValueCodec

CALL_KEY: Final = "*"
"""The payload key that records how a decorated function was called; see `decorated.py`."""

Arguments: TypeAlias = tuple[tuple[Any, ...], dict[str, Any]]
"""The positional and keyword arguments of a call."""
Encoded: TypeAlias = tuple[dict[str, Any], Any]
"""A payload as JSON values, and the description of its unset fields and zones or `None`."""
OnSets: TypeAlias = "Callable[[str, Any], Any]"
"""Takes the key and value of an argument that may contain sets, and returns the value to pass."""

_SCALARS = frozenset({str, int, float, bool})
_NAMED = (Parameter.POSITIONAL_OR_KEYWORD, Parameter.KEYWORD_ONLY)

MAX_RESULT_BYTES: Final = 64 * 2**20


class Signature:
    """Encodes and decodes a task function's calls as JSON objects of arguments by name."""

    def __init__(self, name: str, function: Callable[..., Any]) -> None:
        self._name = name
        self._signature = parameters_of(function)
        parameters = self._signature.parameters.values()
        codecs = parameter_codecs(function, self._signature.parameters, f"task {name!r}")
        self._codecs = {p.name: _stored_codec(p, codecs[p.name]) for p in parameters}
        self.names: set[str] = set(self._codecs)
        """The keys that a payload may have."""
        self.var_keyword: str | None = next(
            (p.name for p in parameters if p.kind is p.VAR_KEYWORD), None
        )
        """The name of the `**` parameter, under which a payload has the other keywords."""
        self._with_sets: set[str] = set()
        """The keys that have been decoded with an annotation that allows a set."""
        self._result = return_codec(function)
        self._by_keyword = all(p.kind in _NAMED for p in parameters)
        self._positional = [p.name for p in parameters if p.kind is p.POSITIONAL_OR_KEYWORD]
        # The scalar type of each parameter, filled in as annotations are resolved. A value of
        # exactly that type needs no conversion.
        self._scalars: dict[str, type] = {}
        self.defaults: dict[str, Any] = {
            p.name: p.default for p in parameters if p.default is not p.empty
        }
        self._required = {
            p.name
            for p in parameters
            if p.default is p.empty and p.kind not in {p.VAR_POSITIONAL, p.VAR_KEYWORD}
        }

    def has_sets(self) -> bool:
        """Return whether equal arguments may give different payloads, because they have sets."""
        return any(codec.has_sets for codec in self._codecs.values())

    def check_types(self, *, keeps_result: bool) -> None:
        """Raise `TypeError` if no call, or no result that is to be kept, could be stored."""
        for name, codec in self._codecs.items():
            if name in self._required:
                codec.check_supported()
        if keeps_result:
            self._result.check_supported()

    def check_periodic(self) -> None:
        """Raise `TypeError` if the function needs arguments."""
        try:
            self.encode((), {})
        except TypeError as error:
            raise TypeError(f"{error}; a periodic task is called without arguments") from None

    def encode(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Encoded:
        """Check a call and return its payload, keyed by parameter name."""
        given, converted = self._bind(args, kwargs), {}
        for key, value in given.items():
            if type(value) is not self._scalars.get(key):
                given[key], converted[key] = self._convert(key, value), value
        return given, self._describe(converted, given, self._codecs) if converted else None

    def by_name(self, call: Arguments, payload: dict[str, Any]) -> dict[str, Any]:
        """Return the values of a call under the keys that `encode` has given them."""
        args, kwargs = call
        if CALL_KEY in payload:
            return dict(zip(payload[CALL_KEY]["args"], args, strict=True), **kwargs)
        return self._bind(args, kwargs)

    def _describe(
        self, values: dict[str, Any], payload: dict[str, Any], codecs: Mapping[str, ValueCodec]
    ) -> Any:
        unset, with_times = unset_fields(values), {}
        for key, value in values.items():
            if codecs[key].is_json_instead(value):
                unset = {**(unset or {}), key: PLAIN_JSON}
            elif codecs[key].has_times:
                with_times[key] = value
        if with_times:
            text = accelerated.encode([payload[key] for key in with_times]).decode()
            unset = add_zones(unset, with_times, text)
        return unset

    def decode(
        self, payload: bytes, headers: dict[str, str] | None = None, on_sets: OnSets | None = None
    ) -> Arguments:
        """Return the arguments of a job that has this payload and these headers."""
        if headers and SQL_HEADER in headers:
            try:
                payload = from_sql(payload, self._type_of)
            except CodecError as error:
                raise InvalidCall(f"task {self._name!r}, {error}") from None
        given = decode_payload(payload)
        if type(given) is not dict:
            if given is not None:
                raise InvalidCall(f"task {self._name!r}: the payload is not an object of arguments")
            given = {}
        return self._call(given, unset_in(headers), on_sets)

    def without_call(self, payload: Any) -> Any:
        """Return a parsed payload without its `CALL_KEY` entry, leaving only the arguments."""
        is_object = isinstance(payload, dict)
        return {k: v for k, v in payload.items() if k != CALL_KEY} if is_object else payload

    def expected(self, key: str, value: object) -> Any:
        """Convert the argument named `key` to the JSON value that `encode` would store."""
        return self._convert(key, value)

    def encode_result(self, value: object) -> str:
        """Convert a return value to JSON text."""
        try:
            text = self._result.encode(value)
        except (CodecError, InvalidArgument) as error:
            raise CodecError(
                f"task {self._name!r} ran, but its result is invalid: {error}"
            ) from None
        if (size := len(text if text.isascii() else text.encode())) > MAX_RESULT_BYTES:
            raise CodecError(
                f"task {self._name!r} ran, but its result is {size:,} bytes of JSON and the limit "
                f"of keep_result is {MAX_RESULT_BYTES:,}; store the data and return its key"
            )
        return text

    def describe_result(self, value: object, text: str) -> Any:
        """Return what to store beside a return value that has been encoded as `text`."""
        description = self._result.describe(value)
        return add_zones(description, value, text) if self._result.has_times else description

    def decode_result(self, stored: object, description: Any = None) -> Any:
        """Convert a stored result to the annotated return type."""
        return restore(self._result.decode(stored, "the result", description), description)

    def _type_of(self, key: str) -> Any:
        return self._codecs[key].type if key in self._codecs else Any

    def _call(self, given: dict[str, Any], unset: Any, on_sets: OnSets | None) -> Arguments:
        for key, value in given.items():
            if type(value) is not self._scalars.get(key):
                given[key] = self._convert(key, value, stored=True, unset=unset)
        if len(given) < len(self._codecs) and (missing := self._required - given.keys()):
            raise InvalidCall(f"task {self._name!r}: missing argument {min(missing)!r}")
        if unset or self._with_sets:
            self._complete(given, unset, on_sets)
        return ((), given) if self._by_keyword else self._spread(given)

    def _complete(self, given: dict[str, Any], unset: Any, on_sets: OnSets | None) -> None:
        given.update(restore(given, unset))
        for key, value in given.items():
            if on_sets is not None and key in self._with_sets:
                given[key] = on_sets(key, value)

    def _spread(self, given: dict[str, Any]) -> Arguments:
        if self._by_keyword:
            return (), given
        bound = self._signature.bind_partial()
        bound.arguments.update(given)
        # An argument that the caller left out stays left out, because a decorator may supply it.
        # Only a gap before an argument that cannot be passed by name needs its default.
        is_needed = False
        for name, parameter in reversed([*self._signature.parameters.items()]):
            if is_needed:
                bound.arguments.setdefault(name, parameter.default)
            elif parameter.kind is Parameter.POSITIONAL_ONLY:
                is_needed = name in given
            elif parameter.kind is Parameter.VAR_POSITIONAL and given.get(name):
                is_needed = True
            elif parameter.kind is Parameter.VAR_POSITIONAL:
                # After a gap, `bound` would pass the empty tuple as a keyword argument.
                bound.arguments.pop(name, None)
        return bound.args, bound.kwargs

    def _bind(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> dict[str, Any]:
        # Try a fast path first. `Signature.bind` is slow, so use it only for unusual signatures and
        # invalid calls.
        if self._by_keyword:
            given = dict(zip(self._positional, args, strict=False), **kwargs)
            known = {key: given[key] for key in self._codecs if key in given}
            if len(known) == len(args) + len(kwargs) and self._required.issubset(known):
                return known
        try:
            return self._signature.bind(*args, **kwargs).arguments
        except TypeError as error:
            raise InvalidCall(f"task {self._name!r}: {error}") from None

    def _convert(self, key: str, value: object, *, stored: bool = False, unset: Any = None) -> Any:
        if (codec := self._codecs.get(key)) is None:
            raise InvalidCall(f"task {self._name!r}: unexpected argument {key!r}")
        if type(value) in _SCALARS and codec.type is type(value):
            self._scalars[key] = type(value)
            return value
        if stored:
            return self._decode(codec, key, value, unset)
        return in_stable_form(self._apply, codec.to_json, key, value)

    def _decode(self, codec: ValueCodec, key: str, value: object, unset: Any) -> Any:
        if isinstance(unset, dict) and unset.get(key) == PLAIN_JSON and codec.takes_json:
            return value
        if codec.has_sets:
            self._with_sets.add(key)
        return self._apply(codec.read, key, value)

    def _apply(self, convert: Callable[[Any, str], Any], key: str, value: object) -> Any:
        try:
            return convert(value, key)
        except CodecError as error:
            raise InvalidCall(f"task {self._name!r}, argument {key!r}: {error}") from None


def _stored_codec(parameter: Parameter, codec: ValueCodec) -> ValueCodec:
    if parameter.kind is Parameter.VAR_POSITIONAL:
        return codec.inside(lambda item: tuple[item, ...])  # type: ignore[valid-type]
    if parameter.kind is Parameter.VAR_KEYWORD:
        return codec.inside(lambda item: dict[str, item])  # type: ignore[valid-type]
    return codec
