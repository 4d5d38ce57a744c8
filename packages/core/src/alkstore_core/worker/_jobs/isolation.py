"""Run jobs that may crash the process one at a time, across all workers of an event loop.

A crash costs every claimed job an attempt, started or not. A worker that claims suspects therefore
releases them, which restores the attempt, and waits for its turn. It then claims one job at a time
until it gets one that is no suspect.

The other workers pause meanwhile, but for a limited time, so that a long job cannot stall every
queue. Two suspects never run together, however long they take.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
import time
from typing import TYPE_CHECKING, Final

from alkstore_core.worker._jobs.suspects import is_suspect, was_interrupted

if TYPE_CHECKING:
    from collections.abc import Callable, Generator, Sequence

    from alkstore_core.jobs import JobHandle

DRAIN_S: Final = 30.0
"""How long the first suspect waits for running jobs to finish."""

PAUSE_S: Final = 60.0
"""How long workers without suspects stop claiming, including `DRAIN_S`."""

RECENT_S: Final = 60.0
"""How long an interrupted job counts as evidence that others were interrupted too."""

CLAIMS_S: Final = 0.25
"""How long an interrupted job waits for the claims that other workers have in flight."""


class _Group:
    """The workers of one event loop. The first one in `line` has the turn."""

    def __init__(self) -> None:
        self.members: set[Isolation] = set()
        self.line: list[Isolation] = []
        self.crash_seen_at = -math.inf
        self.draining = self.paused = False
        self._timers: list[asyncio.TimerHandle] = []

    def enter_line(self, member: Isolation) -> None:
        if not self.line:
            loop = asyncio.get_running_loop()
            self.draining = self.paused = True
            self._timers = [
                loop.call_later(DRAIN_S, self._end_drain),
                loop.call_later(PAUSE_S, self._end_pause),
            ]
        self.line.append(member)

    def leave_line(self, member: Isolation) -> None:
        if member in self.line:
            self.line.remove(member)
        if not self.line:
            for timer in self._timers:
                timer.cancel()
        self._wake_all()

    def _end_drain(self) -> None:
        self.draining = False
        self._wake_all()

    def _end_pause(self) -> None:
        self.paused = False
        self._wake_all()

    def _wake_all(self) -> None:
        for member in self.members:
            member.wake()


_groups: dict[asyncio.AbstractEventLoop, _Group] = {}


class Isolation:
    """One worker's part in isolating suspects.

    Args:
        held: Returns the claims that the worker would lose in a crash.
        wake: Makes the worker call `allowance` again.

    """

    def __init__(self, held: Callable[[], list[JobHandle]], wake: Callable[[], None]) -> None:
        self.held = held
        self.wake = wake
        self.silent_retries = False
        self.not_claiming = asyncio.Event()
        self.not_claiming.set()
        self._group = _Group()
        self._suspect: JobHandle | None = None
        self._more_suspects = False

    @contextlib.contextmanager
    def joined(self) -> Generator[None]:
        """Coordinate with the other workers of the running loop for the length of the block."""
        loop = asyncio.get_running_loop()
        group = self._group = _groups.setdefault(loop, self._group)
        group.members.add(self)
        try:
            yield
        finally:
            group.members.remove(self)
            group.leave_line(self)
            if not group.members:
                del _groups[loop]

    @property
    def has_turn(self) -> bool:
        """Whether this worker is first in line and its previous suspect has finished."""
        line = self._group.line
        return bool(line) and line[0] is self and self._suspect not in self.held()

    def allowance(self, free: int) -> int:
        """Return how many of its `free` slots the worker may fill now."""
        group = self._group
        if not group.line:
            return free
        if self not in group.line:
            return 0 if group.paused else free
        if group.line[0] is not self:
            return 0
        if not self.has_turn:
            # Its suspect is running. The rest of the queue resumes unless suspects head it.
            return 0 if group.paused or self._more_suspects else free
        if group.draining and any(
            member.held() or not member.not_claiming.is_set() for member in group.members
        ):
            return 0
        return min(free, 1)

    def progressed(self) -> None:
        """Wake the worker that may be waiting for this one's jobs to finish."""
        if self._group.line and self._group.line[0] is not self:
            self._group.line[0].wake()

    def suspects(self, handles: Sequence[JobHandle]) -> list[JobHandle]:
        """Return the claimed jobs that must run in isolation."""
        again = [handle for handle in handles if handle.job.attempts > 1]
        if not again:
            return []
        if self._any_interrupted(again):
            self._group.crash_seen_at = time.monotonic()
        recent = time.monotonic() - self._group.crash_seen_at < RECENT_S
        return [
            handle
            for handle in again
            if is_suspect(handle.job, silent_retries=self.silent_retries, recent_crash=recent)
        ]

    def request_turn(self) -> None:
        """Queue up to run suspects."""
        self._more_suspects = True
        if self not in self._group.line:
            self._group.enter_line(self)

    def use_turn(self, suspect: JobHandle | None) -> None:
        """Record the suspect that runs now, or pass the turn on if there is none left."""
        self._suspect = suspect
        self._more_suspects = False
        if suspect is None:
            self._group.leave_line(self)

    async def before_start(self, handles: Sequence[JobHandle]) -> None:
        """Let other workers release their suspects before an interrupted job starts.

        After a restart all workers claim at once, and the job may crash the process immediately.
        """
        recent = time.monotonic() - self._group.crash_seen_at < RECENT_S
        if recent and self._any_interrupted(handles):
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(CLAIMS_S):
                    for member in tuple(self._group.members):
                        await member.not_claiming.wait()

    def _any_interrupted(self, handles: Sequence[JobHandle]) -> bool:
        silent = self.silent_retries
        return any(was_interrupted(handle.job, silent_retries=silent) for handle in handles)
