"""Return a message to its topic if a race drops the result of the branch that has received it.

A `receive` in a race keeps a copy of the message's record. The transaction that returns the message
empties that copy, so a replay, in which the loser gets the saved value again, returns nothing.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._attempts.exceptions import Snooze
from alkstore_core._state.flows.inboxes import put_back
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import record
from alkstore_core.support.stored_names import TAKEN_PART

if TYPE_CHECKING:
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.forks.branches import Fork, ForkBranch
    from alkstore_core.spi import RecordWrite, Session, StoredRecord


def copies_to_keep(point: Checkpoint, message: StoredRecord) -> list[RecordWrite]:
    """Return the records to store together with a message that a `receive` takes."""
    if point.fork_branch is None or not point.fork_branch.races():
        return []
    return [_copy(point, {"key": message.key, "text": message.value, "version": message.version})]


def messages_in(branch: ForkBranch) -> list[Checkpoint]:
    """Return the `receive` calls whose messages a branch that has ended passes on as its result.

    A branch that returns `None` in place of a message has put it elsewhere, as in a shared list.
    """
    point = branch.point
    if point.kind != "receive":
        received = list(point.received)
    else:
        received = [point] if point.has_message else []
    if branch.is_stopped or branch.error is not None or branch.value is not None:
        return received
    return [each for each in received if each.workflow.peek(each.key("value"))["value"] is None]


async def return_messages(race: Fork) -> None:
    """Return the messages in the results of a race's losers, once those have stopped."""
    workflow = race.point.workflow
    losers = (each for key, each in race.branches.items() if key != race.winner)
    points = [p for each in losers for p in messages_in(each) if workflow.peek(_key(p))]
    if not points:
        return
    emptied = [_copy(each, {}) for each in points]

    async def give_back(session: Session) -> None:
        for write in emptied:
            if await session.swap_record(write, workflow.saved[write.key].version):
                await put_back(session, **workflow.peek(write.key))

    await workflow.conversation.commit(race.point, give_back)
    workflow.remember(emptied)


async def forget_if_returned(point: Checkpoint) -> None:
    """Delete a returned message's checkpoint and start over, if a redrive has reopened its race."""
    workflow, key = point.workflow, _key(point)
    is_returned = key in workflow.saved and not workflow.peek(key)
    if is_returned and not point.fork_branch.lost_races():
        saved = (workflow.saved.get(each) for each in (point.key("value"), point.key("turn")))
        await point.discard([(each.key, each.version) for each in saved if each is not None])
        point.stop(Snooze(0))


def _key(point: Checkpoint) -> str:
    return f"{layout.steps(point.ref)}{TAKEN_PART}{point.digest}"


def _copy(point: Checkpoint, fields: dict[str, str]) -> RecordWrite:
    return record(_key(point), fields, point.workflow.task.status_ttl, point.ref)
