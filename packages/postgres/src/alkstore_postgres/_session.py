"""Sessions on Postgres. A method that is not overridden here runs the shared SQL unchanged."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core import DatabaseError
from alkstore_core.spi import Topic
from alkstore_core.sql.op import Driver, Mode, Op
from alkstore_core.sql.ops import (
    dead_letters,
    inspection,
    job_control,
    locks,
    queues,
    records,
    schedules,
    transfer,
)
from alkstore_core.sql.ops import streams as core_streams
from alkstore_core.sql.session import SqlTxSession
from alkstore_postgres._connection.batching import MAX_BYTES
from alkstore_postgres._consuming import CONSUMING_OPS, ConsumingSession
from alkstore_postgres._notify.channels import channel_of
from alkstore_postgres._notify.gate import ALREADY_COMMITTED, Wake, notify_all, notifying
from alkstore_postgres._ops import batches as _batches
from alkstore_postgres._ops import claims as my_claims
from alkstore_postgres._ops import dead_letters as my_dead_letters
from alkstore_postgres._ops import locks as my_locks
from alkstore_postgres._ops import queues as my_queues
from alkstore_postgres._ops import streams
from alkstore_postgres._ops.claim_cursor import Fronts

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from alkstore_core.jobspec import JobSpec
    from alkstore_core.spi import Claim, Entry, ScheduleEntry
    from alkstore_core.values import Job, Schedule
    from alkstore_postgres._notify.gate import Defer

T = TypeVar("T")

_log = logging.getLogger(__name__)

_release_lock = notifying(locks.release_lock)
_promote = notifying(job_control.promote)
_put_schedule = notifying(schedules.put_schedule)
_delete_schedule = notifying(schedules.delete_schedule)

STEPWISE: frozenset[Callable[..., Op[Any]]] = frozenset(
    {
        *_batches.BATCHING,
        *(batching.run for batching in _batches.BATCHING.values()),
        _delete_schedule,
        _put_schedule,
        _release_lock,
        my_claims.claim,
        my_dead_letters.bury,
        my_dead_letters.purge_dead,
        my_dead_letters.purge_retired,
        my_dead_letters.redrive,
        my_dead_letters.sweep,
        my_locks.acquire_lock,
        my_queues.ack_ids,
        my_queues.extend,
        my_queues.release,
        my_queues.requeue,
        streams.trim_events,
        *CONSUMING_OPS,
        core_streams.bounds,
        core_streams.get_offset,
        core_streams.list_consumers,
        core_streams.save_offset,
        dead_letters.list_dead,
        inspection.list_jobs,
        inspection.names,
        inspection.next_due,
        inspection.stats,
        inspection.dead_errors,
        inspection.search_dead,
        inspection.search_retries,
        _promote,
        my_queues.snooze,
        job_control.delete_unclaimed,
        job_control.find_jobs,
        records.add_records,
        records.delete_record,
        records.get_records,
        records.prune_records,
        records.put_records,
        records.scan_records,
        records.swap_record,
        locks.holds,
        locks.list_locks,
        locks.renew,
        notify_all,
        queues.delete_job,
        queues.get_job,
        schedules.advance,
        schedules.list_schedules,
        transfer.dump,
    }
)
"""Ops of one statement, and those whose statements may each commit alone."""


class PostgresSession(ConsumingSession):
    """The operations whose SQL differs on Postgres, or that wake other processes.

    `on_cut` is called with each stream whose read had to hold events back, and `on_claim` with
    each claim's queue and number of jobs.
    """

    _insert = staticmethod(my_queues.insert_jobs)

    def __init__(
        self,
        schema: str,
        driver: Driver,
        fire: Callable[[Topic, int | None], None],
        *rest: Any,
        in_transaction: bool = True,
        on_cut: Callable[[str], None] | None = None,
        on_claim: Callable[[str, int], None] | None = None,
        defer: Defer | None = None,
    ) -> None:
        super().__init__(driver, fire, *rest)
        self._schema = schema
        self._in_transaction = in_transaction
        self._on_cut = on_cut
        self._on_claim = on_claim
        self._fronts = Fronts()
        self.defer = defer
        """Takes the wakes that are sent after the commit. Without it every write notifies."""

    async def signal(self, topics: Sequence[Topic]) -> None:
        await self._driver.run(Mode.WRITE, notify_all, self._wake(topics).channels)
        for topic in topics:
            self._woke(topic, None)

    def _wake(self, topics: Sequence[Topic]) -> Wake:
        channels, defer = [], self.defer
        for topic in topics:
            channels.append(channel_of(self._schema, topic))
            if topic.kind not in {"queue", "stream"}:
                # The catch-up poll could not recover this wake, so it must not be deferred.
                defer = None
        return Wake(tuple(channels), defer)

    async def _write(
        self, wake: Sequence[Topic], op: Callable[..., Op[T]], *args: Any, mode: Mode = Mode.WRITE
    ) -> T:
        """Run a `notifying` op, and wake this store's receivers if it changed anything."""
        value = await self._driver.run(mode, op, self._wake(wake), *args)
        if value:
            for topic in wake:
                # Without a mark: offsets do not commit in their order.
                self._woke(topic, None)
        return value

    # -- queues ---------------------------------------------------------------------------

    async def insert_jobs(
        self, queue: str, payloads: Sequence[bytes], spec: JobSpec, *, wake: Sequence[Topic] = ()
    ) -> list[int]:
        if len(payloads) > 1 and sum(map(len, payloads)) > MAX_BYTES:
            return await self._write(
                wake, _batches.insert_in_parts, self._insert, queue, payloads, spec
            )
        return await self._write(wake, self._insert, queue, payloads, spec)

    async def claim(self, queue: str, worker_id: str, limit: int) -> list[Job]:
        found: list[Job] = []
        arguments = (self._fronts, found, queue, worker_id, limit)
        try:
            claimed = await self._driver.run(Mode.WRITE, my_claims.claim, *arguments)
        except DatabaseError as error:
            # What a step before the one that failed has claimed would wait for its lapse.
            taken = [job for job in found if not my_claims.is_spent(job)]
            if not taken:
                raise
            _log.warning("a claim got %d of %d jobs: %s", len(taken), limit, error)
            return sorted(taken, key=my_claims.claim_order_of)
        if self.defer is not None and my_claims.stopped_at_byte_limit(claimed, limit):
            self.defer(ALREADY_COMMITTED, [channel_of(self._schema, Topic("queue", queue))])
        if self._on_claim is not None:
            self._on_claim(queue, len(claimed))
        return claimed

    async def ack(self, queue: str, claims: Sequence[Claim]) -> int:
        return await self._driver.run(Mode.WRITE, my_queues.ack, queue, claims)

    async def ack_ids(self, queue: str, ids: Sequence[int], worker_id: str) -> int:
        return await self._driver.run(Mode.WRITE, my_queues.ack_ids, queue, ids, worker_id)

    async def requeue(
        self, queue: str, claim: Claim, delay: int, error: str | None, *, wake: Sequence[Topic] = ()
    ) -> bool:
        return await self._write(wake, my_queues.requeue, queue, claim, delay, error)

    async def bury(self, queue: str, claim: Claim, error: str) -> bool:
        return await self._driver.run(Mode.WRITE, my_dead_letters.bury, queue, claim, error)

    async def extend(self, queue: str, claims: Sequence[Claim], seconds: int) -> list[int]:
        return await self._driver.run(Mode.URGENT, my_queues.extend, queue, claims, seconds)

    async def release(
        self,
        queue: str,
        claims: Sequence[Claim],
        *,
        unseen: bool = False,
        wake: Sequence[Topic] = (),
    ) -> int:
        return await self._write(wake, my_queues.release, queue, claims, unseen, mode=Mode.URGENT)

    async def snooze(
        self, queue: str, claims: Sequence[Claim], delay: int, *, wake: Sequence[Topic] = ()
    ) -> int:
        return await self._write(wake, my_queues.snooze, queue, claims, delay)

    async def promote(self, queue: str, job_id: int, *, wake: Sequence[Topic] = ()) -> bool:
        return await self._write(wake, _promote, queue, job_id)

    async def sweep(self, queue: str, limit: int) -> int:
        return await self._driver.run(Mode.WRITE, my_dead_letters.sweep, queue, limit)

    async def purge_retired(self, queue: str, limit: int) -> int:
        return await self._driver.run(Mode.WRITE, my_dead_letters.purge_retired, queue, limit)

    async def redrive(self, queue: str, job_id: int, *, wake: Sequence[Topic] = ()) -> int | None:
        return await self._write(wake, my_dead_letters.redrive, queue, job_id)

    async def purge_dead(self, queue: str, before: int | None, limit: int) -> int:
        return await self._driver.run(Mode.WRITE, my_dead_letters.purge_dead, queue, before, limit)

    # -- streams --------------------------------------------------------------------------

    async def append(
        self, stream: str, entries: Sequence[Entry], *, wake: Sequence[Topic] = ()
    ) -> list[int]:
        arguments = (self._schema, stream, entries)
        if len(entries) > 1 and sum(map(_batches.entry_size, entries)) > MAX_BYTES:
            return await self._write(wake, _batches.append_in_parts, *arguments)
        return await self._write(wake, _batches.append_events, *arguments)

    async def trim(self, stream: str, horizon: int, limit: int) -> int:
        return await self._driver.run(Mode.WRITE, streams.trim_events, stream, horizon, limit)

    # -- locks and schedules --------------------------------------------------------------

    async def acquire(self, name: str, owner: str, ttl: int) -> int | None:
        return await self._driver.run(Mode.WRITE, my_locks.acquire_lock, name, owner, ttl)

    async def release_lock(self, name: str, token: int, *, wake: Sequence[Topic] = ()) -> bool:
        return await self._write(wake, _release_lock, name, token, mode=Mode.URGENT)

    async def put_schedule(self, entry: ScheduleEntry, *, wake: Sequence[Topic] = ()) -> Schedule:
        return await self._write(wake, _put_schedule, entry)

    async def delete_schedule(self, name: str, *, wake: Sequence[Topic] = ()) -> bool:
        return await self._write(wake, _delete_schedule, name)


class JoinedSession(PostgresSession):
    """A session in the application's transaction, on any supported driver."""

    _insert = staticmethod(my_queues.insert_as_json)


class PostgresTxSession(PostgresSession, SqlTxSession):
    """A transaction of ours."""
