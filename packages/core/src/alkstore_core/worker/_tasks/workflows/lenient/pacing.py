"""Keep a replayed step from finishing before the I/O, sleeps and polls that first beat it.

These *outside awaits* have no names, and are too many to save a turn for each. So a step saves how
many were still pending at its turn, and a replay delays the step until no more than that are
pending. A step also saves how many polls ended while it ran. Repeating those takes as long as the
step did and seldom matters, so a job is *paced* (repeats them) only after a replay without them has
taken another path; see `LenientState.check_pace`.
"""

from __future__ import annotations

import asyncio
import bisect
import contextvars
import functools
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.worker._tasks.workflows.engine.current import tick
from alkstore_core.worker._tasks.workflows.lenient import branches

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from alkstore_core.worker._tasks.workflows.lenient.branches import Branch, Branches
    from alkstore_core.worker._tasks.workflows.lenient.checkpoint import LenientCheckpoint

MARGIN_S: Final = 1.0


class Pacing:
    """Orders the steps of one run against what its asyncio branches await outside steps."""

    def __init__(self, tasks: Branches) -> None:
        self._branches = tasks
        self._watched: dict[Branch, tuple[asyncio.Future[Any], Callable[[Any], None]]] = {}
        self._outside: set[Branch] = set()
        self._began = self._woke_at = _time()
        self._woke = self._cancelled = 0
        """The `tick` at which an outside await last ended, and at which one was last cancelled."""
        self._slept = 0
        """The `tick` at which a sleep last ended."""
        self._reads: list[int] = []
        """The `tick` at the end of each await of a loop that may poll without sleeping."""
        self._polls: list[int] = []
        """The `tick` at the end of each poll, and of each task that ended on an outside await."""
        self._left_at: dict[Branch, float] = {}
        """When each branch finished its last outside await, in order, unless it sleeps again."""
        self._delayed_since: float | None = None
        self._delayed: set[str] = set()
        self._noted: set[str] = set()
        self._extension = 0.0
        """The seconds that have been added to the task's timeout."""

    def watch(self, branch: Branch, notify: Callable[[], None]) -> None:
        """Call `notify` when the `await` of a blocked branch ends."""
        if (awaited := branch.awaited()) is None or branch in self._watched:
            return
        if awaited.done():
            self._branches.note_moved(branch)  # It is about to run.
            return
        if self._branches.is_outside(branch):
            self._outside.add(branch)
        if is_sleep := branch.is_sleeping():
            self._left_at.pop(branch, None)
        # A branch without checkpoints, such as a heartbeat, cannot affect which ones are reached.
        ends = (self._polls if is_sleep else self._reads) if branch.latest else []
        callback = functools.partial(self._woken, branch, is_sleep, ends, notify)
        self._watched[branch] = awaited, callback
        awaited.add_done_callback(callback, context=contextvars.Context())

    def close(self) -> None:
        """Stop watching, because a task of the application can outlive the run."""
        while self._watched:
            awaited, callback = self._watched.popitem()[1]
            awaited.remove_done_callback(callback)

    def delay(self, point: LenientCheckpoint) -> bool:
        """Return whether to postpone a checkpoint's turn."""
        if not point.has("value") and (point.cancels or point.token.startswith("+")):
            return False  # This turn starts or cancels the checkpoint, and has no outcome.
        workflow, saved = point.workflow, point.get("rivals")
        if saved is None or point.name in self._noted:
            self._note(point, is_final=True)
            return False
        workflow.has_raced, now = True, self._counts(point)
        has_rivals = any(now[kind] > saved[kind] for kind in ("sleeps", "awaits"))
        # The number of awaits in one request varies, so sleeps are the better measure.
        measure = "polls" if saved["polls"] else "reads"
        lacks_polls = bool(self._outside) and now[measure] < saved[measure]
        is_paced = workflow.is_paced or (saved["lost"] and not point.cancels)
        if (has_rivals or (lacks_polls and is_paced)) and self._keep_waiting(
            point, saved, is_paced
        ):
            return True
        workflow.has_overtaken |= has_rivals or lacks_polls
        if not (saved["final"] or has_rivals or lacks_polls):
            self._note(point, is_final=True)
        return False

    async def note_losers(
        self, point: LenientCheckpoint, others: Iterable[LenientCheckpoint]
    ) -> None:
        """Save the counts of the checkpoints that `point` leaves behind, which may get no turn."""
        losers = [
            each
            for each in (others if self._woke or self._outside else ())
            if each.cancels or (each is not point and point.branch in each.branch.lineage())
            if not each.has("rivals")
        ]
        if losers:
            await asyncio.sleep(0)  # Let `_woken` run, which comes after the woken branch.
        for each in losers:
            self._note(each, is_final=bool(each.cancels))

    def note_suspended(self, points: Iterable[LenientCheckpoint]) -> None:
        """Save the counts of the waiting checkpoints so far. Polls restart in the next run."""
        self._polls.clear()
        self._reads.clear()
        for point in points:
            if not point.has("rivals"):
                self._note(point, is_final=False)

    def _note(self, point: LenientCheckpoint, *, is_final: bool) -> None:
        """Save the counts of the outside awaits that beat a checkpoint, as its `rivals` record."""
        if self._woke < point.entered or (point.cancels and point.name in self._noted):
            return
        fields = {
            "seconds": self._woke_at - self._began,
            "settled": next(reversed(self._left_at.values()), self._began) - self._began,
            "slept": self._slept > point.entered > self._cancelled,
            "final": is_final,
            "lost": bool(point.cancels),
        }
        point.defer(point.write("rivals", None, **self._counts(point), **fields))
        point.workflow.has_raced = True
        self._noted.add(point.name)

    def _counts(self, point: LenientCheckpoint) -> dict[str, int]:
        """Count the pending outside awaits, and those that ended since a checkpoint was entered."""
        return {
            "sleeps": len(self._branches.sleeps),
            "awaits": len(self._outside),
            "polls": len(self._polls) - bisect.bisect(self._polls, point.entered),
            "reads": len(self._reads) - bisect.bisect(self._reads, point.entered),
        }

    def _woken(
        self,
        branch: Branch,
        is_sleep: bool,
        ends: list[int],
        notify: Callable[[], None],
        awaited: Any,
    ) -> None:
        if self._watched.pop(branch, None) is None:
            return
        if branch in self._outside:
            self._outside.remove(branch)
            self._woke, self._woke_at, task = tick(), _time(), branch.task()
            self._left_at.pop(branch, None)
            self._left_at[branch] = self._woke_at
            if awaited.cancelled():
                self._cancelled = self._woke
            else:
                (self._polls if task is None or task.done() else ends).append(self._woke)
                self._slept = self._woke if is_sleep else self._slept
            if branch.latest:
                self.watch(branch, notify)  # The sequencer may be waiting for the database.
        self._branches.note_moved(branch)
        notify()

    def _keep_waiting(
        self, point: LenientCheckpoint, saved: dict[str, Any], is_paced: bool
    ) -> bool:
        """Return whether to keep delaying a turn, up to a limit, as an await may never end."""
        workflow, sleeps = point.workflow, list(self._branches.sleeps.values())
        seconds: float = saved["seconds" if is_paced else "settled"] + MARGIN_S
        if point.name not in self._delayed and len(sleeps) == 1 == len(self._outside):
            is_timed = any(each.live_timeouts() for each in list(self._branches.tasks.values()))
            has_ended = saved["slept"] and not (saved["sleeps"] or is_timed)
            if has_ended and sleeps[0].due < _time() + seconds:
                sleeps[0].expire()  # Only this sleep can be the one that won, so end it now.
        self._delayed.add(point.name)
        seconds += branches.MAX_GRACE_S * workflow.is_paced
        workflow.run.ends_at += max(seconds - self._extension, 0)
        self._extension = max(seconds, self._extension)
        self._delayed_since = self._delayed_since or _time()
        return _time() < self._delayed_since + seconds


def _time() -> float:
    return asyncio.get_running_loop().time()
