"""Turn calls of tasks into stored jobs."""

from __future__ import annotations

import copy
import operator
from typing import TYPE_CHECKING, Any, Final, Literal

from attrs import evolve

from alkstore_core._attempts.validation import check_options
from alkstore_core._state import keys
from alkstore_core._state.flows.group_options import group_headers
from alkstore_core._state.replacing import blocking_prefixes, replace_holders, with_ref
from alkstore_core._state.timing import for_clock
from alkstore_core._state.unique import held_by, reserve_key, take_from_cancelled, take_keys
from alkstore_core._state.waits import PLACEHOLDERS
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.stop_requests import being_stopped
from alkstore_core._store.records import new_id
from alkstore_core._tasks.enqueuing import conflicts
from alkstore_core._tasks.enqueuing.call_options import check_replace
from alkstore_core._tasks.enqueuing.idempotency import (
    insert_once,
    marker_of,
    taking,
)
from alkstore_core._tasks.enqueuing.on_enqueue import hooked_headers
from alkstore_core._tasks.stores import stores
from alkstore_core.errors import DatabaseError, InvalidArgument
from alkstore_core.headers import encode_ref
from alkstore_core.jobspec import JobSpec
from alkstore_core.spi import FollowUp, NewWait, RecordWrite, Topic
from alkstore_core.support.capabilities import WritesDirectly
from alkstore_core.support.durations import round_up, to_seconds
from alkstore_core.support.names import RESERVED_PREFIX
from alkstore_core.support.stored_names import (
    BATCH_HEADER,
    DEADLINE_HEADER,
    INBOX_HEADER,
    KEEP_HEADER,
    KEY_HEADER,
    LOCK_HEADER,
    ORIGIN_HEADER,
    PARENT_HEADER,
    REF_HEADER,
    TENANT_HEADER,
    TIMEOUT_HEADER,
    TIMES_HEADER,
    UNDOES_HEADER,
    UNIQUE_HEADER,
)
from alkstore_core.support.times import checked_time
from alkstore_core.values import EnqueueOpts

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._store.records import Records
    from alkstore_core._store.store import Store
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.definition.fingerprints import Fingerprints
    from alkstore_core._tasks.enqueuing.call_options import CallOptions
    from alkstore_core.clock import Clock
    from alkstore_core.spi import Session, StoredRecord
    from alkstore_core.support.capabilities import DirectWriter
    from alkstore_core.values import Job


_WITHOUT_SPEC: Final = frozenset({"tx", "shard", "queue"})
"""The options that only choose where a job is written, and do not affect its `JobSpec`."""

_NOT_COPIED: Final = layout.HEADERS | {
    KEY_HEADER,
    UNIQUE_HEADER,
    TIMEOUT_HEADER,
    TIMES_HEADER,
    KEEP_HEADER,
    INBOX_HEADER,
    ORIGIN_HEADER,
    DEADLINE_HEADER,
    UNDOES_HEADER,
}
"""Internal headers to drop from `headers=`, in case the caller copied them from another job."""

_KEYS: Final = frozenset({"unique_key", "idempotency_key"})
_SAVED_SPEC: Final = (
    *("priority", "delay", "run_at", "expires", "max_attempts", "visibility_timeout_s"),
    *("backoff_base_s", "dead_letter_retention_s", "headers"),
)
"""The fields of a `JobSpec` in the order in which `NewJob.dump` stores them."""
_saved_spec: Final = operator.attrgetter(*_SAVED_SPEC)
_IN_GROUP: Final = NewWait("group")


class KeyDigest(str):
    """A `unique_key` in the form that a job's headers have."""

    __slots__ = ()


class NewJob:
    """A validated task call, ready to be inserted as a job.

    The write methods return the new job's `ref`. If another job holds the same unique key, or an
    earlier call had the same idempotency key, they insert nothing and return that job's ref.

    Creating a `NewJob` calls the App's `on_enqueue` hooks, so create it in the thread or asyncio
    task that enqueues the job. Workers pass `hooks="log"` for periodic jobs, so that a failing hook
    is logged and the job is still enqueued.

    `clock` is the engine's injected clock, which decides how `delay` and `expires` are rounded.
    `parent` is the ref of the workflow that starts this job as its child, and `in_batch` says that
    it will not read the result. `follows` marks a successor or a clean-up, and has the headers that
    link it to its chain.
    """

    __slots__ = (
        "_group",
        "_lock",
        "_payload",
        "_queue",
        "_replace",
        "_spec",
        "_unique",
        "_until_started",
        "conflict",
        "marker",
        "ref",
        "tenant",
    )

    def __init__(
        self,
        task: Definition,
        payload: bytes,
        options: CallOptions,
        clock: Clock | None = None,
        ref: str = "",
        *,
        hooks: Literal["raise", "log", "skip"] = "raise",
        parent: str | None = None,
        in_batch: bool = False,
        follows: dict[str, str] | None = None,
        fingerprints: Fingerprints = (),
    ) -> None:
        if task.hooks.on_enqueue and hooks != "skip":
            headers = hooked_headers(task, options.get("headers") or {}, unattended=hooks == "log")
            options = {**options, "headers": headers}
        self.ref = ref or new_id()
        self._group: str | None = None
        self._queue = task.engine_queue(options.get("queue"))
        self._payload = payload
        self._unique: str | None = None
        self._until_started = self._replace = False
        self.marker: RecordWrite | None = None
        """The record of the call's idempotency key."""
        self.tenant = ""
        """The caller's tenant, if the call has a key; see `Hooks.tenant`."""
        self.conflict: conflicts.Conflict | None = None
        """Why a write has stored nothing, although the call is no repeat. The caller must raise."""
        if parent is None and follows is None and _WITHOUT_SPEC.issuperset(options):
            text = encode_ref(self.ref)
            if task.keep_finished is not None:
                text = f'{text[:-1]},"{KEEP_HEADER}":"{task.keep_finished}"}}'
            self._spec = task.resolver.resolve_ready(task.priority, text)
        else:
            if hooks == "raise" and not _KEYS.isdisjoint(options):
                self.tenant = task.hooks.tenant()
            scope = (task.name,)
            self.marker = marker_of(scope, options, self.ref, clock, fingerprints, self.tenant)
            links = {PARENT_HEADER: parent} if parent else follows or {}
            if in_batch:
                links[BATCH_HEADER] = "1"
            self._spec = self._resolve(
                task, options, clock, links, is_follow_up=follows is not None
            )

    def _resolve(
        self,
        task: Definition,
        options: CallOptions,
        clock: Clock | None,
        links: dict[str, str],
        *,
        is_follow_up: bool,
    ) -> JobSpec:
        if options.get("replace"):
            check_replace(task.name, options)
            self._replace = True
        until = options.get("unique_until", "started" if self._replace else "finished")
        if until not in {"finished", "started"}:
            raise InvalidArgument(f"unique_until must be 'finished' or 'started', not {until!r}")
        self._until_started = until == "started"
        headers = {**(options.get("headers") or {}), REF_HEADER: self.ref}
        for name in _NOT_COPIED.intersection(headers):
            del headers[name]
        if LOCK_HEADER in headers and str(headers[LOCK_HEADER]).startswith(RESERVED_PREFIX):
            del headers[LOCK_HEADER]  # It was copied from a schedule's job.
        # A follow-up joins its group only when it is due, so its delay holds up no other job.
        headers.update(group_headers(options, may_delay=is_follow_up))
        self._group = layout.group_of(headers)
        if task.keep_finished is not None:
            headers[KEEP_HEADER] = str(task.keep_finished)
        headers.update(links)
        if (timeout := options.get("timeout")) is not None:
            check_options(timeout=timeout)
            headers[TIMEOUT_HEADER] = repr(float(to_seconds(timeout)))
        if (lock := options.get("lock")) is not None:
            headers[LOCK_HEADER] = str(lock)
        self._lock = headers.get(LOCK_HEADER)
        if (key := options.get("unique_key")) is not None:
            digest = str(key) if isinstance(key, KeyDigest) else keys.digest(str(key))
            self._unique = keys.unique(task.name, digest)
            headers[UNIQUE_HEADER if self._until_started else KEY_HEADER] = digest
            headers |= {TENANT_HEADER: self.tenant} if self.tenant else {}
        delay, expires = options.get("delay"), options.get("expires")
        run_at = checked_time("run_at", options.get("run_at"))
        if self._replace:
            times = 0 if delay is run_at is None else delay, expires
            headers[TIMES_HEADER] = ",".join("" if t is None else str(round_up(t)) for t in times)
        spec = task.resolver.resolve(
            EnqueueOpts(
                delay=round_up(delay),
                run_at=round_up(run_at) if isinstance(run_at, float) else run_at,
                expires=round_up(expires),
                priority=options.get("priority", task.priority),
                max_attempts=options.get("max_attempts"),
                headers=headers,
            )
        )
        return for_clock(clock, spec, delay, run_at, expires)

    def dump(self) -> list[Any]:
        """Return a child, which has no key, as the JSON value that `load` takes."""
        return [self.ref, self._queue, self._payload.decode(), self._group, _saved_spec(self._spec)]

    @classmethod
    def load(cls, value: list[Any]) -> NewJob:
        """Restore a child from `dump`, without calling any hook again."""
        job = cls.__new__(cls)
        job.ref, job._queue, payload, job._group, spec = value
        job._payload, job._unique, job.marker = payload.encode(), None, None
        job._spec = JobSpec(**dict(zip(_SAVED_SPEC, spec, strict=True)))
        return job

    def follow_up(self) -> FollowUp:
        """Return the job as a `FollowUp`, to be inserted without taking its unique key.

        If the job is in a group, it gets its position in that group only when a worker first claims
        it.
        """
        return FollowUp(self._queue, self._payload, self._spec)

    def _row(self) -> FollowUp:
        if self._group is None:
            return self.follow_up()
        spec = evolve(self._spec, delay=PLACEHOLDERS["group"], run_at=None)
        return FollowUp(self._queue, self._payload, spec, wait=_IN_GROUP)

    def _with_ref(self, ref: str) -> NewJob:
        job = copy.copy(self)
        job.ref, job._spec = ref, with_ref(self.follow_up(), ref).spec
        return job

    @property
    def key_record(self) -> str:
        """The key of the record that names the holder of the job's unique key."""
        return self._unique or ""

    async def take_unused_key(self, session: Session) -> bool:
        """Take the job's unique key and return true, unless a live or a dead job has it."""
        wanted = (self.key_record, self.ref, False)
        holders = await take_keys(session, (wanted,), dead_jobs_hold=True)
        return holders[self.key_record] == self.ref

    async def reserve_key(self, session: Session) -> bool:
        """Lock the job's unique key, if any. Return false if another transaction holds it."""
        return self._unique is None or await reserve_key(session, self._unique, self.ref)

    def commit_sync(self, store: Store) -> str:
        """Like `commit`, for synchronous code. Write in the calling thread if the engine can."""
        writer = stores.direct(store) if self._unique is None and self.marker is None else None
        if writer is None or not self._commit_directly(store, writer):
            return stores.call_sync(store, self.commit)
        return self.ref

    def _commit_directly(self, store: Store, writer: DirectWriter) -> bool:
        if self._group is None:
            return writer.insert_job(self._queue, self._payload, self._spec) is not None
        engine = store._runtime.engine
        # A wrapper only forwards the writer, and expects to see these writes in its sessions.
        if not isinstance(engine, WritesDirectly):
            return False
        return writer.insert_in_line(*self._in_line(self._group), layout.WATCH_CHANNEL)

    def _in_line(self, group: str) -> tuple[FollowUp, RecordWrite, RecordWrite]:
        place = layout.place(group, self.ref, 0)._replace(key=layout.line(group))
        return self._row(), place, layout.watch(group)

    async def commit(self, records: Records) -> str:
        """Write the job in a transaction of its own."""
        try:
            if self._unique is self._group is None and self.marker is None:
                return await self._write_in_steps(await records.writer())
            return await records.commit_alone(lambda: self._commit_with_records(records))
        except DatabaseError as error:
            if stores.may_need_tx(records.store):
                error.add_note("Inside a transaction, enqueue with task.using(tx=...).")
            raise

    async def _commit_with_records(self, records: Records) -> str:
        # Do not wait twice for a write lock.
        must_wait = records.runtime.engine.single_writer and records.runtime.slot.taken
        if not must_wait and (holder := await self._write_at_once(await records.writer())):
            return holder
        async with records.transaction() as session:
            return await self._write_in_steps(session)

    async def write(self, session: Session) -> str:
        """Write the job in the session's transaction."""
        return await self._write_at_once(session) or await self._write_in_steps(session)

    async def _write_at_once(self, session: Session) -> str | None:
        """Write a job that has only one key or a group in one call, if the engine can."""
        if self.marker is not None:
            is_alone = not (self._unique or self._group)
            return await self._write_once_at_once(session, self.marker) if is_alone else None
        if self._unique and not self._group:
            key, wake = held_by(self._unique, self.ref), (Topic("queue", self._queue),)
            if self._replace:
                unless = blocking_prefixes(self._queue, self._unique, self._lock)
                return await session.try_replace_unique(self._row(), key, unless, wake=wake)
            lock = self._until_started
            holder = await session.try_insert_unique(self._row(), key, lock=lock, wake=wake)
            return None if self.tenant and holder != self.ref else holder  # Compare the tenants.
        if self._group and not self._unique:
            wake = (layout.WATCH_CHANNEL,)
            if await session.try_insert_in_line(*self._in_line(self._group), wake=wake):
                return self.ref
        return None

    async def _write_once_at_once(self, session: Session, marker: RecordWrite) -> str | None:
        wake = (Topic("queue", self._queue),)
        holder = await session.try_insert_once(self._row(), marker, wake=wake)
        if holder in {None, self.ref}:
            return holder
        found = await session.get_records((marker.key,))  # It may have expired meanwhile.
        return self._compare_with(found[0]) if found else None

    def _compare_with(self, first: RecordWrite | StoredRecord) -> str:
        """Note whether the first call with this key was another request. Return its job's ref."""
        if self.marker is not None and first.version != self.ref:
            stored = "" if isinstance(first, RecordWrite) else first.version
            self.conflict = conflicts.with_marker(self.marker, first, stored)
        return first.version

    async def _write_in_steps(self, session: Session) -> str:
        if self._group is not None or self._replace or (self.marker and self._unique):
            return (await write_many(session, (self,)))[0]
        if self.marker is not None:
            return self._compare_with(await insert_once(session, self.follow_up(), self.marker))
        holder = self.ref
        if self._unique is not None:
            holder = (await _take_unique_keys(session, (self,)))[self._unique]
        if holder == self.ref:
            wake = (Topic("queue", self._queue),)
            await session.insert_jobs(self._queue, (self._payload,), self._spec, wake=wake)
        return holder


async def write_many(session: Session, jobs: Sequence[NewJob]) -> list[str]:
    """Write jobs in the session's transaction, and return a ref for each.

    If another job already holds a job's unique key, write nothing for it and return the other job's
    ref. If several of these jobs have the same key, only the first is written. With `replace`, the
    job of a key gets the arguments and options of the last call that has that option.

    A call whose idempotency key has been used, also by an earlier one of these, has no effect. If
    any job gets a `conflict`, none is written.
    """
    # ruff: noqa: SLF001 - this is the bulk form of `NewJob.write`.
    if not (markers := {job.marker.key: job.marker for job in reversed(jobs) if job.marker}):
        return await _write_first_calls(session, jobs)
    async with taking(session, markers.values()) as earlier:
        firsts = [
            job._compare_with(earlier.get(job.marker.key) or markers[job.marker.key])
            if job.marker
            else job.ref
            for job in jobs
        ]
        reached = {}
        if not _have_conflict(jobs):
            new = [job for job, first in zip(jobs, firsts, strict=True) if job.ref == first]
            holders = zip(new, await _write_first_calls(session, new), strict=True)
            # These calls have reached the holders of their unique keys, and so must their repeats.
            reached = {job.ref: holder for job, holder in holders if holder != job.ref}
        if _have_conflict(jobs):
            for key in markers.keys() - earlier.keys():
                await session.delete_record(key, markers[key].version)
        elif moved := [marker for marker in markers.values() if marker.version in reached]:
            await session.put_records([m._replace(version=reached[m.version]) for m in moved])
        return [reached.get(first, first) for first in firsts]


def _have_conflict(jobs: Sequence[NewJob]) -> bool:
    return any(job.conflict for job in jobs)


async def _write_first_calls(session: Session, jobs: Sequence[NewJob]) -> list[str]:
    refs = [job.ref for job in jobs]
    if unique := [job for job in jobs if job._unique]:
        if latest := {job._unique: job for job in jobs if job._replace and job._unique}:
            # An engine that lacks the method raises now, before anything is written.
            await session.replace_jobs(())
        holders = await _take_unique_keys(session, unique)
        if _have_conflict(unique):
            return refs  # A key whose job does not exist is free.
        if latest:
            first = {job._unique: job.ref for job in reversed(unique)}
            latest = {key: job._with_ref(first[key]) for key, job in latest.items()}
            calls = {key: (job.ref, job._row()) for key, job in latest.items()}
            for key, (ref, row) in (await replace_holders(session, calls, holders)).items():
                holders[key], latest[key]._spec = ref, row.spec
            by_ref = {job.ref: job for job in latest.values()}
            jobs = [by_ref.get(job.ref, job) for job in jobs]
        refs = [holders[job._unique] if job._unique else job.ref for job in jobs]
        jobs = [job for job, holder in zip(jobs, refs, strict=True) if holder == job.ref]
    if jobs:
        await insert_rows(session, jobs)
    return refs


async def _take_unique_keys(session: Session, jobs: Sequence[NewJob]) -> dict[str, str]:
    """Return the holder of each job's key. A job that is being cancelled loses its key."""
    found: dict[str, Job] = {}
    wanted = [(job.key_record, job.ref, job._until_started) for job in jobs]
    holders = await take_keys(session, wanted, found=found)
    for job in jobs:
        if job.tenant and (holder := found.get(holders[job.key_record])):
            job.conflict = conflicts.with_holder(job.tenant, holder)
    if _have_conflict(jobs):
        return holders
    # `replace_holders` deals with the cancelled holders of its own keys.
    replaced = {job.key_record for job in jobs if job._replace}
    stopping = await being_stopped(session, (found[r] for r in holders.values() if r in found))
    lost = [(k, ref) for k, ref, _ in wanted if holders[k] in stopping and k not in replaced]
    return holders | await take_from_cancelled(session, lost) if lost else holders


async def insert_rows(session: Session, jobs: Sequence[NewJob]) -> None:
    """Insert jobs whose keys have been taken, and add them to their groups."""
    queues = {job._queue for job in jobs if job._group is None}
    wake = [Topic("queue", queue) for queue in sorted(queues)]
    ids = await session.insert_many([job._row() for job in jobs], wake=wake)
    grouped = [(j._group, j.ref, id_) for j, id_ in zip(jobs, ids, strict=True) if j._group]
    places = [layout.place(*each) for each in grouped]
    await layout.announce(session, (group for group, _, _ in grouped), places)
