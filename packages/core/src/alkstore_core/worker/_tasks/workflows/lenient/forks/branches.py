"""Forks whose branches may await anything, and so may run in an order that is not saved."""

from __future__ import annotations

import copy
import functools
import zlib
from typing import TYPE_CHECKING, Any

from alkstore_core._codec.quoted_classes import ignoring_quoted
from alkstore_core.errors import CodecError
from alkstore_core.worker._tasks.workflows.engine import values
from alkstore_core.worker._tasks.workflows.engine.advice import MOVED_STEPS
from alkstore_core.worker._tasks.workflows.engine.forks import items
from alkstore_core.worker._tasks.workflows.engine.forks.branches import Fork, ForkBranch, State
from alkstore_core.worker._tasks.workflows.lenient.arguments import fingerprint
from alkstore_core.worker._tasks.workflows.lenient.branches import Branch
from alkstore_core.worker._tasks.workflows.lenient.checkpoint import LenientCheckpoint
from alkstore_core.worker._tasks.workflows.lenient.forks.moves import check_move
from alkstore_core.worker._tasks.workflows.lenient.forks.whole_branches import WholeBranches
from alkstore_core.worker._tasks.workflows.versions import version_of

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from alkstore_core.worker._tasks.workflows.lenient.run_state import LenientState


class LenientFork(Fork):
    """A fork of an `App.task`."""

    point: LenientCheckpoint
    owner: LenientForkBranch | None

    def __init__(
        self,
        point: LenientCheckpoint,
        functions: Mapping[str, Callable[[], Any]],
        limit: int | None,
    ) -> None:
        super().__init__(point, functions, limit)
        version = (point.get("items") or {}).get("version")
        self.has_other_code = version != version_of(point.workflow.task.function)
        """Whether another version of the code started this fork."""
        self.order = 0
        """A checksum of the order of the turns inside this fork; see `LenientState.order`."""
        self.whole = WholeBranches(self)

    def new_branch(self, key: str) -> ForkBranch:
        return LenientForkBranch(self, key)


class LenientForkBranch(ForkBranch, Branch):
    """A fork branch of an `App.task`. It extends `Branch` to track its asyncio timeouts."""

    fork: LenientFork
    workflow: LenientState
    is_at_lock = False
    """Whether its function last awaited one of asyncio's locks, events or queues."""

    def __init__(self, fork: LenientFork, key: str) -> None:
        Branch.__init__(self, None, fork.point.branch)
        ForkBranch.__init__(self, fork, key)
        self.order: int = (fork.owner or self.workflow).order

    def new_checkpoint(self, kind: str, name: str, *, blocks: bool) -> LenientCheckpoint:
        """Create a checkpoint that this branch is entering."""
        point = LenientCheckpoint(self.workflow, self, kind, name, blocks=blocks)
        if self.fork.has_other_code:
            # Record this, because the code that started the fork may run the job again.
            point.fields["other_code"] = True
        return point

    def has_checkpoints(self) -> bool:
        """Return whether its function is known to use checkpoints, and so can be replayed."""
        return self.fork.whole.has_checkpoints or super().has_checkpoints()

    def is_working(self) -> bool:
        if self.state is State.AWAITING:
            # Wait for a branch that awaits something on the way to a saved checkpoint.
            return not (self.workflow.is_patient and self.is_behind())
        return super().is_working()

    async def enter(self, point: Any) -> None:
        point.reject_overlap(self)
        await super().enter(point)
        await self.fork.whole.note_checkpoint(point)

    def must_wait(self, point: Any) -> bool:
        return check_move(self.workflow, point) or super().must_wait(point)

    def note_begun(self, point: Any) -> None:
        may_have_moved = self.fork.point.kind == "parallel" or self.is_behind()
        self.workflow.replay.check_new(point, may_have_moved=may_have_moved)

    async def take_turn(self, token: str) -> None:
        await super().take_turn(token)
        branch: LenientForkBranch | None = self
        while branch is not None:
            branch.fork.order = zlib.crc32(token.encode(), branch.fork.order)
            branch = branch.fork.owner


async def open_fork(point: LenientCheckpoint, given: Any) -> list[Any]:
    """Return the saved items of a fork. If there are none, save those that are `given`."""
    context, is_parallel = point.workflow.context, point.kind == "parallel"
    described = [fingerprint(each) for each in given] if is_parallel else given
    if point.fork_branch is None and context.branches is not None:
        point.reject_overlap(context.branches.current())
    is_list, is_same = point.kind == "map" and isinstance(given, list | tuple), True
    if items.is_new(point):
        await point.begin()
        await items.save(point, items.encode(point, await items.listed(point, described)))
    elif is_list:
        is_same = items.are_saved(point, list(given))
    saved = await items.start(point)
    if not is_same:
        point.workflow.warn("workflow.other_items", f"{point} runs on other, saved items")
    elif is_list:
        try:
            return list(values.decode_typed(saved, point.workflow.task))
        except CodecError:  # A deploy has renamed their class.
            return copy.deepcopy(list(given))
    decoded = items.decode(point, saved)
    if is_parallel:
        _check_functions(point, given, described, decoded)
    return decoded


def _check_functions(
    point: LenientCheckpoint,
    functions: Sequence[Callable[[], Any]],
    given: list[list[str]],
    saved: list[list[str]],
) -> None:
    """Fail the job if the fingerprints of a `parallel` show that its branches have moved."""
    if len(saved) != len(given):
        point.mismatch(
            f"it had {len(saved)} functions in an earlier run, and now has {len(given)}; for a "
            f"list that can change, use job.map; {MOVED_STEPS}"
        )
    if saved == given or saved == [ignoring_quoted(fingerprint, each) for each in functions]:
        return
    # If all branches call one function, only the arguments identify them, so those must not change.
    codes = {getattr(functools.partial(each).func, "__code__", None) for each in functions}
    is_batch = len(codes) == len({signature for signature, _ in saved + given}) == 1
    if is_batch or sorted(saved) == sorted(given):
        point.mismatch(
            "its functions have another order or other arguments than in an earlier run; for a "
            f"list that can change, use job.map; {MOVED_STEPS}"
        )
