"""One `*_tx` call on a joined connection."""

from __future__ import annotations

import asyncio
import contextlib
import weakref
from typing import TYPE_CHECKING, Any, TypeVar

from sqlalchemy.util import await_only, greenlet_spawn

from alkstore_core.completion import to_the_end
from alkstore_core.errors import AlkstoreError
from alkstore_core.sql.drivers.connections import compiler_for
from alkstore_core.sql.drivers.faults import commit_failed, refused
from alkstore_core.sql.joining.adapters import Adapter, run_blocking
from alkstore_core.sql.op import Driver, Mode, Op

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Sequence

    from alkstore_core._runtime.lifecycle import Runtime
    from alkstore_core.spi import Session
    from alkstore_core.sql.engine import SqlEngine
    from alkstore_core.sql.joining.owners import Owner

T = TypeVar("T")


class JoinedCall(Driver):
    """An async context manager that provides the session for one call at a time.

    Outside the application's transaction, everything the block writes commits at its end.
    """

    def __init__(self, runtime: Runtime, engine: SqlEngine, owner: Owner) -> None:
        self._runtime = runtime
        self._engine = engine
        self._owner = owner
        self._adapter: Adapter
        self._session: Session | None = None
        self._must_commit = False

    async def __aenter__(self) -> Session:
        self.check_open()
        if self._session is None:
            # A reference cycle would keep an abandoned connection, and its locks, alive.
            self._session = self._runtime.tapped(self._engine.joined_session(weakref.proxy(self)))
        try:
            self._adapter = await self._owner.acquire()
        except AlkstoreError:
            raise
        except Exception as error:
            raise refused("the joined transaction", error) from error
        return self._session

    async def __aexit__(self, failure: type[BaseException] | None, *_: object) -> None:
        try:
            if self._must_commit:
                await self._complete(self._commit() if failure is None else self._rollback())
        finally:
            self._must_commit = False
            self._owner.release()

    def check_open(self) -> None:
        """Raise `Closed` if the store was closed."""
        self._runtime.check_open()

    async def run(self, mode: Mode, op: Callable[..., Op[T]], *args: Any) -> T:
        try:
            return await self._complete(self._run(mode, op, args))
        except AlkstoreError:
            raise
        except Exception as error:  # noqa: BLE001 - each driver has its own exception classes
            cause = await self._owner.failed(error)
            raise refused("the database", cause) from cause

    async def _complete(self, work: Coroutine[Any, Any, T]) -> T:
        """Run the adapter's work to its end. Cancelling a statement would abort the transaction."""
        if not self._owner.is_async:
            # A sync session on an async driver is inside SQLAlchemy's `run_sync`.
            return await_only(work) if self._adapter.is_async else await work
        if not self._adapter.is_async:
            work = greenlet_spawn(run_blocking, work)
        return await to_the_end(asyncio.create_task(work))

    async def _run(self, mode: Mode, op: Callable[..., Op[T]], args: Sequence[Any]) -> T:
        adapter, engine = self._adapter, self._engine
        await adapter.verify()
        if not self._must_commit and (begin := await adapter.prepare(mode, op)):
            # Set first: an interrupted BEGIN must not leave the connection in a transaction.
            self._must_commit = True
            self._owner.began()
            await adapter.command(begin)
        compiler = compiler_for(adapter.dialect, engine.schema)
        steps = compiler.requests(adapter.steps, (op, *args), engine.read_clock)
        try:
            request = next(steps)
            while True:
                request = steps.send(await adapter.execute(request))
        except StopIteration as stop:
            value: T = stop.value
            return value

    async def _commit(self) -> None:
        try:
            await self._adapter.command("COMMIT")
        except Exception as error:
            await self._rollback()
            raise commit_failed("the joined connection", error) from error

    async def _rollback(self) -> None:
        # The database may have rolled back already; the error that caused this is the one to raise.
        with contextlib.suppress(Exception):
            await self._adapter.command("ROLLBACK")
