"""Hold the first and the last log lines of one run."""

from __future__ import annotations

import json
import os
import time
from collections import deque
from typing import TYPE_CHECKING, Final

from alkstore_core.support.native_threads import native

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from alkstore_core.values import Job

HEAD_BYTES: Final = 8 * 1024
TAIL_BYTES: Final = 24 * 1024
REPLAYED_LINES: Final = 10

_Lock: Final = native("RLock")


class LogBuffer:
    """The log of one run. Any thread may add to it.

    Args:
        ttl: The seconds for which the log outlasts a job that has succeeded or was cancelled.
        now: Returns the engine's time.

    """

    key: str = ""
    """The key of the log's record. It is empty until the first write is prepared."""
    stacks: Sequence[object] = ()
    has_changed: bool = False
    """Whether there are lines or stacks that the stored record does not have yet."""

    def __init__(self, ttl: int, now: Callable[[], float]) -> None:
        self.ttl = ttl
        self.began: float = time.monotonic()
        self._now, self._started_at = now, now()
        self._lock, self._process = _Lock(), os.getpid()
        self._head: list[bytes] = []
        self._tail: deque[bytes] = deque()
        self._head_size = self._tail_size = self._omitted = 0
        self.replayed: deque[bytes] = deque(maxlen=REPLAYED_LINES)
        """The latest lines of a replay, which are left out because an earlier run logged them."""

    @property
    def is_empty(self) -> bool:
        """Whether the run needs no record."""
        return not (self._head or self._tail or self.stacks or self.key)

    def add(self, line: bytes) -> None:
        """Add a line, which is a JSON array."""
        if os.getpid() != self._process:
            return  # In a forked child, the lock may be held by a thread that no longer exists.
        with self._lock:
            self.has_changed = True
            if not self._tail and self._head_size + len(line) <= HEAD_BYTES:
                self._head.append(line)
                self._head_size += len(line)
                return
            self._tail.append(line)
            self._tail_size += len(line)
            while self._tail_size > TAIL_BYTES:
                self._tail_size -= len(self._tail.popleft())
                self._omitted += 1

    def set_stacks(self, stacks: Sequence[object]) -> None:
        """Record the run's current call stacks."""
        if stacks and stacks != self.stacks:
            self.stacks, self.has_changed = stacks, True

    def keep_replayed(self) -> None:
        """Keep the last replayed lines after all, because the replay has not reached its end."""
        lines, self.replayed = self.replayed.copy(), deque(maxlen=REPLAYED_LINES)
        for line in lines:
            self.add(line)

    def encode(self, job: Job, *, complete: bool) -> str:
        """Return the value of the run's record."""
        with self._lock:
            self.has_changed = False
            lines, head, omitted = [*self._head, *self._tail], len(self._head), self._omitted
        # Every job pays for this, and `json.dumps` of a dict takes several times as long.
        stacks = json.dumps(self.stacks) if self.stacks else "[]"
        return (
            f'{{"attempt":{job.attempts},"worker":{json.dumps(job.worker_id)},"ttl":{self.ttl},'
            f'"complete":{"true" if complete else "false"},"stacks":{stacks},'
            f'"from":{self._started_at:.3f},"to":{self._now():.3f},'
            f'"head":{head},"omitted":{omitted},"lines":[{b",".join(lines).decode()}]}}'
        )
