"""Send a message to the job that has a unique key, and start that job if there is none."""

from __future__ import annotations

import json
import time
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._state.flows import inboxes, restarts
from alkstore_core._state.flows.unread import is_set_aside
from alkstore_core._store.job_records.ids import inbox_of, new_id, ref_of
from alkstore_core._store.job_records.stop_requests import being_stopped
from alkstore_core._tasks.definition.fingerprints import Fingerprints, fingerprints_of
from alkstore_core._tasks.enqueuing import conflicts
from alkstore_core._tasks.enqueuing.idempotency import marker_of, taking
from alkstore_core._tasks.enqueuing.producer import NewJob, insert_rows
from alkstore_core._tasks.refs.messages import full_topic
from alkstore_core._tasks.refs.signals import encode_value
from alkstore_core.errors import InvalidArgument

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.enqueuing.call_options import CallOptions
    from alkstore_core.clock import Clock
    from alkstore_core.spi import RecordWrite, Session, StoredRecord
    from alkstore_core.values import Job

ENDING_S: Final = 30.0
"""How long `send` waits for a job that accepts no more messages to end."""

_SHORTEST_PAUSE_S, _LONGEST_PAUSE_S = 0.02, 1.0
_TRIES: Final = 20
"""How often one transaction looks for a job that keeps ending or continuing."""


class Delivery(NamedTuple):
    """What one transaction has done with a message."""

    ref: str
    """The job that has the message, or that has refused it."""
    answer: inboxes.Answer = "accepted"
    reply: str | None = None
    """The name under which the job publishes its reply, if the message is a request."""
    is_dead: bool = False
    is_repeat: bool = False
    refusal: str = "has closed that topic"
    version: str = ""
    """The version of the message's record. Its marker has the same, unless it is an old one."""
    conflict: conflicts.Conflict | None = None
    """Why nothing was stored, although the call is no repeat."""
    is_unread: bool = False
    """Whether `send` has repeated a message that was set aside."""


class KeyedMessage:
    """One call of `Call.send`, or with `reply`, of `Call.ask`. `bound` is that of the `Call`."""

    def __init__(
        self,
        task: Definition,
        options: CallOptions,
        topic: str,
        value: object,
        *,
        bound: Fingerprints,
        timeout: float = ENDING_S,
        reply: str | None = None,
    ) -> None:
        inboxes.check_topic(topic)
        _check_call(task, options)
        self._task, self._options, self._topic, self._reply = task.name, options, topic, reply
        self._text = encode_value(value if reply is None else (reply, value))
        self._version = new_id()
        self._fingerprints: Fingerprints = ()
        if bound:
            text = self._text.replace(reply, "") if reply else self._text  # A repeat has a new id.
            own = fingerprints_of(f'{{"value": {text}}}', {"value": value}, {})
            self._fingerprints = tuple(call + message for call in bound for message in own)
        self._began, self._timeout = time.monotonic(), timeout

    async def write(self, new: NewJob, clock: Clock | None, session: Session) -> Delivery:
        """Store the message, and the job `new` if its key is free. If refused, store nothing."""
        # One event can concern several jobs, as a transfer concerns two accounts.
        scope = self._task, str(self._options["unique_key"]), self._topic
        marker = marker_of(
            scope, self._options, self._version, clock, self._fingerprints, new.tenant
        )
        # Write first, even nothing: SQLite cannot upgrade a transaction that began by reading.
        await session.add_or_lock_records(())
        locked = ref = ""
        for _ in range(_TRIES):
            stored = await session.get_records((new.key_record, *([marker.key] if marker else ())))
            if marker and (used := [each for each in stored if each.key == marker.key]):
                return await self._repeat(session, marker, used[0])
            # An old snapshot can also show a record that has been deleted. Take the newer.
            ref = max((each.version for each in stored), default="")
            if (job := await session.locate_latest(ref) if ref else None) is None:
                if await new.take_unused_key(session):
                    start = partial(self._start, new, ref)
                    return await self._once(session, marker, new.ref, start)
                continue
            is_dead = job.standing(stored[0].read_at) in {"dead", "expired"}
            if obstacle := await _obstacle(session, new, job):
                return obstacle
            if inbox_of(job) == locked:
                delivery = await self._once(session, marker, ref, partial(self._add, new, job))
                return delivery._replace(is_dead=is_dead)
            # Senders that wait for a topic to close must leave its lock to the worker.
            if await inboxes.refuses(session, job, self._topic):
                return Delivery(ref, "refused", is_dead=is_dead)
            # Until the topic is locked, the job can close it and end. So read the job again.
            await inboxes.lock_topic(session, locked := inbox_of(job), self._topic)
        return Delivery(ref, "refused", refusal="continues too quickly to be found")

    @property
    def is_request(self) -> bool:
        """Whether the sender waits for a reply."""
        return self._reply is not None

    def seconds_left(self) -> float:
        """Return how much longer the sender may wait."""
        return max(0, self._began + self._timeout - time.monotonic())

    def pause_after(self, refused: Delivery, *, in_transaction: bool) -> float:
        """Return the seconds until the next `write`, or raise if there is to be none."""
        if refused.answer == "full":
            raise full_topic(self._topic, refused.ref)
        waited = time.monotonic() - self._began
        if refused.is_dead:
            advice = "it is dead, so redrive or delete it"
        elif in_transaction:  # The job may need one of that transaction's locks in order to end.
            advice = "a transaction cannot wait for its end, so retry the transaction"
        elif waited >= self._timeout:
            advice = f"it has not ended within {self._timeout:g} s, so check it and its workers"
        else:
            return min(max(waited / 4, _SHORTEST_PAUSE_S), _LONGEST_PAUSE_S, self.seconds_left())
        raise TimeoutError(
            f"task {self._task!r}: nothing was sent to topic {self._topic!r}, because job "
            f"{refused.ref} holds the unique key and {refused.refusal}; {advice}"
        )

    async def _once(
        self,
        session: Session,
        marker: RecordWrite | None,
        ref: str,
        add: Callable[[Session], Awaitable[inboxes.Answer]],
    ) -> Delivery:
        """Add the message for job `ref`, unless a concurrent call has just used its key.

        The marker is taken last. Otherwise a sender that waits for the topic would deadlock with a
        transaction that has the topic and sends the same message.
        """
        if marker is None:
            return Delivery(ref, await add(session), self._reply, version=self._version)
        fields = json.loads(marker.value) | {"ref": ref, "reply": self._reply}
        marker = marker._replace(value=json.dumps(fields))
        async with taking(session, (marker,)) as earlier:
            if earlier:
                return await self._repeat(session, marker, earlier[marker.key])
            if (answer := await add(session)) != "accepted":
                await session.delete_record(marker.key, marker.version)
            return Delivery(ref, answer, self._reply, version=self._version)

    async def _start(self, new: NewJob, previous: str, session: Session) -> inboxes.Answer:
        """Insert the job `new`. `previous` is the ref of the key's last holder, or empty."""
        await insert_rows(session, (new,))
        await inboxes.lock_topic(session, new.ref, self._topic)
        (job,) = await session.locate_jobs((new.ref,))
        found = await restarts.read_leftovers(session, previous) if previous else ()
        leftovers = [each for each in found if each.key == new.key_record]
        await restarts.pass_on(session, leftovers, job, is_new=True)
        return await self._add(new, job, session, is_first=not leftovers)

    async def _add(
        self, new: NewJob, job: Job, session: Session, *, is_first: bool = False
    ) -> inboxes.Answer:
        text = self._text
        if is_first:
            text += restarts.AS_FIRST
        elif not self.is_request:  # The sender of a request learns that it was left unread.
            text += restarts.with_call(new.key_record, new.follow_up())
        texts = {self._version: text}
        return await inboxes.add_messages(session, inbox_of(job), job, self._topic, texts)

    async def _repeat(self, session: Session, marker: RecordWrite, first: StoredRecord) -> Delivery:
        fields = json.loads(first.value)
        return Delivery(
            fields["ref"],
            reply=fields["reply"],
            is_repeat=True,
            version=first.version,
            conflict=conflicts.with_marker(marker, first, fields["ref"]),
            is_unread=not self.is_request and await is_set_aside(session, first.version),
        )


async def _obstacle(session: Session, new: NewJob, holder: Job) -> Delivery | None:
    """Return why the holder of the key must not get the message, whatever its topics accept."""
    if conflict := conflicts.with_holder(new.tenant, holder):
        return Delivery(ref_of(holder), conflict=conflict)
    if await being_stopped(session, (holder,)):
        return Delivery(ref_of(holder), "refused", refusal="is being cancelled")
    return None


def _check_call(task: Definition, options: CallOptions) -> None:
    if not task.is_workflow:
        problem = "only a workflow can receive messages; declare it with @app.workflow"
    elif options.get("unique_key") is None:
        problem = "send and ask find the job by its key; add using(unique_key=...)"
    elif options.get("replace") or options.get("unique_until") == "started":
        problem = "the job must hold its key to get messages; remove replace and unique_until"
    else:
        return
    raise InvalidArgument(f"task {task.name!r}: {problem}")
