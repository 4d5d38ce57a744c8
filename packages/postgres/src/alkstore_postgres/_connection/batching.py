"""Run concurrent calls as one statement, so that they share a round trip and a commit.

While a statement runs, further calls with the same key wait, and the next statement carries them
all. Each caller still returns only after its own commit. Calls with different keys do not wait for
each other.

Callers that finish together tend to call again together. If they all shared one statement, this
process and the server would each idle while the other works. So when the disk is fast, the calls
are split over two statements.
"""

from __future__ import annotations

import asyncio
import time
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar

import asyncpg
from attrs import Factory, define

from alkstore_core.sql.drivers.faults import with_cause
from alkstore_core.sql.op import Mode, Op
from alkstore_core.support.sizes import in_batches

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Hashable, Iterator, Mapping, Sequence

    from alkstore_postgres._connection.lease import Lease

T = TypeVar("T")

LANES: Final = 2
"""The most concurrent statements per key. While one waits for the disk, the other can run."""

MOST: Final = 1000
"""The most calls that share one statement."""

MAX_BYTES: Final = 8 * 2**20
"""Payload bytes per statement. A larger payload is sent alone."""

SHARED: Final = 20
"""Waiting calls are split over two statements only if there are at least this many."""

SWIFT: Final = 30e-6
"""Split calls over two statements only if the last batch took fewer seconds per call than this.

Splitting costs a second commit. That pays off only while a commit takes less time than processing
the calls, each of which needs about 20 µs in this process and 10 µs in the server.
"""

QUICK_COMMIT_S: Final = 0.002
"""The server counts as quick once any write, including its commit, has taken less than this."""

_TIMEOUTS: Final = (TimeoutError, asyncpg.QueryCanceledError, asyncpg.LockNotAvailableError)


class RefusedError(Exception):
    """The server rejected a statement and rolled back. `__cause__` holds the server's error."""


class Batching(NamedTuple):
    """How to combine calls of one database operation. A call is a tuple of its arguments."""

    key: Callable[[Any], Hashable]
    """Returns a call's key. Calls with equal keys can share a statement."""

    run: Callable[[Sequence[Any]], Op[list[Any]]]
    """The operation that runs several calls at once. It returns each call's result, in order."""

    size: Callable[[Any], int]
    """Returns the number of bytes that a call adds to the statement."""

    locks_rows: bool = False
    """Whether the calls lock rows, so that one blocked call can time out the shared statement.

    After such a timeout, each call that cannot have committed is sent again on its own.
    """

    holds_slot: bool = False
    """Whether each caller occupies a worker's slot while it waits.

    If so, the limit `LANES` applies only to a quick server (see `QUICK_COMMIT_S`). On a slower one,
    keeping slots idle until an earlier statement ends costs more than a larger batch saves.
    """


def by_size(items: Sequence[T], size: Callable[[T], int]) -> Iterator[Sequence[T]]:
    """Split items, in order, into parts that have at most `MAX_BYTES` or a single item."""
    return in_batches(zip(items, map(size, items), strict=True), MAX_BYTES)


@define(eq=False, repr=False)
class _Call:
    future: asyncio.Future[Any]
    args: tuple[Any, ...]


@define(eq=False, repr=False)
class _Group:
    """The waiting calls that share a key. `lanes` counts the asyncio tasks that send them."""

    key: Hashable
    op: Callable[..., Op[Any]]
    batching: Batching
    waiting: list[_Call] = Factory(list)
    lanes: int = 0
    starting: bool = False


@define(eq=False, repr=False)
class Coalescer:
    """Collects concurrent calls that have the same key, and runs them as one statement.

    `take` returns a connection and `perform` runs an operation on it. `start` creates a task that
    the store awaits on close. `translate` converts an error to the one that callers get.
    """

    _merges: Mapping[Callable[..., Op[Any]], Batching]
    _take: Callable[[], Coroutine[Any, Any, Lease]]
    _perform: Callable[..., Coroutine[Any, Any, Any]]
    _start: Callable[[Coroutine[Any, Any, None]], object]
    _translate: Callable[[BaseException], BaseException]
    _groups: dict[Hashable, _Group] = Factory(dict)
    _under_way: int = 0
    _pace: float = float("inf")
    """The duration of the latest batch in seconds, divided by the number of calls in flight."""
    _is_quick: bool = False

    def takes(self, op: Callable[..., Op[Any]]) -> bool:
        """Return whether calls of this operation can be batched."""
        return op in self._merges

    def call(self, op: Callable[..., Op[T]], args: tuple[Any, ...]) -> asyncio.Future[T]:
        """Queue a call. If it is cancelled before its statement starts, it is never sent."""
        future: asyncio.Future[T] = asyncio.get_running_loop().create_future()
        batching = self._merges[op]
        key = (op, batching.key(args))
        group = self._groups.get(key)
        if group is None:
            group = self._groups[key] = _Group(key, op, batching)
        group.waiting.append(_Call(future, args))
        self._open_lane(group)
        return future

    def _open_lane(self, group: _Group) -> None:
        is_unlimited = group.batching.holds_slot and not self._is_quick
        if (group.lanes < LANES or is_unlimited) and not group.starting:
            group.lanes += 1
            # The new task starts in the event loop's next iteration, and sends all calls made until
            # then. This flag keeps those calls from starting a second task.
            group.starting = True
            self._start(self._lane(group))

    async def _lane(self, group: _Group) -> None:
        group.starting = False
        try:
            while group.waiting:
                # Get the connection first, so that the batch includes calls made during the wait
                # and omits those cancelled during it.
                try:
                    lease = await self._take()
                except Exception as error:  # noqa: BLE001 - passed on to the callers
                    self._fail(group.waiting, error)
                    group.waiting = []
                    continue
                await self._send(group, self._next(group), lease)
        finally:
            group.lanes -= 1
            if not group.lanes and not group.waiting:
                del self._groups[group.key]

    def _next(self, group: _Group) -> Sequence[_Call]:
        """Remove and return the calls for the next statement."""
        count, size = len(group.waiting), group.batching.size
        if group.lanes == len(self._groups) == 1 and count >= SHARED and self._pace < SWIFT:
            count = (count + 1) // LANES
        calls: Sequence[_Call] = group.waiting[: min(count, MOST)]
        if count > 1:
            calls = next(by_size(calls, lambda call: size(call.args)))
        del group.waiting[: len(calls)]
        if group.waiting:
            self._open_lane(group)
        return calls

    async def _send(self, group: _Group, calls: Sequence[_Call], lease: Lease | None) -> None:
        """Run calls. If the server rejects a batch, halve it until only the faulty calls fail."""
        batches = [calls]
        while batches:
            try:
                lease = lease or await self._take()
            except Exception as error:  # noqa: BLE001 - passed on to the callers
                self._fail(calls, error)
                return
            batch = [call for call in batches.pop() if not call.future.done()]
            last_waiting = group.waiting[-1] if group.waiting else None
            try:
                await self._execute(group, batch, lease)
            except BaseException as error:
                if len(batch) == 1 or not isinstance(error, RefusedError):
                    self._fail(batch, error)
                else:
                    batches += batch[len(batch) // 2 :], batch[: len(batch) // 2]
                if not isinstance(error, Exception):
                    self._fail(calls, error)
                    raise
                if isinstance(error.__cause__, _TIMEOUTS):
                    self._timed_out(group, calls, last_waiting, error)
                    return
            lease = None

    def _timed_out(
        self, group: _Group, calls: Sequence[_Call], last_waiting: _Call | None, error: Exception
    ) -> None:
        """Fail or resend all calls that were already waiting when the timed-out statement began.

        If they stayed in the queue, each of them could have to wait through a second timeout.
        """
        count = group.waiting.index(last_waiting) + 1 if last_waiting in group.waiting else 0
        overdue = [call for call in (*calls, *group.waiting[:count]) if not call.future.done()]
        del group.waiting[:count]
        if group.batching.locks_rows and not isinstance(error.__cause__, TimeoutError):
            for call in overdue:
                self._start(self._send(group, [call], None))
        else:
            # These calls were rolled back or never sent, so report a definite failure, even if the
            # outcome of the statement that timed out is unknown.
            self._fail(overdue, with_cause(RefusedError(), error.__cause__))

    async def _execute(self, group: _Group, calls: Sequence[_Call], lease: Lease) -> None:
        if not calls:
            await lease.give_back()
            return
        start = time.perf_counter()
        if len(calls) == 1:
            values = [await self._perform(lease, Mode.WRITE, group.op, *calls[0].args)]
        else:
            self._under_way += len(calls)
            begun = self._under_way
            try:
                arguments = [call.args for call in calls]
                values = await self._perform(lease, Mode.WRITE, group.batching.run, arguments)
            finally:
                self._pace = (time.perf_counter() - start) / max(begun, self._under_way)
                self._under_way -= len(calls)
        # A statement that has changed nothing did not wait for the disk.
        self._is_quick |= time.perf_counter() - start < QUICK_COMMIT_S and any(values)
        for call, value in zip(calls, values, strict=True):
            if not call.future.done():
                call.future.set_result(value)

    def _fail(self, calls: Sequence[_Call], error: BaseException) -> None:
        for call in calls:
            if not call.future.done():
                call.future.set_exception(self._translate(error))
