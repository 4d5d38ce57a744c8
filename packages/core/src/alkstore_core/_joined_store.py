"""A view of a store that reads and writes on the application's own connection."""

# ruff: noqa: SLF001 - the view is assembled from the parts of a store and a joined object.
from __future__ import annotations

import asyncio
import contextlib
import importlib
import threading
import time
from typing import TYPE_CHECKING, Any, TypeVar, cast

from alkstore_core._runtime.lifecycle import Runtime
from alkstore_core._tx_methods import TxOps
from alkstore_core.store import Store

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine

    from alkstore_core.spi import Session

T = TypeVar("T")


def is_joined(subject: object) -> bool:
    """Return whether an object is the result of `store.join`."""
    return hasattr(subject, "enqueue_tx") and hasattr(subject, "in_transaction")


def loop_is_running() -> bool:
    """Return whether an event loop runs in this thread."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


class JoinedStore(Store):
    """Sees and takes part in the transaction of `store.join(connection)`. It cannot wait."""

    def __init__(self, joined: Any) -> None:
        self.blocks: bool = not isinstance(joined, TxOps)
        self._joined = joined
        self._tx = joined._tx if self.blocks else joined
        super().__init__(self._tx._runtime.engine)
        self.original: Store = self._tx._store or self
        self._runtime = _JoinedRuntime(self)
        # Django has a connection for each thread, which async code reaches through asgiref.
        per_thread = self._tx._owner.is_per_thread
        self._asgiref: Any = importlib.import_module("asgiref.sync") if per_thread else None
        self._thread = threading.local()

    @property
    def in_reach(self) -> bool:
        """Whether the caller may use the connection directly, without `hop`."""
        return self._asgiref is None or getattr(self._thread, "blocking", False)

    async def hop(self, function: Callable[..., T], *args: Any) -> T:
        """Call a plain function in the thread that owns the blocking connection."""
        if self._asgiref is None:
            return function(*args)
        return cast("T", await self._asgiref.sync_to_async(function)(*args))

    def run_blocking(self, work: Awaitable[T]) -> T:
        """Run work that awaits nothing but this view of a blocking connection."""
        outer, self._thread.blocking = getattr(self._thread, "blocking", False), True
        try:
            return cast("T", self._joined.call(lambda _: work))
        finally:
            self._thread.blocking = outer

    def run_loop(self, work: Callable[[], Coroutine[Any, Any, T]]) -> T:
        """Run work on a new event loop, from which `hop` leads back to this thread."""
        if self._asgiref is not None:
            return cast("T", self._asgiref.async_to_sync(work)())
        with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
            return runner.run(work())

    def join(self, transaction: object, /) -> Any:
        """Join another connection to the original store."""
        return cast("Any", self.original).join(transaction)

    def transaction(self) -> Any:
        """Provide a handle on the application's transaction, which the block does not end."""
        return contextlib.nullcontext(self._tx if self.in_reach else _HoppingTx(self._runtime))

    async def now(self) -> int:
        """Return the time of the injected clock, or of this host."""
        clock = self._runtime.engine.clock
        return int(time.time()) if clock is None else clock.now()


class _JoinedRuntime(Runtime):
    def __init__(self, view: JoinedStore) -> None:
        original = view._tx._runtime
        super().__init__(original.engine)
        self._state, self._home = original._state, original._home
        self._auto = cast("Session", _JoinedSession(view))

    def session(self) -> Session:
        return self._auto


class _JoinedSession:
    """Forwards each session method as one joined call."""

    def __init__(self, view: JoinedStore) -> None:
        self._view = view

    def __getattr__(self, name: str) -> Callable[..., Awaitable[Any]]:
        view = self._view

        async def forward(*args: Any, **kwargs: Any) -> Any:
            if not view.in_reach:
                return await view.hop(lambda: view.run_blocking(forward(*args, **kwargs)))
            async with view._tx._turn() as session:
                return await getattr(session, name)(*args, **kwargs)

        return forward


class _HoppingTx(TxOps):
    def __init__(self, runtime: Runtime) -> None:
        self._shared = runtime

    def _turn(self) -> Any:
        return contextlib.nullcontext(self._shared.session())

    @property
    def _runtime(self) -> Runtime:
        return self._shared
