"""Keep a saved checkpoint from running again because a deploy has moved it into a branch."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from alkstore_core.spi import RecordWrite
from alkstore_core.worker._tasks.workflows.engine.checkpoint import FORMAT
from alkstore_core.worker._tasks.workflows.engine.forks.strands import FORKS

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint
    from alkstore_core.worker._tasks.workflows.lenient.run_state import LenientState

_NO_EFFECT: Final = FORKS | {"sleep", "wait_for"}


def check_move(workflow: LenientState, point: Checkpoint) -> bool:
    """Fail the job if a new checkpoint has moved. Return whether one in a sibling may have."""
    strand = point.strand
    replay, local = workflow.replay, point.name.removeprefix(f"{strand.name}/")
    if point.kind in {*FORKS, "branch"} or point.name in replay.effects.get(strand.name, ()):
        return False
    outer = [fork.owner.name if fork.owner else "" for fork in strand.path]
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
    """Delete the forks that this run has opened to no effect, which the old code would miss."""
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

    async def discard(records: Records) -> None:
        await (await records.writer()).discard_records(obsolete)

    if obsolete:
        point.check_claim()
        await point.on_store(discard)
