"""Connect a synchronous store's objects to the asynchronous objects that they wrap."""

from __future__ import annotations

import asyncio
import functools
import warnings
import weakref
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar

from alkstore_core._blocking.async_advice import warn_if_on_loop
from alkstore_core._blocking.calls import Call
from alkstore_core._blocking.portal import Portal, attach, detach, exclusively
from alkstore_core._store.plain_jobs import encode_job
from alkstore_core._store.runtime.lifecycle import quietly
from alkstore_core.errors import Closed, DatabaseError
from alkstore_core.support.capabilities import writes_directly
from alkstore_core.support.native_threads import is_patched

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core._store.queues import Queue
    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core._store.store import Store
    from alkstore_core.support.capabilities import DirectWriter
    from alkstore_core.values import EnqueueOpts

P = ParamSpec("P")
T = TypeVar("T")
W = TypeVar("W")


class Bridge:
    """Runs the calls of a `SyncStore` and its handles on the background event loop.

    The store and each handle keep the bridge alive. If the bridge is garbage collected while the
    store is open, a finalizer closes the store.
    """

    def __init__(self, store: Store, *, opens_on_use: bool = False) -> None:
        self._store = store
        self._portal: Portal | None = None
        self._begun = False
        self._opens_on_use = opens_on_use
        """Also becomes true in a forked child whose parent had opened the store."""
        self._lost: weakref.finalize[..., Bridge] | None = None

    def call(self, function: Callable[P, Awaitable[T]], *args: P.args, **kwargs: P.kwargs) -> T:
        """Await `function(...)` on the loop, in the caller's context, and return its result.

        Raises:
            Closed: the store is not open.
            DatabaseError: called on that loop, or in a forked child.

        """
        warn_if_on_loop(self._store)
        return self._reach().make(Call(functools.partial(function, *args, **kwargs)))

    def enqueue(self, queue: Queue, payload: Any, opts: EnqueueOpts | None) -> int:
        """Enqueue a job, writing from the calling thread if the engine allows that right now.

        Otherwise run the call on the background event loop.
        """
        self._reach()
        warn_if_on_loop(self._store)
        runtime = self._store._runtime  # noqa: SLF001 # pyright: ignore[reportPrivateUsage]
        if (writer := direct_writer(runtime)) is not None:
            job_id = writer.insert_job(queue.name, *encode_job(payload, queue.spec(opts, runtime)))
            if job_id is not None:
                return job_id
        return self.call(queue.enqueue, payload, opts)

    def take(
        self,
        work: Callable[[], Awaitable[T]],
        unseen: Callable[[T], Awaitable[object]],
        wrap: Callable[[T], W],
    ) -> W:
        """Run `work` to acquire a resource, and return `wrap(result)`.

        If the caller is interrupted, the result is passed to `unseen`, which releases it. `wrap`
        runs on the event loop: in the calling thread, a `KeyboardInterrupt` between receiving the
        resource and wrapping it would leak the resource.
        """

        async def both() -> tuple[T, W]:
            value = await work()
            return value, wrap(value)

        return self._reach().make(Call(both, lambda made: unseen(made[0])))[1]

    def finish(
        self,
        work: Callable[[], Awaitable[T]],
        after: Callable[[], Awaitable[object]],
    ) -> T:
        """Run `work` to release a resource, even if the caller is interrupted.

        An interruption cancels `work` or prevents it from starting. `after` then runs to complete
        the release, and the interruption is raised afterwards.
        """
        call = Call(work, after=after)
        try:
            return self._reach().make(call)
        except Exception:
            raise
        except BaseException:
            if not call.begun:
                self._reach().make(Call(after))
            raise

    def open(self) -> None:
        """Open the store unless it is already open."""
        self._leave_parent()
        if self._portal is not None:
            self._reach().make(Call(self._store.open))
            return
        portal = attach(self._store)
        try:
            portal.make(Call(self._store.open))
        finally:
            # The store may have opened even if the call was interrupted.
            self._settle(portal)

    def close(self) -> None:
        """Close the store. Concurrent calls all wait until it is closed."""
        self._leave_parent()
        self._opens_on_use = False
        if self._portal is None and self._begun:
            return
        if self._portal is not None and self._portal.forked:
            self._store.check()
        portal = attach(self._store)
        try:
            portal.make(Call(self._store.close, after=self._store.close))
        finally:
            self._begun = True
            self._settle(portal)

    def is_due_to_open(self) -> bool:
        """Return whether the next call has to open the store, as it does after a fork."""
        self._leave_parent()
        return self._opens_on_use and self._portal is None

    def pinned(self) -> Bridge:
        """Return a bridge that raises if it is used in a forked child, instead of reopening.

        It is for objects that cannot survive a fork, such as transactions.
        """
        return _Pinned(self._store, self, self._portal)

    def _leave_parent(self) -> None:
        portal = self._portal
        if portal is None or not portal.forked:
            return
        with exclusively():
            runtime = self._store._runtime  # noqa: SLF001 # pyright: ignore[reportPrivateUsage]
            if self._portal is portal and runtime.reset_after_fork():
                self._opens_on_use, self._begun = True, False
                self._portal = None

    def _reach(self) -> Portal:
        portal = self._portal
        if portal is not None and not portal.forked:
            return portal
        if self.is_due_to_open():
            self.open()
        portal = self._portal
        if portal is not None and not portal.forked:
            return portal
        if not self._begun:
            raise Closed("the store is not open: use `with store` or call open() first")
        # The store was closed, or this is a forked child. `check` raises the matching error.
        self._store.check()
        raise Closed("the store is closed: construct and open a new one")

    def _settle(self, used: Portal) -> None:
        """After `open` or `close`, drop the store's surplus references to the background loop.

        Each `attach` call adds a reference, and `used` is the one that `open` or `close` just
        added. An open store keeps exactly one reference, and a closed store keeps none.
        """
        surplus = [used]
        with exclusively():
            if self._store.is_open and self._portal is None:
                self._portal = surplus.pop()
                self._begun = True
                self._lost = weakref.finalize(self, _lost, used, self._store)
                self._lost.atexit = False
            elif not self._store.is_open and self._portal is not None:
                surplus.append(self._portal)
                self._portal = None
                if self._lost is not None:
                    self._lost.detach()
        for portal in surplus:
            detach(portal, self._store)


class _Pinned(Bridge):
    """Forwards calls to a bridge, but only in the process that created it."""

    def __init__(self, store: Store, bridge: Bridge, portal: Portal | None) -> None:
        super().__init__(store)
        self._bridge = bridge
        self._portal = portal

    def _reach(self) -> Portal:
        if self._portal is not None and self._portal.forked:
            raise DatabaseError(
                "this handle was created before the process forked and belongs to the parent; "
                "get a new one from a store in this process"
            )
        return self._bridge._reach()  # noqa: SLF001


def direct_writer(runtime: Runtime) -> DirectWriter | None:
    """Return the engine's direct writer if it has one that this thread may use now."""
    engine = runtime.engine
    writer = engine.direct_writer if writes_directly(engine) else None
    if (
        writer is not None
        and runtime.allows_direct_writes
        # A direct write does disk I/O in this thread. That must not block the store's event loop
        # or, under gevent, all greenlets.
        and asyncio._get_running_loop() is not runtime._home  # noqa: SLF001
        and not is_patched()
        and writer.available()
    ):
        return writer
    return None


def _lost(portal: Portal, store: Store) -> None:
    """Close a store that was garbage collected while open. May run in any thread."""
    if portal.forked:
        return

    async def close() -> None:
        await quietly(store.close())
        detach(portal, store)

    portal.spawn(close)
    warnings.warn(
        f"a {type(store).__name__} was garbage collected while open: close it, or use `with`",
        ResourceWarning,
        stacklevel=2,
    )
