"""Find where a job's threads and coroutines are. No variable or source text is read."""

from __future__ import annotations

import itertools
import sys
import threading
import weakref
from contextvars import ContextVar
from types import CoroutineType
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.support.frames import (
    LIBRARIES,
    WORKER_PACKAGES,
    module_of,
    running_frames,
    waiting_frames,
)
from alkstore_core.support.logs import is_own
from alkstore_core.support.native_threads import is_patched
from alkstore_core.support.policy.error_text import storable_error

if TYPE_CHECKING:
    import asyncio
    from types import FrameType

LONG_S: Final = 2
"""The seconds after which a running job's stacks are sampled."""
MAX_STACKS: Final = 5
MAX_FRAMES: Final = 30
MAX_SAMPLED: Final = 200
"""How many of a job's threads and coroutines are examined, since it may have thousands."""

_STARTERS: Final = {"asyncio.events", "alkstore_core._worker.threads"}
"""The modules that call a job's code. The frames outside theirs are the worker's."""

Stack = tuple[tuple[str, int, str, bool], ...]
"""The fields of each `Frame`, from the outermost one."""

STACK_SOURCES: Final[ContextVar[StackSources]] = ContextVar("alkstore_stacks")


class StackSources(set[Any]):
    """The threads that now work for a job, and the coroutines that it has started."""

    coroutines: weakref.WeakKeyDictionary[Any, None] | None = None

    def sample(self, task: asyncio.Task[Any], package: str) -> list[Stack]:
        """Return the distinct stacks of the job that `task` runs, the most telling one first."""
        threads = map(thread_frames, self.copy())
        found = filter(None, itertools.chain(threads, map(waiting_frames, self._roots(task))))
        distinct = {
            tuple((id(each.f_code), each.f_lasti) for each in frames): frames
            for frames in itertools.islice(found, MAX_SAMPLED)
        }
        ordered = sorted(distinct.values(), key=_is_delegating)
        stacks = [stack for frames in ordered if (stack := shown(frames, package))]
        own = [stack for stack in stacks if any(in_app for *_, in_app in stack)]
        return list(dict.fromkeys(own or stacks))[:MAX_STACKS]

    def is_in(self, task: asyncio.Task[Any], frames: list[FrameType]) -> bool:
        """Return whether a thread with these frames is running one of the job's coroutines."""
        return any(each in frames for root in self._roots(task) for each in waiting_frames(root))

    def _roots(self, task: asyncio.Task[Any]) -> list[Any]:
        # `keyrefs` is safe while another thread adds a coroutine.
        started = self.coroutines.keyrefs() if self.coroutines else ()
        return [task.get_coro(), *(each() for each in started)]


def current_thread() -> Any:
    """Return the caller's thread id or, under gevent, its greenlet."""
    return sys.modules["gevent"].getcurrent() if is_patched() else threading.get_ident()


def watch_coroutine(coroutine: object) -> None:
    """Sample a coroutine with the calling job, whose own chain of awaits does not lead to it."""
    if (sources := STACK_SOURCES.get(None)) is not None and type(coroutine) is CoroutineType:
        if sources.coroutines is None:
            sources.coroutines = weakref.WeakKeyDictionary()
        sources.coroutines[coroutine] = None


def thread_frames(thread: Any) -> list[FrameType]:
    """Return the frames of a job in a result of `current_thread`, innermost first."""
    frames = running_frames(thread)
    return [*itertools.takewhile(lambda frame: module_of(frame) not in _STARTERS, frames)]


def shown(frames: list[FrameType], package: str) -> Stack:
    """Describe frames that begin with the innermost one, and leave out alkstore's."""
    rows = [_row(each, package) for each in reversed(frames) if not is_own(module_of(each))]
    if len(rows) > MAX_FRAMES:
        # Keep the application's innermost frame, however deep the libraries around it are.
        half = MAX_FRAMES // 2
        outer, inner = rows[:-half], rows[-half:]
        end = max((index + 1 for index, (*_, in_app) in enumerate(outer) if in_app), default=0)
        rows = outer[: max(end, half)][-half:] + inner
    return tuple(rows)


def _row(frame: FrameType, package: str) -> tuple[str, int, str, bool]:
    file = frame.f_code.co_filename
    # Generated code has a file name in angle brackets.
    is_library = file.startswith((*LIBRARIES, "<")) or "site-packages" in file
    in_app = not is_library or module_of(frame).partition(".")[0] == package
    return storable_error(file), frame.f_lineno or 0, storable_error(frame.f_code.co_name), in_app


def _is_delegating(frames: list[FrameType]) -> bool:
    """Return whether a caller waits in the worker's code, as for a thread or for its branches."""
    modules = (each for each in map(module_of, frames) if not each.startswith("asyncio."))
    return next(modules, "").startswith(WORKER_PACKAGES)
