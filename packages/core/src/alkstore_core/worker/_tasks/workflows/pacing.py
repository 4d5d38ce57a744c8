"""Keep a saved step from overtaking the I/O, sleeps and polls that it has lost to.

Those awaits have no names, and are too many to save a turn for each. So a step saves how many were
left when its turn came, and a replay holds it back until no more are left. It also saves how many
polls it has outlasted. Repeating those takes as long as the step did, and seldom matters, so a job
is *paced* only after a replay without them has taken another path; see `RunState.check_pace`.
"""

from __future__ import annotations

import asyncio
import bisect
import contextvars
import functools
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.worker._tasks.workflows import branches
from alkstore_core.worker._tasks.workflows.branches import tick

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core.worker._tasks.workflows.branches import Branch, Branches
    from alkstore_core.worker._tasks.workflows.checkpoint import Checkpoint

MARGIN_S: Final = 1.0


class Pacing:
    """Orders the steps of one run against what its asyncio branches await outside steps."""

    def __init__(self, tasks: Branches) -> None:
        self._branches = tasks
        self._watched: dict[Branch, tuple[asyncio.Future[Any], Callable[[Any], None]]] = {}
        self._outside: set[Branch] = set()
        self._began = self._woke_at = _time()
        self._woke = self._cancelled = 0
        """The `tick` at which such an await last ended, and at which one was last cancelled."""
        self._polls: list[int] = []
        """The `tick` at the end of each poll, and of each task whose last await was outside."""
        self._held_since: float | None = None
        self._held: set[str] = set()
        self._extension = 0.0
        """The seconds that have been added to the task's timeout."""

    def watch(self, branch: Branch, notify: Callable[[], None]) -> None:
        """Call `notify` when the `await` of a blocked branch ends."""
        if (awaited := branch.awaited()) is None or branch in self._watched:
            return
        if self._branches.is_outside(branch):
            self._outside.add(branch)
        # A heartbeat has no checkpoints, so it cannot choose between any.
        is_poll = bool(branch.latest) and branch.is_sleeping()
        callback = functools.partial(self._woken, branch, is_poll, notify)
        self._watched[branch] = awaited, callback
        awaited.add_done_callback(callback, context=contextvars.Context())

    def close(self) -> None:
        """Stop watching, because a task of the application can outlive the run."""
        while self._watched:
            awaited, callback = self._watched.popitem()[1]
            awaited.remove_done_callback(callback)

    def delay(self, point: Checkpoint) -> bool:
        """Return whether to put off a checkpoint's turn."""
        if point.kind not in {"step", "transaction"} or not point.has("value"):
            return False
        workflow, saved = point.workflow, point.get("turn")
        left = {"sleeps": len(self._branches.sleeps), "awaits": len(self._outside)}
        polls = len(self._polls) - bisect.bisect(self._polls, point.entered)
        if saved is None:
            if self._woke > point.entered:
                seconds, cancelled = self._woke_at - self._began, self._cancelled > point.entered
                fields = {**left, "polls": polls, "seconds": seconds, "cancelled": cancelled}
                point.defer(point.write("turn", None, **fields))
                workflow.has_raced = True
            return False
        workflow.has_raced = True
        has_rivals = any(count > saved.get(kind, count) for kind, count in left.items())
        lacks_polls = bool(self._outside) and polls < saved.get("polls", 0)
        if (has_rivals or (lacks_polls and workflow.is_paced)) and self._hold(point, saved):
            return True
        workflow.has_overtaken |= has_rivals or lacks_polls
        return False

    def _woken(
        self, branch: Branch, is_poll: bool, notify: Callable[[], None], awaited: Any
    ) -> None:
        if self._watched.pop(branch, None) is None:
            return
        if branch in self._outside:
            self._outside.remove(branch)
            self._woke, self._woke_at, task = tick(), _time(), branch.task()
            if awaited.cancelled():
                self._cancelled = self._woke
            elif is_poll or task is None or task.done():
                self._polls.append(self._woke)
        self._branches.note_moved(branch)
        notify()

    def _hold(self, point: Checkpoint, saved: dict[str, Any]) -> bool:
        """Wait, but not much longer than the earlier run did: a new await may never end."""
        workflow, sleeps = point.workflow, list(self._branches.sleeps.values())
        seconds: float = saved["seconds"] + MARGIN_S
        if point.name not in self._held and len(sleeps) == 1 == len(self._outside):
            is_timed = any(each.live_timeouts() for each in list(self._branches.tasks.values()))
            has_ended = not (saved["sleeps"] or saved.get("cancelled") or is_timed)
            if has_ended and sleeps[0].due < _time() + seconds:
                sleeps[0].expire()  # There is no doubt which sleep it was, so do not wait again.
        self._held.add(point.name)
        seconds += branches.MAX_GRACE_S * workflow.is_paced
        workflow.run.ends_at += max(seconds - self._extension, 0)
        self._extension = max(seconds, self._extension)
        self._held_since = self._held_since or _time()
        return _time() < self._held_since + seconds


def _time() -> float:
    return asyncio.get_running_loop().time()
