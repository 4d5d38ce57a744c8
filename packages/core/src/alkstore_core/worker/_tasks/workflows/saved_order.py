"""Save the order of the turns of asyncio branches, and notice when a replay departs from it."""

from __future__ import annotations

import itertools
import zlib
from typing import TYPE_CHECKING, Final

from alkstore_core._records import record
from alkstore_core.worker._tasks.workflows import timeouts

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.checkpoint import Checkpoint
    from alkstore_core.worker._tasks.workflows.run_state import RunState

_NOT_OUTCOMES: Final = ("+", timeouts.MARK)


def start_of(point: Checkpoint) -> str:
    """Return the token of the turn in which a checkpoint begins its first attempt."""
    return "+" + point.digest


class SavedOrder:
    """One run's position in `RunState.history`."""

    def __init__(self, workflow: RunState) -> None:
        self._workflow = workflow
        self._passed: set[str] = set()
        """The saved turns that this run went on without, and no longer waits for."""
        self._has_departed = False

    def head(self) -> str | None:
        """Return the saved turn that should come next."""
        return next((each for each in self._workflow.history if each not in self._passed), None)

    def arrived(self, point: Checkpoint) -> None:
        """Note that a checkpoint waits for its turn."""
        if point.token in self._passed:
            self._passed.clear()  # They were only late, so follow the order again.
        # Skip the saved beginnings of the attempts that are over.
        history, start = self._workflow.history, start_of(point)
        retries = [each for each in history if each.startswith(start)] if point.has("tries") else []
        for token in {start, *retries} - {point.token}:
            history.pop(token, None)

    def take(self, token: str) -> None:
        """Note that a turn begins. That of a checkpoint without any rival is not listed."""
        workflow, earlier = self._workflow, []
        if token in workflow.history:
            earlier = list(itertools.takewhile(token.__ne__, workflow.history))
            self._passed.update(earlier)
            del workflow.history[token]
        if not token.startswith(_NOT_OUTCOMES):
            self._has_departed |= not all(each.startswith(_NOT_OUTCOMES) for each in earlier)
            if self._has_departed:
                # With a checksum, two runs that depart in the same way still agree.
                workflow.order = zlib.crc32(token.encode(), workflow.order)

    async def append(self, point: Checkpoint, begun: list[str], tokens: list[str]) -> None:
        """Save the turns that have already `begun`, and those that come next."""
        workflow = self._workflow
        await point.flush()  # These turns may depend on a deadline or a failed attempt.
        key, ttl = workflow.next_order_key(), workflow.task.status_ttl
        await point.decide(record(key, begun + tokens, ttl, point.ref))
        workflow.read_order()
        for token in begun:
            del workflow.history[token]
