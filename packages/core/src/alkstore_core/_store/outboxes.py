"""Outboxes: messages that are delivered only if the application's transaction commits."""

from __future__ import annotations

import contextlib
import inspect
import logging
from typing import TYPE_CHECKING, Any, Protocol, final

from alkstore_core._store import requests
from alkstore_core._store.queues import JobSource
from alkstore_core.errors import DatabaseError
from alkstore_core.support.failed_writes import commits_in_steps
from alkstore_core.support.logs import LOOP_LOGGER, job_event
from alkstore_core.support.names import backing_queue
from alkstore_core.support.policy.error_text import storable_error
from alkstore_core.support.unawaited import write_in

if TYPE_CHECKING:
    from alkstore_core._store.jobs import JobHandle
    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.values import EnqueueOpts, Job

_log = logging.getLogger(LOOP_LOGGER)


class Delivery(Protocol):
    """A function that delivers one message. It must be idempotent: delivery is at least once."""

    def __call__(self, job: JobHandle, /) -> Any:
        """Deliver the message. If this raises, the message is retried later."""


@final
class Outbox:
    """A named outbox, backed by a private queue.

    Messages have a 60 s visibility timeout, 5 attempts and backoff starting at 5 s.
    """

    __slots__ = ("_backing", "_name", "_runtime")

    def __init__(self, runtime: Runtime, name: str) -> None:
        self._runtime = runtime
        self._name = name
        self._backing = JobSource(runtime, backing_queue(name))

    @property
    def name(self) -> str:
        """The outbox's name."""
        return self._name

    @property
    def backing(self) -> JobSource:
        """The backing queue. Use it for stats, dead letters, redrive, sweep and wakes."""
        return self._backing

    @write_in(None)
    async def enqueue(self, payload: Any, opts: EnqueueOpts | None = None) -> int:
        """Add a message to the outbox, commit it and return its id.

        Inside a transaction, use `outbox_enqueue_tx`.

        Raises:
            CodecError: the payload or headers cannot be encoded.
            DatabaseError: the database operation failed.
            InvalidArgument: an option is not a 64-bit integer.
            Closed: the store is not open.

        """
        name, payloads, spec, wake = requests.outbox_enqueue(self._name, payload, opts)
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("outbox enqueue", "outbox_enqueue_tx")
        session = self._runtime.session()
        return (await session.insert_jobs(name, payloads, spec, wake=wake))[0]

    @commits_in_steps
    async def run_once(self, worker_id: str, delivery: Delivery) -> bool:
        """Claim and deliver one message. Return `True` if there was one, even if delivery failed.

        The message is acknowledged if `delivery` returns and retried with backoff if it raises,
        unless `delivery` settled the handle itself. Its error is logged. If it is cancelled,
        the message stays claimed.

        There is no automatic heartbeat: a delivery that takes longer than 60 s must call
        `heartbeat`, or the message may be delivered twice. A plain function runs on the event loop.

        Raises:
            InvalidName: the worker id is invalid.
            DatabaseError: the database operation failed, or `delivery` is a generator function.
            Closed: the store is not open.

        """
        handle = await self._backing.claim_one(worker_id)
        if handle is None:
            return False
        try:
            delivered = delivery(handle)
            if inspect.isawaitable(delivered):
                await delivered
                delivered = None
        except Exception as error:  # noqa: BLE001 - any failure is retried.
            with contextlib.suppress(Exception):  # A logging error must not prevent the retry.
                log_failed_delivery(self._name, handle.job, error, settled=handle.settled)
            if not handle.settled:
                await handle.retry(error)
            return True
        if inspect.isgenerator(delivered) or inspect.isasyncgen(delivered):
            refusal = DatabaseError(
                f"delivery {delivery!r} returned a generator, whose code has not run; remove its "
                "`yield`; the message will be retried"
            )
            if not handle.settled:
                await handle.retry(refusal)
            raise refusal
        if not handle.settled:
            await handle.ack()
        return True


def log_failed_delivery(outbox: str, job: Job, error: Exception, *, settled: bool) -> None:
    """Log the error of a delivery in `run_once`, as a worker logs that of a handler."""
    if settled:
        text = "outbox %r: job %d raised after it was settled"
        extra = job_event("job.raised_late", job, outcome="settled")
        _log.warning(text, outbox, job.id, exc_info=error, extra=extra)
        return
    is_dead, message = job.attempts >= job.max_attempts, storable_error(error)
    name, outcome = ("job.dead", "dead") if is_dead else ("job.failed", "retried")
    _log.log(
        logging.ERROR if is_dead else logging.WARNING,
        "outbox %r: job %d failed (attempt %d of %d), %s: %s",
        *(outbox, job.id, job.attempts, job.max_attempts),
        *("marked as dead" if is_dead else "retrying later", message),
        exc_info=error,
        extra=job_event(name, job, outcome=outcome, error=message),
    )
