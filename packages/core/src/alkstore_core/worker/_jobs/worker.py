"""Workers: they claim the jobs of a queue and run a handler for each."""

from __future__ import annotations

import asyncio
import logging
import math
import operator
from typing import TYPE_CHECKING

from alkstore_core._policy.error_text import storable_error
from alkstore_core.errors import Closed, DatabaseError
from alkstore_core.jobs import JobHandle
from alkstore_core.support.durations import optional_seconds
from alkstore_core.support.names import check_label
from alkstore_core.values import Job
from alkstore_core.worker._exceptions import ClaimLost, Retry
from alkstore_core.worker._handlers import Callee, wrapped
from alkstore_core.worker._jobs.budget import JobBudget
from alkstore_core.worker._jobs.completer import Settling
from alkstore_core.worker._jobs.execution import Cause, Run
from alkstore_core.worker._jobs.heartbeat import Pulse
from alkstore_core.worker._jobs.intake import Intake
from alkstore_core.worker._jobs.isolation import Isolation
from alkstore_core.worker._jobs.linger import Linger
from alkstore_core.worker._jobs.slots import Slots
from alkstore_core.worker._logs import Events, job_event, source
from alkstore_core.worker._outcomes import Attempt, Outcome, attempt_under_way, ends_the_loop
from alkstore_core.worker._reporting.activity import Activity
from alkstore_core.worker._reporting.reporter import reporting
from alkstore_core.worker._runner import Runner, own_id, wakes_ended
from alkstore_core.worker._threads import Threads
from alkstore_core.worker._timers import Backoff
from alkstore_core.worker._validation import (
    check_options,
    check_outbox,
    check_queue,
    checked_middlewares,
)

if TYPE_CHECKING:
    from collections.abc import Iterable
    from datetime import timedelta

    from alkstore_core.outboxes import Outbox
    from alkstore_core.queues import JobSource
    from alkstore_core.stop import StopToken
    from alkstore_core.store import Store
    from alkstore_core.worker._handlers import Handler, Middleware

_log = logging.getLogger(__name__)


class Worker(Runner):
    """Claims a queue's jobs and runs `handler` for each, up to `concurrency` at a time.

    The handler is an `async def`, or a plain function that runs in a thread. Its annotations select
    its arguments: the payload as any type, the `Job`, the `JobHandle` or the `Store`. Jobs run at
    least once, so it must be idempotent.

    If the handler returns, the job is acknowledged. If it raises, the job is retried after its
    backoff. `Retry`, `Snooze` and `Fail` choose another outcome. A `CodecError`, including a
    payload of the wrong type, marks the job as dead. A job that the handler settles itself is left
    alone.

    After `timeout` seconds, an async handler is cancelled and its job retried, even if it then
    returns normally. A plain function cannot be cancelled: its heartbeats stop, and the job is
    retried when it returns or when its claim expires, which also frees its slot.

    Heartbeats extend the claims of running jobs. An async handler that loses its claim is cancelled
    with `ClaimLost` before another worker can claim the job. Jobs that return from repeated crashes
    run one at a time, so that they do not use up the attempts of others. The worker claims nothing
    while its queue is paused.

    On shutdown, running handlers get `grace` seconds. Async handlers are then cancelled and their
    jobs released without using an attempt. The job of a plain function, or of a handler that
    ignores cancellation for 5 s, returns when its claim expires.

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
        timeout: float | timedelta | None = None,
        grace: float | timedelta = 30.0,
        worker_id: str | None = None,
        middlewares: Iterable[Middleware[JobHandle]] = (),
    ) -> None:
        check_options(concurrency=concurrency, timeout=timeout, grace=grace)
        check_queue(store, queue)
        super().__init__(store, grace)
        self._queue = store.queue(queue) if isinstance(queue, str) else queue
        self._worker_id = check_label("worker id", own_id() if worker_id is None else worker_id)
        callee = Callee(
            handler,
            store,
            {JobHandle: lambda handle: handle, Job: operator.attrgetter("job")},
            operator.attrgetter("job"),
        )
        self._threads = Threads(f"alkstore-{self._queue.name}")
        self._is_async = callee.is_async
        around = checked_middlewares(middlewares)
        self._asks = bool(around)
        self._call = wrapped(callee.call(self._threads), around)
        self._concurrency = concurrency
        self._slots = Slots(self._concurrency)
        self._linger = Linger(self._slots, self._alarm)
        self._timeout = optional_seconds(timeout)
        self._budget = JobBudget()
        self._debugs = False
        self._threads_left: set[Run] = set()
        self._listening: asyncio.Task[None] | None = None
        self._name = self._queue.name
        self._label = f"queue {self._name!r}"
        self._event = Events(**source(self._name), worker_id=self._worker_id)
        self._pulse = Pulse(store, self._queue, self._cut)
        self._settling = Settling(
            self._queue, self._worker_id, self._pulse.remove, self._alarm.ring
        )
        self._isolation = Isolation(self._held, self._alarm.ring)
        self._intake = Intake(
            self._queue, self._worker_id, self._slots, self._settling, self._isolation
        )
        self._activity = Activity(
            self._name, self._worker_id, concurrency, lambda: self._pulse.runs, self._set_paused
        )

    @property
    def name(self) -> str:
        """The name of the queue or outbox."""
        return self._name

    @property
    def worker_id(self) -> str:
        """The id stored on the jobs that this worker claims."""
        return self._worker_id

    @property
    def running(self) -> int:
        """The number of running handlers."""
        return self._slots.running

    # -- the loop -------------------------------------------------------------------------

    async def _serve(self, stop: StopToken, abort: StopToken) -> None:
        async with reporting(self._store, self._activity):
            await super()._serve(stop, abort)

    def _set_paused(self, paused: bool) -> None:
        self._intake.set_paused(paused)

    async def _work(self) -> None:
        self._listening = self._help(self._listen())
        self._help(self._pulse.run())
        try:
            with self._isolation.joined():
                while not self._is_over():
                    self._isolation.progressed()
                    if self._settling.due or self._wants_jobs():
                        await self._round()
                    else:
                        await self._alarm.wait()
        finally:
            self._leave_behind()

    def _is_over(self) -> bool:
        idle = self._slots.running == len(self._threads_left) and not self._settling.waiting
        return self._stopping and (idle or self._leaving)

    def _held(self) -> list[JobHandle]:
        return [run.handle for run in self._pulse.runs if run not in self._slots.hung]

    def _wants_jobs(self) -> bool:
        return not self._stopping and self._budget.left > 0 and self._intake.wanted() > 0

    async def _round(self) -> None:
        """Tell what has ended and claim what can start, at once: they may share a commit."""
        if not self._settling.due:
            # Alone it needs no task, which would begin a turn of the loop later.
            await self._claim()
            return
        if not self._is_async:
            await self._linger.wait()
        if not self._wants_jobs():
            await self._settle()
            return
        settling = asyncio.get_running_loop().create_task(self._settle())
        try:
            if self._settling.returns_jobs:
                # Send those first, so that they keep their place in the claim order.
                await asyncio.sleep(0)
            await self._claim()
            await settling
        finally:
            settling.cancel()
        if self._settling.due:
            # Start the new handlers first: those that end at once can join the next commit.
            await asyncio.sleep(0)

    async def _settle(self) -> None:
        try:
            await self._settling.tell()
        except Closed as error:
            self._break(error)

    async def _claim(self) -> None:
        try:
            mark = self._store.mark()
            handles = await self._intake.claim(mark)
            count = 0 if self._stopping else self._budget.take(len(handles))
            for handle in handles[count:]:
                self._settling.release(Run(handle, mark, None))
            if count:
                self._start(handles[:count], mark)
        except Exception as error:  # noqa: BLE001 - raised once everything has ended.
            self._break(error)

    def _start(self, handles: list[JobHandle], mark: float) -> None:
        loop = asyncio.get_running_loop()
        runs = [Run(handle, mark, self._timeout) for handle in handles]
        self._slots.take(runs)
        self._activity.started(handles)
        self._debugs = _log.isEnabledFor(logging.DEBUG)
        extended = self._pulse.extended
        for run in runs:
            run.handle.on_heartbeat(extended)
            run.task = loop.create_task(self._execute(run))
        self._pulse.add(runs)

    async def _execute(self, run: Run) -> None:
        run.begun = True
        run.began_at = self._store.mark()
        if run.cause is Cause.LOST or run.cut_at <= run.began_at:
            # The process stood still, or the answer took too long: others may have it already.
            run.cause = Cause.LOST
            job = run.handle.job
            _log.warning(
                "%s: job %d was not started: its claim may already have expired",
                *(self._label, job.id),
                extra=job_event("job.not_begun", run, outcome=str(Outcome.LOST)),
            )
            self._ended(run, None)
            return
        if self._slots.hung and self._slots.keeps_hanging(run.handle.job.id):
            self._ended(
                run, Retry("earlier attempts timed out and their threads are still running")
            )
            return
        if self._asks:
            attempt_under_way.set(Attempt(run.handle.job.attempts, None, run.ending))
        try:
            await self._call(run.handle)
        except BaseException as error:  # also `sys.exit` ends no worker.
            if ends_the_loop(error, run.task):
                raise
            self._ended(run, error)
        else:
            self._ended(run, None)

    def _ended(self, run: Run, error: BaseException | None) -> None:
        run.finished = True
        run.ends_at = math.inf
        self._slots.release(run)
        if self._threads_left:
            self._threads_left.discard(run)
        # Most end so, and are judged without a call.
        done = error is None and run.cause is None and not run.handle.settled
        outcome = Outcome.ACKED if done else run.ending(error).outcome
        if done and run.handle._settled_as == "acked":  # noqa: SLF001 - internal to core.
            self._activity.totals.succeeded += 1
        else:
            self._activity.ended(run, error, self._timeout)
        if outcome is Outcome.ACKED:
            self._settling.ack(run)
            if self._debugs:
                seconds = self._seconds(run)
                _log.debug(
                    "%s: job %d done in %.3f s",
                    *(self._label, run.handle.job.id, seconds),
                    extra=job_event("job.done", run, outcome=str(outcome), duration_s=seconds),
                )
        elif outcome in {Outcome.LOST, Outcome.SETTLED}:
            self._pulse.remove((run,))
            if outcome is Outcome.SETTLED:
                self._isolation.silent_retries = True
            if error is not None and not isinstance(error, asyncio.CancelledError):
                told = {"outcome": str(outcome), "duration_s": self._seconds(run)}
                _log.warning(
                    "%s: job %d raised after it was settled or lost",
                    *(self._label, run.handle.job.id),
                    exc_info=error,
                    extra=job_event("job.raised_late", run, **told),
                )
        else:
            self._failed(run, TimeoutError() if error is None else error)
        self._alarm.ring()

    def _failed(self, run: Run, error: BaseException) -> None:
        seconds = self._seconds(run)
        try:
            if isinstance(error, Retry) and error.reason is None:
                self._isolation.silent_retries = True
            self._settling.raised(run, error, self._timeout, seconds)
        except Exception as fault:  # noqa: BLE001 - an error of the application's own make.
            # Not told of, its job would be kept by heartbeats for as long as the process lives.
            told = TypeError(f"{type(error).__name__} cannot be taken: {storable_error(fault)}")
            self._settling.raised(run, told, self._timeout, seconds)

    def _seconds(self, run: Run) -> float:
        return self._store.mark() - run.began_at

    # -- cutting short --------------------------------------------------------------------

    def _cut(self, run: Run, cause: Cause, why: str) -> None:
        if run.finished or run.task is None:
            # Its outcome is on its way; that of a lost claim will be refused.
            return
        job = run.handle.job
        if not self._is_async:
            self._cut_thread(run, cause, why)
            return
        if run.cause is None or cause is Cause.LOST:
            run.cause = cause
        reason: object = why
        if cause is Cause.LOST:
            reason = ClaimLost(f"lost the claim of job {job.id} of {self._label}: {why}")
            _log.warning(
                "%s: job %d is cancelled: %s",
                *(self._label, job.id, why),
                extra=job_event("job.lost", run, outcome=str(Outcome.LOST), reason=why),
            )
        run.task.cancel(reason)
        if not run.begun:
            self._ended(run, asyncio.CancelledError(reason))

    def _cut_thread(self, run: Run, cause: Cause, why: str) -> None:
        """A thread cannot be told to end. Its job is nobody else's before the claim lapses."""
        run.leave()
        if cause is Cause.TIMEOUT:
            if run.overdue:
                self._abandon(run)
                return
            # The second timeout comes when the claim expires.
            run.overdue, run.ends_at = True, run.until
        if cause is Cause.SHUTDOWN:
            self._threads_left.add(run)
        elif run.cause is None or cause is Cause.LOST:
            run.cause = cause
        _log.warning(
            "%s: job %d is still running in its thread (%s); its claim will expire",
            *(self._label, run.handle.job.id, why),
            extra=job_event("job.left_running", run, reason=why),
        )

    def _abandon(self, run: Run) -> None:
        self._slots.abandon(run)
        count = len(self._slots.hung)
        _log.error(
            "%s: job %d has outlived its timeout and its claim; abandoning its thread (%d hung)",
            *(self._label, run.handle.job.id, count),
            extra=job_event("job.hung", run, count=count),
        )
        if self._slots.exhausted:
            self._break(
                RuntimeError(
                    f"{self._label}: {count} handler threads are hung and cannot be stopped; "
                    "restart the process and add timeouts to the handler's blocking calls"
                )
            )
        self._alarm.ring()

    def _cut_all(self) -> None:
        for run in tuple(self._pulse.runs):
            self._cut(run, Cause.SHUTDOWN, "the worker's grace period is over")
        self._alarm.ring()

    def _leave_behind(self) -> None:
        self._threads.close()
        for run in self._threads_left:
            run.cause = Cause.SHUTDOWN
            if run.task is not None:
                run.task.cancel()
        left = sum(not run.handle.settled for run in self._pulse.runs)
        if left:
            _log.warning(
                "%s: %d jobs could not be settled; they will run again when their claims expire",
                *(self._label, left),
                extra=self._event("jobs.unsettled", count=left),
            )

    # -- beginning and ending -------------------------------------------------------------

    def _halt(self) -> None:
        self._activity.stopping = True
        if self._listening is not None:
            self._listening.cancel()

    def _break(self, error: BaseException) -> None:
        if isinstance(error, Closed):
            self._settling.drop()
        super()._break(error)

    async def _listen(self) -> None:
        backoff = Backoff()
        while True:
            try:
                async with self._queue.wakes() as wakes:
                    backoff.reset()
                    self._intake.poll()
                    while await wakes.recv() is not None:
                        self._intake.poll()
            except DatabaseError as error:
                told = self._event("wakes.refused")
                _log.warning(
                    "%s: cannot listen for new jobs, retrying: %s", self._label, error, extra=told
                )
                await asyncio.sleep(backoff.take())
            else:
                raise wakes_ended(self._label)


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
        timeout: float | timedelta | None = None,
        grace: float | timedelta = 30.0,
        worker_id: str | None = None,
        middlewares: Iterable[Middleware[JobHandle]] = (),
    ) -> None:
        check_outbox(store, outbox)
        source = store.outbox(outbox) if isinstance(outbox, str) else outbox
        super().__init__(
            store,
            source.backing,
            handler,
            concurrency=concurrency,
            timeout=timeout,
            grace=grace,
            worker_id=worker_id,
            middlewares=middlewares,
        )
        self._name = source.name
        self._label = self._settling.label = self._pulse.label = f"outbox {source.name!r}"
