"""The checkpoint that receives a message; see `_state/flows/inboxes.py`.

One transaction deletes the message from the inbox and saves it as the checkpoint's value. In a
race, a branch first needs permission to leave its wait, so that a loser takes no message.
"""

from __future__ import annotations

import json
import math
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._attempts.deliberate import imposed_failure
from alkstore_core._attempts.exceptions import Suspended
from alkstore_core._codec.descriptions import add_zones, restore
from alkstore_core._codec.unset import restore_unset, unset_fields
from alkstore_core._codec.zones import restore_zones
from alkstore_core._state.flows import inboxes
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.conversations import messages_prefix
from alkstore_core._store.job_records.ids import inbox_of
from alkstore_core._tasks.definition.annotations import codec_of
from alkstore_core._worker.receivers import WAIT_S
from alkstore_core._workflows.engine.added_defaults import (
    decode_complete,
    hold_if_unstable,
)
from alkstore_core._workflows.engine.forks.checkpoints import ask_to_leave
from alkstore_core._workflows.engine.forks.messages import (
    copies_to_keep,
    forget_if_returned,
)
from alkstore_core._workflows.engine.signal_defaults import copy_of, with_zones
from alkstore_core._workflows.engine.waits import (
    SENDER_S,
    fixed_time,
    note_time,
    seconds_left,
)
from alkstore_core.errors import CodecError
from alkstore_core.payload import encode_stored

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core._tasks.definition.annotations import ValueCodec
    from alkstore_core._tasks.running.job_context import When
    from alkstore_core._worker.state import Run
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.workflow import Workflow
    from alkstore_core.spi import RecordWrite, Session, StoredRecord

RECENT_MESSAGE_S: Final = 2
"""A job that has taken two messages within this many seconds probably gets another one soon."""
WRAPPED_S: Final = 0.5
"""Seconds after which a run inside hooks stops waiting in the worker, as a hook may time out."""


async def receive(
    workflow: Workflow, topic: str, kind: Any, limit: When | None, *, close: bool, blocks: bool
) -> Any:
    """Enter the calling branch's next checkpoint for a topic, and return its message."""
    inboxes.check_topic(topic)
    if close and limit is None:
        workflow.stop(
            imposed_failure(f"receive {topic!r}: close=True needs a timeout; 0 does not wait")
        )
    conversation, branch = workflow.conversation, workflow.current_fork_branch()
    if topic in conversation.receiving and workflow.ending is None:
        workflow.stop(
            imposed_failure(
                f"two branches receive {topic!r} at once; give each its own topic, but keep this "
                "one for the first, because the messages of unfinished jobs stay on it"
            )
        )
    conversation.receives[caller := (branch.name if branch else "", topic)] += 1
    name = f"{topic} #{conversation.receives[caller]}"
    conversation.receiving.add(topic)
    try:
        return await workflow.checkpoint(
            "receive", name, _receive, topic, kind, limit, close, blocks=blocks
        )
    finally:
        conversation.receiving.discard(topic)


async def _receive(
    point: Checkpoint, topic: str, kind: Any, limit: When | None, close: bool
) -> Any:
    point.messages = messages_prefix(inbox_of(point.workflow.context.job), topic)
    if point.fork_branch is not None and point.has("value"):
        await forget_if_returned(point)
    while not point.has("value"):
        await _save_outcome(point, topic, kind, limit, close=close)
    saved = point.outcome("value")
    point.has_message = "value" in saved
    if point.has("waited") or point.key("waited") in point.workflow.times:
        point.note_wait(is_over=True, had_value="value" in saved)
    if "value" not in saved:
        timeout = TimeoutError(f"no message on topic {topic!r} arrived in time")
        point.raise_failure(timeout, "value", "until")
    point.workflow.conversation.received_at.append(saved["to"])
    try:
        return _decoded(point, codec_of(kind), saved)
    except CodecError as error:
        point.mismatch(
            f"{error}; the workflow has already received this message, so correct the type, or "
            "roll back the deploy that has changed it"
        )


def _decoded(point: Checkpoint, codec: ValueCodec, saved: dict[str, Any]) -> Any:
    def decode(fields: dict[str, Any]) -> Any:
        value = codec.decode_checkpoint(fields["value"], place=_place(point), is_foreign=True)
        return restore_zones(restore(value, fields.get("unset")), fields.get("zones"))

    def encode(value: object) -> tuple[str, dict[str, Any]]:
        text = codec.encode(value)
        return text, {"unset": add_zones(unset_fields(value), value, text)}

    return decode_complete(point, saved, decode, encode)


def _place(point: Checkpoint) -> str:
    return f"a message to task {point.workflow.task.name!r}"  # Omit the topic: it can vary by job.


async def _save_outcome(
    point: Checkpoint, topic: str, kind: Any, limit: When | None, *, close: bool
) -> None:
    """Save the next message or a timeout, or wait. Save nothing if the message was deleted."""
    point.workflow.check_new(point)
    left = layout.FOREVER_S if limit is None else await seconds_left(point, limit)
    until = math.inf if limit is None else point.due
    message = await _next_message(point)
    if point.has("value"):
        return
    if message is None and left > RECENT_MESSAGE_S and not _is_closed(point, topic):
        message, left = await _wait_briefly(point, left)
    sent = json.loads(message.value) if message else {}
    is_late = bool(sent) and limit is not None and _is_late(point, sent, limit, close=close)
    if is_late:
        message, sent = None, {}
    if _is_closed(point, topic):
        point.due, until, close = 0, math.inf, False
    elif message is None and left:
        if close and point.fork_branch is None:  # A branch may lose its race before the deadline.
            point.workflow.waits.closes = topic, point.name, until
        point.note_wait(is_over=False)
        point.park(left, signal=topic)
    note_time(point, sent, until)
    if point.fork_branch is not None:
        await ask_to_leave(point.fork_branch, point)
    else:
        point.workflow.conversation.catch_up()
    if message is not None:
        await _take(point, message, kind)
    elif close:
        await _close(point, topic, if_empty=not is_late)
    else:
        await point.add(point.write("value"))
    point.workflow.has_advanced = True


async def _next_message(point: Checkpoint) -> StoredRecord | None:
    """Read the topic's first message, and the outcome if an overlapping delivery has saved it."""
    prefixes = point.messages, point.key("value")
    first, saved = await point.on_store(lambda records: records.reader().scan_prefixes(prefixes, 1))
    point.workflow.remember(saved)
    return next(iter(first), None)


async def _wait_briefly(point: Checkpoint, left: int) -> tuple[StoredRecord | None, int]:
    """Wait in the worker if messages are coming quickly. Return one, or the seconds now left."""
    workflow, run, receivers = point.workflow, point.workflow.run, point.workflow.host.receivers
    has_recent_message = (
        workflow.host.now() - workflow.conversation.received_at[0] < RECENT_MESSAGE_S
    )
    if not (
        has_recent_message and point.fork_branch is None and receivers and receivers.can_spare(run)
    ):
        return None, left
    if workflow.is_wrapped and point.store.mark() - run.began_at > WRAPPED_S:
        return None, left
    # The sender may be waiting for a published value before it sends again.
    workflow.conversation.catch_up()
    await workflow.conversation.flush(point)

    async def wait(records: Records) -> StoredRecord | None:
        # Restart the task's timeout, as a suspension and a new run would have done.
        _restart_timeout(run, records.store.mark() + 2 * WAIT_S)
        message = await receivers.wait(run, point.messages, workflow.is_interrupted)
        _restart_timeout(run, records.store.mark())
        return message

    message = await point.on_store(wait)
    if message is None and point.due:
        left = max(int(point.due) - await point.now(), 1)
    return message, left


def _is_late(point: Checkpoint, sent: dict[str, Any], limit: When, *, close: bool) -> bool:
    """Return whether a message was sent too late for this `receive`, and is left for the next."""
    if sent["at"] < point.due:
        return False
    if fixed_time(point, limit) is not None:
        return True
    # A duration limits only the wait. If its timeout closes the topic, there is no next `receive`.
    since = (point.get("until") or {}).get("since", math.inf)
    return bool(sent["at"] > since and not (close or sent["dead"]))


def _restart_timeout(run: Run, restarted_at: float) -> None:
    if run.timeout and not (run.cause or run.finished):
        run.ends_at, run.postponed = restarted_at + run.timeout, restarted_at - run.began_at


def _is_closed(point: Checkpoint, topic: str) -> bool:
    saved = point.workflow.saved
    marker = saved.get(inboxes.closed_key(point.ref, topic))
    timeout = marker and saved.get(json.loads(marker.value))
    return bool(marker and timeout and timeout.version == marker.version)


async def _take(point: Checkpoint, message: StoredRecord, kind: Any) -> None:
    workflow, sent = point.workflow, json.loads(message.value)
    try:
        text, unset = _with_defaults(point, sent, kind)
    except CodecError as error:
        workflow.waits.discardable = point.kind, point.name, message
        workflow.hold(
            f"{point}: the message has the wrong type: {error}; correct the type, or discard the "
            "message on the status page or with `alkstore discard-message`"
        )
        raise Suspended from None
    except Suspended:  # Its value would differ in a replay, which has held the job.
        workflow.waits.discardable = point.kind, point.name, message
        raise
    write, copies = point.write("value", text, unset=unset), copies_to_keep(point, message)

    async def take(session: Session) -> list[RecordWrite]:
        if not await session.add_records((write,)):
            return []
        if await session.delete_record(message.key, message.version):
            if copies:
                await session.put_records(copies)
            return [write, *copies]
        await session.delete_record(write.key, write.version)
        return []

    workflow.remember(await workflow.conversation.commit(point, take) or ())
    # Restart the task's timeout, as a new run would if the job had had to wait for this message.
    if point.fork_branch is None:
        _restart_timeout(workflow.run, point.store.mark())
    else:
        point.fork_branch.board.waits.count_as_ended()
        point.fork_branch.board.extend_timeout()


async def _close(point: Checkpoint, topic: str, *, if_empty: bool) -> None:
    """Save a timeout that closes the topic, or wait for a sender that may still commit."""
    workflow, timeout = point.workflow, point.write("value")
    marker = timeout._replace(
        key=inboxes.closed_key(point.ref, topic), value=json.dumps(timeout.key)
    )

    async def close(session: Session) -> list[StoredRecord]:
        inbox = inbox_of(workflow.context.job)
        is_locked = await inboxes.lock_to_close(session, inbox, topic, if_empty=if_empty)
        if is_locked and await session.add_records((timeout,)):
            await session.put_records((marker,))
        return await session.get_records((timeout.key, marker.key))

    workflow.remember(await workflow.conversation.commit(point, close) or ())
    if not point.has("value"):
        # The sender that holds the lock may have been rejected, so reject later senders too.
        if point.fork_branch is None:
            workflow.waits.closes = topic, point.name, 0
        point.note_wait(is_over=False)
        point.park(SENDER_S, signal=topic)


def _with_defaults(point: Checkpoint, sent: dict[str, Any], kind: Any) -> tuple[str, Any]:
    """Return a message's JSON with defaults for its missing fields, and its unset fields.

    The defaults are saved, or a default factory, such as one for an id, would run in every replay.
    """
    codec = codec_of(kind)
    value = codec.read(copy_of(sent["value"]), place=_place(point), is_foreign=True)
    restore_unset(value, sent.get("unset"))
    try:
        data, unset = codec.to_json(value), unset_fields(value)
    except CodecError as error:
        hold_if_unstable(point, lambda: codec.decode(copy_of(sent["value"])), error)
        return encode_stored(sent["value"]).decode(), sent.get("unset")
    return with_zones(point, codec, value, encode_stored(data).decode()), unset
