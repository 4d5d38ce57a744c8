"""Run jobs that may crash the process one at a time, across all workers of an event loop.

Such jobs are called *suspects*. A crash costs every claimed job an attempt, started or not. A
worker that claims suspects therefore releases them, which restores the attempt, and their queue
waits for its turn. That queue is then claimed one job at a time, until a claim returns no
suspect. An idle process keeps the first suspect and runs it at once.

The other queues pause meanwhile, but for a limited time, so that a long job cannot stall every
queue. Two suspects never run together, however long they take.

A job whose claim has left its large payload unread is a suspect too. It is most likely to crash as
it starts, so its turn ends after `LARGE_S`. It could otherwise wait forever for another large job.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
import time
from typing import TYPE_CHECKING, Final

from alkstore_core._worker.jobs.suspects import is_suspect, was_interrupted

if TYPE_CHECKING:
    from collections.abc import Callable, Generator, Sequence

    from alkstore_core._store.jobs import JobHandle
    from alkstore_core._store.process.timers import Alarm
    from alkstore_core._worker.state import Route, Run

DRAIN_S: Final = 30.0
"""The most seconds that a job suspected of crashing waits for the running jobs to finish."""

PAUSE_S: Final = 60.0
"""The most seconds that other queues pause so that jobs suspected of crashing can run alone.

This includes `DRAIN_S`.
"""

LARGE_S: Final = 30.0
"""The most seconds for which a job counts as a suspect only because of its size."""

RECENT_S: Final = 60.0
"""Seconds for which a crash counts as recent, from the claim of a job that it interrupted.

During that time, other overdue jobs on their last attempt also run alone; see `is_suspect`.
"""

CLAIMS_S: Final = 0.25
"""The most seconds to delay rerunning a crashed job while other workers finish claiming."""


class _Line:
    """The workers of one event loop, and the line of queues that have jobs suspected of crashing.

    The queues take turns to run those jobs alone.
    """

    def __init__(self) -> None:
        self.members: set[Isolation] = set()
        self.routes: dict[Route, Isolation] = {}
        self.crash_seen_at = -math.inf
        self.draining = self.paused = False
        self._timers: list[asyncio.TimerHandle] = []

    def enter(self, route: Route, member: Isolation) -> None:
        if not self.routes:
            loop = asyncio.get_running_loop()
            self.draining = self.paused = True
            self._timers = [
                loop.call_later(DRAIN_S, self._end_drain),
                loop.call_later(PAUSE_S, self._end_pause),
            ]
        self.routes[route] = member

    def leave(self, route: Route) -> None:
        self.routes.pop(route, None)
        if not self.routes:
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
            member.alarm.ring()


_lines: dict[asyncio.AbstractEventLoop, _Line] = {}


class Isolation:
    """Coordinates one worker with the others, so that jobs suspected of crashing run alone.

    Args:
        claims: Returns the claims that the worker would lose in a crash.
        alarm: Wakes the worker's loop, which then checks again what it may claim.

    """

    def __init__(self, claims: Callable[[], list[JobHandle]], alarm: Alarm) -> None:
        self.claims = claims
        self.alarm = alarm
        self.not_claiming = asyncio.Event()
        self.not_claiming.set()
        self.is_starting = False
        """Whether the worker has claimed jobs that `claims` does not return yet."""
        self.is_absent = False
        """Whether this worker's database is unreachable, so other shards must not wait for it."""
        self._line = _Line()
        self._turn: asyncio.TimerHandle | None = None

    @contextlib.contextmanager
    def joined(self) -> Generator[None]:
        """Coordinate with the other workers of the running loop for the length of the block."""
        loop = asyncio.get_running_loop()
        line = self._line = _lines.setdefault(loop, self._line)
        line.members.add(self)
        try:
            yield
        finally:
            line.members.remove(self)
            self.step_aside()
            if not line.members:
                del _lines[loop]

    def step_aside(self) -> None:
        """Stop other workers from waiting for this one and its jobs suspected of crashing.

        Its queues leave the waiting line. Each rejoins when such a job is next claimed from it.
        """
        self.is_absent = True
        for route in [route for route, member in self._line.routes.items() if member is self]:
            self._line.leave(route)
        self.progressed()

    @property
    def is_active(self) -> bool:
        """Whether any queue on this event loop has jobs that are suspected of crashing."""
        return bool(self._line.routes)

    def next_route(self) -> Route | None:
        """Return this worker's queue that may now run a job suspected of crashing, if any.

        Only the queue that has waited longest, among all workers of the event loop, may do so, and
        only after its previous suspected job has finished.
        """
        for route, member in self._line.routes.items():
            return route if member is self and route.suspect not in self.claims() else None
        return None

    def has_suspects(self, route: Route) -> bool:
        """Return whether a queue is waiting to run jobs that are suspected of crashing."""
        return route.more_suspects and route in self._line.routes

    def is_drained(self) -> bool:
        """Return whether a job suspected of crashing may stop waiting for other jobs to finish.

        It may once no worker is running or claiming jobs, or after `DRAIN_S`.
        """
        return not self._line.draining or self._is_idle()

    def is_ready_for(self, route: Route) -> bool:
        """Return whether a suspected job that this worker is just claiming would run alone."""
        return not self.is_absent and self.next_route() is route and self._is_idle(claimer=self)

    def _is_idle(self, claimer: Isolation | None = None) -> bool:
        return not any(
            member.claims()
            or member.is_starting
            or not (member.not_claiming.is_set() or member is claimer)
            for member in self._line.members
            if not member.is_absent
        )

    def allows(self, route: Route) -> bool:
        """Return whether a queue may run ordinary jobs while suspected jobs are being run alone."""
        line = self._line
        if line.paused or route not in line.routes:
            return not line.paused
        # The pause of all queues is over, but this queue is in line to run jobs suspected of
        # crashing. It may run ordinary jobs only if it is first in line, its suspected job is still
        # running, and it has no more of them as far as we know.
        return route is next(iter(line.routes)) and not (route.more_suspects or self.next_route())

    def progressed(self) -> None:
        """Wake the worker that is next to run a suspected job. It may be waiting for our jobs."""
        if (first := next(iter(self._line.routes.values()), self)) is not self:
            first.alarm.ring()

    def suspects(self, runs: Sequence[Run]) -> list[Run]:
        """Return the claimed jobs that may crash the process, and so must run alone."""
        again = [run for run in runs if run.job.attempts > 1 or not run.size]
        if not again:
            return []
        if _any_interrupted(again):
            self._line.crash_seen_at = time.monotonic()
        return [run for run in again if not run.size or self.may_have_crashed(run)]

    def may_have_crashed(self, run: Run) -> bool:
        """Return whether a job is a suspect because of its earlier attempts."""
        recent = self._crash_is_recent()
        return is_suspect(run.job, silent_retries=run.route.silent_retries, recent_crash=recent)

    def request_isolation(self, route: Route) -> None:
        """Add a queue to the line of those waiting to run their jobs suspected of crashing."""
        route.more_suspects = True
        if route not in self._line.routes:
            self._line.enter(route, self)

    def run_suspect(self, route: Route, suspect: JobHandle | None) -> None:
        """Record the suspected job that a queue now runs alone. With `None`, it leaves the line."""
        route.suspect = suspect
        route.more_suspects = False
        if self._turn is not None:
            self._turn.cancel()
        if suspect is None:
            self._line.leave(route)

    def run_large(self, run: Run) -> None:
        """Like `run_suspect`, for a job whose large payload has been read."""
        self.run_suspect(run.route, run.handle)
        if not self.may_have_crashed(run):
            loop = asyncio.get_running_loop()
            self._turn = loop.call_later(LARGE_S, self._end_turn, run.route)

    def _end_turn(self, route: Route) -> None:
        route.suspect = None
        self.alarm.ring()

    async def before_start(self, runs: Sequence[Run]) -> None:
        """Before rerunning a crashed job, wait briefly for other workers to finish claiming.

        After a restart all workers claim at once, and the job may crash the process immediately.
        The wait lets them release their own crashed jobs, which would otherwise lose an attempt.
        """
        if self._crash_is_recent() and _any_interrupted(runs):
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(CLAIMS_S):
                    for member in tuple(self._line.members):
                        await member.not_claiming.wait()

    def _crash_is_recent(self) -> bool:
        return time.monotonic() - self._line.crash_seen_at < RECENT_S


def _any_interrupted(runs: Sequence[Run]) -> bool:
    return any(was_interrupted(run.job, silent_retries=run.route.silent_retries) for run in runs)
