"""Send a message to a workflow."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._state.chains import Latest, find_for_task
from alkstore_core._state.flows import inboxes
from alkstore_core._store.job_records.ids import inbox_of, new_id
from alkstore_core._tasks.refs.signals import encode_value
from alkstore_core._tasks.stores.reading import within
from alkstore_core.errors import DatabaseError, InvalidArgument
from alkstore_core.headers import is_ref
from alkstore_core.support.failed_writes import not_written
from alkstore_core.support.names import is_queue_of

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.spi import Session

_READ_S: Final = 5.0


class Message:
    """A validated message for the job `ref`, which must belong to `task` unless that is `None`."""

    def __init__(self, ref: str, task: str | None, topic: str, value: object) -> None:
        inboxes.check_topic(topic)
        self.ref = ref
        """The job that gets the message."""
        self._task, self._topic, self._text = task, topic, encode_value(value)
        self._found: Latest | None = None

    async def write(self, session: Session) -> inboxes.Answer | None:
        """Write the message in the session's transaction.

        Return `None` if the job may be too new for this transaction's snapshot. The caller must
        then call `find_job`, and write again.
        """
        if not is_ref(self.ref):
            return "refused"
        # Write first, even nothing: SQLite cannot upgrade a transaction that began by reading.
        await session.add_or_lock_records(())
        found = self._found or await self._find(session)
        if found.job is None and not found.is_moving:
            is_unsure = self._found is None and await session.has_job(found.ref) is None
            return None if is_unsure else "refused"
        self.ref = found.ref
        await inboxes.lock_topic(session, found.first, self._topic)
        texts = {new_id(): self._text}
        return await inboxes.add_messages(session, found.first, found.job, self._topic, texts)

    async def find_job(self, records: Records) -> None:
        """Read the job outside the sender's transaction, which may hold the last connection."""
        if not (found := await within(_READ_S, self._find, records)):
            problem = (
                f"job {self.ref} is not in this transaction's snapshot, and no other connection "
                f"became free within {_READ_S:g} s; retry the transaction"
            )
            raise not_written(DatabaseError(problem))
        self._found = found[0]

    async def _find(self, session: Session) -> Latest:
        for job in await session.locate_jobs((self.ref,)):
            if not self._task or is_queue_of(self._task, job.queue):
                return Latest(inbox_of(job), self.ref, job)
        return Latest(self.ref, self.ref)

    def is_accepted(self, answer: inboxes.Answer | None) -> bool:
        """Convert the result of `write`. Raising only now leaves the transaction usable."""
        if answer == "full":
            raise full_topic(self._topic, self.ref)
        return answer == "accepted"


class ChainMessage(Message):
    """A message for the latest job in the chain of `ref`."""

    async def _find(self, session: Session) -> Latest:
        return (await find_for_task(session, self.ref, self._task))[0]


def full_topic(topic: str, ref: str) -> InvalidArgument:
    """Return the error for a topic that has too many unread messages."""
    return InvalidArgument(
        f"topic {topic!r} of job {ref} is at its limit of {inboxes.MAX_UNREAD} "
        f"unread messages or {inboxes.MAX_UNREAD_BYTES} bytes; check that the job is "
        "receiving them, and send this one later"
    )
