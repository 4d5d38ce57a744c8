"""The state that the parts of one `Consumer` share."""

from __future__ import annotations

import asyncio
import logging
import math
from typing import TYPE_CHECKING, Any

from alkstore_core._consumers.controls import Controls
from alkstore_core._consumers.leases import Lease
from alkstore_core._consumers.offsets import Offsets
from alkstore_core._consumers.reporter import Reporter
from alkstore_core._state.consumers import ConsumerKeys
from alkstore_core._store.process.timers import Retrier, until_stopped_or
from alkstore_core._worker.threads import Threads
from alkstore_core.stop import StopToken
from alkstore_core.support.job_calls import Calls, is_running
from alkstore_core.support.logs import Events
from alkstore_core.support.outages import OutageLog, outages_of
from alkstore_core.support.shards import labelled

if TYPE_CHECKING:
    from collections.abc import Coroutine

    from alkstore_core._store.store import Store
    from alkstore_core._store.streams import StreamHandle

_log = logging.getLogger("alkstore_core.worker.streams")


class ConsumerContext:
    """A consumer's lease, offset and records, and whether it may go on with its events."""

    def __init__(self, store: Store, stream: StreamHandle, name: str, lease: int) -> None:
        self.store = store
        self.stream = stream
        self.keys = keys = ConsumerKeys(stream.name, name)
        self.label = label = labelled(str(keys))
        self.event = event = Events(stream=stream.name, consumer=name)
        self.threads = Threads(f"alkstore-{stream.name}-{name}")
        self.calls = Calls()
        """What the handler's last call has left running."""
        self.hangs_at = math.inf
        """When that call counts as hung, if it has failed or timed out."""
        self.left_task: asyncio.Task[None] | None = None
        """The task of a handler that has ignored its cancellation."""
        self.lease = Lease(store, keys.lock, lease, lambda: self.is_busy)
        self.controls = Controls(store, keys, label, event)
        self.reporter = Reporter(store, keys, self.lease, label, event, self.controls.own_saves)
        self.offsets = Offsets(store, stream, name, label, event, self.lease, self.controls)
        self.task: asyncio.Task[None] | None = None
        """The task that handles the events, while this process holds the lease."""
        self.is_cut = False
        """Whether the consumer has cancelled that task."""
        self.is_stopping = False
        self.interrupt = StopToken()
        """When stopped, ends the current subscription once its current event is handled."""

    @property
    def is_busy(self) -> bool:
        """Whether a call of the handler, or its abandoned task, is running."""
        return is_running(self.left_task) or self.calls.are_running()

    @property
    def is_over(self) -> bool:
        """Whether this process has to give up the lease.

        If the process was suspended, the lease may have expired without the renewal task having
        noticed yet.
        """
        return self.is_cut or self.is_stopping or not self.lease.live

    @property
    def may_continue(self) -> bool:
        """Whether the current subscription may start another call of the handler."""
        return not (self.is_over or self.interrupt.stopped)

    def begin(self) -> StopToken:
        """Replace `interrupt` for a new subscription or wait, and return it."""
        self.interrupt = StopToken()
        if self.is_stopping:
            self.interrupt.stop()
        return self.interrupt

    def halt(self) -> None:
        """Start a shutdown."""
        self.is_stopping = True
        self.interrupt.stop()

    async def until_interrupted(self, waiting: Coroutine[Any, Any, None]) -> None:
        """Await `waiting`, but return early for a shutdown or an operator's action."""
        await until_stopped_or(self.interrupt, waiting)

    async def back_off(self, seconds: float) -> None:
        """Wait before a database call is repeated."""
        await self.until_interrupted(asyncio.sleep(seconds))

    def retrier(self, extra: dict[str, object], problem: str) -> Retrier:
        """Return a retrier that logs its database errors and backs off."""
        text = f"%s: {problem}, retrying: %s"
        report = OutageLog(outages_of(self.store), _log, extra, text, self.label)
        return Retrier(report, sleep=self.back_off)
