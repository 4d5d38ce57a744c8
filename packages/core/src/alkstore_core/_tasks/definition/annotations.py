"""Convert values to and from JSON according to a type annotation, resolved on first use."""

from __future__ import annotations

import contextlib
import functools
import inspect
import logging
import operator
import sys
import typing
import weakref
from types import FunctionType, SimpleNamespace
from typing import TYPE_CHECKING, Any, Final, ParamSpecArgs, ParamSpecKwargs, TypeVar

from alkstore_core._codec.fields import SCALARS, has_fields
from alkstore_core._codec.ignored import Ignored, find_ignored, may_ignore, warn_of
from alkstore_core._codec.jsontree import encoder_for
from alkstore_core._codec.mismatch import explain
from alkstore_core._codec.quoted_classes import has_quoted_class, ignores_quoted
from alkstore_core._codec.structuring import structure_value
from alkstore_core._codec.unset import PLAIN_JSON, unset_fields
from alkstore_core._codec.zones import has_times
from alkstore_core._tasks.definition.stable_sets import has_sets, with_stable_sets
from alkstore_core._tasks.definition.unsupported import unsupported_class
from alkstore_core.errors import CodecError
from alkstore_core.payload import check_decodable, encode_stored, to_json
from alkstore_core.support.logs import event

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

if sys.version_info >= (3, 14):
    from annotationlib import Format, get_annotations

    _annotations_of = functools.partial(get_annotations, format=Format.FORWARDREF)
    signature_of = functools.partial(inspect.signature, annotation_format=Format.FORWARDREF)
else:
    _annotations_of: Callable[[Any], Mapping[str, Any]] = operator.attrgetter("__annotations__")
    signature_of = inspect.signature

_UNRESOLVED: Final = object()
_SCALAR_ANNOTATIONS: Final = (*SCALARS, "str", "int", "float", "bool", "None")
_LOOSE_DICT: Final = dict, dict[str, Any]

_log = logging.getLogger("alkstore_core.worker.tasks")
_returns: weakref.WeakKeyDictionary[Any, ValueCodec] = weakref.WeakKeyDictionary()


class ValueCodec:
    """Converts values of one annotated type to and from JSON.

    Args:
        annotation: A type, or text to evaluate. If it is unusable, values are plain JSON.
        owner: Names the annotated argument or result in errors and warnings.
        namespace: The global names with which to evaluate an annotation given as text.
        type_params: The type parameters of a generic function.

    """

    def __init__(
        self,
        annotation: Any = Any,
        owner: str = "a value",
        namespace: dict[str, Any] | None = None,
        type_params: tuple[Any, ...] = (),
    ) -> None:
        self._annotation = annotation
        self.is_annotated: bool = annotation is not Any and not isinstance(annotation, TypeVar)
        self._owner = owner
        self._namespace = {} if namespace is None else namespace
        self._locals = {each.__name__: each for each in type_params}
        self._type: Any = _UNRESOLVED
        self._undefined: str | None = None
        self._problem: str | None = None
        self._sets: tuple[Any, bool] = Any, False
        self._times: tuple[Any, bool] = Any, False
        self._quoted: tuple[Any, bool] = Any, False
        self._ignores: tuple[Any, bool] = Any, False
        self._has_taken_json = False

    @property
    def type(self) -> Any:
        """The resolved annotation, or `Any`."""
        # Resolve again once a missing name appears: a module may use a task before it has defined
        # the class that an annotation names.
        if self._type is _UNRESOLVED or self._undefined in self._namespace:
            self._type = self._resolve()
        return self._type

    @property
    def text(self) -> str:
        """The annotation as it is written. Unlike `type`, this evaluates nothing."""
        written = self._annotation if self.is_annotated else Any
        if isinstance(written, str):
            return written
        return "None" if written is type(None) else inspect.formatannotation(written)

    @property
    def has_sets(self) -> bool:
        """Whether a value may contain a set, whose order in JSON is then arbitrary."""
        if self._sets[0] is not (kind := self.type):
            self._sets = kind, has_sets(kind)
        return self._sets[1] and not (ignores_quoted.get() and self.takes_json)

    @property
    def has_times(self) -> bool:
        """Whether a value may contain a time, whose zone JSON would lose."""
        if self._times[0] is not (kind := self.type):
            self._times = kind, has_times(kind)
        return self._times[1]

    @property
    def takes_json(self) -> bool:
        """Whether any JSON can stand in place of the annotated type; see `quoted_classes.py`."""
        if self._quoted[0] is not (kind := self.type):
            self._quoted = kind, has_quoted_class(kind)
        return self._quoted[1]

    def is_json_instead(self, value: object) -> bool:
        """Return whether a value that has been encoded was JSON in place of the annotated type."""
        if self._has_taken_json and not has_fields(type(value)):
            try:
                to_json(value, self.type)
            except CodecError:
                return True
        return False

    def describe(self, value: object) -> Any:
        """Return what to store beside a value that has been encoded; see `unset.py`."""
        return PLAIN_JSON if self.is_json_instead(value) else unset_fields(value)

    def encode(self, value: object) -> str:
        """Return a value as JSON text.

        Raises:
            CodecError: The value does not match the annotation.
            InvalidArgument: The text is too long to store.

        """
        kind, declared = type(value), self.type
        if kind is declared and kind in SCALARS:
            return encode_stored(value).decode()
        is_untyped = declared is Any or kind is declared or (kind, declared) == _LOOSE_DICT
        if is_untyped and encoder_for(value):  # Plain JSON needs no conversion and no check.
            with contextlib.suppress(CodecError):  # `to_json` explains it better.
                return encode_stored(value).decode()
        return encode_stored(self.to_json(value)).decode()

    def to_json(self, value: object, name: str = "value") -> Any:
        """Convert a value to JSON types. Error messages refer to the value as `name`."""
        kind = self.type
        try:
            return to_json(value, kind)
        except CodecError as error:
            problem = explain(value, kind, name, error, stored=False)
        if self.takes_json:
            with contextlib.suppress(CodecError):
                return self._json_instead(value)
        if self._problem is not None:
            problem += f" (its annotation is ignored: {self._problem})"
        elif not self.is_annotated and name != "value":
            problem += f" (annotate {name!r} to pass types such as Decimal, UUID or datetime)"
        raise CodecError(problem)

    def _json_instead(self, value: object) -> Any:
        tree = to_json(value, Any)
        if not self._has_taken_json:
            self._has_taken_json = True
            text = "%s does not match its annotation %r, and stays plain JSON; annotate it as such"
            extra = event("task.annotation_ignored")
            _log.warning(text, self._owner, self._annotation, extra=extra)
        return tree

    def decode(self, data: Any, name: str = "value", description: Any = None) -> Any:
        """Build a value from parsed JSON, given what `describe` has returned for it.

        Raises:
            CodecError: The data does not match the annotation.

        """
        kind = Any if description == PLAIN_JSON and self.takes_json else self.type
        try:
            return data if kind is Any else structure_value(data, kind)
        except CodecError as error:
            raise CodecError(explain(data, kind, name, error, stored=True)) from None

    def read(
        self,
        data: Any,
        name: str = "value",
        description: Any = None,
        place: str = "",
        *,
        is_foreign: bool = False,
    ) -> Any:
        """Like `decode`, but also raise if a field seems to have been renamed.

        Warn of other ignored fields, once for `place` or else for the owner. Only warn if the data
        `is_foreign`, such as a webhook's body, of which a class may describe just a part.
        """
        value = self.decode(data, name, description)
        if ignored := self._ignored(data, value):
            for each in () if is_foreign else ignored:
                each.check_not_renamed()
            warn_of(ignored, place or self._owner)
        return value

    def _ignored(self, data: Any, value: Any) -> list[Ignored] | None:
        if value is data or type(data) in SCALARS:
            return None
        try:
            if self._ignores[0] is not self._type:
                self._ignores = self._type, may_ignore(self._type)
            return find_ignored(data, value) if self._ignores[1] else None
        except Exception:  # noqa: BLE001 - a class that cannot be inspected must not fail a job.
            return None

    def decode_checkpoint(
        self, data: Any, description: Any = None, place: str = "", *, is_foreign: bool = False
    ) -> Any:
        """Like `read`, but give sets the same order in every run of a workflow."""
        value = self.read(data, "value", description, place, is_foreign=is_foreign)
        return with_stable_sets(value) if self.has_sets else value

    def inside(self, container: Callable[[Any], Any]) -> ValueCodec:
        """Return the codec for a container of these values, such as the tuple of `*args`."""
        return _Container(self, container)

    def check_supported(self) -> None:
        """Raise `TypeError` if no value of the annotated type can be stored, even as plain JSON.

        An annotation that cannot be evaluated yet passes.
        """
        if not self.is_annotated or self._annotation in _SCALAR_ANNOTATIONS:
            return
        try:
            kind = unsupported_class(self._evaluate())
        except Exception:  # noqa: BLE001 - an annotation can be any expression.
            return
        if kind is not None:
            raise TypeError(
                f"{self._owner} cannot be stored, because {kind.__name__} is not a supported type; "
                f"call register_type({kind.__name__}, ...) before you define the task, or annotate "
                "and pass something else, such as an id; if the value is plain JSON already, "
                "annotate it as such, for example as dict or str"
            )

    def _evaluate(self) -> Any:
        holder = SimpleNamespace(__annotations__={"value": self._annotation})
        hints = typing.get_type_hints(holder, self._namespace, self._locals, include_extras=True)
        return hints["value"]

    def _resolve(self) -> Any:
        self._undefined = self._problem = None
        try:
            kind = self._evaluate()
            if isinstance(kind, TypeVar | ParamSpecArgs | ParamSpecKwargs):
                kind = Any
            check_decodable(kind)
        except Exception as error:  # noqa: BLE001 - an annotation can be any expression.
            if isinstance(error, NameError) and error.name not in self._namespace:
                self._undefined = error.name
            self._problem = f"{type(error).__name__}: {error}"
            return Any
        return kind


class _Container(ValueCodec):
    def __init__(self, item: ValueCodec, container: Callable[[Any], Any]) -> None:
        super().__init__(item._annotation, item._owner)  # noqa: SLF001
        self._item = item
        self._container = container
        self._built_for: Any = _UNRESOLVED

    @property
    def type(self) -> Any:
        if (item := self._item.type) is not self._built_for:
            self._type = self._container(item)
            self._built_for = item
        return self._type

    def _json_instead(self, value: object) -> Any:
        return super()._json_instead(list(value) if type(value) is tuple else value)


def codec_of(annotation: Any) -> ValueCodec:
    """Return the codec of an annotation."""
    try:
        return _cached_codec(annotation)
    except TypeError:  # `Annotated` may hold something unhashable.
        return ValueCodec(annotation)


def return_codec(function: Callable[..., Any]) -> ValueCodec:
    """Return the codec of any callable's return annotation."""
    key: Any
    source = inner = function.func if type(function) is functools.partial else function
    # Every replay calls this for each step, and most steps are functions without a decorator.
    if type(source) is FunctionType and not source.__dict__:
        key, found, namespace = source.__code__, _annotations_of(source), source.__globals__
    else:
        inner = _innermost(source := _annotated(function))
        key = getattr(inner, "__code__", source)
        found, namespace = _annotations(source), _namespace(inner)
    annotation = found.get("return", Any)
    # Cache by code object, so that all closures of one definition share a codec.
    try:
        known = _returns[key]
        if known._annotation == annotation and known._namespace is namespace:  # noqa: SLF001
            return known
    except (TypeError, KeyError):  # Not every callable can be a weak key.
        pass
    owner = f"the result of {getattr(source, '__qualname__', type(source).__name__)}"
    codec = ValueCodec(annotation, owner, namespace, getattr(inner, "__type_params__", ()))
    with contextlib.suppress(TypeError):
        _returns[key] = codec
    return codec


def parameter_codecs(
    function: Callable[..., Any], parameters: Mapping[str, inspect.Parameter], owner: str
) -> dict[str, ValueCodec]:
    """Return a codec for each parameter. For `*args` and `**kwargs`, it handles one item."""
    source = _annotated(function)
    inner, found = _innermost(source), _annotations(source)
    scope = _namespace(inner), getattr(inner, "__type_params__", ())
    return {
        name: ValueCodec(found.get(name, Any), f"argument {name!r} of {owner}", *scope)
        for name in parameters
    }


_cached_codec = functools.lru_cache(maxsize=1024)(ValueCodec)


def _annotated(function: Any) -> Any:
    """Find the object that carries a callable's annotations."""
    if isinstance(function, functools.partial):
        return _annotated(function.func)
    if inspect.ismethod(function):
        return _annotated(function.__func__)
    if inspect.isclass(function):
        return SimpleNamespace(__annotations__={"return": function})
    if _annotations(function):
        return function
    if hasattr(function, "__wrapped__"):
        return _annotated(function.__wrapped__)
    call = inspect.getattr_static(type(function), "__call__", None)
    return call if inspect.isfunction(call) else function


def _annotations(source: Any) -> Mapping[str, Any]:
    if inspect.isfunction(source):
        return _annotations_of(source)
    # Read only the object's own annotations, not its class's. The annotations of a callable
    # object's class describe the object's fields, not the parameters of a call.
    own: Mapping[str, Any] = getattr(source, "__dict__", {}).get("__annotations__", {})
    return own


def _innermost(source: Any) -> Any:
    inner = inspect.unwrap(source)
    return source if inner is source else _innermost(_annotated(inner))


def _namespace(function: Any) -> dict[str, Any]:
    return getattr(function, "__globals__", _NO_NAMES)


_NO_NAMES: Final[dict[str, Any]] = {}
