"""Assert which jobs and events a store holds."""

from __future__ import annotations

import math
import reprlib
from functools import partial
from typing import TYPE_CHECKING, Any, Final, TypeVar, final, overload

from alkstore_core import Job, JobState, Store, StreamEvent, SystemClock, decode_payload
from alkstore_core.sql import JoinedSyncTx, JoinedTx
from alkstore_core.support.durations import optional_seconds, round_up
from alkstore_core.support.names import is_queue_of, split_task_queue, task_queue
from alkstore_core.support.stored_names import HEADER_PREFIX, TIMES_HEADER
from alkstore_core.support.times import checked_time, unix_time
from alkstore_core.sync import SyncStore
from alkstore_core.testing_support import (
    call,
    call_sync,
    loop_is_running,
    ref_of,
    with_unset,
)
from alkstore_core.worker import Task
from alkstore_mem.testing._matching import ANYTHING, Anything, alike, pattern
from alkstore_mem.testing._subjects import DjangoTask, TaskCalls, is_task, source_of, store_of
from alkstore_mem.testing._validation import check_number

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Sequence
    from datetime import datetime, timedelta

    from alkstore_core import JobSource

T = TypeVar("T")

PAGE: Final = 1000
SHOWN: Final = 20
"""The most jobs or events listed in a failure message."""


@final
class _Unknown:
    """Stands for an option that a retry has overwritten, and so cannot be checked."""

    def __repr__(self) -> str:
        return "unknown since it was tried"


UNKNOWN: Final = _Unknown()


@overload
def assert_enqueued(
    store: Store | JoinedTx,
    queue: str | Task[..., Any, Any] | None = None,
    payload: Any = ANYTHING,
    *,
    outbox: str | None = None,
    count: int | None = None,
    priority: int = ANYTHING,
    delay: float | timedelta = ANYTHING,
    run_at: float | datetime | str = ANYTHING,
    max_attempts: int = ANYTHING,
    expires: float | timedelta | None = ANYTHING,
    headers: dict[str, str] | None = ANYTHING,
) -> Coroutine[Any, Any, list[Job]]: ...
@overload
def assert_enqueued(
    store: SyncStore[Any] | JoinedSyncTx,
    queue: str | Task[..., Any, Any] | None = None,
    payload: Any = ANYTHING,
    *,
    outbox: str | None = None,
    count: int | None = None,
    priority: int = ANYTHING,
    delay: float | timedelta = ANYTHING,
    run_at: float | datetime | str = ANYTHING,
    max_attempts: int = ANYTHING,
    expires: float | timedelta | None = ANYTHING,
    headers: dict[str, str] | None = ANYTHING,
) -> list[Job]: ...
@overload
def assert_enqueued(
    task: Task[..., Any, Any] | DjangoTask,
    arguments: dict[str, Any] = ANYTHING,
    /,
    *,
    count: int | None = None,
    priority: int = ANYTHING,
    delay: float | timedelta = ANYTHING,
    run_at: float | datetime | str = ANYTHING,
    max_attempts: int = ANYTHING,
    expires: float | timedelta | None = ANYTHING,
    headers: dict[str, str] | None = ANYTHING,
) -> Any: ...
def assert_enqueued(
    store: Any,
    queue: Any = None,
    payload: Any = ANYTHING,
    *,
    outbox: str | None = None,
    count: int | None = None,
    **opts: Any,
) -> Coroutine[Any, Any, list[Job]] | list[Job]:
    """Assert that a matching job is pending or running, and return the matches in order.

    `assert_enqueued(task, {"parameter": value})` reads the App's current store. Await it in async
    code; elsewhere it blocks. With a store as the first argument, it blocks if the store does.

    Args:
        store: A task, a store, or `store.join(connection)` to look inside its transaction.
        queue: After a store: a task or the name of a queue.
        payload: The payload, or a task's arguments by name. It is compared as JSON, so `True`,
            `1` and `1.0` differ.
        outbox: The name of an outbox, instead of `queue`.
        count: The exact number of matches. Default: at least one.
        **opts: `priority`, `delay`, `run_at`, `max_attempts`, `expires` or `headers`. A retry
            overwrites `delay` and `run_at`, so they cannot be checked after the first attempt.

    Raises:
        AssertionError: The jobs do not match. The message lists them.
        CodecError: An expected value cannot be stored.
        TypeError: The arguments fit none of the forms, or an option or parameter is unknown.
        ValueError: `count` is negative.

    """
    __tracebackhide__ = True
    if is_task(store):
        store, queue, payload = TaskCalls(store).carrier, store, payload if queue is None else queue
    calls = TaskCalls(queue) if is_task(queue) else None
    if calls is not None:
        queue = task_queue(calls.carrier.name, calls.carrier._options.get("queue"))  # noqa: SLF001
        payload = payload if payload is ANYTHING else calls.expected(payload)
    unknown = opts.keys() - _OPTIONS.keys()
    if unknown or (queue is None) == (outbox is None):
        raise TypeError(
            "assert_enqueued takes the name of a queue or outbox=..., and the options "
            + ", ".join(_OPTIONS)
        )

    if count is not None:
        check_number("count", count)
    expires, real_time = optional_seconds(opts.get("expires")), False
    for name in opts.keys() & {"delay", "expires"}:
        opts[name] = round_up(opts[name])
    if "run_at" in opts:
        moment: Any = checked_time("run_at", opts["run_at"])
        opts["run_at"] = round_up(unix_time("run_at", moment, round_up=True))
    wanted = _given({"payload": payload, **opts})
    where = f"queue {queue!r}" if queue is not None else f"outbox {outbox!r}"
    where = f"task {calls.name!r}" if calls else where
    hints: list[str] = []

    async def fetch(inner: Store) -> tuple[list[Job], list[str]]:
        nonlocal real_time
        clock = inner._runtime.engine.clock  # noqa: SLF001
        real_time = clock is None or isinstance(clock, SystemClock)
        if queue is not None:
            names = await inner.queues()
            others = [f"queue {name!r}" for name in names]
            # A task's calls to a named queue are stored in a queue called `task@queue`. Search
            # those too, because `queue` may be either part of such a name.
            pairs = [name for name in names if name != queue and queue in split_task_queue(name)]
            pairs = [name for name in pairs if not calls or is_queue_of(queue, name)]
            pairs += calls.aliases(queue) if calls else ()
            jobs = [job for name in pairs for job in await _jobs(inner.queue(name)) if ref_of(job)]
            jobs = sorted([*await _jobs(inner.queue(queue)), *jobs], key=lambda job: job.id)
            hints.extend(() if calls else _namesake("outbox", queue, await inner.outboxes()))
        else:
            others = [f"outbox {name!r}" for name in await inner.outboxes()]
            jobs = await _jobs(inner.outbox(str(outbox)).backing)
            hints.extend(_namesake("queue", outbox, await inner.queues()))
        return [job for job in jobs if not calls or calls.owns(decode_payload(job.payload))], others

    def read(job: Job) -> dict[str, Any]:
        values = _job(calls, job) | (_before_rounding(job, expires) if real_time else {})
        times = (job.headers or {}).get(TIMES_HEADER, ",").split(",")
        given = zip(("delay", "expires"), times, strict=True)
        return values | {k: int(text) for k, text in given if text and values[k] is not UNKNOWN}

    check = partial(_check_matches, "job", where, wanted, read, count, hints=hints)
    return _read_and_check(store, fetch, check)


def _namesake(kind: str, name: str | None, names: list[str]) -> list[str]:
    """Return a hint if the test may have mistaken an outbox for a queue, or the reverse."""
    hint = f"{kind} {name!r} has jobs; to look there, pass {kind}={name!r}"
    return [hint] if name in names else []


def _before_rounding(job: Job, expires: object) -> dict[str, Any]:
    """Return the `delay` and `expires` that a task's job was probably enqueued with.

    On a real clock, enqueuing a task rounds both times, so the stored values differ from those that
    the test expects. `expires` is the test's expected value. It is included in the result only if
    rounding it could have produced the job's stored expiry.
    """
    asked: dict[str, Any] = {}
    if not ref_of(job):
        return asked
    if (delay := _delay(job)) is not UNKNOWN and delay > 0:
        asked["delay"] = delay - 1
    if isinstance(expires, int | float) and job.expires_at is not None:
        earliest = job.created_at + math.floor(expires)
        if earliest <= job.expires_at <= max(earliest, job.run_at + 1, job.created_at + 2):
            asked["expires"] = math.ceil(expires)
    return asked


@overload
def assert_published(
    store: Store | JoinedTx,
    stream: str,
    payload: Any = ANYTHING,
    *,
    key: str | None = ANYTHING,
    headers: dict[str, str] | None = ANYTHING,
    count: int | None = None,
) -> Coroutine[Any, Any, list[StreamEvent]]: ...
@overload
def assert_published(
    store: SyncStore[Any] | JoinedSyncTx,
    stream: str,
    payload: Any = ANYTHING,
    *,
    key: str | None = ANYTHING,
    headers: dict[str, str] | None = ANYTHING,
    count: int | None = None,
) -> list[StreamEvent]: ...
def assert_published(
    store: Store | SyncStore[Any] | JoinedTx | JoinedSyncTx,
    stream: str,
    payload: Any = ANYTHING,
    *,
    key: str | None = ANYTHING,
    headers: dict[str, str] | None = ANYTHING,
    count: int | None = None,
) -> Coroutine[Any, Any, list[StreamEvent]] | list[StreamEvent]:
    """Assert that a stream has a matching event, and return the matches in order.

    `store`, `payload`, `count` and the errors are those of `assert_enqueued`.
    """
    __tracebackhide__ = True
    if count is not None:
        check_number("count", count)

    wanted = _given({"payload": payload, "key": key, "headers": headers})

    async def fetch(inner: Store) -> tuple[list[StreamEvent], list[str]]:
        others = [f"stream {name!r}" for name in await inner.streams()]
        return await _events(inner, stream), others

    where = f"stream {stream!r}"
    return _read_and_check(
        store, fetch, partial(_check_matches, "event", where, wanted, _event, count)
    )


def _read_and_check(
    store: Store | SyncStore[Any] | JoinedTx | JoinedSyncTx | Task[..., Any, Any],
    fetch: Callable[[Store], Coroutine[Any, Any, tuple[list[T], list[str]]]],
    check: Callable[[list[T], list[str]], list[T]],
) -> Coroutine[Any, Any, list[T]] | list[T]:
    """Run `fetch` on the store's event loop, then `check` in the caller.

    A failed assertion's traceback then points at the test.
    """
    __tracebackhide__ = True
    if isinstance(store, SyncStore):
        return check(*store.call(fetch, store.wrapped))
    source = source_of(store) if isinstance(store, Task) else None
    if isinstance(store, JoinedSyncTx) or (source and not loop_is_running()):
        inner = source.open_sync() if source else store_of(store)
        return check(*call_sync(inner, lambda records: fetch(records.store)))
    given: Any = None if source else store_of(store)

    async def checked() -> list[T]:
        __tracebackhide__ = True
        if source is None:
            return check(*await fetch(given))
        return check(*await call(await source.open(), lambda records: fetch(records.store)))

    return checked()


async def _jobs(source: JobSource) -> list[Job]:
    found: list[Job] = []
    while page := await source.jobs(None, PAGE, found[-1].id if found else 0):
        found += page
    return found


async def _events(store: Store, stream: str) -> list[StreamEvent]:
    found: list[StreamEvent] = []
    handle = store.stream(stream)
    while page := await handle.read_since(found[-1].offset if found else 0, PAGE):
        found += page
    return found


def _given(wanted: dict[str, Any]) -> dict[str, Any]:
    """Convert the expected values to their stored JSON form, omitting those that are `ANYTHING`."""
    return {
        name: pattern(value) for name, value in wanted.items() if not isinstance(value, Anything)
    }


def _run_at(job: Job) -> Any:
    """Return the job's original `run_at`, or `UNKNOWN` if a retry may have overwritten it."""
    first = job.attempts == 1 and job.state is JobState.PROCESSING
    return job.run_at if first or job.attempts == 0 else UNKNOWN


def _delay(job: Job) -> Any:
    run_at = _run_at(job)
    return UNKNOWN if run_at is UNKNOWN else run_at - job.created_at


_OPTIONS: Final[dict[str, Callable[[Job], Any]]] = {
    "priority": lambda job: job.priority,
    "delay": _delay,
    "run_at": _run_at,
    "max_attempts": lambda job: job.max_attempts,
    "expires": lambda job: None if job.expires_at is None else job.expires_at - job.created_at,
    "headers": lambda job: with_unset(job.headers, None),
}


def _job(calls: TaskCalls | None, job: Job) -> dict[str, Any]:
    values = {"payload": decode_payload(job.payload)}
    values |= {name: read(job) for name, read in _OPTIONS.items()}
    if calls is not None:
        own = {k: v for k, v in (job.headers or {}).items() if not k.startswith(HEADER_PREFIX)}
        values |= {"payload": calls.arguments(values["payload"]), "headers": own or None}
    return values


def _event(event: StreamEvent) -> dict[str, Any]:
    return {
        "payload": decode_payload(event.payload),
        "key": event.key,
        "headers": with_unset(event.headers, None),
    }


def _check_matches(
    what: str,
    where: str,
    wanted: dict[str, Any],
    read: Callable[[T], dict[str, Any]],
    count: int | None,
    there: list[T],
    others: list[str],
    *,
    hints: Sequence[str] = (),
) -> list[T]:
    __tracebackhide__ = True
    shown = [read(item) for item in there]
    found: list[T] = []
    doubtful = 0
    for item, values in zip(there, shown, strict=True):
        known = {name: value for name, value in wanted.items() if values[name] is not UNKNOWN}
        if all(alike(value, values[name]) for name, value in known.items()):
            if len(known) == len(wanted):
                found.append(item)
            else:
                doubtful += 1
    if (len(found) == count and not doubtful) or (count is None and found):
        return found
    like = f" with {_describe(wanted)}" if wanted else ""
    number = f"{len(found)} {what}s" if len(found) > 1 else f"{len(found) or 'no'} {what}"
    lines = [f"{number} in {where}{like}"]
    if count is not None:
        lines[0] += f", expected {count}"
    if doubtful:
        lines.append(f"{doubtful} could not be checked: a retry overwrites delay and run_at")
    if shown:
        lines.append(f"there {'is' if len(shown) == 1 else 'are'}:")
        lines += [f"  {_describe(values)}" for values in shown[:SHOWN]]
        if len(shown) > SHOWN:
            lines.append(f"  and {len(shown) - SHOWN} more")
    else:
        lines.append(f"it is empty; not empty: {', '.join(others) or 'nothing'}")
    raise AssertionError("\n".join([*lines, *hints]))


def _describe(values: dict[str, Any]) -> str:
    return ", ".join(f"{name} {_SHORT.repr(value)}" for name, value in values.items())


_SHORT = reprlib.Repr()
_SHORT.maxdict = _SHORT.maxlist = 50
_SHORT.maxstring = _SHORT.maxother = _SHORT.maxlong = 200
_SHORT.maxlevel = 10
