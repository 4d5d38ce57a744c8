"""Give the asyncio timeouts that expire beside checkpoints a turn in the saved order.

A saved step returns at once in a replay, so it would otherwise beat a timeout that beat it before.
A timeout has no name, so its token identifies its branch and the function that was waiting.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._store.records import new_id
from alkstore_core.worker._tasks.workflows.lenient.branches import Sleep
from alkstore_core.worker._tasks.workflows.lenient.checkpoint import LenientCheckpoint

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.lenient.branches import Branch, Branches, Timeout
    from alkstore_core.worker._tasks.workflows.lenient.run_state import LenientState

PREFIX: Final = "@"
"""The start of a timeout's token."""


class Timeouts:
    """The asyncio timeouts of one run."""

    def __init__(self, workflow: LenientState, branches: Branches) -> None:
        self._workflow = workflow
        self._branches = branches
        self._named: dict[str, Branch] = {}
        """Each branch, keyed by every value that its `latest` has had."""
        self._deferred: list[Timeout] = []

    def entered(self, point: LenientCheckpoint) -> None:
        """Name a branch and its ancestors after a checkpoint, which is the same in every run."""
        for depth, branch in enumerate(point.branch.lineage()):
            branch.latest = f"{point.digest}-{depth}"
            self._named[branch.latest] = branch

    def defer(self, timeout: Timeout, open_points: list[LenientCheckpoint]) -> bool:
        """Defer a timeout until its turn if it may be racing a checkpoint. Return true if so."""
        branch = timeout.branch
        is_beside = open_points and all(point.branch is not branch for point in open_points)
        if must_wait := bool(is_beside and branch.latest) or self.limits_branches(timeout):
            self._deferred.append(timeout)
        return must_wait

    def deferred(self) -> list[Timeout]:
        """Return the timeouts whose time has come, and that wait for their turn."""
        self._deferred = [each for each in self._deferred if not each.cancelled()]
        return self._deferred

    def limits_branches(self, timeout: Timeout) -> bool:
        """Return whether a timeout belongs to an `asyncio.wait` for branches with checkpoints."""
        waited = map(self._branches.tasks.get, timeout.branch.waited_tasks())
        return any(branch and branch.latest for branch in waited)

    def are_racing(self, point: LenientCheckpoint) -> bool:
        """Return whether another branch has a timeout, which this checkpoint is about to beat."""
        branches = list(self._branches.tasks.values())
        return any(each.live_timeouts() for each in branches if each is not point.branch)

    def new_token(self, timeout: Timeout) -> str:
        """Return the token of a turn for this timeout."""
        if isinstance(timeout, Sleep):
            return f"{PREFIX} {timeout.name} sleep {new_id()}"
        return " ".join((PREFIX, timeout.branch.latest, self._place(timeout), new_id()))

    def find(self, token: str | None) -> Timeout | None:
        """Return the running timeout that a saved token stands for, if there is one."""
        if not (token and token.startswith(PREFIX)):
            return None
        _, name, place, _ = token.split(" ")
        if place == "sleep":
            return self._find_sleep(name)
        if name:
            branches = [self._named[name]] if name in self._named else []
        else:
            branches = [each for each in list(self._branches.tasks.values()) if not each.latest]
        live = (each for branch in branches for each in branch.live_timeouts())
        return next((each for each in live if self._place(each) == place), None)

    def as_failure(self, timeout: Timeout, token: str) -> LenientCheckpoint:
        """Return a stand-in checkpoint, so that a retry can undo a timeout that was not handled."""
        point = LenientCheckpoint(self._workflow, timeout.branch, "timeout", token, blocks=False)
        point.token, point.resets = token, ("turn",)
        return point

    def _find_sleep(self, name: str) -> Sleep | None:
        place, saved = name.partition(":")[0], self._workflow.saved
        sleeps = {s.name: s for s in self._branches.sleeps.values() if s.name.startswith(place)}
        # A deploy may have changed the sleep's length, which gives it a name that is not saved.
        new = (s for s in sleeps.values() if not any(key.endswith(s.name) for key in saved))
        # With several sleeps in this place, a new name may belong to a new item instead.
        return sleeps.get(name) or (next(new, None) if len(sleeps) == 1 else None)

    def _place(self, timeout: Timeout) -> str:
        branch = timeout.branch
        if not self.limits_branches(timeout):
            call = branch.function_name()
        elif branch.latest:
            call = ""
        else:
            waited = map(self._branches.tasks.get, branch.waited_tasks())
            call = max(each.latest for each in waited if each)
        return f"{branch.live_timeouts().index(timeout)}:{call}"
