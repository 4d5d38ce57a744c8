"""The state that a store's handles share: its engine, write lock and lifecycle."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
import time
import weakref
from typing import TYPE_CHECKING, Any, Literal, Protocol, TypeVar, cast

from alkstore_core._store.runtime.epochs import Epochs
from alkstore_core._store.runtime.queue_wakes import QueueWakes
from alkstore_core.completion import to_the_end
from alkstore_core.errors import AlkstoreError, Closed, DatabaseError
from alkstore_core.slot import WriterSlot
from alkstore_core.support.capabilities import ChecksPrivileges
from alkstore_core.support.outages import LogsOutages, Outages
from alkstore_core.support.pacer import Pacer
from alkstore_core.support.platforms import register_at_fork
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine

    from alkstore_core.spi import Claim, Engine, Session, Subscription, Topic

T = TypeVar("T")
S = TypeVar("S", bound="Session")

_log = logging.getLogger("alkstore_core")


class Endable(Protocol):
    """A receiver or scheduler that the store stops when it closes."""

    def end(self) -> None:
        """Stop, and wake any task that is waiting on this object."""


class OpenTransaction(Protocol):
    """A transaction that the store rolls back when it closes."""

    async def end(self, reason: tuple[type[AlkstoreError], str], /) -> None:
        """Roll back. Later calls raise the error class and message in `reason`."""


class Runtime:
    """The lifecycle of a store (new, open, closed), on one event loop in one process.

    `session()` runs on every call, so it must be cheap. It checks only `_loop`, which is the
    store's event loop while the store is usable, and `None` otherwise.
    """

    is_joined: bool = False
    """Whether the sessions run in the application's own transaction."""

    def __init__(self, engine: Engine) -> None:
        self.engine = engine
        self.outages: Outages = (
            engine.outages if isinstance(engine, LogsOutages) else Outages(engine.busy_timeout)
        )
        self.slot: WriterSlot = WriterSlot(engine.busy_timeout)
        self.transactions: set[OpenTransaction] = set()
        self.receivers: weakref.WeakSet[Endable] = weakref.WeakSet()
        self.queue_wakes: QueueWakes = QueueWakes(self)
        self.epochs: Epochs = Epochs()
        self.runners: set[asyncio.Future[None]] = set()
        self.on_cancel: set[Callable[[int], None]] = set()
        """Each is called with the id of every job that `Queue.cancel` deletes."""
        self.claiming: set[asyncio.Task[None]] = set()
        """The claims that are in flight."""
        self.releasing: dict[int, Claim] = {}
        """The claims that workers are releasing, by job id. A new claim removes its job's entry."""
        self._tap: Callable[[Session], None] | None = None
        self._state: Literal["new", "open", "closed", "forked"] = "new"
        self._loop: asyncio.AbstractEventLoop | None = None
        self._home: asyncio.AbstractEventLoop | None = None
        self._auto: Session
        self._background: set[asyncio.Task[Any]] = set()
        self._opening = asyncio.Lock()
        self._closing: asyncio.Task[None] | None = None
        self._clock_read: int | None = None
        self._set_back = 0
        """The seconds by which the injected clock has been set back in total."""
        self.clock_ahead: float = 0.0
        """The seconds by which the engine's clock is known to be ahead of this host's."""

    @property
    def is_open(self) -> bool:
        """Whether calls are accepted."""
        return self._state == "open"

    @property
    def is_new(self) -> bool:
        """Whether the store has yet to be opened."""
        return self._state == "new"

    @property
    def in_joined_transaction(self) -> bool:
        """Whether a write made now would commit only with the application's transaction."""
        return False

    @property
    def allows_direct_writes(self) -> bool:
        """Whether a synchronous caller may write from its own thread, bypassing `session`.

        That requires an open store with no tracing hook and no transaction that holds the write
        lock.
        """
        return self._state == "open" and self._tap is None and not self.slot.taken

    def session(self) -> Session:
        """The auto-commit session.

        Raises:
            Closed: the store is not open.
            DatabaseError: this is another event loop or a forked child.

        """
        if self._loop is not None and asyncio.get_running_loop() is self._loop:
            return self._auto
        raise self._refusal()

    async def subscribe(self, topic: Topic) -> Subscription:
        """Subscribe to the engine's signals, on behalf of a receiver."""
        return await self.engine.signals.subscribe(topic)

    async def role_may(
        self, privilege: str, table: Literal["records", "locks", "offsets", "jobs", "dead_jobs"]
    ) -> bool:
        """Return whether the database role has a privilege that a call can do without.

        Catching the denial instead would hide outages, and leave a joined transaction aborted.
        """
        if not isinstance(self.engine, ChecksPrivileges):
            return True
        return bool(await cast("Any", self.session()).has_privilege(privilege, table))

    def check_open(self) -> None:
        """Raise unless the store is open. Safe to call from any loop or thread."""
        if self._state != "open":
            raise self._refusal()

    async def wait_to_write(
        self, call: str, tx_method: str | None = None, *, urgent: bool = False
    ) -> None:
        """Wait for the write lock before an auto-commit write. Call only if `slot.taken`.

        If the caller's own transaction holds the lock, raise an error that names the method `call`
        and suggests `tx_method` instead.
        """
        self.session()
        instead = (
            "call it after the transaction has ended"
            if tx_method is None
            else f"use {tx_method}() on the handle, or call it after the transaction has ended"
        )
        await self.slot.turn(call, instead, urgent=urgent)

    async def writer(self, call: str, *, urgent: bool = False) -> Session:
        """Return the auto-commit session for one write, after any wait for the write lock.

        Calls that are made for each job or event do this inline, to save a coroutine.
        """
        if self.slot.taken:
            await self.wait_to_write(call, urgent=urgent)
        return self.session()

    def pacer(self) -> Pacer:
        """Return a pacer for one series of writes. It pauses only if writers share a file."""
        return Pacer(is_needed=self.engine.single_writer and bool(self.engine.path))

    def check_home(self) -> None:
        """Raise if called on an event loop other than the store's, or in a forked child.

        Unlike `session`, this accepts a store that has been closed.
        """
        if self._state == "forked" or asyncio.get_running_loop() is not self._home:
            raise self._refusal()

    async def open(self) -> None:
        """Open the engine; on an open store nothing happens."""
        async with self._opening:
            if self._state == "open":
                self.session()
                return
            if self._state != "new":
                raise self._refusal()
            try:
                await self.engine.open()
            except DatabaseError as error:
                error.not_written = True  # An app opens its store in its first enqueue.
                raise
            self._auto = self.prepare(self.engine.auto)
            self._loop = self._home = asyncio.get_running_loop()
            self._state = "open"
            _opened.add(self)

    async def close(self) -> None:
        """Close the store. Concurrent callers all wait for the same shutdown."""
        if self._state == "forked":
            raise self._refusal()
        async with self._opening:
            if self._home not in {None, asyncio.get_running_loop()}:
                raise self._refusal()
            if self._closing is None:
                self._state = "closed"
                self._loop = None
                _opened.discard(self)
                self._closing = start_task(self._close())
        await to_the_end(self._closing)

    def tap(self, tap: Callable[[Session], None]) -> None:
        """Install a hook, such as tracing, that instruments the current and future sessions.

        It runs once per session, so stores without a hook pay nothing per call. Raises `Closed` if
        the store was closed, and `DatabaseError` in a forked child.
        """
        if self._state not in {"new", "open"}:
            raise self._refusal()
        self._tap = tap
        if self._state == "open":
            tap(self._auto)

    def prepare(self, session: S) -> S:
        """Return an engine's session, with the hook of `tap` if there is one."""
        if self._tap is not None:
            self._tap(session)
        return session

    def spawn(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Start a task that `close` waits for."""
        task = start_task(work)
        self.adopt(task)
        return task

    def spawn_cleanup(self, work: Callable[[], Coroutine[Any, Any, object]]) -> None:
        """Run cleanup in a new task, and start it again if the task is cancelled before it runs."""
        begun: list[bool] = []

        async def begin() -> None:
            begun.append(True)
            await work()

        def again(task: asyncio.Task[None]) -> None:
            if task.cancelled() and not begun:
                self.spawn_cleanup(work)

        self.spawn(begin()).add_done_callback(again)

    def adopt(self, task: asyncio.Task[Any]) -> None:
        """Register a running task, so that `close` waits for it."""
        self._background.add(task)
        task.add_done_callback(self._background.discard)

    async def finish(self, work: Coroutine[Any, Any, T]) -> T:
        """Run `work` to completion, even if the caller is cancelled.

        It runs in a new task that has the same name as the calling task.
        """
        task = self.spawn(work)
        caller = asyncio.current_task()
        if caller is not None:
            task.set_name(caller.get_name())
        return await to_the_end(task)

    def monotonic(self) -> float:
        """Return a monotonic time for `sleep_since`. It follows the injected clock, if any."""
        clock = self.engine.clock
        if clock is None:
            return time.monotonic()
        before, self._clock_read = self._clock_read, (now := clock.now())
        if before is not None and now < before:
            self._set_back += before - now
        return now + self._set_back

    async def measure_clock(self) -> float:
        """Return the engine's precise time, and update `clock_ahead`."""
        before, now, after = time.time(), await self.engine.precise_now(), time.time()
        # The engine read its clock at some point during the call. Correct only what is certain.
        self.clock_ahead = min(max(self.clock_ahead, now - after), now - before)
        return now

    async def sleep_since(self, start: float, seconds: int) -> None:
        """Wait until `seconds` have passed since the monotonic time `start`.

        Time that has already passed counts, such as a slow query or a test advancing the clock
        before this task started.
        """
        await self.engine.sleep(max(seconds - int(self.monotonic() - start), 0))

    async def sleep_until(self, deadline: float) -> None:
        """Wait until `monotonic()` reaches `deadline`.

        With an injected clock, the time is rounded up to a whole second.
        """
        clock = self.engine.clock
        if clock is not None:
            # Cap the time, so that it fits the engine's 64-bit timestamps.
            end = math.ceil(min(deadline, float(2**62)))
            while True:
                self.monotonic()
                # Start over every second, because the clock may be set back meanwhile.
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(1):
                        await clock.sleep_until(end - self._set_back)
                        return
        while (left := deadline - time.monotonic()) > 0:  # noqa: ASYNC110 - there is no event to await.
            # Sleep at most a day at a time, because event loops reject very long timers.
            await asyncio.sleep(min(left, 86_400))

    def forget_parent(self) -> None:
        """Disable the store in a forked child, since its connections belong to the parent."""
        self._state = "forked"
        self._loop = None

    def reset_after_fork(self) -> bool:
        """Reset the store to unopened in a forked child. Return false if that is not possible."""
        inherited = (dict(vars(self)), dict(vars(self.engine)))
        if self._state != "forked" or not self.engine.reset_after_fork():
            return False
        tap = self._tap
        Runtime.__init__(self, self.engine)
        self._tap = tap
        # Keep the old attributes alive: garbage collection would close the parent's connections.
        self._inherited = inherited
        _opened.discard(self)
        return True

    async def _close(self) -> None:
        for receiver in tuple(self.receivers):
            receiver.end()
        await self._settle()
        # Let schedulers release their leadership, so that others need not wait for it to expire.
        if self.runners:
            await asyncio.wait(self.runners, timeout=self.engine.busy_timeout)
            await self._settle()
        if self._home is not None:
            await self.engine.close()

    async def _settle(self) -> None:
        """Roll back open transactions and wait for all background tasks."""
        while self.transactions or self._background:
            for transaction in tuple(self.transactions):
                await quietly(
                    transaction.end(
                        (Closed, "the store was closed and its transactions were rolled back")
                    )
                )
            if self._background:
                await asyncio.wait(self._background)

    def _refusal(self) -> AlkstoreError:
        if self._state == "forked":
            return DatabaseError(
                "this store was opened before the process forked, so its connections belong to "
                "the parent: start processes by spawn or exec and open a store in each; under "
                "gunicorn, open it in the first request or remove --preload"
            )
        if self._state == "new":
            return Closed(
                "the store is not open: use `async with store` or call open() first; in a "
                "worker's handler, declare a parameter `store: Store` to receive the open store"
            )
        if self._state == "closed":
            return Closed("the store is closed: construct and open a new one")
        return DatabaseError(
            "this store was opened on another event loop: open one on each loop that uses it"
        )


async def quietly(work: Coroutine[Any, Any, object], outages: Outages | None = None) -> None:
    """Run cleanup and only log its failure, so that it cannot hide the original error."""
    try:
        await work
    except AlkstoreError as error:
        is_known = outages is not None and outages.explain(error)
        _log.log(logging.DEBUG if is_known else logging.WARNING, "clean-up failed: %s", error)


_opened: weakref.WeakSet[Runtime] = weakref.WeakSet()


def _after_fork() -> None:
    for runtime in _opened:
        runtime.forget_parent()


register_at_fork(after_in_child=_after_fork)
