"""Build the jobs that follow a job's end: its successor, or its clean-up after a cancel."""

# ruff: noqa: SLF001 - calls are internal to core.
from __future__ import annotations

import asyncio
import contextlib
from typing import TYPE_CHECKING, Any, Final
from uuid import UUID

from attrs import evolve

from alkstore_core._attempts.deliberate import imposed_failure
from alkstore_core._state import keys
from alkstore_core._state.chains import queues_of
from alkstore_core._state.flows.restarts import left_inbox
from alkstore_core._state.unique import busy_keys, find_holder, held_by
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.clean_ups import NO_REF
from alkstore_core._store.job_records.conversations import pointer
from alkstore_core._store.job_records.ids import inbox_of, ref_of
from alkstore_core._store.records import Records, record
from alkstore_core._tasks.api.calls import Call
from alkstore_core._tasks.definition.naming import enqueued_as
from alkstore_core._tasks.enqueuing.on_enqueue import hooked_headers
from alkstore_core._tasks.enqueuing.producer import KeyDigest, NewJob
from alkstore_core._tasks.enqueuing.stored_options import headers_to_copy, options_in_headers
from alkstore_core._tasks.stores import stores
from alkstore_core.errors import DatabaseError, InvalidArgument
from alkstore_core.support.stored_names import (
    ALERT_HEADER,
    DEADLINE_HEADER,
    INBOX_HEADER,
    KEY_HEADER,
    ORIGIN_HEADER,
    SUCCESSOR_PART,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable

    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.running.job_context import JobContext
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import FollowUp, Settlement
    from alkstore_core.values import Job

_BUSY_S: Final = 0.1
_GROUP: Final = ("group", "group_concurrency", "group_rate_limit")


def clean_up_job(context: JobContext, call: Any) -> FollowUp:
    """Build the job for `CurrentJob.on_cancel`. It gets its ref when it is enqueued."""
    options: Any = _options(context, call, ("tx", "replace", "unique_key", "idempotency_key"))
    layout.check_size(call._payload.decode())
    clock = stores.clock_of(context.store)
    job = NewJob(call._task, call._payload, options, clock, NO_REF, hooks="skip", follows={})
    return job.follow_up()


def clean_up_name(name: object) -> str | None:
    if name is not None and (isinstance(name, bool) or not isinstance(name, str | int | UUID)):
        raise TypeError(f"name must be a string, an integer or a UUID, not {name!r:.100}")
    return None if name is None else str(name)


class Successor:
    """The job that `CurrentJob.continue_with` has named."""

    def __init__(
        self, context: JobContext, task: Definition, call: Any, now: Callable[[], float]
    ) -> None:
        job, options = context.job, _options(context, call, ("tx", "replace", "idempotency_key"))
        if layout.parent_of(job):
            raise InvalidArgument("a child cannot continue, because its parent awaits its result")
        if options.get("unique_until") == "started":
            raise InvalidArgument("a successor holds its key until it ends; remove unique_until")
        own_name, digest = enqueued_as(task.name, job.queue), (job.headers or {}).get(KEY_HEADER)
        inherited: dict[str, Any] = {"unique_key": digest and KeyDigest(digest)}
        if is_same_task := call.name == task.name:
            names = ("lock", "timeout", *(() if "group" in options else _GROUP))
            inherited |= {k: v for k, v in options_in_headers(job).items() if k in names}
        merged: Any = inherited | options
        clock, inbox = stores.clock_of(context.store), inbox_of(job)
        origin, links = queues_of(job)[0], {INBOX_HEADER: inbox}
        if not is_same_task or ORIGIN_HEADER in (job.headers or ()):
            links[ORIGIN_HEADER] = origin
        self._now, self._deadline = now, None if "expires" in options else deadline_of(job)
        if self._deadline is not None:
            links[DEADLINE_HEADER] = str(self._deadline)
        new = NewJob(call._task, call._payload, merged, clock, hooks="skip", follows=links)
        self.ref = new.ref
        self.is_workflow = call._task.is_workflow
        self.is_same_task = is_same_task
        self._job, self._key = new.follow_up(), new._unique
        if is_same_task and "queue" not in options:
            self._job = self._job._replace(queue=job.queue)
            self._key = self._key and keys.unique(own_name, self._key.rpartition("/")[2])
        self._has_own_key = bool(digest and self._key == keys.unique(own_name, digest))
        self._link = {"task": job.queue, "ref": new.ref, "inbox": inbox}
        self._link_key, self._link_ttl = keys.job(context.ref, SUCCESSOR_PART), task.published_ttl
        self._records = [
            pointer(inbox, new.ref, (origin, self._job.queue), call._task.published_ttl),
            layout.watch(layout.JOB + context.ref),  # Makes a worker look for late signals.
            *([held_by(self._key, new.ref)] if self._key else ()),
        ]

    async def check_key(self, records: Records) -> None:
        """Fail the job if its successor would take a unique key from another job."""
        if self._key is None:
            return
        # Wait for an open transaction here, not in the commit that other jobs' outcomes share.
        with contextlib.suppress(DatabaseError):
            while await busy_keys(records, (self._key,)):  # noqa: ASYNC110 - no event to await.
                await asyncio.sleep(_BUSY_S)
        if not self._has_own_key and (holder := await find_holder(self._key, records.reader())):
            raise imposed_failure(
                f"continue_with: job {ref_of(holder)} holds the successor's unique key; redrive "
                "this job once that one has ended"
            )

    def added_to(self, success: Settlement, read_signals: Iterable[str]) -> Settlement:
        """Add the successor, its unique key and its inbox to the job's acknowledgement."""
        link = {**self._link, "signals": sorted(map(keys.digest, read_signals))}
        records = (*success.records, record(self._link_key, link, self._link_ttl), *self._records)
        job = self._job
        if self._deadline is not None:
            job = job._replace(spec=evolve(job.spec, expires=self._deadline - int(self._now())))
        return success._replace(jobs=(*success.jobs, job), records=records)


def deadline_of(job: Job) -> int | None:
    """Return the Unix time at which a job expires, or its chain if that is earlier.

    An engine counts `expires` from the commit, so a successor's own expiry can be a little late.
    """
    inherited = (job.headers or {}).get(DEADLINE_HEADER, "")
    if job.expires_at is None or not inherited.isdecimal():
        return job.expires_at  # A redrive removes the expiry.
    return min(int(inherited), job.expires_at)


def check_deadline(job: Job) -> None:
    """Fail a successor that was claimed after its chain's deadline."""
    if (deadline := deadline_of(job)) is not None and (job.claimed_at or 0) >= deadline:
        raise imposed_failure("expired")


def with_chain(
    run: Run, context: JobContext | None, task: Definition, ack: Settlement
) -> Settlement:
    """Add the job's successor, or else renew the record that points at its chain's last job."""
    job = run.job
    successor: Successor | None = context.successor if context else None
    if context and successor and not context.cancel_seen:
        if not successor.is_same_task:  # A caller may wait for the result of the chain.
            run.wake = keys.result_channel(task.name)
        return successor.added_to(ack, context.workflow.read_signals if context.workflow else ())
    inbox, records = inbox_of(job), []
    if inbox != run.ref:
        records.append(pointer(inbox, run.ref, queues_of(job), task.published_ttl))
    is_reachable = inbox != run.ref or (task.is_workflow and KEY_HEADER in (job.headers or ()))
    if is_reachable and context and not context.cancel_seen:
        records.append(left_inbox(run.ref, inbox))
    return ack._replace(records=(*ack.records, *records)) if records else ack


def _options(context: JobContext, call: Any, refused: Collection[str]) -> dict[str, Any]:
    """Check a call, and return its options with the headers that it inherits."""
    if not isinstance(call, Call):
        raise TypeError(f"expected a call such as task.bind(...), not {call!r:.100}")
    options: dict[str, Any] = {**call._options}
    for name in refused:
        if options.get(name) is not None and options[name] is not False:
            raise InvalidArgument(
                f"it cannot use {name}; remove that from the call of {call.name!r}"
            )
    named = call._source.named
    if "shard" in options and named(options["shard"]) is not named(context.shard):
        raise InvalidArgument(f"{call.name!r} runs in this job's shard; remove shard from its call")
    # Inherited headers override those of the hooks, because a hook that is called from an async
    # function may not see the job's tenant.
    headers = headers_to_copy(context.job, (ALERT_HEADER,)) | (options.get("headers") or {})
    return options | {"headers": hooked_headers(call._task, headers) | headers}
