"""Store the calls of a task whose decorators may add, remove or replace arguments.

If the worker can repeat the call by passing every argument by name, the payload is just an object
of those arguments, as for any task. Otherwise the payload also records how the call was made, under
the key `"*"`:

    {"order": 7, "tenant": "north", "*": {"args": ["order"], "as": {"order": null}}}

`args` lists the keys of the values that were passed by position. A value is normally decoded with
the annotation of the parameter that has the same name as its key. `as` lists the exceptions: it
maps a key to another parameter, or to `null` for plain JSON.
"""

from __future__ import annotations

import contextlib
import functools
import inspect
from inspect import Parameter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_core._attempts.exceptions import InvalidCall
from alkstore_core._codec.models import in_stable_form
from alkstore_core._tasks.definition.annotations import ValueCodec, parameter_codecs, return_codec
from alkstore_core._tasks.definition.callables import layers_of, parameters_of
from alkstore_core._tasks.definition.signature import CALL_KEY, Signature
from alkstore_core.errors import CodecError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from inspect import BoundArguments

    from alkstore_core._tasks.definition.callables import Layer
    from alkstore_core._tasks.definition.forwarding import Call
    from alkstore_core._tasks.definition.signature import Arguments, Encoded, OnSets

_PLAIN: Final = ValueCodec()
_OWN: Final = "wrapper."


class _Argument(NamedTuple):
    """A placeholder for one argument, used to trace where the wrappers pass it."""

    place: int | str


class _Target(NamedTuple):
    """The name of the parameter that receives an argument, and the names of the codecs to try."""

    name: str | None
    codecs: tuple[str | None, ...]


class _Plan(NamedTuple):
    by_name: bool
    """Whether the worker can pass all arguments by name, so the payload needs no `"*"` entry."""
    targets: dict[int | str, _Target]
    error: str | None


def signature_for(name: str, function: Callable[..., Any]) -> Signature:
    """Build the `Signature` that encodes a task's calls, without evaluating any annotation."""
    layers, inner = layers_of(function)
    return (
        DecoratedSignature(name, function, layers, inner) if layers else Signature(name, function)
    )


class DecoratedSignature(Signature):
    """The parameters of a function inside wrappers that `inspect.signature` may misreport."""

    def __init__(self, name: str, function: Any, layers: list[Layer], inner: Any) -> None:
        super().__init__(name, function)
        self._function, self._layers = function, layers
        self._inner = parameters_of(inner)
        self._items = parameter_codecs(inner, self._inner.parameters, f"task {name!r}")
        self._items.update(
            (p.name, self._codecs[p.name])
            for p in self._signature.parameters.values()
            if p.name in self._items and p.kind not in {p.VAR_POSITIONAL, p.VAR_KEYWORD}
        )
        self.names.update(self._inner.parameters)
        for layer in layers:
            self.names.update(layer.signature.parameters)
            constants = getattr(getattr(layer.function, "__code__", None), "co_consts", ())
            self.names.update(each for each in constants if type(each) is str)
            for key, text in layer.forwarding.annotations:
                codec = ValueCodec(
                    text, f"argument {key!r} of task {name!r}", layer.function.__globals__
                )
                self._items.setdefault(_OWN + key, codec)
        self._keeps_result = all(layer.forwarding.returns for layer in layers)
        # Without `functools.wraps`, the signature is the wrapper's own and has no annotations.
        self._is_bare = not hasattr(function, "__wrapped__")
        borrows = self._keeps_result or not inspect.isfunction(function)
        if self._is_bare and borrows and not self._result.is_annotated:
            self._result, self._keeps_result = return_codec(inner), False
        self._plan = functools.lru_cache(maxsize=64)(self._make_plan)

    def check_types(self, *, keeps_result: bool) -> None:
        """Check nothing, because a decorator may supply any argument, or convert the result."""

    def encode(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Encoded:
        """Validate a call, as far as the decorators' source allows, and return its payload."""
        plan = self._plan(len(args), tuple(kwargs))
        if plan.by_name:
            with contextlib.suppress(InvalidCall):
                return super().encode(args, kwargs)
        if plan.error is not None:
            raise InvalidCall(f"task {self._name!r}: {plan.error}")
        if CALL_KEY in kwargs:
            raise InvalidCall(f"task {self._name!r}: unexpected argument {CALL_KEY!r}")
        payload: dict[str, Any] = {}
        values: dict[str, Any] = {}
        encoders: dict[str, ValueCodec] = {}
        call: dict[str, Any] = {"args": []}
        given: list[tuple[int | str, Any]] = [*enumerate(args), *kwargs.items()]
        for place, value in given:
            key, codecs = plan.targets[place]
            if isinstance(place, str):
                key = place
            else:
                key = key or str(place)
                while key in payload or key in kwargs:
                    key = f"{key}.{place}"
                call["args"].append(key)
            used, payload[key] = self._encode_first(key, value, codecs)
            values[key], encoders[key] = value, self._codec(used)
            if used != (key if key in self._items else None):
                call.setdefault("as", {})[key] = used
        return {**payload, CALL_KEY: call}, self._describe(values, payload, encoders)

    def _type_of(self, key: str) -> Any:
        is_inner = key not in self._codecs and key in self._items
        return self._items[key].type if is_inner else super()._type_of(key)

    def _call(self, given: dict[str, Any], unset: Any, on_sets: OnSets | None) -> Arguments:
        if CALL_KEY not in given:
            if self._required <= given.keys() <= self._codecs.keys():
                return super()._call(given, unset, on_sets)
            # The payload does not match the signature: it was written by hand, or by a producer
            # whose version of the function has other parameters.
            if unknown := given.keys() - self.names:
                raise InvalidCall(f"task {self._name!r}: unexpected argument {min(unknown)!r}")
        positional, used = self._description(given)
        named = tuple(key for key in given if key not in positional)
        plan = self._plan(len(positional), named)
        if plan.error is not None:
            raise InvalidCall(f"task {self._name!r}: {plan.error}")
        for key, value in given.items():
            codec = used.get(key, key if key in self._items else None)
            if codec is not None and codec not in self._items:
                raise InvalidCall(f"task {self._name!r}: unexpected argument {codec!r}")
            given[key] = self._decode(self._codec(codec), key, value, unset)
        self._complete(given, unset, on_sets)
        return tuple(given[key] for key in positional), {key: given[key] for key in named}

    def expected(self, key: str, value: object) -> Any:
        """Convert one argument to JSON as `encode` would, choosing the codec by the name `key`."""
        codecs = (*(each for each in (_OWN + key, key) if each in self._items), None)
        return self._encode_first(key, value, codecs)[1]

    def encode_result(self, value: object) -> str:
        """Encode a return value. Fall back to plain JSON if a decorator returned another type."""
        try:
            return super().encode_result(value)
        except CodecError:
            with contextlib.suppress(CodecError):
                tree = _PLAIN.to_json(value)
                if not self._keeps_result and (self._is_bare or self.decode_result(tree) == value):
                    return _PLAIN.encode(value)
            raise

    def decode_result(self, stored: object, description: Any = None) -> Any:
        """Convert a stored result to the annotated return type.

        If that fails and a decorator may have replaced the result, return the stored JSON as it is.
        """
        try:
            return super().decode_result(stored, description)
        except CodecError:
            if self._keeps_result:
                raise
            return stored

    def _description(self, given: dict[str, Any]) -> tuple[list[str], dict[str, str | None]]:
        call = given.pop(CALL_KEY, {})
        with contextlib.suppress(AttributeError, TypeError):
            positional, used = call.get("args", []), call.get("as", {})
            codecs = {type(each) for each in used.values()}
            if given.keys() >= set(positional) and codecs <= {str, type(None)}:
                return positional, used
        raise InvalidCall(f"task {self._name!r}: invalid {CALL_KEY!r} in the payload: {call!r}")

    def _codec(self, name: str | None) -> ValueCodec:
        return _PLAIN if name is None else self._items[name]

    def _encode_first(
        self, key: str, value: object, codecs: tuple[str | None, ...]
    ) -> tuple[str | None, Any]:
        """Encode a value with the first codec that accepts it. Return `(codec name, JSON)`.

        If no codec accepts the value, raise the first codec's error.
        """
        for name in codecs:
            with contextlib.suppress(CodecError):
                return name, in_stable_form(self._codec(name).to_json, value, key)
        return codecs[0], in_stable_form(self._apply, self._codec(codecs[0]).to_json, key, value)

    def _make_plan(self, count: int, keywords: tuple[str, ...]) -> _Plan:
        args = tuple(map(_Argument, range(count)))
        kwargs = {key: _Argument(key) for key in keywords}
        targets, error, by_name = {}, None, False
        try:
            targets = self._follow(args, kwargs)
        except TypeError as caught:
            error = str(caught)
        with contextlib.suppress(TypeError):
            replayed = self._follow(*self._spread(self._bind(args, kwargs)))
            fragile = any(layer.forwarding.needs_positional for layer in self._layers)
            same = all(replayed.get(p, t).name == t.name for p, t in targets.items())
            by_name = same and not (fragile and count and self._by_keyword)
        if any(layer.forwarding.is_method for layer in self._layers):
            # An object may call its method only at times, or replace it, so accept any call.
            by_name = error is not None or (by_name and self._fits_unbound(args, kwargs))
            targets = {at: _Target(name, (*codecs, None)) for at, (name, codecs) in targets.items()}
        # A function without `functools.wraps` may not be a wrapper at all: the call that we found
        # in its source may never happen. So trust the function's own signature.
        by_name |= self._is_bare and inspect.isroutine(self._function)
        return _Plan(by_name, targets, error)

    def _fits_unbound(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> bool:
        """Return whether a call also fits without `self`. Such a call is stored by name."""
        try:
            self._follow(args, kwargs, binds_self=False)
        except TypeError:
            return False
        return True

    def _follow(
        self, args: tuple[Any, ...], kwargs: dict[str, Any], *, binds_self: bool = True
    ) -> dict[int | str, _Target]:
        """Trace each argument through the decorators to the parameter that receives it.

        Raise the `TypeError` that the real call would raise, if any.
        """
        given = [each for each in (*args, *kwargs.values()) if isinstance(each, _Argument)]
        found: dict[int | str, _Target] = {}
        taken: dict[int | str, str] = {}
        for layer in self._layers:
            bound = layer.signature.bind(*args, **kwargs)
            for name, value in bound.arguments.items():
                if isinstance(value, _Argument):
                    taken.setdefault(value.place, name)
                    if name in dict(layer.forwarding.annotations):
                        found.setdefault(value.place, _Target(name, (_OWN + name,)))
            if layer.forwarding.call is None:
                for place, guess in self._guesses(layer, bound):
                    found.setdefault(place, self._uncertain(guess))
                break
            args, kwargs = _forward(layer.forwarding.call, bound)
            if binds_self and layer.forwarding.is_method:
                args = (None, *args)
        else:
            for place, name in _receivers(self._inner.bind(*args, **kwargs)):
                found.setdefault(place, _Target(name, (name,)))
        for each in given:
            found.setdefault(each.place, self._uncertain(taken.get(each.place)))
        return found

    def _guesses(self, layer: Layer, bound: BoundArguments) -> Iterator[tuple[Any, str | None]]:
        parameters = self._inner.parameters.values()
        positional = [p for p in parameters if p.kind <= p.POSITIONAL_OR_KEYWORD]
        extra, keywords = _variadic(bound)
        names = [p.name for p in positional if p.name not in bound.arguments]
        if layer.forwarding.prepends:
            needed = sum(p.default is p.empty and p.name not in keywords for p in positional)
            names = names[max(1, needed - len(extra)) :]
        for name, value in (*zip(names, extra, strict=False), *keywords.items()):
            if isinstance(value, _Argument):
                yield value.place, name

    def _uncertain(self, name: str | None) -> _Target:
        likely = [name] if name in self._items else []
        return _Target(name, tuple(dict.fromkeys([*likely, None, *self._items])))


def _variadic(bound: BoundArguments) -> tuple[tuple[Any, ...], dict[str, Any]]:
    values = {bound.signature.parameters[name].kind: v for name, v in bound.arguments.items()}
    return values.get(Parameter.VAR_POSITIONAL, ()), values.get(Parameter.VAR_KEYWORD, {})


def _forward(call: Call, bound: BoundArguments) -> tuple[tuple[Any, ...], dict[str, Any]]:
    extra, keywords = _variadic(bound)
    args: list[Any] = []
    for source in call.args:
        args += extra if source == "*" else [bound.arguments.get(source or "")]
    kwargs = dict(keywords) if call.passes_kwargs else {}
    for name, source in call.keywords:
        if name in kwargs:
            raise TypeError(f"a decorator supplies the argument {name!r}")
        kwargs[name] = bound.arguments.get(source or "")
    return tuple(args), kwargs


def _receivers(bound: BoundArguments) -> Iterator[tuple[int | str, str]]:
    for name, value in bound.arguments.items():
        many = value.values() if type(value) is dict else value if type(value) is tuple else [value]
        yield from ((each.place, name) for each in many if isinstance(each, _Argument))
