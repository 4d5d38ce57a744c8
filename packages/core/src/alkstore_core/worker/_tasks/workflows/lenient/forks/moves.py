"""Keep a saved checkpoint from running again because it has moved into another branch."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final, NoReturn

from alkstore_core.spi import RecordWrite
from alkstore_core.worker._tasks.workflows.engine.advice import MOVED_STEPS
from alkstore_core.worker._tasks.workflows.engine.checkpoint import FORMAT
from alkstore_core.worker._tasks.workflows.engine.forks.branches import FORKS
from alkstore_core.worker._tasks.workflows.engine.forks.replay import Replay

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint
    from alkstore_core.worker._tasks.workflows.engine.run_state import RunState
    from alkstore_core.worker._tasks.workflows.lenient.run_state import LenientState

_NO_EFFECT: Final = FORKS | {"sleep", "wait_for"}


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
        """Return whether a branch's last checkpoint was saved by other code than its fork's."""
        return self._latest[branch] in self._from_other_code

    def unreached_effects(self, branch: str) -> set[str]:
        """Return the names in a branch's `effects` that it has not reached in this run."""
        return self.effects.get(branch, set()).difference(self._entered)

    def note_mismatch(self, point: Checkpoint) -> None:
        """Record that a saved checkpoint's arguments differ. Fail if it swapped with a sibling."""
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


def check_move(workflow: LenientState, point: Checkpoint) -> bool:
    """Fail the job if a checkpoint has moved into a branch from outside its fork.

    Return whether one may have moved into a sibling branch, so that this one must wait.
    """
    fork_branch = point.fork_branch
    replay, local = workflow.replay, point.name.removeprefix(f"{fork_branch.name}/")
    if point.kind in {*FORKS, "branch"} or point.name in replay.effects.get(fork_branch.name, ()):
        return False
    outer = [fork.owner.name if fork.owner else "" for fork in fork_branch.path]
    for branch in outer:
        if (old := f"{branch}/{local}" if branch else local) in replay.unreached_effects(branch):
            workflow.has_moved = True
            point.fail(
                f"the job has saved {old!r} outside this branch, and this run has not reached it; "
                "if a deploy has moved it, it would run twice, so roll the code back and define a "
                "new task for the change; if it is other work, the page 'Checkpoints in @app.task' "
                "explains how to continue this job; do not rename a step that jobs have run, as it "
                "would run again"
            )
    return any(map(replay.unreached_effects, outer))


async def undo_forks(point: Checkpoint) -> None:
    """Delete the new forks that have had no effect, since rolled-back code would not reach them."""
    workflow, obsolete = point.workflow, list[tuple[str, str]]()
    workflow.has_advanced = False  # So that a deploy check returns the job to its wait.
    known = (*workflow.saved.values(), *workflow.deferred.values(), *workflow.times.values())
    heads = [(each, json.loads(each.value)) for each in known if each.value.startswith(FORMAT)]
    for items, fork in heads:
        is_new = isinstance(items, RecordWrite) and items.key.endswith(".items")
        if is_new and items.key.removesuffix("items") + "value" not in workflow.saved:
            inner = [(r, h) for r, h in heads if h.get("branch", "").startswith(fork["name"] + "/")]
            if all(head["kind"] in _NO_EFFECT for _, head in inner):
                obsolete += [(each.key, each.version) for each, _ in [(items, fork), *inner]]
    for key, _ in obsolete:
        workflow.deferred.pop(key, None)
        workflow.times.pop(key, None)
    if obsolete:
        await point.check_claim()
        await point.discard(obsolete)
