"""A first-come, first-served write lock for engines that allow one writer."""

from __future__ import annotations

import asyncio
import time
import weakref
from collections import deque
from typing import TYPE_CHECKING, Any, Final, TypeAlias, final

from alkstore_core.errors import DatabaseError
from alkstore_core.support.failed_writes import not_written

if TYPE_CHECKING:
    _Waiter = asyncio.Future[None]


@final
class Thread:
    """Identifies a thread that uses the synchronous API, as a holder of the write lock.

    Each of the thread's calls runs in a new asyncio task. Treating the thread as the holder lets us
    detect a call that would deadlock with the thread's own transaction.
    """

    __slots__ = ("__weakref__", "_name")

    def __init__(self, name: str) -> None:
        self._name = name

    def get_name(self) -> str:
        """Return the thread's name."""
        return self._name


_Caller: TypeAlias = "asyncio.Task[Any] | Thread"

_on_behalf: weakref.WeakKeyDictionary[asyncio.Task[Any], Thread] = weakref.WeakKeyDictionary()


def act_for(thread: Thread) -> None:
    """Make `thread` the holder of any write lock that the current task acquires."""
    _on_behalf[_running_task()] = thread


class Lease:
    """An open transaction's ownership of the write lock."""

    __slots__ = ("_caller", "_slot", "name", "since")

    def __init__(self, slot: WriterSlot, caller: _Caller) -> None:
        self._slot = slot
        self._caller: weakref.ref[_Caller] | None = weakref.ref(caller)
        self.name: str = f"{_kind(caller)} {caller.get_name()!r}"
        self.since: float = time.monotonic()

    @property
    def mine(self) -> bool:
        """Whether the caller holds the lock: the current task, or the thread it runs a call for."""
        return self._caller is not None and self._caller() is _caller()

    def abandon(self) -> None:
        """Record that the transaction's handle was garbage collected and will be rolled back.

        The former holder can then wait for the lock like any other caller. Callable from any
        thread.
        """
        self._caller = None

    def release(self) -> None:
        """Release the write lock. Idempotent."""
        self._slot.release(self)


class _Ticket:
    """A place in the write lock's queue, for one transaction or consecutive auto-commit writes.

    The caller is referenced weakly, because an error's traceback can keep a ticket alive.
    """

    __slots__ = ("caller", "waiters")

    def __init__(self, caller: _Caller | None) -> None:
        self.caller = None if caller is None else weakref.ref(caller)
        self.waiters: list[_Waiter] = []


class WriterSlot:
    """A first-come, first-served write lock for engines that allow one writer.

    At most one transaction is open, and autocommit writes run only between transactions. This
    prevents starvation, and detects a task that would deadlock by writing outside its own open
    transaction.
    """

    def __init__(self, timeout: float) -> None:
        self._timeout: Final = timeout
        self._holder: Lease | None = None
        self._queue: deque[_Ticket] = deque()
        self.taken: bool = False

    async def acquire(self) -> Lease:
        """Acquire the write lock for a transaction.

        Raises:
            DatabaseError: this task already holds the lock, or the wait timed out.

        """
        self._refuse_holder(
            f"begin one transaction at a time, or begin it in another {_kind(_caller())}"
        )
        if not self.taken:
            self._hold(_caller())
        else:
            ticket = _Ticket(_caller())
            self._queue.append(ticket)
            try:
                await self._wait(ticket)
            except BaseException:
                # The lock may have been granted just as the wait was cancelled.
                if self._holder is not None and self._holder.mine:
                    self._holder.release()
                raise
        lease = self._holder
        if lease is None:  # pragma: no cover - granted above
            raise AssertionError
        return lease

    async def turn(self, call: str, instead: str, *, urgent: bool = False) -> None:
        """Wait until an autocommit write can run. Call it only while `taken` is true.

        An urgent write goes ahead of all waiters, so that queued transactions cannot delay a
        heartbeat past its deadline.

        Raises:
            DatabaseError: this task holds an open transaction, or the wait timed out.

        """
        self.check(call, instead)
        place = 0 if urgent else -1
        if not self._queue or self._queue[place].caller is not None:
            add = self._queue.appendleft if urgent else self._queue.append
            add(_Ticket(None))
        await self._wait(self._queue[place])

    def check(self, call: str, instead: str) -> None:
        """Check that a write from this task would not deadlock.

        Raises:
            DatabaseError: this task holds an open transaction.

        """
        self._refuse_holder(f"{call} would deadlock; {instead}")

    def release(self, lease: Lease) -> None:
        """Pass the write lock to the next waiter. Do nothing unless `lease` is the holder."""
        if self._holder is not lease:
            return
        self._holder = None
        while self._queue and self._holder is None:
            ticket = self._queue.popleft()
            caller = None if ticket.caller is None else ticket.caller()
            if caller is not None:
                self._hold(caller)
            for waiter in ticket.waiters:
                if not waiter.done():
                    waiter.set_result(None)
        self.taken = self._holder is not None

    def _hold(self, caller: _Caller) -> None:
        self._holder = Lease(self, caller)
        self.taken = True

    async def _wait(self, ticket: _Ticket) -> None:
        loop = asyncio.get_running_loop()
        waiter: _Waiter = loop.create_future()
        ticket.waiters.append(waiter)
        alarm = loop.call_later(self._timeout, self._expire, waiter)
        try:
            await waiter
        finally:
            alarm.cancel()
            ticket.waiters.remove(waiter)
            if not ticket.waiters and ticket in self._queue:
                self._queue.remove(ticket)
            # Avoid a reference cycle: the future holds an error whose traceback holds this frame.
            del waiter

    def _expire(self, waiter: _Waiter) -> None:
        holder = self._holder
        if waiter.done() or holder is None:
            return
        held = time.monotonic() - holder.since
        waiter.set_exception(
            not_written(
                DatabaseError(
                    f"timed out after {self._timeout:g} s waiting for the write lock: "
                    f"{holder.name} has held a transaction open for {held:.1f} s"
                )
            )
        )

    def _refuse_holder(self, advice: str) -> None:
        # Keep the task out of local variables. Task, error and frame would form a cycle that keeps
        # the caller's transaction handle alive until the next garbage collection.
        if self._holder is not None and self._holder.mine:
            raise DatabaseError(
                f"this {_kind(_caller())} holds an open transaction and this store allows only "
                f"one writer at a time: {advice}"
            )


def _caller() -> _Caller:
    task = _running_task()
    return _on_behalf.get(task, task)


def _kind(caller: _Caller) -> str:
    return "thread" if isinstance(caller, Thread) else "task"


def _running_task() -> asyncio.Task[Any]:
    task = asyncio.current_task()
    if task is None:
        raise DatabaseError("a store must be used from within an asyncio task")
    return task
