"""Save how a fork has ended, and make sure that a replay agrees."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from alkstore_core._attempts.exceptions import Snooze

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._workflows.engine.forks.branches import Fork, ForkBranch


async def save_outcome(
    fork: Fork, branches: Sequence[ForkBranch], winner: str | None = None
) -> None:
    """Save a race's winner and which of `branches` failed, before the workflow can act on them."""
    point, board = fork.point, fork.board
    await point.flush()
    fields: dict[str, Any] = {"raised": [each.key for each in branches if each.error is not None]}
    if winner is not None:
        # List the losers, because one that only waited for a signal has no record of its own.
        inside = (s for each in board.forks for s in each.branches.values() if fork in s.path)
        losers = [s for s in inside if s.path[fork] != winner and s.has_checkpoints()]
        fields |= {"losers": [each.name for each in losers], "stops": True}
    await point.decide(point.write("value", None, value=winner, **fields))
    fork.winner = winner


async def check_success(fork: Fork, key: str) -> None:
    """End the run if a branch that failed in an earlier run has not failed in this one."""
    if not (fork.saved and key in fork.saved["raised"]):
        return
    point = fork.point
    if fork.has_acted():
        point.workflow.differs(
            point,
            f"the workflow has acted on an error of branch {key!r}, which this run does not raise; "
            "put what can fail in a step",
        )
        return
    saved = (point.workflow.saved.get(each) for each in (point.key("value"), point.key("turn")))
    obsolete = [(each.key, each.version) for each in saved if each is not None]
    # No checkpoint followed the error, so delete the fork's outcome and start over.
    await point.discard(obsolete)
    point.stop(Snooze(0))


def check_failure(branch: ForkBranch, error: Exception, *, is_early: bool) -> None:
    """End the attempt if a branch raises in code that an earlier run has passed.

    Such an error comes from the replay, so it must not win a race or become a result. `is_early`
    says whether the error has kept the branch from reaching its saved checkpoints.
    """
    workflow, saved = branch.workflow, branch.fork.saved
    if branch.lost_races() or (saved and branch.key in saved["raised"]):
        return
    is_check = workflow.is_deploy_check and not workflow.has_advanced
    if saved or is_early or (is_check and not branch.failures):
        workflow.stop(error)
