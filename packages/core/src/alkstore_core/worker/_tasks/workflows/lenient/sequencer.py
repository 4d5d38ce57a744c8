"""Make concurrent branches see the outcomes of their checkpoints in the same order in every run.

A checkpoint returns only in its *turn*, and the next turn begins when all branches are blocked
again. If several checkpoints are open, the order of the turns is saved first, and later runs follow
it. Whatever depends on that order then repeats too: which failure wins, and where a branch is
cancelled. A turn is identified by a *token*, which changes if a redrive replaces the outcome. The
token of a turn in which a checkpoint begins, rather than returns, starts with "+".
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import math
from typing import TYPE_CHECKING, Any, Final, TypeVar

from alkstore_core._attempts.exceptions import Retry, Suspended
from alkstore_core._state import keys
from alkstore_core.support.spawning import start_task
from alkstore_core.tasks._running.context import running_job
from alkstore_core.worker._tasks.workflows.engine.checkpoint import MustWait
from alkstore_core.worker._tasks.workflows.engine.current import inside, tick
from alkstore_core.worker._tasks.workflows.engine.live_waits import LiveWaits
from alkstore_core.worker._tasks.workflows.lenient.asyncio_internals import running_loop
from alkstore_core.worker._tasks.workflows.lenient.branches import Sleep
from alkstore_core.worker._tasks.workflows.lenient.noting import settle
from alkstore_core.worker._tasks.workflows.lenient.pacing import Pacing
from alkstore_core.worker._tasks.workflows.lenient.saved_order import SavedOrder, start_of
from alkstore_core.worker._tasks.workflows.lenient.shield import shield
from alkstore_core.worker._tasks.workflows.lenient.timeouts import Sleeps, Timeouts

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine

    from alkstore_core.worker._tasks.workflows.lenient.branches import Branches, Timeout
    from alkstore_core.worker._tasks.workflows.lenient.checkpoint import LenientCheckpoint
    from alkstore_core.worker._tasks.workflows.lenient.redrive import BranchFailures
    from alkstore_core.worker._tasks.workflows.lenient.run_state import LenientState

T = TypeVar("T")

POLL_S: Final = 0.02


class Sequencer:
    """Gives turns to the open checkpoints of one run whose function has asyncio branches."""

    def __init__(
        self,
        workflow: LenientState,
        tasks: Branches,
        failures: BranchFailures,
        suspend: Callable[[list[LenientCheckpoint]], None],
    ) -> None:
        self._workflow = workflow
        self._branches = tasks
        self._failures = failures
        self._suspend = suspend
        self.open: dict[LenientCheckpoint, Any] = {}
        """The asyncio task at each open checkpoint, referenced here so that it is not collected."""
        self._undecided: set[LenientCheckpoint] = set()
        """The checkpoints that are still finding out whether they have to wait."""
        self._blocked: dict[LenientCheckpoint, asyncio.Future[None]] = {}
        self._ready: dict[str, LenientCheckpoint] = {}
        self._unlisted: set[LenientCheckpoint] = set()
        """The checkpoints that have begun, although the saved order does not say so yet."""
        self.order = SavedOrder(workflow, tasks)
        self._timeouts = Timeouts(workflow, tasks)
        self.sleeps = Sleeps(workflow, tasks, self._timeouts)
        self.pacing = Pacing(tasks)
        self._waits: LiveWaits | None = None
        self._latest = ""
        self._cause: LenientCheckpoint | None = None
        self._changed: asyncio.Future[None] | None = None
        self._dispatcher: asyncio.Task[None] | None = None

    async def run(self, point: LenientCheckpoint, work: Callable[[], Coroutine[Any, Any, T]]) -> T:
        """Do a checkpoint's work, and return or raise its outcome in its turn."""
        point.branch.busy_since = None
        point.fields["after"], point.branch.previous = point.branch.previous, point.digest
        self._timeouts.entered(point)
        self.open[point] = asyncio.current_task()
        self._undecided.add(point)
        self._notify()
        try:
            return await shield(self._run(point, work), functools.partial(self._postpone, point))
        finally:
            del self.open[point]
            self._branches.note_moved(point.branch)
            if self._waits is not None and not self.open:
                self._waits.extend_timeout(())
                self._waits.close()
                self._waits = None
            if point in self._unlisted and self._has_ended() and point.has("value"):
                self._workflow.left_over.append(start_of(point))
            self._unlisted.discard(point)
            self.unblock(point)

    async def begin(self, point: LenientCheckpoint, *, is_retry: bool) -> None:
        """Wait until a checkpoint may have an effect.

        Saved outcomes go first, because one of them may cancel this branch. If an earlier run had
        already begun the step, it begins at the same place in the saved order.
        """
        workflow = self._workflow
        if not is_retry:
            point.token = start_of(point)
            point.due = math.inf if workflow.is_unordered else -math.inf
        # A pending cancellation must be saved before the work that follows it.
        cancels = (each.cancels for each in self._blocked)
        if is_retry or workflow.history or workflow.is_unordered or any(cancels):
            await self._take(point)
            self._undecided.add(point)
        else:
            self._unlisted.add(point)
        point.due = 0
        await self.pacing.note_losers(point, self.open)

    def unblock(self, point: LenientCheckpoint) -> None:
        """Let other checkpoints take their turns while this one calls its function."""
        self._undecided.discard(point)
        self._notify()

    def defer(self, timeout: Timeout) -> bool:
        """Return whether a timeout whose time has come must wait for a turn; see `timeouts.py`."""
        if self._has_ended() or not self._timeouts.defer(timeout, list(self.open)):
            return False
        self._notify()
        return True

    async def _take(self, point: LenientCheckpoint) -> None:
        """Wait for a checkpoint's turn or, if it has no token, until its wait may be over."""
        if self._has_ended():
            raise Suspended
        self.order.arrived(point)
        loop = asyncio.get_running_loop()
        self._blocked[point] = turn = loop.create_future()
        self._offer(point)
        try:
            await turn
        finally:
            self._blocked.pop(point, None)
            self._ready.pop(point.token, None)
        if self._has_ended():
            raise Suspended
        if not point.token:
            return
        for message in point.cancels:
            self.open[point].cancel(message)
        if point.cancels:
            self._branches.has_scheduled = True  # The cancellation needs one more callback.
            await loop.create_future()

    def release(self) -> None:
        """Raise `Suspended` in the blocked checkpoints, because the run has ended."""
        for point in list(self._blocked):
            self._wake(point)
        for timeout in self._timeouts.deferred():
            timeout.expire()

    async def emptied(self) -> None:
        """Wait until no checkpoint is open."""
        while self.open and self._dispatcher is not None:
            await asyncio.wait((self._dispatcher,))

    async def _run(self, point: LenientCheckpoint, work: Callable[[], Coroutine[Any, Any, T]]) -> T:
        while True:
            try:
                value = await work()
            except MustWait:
                point.token = ""
                self._waits = self._waits or LiveWaits(self._workflow, self._notify)
                self._waits.add(point)
            except Exception:
                await self._take(point)
                raise
            else:
                await self._take(point)
                return value
            await self._take(point)
            point.token = point.digest  # Its wait may have ended.

    def _postpone(self, point: LenientCheckpoint, message: object) -> bool:
        """Postpone a cancellation until the checkpoint's turn, if another branch asks for it."""
        workflow = self._workflow
        if inside.get() is point or workflow.is_interrupted():
            return False
        if running_job.get(None) is not workflow.context:
            # The function must not go on without this checkpoint, even if it catches the error.
            workflow.ending = workflow.ending or Retry(f"{point} was cancelled from outside")
            return False
        if any(branch.timed_out > point.entered for branch in point.branch.lineage()):
            workflow.timed_out = str(point)
            if point not in self._blocked:
                return False  # No checkpoint may follow, so the step need not finish.
        self.open[point].uncancel()
        if not point.cancels:
            point.cancelled_at = tick()
            point.cause, point.cancel_token = self._cause, keys.digest(self._latest + point.name)
            if point.cancel_token + "-" in workflow.history:
                workflow.history.pop(point.digest, None)  # Release 0.4 has saved the turn again.
            if point.cancel_token == point.digest and point.digest not in workflow.history:
                point.cancel_token += "-"  # Otherwise a replay would mistake it for a sleep's end.
        point.cancels.append(message)
        if point in self._blocked:
            self._ready.pop(point.token, None)
            self._offer(point)
        self._notify()
        return True

    def _offer(self, point: LenientCheckpoint) -> None:
        if point.cancels:
            point.token, point.due = point.cancel_token, 0
        if point.token:
            self._ready[point.token] = point
        self.unblock(point)

    def _wake(self, point: LenientCheckpoint) -> None:
        self._ready.pop(point.token, None)
        if not (turn := self._blocked.pop(point)).done():
            turn.set_result(None)

    def _has_ended(self) -> bool:
        return self._workflow.ending is not None or self._workflow.is_over

    def _notify(self) -> None:
        if self._dispatcher and self._dispatcher.get_loop() is not running_loop():
            self._dispatcher = self._changed = None  # A plain function has started another loop.
        if self._changed is not None and not self._changed.done():
            self._changed.set_result(None)
        if self._dispatcher is None and self._has_work() and running_loop():
            token = inside.set(self)  # The new task is not a branch.
            self._dispatcher = start_task(self._dispatch())
            self._dispatcher.add_done_callback(self._dispatched)
            inside.reset(token)

    def _dispatched(self, dispatcher: asyncio.Task[None]) -> None:
        if dispatcher is self._dispatcher:
            self._dispatcher = None
        if not dispatcher.cancelled() and isinstance(error := dispatcher.exception(), Exception):
            self._workflow.ending = error
        self._notify()

    def _has_work(self) -> bool:
        return bool(self.open) or self._has_timeout()

    def _has_timeout(self) -> bool:
        saved = None if self._has_ended() else self._timeouts.find(self.order.head())
        return bool(saved or self._timeouts.deferred())

    def _is_blocked(self) -> bool:
        return 0 < len(self._blocked) == len(self.open)

    async def _dispatch(self) -> None:
        # Watch the branches first: on a busy event loop, a step's rival can end before they settle.
        for branch in self._branches.take_moved():
            self._branches.note_moved(branch)
            self.pacing.watch(branch, self._notify)
        while self._has_work():
            self._changed = changed = asyncio.get_running_loop().create_future()
            await settle(self._branches)
            for branch in self._branches.take_moved():
                self.sleeps.name(branch)
                self.pacing.watch(branch, self._notify)
            with contextlib.suppress(Suspended):
                must_poll, left = False, None
                if self._has_ended():
                    self.release()
                elif not self._undecided:
                    must_poll = bool(self._ready) or self._is_blocked() or self._has_timeout()
                    must_poll = must_poll or (left := self.sleeps.seconds_left()) == 0
                    if await self._end_waits() or (must_poll and await self._advance()):
                        continue
                    if self._waits is not None:
                        self._waits.arm()
                # Poll, because nothing reports a busy branch's end or the worker's shutdown.
                must_poll |= self._interrupt_cancelled()
                if self._has_work():
                    await asyncio.wait((changed,), timeout=POLL_S if must_poll else left)

    async def _end_waits(self) -> bool:
        """Wake the checkpoints whose wait has ended. Return whether the waits were checked."""
        if (waits := self._waits) is None:
            return False
        waits.extend_timeout(each.called_at for each in self.open if each not in self._blocked)
        if not waits.is_due() or self.order.head() in self._ready:
            return False
        for point in await waits.ended([each for each in self._blocked if not each.token]):
            if point in self._blocked and not point.token:
                self._undecided.add(point)
                self._wake(point)
        return True

    def _interrupt_cancelled(self) -> bool:
        """Deliver postponed cancellations if the worker stops the job. Return whether any exist."""
        # A `TaskGroup` cancels its tasks only once, so it does not pass on the worker's own
        # cancellation to those that have postponed the first one.
        late = [each for each in self.open if each.cancels]
        for point in late if self._workflow.is_interrupted() else ():
            # A second cancellation would end a step's wait for its thread.
            if not self.open[point].cancelling():
                self.open[point].cancel(point.cancels[0])
                point.cancels = []
        return bool(late)

    async def _advance(self) -> bool:
        """Begin or save the next turn, or suspend the job. Return false to wait for a branch."""
        ready, timeouts, head = self._ready, self._timeouts, self.order.head()
        if head and head not in ready and not self._may_go_on(timeouts.find(head)):
            # A new checkpoint may have taken the place of the one that is missing.
            is_new = (each.startswith("+") and each not in self._workflow.history for each in ready)
            return any(is_new) and self._workflow.check_pace()
        token = next((t for t in self._workflow.history if t in ready or timeouts.find(t)), "")
        if timeout := timeouts.find(token):
            return self._may_go_on(timeout) and await self._expire(timeout, token)
        if token:
            return self._give_turn(ready[token])
        if deferred := timeouts.deferred() or self.sleeps.overdue(ready.values()):
            await self._expire(deferred[0], None)
        elif ready:
            first = ready[(tokens := self._earliest())[0]]
            has_rival = len(self.open) > 1 or self._branches.busy() or timeouts.are_racing(first)
            if has_rival or first.cancels:
                await self._save(first, tokens)
            else:
                return self._give_turn(first)
        elif self._is_blocked() and not self.order.has_time(self._blocked):
            self._suspend(list(self._blocked))
        else:
            return False
        return True

    def _earliest(self) -> list[str]:
        due = min((point.due for point in self._ready.values()), default=0)
        return [token for token, point in self._ready.items() if point.due == due]

    def _give_turn(self, point: LenientCheckpoint) -> bool:
        if self.pacing.delay(point):
            return False
        self.order.take(point.token)
        self._latest, self._cause = point.token, point.cause if point.cancels else point
        self._wake(point)
        return True

    def _may_go_on(self, saved: Timeout | None) -> bool:
        """Return whether to stop waiting for a saved turn, which may be that of a timeout.

        A timeout that may limit a library's I/O keeps its real time, because that I/O may now
        succeed, or the saved turn may depend on its end.
        """
        timeouts = self._timeouts
        if isinstance(saved, Sleep):
            return True
        if saved and (saved in timeouts.deferred() or timeouts.limits_branches(saved)):
            return True
        others = [each for each in timeouts.deferred() if not timeouts.limits_branches(each)]
        for timeout in others:
            timeout.expire()
        return not (others or self.order.has_time(self._blocked))

    async def _expire(self, timer: Timeout, saved: str | None) -> bool:
        point = self._timeouts.as_failure(timer, saved or self._timeouts.new_token(timer))
        point.sequencer = self
        if saved is None:
            # List the ready checkpoints too, or a loop around a short timeout would starve them.
            ready = (
                [] if timer.name and timer not in self._timeouts.deferred() else self._earliest()
            )
            await self._save(point, [point.token, *ready])
        self.order.take(point.token)
        self._latest, self._cause = point.token, point
        self._failures.left(point)
        timer.expire()
        return True

    async def _save(self, point: LenientCheckpoint, tokens: list[str]) -> None:
        begun = [start_of(each) for each in self._unlisted if each not in self._blocked]
        self._unlisted.clear()
        await self.order.append(point, begun, tokens)
