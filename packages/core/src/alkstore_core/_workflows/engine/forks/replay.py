"""Index what earlier runs have saved about branches, and repeat the order of their outcomes.

Branches can share variables, such as a list or a budget, so that order is part of the workflow's
state. Each outcome has a numbered *turn*, which is saved before its branch receives the outcome.
The number is part of the record's key, so two overlapping deliveries cannot save different orders.
A *token* is the string that identifies an outcome in every run.
"""

from __future__ import annotations

import heapq
import json
from typing import TYPE_CHECKING, Any, Final, Generic, NamedTuple, TypeVar

from alkstore_core._store.job_records import layout
from alkstore_core._store.records import record
from alkstore_core._workflows.engine.checkpoint import FORMAT
from alkstore_core.support.stored_names import TURN_PART

if TYPE_CHECKING:
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.run_state import RunState
    from alkstore_core.spi import RecordWrite

_PARTS: Final = {"value", "turn", "begun", "tries", "until", "waited", "children", "items"}

S = TypeVar("S")


class Moment(NamedTuple):
    """When a branch received an outcome, or would have if the job had never been suspended."""

    time: float
    occurred: float = 0
    """When the outcome occurred. A signal can come before its branch waits for it."""
    wall: float = 0
    """The same time by the sender's clock, which breaks ties between outcomes."""


class Turn(NamedTuple):
    """The place of an outcome in the order in which branches get their outcomes."""

    number: int
    moment: Moment
    name: str


class Replay:
    """An index of a job's saved checkpoints by branch. The task function is the branch ""."""

    def __init__(self, workflow: RunState) -> None:
        saved = workflow.saved
        self._entered = workflow.entered
        self.turn_prefix = f"{layout.steps(workflow.context.ref)}{TURN_PART}"
        self.turns: dict[str, Turn] = {}
        """The saved turns, by checkpoint prefix, or by the `items` key for the start of a fork."""
        self.branches: set[str] = set()
        """The branches that have entered a checkpoint."""
        self.whole: set[str] = set()
        """The branches that ended without a checkpoint, which 1.0 saved like a step."""
        self._ordered: dict[str, list[str]] = {}
        self._steps: dict[str, list[str]] = {}
        self._latest: dict[str, tuple[float, int, str]] = {}
        numbered = {}
        for key, stored in saved.items():
            part = key.rpartition(".")[2]
            if part in _PARTS and stored.value.startswith(FORMAT):
                self._read(part, json.loads(stored.value))
            elif key.startswith(self.turn_prefix):
                numbered[int(key.removeprefix(self.turn_prefix))] = json.loads(stored.value)
        self.last_turn = max(numbered, default=0)
        self.taken = 0
        """The highest turn number that a branch has taken in this run, in any fork."""
        versions = {each.version for each in saved.values()}
        for number, (version, token, branch, name, moment) in sorted(numbered.items()):
            # Ignore a turn whose outcome a redrive has deleted or another delivery has replaced.
            if version in versions:
                self.turns.setdefault(token, Turn(number, Moment(*moment), name))
                self._ordered.setdefault(branch, []).append(name)

    def is_behind(self, branch: str) -> bool:
        """Return whether a branch has yet to enter the last checkpoint that it has saved."""
        return branch in self._latest and self.last(branch) not in self._entered

    def last(self, branch: str) -> str:
        """Return the name of the last checkpoint that a branch has saved."""
        return self._latest[branch][2]

    def unreached_step(self, branch: str) -> str | None:
        """Return a step that a branch has saved but has not reached in this run, if any."""
        steps = self._steps.get(branch, ()) if self.is_behind(branch) else ()
        return next((each for each in steps if each not in self._entered), None)

    def has_turn_ahead(self, branch: str) -> bool:
        """Return whether a branch has a saved turn whose checkpoint it has not reached yet."""
        names = self._ordered.get(branch, ()) if self.is_behind(branch) else ()
        return any(each not in self._entered for each in names)

    def _read(self, part: str, fields: dict[str, Any]) -> None:
        name, branch = fields["name"], fields.get("branch", "")
        if fields["kind"] == "branch":
            self.whole.add(branch)
        if fields["kind"] == "branch" or "inserted" in fields:
            return
        if part in {"value", "items"} and fields["kind"] not in {"wait_for", "receive"}:
            self._steps.setdefault(branch, []).append(name)
        self.branches.update((branch, *fields.get("losers", ())))
        place = fields["to"] or fields["from"], fields["n"], name
        self._latest[branch] = max(self._latest.get(branch, place), place)


class Turns(Generic[S]):
    """Gives out, one at a time, the turns within the outermost fork, whose name is `fork`."""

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
