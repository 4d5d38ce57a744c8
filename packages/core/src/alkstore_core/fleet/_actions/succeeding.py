"""Mark a dead job as succeeded, and write what its worker would have written after a success."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Self

from attrs import frozen

from alkstore_core._codec.descriptions import add_zones
from alkstore_core._codec.unset import unset_fields
from alkstore_core._state.frameworks import call_in
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.cancellation import Cancellation, django_call_of, precise_now
from alkstore_core._store.job_records.conversations import end_conversations
from alkstore_core._store.job_records.ids import parent_of, ref_of
from alkstore_core._store.job_records.late_cancels import complete_cancels
from alkstore_core._store.job_records.logs import renew_logs
from alkstore_core._store.job_records.outcomes import (
    STATUS_TTL,
    child_result_records,
    outcome_record,
    wake_callers,
)
from alkstore_core._store.job_records.schedule_runs import is_task_run, open_record
from alkstore_core._store.records import PAGE
from alkstore_core._tasks.definition.unannotated import to_json_by_class
from alkstore_core.errors import CodecError, InvalidArgument
from alkstore_core.fleet._actions.result_rules import ResultRules
from alkstore_core.payload import decode_payload, encode_stored

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite, Session
    from alkstore_core.values import Job


def can_succeed(job: Job) -> bool:
    """Return whether a job's outcome is alkstore's to store, and not Celery's or Django's."""
    return bool(ref_of(job)) and not (call_in(job.payload) or django_call_of(job))


async def dead_parent(records: Records, job: Job) -> Job | None:
    """Return a job's parent if that is dead, and so needs a redrive to go on."""
    parent = await records.locate_job(ref) if (ref := parent_of(job)) else None
    return parent if parent and parent.died_at is not None else None


@frozen
class Success:
    """A dead job, and the checked result with which it is to succeed."""

    _records: Records
    _job: Job
    _rules: ResultRules
    _text: str
    _unset: Any
    is_checked: bool
    """False if the result will be read as a type that this process does not know."""

    @classmethod
    async def prepare(cls, records: Records, job: Job, result: object) -> Self:
        """Check a dead job and its result, and change nothing.

        Raises:
            InvalidArgument: The job is not that of an App's task, or the result does not suit it.

        """
        if not can_succeed(job):
            raise InvalidArgument(
                f"job {job.id} cannot be marked as succeeded, because it is not a job of "
                "@app.task or @app.workflow; redrive or delete it"
            )
        rules = await ResultRules.read(records, job)
        is_read = rules.is_kept is not False or layout.is_result_awaited(job)
        if result is not None and not is_read:
            raise InvalidArgument(
                f"nothing would read the result, because task {rules.task!r} has no keep_result "
                f"and job {job.id} has no parent that awaits it; leave the result out"
            )
        try:
            text = layout.check_size(encode_stored(to_json_by_class(result)).decode())
            is_checked = not is_read or rules.check(decode_payload(text.encode()))
        except CodecError as error:
            raise InvalidArgument(
                f"job {job.id} needs a result that task {rules.task!r} could return: {error}"
            ) from None
        unset = add_zones(unset_fields(result), result, text)
        return cls(records, job, rules, text, unset, is_checked)

    async def commit(self) -> bool:
        """Replace the dead job with its outcome. Return false if it is no longer dead."""
        job, runtime = self._job, self._records.runtime
        if await complete_cancels(runtime, (job,)):
            return False
        keeping, now = await Cancellation.prepare(runtime, (job,)), await precise_now(runtime)
        async with self._records.transaction() as session:
            if not await keeping.delete_dead(session, job, state="succeeded"):
                return False
            await session.put_records([self._outcome(), *self._for_parent(now)])
            await wake_callers(session, (job,))
            await renew_logs(session, (ref_of(job),))
            await _detach_children(session, ref_of(job))
            if is_task_run(job):
                await session.delete_record(*open_record(job))
            inboxes = await end_conversations(session, (job,), clean_up=False)
            await layout.announce(session, [*layout.subjects_of(job), *inboxes])
        return True

    def _outcome(self) -> RecordWrite:
        result = {"result": json.loads(self._text)} | (
            {"unset": self._unset} if self._unset else {}
        )
        fields = {} if self._rules.is_kept is False else result
        return outcome_record(self._job, "succeeded", self._rules.seconds or STATUS_TTL, **fields)

    def _for_parent(self, now: float) -> list[RecordWrite]:
        if not (parent := parent_of(self._job)):
            return []
        return child_result_records(ref_of(self._job), parent, (self._text, self._unset), now)


async def _detach_children(session: Session, ref: str) -> None:
    """Let the children of an unfinished `gather` go on. Workers would take them for cancelled."""
    after = ""
    while page := await session.scan_records(layout.fan_outs(ref), after, PAGE):
        for each in page:
            await session.delete_record(each.key, None)
        after = page[-1].key
