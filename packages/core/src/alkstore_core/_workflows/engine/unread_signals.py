"""Keep a job from continuing while it has a signal that its successor would not get."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from alkstore_core._attempts.exceptions import Snooze
from alkstore_core._state import keys
from alkstore_core._state.flows.unread import unread_signals
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records, record
from alkstore_core._workflows.engine.waits import SENDER_S
from alkstore_core.errors import DatabaseError

if TYPE_CHECKING:
    from alkstore_core._workflows.engine.run_state import RunState
    from alkstore_core.spi import StoredRecord

_CLOSED: Final = {"closed": True}
"""Takes the place of a signal. Like a timeout, it has no value, and makes `signal` return false."""


async def check_signals(workflow: RunState) -> None:
    """Raise the hold of a job with an unread signal. Otherwise reject the signals still to come."""
    if not (workflow.task.is_workflow or workflow.awaited_signals):
        return  # Nothing shows that the task reads signals, and a hold would repeat its code.
    records, ref = Records(workflow.context.store), workflow.context.ref
    read = [keys.digest(each) for each in workflow.read_signals]
    try:
        unread = await unread_signals(records, layout.steps(ref), read)
        unread = unread or await _close(workflow, records)
    except DatabaseError as error:
        raise Snooze(1) from error
    if not unread:
        return
    name = json.loads(unread[0].value)["name"]
    workflow.ending, workflow.waits.discardable = None, ("wait_for", f"{name} (unread)", unread[0])
    workflow.hold(
        f"it has accepted signal {name!r} and not read it, and its successor would not get it; "
        f"read it before continue_with, with wait_for({name!r}, timeout=0), or discard it on the "
        "status page or with `alkstore discard-message`",
        ends_with_deploy=not workflow.context.stray,
    )
    if workflow.ending is not None:
        raise workflow.ending


async def _close(workflow: RunState, records: Records) -> list[StoredRecord]:
    """Close the signals that the job has waited for in vain. If any has come, return it instead."""
    ref, names = workflow.context.ref, sorted(workflow.awaited_signals - workflow.read_signals)
    writes = [record(layout.step(ref, n, "signal"), _CLOSED, keys.SHORT_TTL, ref) for n in names]
    if not (writes := [each for each in writes if each.key not in workflow.saved]):
        return []
    async with records.transaction() as session:
        for write in writes:
            if not await session.reserve_record(write):
                raise Snooze(SENDER_S)  # An open transaction has sent it, and may still commit.
        stored = await session.get_records([each.key for each in writes])
        if sent := [each for each in stored if "value" in json.loads(each.value)]:
            for write in writes:
                await session.delete_record(write.key, write.version)
        return sent
