"""Connect a synchronous store's objects to the asynchronous objects that they wrap."""

from __future__ import annotations

import functools
import warnings
import weakref
from typing import TYPE_CHECKING, Any, ParamSpec, Protocol, TypeVar

from alkstore_core._blocking.calls import Call
from alkstore_core._blocking.portal import Portal, attach, detach, exclusively
from alkstore_core._runtime.lifecycle import quietly
from alkstore_core.errors import Closed, DatabaseError
from alkstore_core.payload import encode_stored
from alkstore_core.support.native_threads import is_patched

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core.jobspec import JobSpec
    from alkstore_core.queues import Queue
    from alkstore_core.store import Store
    from alkstore_core.values import EnqueueOpts

P = ParamSpec("P")
T = TypeVar("T")
W = TypeVar("W")


class _DirectWriter(Protocol):
    """The SQLite engine's way to commit a job in the calling thread."""

    def available(self) -> bool: ...
    def insert_job(self, queue: str, payload: bytes, spec: JobSpec) -> int | None: ...


class Bridge:
    """Held by a blocking store and by all that came from it.

    When the last of them is lost while the store is open, the store is closed.
    """

    def __init__(self, store: Store) -> None:
        self._store = store
        self._portal: Portal | None = None
        self._begun = False
        self._reopens = False
        self._lost: weakref.finalize[..., Bridge] | None = None

    def call(self, function: Callable[P, Awaitable[T]], *args: P.args, **kwargs: P.kwargs) -> T:
        """Await `function(...)` on the loop, in the caller's context, and wait for its end.

        Raises:
            Closed: the store is not open.
            DatabaseError: called on that loop, or in a forked child.

        """
        return self._reach().make(Call(functools.partial(function, *args, **kwargs)))

    def enqueue(self, queue: Queue, payload: Any, opts: EnqueueOpts | None) -> int:
        """Enqueue in the calling thread if the engine can do so now, otherwise on the loop."""
        portal = self._reach()
        runtime = self._store._runtime  # noqa: SLF001 # pyright: ignore[reportPrivateUsage]
        writer: _DirectWriter | None = getattr(runtime.engine, "direct_writer", None)
        if (
            writer is not None
            and runtime.allows_direct_writes
            # Disk I/O would block the event loop, or every greenlet.
            and not (portal.is_current_thread or is_patched())
            and writer.available()
        ):
            data = encode_stored(payload)
            job_id = writer.insert_job(queue.name, data, queue.spec(opts, runtime))
            if job_id is not None:
                return job_id
        return self.call(queue.enqueue, payload, opts)

    def take(
        self,
        work: Callable[[], Awaitable[T]],
        unseen: Callable[[T], Awaitable[object]],
        wrap: Callable[[T], W],
    ) -> W:
        """As `call`; what an interrupted caller never got to see is given to `unseen`.

        Others see what `wrap` made of it, on the loop: between the end of the wait and the
        caller nothing is called, since CPython may raise an interruption after each call.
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
        """As `call`, for what ends something: once asked for, the end comes.

        When the caller is interrupted `work` is cancelled, or never begun; then `after` is run,
        which ends what `work` has left. The interruption is raised after that.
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
        """Open the store; on an open one nothing happens."""
        self._leave_parent()
        if self._portal is not None:
            self.call(self._store.open)
            return
        portal = attach(self._store)
        try:
            portal.make(Call(self._store.open))
        finally:
            # An interrupted one may be open all the same.
            self._settle(portal)

    def close(self) -> None:
        """Close the store; whoever calls it meanwhile waits for the same end."""
        self._leave_parent()
        self._reopens = False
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

    def reopen_after_fork(self) -> None:
        """In a forked child, open the store again if its engine allows that."""
        self._leave_parent()
        if self._reopens and self._portal is None:
            self.open()

    def pinned(self) -> Bridge:
        """Return a bridge for a transaction, claim, lock or receiver: no child may use those."""
        return _Pinned(self._store, self, self._portal)

    def _leave_parent(self) -> None:
        portal = self._portal
        if portal is None or not portal.forked:
            return
        with exclusively():
            runtime = self._store._runtime  # noqa: SLF001 # pyright: ignore[reportPrivateUsage]
            if self._portal is portal and runtime.reset_after_fork():
                self._reopens, self._begun = True, False
                self._portal = None

    def _reach(self) -> Portal:
        portal = self._portal
        if portal is not None and not portal.forked:
            return portal
        self.reopen_after_fork()
        portal = self._portal
        if portal is not None and not portal.forked:
            return portal
        if not self._begun:
            raise Closed("the store is not open: use `with store` or call open() first")
        # It was closed, or this is a forked child: the store knows.
        self._store.check()
        raise Closed("the store is closed: construct and open a new one")

    def _settle(self, used: Portal) -> None:
        """Keep one hold on the portal while the store is open, and none else."""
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


def _lost(portal: Portal, store: Store) -> None:
    """Close, from whichever thread the collector runs in."""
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
