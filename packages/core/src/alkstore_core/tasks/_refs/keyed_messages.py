"""Send a message to the job that has a unique key, and start that job if there is none."""

from __future__ import annotations

import json
import time
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._job_records.ids import inbox_of, ref_of
from alkstore_core._job_records.stop_requests import being_stopped
from alkstore_core._state.flows import inboxes
from alkstore_core.errors import InvalidArgument
from alkstore_core.tasks._enqueuing.idempotency import mark_of, taking
from alkstore_core.tasks._refs.messages import full_topic
from alkstore_core.tasks._refs.signals import encode_value

if TYPE_CHECKING:
    from alkstore_core.clock import Clock
    from alkstore_core.spi import Session
    from alkstore_core.tasks._definition.definition import Definition
    from alkstore_core.tasks._enqueuing.call_options import CallOptions
    from alkstore_core.tasks._enqueuing.producer import NewJob
    from alkstore_core.values import Job

ENDING_S: Final = 30.0
"""How long `send` waits for a job that accepts no more messages to end."""

_SHORTEST_PAUSE_S, _LONGEST_PAUSE_S = 0.02, 0.5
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
    refusal: str = "has closed that topic"


class KeyedMessage:
    """One call of `Call.send`, or with `reply`, of `Call.ask`."""

    def __init__(
        self,
        task: Definition,
        options: CallOptions,
        topic: str,
        value: object,
        *,
        timeout: float = ENDING_S,
        reply: str | None = None,
    ) -> None:
        inboxes.check_topic(topic)
        _check_call(task, options)
        self._task, self._options, self._topic, self._reply = task.name, options, topic, reply
        self._text = encode_value(value if reply is None else (reply, value))
        self._began, self._timeout = time.monotonic(), timeout

    async def write(self, new: NewJob, clock: Clock | None, session: Session) -> Delivery:
        """Store the message, and the job `new` if its key is free. If refused, store nothing."""
        # One event can concern several jobs, as a transfer concerns two accounts.
        scope = self._task, str(self._options["unique_key"]), self._topic
        if (mark := mark_of(scope, self._options, new.ref, clock)) is None:
            # Write first, even nothing: SQLite cannot upgrade a transaction that began by reading.
            await session.add_or_lock_records(())
            return await self._deliver(new, session)
        mark = mark._replace(value=json.dumps(self._reply))
        async with taking(session, (mark,)) as earlier:
            if first := earlier.get(mark.key):
                return Delivery(first.version, reply=json.loads(first.value))
            delivery = await self._deliver(new, session)
            if delivery.answer != "accepted":
                await session.delete_record(mark.key, mark.version)
            elif delivery.ref != new.ref:
                await session.put_records((mark._replace(version=delivery.ref),))
            return delivery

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

    async def _deliver(self, new: NewJob, session: Session) -> Delivery:
        locked = ref = ""
        for _ in range(_TRIES):
            stored = await session.get_records((new.key_record,))
            # An old snapshot can also show a record that has been deleted. Take the newer.
            ref = max((each.version for each in stored), default="")
            if (job := await session.locate_latest(ref) if ref else None) is None:
                if await new.write_if_key_is_unused(session):
                    await inboxes.lock_topic(session, new.ref, self._topic)
                    return await self._add(session, *await session.locate_jobs((new.ref,)), now=0)
            elif inbox_of(job) == locked:
                return await self._add(session, job, now=stored[0].read_at)
            else:
                # Until the topic is locked, the job can close it and end. So read the job again.
                await inboxes.lock_topic(session, locked := inbox_of(job), self._topic)
        return Delivery(ref, "refused", refusal="continues too quickly to be found")

    async def _add(self, session: Session, job: Job, *, now: int) -> Delivery:
        if await being_stopped(session, (job,)):
            return Delivery(ref_of(job), "refused", refusal="is being cancelled")
        answer = await inboxes.add_message(session, inbox_of(job), job, self._topic, self._text)
        is_dead = job.standing(now) in {"dead", "expired"}
        return Delivery(ref_of(job), answer, self._reply, is_dead)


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
