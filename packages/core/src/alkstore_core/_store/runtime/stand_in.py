"""Renew claims and leases from a thread, whenever a store's event loop has not done so in time.

A job may block the loop, a transaction may hold SQLite's write lock, or the worker may have stopped
while a job's thread runs on. A process has one such thread, the *stand-in*. It connects to the
database only for the length of a renewal.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from typing import TYPE_CHECKING, Final, Protocol

from alkstore_core.clock import SystemClock
from alkstore_core.support.logs import event
from alkstore_core.support.native_threads import native, new_event_loop, start_native_thread
from alkstore_core.support.platforms import register_at_fork
from alkstore_core.support.spawning import start_task
from alkstore_core.support.untraced import untraced

if TYPE_CHECKING:
    from alkstore_core.spi import Engine, Session

TICK_S: Final = 0.25
TRY_AGAIN_S: Final = 1.0

STALL_S: Final = 1.0
"""A timer that fires this late shows that the process has stalled."""

ASK_S: Final = 3.0
"""After a stall, the seconds to wait for a renewal, because a supervisor may have stood in."""

_log = logging.getLogger("alkstore_core.worker")


class Holder(Protocol):
    """Holds claims or a lease. The stand-in's thread calls these methods."""

    def is_done(self) -> bool:
        """Return whether nothing is left to renew, now or later."""

    def is_late(self, now: float) -> bool:
        """Return whether less than half of a claim or lease is left."""

    def defer(self, engine: Engine) -> bool:
        """Renew with `Engine.defer_renewal`, and return whether that has worked."""

    async def renew(self, session: Session) -> None:
        """Renew in the database."""


def has_real_clock(engine: Engine) -> bool:
    """Return whether an engine's claims expire while the process stalls."""
    return engine.clock is None or isinstance(engine.clock, SystemClock)


class _StandIn:
    def __init__(self) -> None:
        self._lock = native("allocate_lock")()
        self._holders: dict[Holder, Engine] = {}
        self._is_running = False
        self._failing: set[Holder] = set()

    def serve(self, holder: Holder, engine: Engine) -> None:
        """Stand in for `holder` until it is done."""
        if not has_real_clock(engine):
            return
        with self._lock:
            self._holders[holder] = engine
            is_first, self._is_running = not self._is_running, True
        if is_first:
            try:
                start_native_thread(self._main, "alkstore-stand-in")
            except RuntimeError as error:
                self._is_running = False
                _warn(error)

    def _main(self) -> None:
        with contextlib.closing(new_event_loop()) as loop:
            loop.run_until_complete(self._watch())

    async def _watch(self) -> None:
        renewals: dict[Engine, asyncio.Task[None]] = {}
        while True:
            renewals = {engine: task for engine, task in renewals.items() if not task.done()}
            with self._lock:
                self._holders = {h: e for h, e in self._holders.items() if not h.is_done()}
                if not (self._holders or renewals):
                    self._is_running = False
                    return
                late = {h: e for h, e in self._holders.items() if h.is_late(time.monotonic())}
            self._failing.intersection_update(late)
            for engine in set(late.values()):
                holders = {h: _defer(h, engine) for h in late if late[h] is engine}
                if engine not in renewals:
                    renewals[engine] = start_task(self._renew(engine, holders))
            await asyncio.sleep(TICK_S)

    async def _renew(self, engine: Engine, holders: dict[Holder, bool]) -> None:
        """Renew through a twin of `engine`. `holders` says whose renewals are already deferred."""
        try:
            if (twin := engine.twin()) is None:
                return
            with untraced():
                await twin.open()
                try:
                    for holder in holders:
                        await holder.renew(twin.auto)
                finally:
                    await twin.close()
        except Exception as error:  # noqa: BLE001 - renewals must go on after any error.
            if new := {h for h, is_deferred in holders.items() if not is_deferred} - self._failing:
                self._failing |= new
                _warn(error)
            await asyncio.sleep(TRY_AGAIN_S)


def _defer(holder: Holder, engine: Engine) -> bool:
    try:
        return holder.defer(engine)
    except OSError:  # The twin may still be in time, and reports it if it is not.
        return False


def _warn(error: Exception) -> None:
    text = "cannot renew claims and leases from a separate thread: %s"
    _log.warning(text, error, extra=event("heartbeat.stand_in_failed"))


STAND_IN: Final = _StandIn()
register_at_fork(after_in_child=STAND_IN.__init__)  # type: ignore[misc]
