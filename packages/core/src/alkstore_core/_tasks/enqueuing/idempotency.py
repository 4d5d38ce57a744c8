"""Remember which job a call with an idempotency key has reached.

A key is a record, its *marker*, whose version is a job's ref. It has no owner and is never
renewed, so it lasts equally long whatever becomes of the job, and workers need not know of it.
"""

from __future__ import annotations

import contextlib
import json
from functools import partial
from typing import TYPE_CHECKING, Any, Final, cast

from attrs import evolve

from alkstore_core._state import keys
from alkstore_core._store import requests
from alkstore_core._store.records import Records, deleted_on_error, new_id
from alkstore_core._tasks.definition.fingerprints import Fingerprints, fingerprints_of
from alkstore_core._tasks.enqueuing import conflicts
from alkstore_core._tasks.stores import destination
from alkstore_core.clock import SystemClock
from alkstore_core.errors import DatabaseError
from alkstore_core.spi import FollowUp, RecordWrite, Topic
from alkstore_core.support.durations import round_up
from alkstore_core.support.failed_writes import not_written
from alkstore_core.support.stored_names import IDEMPOTENCY_PREFIX, REF_HEADER

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Collection, Mapping, Sequence

    from alkstore_core._store.queues import Queue
    from alkstore_core._store.store import Store
    from alkstore_core.clock import Clock
    from alkstore_core.spi import Session, StoredRecord
    from alkstore_core.values import EnqueueOpts

DEFAULT_TTL: Final = 7 * 86_400
_LONGEST_TTL: Final = 1000 * 365 * 86_400
"""Keeps the time of expiry from overflowing."""
_TRIES: Final = 3


def marker_of(
    scope: Sequence[str],
    options: Mapping[str, Any],
    ref: str,
    clock: Clock | None,
    fingerprints: Fingerprints,
    tenant: str = "",
) -> RecordWrite | None:
    """Return the record that gives a call's idempotency key to job `ref`, if it has a key.

    Equal keys are the same key only within one `scope`, which starts with the task's name.
    """
    if (key := options.get("idempotency_key")) is None:
        return None
    ttl = min(round_up(options.get("idempotency_ttl") or DEFAULT_TTL), _LONGEST_TTL)
    if clock is None or isinstance(clock, SystemClock):
        ttl += 1  # The engine counts from the beginning of the current second.
    name = keys.digest(json.dumps([*scope, str(key)]))
    # Without the key, which is not stored, a reader cannot test guesses of the arguments.
    digests = sorted({keys.digest(f"{each}{key!s}") for each in fingerprints})
    fields = {"digests": digests, "tenant": tenant} if tenant else {"digests": digests}
    return RecordWrite(IDEMPOTENCY_PREFIX + name, json.dumps(fields), ref, ttl)


async def enqueue_once(
    store: Store,
    queue: Queue,
    payload: object,
    opts: EnqueueOpts,
    task: str,
    options: Mapping[str, Any],
) -> tuple[str, bool]:
    """Call `queue.enqueue` with a task's key. Return the job's ref, and whether it existed."""
    ref, runtime = new_id(), Records(store).runtime
    opts = evolve(opts, headers={**(opts.headers or {}), REF_HEADER: ref})
    name, (data,), spec, _ = requests.enqueue(queue, payload, opts, runtime)
    fingerprints = fingerprints_of(data, payload, {}) if isinstance(payload, dict) else ()
    marker = cast(
        "RecordWrite", marker_of((task,), options, ref, runtime.engine.clock, fingerprints)
    )
    insert = partial(insert_once, job=FollowUp(name, data, spec), marker=marker)
    first = await destination.write(store, insert)
    if conflict := conflicts.with_marker(marker, first, first.version):
        raise conflict.error(task)
    return first.version, first.version != ref


async def insert_once(
    session: Session, job: FollowUp, marker: RecordWrite
) -> RecordWrite | StoredRecord:
    """Insert a job with its marker, unless the key is in use. Return the first call's marker."""
    async with taking(session, (marker,)) as earlier:
        if earlier:
            return earlier[marker.key]
        wake = (Topic("queue", job.queue),)
        await session.insert_jobs(job.queue, (job.payload,), job.spec, wake=wake)
        return marker


@contextlib.asynccontextmanager
async def taking(
    session: Session, markers: Collection[RecordWrite]
) -> AsyncGenerator[dict[str, StoredRecord]]:
    """Store the markers whose keys are free, and provide the earlier markers of the others, by key.

    One statement adds them in key order, so that concurrent calls cannot deadlock.
    """
    # A marker without its job would drop every retry.
    async with deleted_on_error(session, markers):
        yield await _take(session, sorted(markers))


async def _take(session: Session, markers: list[RecordWrite]) -> dict[str, StoredRecord]:
    earlier: dict[str, StoredRecord] = {}
    own = {marker.key: marker.version for marker in markers}
    for _ in range(_TRIES):
        # Unlike `add_or_lock_records`, this never renews a record.
        if await session.add_records(markers) == len(markers):
            return earlier
        found = {each.key: each for each in await session.get_records([m.key for m in markers])}
        earlier |= {key: each for key, each in found.items() if each.version != own[key]}
        # A marker can expire between the two statements.
        if not (markers := [marker for marker in markers if marker.key not in found]):
            return earlier
    raise not_written(
        DatabaseError(
            "another transaction has used this idempotency key since this one took its snapshot; "
            "retry the transaction"
        )
    )
