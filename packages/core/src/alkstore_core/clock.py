"""Clocks that measure time in whole Unix seconds."""

from __future__ import annotations

import asyncio
import contextlib
import threading
import time
from typing import TYPE_CHECKING, Protocol

from alkstore_core.integers import saturating_add
from alkstore_core.support.durations import (
    to_seconds,
    whole_seconds,
)
from alkstore_core.support.spawning import call_on, set_done

if TYPE_CHECKING:
    from datetime import timedelta

_SLICE = 1.0
_SETTLE_ITERATIONS = 5
_SETTLE_TIMEOUT = 10.0
_POLL = 0.05


class Clock(Protocol):
    """A time source that replaces the engine's own clock."""

    def now(self) -> int:
        """Return the time in Unix seconds, rounded down. May be called from any thread."""

    async def sleep_until(self, t: int) -> None:
        """Wait until `now() >= t`. Always yield to the event loop, even if `t` has passed."""


class SystemClock:
    """The host's wall clock."""

    def now(self) -> int:
        """Return the host's time in Unix seconds."""
        return int(time.time())

    async def sleep_until(self, t: int) -> None:
        """Wait until the Unix time `t`.

        The clock is checked every second, so a clock adjustment or a resume from suspend is noticed
        within a second.
        """
        await asyncio.sleep(0)
        while (remaining := t - time.time()) > 0:  # noqa: ASYNC110 - there is no event to await.
            await asyncio.sleep(min(remaining, _SLICE))


class ManualClock:
    """A test clock that moves only on `advance`. Stores, loops and threads can share it."""

    def __init__(self, start: int = 1_700_000_000) -> None:
        self._now = self._start = start
        self._lock = threading.Lock()
        self._sleepers: set[_Sleeper] = set()

    def now(self) -> int:
        """Return the clock's current time in Unix seconds."""
        return self._now

    async def sleep_until(self, t: int) -> None:
        """Wait until the clock has been advanced to `t`. Safe to cancel."""
        sleeper = _Sleeper(t)
        with self._lock:
            if t > self._now:
                self._sleepers.add(sleeper)
            else:
                set_done(sleeper.woken)
        try:
            await sleeper.woken
        finally:
            with self._lock:
                self._sleepers.discard(sleeper)
            sleeper.resumed()
        # If `t` had already passed, nothing above has yielded to the event loop.
        if sleeper.report is None:
            await asyncio.sleep(0)

    async def advance(self, seconds: int | timedelta) -> None:
        """Move the clock forward and wait for each woken task to reach its next `await`.

        The time changes in one step. Tasks with earlier deadlines wake first, and may be on other
        event loops. The time stops at 2**63-1.

        Raises:
            ValueError: `seconds` is negative. The time is unchanged.
            TimeoutError: a sleeping task's loop did not run for 10 real seconds. The time has still
                advanced.

        """
        if to_seconds(seconds) < 0:
            raise ValueError(f"cannot move the clock backwards: advance({seconds})")
        loop = asyncio.get_running_loop()
        with self._lock:
            self._now = saturating_add(self._now, whole_seconds(seconds))
            due = sorted((s for s in self._sleepers if s.due <= self._now), key=lambda s: s.due)
            self._sleepers.difference_update(due)
            for sleeper in due:
                sleeper.report = loop, loop.create_future()
        for sleeper in due:
            call_on(sleeper.loop, set_done, sleeper.woken)
        await asyncio.sleep(0)
        deadline = loop.time() + _SETTLE_TIMEOUT
        while due := [sleeper for sleeper in due if not sleeper.is_settled()]:
            if loop.time() > deadline:
                raise TimeoutError(
                    f"{len(due)} sleeping tasks did not wake, because their event loop is blocked"
                )
            # A sleeping task never resumes if its event loop closes, so wait with a timeout and
            # check again.
            reports = [report[1] for sleeper in due if (report := sleeper.report)]
            await asyncio.wait(reports, timeout=_POLL)


class _Sleeper:
    """One `sleep_until` call. It completes the future in `report` when its task has resumed."""

    def __init__(self, due: int) -> None:
        self.due = due
        self.loop = asyncio.get_running_loop()
        self.woken: asyncio.Future[None] = self.loop.create_future()
        self.report: tuple[asyncio.AbstractEventLoop, asyncio.Future[None]] | None = None

    def is_settled(self) -> bool:
        """Return whether the task has resumed, or never will."""
        return self.loop.is_closed() or self.report is None or self.report[1].done()

    def resumed(self) -> None:
        """Report to `advance` once the calling task has had time to reach its next `await`."""
        if self.report is not None:
            self._count_down(_SETTLE_ITERATIONS)

    def _count_down(self, turns: int) -> None:
        # Wait several loop iterations: the woken task resumes in the first, but tasks that await it
        # resume later.
        with contextlib.suppress(RuntimeError):  # One of the two loops is closed.
            if turns:
                self.loop.call_soon(self._count_down, turns - 1)
            elif self.report is not None:
                loop, settled = self.report
                loop.call_soon_threadsafe(set_done, settled)
