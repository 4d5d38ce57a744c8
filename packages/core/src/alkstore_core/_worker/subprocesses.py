"""Notice when a job stops waiting for an asyncio subprocess that it has started.

If the job then fails, the subprocess is killed, because it would overlap the retry. Any other
subprocess is left alone: it may be a browser or a server that later jobs share.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
from typing import TYPE_CHECKING, Any

from alkstore_core.support.job_calls import CALLS

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    import psutil

    from alkstore_core.support.job_calls import Calls


class Subprocess:
    """Watches one way to wait for a subprocess of the attempt or event with the calls `owner`."""

    def __init__(self, process: asyncio.subprocess.Process, owner: Calls) -> None:
        self._process, self._owner = process, owner
        self._abandoned_in: tuple[Calls, ...] = ()
        self._killed: list[psutil.Process] = []

    def kill(self) -> None:
        """Kill the process with its descendants, such as the commands of a shell."""
        import psutil  # noqa: PLC0415 - slow to import.

        if self._killed or self._process.returncode is not None:
            return
        with contextlib.suppress(psutil.Error):
            root = psutil.Process(self._process.pid)
            self._killed = [root, *root.children(recursive=True)]
        for each in self._killed:
            # A process that this user may not kill is waited for all the same.
            with contextlib.suppress(psutil.Error):
                each.kill()

    def is_ending(self) -> bool:
        """Return whether a killed process has yet to end."""
        return any(map(_is_alive, self._killed))

    def watch(self, target: object, name: str) -> None:
        """Note whether the latest call of a method of the process or its pipe was cancelled."""
        wait: Callable[..., Awaitable[object]] = getattr(target, name)

        async def watched(*args: Any, **kwargs: Any) -> object:
            self._set_abandoned(())
            try:
                return await wait(*args, **kwargs)
            except asyncio.CancelledError:
                if self._owner in (blocks := CALLS.get()):
                    self._set_abandoned(blocks)
                raise

        setattr(target, name, watched)

    def _set_abandoned(self, blocks: tuple[Calls, ...]) -> None:
        for calls in self._abandoned_in:
            calls.processes.pop(self, None)
        self._abandoned_in = blocks
        for calls in blocks:
            calls.processes[self] = None


def _is_alive(process: psutil.Process) -> bool:
    import psutil  # noqa: PLC0415 - slow to import.

    try:
        return bool(process.is_running() and process.status() != psutil.STATUS_ZOMBIE)
    except psutil.Error:
        return False


def _watch(process: asyncio.subprocess.Process, owner: Calls) -> None:
    # Watch each separately, because a task that reads the output may outlast a cancelled `wait`.
    reads = ("read", "readexactly", "readuntil")
    for target, names in (
        (process, ("wait", "communicate")),
        (process.stdin, ("drain",)),
        (process.stdout, reads),
        (process.stderr, reads),
    ):
        watcher = Subprocess(process, owner)
        for name in names if target is not None else ():
            watcher.watch(target, name)


@functools.cache
def track_subprocesses() -> None:
    """Watch the subprocesses that jobs start from now on, on any event loop."""
    initialize = asyncio.subprocess.Process.__init__

    @functools.wraps(initialize)
    def initialize_and_watch(process: Any, *args: Any, **kwargs: Any) -> None:
        initialize(process, *args, **kwargs)
        if blocks := CALLS.get():
            _watch(process, blocks[0])

    asyncio.subprocess.Process.__init__ = initialize_and_watch  # type: ignore[assignment, method-assign]
