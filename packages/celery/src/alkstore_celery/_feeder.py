"""Claim messages in the background, up to the channel's prefetch count."""

from __future__ import annotations

import asyncio
import functools
import importlib
import math
import os
import socket
import time
from collections import deque
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol

from alkstore_celery import _revokes as revokes
from alkstore_celery._background import Signal, retry_until_done
from alkstore_celery._broadcasts import trim_all
from alkstore_celery._database import values
from alkstore_celery._leases import REJECTED, Lease, Leases, Outcome, follows_a_crash
from alkstore_celery._messages import apply_actions, from_payload
from alkstore_celery._stored_names import LAST_REVOKE_KEY
from alkstore_core.extensions import Deaths, prune_expired

if TYPE_CHECKING:
    from contextlib import AbstractContextManager

    from alkstore_celery._background import Background
    from alkstore_celery._options import Options
    from alkstore_core import Job, JobHandle

BATCH: Final = 100
PAUSE_CHECK_S: Final = 1.0
CLEANUP_S: Final = 60.0
REVOKES_CLEANUP_S: Final = 3600.0
REVOKES_CHECK_S: Final = 0.5
"""Seconds between checks for revokes of prefetched messages."""
DEATHS_CHECK_S: Final = 3.0
REJECTION_GRACE_S: Final = 2
"""Seconds before a rejected message is reported. Celery may still be storing its own failure."""

LINGER_S: Final = 0.002
"""Seconds to wait before a claim while over half of the prefetch count is in use.

More messages finish in that time, so the claim can take a larger batch.
"""

ISOLATION_S: Final = 30.0
"""The longest pause in claiming, in seconds, to let a message's last allowed delivery run alone.

Claiming pauses twice: while earlier messages finish, and again while that message runs. The limit
applies to each pause.
"""


class Worker(Protocol):
    """What a channel needs of the Celery worker that it feeds. `WorkerStep` documents it."""

    disables_prefetch: bool
    control_exchange: str
    worker_id: str

    @property
    def is_stopping(self) -> bool: ...
    def free_slots(self) -> int: ...
    def revoking(self, task_id: str | None) -> AbstractContextManager[None]: ...
    def received(self, message: Any, lease: Lease) -> None: ...
    def discard(self, task_id: str | None) -> None: ...
    def report(self, deaths: Deaths, job: Job) -> None: ...


class Delivery(NamedTuple):
    """A claimed message. `queue` is kombu's name for its queue, without `global_keyprefix`."""

    queue: str
    lease: Lease


class Feeder:
    """Claims messages from the queues that a channel consumes, and appends them to `ready`.

    Its coroutines run on the store's event loop.

    A worker's crash counts as a delivery of every message that the worker holds. So if a message's
    last allowed delivery follows a crash, it is made while the worker holds no other messages. That
    way, only the message that causes the crashes is dead-lettered.
    """

    def __init__(self, background: Background, options: Options) -> None:
        self.ready: deque[Delivery] = deque()
        self.dead: deque[tuple[Deaths, Job]] = deque()
        self.revoked: deque[Lease] = deque()
        self.changed = Signal(background.loop)
        self.leases = Leases(background, options.visibility_timeout, self.changed.set)
        self.prefetch = 0
        self.worker: Worker | None = None
        self._background = background
        self._store = background.store
        self._options = options
        self._worker_id = f"celery@{socket.gethostname()}:{os.getpid()}"
        # Imported here, because the fleet module loads core's worker, which senders do not need.
        self._fleet = importlib.import_module("alkstore_core.fleet").Fleet(self._store)
        self._queues: list[str] = []
        self._due: set[str] = set()
        self._paused: dict[str, int] = {}
        self._paused_at = -math.inf
        self._isolate_until = 0.0
        self._is_draining = False
        self._isolated: Lease | None = None
        self._revokes_pruned_at = -math.inf

    def stored_queues(self) -> list[str]:
        """Return the stored names of the queues that it claims from."""
        return list(map(self._stored, self._queues))

    async def add(self, queue: str) -> None:
        """Start claiming from a queue."""
        self._store.queue(self._stored(queue))  # Reject a bad name in the caller's thread.
        if queue not in self._queues:
            self._queues.append(queue)
        self._background.start((self, queue), lambda: self._watch(queue))
        self._background.start(self, self._run)
        self._background.start("cleanup", self._clean_up)
        if self.worker:
            self._background.start("deaths", self._find_deaths)
            self._background.start("revokes", self._follow_revokes)

    async def remove(self, queue: str) -> None:
        """Stop claiming from a queue, and release its undelivered messages."""
        if queue in self._queues:
            self._queues.remove(queue)
        await self._background.stop((self, queue))
        self._due.discard(queue)
        for delivery in list(self.ready):
            if delivery.queue == queue:
                self.leases.settle(delivery.lease, Outcome.RELEASE)

    async def get(self, queue: str) -> Delivery | None:
        """Claim one message of a queue, even if the channel has no consumer for that queue."""
        await self._read_pauses()
        while self._stored(queue) not in self._paused and (handles := await self._claim(queue, 1)):
            if deliveries := await self._accept(queue, handles):
                return deliveries[0]
        return None

    async def _claim(self, queue: str, limit: int) -> list[JobHandle]:
        source, timeout = self._store.queue(self._stored(queue)), self._options.visibility_timeout
        worker_id = self.worker.worker_id if self.worker else self._worker_id
        handles = await source.claim_batch(worker_id, limit)
        # A claim starts with the visibility timeout that the sender stored. Replace it if the
        # worker's setting differs.
        if others := [each for each in handles if each.job.visibility_timeout_s != timeout]:
            await source.heartbeat_batch(others, timeout)
        return handles

    async def _watch(self, queue: str) -> None:
        source = self._store.queue(self._stored(queue))
        async with await retry_until_done(self._store, "watch a queue", source.wakes) as wakes:
            while True:
                self._due.add(queue)
                self.changed.set()
                if await wakes.recv() is None:
                    return

    async def _run(self) -> None:
        while True:
            if 0 < self._room() < self.prefetch / 2:
                await asyncio.sleep(LINGER_S)
            if not await retry_until_done(self._store, "claim messages", self._claim_next):
                await self.changed.wait(PAUSE_CHECK_S if self._due else None)

    def _room(self) -> int:
        unsettled = len(self.leases.unsettled)
        is_waiting = unsettled if self._is_draining else self._isolated in self.leases.unsettled
        if is_waiting and time.monotonic() < self._isolate_until:
            return 0
        room = min(self.prefetch - unsettled, BATCH) if self.prefetch else BATCH - len(self.ready)
        if self.worker and self.worker.disables_prefetch:
            room = min(room, self.worker.free_slots() - unsettled)
        return min(room, 1) if self._is_draining else room

    async def _claim_next(self) -> bool:
        """Claim from the next queue that may have messages. Return false if there is none."""
        if not self._due or self._room() <= 0:
            return False
        await self._read_pauses()
        due = (each for each in self._queues if each in self._due)
        queue = next((each for each in due if self._stored(each) not in self._paused), None)
        if queue is None or (room := self._room()) <= 0:
            return False
        # Remove the queue from `_due` before claiming. If a new message is announced during the
        # claim, the queue is added again and the message is not missed.
        self._due.discard(queue)
        try:
            handles = await self._claim(queue, room)
        except BaseException:
            self._due.add(queue)
            raise
        if handles:
            self._due.add(queue)
        await self._offer(queue, handles)
        stays_first = self._is_draining or self._options.queue_order_strategy == "priority"
        if not stays_first and queue in self._queues:
            self._queues.remove(queue)
            self._queues.append(queue)
        return True

    async def _offer(self, queue: str, handles: list[JobHandle]) -> None:
        jobs = (each.job for each in handles)
        is_suspect = any(job.attempts >= job.max_attempts and follows_a_crash(job) for job in jobs)
        is_alone = self._is_draining or (len(handles) == 1 and not self.leases.unsettled)
        self._is_draining = is_suspect and not is_alone
        self._isolate_until = time.monotonic() + ISOLATION_S if is_suspect else 0.0
        if self._is_draining:
            await self._store.queue(self._stored(queue)).release_batch(handles)
            return
        for delivery in await self._accept(queue, handles):
            self._isolated = delivery.lease if is_suspect else None
            if queue in self._queues:
                self.ready.append(delivery)
            else:
                self.leases.settle(delivery.lease, Outcome.RELEASE)
        if self.ready:
            self._background.wake()

    async def _accept(self, queue: str, handles: list[JobHandle]) -> list[Delivery]:
        messages = {handle: from_payload(handle.job.payload) for handle in handles}
        # Hold the claims before the first wait, so that they are renewed, and released on closing.
        held = []
        for handle, message in messages.items():
            if message and (lease := self.leases.hold(handle)):
                message["properties"]["delivery_info"]["redelivered"] = handle.job.attempts > 1
                apply_actions(handle.job, message)
                lease.message = message
                held.append(lease)

        async def check() -> None:
            for handle in (handle for handle, message in messages.items() if not message):
                await handle.fail("not a Celery message: use another queue for other jobs")
            await self._mark_revoked(held)

        await retry_until_done(self._store, "check messages", check)
        return [Delivery(queue, lease) for lease in held]

    async def _mark_revoked(self, leases: list[Lease]) -> list[Lease]:
        if self.worker is None:
            return []
        prefix = self._options.global_keyprefix + self.worker.control_exchange
        ids = await revokes.find(self._store, prefix, [(e.handle.job, e.message) for e in leases])
        return [each for each in leases if each.handle.job.id in ids and each.decide("revoke")]

    async def _follow_revokes(self) -> None:
        """Find revokes of prefetched messages. The operator tools store them but send nothing."""

        async def once(seen: object) -> object:
            if all(each.votes for each in list(self.leases.unsettled)):
                return seen
            if (last := await values(self._store).get(LAST_REVOKE_KEY)) != seen:
                waiting = [each for each in list(self.leases.unsettled) if not each.votes]
                self.revoked += await self._mark_revoked(waiting)
                self._background.wake()
            return last

        seen: object = None
        while True:
            seen = await retry_until_done(
                self._store, "check for revokes", functools.partial(once, seen)
            )
            await asyncio.sleep(REVOKES_CHECK_S)

    async def _find_deaths(self) -> None:
        finder = functools.cache(lambda queue: Deaths(self._store, self._stored(queue)))

        async def once() -> None:
            for deaths in map(finder, list(self._queues)):
                if jobs := await deaths.unreported():
                    latest = await self._store.now() - REJECTION_GRACE_S
                    for job in jobs:
                        if job.last_error != REJECTED or (job.died_at or 0) <= latest:
                            self.dead.append((deaths, job))
                    self._background.wake()

        while True:
            if not self.dead:
                await retry_until_done(self._store, "check for dead messages", once)
            await asyncio.sleep(DEATHS_CHECK_S)

    async def _read_pauses(self) -> None:
        if (now := time.monotonic()) - self._paused_at >= PAUSE_CHECK_S:
            self._paused, self._paused_at = await self._fleet.paused(), now

    async def _clean_up(self) -> None:
        async def once() -> None:
            await trim_all(self._store, self._options)
            for queue in list(self._queues):
                await self._store.queue(self._stored(queue)).sweep_expired()
            if (now := time.monotonic()) - self._revokes_pruned_at > REVOKES_CLEANUP_S:
                await revokes.prune(self._store)
                self._revokes_pruned_at = now
            while await prune_expired(self._store):
                pass

        while True:
            await asyncio.sleep(min(CLEANUP_S, self._options.broadcast_retention / 2))
            await retry_until_done(self._store, "delete expired data", once)

    def _stored(self, queue: str) -> str:
        return self._options.global_keyprefix + queue
