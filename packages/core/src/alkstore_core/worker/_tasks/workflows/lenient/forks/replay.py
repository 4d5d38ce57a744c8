"""Index the saved calls of strands, to notice those that have moved to another one."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NoReturn

from alkstore_core.worker._tasks.workflows.engine.advice import MOVED_STEPS
from alkstore_core.worker._tasks.workflows.engine.forks.replay import Replay

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint
    from alkstore_core.worker._tasks.workflows.engine.run_state import RunState


class LenientReplay(Replay):
    """A `Replay` that also knows the arguments of calls, and which code has saved them."""

    def __init__(self, workflow: RunState) -> None:
        self.effects: dict[str, set[str]] = {}
        """The steps, transactions and children that each branch has begun."""
        self._from_other_code: set[tuple[float, int, str]] = set()
        self._calls: dict[tuple[str, ...], set[str]] = {}
        self._mismatched: set[str] = set()
        super().__init__(workflow)

    def is_last_from_other_code(self, branch: str) -> bool:
        """Return whether other code than that which started its fork has saved `last`."""
        return self._latest[branch] in self._from_other_code

    def unreached_effects(self, branch: str) -> set[str]:
        """Return those of a branch's `effects` that it has not got to in this run."""
        return self.effects.get(branch, set()).difference(self._entered)

    def note_mismatch(self, point: Checkpoint) -> None:
        """Note that a saved checkpoint has got other arguments, which must not be a sibling's."""
        self._mismatched.add(point.name)
        self.check_new(point, may_have_moved=False)

    def check_new(self, point: Checkpoint, *, may_have_moved: bool) -> None:
        """Fail the job if a new checkpoint repeats one that a sibling has saved and now omits."""
        for other in self._same_calls(point):
            if other in self._mismatched or (may_have_moved and other not in self._entered):
                _reject_move(point, other)

    def _same_calls(self, point: Checkpoint) -> list[str]:
        return sorted(self._calls.get(_call_of(point.name, point.fields), set()) - {point.name})

    def _read(self, part: str, fields: dict[str, Any]) -> None:
        super()._read(part, fields)
        name, branch = fields["name"], fields.get("branch", "")
        if part == "children" or fields["kind"] in {"step", "transaction"}:
            self.effects.setdefault(branch, set()).add(name)
        if fields["kind"] == "branch" or "inserted" in fields:
            return
        if "other_code" in fields:
            self._from_other_code.add((fields["to"] or fields["from"], fields["n"], name))
        if branch and part in {"value", "children", "items"}:
            self._calls.setdefault(_call_of(name, fields), set()).add(name)


def _call_of(name: str, fields: dict[str, Any]) -> tuple[str, ...]:
    """Identify a checkpoint by its fork, its local name and its arguments."""
    branch = fields["branch"]
    return branch.rpartition("/")[0], name.removeprefix(branch), *fields.get("args", ())


def _reject_move(point: Checkpoint, other: str) -> NoReturn:
    point.fail(
        f"an earlier run made this call in another branch, as {other!r}; keep the functions of "
        f"job.parallel in one order, and let job.map hand out the items; {MOVED_STEPS}"
    )
