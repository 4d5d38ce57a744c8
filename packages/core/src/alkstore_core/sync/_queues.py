"""Queues for synchronous code."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, final

from alkstore_core._store.queues import Queue  # noqa: TC001 - so the reference knows whose it is
from alkstore_core.sync._iterables import collected, wrapped_handles
from alkstore_core.sync._jobs import SyncJobHandle
from alkstore_core.sync._receivers import attached_wakes

if TYPE_CHECKING:
    from collections.abc import Iterable
    from datetime import datetime, timedelta

    from alkstore_core._blocking.bridge import Bridge
    from alkstore_core._store.queues import JobSource
    from alkstore_core.stop import StopToken
    from alkstore_core.sync._receivers import SyncWakeReceiver
    from alkstore_core.values import EnqueueOpts, Job, JobState, QueueStats


class SyncJobSource:
    """The synchronous version of `JobSource`."""

    __slots__ = ("_bridge", "_source")

    def __init__(self, bridge: Bridge, source: JobSource) -> None:
        self._bridge = bridge
        self._source = source

    @property
    def name(self) -> str:
        """The queue's name."""
        return self._source.name

    def claim_one(self, worker_id: str) -> SyncJobHandle | None:
        """Claim the next ready job, or return `None`."""
        handles = self.claim_batch(worker_id, 1)
        return handles[0] if handles else None

    def claim_batch(self, worker_id: str, n: int) -> list[SyncJobHandle]:
        """Claim up to `n` ready jobs, in the order of `claim_one`.

        If the call is interrupted, as by `KeyboardInterrupt`, its jobs are released as soon as the
        database responds. Once it has returned, the jobs stay claimed.
        """
        bridge, source = self._bridge, self._source
        return bridge.take(
            lambda: source.claim_batch(worker_id, n),
            source.release_batch,
            lambda handles: [SyncJobHandle(bridge, handle) for handle in handles],
        )

    def ack_batch(self, handles_or_ids: Iterable[SyncJobHandle | int], worker_id: str) -> int:
        """Delete finished jobs, in atomic batches of 1,000, and return how many."""
        given = wrapped_handles(handles_or_ids)
        return self._bridge.call(self._source.ack_batch, given, worker_id)

    def release_batch(self, handles: Iterable[SyncJobHandle]) -> int:
        """Return claimed jobs to the queue without counting the attempt, and return how many."""
        return self._bridge.call(self._source.release_batch, wrapped_handles(handles))

    def heartbeat_batch(
        self, handles: Iterable[SyncJobHandle], extend: int | timedelta
    ) -> list[SyncJobHandle]:
        """Extend several claims. Return the handles whose claims were still held, in id order."""
        given = list(handles)
        wrapped = wrapped_handles(given)
        live = self._bridge.call(self._source.heartbeat_batch, wrapped, extend)
        outer = {id(handle): h for handle, h in zip(wrapped, given, strict=True)}
        return [outer[id(handle)] for handle in live]

    def cancel(self, job_id: int) -> bool:
        """Delete a pending or running job and return whether it existed."""
        return self._bridge.call(self._source.cancel, job_id)

    def get_job(self, job_id: int) -> Job | None:
        """Return a live or dead job of this queue, or `None`."""
        return self._bridge.call(self._source.get_job, job_id)

    def sweep_expired(self) -> int:
        """Mark expired jobs as dead with the error `"expired"`, and return how many."""
        return self._bridge.call(self._source.sweep_expired)

    def wakes(self, stop: StopToken | None = None) -> SyncWakeReceiver:
        """Subscribe to notifications that a job may be ready. Use `with`, or call `close`."""
        return attached_wakes(self._bridge, self._source.wakes(stop))

    def stats(self) -> QueueStats:
        """Count the queue's jobs by state, from one snapshot."""
        return self._bridge.call(self._source.stats)

    def jobs(
        self, state: JobState | str | None = None, limit: int = 100, after_id: int = 0
    ) -> list[Job]:
        """List up to `limit` jobs after `after_id` in id order; live ones by default."""
        return self._bridge.call(self._source.jobs, state, limit, after_id)

    def dead_jobs(self, limit: int = 100, after_id: int = 0) -> list[Job]:
        """List up to `limit` dead jobs after `after_id`, in id order."""
        return self._bridge.call(self._source.dead_jobs, limit, after_id)

    def redrive(self, job_id: int) -> int | None:
        """Enqueue a dead job again and return its new id, or `None` if it is not found."""
        return self._bridge.call(self._source.redrive, job_id)

    def purge_dead(self, before: int | datetime | None = None) -> int:
        """Delete all dead jobs, or those that died before a time, and return how many."""
        return self._bridge.call(self._source.purge_dead, before)


@final
class SyncQueue(SyncJobSource):
    """The synchronous version of `Queue`."""

    __slots__ = ("_queue",)

    def __init__(self, bridge: Bridge, queue: Queue) -> None:
        super().__init__(bridge, queue)
        self._queue = queue

    @property
    def wrapped(self) -> Queue:
        """The asynchronous handle."""
        return self._queue

    def enqueue(self, payload: Any, opts: EnqueueOpts | None = None) -> int:
        """Enqueue a job, commit it and return its id."""
        return self._bridge.enqueue(self._queue, payload, opts)

    def enqueue_many(self, payloads: Iterable[Any], opts: EnqueueOpts | None = None) -> list[int]:
        """Enqueue jobs atomically in one round trip, and return their ids in input order."""
        return self._bridge.call(self._queue.enqueue_many, collected(payloads), opts)
