"""The background event loop that all synchronous calls of a process share."""

from __future__ import annotations

import asyncio
import atexit
import logging
from collections import Counter
from typing import TYPE_CHECKING, Final, TypeVar

from alkstore_core._store.runtime.lifecycle import quietly
from alkstore_core.errors import Closed, DatabaseError
from alkstore_core.support.native_threads import native, new_event_loop, start_native_thread
from alkstore_core.support.platforms import register_at_fork
from alkstore_core.support.spawning import call_on, start_task

if TYPE_CHECKING:
    import contextlib
    import contextvars
    from collections.abc import Awaitable, Callable

    from alkstore_core._blocking.calls import Call
    from alkstore_core._store.store import Store

T = TypeVar("T")

GRACE_S: Final = 1.0
"""How long running calls may take to finish after the last store has closed."""

EXIT_S: Final = 10.0
"""How long closing the stores that were left open may delay the interpreter's exit."""

_log = logging.getLogger("alkstore_core")


class Portal:
    """An event loop in a daemon thread. It lives as long as a store is open on it.

    All stores share it, because stores that are used together, as in `copy_store`, need one loop.
    """

    def __init__(self) -> None:
        self.stores: Counter[Store] = Counter()
        self.forked: bool = False
        self._loop: asyncio.AbstractEventLoop
        # Reentrant, because a signal handler may make a call during another call.
        self._gate = native("RLock")()
        self._ending = False
        # asyncio holds tasks weakly, so an unreferenced task could be collected while it runs.
        self._spawned: set[asyncio.Task[None]] = set()
        self._get_ident: Callable[[], int] = native("get_ident")
        self._ident: int | None = None
        self._failure: BaseException | None = None
        self._starting = native("allocate_lock")()
        self._starting.acquire()
        self._join = start_native_thread(self._serve, "alkstore-sync")
        self._starting.acquire()
        if self._failure is not None:
            raise self._failure

    @property
    def is_current_thread(self) -> bool:
        """Whether the caller runs on the portal's event loop."""
        return self._get_ident() == self._ident

    def make(self, call: Call[T]) -> T:
        """Run a call on the loop and wait for its result; see `Call.make`.

        Raises:
            Closed: the loop has ended.
            DatabaseError: called on the loop itself, which would wait for ever.

        """
        if self.is_current_thread:
            raise DatabaseError(
                "this blocking call would deadlock, because it was made on the event loop that "
                "must run it; await the async store's methods instead, or call it from another "
                "thread"
            )
        return call.make(self._submit)

    def spawn(self, work: Callable[[], Awaitable[object]]) -> None:
        """Start `work` without waiting. Safe in a finalizer: it takes no lock and never raises."""
        call_on(self._loop, self._start, work)

    def end(self, within: float | None = None) -> None:
        """Reject new calls, finish or cancel the running ones, and stop the thread."""
        with self._gate:
            if not self._ending:
                self._ending = True
                self._loop.call_soon_threadsafe(self._loop.stop)
        if self._get_ident() != self._ident:
            self._join(within)

    def close_all(self, within: float) -> None:
        """Close the open stores, waiting up to `within` seconds for them, and stop the thread."""

        async def close() -> None:
            await asyncio.gather(*(quietly(store.close()) for store in tuple(self.stores)))
            self.end()

        self.spawn(close)
        self._join(within)
        self.end(within)

    def _start(self, work: Callable[[], Awaitable[object]]) -> None:
        task = start_task(_await(work), self._loop)
        self._spawned.add(task)
        task.add_done_callback(self._spawned.discard)

    def _submit(self, callback: Callable[[], None], context: contextvars.Context) -> None:
        # Hold the lock, so that `end` cannot stop the loop between the check and the scheduling.
        with self._gate:
            if self._ending:
                raise Closed("the store is closed: construct and open a new one")
            self._loop.call_soon_threadsafe(callback, context=context)

    def _serve(self) -> None:
        try:
            # Under gevent the loop's sockets belong to the thread that creates them.
            self._loop = new_event_loop()
            self._ident = self._get_ident()
        except BaseException as error:  # noqa: BLE001 - raised by the constructor.
            self._failure = error
            return
        finally:
            self._starting.release()
        while not self._ending:
            try:
                self._loop.run_forever()
            except BaseException:  # noqa: BLE001 - logged, with its traceback.
                # A task raised `SystemExit` or `KeyboardInterrupt`, which stops an asyncio loop.
                # Restart it for the other tasks.
                _log.exception("a task on the background event loop was interrupted")
        try:
            self._loop.run_until_complete(_drain())
            self._loop.run_until_complete(self._loop.shutdown_asyncgens())
        finally:
            self._loop.close()
            # Forget the thread id, because the system may reuse it for a later thread.
            self._ident = None


async def _await(work: Callable[[], Awaitable[object]]) -> None:
    await work()


async def _drain() -> None:
    """Give the remaining tasks time to finish, then cancel them."""
    for cancels in (False, True):
        await asyncio.sleep(0)
        left = asyncio.all_tasks() - {asyncio.current_task()}
        if not left:
            return
        for task in left if cancels else ():
            task.cancel()
        await asyncio.wait(left, timeout=GRACE_S)


# -- the process's portal -----------------------------------------------------------------


class _Process:
    """Per-process state: the background event loop that open stores share, and its lock."""

    def __init__(self) -> None:
        self.lock: contextlib.AbstractContextManager[object] = native("RLock")()
        self.portal: Portal | None = None
        self.parents: list[Portal] = []


_process = _Process()


def exclusively() -> contextlib.AbstractContextManager[object]:
    """Return the process-wide lock. Never wait for anything while holding it."""
    return _process.lock


def is_on_portal() -> bool:
    """Return whether the caller runs on the background event loop, which it must not block."""
    return (portal := _process.portal) is not None and portal.is_current_thread


def attach(store: Store) -> Portal:
    """Register `store` with the process's background event loop, starting it if necessary.

    Return the loop's `Portal`. Pair each call with `detach`.
    """
    with _process.lock:
        if _process.portal is None:
            _process.portal = Portal()
        _process.portal.stores[store] += 1
        return _process.portal


def detach(portal: Portal, store: Store) -> None:
    """Undo one `attach`, and stop the background event loop if no store uses it any more."""
    with _process.lock:
        portal.stores[store] -= 1
        portal.stores = +portal.stores
        if portal.stores:
            return
        if _process.portal is portal:
            _process.portal = None
    portal.end()


def _after_fork() -> None:
    # The portal's thread does not exist in the child, so start afresh. Replace the lock too, since
    # another thread may have held it at the fork. Keep the old portal alive: closing its loop would
    # unregister the parent's sockets from the selector that both processes share.
    if _process.portal is not None:
        _process.portal.forked = True
        _process.parents.append(_process.portal)
    _process.lock = native("RLock")()
    _process.portal = None


def _at_exit() -> None:
    if _process.portal is not None:
        _process.portal.close_all(EXIT_S)


register_at_fork(after_in_child=_after_fork)
atexit.register(_at_exit)
