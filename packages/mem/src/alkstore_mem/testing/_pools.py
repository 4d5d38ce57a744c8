"""Give jobs their own asyncpg connections when they run on another event loop than the test.

An asyncpg connection works only on the loop that opened it. If a web route and a job took turns
with one from their engine's pool, two threads would use it, which can crash the interpreter.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import AsyncAdaptedQueuePool, Engine, event, util

from alkstore_core.testing_support import loop_is_running

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator

    from sqlalchemy import Pool
    from sqlalchemy.pool import ConnectionPoolEntry, PoolProxiedConnection


class _Copies:
    """The pools that stand in for the application's during one drain."""

    def __init__(self) -> None:
        self.loop: asyncio.AbstractEventLoop | None = asyncio.get_running_loop()
        self._pools: dict[Pool, Pool] = {}

    def of(self, pool: Pool) -> Pool:
        if pool not in self._pools:
            self._pools[pool] = pool.recreate()
        return self._pools[pool]

    async def close(self) -> None:
        self.loop = None
        for pool in self._pools.values():
            event.listen(pool, "checkin", _close_late_connection)
            await util.greenlet_spawn(pool.dispose)


def _close_late_connection(_connection: object, entry: ConnectionPoolEntry) -> None:
    entry.close()


_copies: Final[ContextVar[_Copies | None]] = ContextVar("alkstore_pools", default=None)


@contextlib.asynccontextmanager
async def separate_pools() -> AsyncGenerator[None]:
    """Make SQLAlchemy's asyncpg engines use new pools, in this context and on this event loop."""
    _wrap_engines()
    _copies.set(copies := _Copies())
    try:
        yield
    finally:
        await copies.close()


def _pool_for_jobs(engine: Engine) -> Pool | None:
    copies = _copies.get()
    if copies is None or not loop_is_running() or copies.loop is not asyncio.get_running_loop():
        return None
    # The store's own engine has a subclass, and keeps its connections after the drain.
    is_shared = engine.driver == "asyncpg" and type(engine.pool) is AsyncAdaptedQueuePool
    return copies.of(engine.pool) if is_shared else None


@functools.cache
def _wrap_engines() -> None:
    """Wrap the two methods that use an engine's pool. They are unchanged outside a drain."""
    raw_connection, dispose = Engine.raw_connection, Engine.dispose

    @functools.wraps(raw_connection)
    def connect(engine: Engine) -> PoolProxiedConnection:
        pool = _pool_for_jobs(engine)
        return raw_connection(engine) if pool is None else pool.connect()

    @functools.wraps(dispose)
    def dispose_own(engine: Engine, *args: Any, **kwargs: Any) -> None:
        # An App's lifespan may dispose of the engine. The drain closes the jobs' connections.
        if _pool_for_jobs(engine) is None:
            dispose(engine, *args, **kwargs)

    Engine.raw_connection, Engine.dispose = connect, dispose_own  # type: ignore[method-assign, assignment]
