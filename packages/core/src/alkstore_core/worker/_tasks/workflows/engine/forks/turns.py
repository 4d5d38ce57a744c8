"""Give branches their outcomes one at a time, and in the same order in every run.

Branches can share variables, such as a list or a budget, so that order is part of the workflow's
state. Each outcome has a numbered *turn*, which is saved before its branch receives the outcome.
The number is part of the record's key, so two overlapping deliveries cannot save different orders.
A *token* is the string that identifies an outcome in every run.
"""

from __future__ import annotations

import heapq
from typing import TYPE_CHECKING, Generic, TypeVar

from alkstore_core._store.records import record
from alkstore_core.worker._tasks.workflows.engine.forks.replay import Turn

if TYPE_CHECKING:
    from alkstore_core.spi import RecordWrite
    from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint
    from alkstore_core.worker._tasks.workflows.engine.forks.replay import Moment, Replay

S = TypeVar("S")


class Turns(Generic[S]):
    """The turns that are still to come within the outermost fork, whose name is `fork`."""

    def __init__(self, replay: Replay, fork: str) -> None:
        self._replay = replay
        self._last_saved = replay.last_turn
        saved = replay.turns.items()
        self._heap = sorted((t.number, key) for key, t in saved if t.name.startswith(f"{fork}/"))
        self._skipped: set[str] = set()
        self._ready: dict[str, S] = {}
        self.taken = 0
        """The highest turn number that a branch has taken."""

    def is_replaying(self) -> bool:
        """Return whether a turn that an earlier run saved is still to come."""
        return bool(self._heap) and self._heap[0][0] <= self._last_saved

    def is_new(self, token: str) -> bool:
        """Return whether an outcome's turn was created in this run."""
        turn = self._replay.turns.get(token)
        return turn is not None and turn.number > self._last_saved

    def reserve(self, point: Checkpoint, token: str, version: str, moment: Moment) -> RecordWrite:
        """Append a turn for the outcome whose record has `version`. Later turns wait for it."""
        replay = self._replay
        replay.last_turn = number = replay.last_turn + 1
        replay.turns[token] = Turn(number, moment, point.name)
        heapq.heappush(self._heap, (number, token))
        # If it replaces a skipped sleep, `offer` must not queue it too.
        self._skipped.discard(token)
        key, ttl = f"{replay.turn_prefix}{number}", point.workflow.task.status_ttl
        return record(
            key, [version, token, point.fork_branch.name, point.name, moment], ttl, point.ref
        )

    def offer(self, token: str, branch: S) -> None:
        """Note that a branch waits for its turn, which has been saved."""
        self._ready[token] = branch
        if token in self._skipped:
            heapq.heappush(self._heap, (self._replay.turns[token].number, token))

    def take(self) -> S | None:
        """Return the branch whose turn it is, if that is ready."""
        if self._heap and self._heap[0][1] in self._ready:
            number, token = heapq.heappop(self._heap)
            self.taken = max(self.taken, number)
            self._replay.taken = max(self._replay.taken, number)
            return self._ready.pop(token)
        return None

    def next_name(self) -> str:
        """Return the name of the checkpoint whose turn it is."""
        return self._replay.turns[self._heap[0][1]].name

    def skip(self) -> None:
        """Skip the next saved turn, whose checkpoint a deploy has removed or moved after a wait."""
        self._skipped.add(heapq.heappop(self._heap)[1])
