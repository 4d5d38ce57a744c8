"""Call a handler for a job or event, with the arguments that its annotations select."""

from __future__ import annotations

import asyncio
import functools
import inspect
import types
import typing
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any, TypeAlias, TypeVar

from alkstore_core._codec.structuring import structure_value
from alkstore_core._codec.unset import restore_unset
from alkstore_core._store.jobs import JobHandle
from alkstore_core._store.store import Store
from alkstore_core._store.transactions import TxHandle
from alkstore_core.headers import unset_in
from alkstore_core.payload import check_decodable, decode_payload
from alkstore_core.support.job_calls import check_writes, drop_log_context, keep_log_context
from alkstore_core.support.sentry_scopes import adopt_scopes
from alkstore_core.values import Job, StreamEvent

if TYPE_CHECKING:
    from alkstore_core._attempts.handler_types import Handler, Middleware
    from alkstore_core._worker.threads import Threads

T = TypeVar("T")


Source: TypeAlias = Callable[[T], Any]
"""A function that extracts one argument from a job handle or an event."""

_INJECTABLE = (Job, JobHandle, StreamEvent, Store, TxHandle)
"""The classes that a handler can request by annotation. They are never decoded from a payload."""

_ASYNC_ONLY: frozenset[type] = frozenset({JobHandle, Store, TxHandle})
_ANYTHING = (inspect.Parameter.empty, Any, object)


class Callee:
    """A handler, with a function that supplies each of its arguments.

    `given` maps each injectable class, other than the store, to the function that extracts it from
    the job or event. A parameter is injected if it is annotated with such a class, or an `Optional`
    of it. The one remaining parameter without a default receives the payload. `carrier` returns the
    job or event that holds this payload. Other parameters keep their default or the value that
    `functools.partial` has bound.
    """

    def __init__(
        self,
        function: Handler,
        store: Store,
        given: Mapping[type, Source[Any]],
        carrier: Source[Any],
    ) -> None:
        if not callable(function):
            raise TypeError(f"a handler must be callable, not {type(function).__name__}")
        self.name: str = getattr(function, "__name__", type(function).__name__)
        if _is_generator(function):
            raise TypeError(
                f"handler {self.name} is a generator, so its body would never run; remove `yield`"
            )
        self.is_async: bool = _is_async(function)
        self.asked: dict[type, type] = {}
        self._function = function
        self._carrier = carrier
        self._positional: list[Source[Any]] = []
        self._named: dict[str, Source[Any]] = {}
        self._read({**given, Store: lambda _: store})
        self._check(store)

    def call(self, threads: Threads) -> Callable[[Any], Awaitable[object]]:
        """Return an async wrapper of the handler. A synchronous handler runs in `threads`."""
        function: Callable[..., Any] = self._function
        sources, named = tuple(self._positional), tuple(self._named.items())
        if self.is_async and len(sources) == 1 and not named:
            (only,) = sources
            return lambda item: _checked_await(function(only(item)))
        if self.is_async:
            return lambda item: _checked_await(
                function(
                    *(source(item) for source in sources),
                    **{key: source(item) for key, source in named},
                )
            )

        def call_in_thread(item: Any) -> Awaitable[object]:
            arguments = [source(item) for source in sources]
            keywords = {key: source(item) for key, source in named}
            return threads.run(_checked_call, function, arguments, keywords)

        return call_in_thread

    def _read(self, given: Mapping[type, Source[Any]]) -> None:
        parameters = [
            parameter
            for parameter in self._signature().parameters.values()
            if parameter.kind is not inspect.Parameter.VAR_KEYWORD
        ]
        bound = self._function.keywords if isinstance(self._function, functools.partial) else {}
        sources: dict[str, Source[Any]] = {}
        others: list[inspect.Parameter] = []
        for parameter in parameters:
            if parameter.name in bound:
                continue
            if (asked := self._among(given, parameter)) is None:
                others.append(parameter)
                continue
            kind, self.asked[kind] = asked
            sources[parameter.name] = given[kind]
        payload = self._payload_among(others, given)
        if payload is not None:
            sources[payload.name] = self._payload(payload.annotation)
        for parameter in parameters:
            name, source = parameter.name, sources.get(parameter.name)
            if parameter.kind is not inspect.Parameter.KEYWORD_ONLY:
                if source is not None:
                    self._positional.append(source)
                elif parameter.kind is not inspect.Parameter.VAR_POSITIONAL:
                    self._positional.append(_always(parameter.default))
            elif source is not None:
                self._named[name] = source

    def _payload_among(
        self, others: list[inspect.Parameter], given: Mapping[type, Source[Any]]
    ) -> inspect.Parameter | None:
        """Return the parameter that receives the payload, if there is one."""
        rest = [p for p in others if p.kind is inspect.Parameter.VAR_POSITIONAL]
        single = [p for p in others if p.kind is not inspect.Parameter.VAR_POSITIONAL]
        required = [p for p in single if p.default is inspect.Parameter.empty]
        if len(required) > 1:
            classes = ", ".join(kind.__name__ for kind in given)
            raise TypeError(
                f"handler {self.name} has a second payload parameter {required[1].name!r}; "
                "combine them, for example in a dataclass; other parameters must be "
                f"annotated as {classes}"
            )
        if required:
            return required[0]
        if rest and all(p.kind is inspect.Parameter.KEYWORD_ONLY for p in single):
            return rest[0]
        for parameter in single:
            # A handler with an injected parameter need not take a payload, as in `def f(job: Job,
            # n=n)`. But a default of `None` suggests that the parameter is meant for the payload.
            if not self.asked or parameter.default is None:
                raise TypeError(
                    f"handler {self.name}: cannot tell whether {parameter.name!r} is the "
                    "payload, because it has a default; remove the default, or bind it with "
                    f"functools.partial(..., {parameter.name}=...)"
                )
        return None

    def _among(
        self, given: Mapping[type, Source[Any]], parameter: inspect.Parameter
    ) -> tuple[type, type] | None:
        """Return the key of `given` that matches a parameter, and the annotated (sub)class.

        Return `None` if the parameter's annotation is not an injectable class.
        """
        classes = list(_classes(parameter.annotation))
        known = [
            kind for kind in classes if isinstance(kind, type) and issubclass(kind, _INJECTABLE)
        ]
        if not known:
            return None
        wanted = known[0]
        if any(other is not wanted and other is not types.NoneType for other in classes):
            raise TypeError(
                f"handler {self.name}: parameter {parameter.name!r} is a union of "
                f"{wanted.__name__} and another type; annotate one of them"
            )
        for kind in given:
            if issubclass(wanted, kind):
                return kind, wanted
        names = ", ".join(kind.__name__ for kind in given)
        raise TypeError(
            f"handler {self.name}: cannot inject {wanted.__name__} into parameter "
            f"{parameter.name!r}; supported types: {names}"
        )

    def _check(self, store: Store) -> None:
        if not isinstance(store, Store):
            raise TypeError(
                f"a worker needs an asynchronous store, not a {type(store).__name__}; with a "
                "SyncStore, call its run(app) or pass its `wrapped`"
            )
        wanted = self.asked.get(Store, Store)
        if not isinstance(store, wanted):
            raise TypeError(
                f"handler {self.name} asks for {wanted.__name__}, but its store is of class "
                f"{type(store).__name__}"
            )
        for kind in self.asked.keys() & _ASYNC_ONLY:
            if not self.is_async:
                instead = "use a SyncStore" if kind is Store else "remove the parameter"
                raise TypeError(
                    f"handler {self.name} runs in a thread, where a {kind.__name__} cannot be "
                    f"used: make it an `async def`, or {instead}"
                )

    def _signature(self) -> inspect.Signature:
        try:
            return inspect.signature(self._function, eval_str=True)
        except (NameError, SyntaxError, AttributeError) as error:
            raise TypeError(
                f"an annotation of handler {self.name} cannot be resolved ({error}); import "
                "it in the handler's module, outside `if TYPE_CHECKING`"
            ) from error
        except ValueError as error:
            raise TypeError(
                f"handler {self.name} has no signature that can be read; wrap it in a "
                "function with explicit parameters"
            ) from error

    def _payload(self, annotation: Any) -> Source[Any]:
        carrier = self._carrier
        if any(annotation is anything for anything in _ANYTHING):
            return lambda item: decode_payload(carrier(item).payload)
        try:
            check_decodable(annotation)
        except TypeError as error:
            raise TypeError(f"handler {self.name}: {error}") from error.__cause__
        unchanged = dict if annotation in (dict, dict[str, Any]) else None

        def payload(item: Any) -> Any:
            message = carrier(item)
            if type(value := decode_payload(message.payload)) is unchanged:
                return value
            return restore_unset(structure_value(value, annotation), unset_in(message.headers))

        return payload


def wrapped(
    call: Callable[[T], Awaitable[object]], middlewares: Iterable[Middleware[T]]
) -> Callable[[T], Awaitable[object]]:
    """Wrap a call in middlewares, the first one outermost."""
    for middleware in reversed(list(middlewares)):
        call = _around(middleware, call)
    return call


def _around(
    middleware: Middleware[T], inner: Callable[[T], Awaitable[object]]
) -> Callable[[T], Awaitable[object]]:
    async def call_inner(item: T) -> object:
        adopt_scopes()
        drop_log_context()
        # Calling `inner` decodes the handler's arguments. Delay that until the middleware awaits
        # this coroutine, so that the middleware can catch decoding errors.
        try:
            return await inner(item)
        except BaseException:
            keep_log_context()
            raise

    return lambda item: _checked_await(
        middleware(item, functools.partial(call_inner, item)), "middleware"
    )


async def _checked_await(call: Awaitable[object], who: str = "handler") -> object:
    """Await a call, validate its result, and raise any cancellation that is still pending."""
    try:
        answer = await call
    except BaseException:
        keep_log_context()
        raise
    if answer is not None:
        checked_result(answer, who)
    if who == "handler":  # A middleware also wraps tasks, which have their own check.
        check_writes()
    if is_cancelled():
        await asyncio.sleep(0)
    return answer


def is_cancelled() -> bool:
    """Return whether the current task has been asked to cancel.

    A handler that cancels its own task and returns has not received the `CancelledError` yet.
    `asyncio.sleep(0)` then raises it, and does nothing if the handler has already caught it.
    """
    task = asyncio.current_task()
    return task is not None and task.cancelling() > 0


def _checked_call(function: Handler, arguments: list[Any], keywords: dict[str, Any]) -> object:
    try:
        result = checked_result(function(*arguments, **keywords))
    except BaseException:
        keep_log_context()
        raise
    check_writes()
    return result


def checked_result(result: object, who: str = "handler") -> object:
    """Return a handler's result, or raise `TypeError` for a generator, awaitable or future.

    Such a result means that the handler returned before its work was done.
    """
    if result is None:
        return None
    advice = None
    if inspect.isgenerator(result) or inspect.isasyncgen(result):
        advice = f"whose body would never run: do the work in the {who}, without `yield`"
    elif inspect.isawaitable(result):
        advice = (
            f"which would never be awaited: await it in the {who}, and declare that function "
            "and its wrappers with `async def`"
        )
    elif isinstance(result, Future):
        advice = f"whose outcome would be lost: wait for its `result()` in the {who}"
    if advice is None:
        return result
    if inspect.isgenerator(result) or inspect.iscoroutine(result):
        result.close()
    raise TypeError(f"the {who} returned a {type(result).__name__}, {advice}")


def _called(function: Any) -> tuple[Any, Any]:
    """Unwrap `functools.partial`, and return the callable and its `__call__` method."""
    while isinstance(function, functools.partial):
        function = function.func
    return function, getattr(function, "__call__", None)  # noqa: B004 - not a test for being callable.


def _is_async(function: Any) -> bool:
    return any(map(inspect.iscoroutinefunction, _called(function)))


def _is_generator(function: Any) -> bool:
    return any(
        inspect.isgeneratorfunction(called) or inspect.isasyncgenfunction(called)
        for called in _called(function)
    )


def _always(value: Any) -> Source[Any]:
    return lambda _: value


def _classes(annotation: Any) -> Iterator[Any]:
    """Yield the members of a union, or else the annotation itself."""
    origin = typing.get_origin(annotation)
    if origin is typing.Annotated:
        yield from _classes(typing.get_args(annotation)[0])
    elif origin is typing.Union or origin is types.UnionType:
        for argument in typing.get_args(annotation):
            yield from _classes(argument)
    else:
        yield annotation
