"""Workers that run one handler for the jobs of one queue or outbox."""

from __future__ import annotations

import operator
from typing import TYPE_CHECKING

from alkstore_core._attempts.validation import (
    check_flag,
    check_options,
    check_outbox,
    check_queue,
    checked_middlewares,
)
from alkstore_core._store.jobs import JobHandle
from alkstore_core._worker.handlers import Callee, wrapped
from alkstore_core._worker.jobs.loop import Loop
from alkstore_core._worker.state import Executor, QueueGroup, Route
from alkstore_core._worker.threads import Threads
from alkstore_core.support.durations import optional_seconds
from alkstore_core.support.logs import source
from alkstore_core.values import Job

if TYPE_CHECKING:
    from collections.abc import Iterable
    from datetime import timedelta

    from alkstore_core._attempts.handler_types import Handler, Middleware
    from alkstore_core._store.outboxes import Outbox
    from alkstore_core._store.queues import JobSource
    from alkstore_core._store.store import Store


class Worker(Loop):
    """Claims a queue's jobs and runs `handler` for each, up to `concurrency` at a time.

    The handler is an `async def`, or a plain function that runs in a thread. Its annotations select
    its arguments: the payload as any type, the `Job`, the `JobHandle` or the `Store`. A job can run
    more than once, so the handler must be idempotent.

    If the handler returns, the job is acknowledged. If it raises, the job is retried after its
    backoff. `Retry`, `Snooze` and `Fail` choose another outcome. A `CodecError`, including a
    payload of the wrong type, marks the job as dead. If the handler ends the job itself through
    its `JobHandle`, the worker saves no outcome.

    After `timeout` seconds, an async handler is cancelled and its job retried, even if it then
    returns normally. A plain function cannot be cancelled: its job keeps its claim, and succeeds if
    the function returns.

    Heartbeats extend the claims of running jobs. An async handler that loses its claim is cancelled
    with `ClaimLost` before another worker can claim the job, unless the process is frozen.
    Jobs whose worker has crashed repeatedly run one at a time, so that
    another crash does not cost other jobs an attempt. The worker claims nothing while its queue is
    paused.

    With `prefetch`, a worker with a backlog of quick jobs claims some before their slots are free.
    It returns those that have not started after 0.1 s.

    On shutdown, running handlers get `grace` seconds. Async handlers are then cancelled and their
    jobs released. The job of a plain function, or of a handler that ignores cancellation for 5 s,
    keeps its claim until that code has stopped. The interrupted attempt is not counted, unless the
    job has `max_attempts=1`: such a job starts only once.

    Raises:
        TypeError: The handler's signature is not supported, or an option has the wrong type.
        ValueError: `concurrency` or `timeout` is not positive, `grace` is negative, or the queue
            belongs to another store.
        InvalidName, ReservedName: The queue name or worker id is not valid.

    """

    def __init__(
        self,
        store: Store,
        queue: str | JobSource,
        handler: Handler,
        *,
        concurrency: int = 10,
        timeout: float | timedelta | str | None = None,
        grace: float | timedelta | str = 30.0,
        worker_id: str | None = None,
        middlewares: Iterable[Middleware[JobHandle]] = (),
        prefetch: bool = True,
    ) -> None:
        check_options(concurrency=concurrency, timeout=timeout, grace=grace)
        check_queue(store, queue)
        jobs = store.queue(queue) if isinstance(queue, str) else queue
        ((kind, self._name),) = source(jobs.name).items()
        label, threads = f"{kind} {self._name!r}", Threads(f"alkstore-{jobs.name}")
        callee = Callee(
            handler,
            store,
            {JobHandle: lambda handle: handle, Job: operator.attrgetter("job")},
            operator.attrgetter("job"),
        )
        around = checked_middlewares(middlewares)
        call = wrapped(callee.call(threads), around)
        self._executor = Executor(
            label,
            lambda run: call(run.handle),
            is_async=callee.is_async,
            timeout=optional_seconds(timeout),
            concurrency=concurrency,
            has_middlewares=bool(around),
        )
        super().__init__(
            store,
            label,
            threads,
            concurrency=concurrency,
            grace=grace,
            worker_id=worker_id,
            log_fields=source(jobs.name),
            prefetch=check_flag("prefetch", prefetch),
        )
        self._add(Route(jobs, self._executor, QueueGroup()))

    @property
    def name(self) -> str:
        """The name of the queue or outbox."""
        return self._name


class OutboxWorker(Worker):
    """A `Worker` that delivers the messages of an outbox.

    Each message is delivered at least once. Send the job's id to the receiver as an idempotency
    key.
    """

    def __init__(
        self,
        store: Store,
        outbox: str | Outbox,
        handler: Handler,
        *,
        concurrency: int = 10,
        timeout: float | timedelta | str | None = None,
        grace: float | timedelta | str = 30.0,
        worker_id: str | None = None,
        middlewares: Iterable[Middleware[JobHandle]] = (),
        prefetch: bool = True,
    ) -> None:
        check_outbox(store, outbox)
        super().__init__(
            store,
            (store.outbox(outbox) if isinstance(outbox, str) else outbox).backing,
            handler,
            concurrency=concurrency,
            timeout=timeout,
            grace=grace,
            worker_id=worker_id,
            middlewares=middlewares,
            prefetch=prefetch,
        )
