"""The asyncio tasks and timeouts that a task function has started; see `noting.py`."""

from __future__ import annotations

import asyncio
import contextlib
import sys
import weakref
from contextvars import copy_context
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._attempts.exceptions import Suspended
from alkstore_core.worker._tasks.workflows.engine.current import tick
from alkstore_core.worker._tasks.workflows.lenient import asyncio_internals

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator
    from types import FrameType

GRACE_S: Final = 1.0
"""Real seconds that a job first waits for a busy branch, before it is suspended without it."""
MAX_GRACE_S: Final = 30.0
LOCK_SHARE: Final = 0.2
"""The share of the grace period for a branch at a lock, which a waiting branch probably holds."""

_ASYNCIO: Final = ("asyncio.", "anyio.")


class Branch:
    """One asyncio task of a task function."""

    def __init__(self, task: asyncio.Task[Any] | None, parent: Branch | None) -> None:
        self.task: Callable[[], Any] = weakref.ref(task) if task else lambda: None
        self.parent = parent
        self.born = tick()
        self.timeouts: list[weakref.ref[Timeout]] = []
        """Weak references, since a timeout refers to the task. Its timer keeps it alive."""
        self.timed_out = 0
        """The `tick` at which one of its timeouts last expired."""
        self.busy_since: float | None = None
        self.latest = ""
        """Identifies the last checkpoint that this branch or a descendant entered, or is ""."""
        self.previous: str = parent.previous if parent else ""
        """The digest of this branch's last checkpoint. Initially, it is the parent's value."""
        self.is_member = False
        """Whether this branch's task was created by an `asyncio.gather` of the workflow."""
        self.spans_fork: bool = parent is not None and parent.spans_fork
        """Whether this branch or its parent was running during a `map`, `parallel` or `race`."""

    def lineage(self) -> Iterator[Branch]:
        """Yield this branch, the one that started it, and so on."""
        branch: Branch | None = self
        while branch is not None:
            yield branch
            branch = branch.parent

    def is_busy(self) -> bool:
        """Return whether this branch awaits something other than a checkpoint or other tasks."""
        awaited = self.awaited()
        if awaited is None or isinstance(awaited, asyncio.Task) or _is_gather(awaited):
            return awaited is not None and _has_plain_future(awaited)
        if any(map(_has_plain_future, self.waited_tasks())):
            return True
        calls = self._asyncio_calls()
        joins = {
            name for module, name in calls if module in {"asyncio.tasks", "asyncio.taskgroups"}
        }
        # From Python 3.12 on, `wait_for` runs its coroutine in the caller's task.
        has_own_task = calls[-1][1] == "wait_for" and sys.version_info < (3, 12)
        return not has_own_task and joins <= {"sleep", "wait_for"}

    def is_acquiring(self) -> bool:
        """Return whether this branch waits for an asyncio lock or semaphore."""
        return self._asyncio_calls()[-1] == ("asyncio.locks", "acquire")

    def is_consuming(self) -> bool:
        """Return whether this branch has checkpoints, and waits at an asyncio queue."""
        return bool(self.latest) and "asyncio.queues" in dict(self._asyncio_calls())

    def is_idle(self) -> bool:
        """Return whether this branch waits at an asyncio event, or for anyio's task group."""
        # Only the outermost call: anyio's I/O uses both too.
        outermost = self._asyncio_calls()[1:2]
        return any(module == "asyncio.locks" or name == "__aexit__" for module, name in outermost)

    def is_sleeping(self) -> bool:
        """Return whether this branch is in `asyncio.sleep`."""
        return self._asyncio_calls()[-1] == ("asyncio.tasks", "sleep")

    def may_set_deadline(self) -> bool:
        """Return whether its sleep may be a deadline: it has checkpoints, or races with some."""
        task, parent = self.task(), self.parent
        if self.latest or parent is None or not parent.latest:
            return bool(self.latest)
        # `as_completed` adds a callback, which a background task of the application lacks.
        callbacks = asyncio_internals.callbacks(task)
        modules = (getattr(callback, "__module__", None) for callback, _ in callbacks)
        return task in parent.waited_tasks() or (
            parent.is_consuming() and "asyncio.tasks" in modules
        )

    def is_stranded(self) -> bool:
        """Return whether this branch belongs to the workflow, and waits at a queue or a lock."""
        is_own = self.latest or self.is_member
        return bool(is_own) and self._asyncio_calls()[-1][0] in {"asyncio.locks", "asyncio.queues"}

    def has_time(self, grace: float, now: float) -> bool:
        """Return whether this branch has been busy for less than its share of `grace` seconds."""
        self.busy_since = self.busy_since or now
        share = LOCK_SHARE if self.is_acquiring() else 1
        return now < self.busy_since + grace * share

    def unwind(self) -> None:
        """Raise `Suspended` from `gather` or `wait`, which could otherwise treat it as a result."""
        if (awaited := self.awaited()) is None or awaited.done() or not self.latest:
            return
        if _is_gather(awaited) or ("asyncio.tasks", "wait") in self._asyncio_calls():
            awaited.set_exception(Suspended())

    def awaited(self) -> asyncio.Future[Any] | None:
        """Return the future that this branch awaits, unless it is running or at a checkpoint."""
        awaited = asyncio_internals.awaited(self.task())
        return awaited if isinstance(awaited, asyncio.Future) else None

    def live_timeouts(self) -> list[Timeout]:
        """Return the timeouts that surround its current `await`, outermost first."""
        return [each for ref in self.timeouts if (each := ref()) and not each.cancelled()]

    def waited_tasks(self) -> Collection[Any]:
        """Return what it has passed to `asyncio.wait`, if it is in that call."""
        for module, frame in self._frames():
            if (module, frame.f_code.co_name) == ("asyncio.tasks", "wait"):
                return asyncio_internals.waited_in(frame)
        return ()

    def function_name(self) -> str:
        """Return the name of the innermost function that it is in, apart from asyncio's own."""
        names = [
            f.f_code.co_name for module, f in self._frames() if not module.startswith(_ASYNCIO)
        ]
        return names[-1] if names else ""

    def _asyncio_calls(self) -> list[tuple[str, str]]:
        calls = ((module, frame.f_code.co_name) for module, frame in self._frames())
        return [("", ""), *(call for call in calls if call[0].startswith(_ASYNCIO))]

    def _frames(self) -> Iterator[tuple[str, FrameType]]:
        call = (task := self.task()) and task.get_coro()
        while (frame := getattr(call, "cr_frame", None)) is not None:
            yield frame.f_globals.get("__name__", ""), frame
            call = call.cr_await


class Timeout:
    """The timer of a branch's `asyncio.timeout`, `wait_for`, `wait` or `as_completed`."""

    handle: asyncio.TimerHandle
    name = ""
    """Identifies the timer in every run, if it must outlast a suspension; see `timeouts.py`."""
    seconds = 0.0

    def __init__(self, branch: Branch, callback: Callable[[], object]) -> None:
        self.branch = branch
        self._callback = callback
        self._context = copy_context()

    @property
    def due(self) -> float:
        """The event loop's time at which the timer expires."""
        # uvloop returns a plain handle for a delay of less than a millisecond.
        return self.handle.when() if hasattr(self.handle, "when") else 0

    def cancelled(self) -> bool:
        """Return whether it has expired, or its block has ended."""
        return self.handle.cancelled()

    def expire(self) -> None:
        """Trigger the timeout now, whether that is before or after its due time."""
        if not self.cancelled():
            self.branch.timed_out = tick()
            self.handle.cancel()
            self._context.run(self._callback)


class Sleep(Timeout):
    """The timer of a branch's `asyncio.sleep`."""

    def expire(self) -> None:
        """End the sleep now."""
        self.handle.cancel()
        with contextlib.suppress(asyncio.InvalidStateError):  # It has just ended by itself.
            self._callback()


class Branches:
    """The asyncio tasks of one call of a task function, whose own task is `root`."""

    def __init__(self, root: asyncio.Task[Any] | None) -> None:
        self.root = Branch(root, None)
        self.starter = self.root
        """The parent of a new task. An eager one runs before `create_task` has returned it."""
        self.has_scheduled = False
        self.sleeps: dict[asyncio.Future[Any] | None, Sleep] = {}
        """Each pending `asyncio.sleep` by its future."""
        self.older: list[Branch] = []
        """The main task of a plain function's own loop, which began before the tracking did."""
        self._moved: weakref.WeakKeyDictionary[Branch, None] | None = None
        self.defer: Callable[[Timeout], bool] | None = None
        """Called with each timeout that is due. Returns true to postpone its expiry."""
        self.tasks = weakref.WeakKeyDictionary({root: self.root} if root else {})

    def current(self) -> Branch:
        """Return the branch that is running."""
        if (task := asyncio.current_task()) is None:
            return self.root
        return self.tasks.get(task) or self.tasks.setdefault(task, Branch(task, self.starter))

    def busy(self) -> list[Branch]:
        """Return the branches that await something other than a checkpoint or another branch."""
        return [branch for branch in list(self.tasks.values()) if branch.is_busy()]

    def is_outside(self, branch: Branch) -> bool:
        """Return whether a branch awaits something, such as I/O, whose order is not saved."""
        if branch.is_busy():
            return not (branch.is_acquiring() or branch.is_consuming())
        return any(each not in self.tasks for each in branch.waited_tasks())

    def note_moved(self, branch: Branch) -> None:
        """Note that a branch has started, or has left an `await`."""
        if self._moved is not None:
            self._moved[branch] = None

    def take_moved(self) -> list[Branch]:
        """Return the branches that have started or left an `await` since the last call."""
        moved = [*self.tasks.values(), *self.older] if self._moved is None else list(self._moved)
        self._moved = weakref.WeakKeyDictionary()
        return moved

    def others(self) -> list[Branch]:
        """Return the unfinished branches with checkpoints, apart from the caller's lineage."""
        own, tasks = set(self.current().lineage()), list(self.tasks.items())
        return [each for task, each in tasks if each.latest and not (task.done() or each in own)]

    def note_members(self) -> None:
        """Set `is_member` on each branch, while the `gather` calls can still be inspected."""
        for branch in list(self.tasks.values()):
            is_own = branch.latest or branch.is_member
            for task in asyncio_internals.members(branch.awaited()) if is_own else ():
                if task in self.tasks and asyncio_internals.is_made_by_gather(task):
                    self.tasks[task].is_member = True

    def note_fork(self) -> None:
        """Note that the running branch calls `map`, `parallel` or `race` beside the others."""
        for branch in set(self.tasks.values()).difference(self.current().lineage()):
            branch.spans_fork = True


def _is_gather(future: asyncio.Future[Any]) -> bool:
    return type(future).__module__ == "asyncio.tasks" and not isinstance(future, asyncio.Task)


def _has_plain_future(future: Any) -> bool:
    if _is_gather(future):
        return any(map(_has_plain_future, asyncio_internals.members(future)))
    return not (future.done() or isinstance(future, asyncio.Task))
