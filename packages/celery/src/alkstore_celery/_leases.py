"""Renew the claims of unacknowledged messages, and save their outcomes in batches."""

from __future__ import annotations

import enum
import time
from collections import defaultdict, deque
from typing import TYPE_CHECKING, Final, Literal

import attrs

from alkstore_celery._background import Signal, log, retry_until_done
from alkstore_celery._outages import is_terminating
from alkstore_core import DatabaseError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    from alkstore_celery._background import Background
    from alkstore_celery._messages import Message
    from alkstore_core import Job, JobHandle, JobSource

LINGER_S: Final = 0.01
"""Seconds to wait before saving an acknowledgement, so that several can share one commit."""

MAX_BACKOFF_S: Final = 300
"""A requeued message waits one second, then twice as long each time, up to this limit."""

REQUEUED: Final = (
    "requeued by Celery: the task's process was lost, or the task was rejected (delivery {})"
)
REJECTED: Final = "rejected by Celery: see the worker's log"


class Outcome(enum.Enum):
    """What becomes of a claimed message."""

    ACK = enum.auto()
    RELEASE = enum.auto()
    """The message returns to the queue, and this delivery does not count toward `max_deliveries`.
    """
    REQUEUE = enum.auto()
    REJECT = enum.auto()


def follows_a_crash(job: Job) -> bool:
    """Return whether a claimed job's previous delivery ended with an expired claim."""
    return job.attempts > 1 and job.last_error != REQUEUED.format(job.attempts - 1)


@attrs.define(eq=False)
class Lease:
    """A claimed message. It is tracked until its outcome, such as an ack, has been saved."""

    handle: JobHandle
    outcome: Outcome | None = None
    is_lost: bool = False
    may_be_deleted: bool = False
    message: Message = attrs.Factory(dict)
    votes: list[str] = attrs.Factory(list)

    def decide(self, vote: Literal["start", "revoke"]) -> bool:
        """Return whether the task may start, or be revoked. The first call in any thread wins."""
        self.votes.append(vote)
        return self.votes[0] == vote

    async def delete(self, call: Awaitable[bool]) -> bool:
        """Await a call that deletes the message, and remember a failure that may have committed."""
        try:
            return await call
        except DatabaseError as error:
            self.may_be_deleted |= not error.not_written
            raise


class Leases:
    """Renews a channel's claims on messages, and saves the messages' outcomes.

    Only `settle` may be called from outside the store's event loop.
    """

    def __init__(self, background: Background, timeout: int, settled: Callable[[], None]) -> None:
        self.unsettled: set[Lease] = set()
        self._background = background
        self._store = background.store
        self._timeout = timeout
        self._settled = settled
        self._held: dict[int, Lease] = {}
        # Messages that were acknowledged after their claims expired: the id and the payload's hash.
        self._acked_late: deque[tuple[int, int]] = deque(maxlen=10_000)
        self._changed = Signal(background.loop)
        self._renew_at = 0.0

    def hold(self, handle: JobHandle) -> Lease | None:
        """Start renewing a new claim, and return its `Lease`.

        Return `None` if this channel has already delivered the message, which must not be delivered
        again.
        """
        job, known = handle.job, self._held.get(handle.job.id)
        if job.attempts > 1 and (key := _key(handle)) in self._acked_late:
            # This claim committed just before `_ack` cancelled the job, but returned after it.
            self._acked_late.remove(key)
            return None
        if (
            known
            and known.outcome in {None, Outcome.ACK}
            and known.handle.job.payload == job.payload
        ):
            # Our earlier claim expired during an outage, and we have claimed the same message
            # again. Switch to the new claim instead of delivering the message twice.
            known.handle, known.is_lost, lease = handle, False, None
        else:
            if not self._held:
                self._renew_at = time.monotonic() + self._timeout / 4
                self._changed.set()
            lease = self._held[job.id] = Lease(handle)
            self.unsettled.add(lease)
        self._background.start(self, self._run)
        return lease

    def settle(self, lease: Lease, outcome: Outcome) -> None:
        """Set a message's outcome, unless it has one. A background task saves it shortly after."""
        if lease.outcome is None:
            lease.outcome = outcome
            self.unsettled.discard(lease)
            self._changed.set()
            self._settled()

    async def take(self, lease: Lease) -> bool:
        """Acknowledge a message and wait for the commit. Return whether this worker may run it.

        If the claim has expired, another worker may have the message. The one that deletes it wins.
        """
        if lease not in self.unsettled:
            return False
        tries = 0

        async def delete() -> bool:
            nonlocal tries
            if tries and is_terminating():
                self.settle(lease, Outcome.RELEASE)
                return False
            tries += 1
            if await lease.delete((handle := lease.handle).ack()):
                return True
            queue = self._store.queue(handle.job.queue)
            job = await queue.get_job(handle.job.id)
            if job is None or job.payload != handle.job.payload:
                # If an earlier try may have committed, rather run the task twice than never.
                return lease.may_be_deleted or job is not None
            is_claimed = job.standing(await self._store.now()) == "processing"
            if is_claimed and job.worker_id != handle.job.worker_id:
                return False
            self._acked_late.append(_key(handle))
            return await lease.delete(queue.cancel(job.id))

        self.unsettled.discard(lease)
        self._settled()
        try:
            is_ours = await retry_until_done(self._store, "acknowledge a message", delete)
        except BaseException:
            self.settle(lease, Outcome.RELEASE)
            raise
        if lease.outcome is None and self._held.get(lease.handle.job.id) is lease:
            del self._held[lease.handle.job.id]
        return is_ours

    async def close(self) -> None:
        """Return the unacknowledged messages to their queues, and save every pending outcome."""
        for lease in list(self.unsettled):
            self.settle(lease, Outcome.RELEASE)
        await retry_until_done(self._store, "acknowledge messages", self._save)

    async def _run(self) -> None:
        while True:
            wait = self._renew_at - time.monotonic() if self._held else None
            await self._changed.wait(wait, linger=LINGER_S)
            await retry_until_done(self._store, "renew or acknowledge messages", self._update)

    async def _update(self) -> None:
        if (now := time.monotonic()) >= self._renew_at:
            self._renew_at = now + self._timeout / 4
            try:
                await self._renew()
            except BaseException:
                self._renew_at = 0.0
                raise
        await self._save()

    async def _renew(self) -> None:
        for queue, leases in self._by_queue(e for e in list(self.unsettled) if not e.is_lost):
            sent = {lease.handle: lease for lease in leases}
            for handle in sent.keys() - await queue.heartbeat_batch(sent, self._timeout):
                if sent[handle].handle is handle and sent[handle] in self.unsettled:
                    sent[handle].is_lost = True
                    log.warning(
                        "job %d of queue %r was cancelled or its claim expired; if it expired, "
                        "another worker may run it too",
                        *(handle.job.id, queue.name),
                    )

    async def _save(self) -> None:
        for queue, leases in self._by_queue(e for e in self._held.values() if e.outcome):
            if acked := [lease.handle for lease in leases if lease.outcome is Outcome.ACK]:
                await _ack(queue, acked, self._acked_late)
            if released := [each.handle for each in leases if each.outcome is Outcome.RELEASE]:
                await queue.release_batch(released)
            for lease in leases:
                if lease.outcome is Outcome.REQUEUE:
                    count = lease.handle.job.attempts
                    delay = min(2 ** min(count - 1, 30), MAX_BACKOFF_S)
                    await lease.handle.retry(REQUEUED.format(count), delay)
                elif lease.outcome is Outcome.REJECT:
                    await lease.handle.fail(REJECTED)
                if self._held.get(lease.handle.job.id) is lease:
                    del self._held[lease.handle.job.id]

    def _by_queue(self, leases: Iterable[Lease]) -> list[tuple[JobSource, list[Lease]]]:
        groups = defaultdict(list)
        for lease in leases:
            groups[lease.handle.job.queue].append(lease)
        return [(self._store.queue(name), group) for name, group in groups.items()]


def _key(handle: JobHandle) -> tuple[int, int]:
    return handle.job.id, hash(handle.job.payload)


async def _ack(queue: JobSource, handles: list[JobHandle], late: deque[tuple[int, int]]) -> None:
    """Acknowledge the messages, and add those that have to be cancelled instead to `late`."""
    if await queue.ack_batch(handles, handles[0].job.worker_id or "celery") == len(handles):
        return
    # Some claims had expired, so their acks failed. Cancel those jobs, because their messages have
    # been handled and should not run again.
    for handle in handles:
        job = await queue.get_job(handle.job.id)
        # After a failover that lost commits, the id may belong to another message.
        if job is not None and job.payload == handle.job.payload:
            late.append(_key(handle))
            await queue.cancel(job.id)
