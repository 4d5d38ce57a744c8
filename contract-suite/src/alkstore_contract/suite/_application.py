"""Run a worker, and an application that uses tasks in its own transactions."""

from __future__ import annotations

import asyncio
import contextlib
import functools
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_contract._tx_effects import done, traces
from alkstore_contract.expect import expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import MODES, Direct
from alkstore_core import App, DatabaseError, StopToken

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_contract.case import Case
    from alkstore_contract.harness import Caller

T = TypeVar("T")

_OLD = "old snapshot"

operation = functools.partial(prop, decided="Transactions/The caller's", cases=("up to date", _OLD))


async def work(case: Case, app: App, stop: StopToken | None = None) -> None:
    """Run a worker until `stop`, or without one until no job is ready."""
    worker = asyncio.create_task(app.run(burst=stop is None, stop=stop, signals=False))
    try:
        await asyncio.shield(worker)
    finally:
        worker.cancel()
        # On a broken engine, the shutdown lasts until a deadline on the manual clock.
        while not worker.done():
            await case.advance(10)
            await asyncio.wait([worker], timeout=0.05)


class Application:
    """An `App` and a connection. The task `note` appends its argument to `ran`."""

    def __init__(self, case: Case, store: Any, caller: Caller, age: str) -> None:
        self.store, self.app = store, App(store)
        self.ran: list[int] = []
        self._case, self._caller, self._age = case, caller, age

        @self.app.task(name="note")
        async def note(number: int) -> None:
            self.ran.append(number)

        self.note = note

    async def work(self) -> None:
        """Run a worker until no job is ready."""
        await work(self._case, self.app)

    async def take_snapshot(self) -> None:
        """With an old snapshot, hide from the next `commit` what others commit from now on."""
        if self._age == _OLD and not await self._caller.use_snapshot():
            await done((await self._join()).get_job_tx("snapshot", 1))
            if self._case.facts.single_writer:
                # Nobody else can commit while this transaction has written.
                await self._caller.rollback()

    async def commit(self, call: Callable[[Any], Awaitable[T]]) -> T:
        """Pass the joined transaction to `call`, and commit.

        Under an old snapshot the call may fail, and is then retried. Without one, it is first
        rolled back, which must leave nothing behind.
        """
        before = await self._stored()
        if self._age == _OLD:
            with contextlib.suppress(DatabaseError):
                return await self._transact(call, self._caller.commit)
        else:
            await self._transact(call, self._caller.rollback)
        expect_equal(await self._stored(), before, "what is stored after the caller's rollback")
        return await self._transact(call, self._caller.commit)

    async def _transact(
        self, call: Callable[[Any], Awaitable[T]], end: Callable[[], Awaitable[None]]
    ) -> T:
        try:
            result = await call(await self._join())
            await _as_caller(end())
        except Exception:
            await self._caller.rollback()
            raise
        return result

    async def _join(self) -> Any:
        await _as_caller(self._caller.write("row"))
        return self.store.join(self._caller.subject)

    async def _stored(self) -> list[object]:
        session = Direct(self.store, MODES[0]).session
        records = await session.scan_records("", "", 999) if session.stores_records else []
        jobs = await session.dump("jobs", None, 99)
        return [*records, *jobs, await traces(self.store)]


async def _as_caller(call: Awaitable[None]) -> None:
    """Await the caller's own write or commit, which reports a conflict as its driver's error."""
    try:
        await call
    except Exception as error:
        raise DatabaseError(f"the caller's transaction failed: {error}") from error


async def application(case: Case, age: str) -> Application | None:
    """Set up an application, or return `None` if the engine cannot join transactions."""
    if case.facts.sql_join == "none":
        return None
    blocks = case.facts.sql_join == "both" and age != _OLD
    store = await case.store()
    caller = await case.caller("Connection" if blocks else "AsyncSession")
    await caller.rollback()
    return Application(case, store, caller, age)
