"""Validate the arguments of workers and consumers when they are created."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar

from alkstore_core._store.outboxes import Outbox
from alkstore_core._store.queues import JobSource
from alkstore_core._store.streams import StreamHandle
from alkstore_core.errors import InvalidName, ReservedName
from alkstore_core.integers import I64_MAX
from alkstore_core.support.durations import (
    duration_problem,
    to_seconds,
    whole_seconds,
)
from alkstore_core.support.names import check_named_queue
from alkstore_core.support.quoting import quoted

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._store.store import Store

T = TypeVar("T")


class _Rule(NamedTuple):
    kinds: type | tuple[type, ...]
    kind: str
    fits: Callable[[Any], bool]
    rule: str
    optional: bool = False
    convert: Callable[[Any], Any] | None = None


_RULES: Final = {
    "concurrency": _Rule(int, "an int", lambda n: n >= 1, "at least 1"),
    "timeout": _Rule(
        (int, float),
        "a number of seconds or None",
        lambda s: s > 0,
        "above 0 seconds",
        optional=True,
        convert=to_seconds,
    ),
    "grace": _Rule(
        (int, float),
        "a number of seconds",
        lambda s: s >= 0,
        "at least 0 seconds",
        convert=to_seconds,
    ),
    "max_attempts": _Rule(int, "an int or None", lambda n: n >= 1, "at least 1", optional=True),
    # A lease is renewed every third of its length, and that interval must be at least a second.
    "lease": _Rule(int, "an int", lambda s: s >= 3, "at least 3 seconds", convert=whole_seconds),  # noqa: PLR2004
    "on_poison": _Rule(str, "'stop' or 'skip'", {"stop", "skip"}.__contains__, "'stop' or 'skip'"),
}


def check_options(**options: object) -> None:
    """Check the type and range of each option.

    Raises:
        TypeError: An option has the wrong type, such as a bool for a number.
        ValueError: An option is out of range or NaN.

    """
    for name, given in options.items():
        rule = _RULES[name]
        value = given if rule.convert is None else rule.convert(given)
        if value is None and rule.optional:
            continue
        if isinstance(value, bool) or not isinstance(value, rule.kinds):
            problem = duration_problem(value) if rule.convert else ""
            raise TypeError(f"{name} must be {rule.kind}, not {quoted(value)}{problem}")
        if isinstance(value, int) and value > I64_MAX:
            raise ValueError(f"{name} must be at most 2**63-1, not {value:#x}")
        if not rule.fits(value):
            raise ValueError(f"{name} must be {rule.rule}, not {value!r}")


def check_flag(name: str, value: object) -> bool:
    """Return a bool, or raise `TypeError`: a string such as `"false"` would count as true."""
    if not isinstance(value, bool):
        raise TypeError(f"{name} must be True or False, not {quoted(value)}")
    return value


def checked_middlewares(middlewares: Iterable[T]) -> tuple[T, ...]:
    """Return the middlewares as a tuple.

    Raises:
        TypeError: The argument is not a collection of functions, for example a bare function.

    """
    if isinstance(middlewares, Iterable):
        found = tuple(middlewares)
        if all(map(callable, found)):
            return found
    raise TypeError(f"middlewares must be functions in a list or tuple, not {middlewares!r}")


def checked_queues(queues: Mapping[str, int | None] | Iterable[str]) -> dict[str, int | None]:
    """Validate the `queues` argument of an App, and return each queue's concurrency limit.

    Raises:
        TypeError: `queues` is neither a mapping nor a list, or a limit is not an integer.
        ValueError: A name is invalid, or a limit is below 1.

    """
    if isinstance(queues, (str, bytes)) or not isinstance(queues, Iterable):
        raise TypeError(f"queues must be a dict of names and limits, or a list, not {queues!r}")
    limits: dict[str, int | None] = {}
    for name in queues:
        limit = queues[name] if isinstance(queues, Mapping) else None
        try:
            limits[check_named_queue(name)] = limit
            if limit is not None:
                check_options(concurrency=limit)
        except (InvalidName, ReservedName) as error:
            raise ValueError(str(error)) from None
        except (TypeError, ValueError) as error:
            raise type(error)(f"queue {name!r}: {error}") from None
    return limits


def check_stream(store: Store, stream: object) -> None:
    """Check that `stream` is a name, or a stream of this store."""
    if not isinstance(stream, (str, StreamHandle)):
        raise TypeError(f"stream must be a stream or its name, not {stream!r}")
    _check_store(store, stream, "stream")


def check_queue(store: Store, queue: object) -> None:
    """Check that `queue` is a name, or a queue of this store."""
    if isinstance(queue, Outbox):
        raise TypeError(f"{queue.name!r} is an outbox; use an OutboxWorker")
    if not isinstance(queue, (str, JobSource)):
        raise TypeError(f"queue must be a queue or its name, not {queue!r}")
    _check_store(store, queue, "queue")


def check_outbox(store: Store, outbox: object) -> None:
    """Check that `outbox` is a name, or an outbox of this store."""
    if not isinstance(outbox, (str, Outbox)):
        raise TypeError(
            f"outbox must be an outbox or its name, not {outbox!r}; for a queue, use a Worker"
        )
    _check_store(store, outbox, "outbox")


def _check_store(store: Store, source: str | JobSource | Outbox | StreamHandle, kind: str) -> None:
    # A worker would otherwise mix the jobs of one store with the clock and records of another.
    if not isinstance(source, str) and source._runtime is not store._runtime:  # noqa: SLF001 - internal to core.
        raise ValueError(
            f"{kind} {source.name!r} belongs to another store; pass its name, or the store "
            "that it came from"
        )
