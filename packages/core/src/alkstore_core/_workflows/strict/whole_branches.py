"""Replay the branches without checkpoints that releases 0.5 to 1.0 saved like steps.

They did so under `App.task`, unless the function had checkpoints for other items and returned at
once for this one. No new branch is saved like this.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from alkstore_core._attempts.exceptions import Snooze
from alkstore_core._store.job_records import layout
from alkstore_core._workflows.engine import values
from alkstore_core._workflows.engine.checkpoint import Checkpoint
from alkstore_core._workflows.engine.forks.checkpoints import pass_through
from alkstore_core.errors import CodecError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core._workflows.engine.forks.branches import Fork, ForkBranch


class AlreadyEnded(BaseException):
    """Unwinds a branch that comes to a checkpoint although its outcome is saved."""


class WholeBranches:
    """Decides which branches of one fork are saved like a step, and which are replayed."""

    def __init__(self, fork: Fork) -> None:
        point, replay = fork.point, fork.board.replay
        self._is_map = point.kind == "map"
        names = [f"{point.name}/{key}" for key, _ in fork.functions]
        self.has_checkpoints = self._is_map and not replay.branches.isdisjoint(names)
        """Whether this is a `map` whose function has entered a checkpoint for any item."""
        self.has_skipped = False
        """Whether this run has restored a branch that must be replayed if `has_checkpoints`."""
        self._ended: set[str] = set()
        """The keys of the branches that have a saved outcome."""

    def saved_outcome(self, branch: ForkBranch) -> dict[str, Any] | None:
        """Return what an earlier run saved for a branch that ended without a checkpoint."""
        key = layout.step(branch.point.ref, f"{branch.name}/", "value")
        if (stored := branch.workflow.saved.get(key)) is None:
            return None
        saved: dict[str, Any] = json.loads(stored.value)
        if "value" in saved:
            self._ended.add(branch.key)
        return saved

    def check_entry(self, branch: ForkBranch) -> None:
        """Keep a branch whose outcome is saved from entering a checkpoint."""
        if branch.key in self._ended:
            raise AlreadyEnded

    async def note_checkpoint(self, branch: ForkBranch, point: Checkpoint) -> None:
        """Note that a branch has entered a checkpoint."""
        if self._is_map and not self.has_checkpoints:
            self.has_checkpoints = True
            if self.has_skipped:
                # The earlier items must be replayed after all. This record tells the next run.
                await point.put([point.write("begun", attempt=None, branch=branch.name)])
                point.stop(Snooze(0))

    def is_whole(self, branch: ForkBranch, *, has_worked: bool) -> bool:
        """Return whether to treat a branch that has entered no checkpoint as a step."""
        is_skip = branch.may_skip or (self.has_checkpoints and not has_worked)
        return not is_skip and branch.name not in branch.board.replay.branches

    def can_restore(self, branch: ForkBranch, saved: dict[str, Any]) -> bool:
        """Return whether to use a branch's saved outcome instead of calling its function."""
        if "value" in saved:
            return self.is_whole(branch, has_worked=saved["worked"])
        is_replayable = self.has_checkpoints or branch.has_checkpoints()
        if saved["worked"] and "error" not in saved and not is_replayable:
            branch.workflow.differs(
                branch.fork.point,
                f"branch {branch.key!r} has no checkpoint and its value could not be saved, so "
                f"this run would repeat its work; return another value: {saved['unsaved']}",
            )
        return False

    def restore(self, branch: ForkBranch, saved: dict[str, Any]) -> None:
        """Give a branch its saved outcome."""
        self.has_skipped |= not saved["worked"]
        try:
            if "error" in saved:
                branch.error = values.decode_error(saved, branch.workflow.task)
            else:
                branch.value = values.decode_typed(saved, branch.workflow.task)
        except CodecError as error:
            problem = f"cannot decode the saved outcome of branch {branch.key!r}: {error}"
            branch.fork.point.mismatch(problem)

    async def replay(self, branch: ForkBranch, call: Callable[[], Awaitable[None]]) -> bool:
        """Replay a branch that was saved as a whole.

        Return false, and do nothing, if the branch has no such outcome.
        """
        if (saved := self.saved_outcome(branch)) is None:
            return False
        if "error" in saved and "value" not in saved:
            await keep_error(branch, saved)
        is_skipped = self.can_restore(branch, saved)
        try:
            if not is_skipped:
                await call()
        except AlreadyEnded:
            is_skipped = True
        if is_skipped:
            self.restore(branch, saved)
        if branch.point is branch.fork.point and not branch.is_stopped:
            await finish(branch, saved["from"])
        return True


async def keep_error(branch: ForkBranch, saved: dict[str, Any]) -> None:
    """Save an unencodable error as its class and message, so that the branch never runs again."""
    point, workflow = branch.fork.point, branch.workflow
    if "class" not in saved:  # Release 0.5 has saved only the text.
        problem = f"the error of branch {branch.key!r} can only be replayed as TaskFailed"
        workflow.differs(point, problem)
    name = saved.get("class", "alkstore_core.worker:TaskFailed")
    text, fields = values.encode_typed([name, (saved["error"].partition(": ")[2],), {}])
    saved |= {"value": json.loads(text), "worked": True, "types": fields["types"]}
    stored = workflow.saved[layout.step(point.ref, f"{branch.name}/", "value")]
    # Keep the version, because the branch's turn refers to it.
    write = point.write("value")._replace(key=stored.key, version=stored.version)
    await point.put([write._replace(value=json.dumps(saved))])


async def finish(branch: ForkBranch, started_at: float) -> None:
    """Wait for the turn of a branch that has entered no checkpoint."""
    workflow = branch.workflow
    point = Checkpoint(workflow, branch, "branch", f"{branch.name}/", blocks=False)
    workflow.entered[point.name], point.started_at = point.prefix, started_at

    async def save() -> None:
        point.resets = () if branch.error is None else ("value",)
        point.may_recover = branch.error is not None

    await pass_through(branch, point, save)
