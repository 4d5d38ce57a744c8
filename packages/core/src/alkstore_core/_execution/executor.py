"""Call a task's function for claimed jobs, and describe how each attempt ended."""

from __future__ import annotations

import asyncio
import contextlib
import json
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._attempts.exceptions import JobInterrupted, Snooze, Suspended
from alkstore_core._attempts.outcomes import Outcome
from alkstore_core._codec.unset import unset_suffix
from alkstore_core._execution.at_most_once import (
    mark_start,
    reject_wait,
    warn_if_cancelled,
)
from alkstore_core._execution.attempt import TaskAttempt, attempt_of
from alkstore_core._execution.awaiting import call_and_await
from alkstore_core._execution.failed_checks import excuse, passed_check
from alkstore_core._execution.follow_ups import check_deadline, with_chain
from alkstore_core._execution.interruption import Interrupter
from alkstore_core._execution.keeper import Keeper
from alkstore_core._execution.log_capture import capture_records
from alkstore_core._state import keys
from alkstore_core._state.statistics.failures import attempt_record, failure_record
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.finished import NEVER
from alkstore_core._store.job_records.history import read_history
from alkstore_core._store.job_records.ids import inbox_of
from alkstore_core._store.job_records.outcomes import outcome_owner
from alkstore_core._store.job_records.schedule_runs import end_record
from alkstore_core._store.records import Records, record
from alkstore_core._tasks.api.alerts import Alert
from alkstore_core._tasks.definition.hooks import checked_functions, checked_on_dead
from alkstore_core._tasks.definition.naming import enqueued_as
from alkstore_core._tasks.running.around import call_async, call_plain
from alkstore_core._tasks.running.context import running_job
from alkstore_core._tasks.running.log_fields import wrapped_job
from alkstore_core._tasks.running.undecodable import undecodable
from alkstore_core._worker.handlers import checked_result, wrapped
from alkstore_core._worker.log_buffer import LogBuffer
from alkstore_core._worker.state import Executor
from alkstore_core._worker.uncommitted import watch_sessions
from alkstore_core._workflows.endings import child_result, with_flow_writes
from alkstore_core._workflows.engine.once_orders import OnceOrders
from alkstore_core._workflows.engine.replayed_sets import SavedSets
from alkstore_core._workflows.engine.unread_signals import check_signals
from alkstore_core.errors import CodecError, DatabaseError
from alkstore_core.integers import I64_MAX
from alkstore_core.spi import RecordWrite
from alkstore_core.support.frames import package_of
from alkstore_core.support.job_calls import check_writes
from alkstore_core.support.stored_names import (
    CANCEL_PREFIX,
    GROUP_HEADER,
    INBOX_HEADER,
    KEEP_HEADER,
    OUTCOME_PART,
    PARENT_HEADER,
    PROGRESS_PART,
    TIMEOUT_HEADER,
)

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from alkstore_core._attempts.decision import Decision, RetryPolicy
    from alkstore_core._attempts.handler_types import Middleware
    from alkstore_core._execution.follow_ups import Successor
    from alkstore_core._store.job_records.cancellation import Retention
    from alkstore_core._store.jobs import JobHandle
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.definition.signature import Arguments
    from alkstore_core._worker.checkpointing import CheckpointingTasks
    from alkstore_core._worker.host import Host
    from alkstore_core._worker.state import Run
    from alkstore_core._workflows.engine.set_arguments import SetArguments
    from alkstore_core.spi import FollowUp, Settlement, StoredRecord, Topic
    from alkstore_core.values import Job


_DATA: Final = frozenset({type(None), bool, int, float, str, list, dict})
_FAILURES: Final = (
    Exception,
    BaseExceptionGroup,
    asyncio.CancelledError,
    JobInterrupted,
    SystemExit,
)


class TaskExecutor(Executor):
    """Runs the jobs of one task.

    `middlewares`, `timeout` and `concurrency` are the App's settings. The task's own middlewares
    are added to them, and its own timeout and concurrency take precedence.
    """

    def __init__(
        self,
        task: Definition,
        host: Host,
        middlewares: Sequence[Middleware[JobHandle]],
        timeout: float | None = None,
        concurrency: int = 1,
    ) -> None:
        self._middlewares = (*middlewares, *task.middlewares)
        self._keeper = Keeper(task, host, task.keep_finished) if task.keep_finished else None
        call = self._wrapped if self._middlewares else self._invoke
        super().__init__(
            f"task {task.name!r}",
            call if self._keeper is None else partial(self._keeper.call, call),
            is_async=task.is_async,
            timeout=task.timeout or timeout,
            concurrency=task.concurrency or concurrency,
            has_middlewares=bool(self._middlewares),
        )
        self.task = task
        self.wake: Topic | None = (
            None if task.keep_result is None else keys.result_channel(task.name)
        )
        self._host = host
        self.checkpointing: CheckpointingTasks = host.checkpointing
        self.reads_first: bool = task.is_workflow or task.at_most_once
        self.on_late_start: Callable[[Run], None] = lambda _: None
        """Called when a job that had to read its records first calls its function."""
        self._is_prepared = False
        self.at_most_once: bool = task.at_most_once
        self.keeps_logs: bool = task.keep_logs
        if task.keep_logs:
            capture_records()
        self._signature = task.signature
        self._named = f'"task":{json.dumps(task.name)}'
        self.task_name: str | None = task.name
        self.policy: RetryPolicy = task.policy
        self.status_ttl: int = task.status_ttl
        self.keep: Retention | None = task.keep
        self.interrupts: bool = task.interrupt and not task.is_async
        # Validate the hooks here, because those from Django's settings are not checked earlier.
        self._around = (*checked_functions("around", task.hooks.around), *task.around)
        if (on_dead := task.on_dead or checked_on_dead(task.hooks.on_dead)) is not None:
            self.alert: Callable[[Job, str], Sequence[FollowUp]] | None = Alert(
                task, on_dead, task.siblings
            ).jobs

    def timeout_of(self, job: Job) -> float | None:
        """Return the job's timeout in seconds: the one from `using(timeout=...)`, or the task's."""
        if text := (job.headers or {}).get(TIMEOUT_HEADER):
            with contextlib.suppress(ValueError):
                if (seconds := float(text)) > 0:
                    return seconds
        return self.timeout

    def task_of(self, job: Job) -> str:
        """Return the task's name, or that of the `django.tasks` task that the job calls."""
        return self.task.hooks.path_of(job) or self.task.name

    def reads_checkpoints(self, job: Job) -> bool:
        """Return whether a job is known to need its checkpoints before its function is called."""
        return self.task.is_workflow or self.task_of(job) in self.checkpointing.names

    def package_of(self, job: Job) -> str:
        """Return the top-level package of the job's function."""
        path = self.task.hooks.path_of(job)
        return path.partition(".")[0] if path else package_of(self.task.function)

    def end_log(self, run: Run, log: LogBuffer) -> None:
        """Add the lines of an unfinished replay. Keep the stacks only after an interruption."""
        if context := attempt_of(run):
            context.check_replay()
        if not (run.cause or (context and context.cancel_seen)):
            log.stacks = ()

    def interrupt(self, run: Run) -> None:
        """Make `CurrentJob.cancelled` true, and raise `JobInterrupted` if the task allows it."""
        if (context := attempt_of(run)) is not None:
            context.overdue = True
            if context.interruptible is not None:  # A plain function has returned a coroutine.
                context.overdue_seen = True
                context.interruptible.cancel()
            if context.interrupter is not None:
                context.overdue_seen = True
                context.interrupter.interrupt()

    def has_completed(self, run: Run) -> bool:
        """Return whether a synchronous function was called, and was never told to stop."""
        if self.is_async or (context := attempt_of(run)) is None:
            return False
        return context.has_started and not context.overdue_seen

    def is_cancelled(self, run: Run) -> bool:
        return (context := attempt_of(run)) is not None and context.cancellation is not None

    def is_repeatable(self, run: Run) -> bool:
        """Return true also if markers guard the start: a workflow's steps, or `at_most_once`."""
        if (context := attempt_of(run)) is None or not context.has_started:
            return True
        return self.task.is_workflow or self.task.at_most_once or self.is_cancelled(run)

    def interim_records(self, run: Run) -> Sequence[RecordWrite]:
        """Return the record of the job's latest progress, if it has reported any."""
        context = attempt_of(run)
        if context is None:
            return ()
        # Clear the flag before reading the progress, so that a new report from the handler's thread
        # queues another write.
        context.progress_queued = False
        if context.progress is None:
            return ()
        key = keys.job(context.ref, PROGRESS_PART)
        return (record(key, context.progress, self.task.status_ttl, context.ref),)

    def only_acks(self, run: Run) -> bool:
        """Return whether a successful job can be acknowledged without any other write.

        That is true if the job has no lock, parent, group, chain, schedule, checkpoints or outcome.
        If the task keeps finished jobs, `run.kept` is then the job to store.
        """
        headers, context = run.job.headers or (), attempt_of(run)
        return (
            run.lock is None
            and PARENT_HEADER not in headers
            and GROUP_HEADER not in headers
            and INBOX_HEADER not in headers
            and not (len(headers) > 1 + (KEEP_HEADER in headers) and run.is_scheduled)
            and (context is None or not (context.workflow or self._has_outcome(context)))
            and (self._keeper is None or self._keeper.keep_on_ack(run))
        )

    def with_writes(self, run: Run, decision: Decision, settlement: Settlement) -> Settlement:
        """Return `settlement` with the other writes to commit when the attempt ends.

        They store the job's progress and its result or error, free its lock, and resume the jobs
        that wait for it.
        """
        job, context = run.job, attempt_of(run)
        result = (context.result, context.unset) if context else ("null", None)
        records = [*self.interim_records(run)] if context and context.progress else []
        if decision.outcome is Outcome.ACKED:
            if self._keeper is not None:
                settlement = settlement._replace(finished=self._keeper.describe(run))
            if context and (self._has_outcome(context) or _has_conversed(context)):
                records.append(self._outcome(run, context))
        elif decision.failure is not None:
            records.append(failure_record(job, decision.failure, self.task.status_ttl))
            # A redriven job does not read this record, so it must last as long as the kept job.
            ttl = max(self.task.status_ttl, self.task.keep_finished or 0)
            state = "dead" if decision.outcome is Outcome.DEAD else "failed"
            span = self._host.span_of(run)
            records.append(attempt_record(job, state, span, decision.failure.error, ttl))
        records += passed_check(run) if decision.outcome is Outcome.RELEASED else ()
        if decision.requested and decision.delay and self._host.has_real_clock:
            # Add a second: the engine counts a delay from the start of the current second, so the
            # job could otherwise run too early.
            settlement = settlement._replace(delay=min(decision.delay + 1, I64_MAX))
        deletions: tuple[tuple[str, str], ...] = (run.lock,) if run.lock else ()
        if context and context.start_marker:
            warn_if_cancelled(context, decision)
            deletions += (context.start_marker,) if not context.has_started else ()
        if records or deletions:
            settlement = settlement._replace(records=records, deletions=deletions)
        if settlement.action == "ack":
            settlement = with_chain(run, context, self.task, settlement)
        if context and context.workflow:
            settlement = context.workflow.with_writes(decision, settlement)
            context.drop_workflow()
        return self._with_dependents(run, decision, settlement, result)

    def _with_dependents(
        self, run: Run, decision: Decision, settlement: Settlement, result: tuple[str, Any]
    ) -> Settlement:
        """Add the writes for the job's schedule, parent, group and children."""
        context = attempt_of(run)
        cancelled = context is not None and context.cancel_seen
        if not cancelled:
            settlement = super().with_writes(run, decision, settlement)
        elif settlement.action == "ack" and run.is_scheduled:
            ended = end_record(run.job, state="cancelled")
            settlement = settlement._replace(records=(*settlement.records, ended))
        if settlement.action == "ack":
            settlement = self._host.with_next(run, settlement)
        return with_flow_writes(run, settlement, result, self._host.now, cancelled=cancelled)

    def _has_outcome(self, context: TaskAttempt) -> bool:
        # Store an outcome record only if the task keeps results, or the job reported progress, has
        # a successor or a predecessor, was cancelled or was retried. Other jobs avoid that write.
        return bool(
            self.wake
            or context.successor
            or INBOX_HEADER in (context.job.headers or ())
            or context.progress
            or context.cancellation
            or context.job.attempts > 1
        )

    def _outcome(self, run: Run, context: TaskAttempt) -> RecordWrite:
        if context.cancel_seen:
            run.handle._settled_as = "released"  # noqa: SLF001 - not a success in the statistics.
        state = "cancelled" if context.cancel_seen else "succeeded"
        # Store the task name that the producer used, because the producer checks the name when it
        # reads the outcome. That name can differ from ours if the producer ran as a script.
        name = enqueued_as(self.task.name, context.job.queue)
        named = self._named if name is self.task.name else f'"task":{json.dumps(name)}'
        head = f'{named},"state":"{state}","attempts":{context.job.attempts}'
        head += f',"run":{json.dumps([*self._host.span_of(run), context.job.worker_id])}'
        result = f',"result":{context.result}{unset_suffix(context.unset)}' if self.wake else ""
        value = f"{{{head}{result}}}"
        # Drop the result to free its memory: an abandoned thread or a stray asyncio task can keep
        # the context alive.
        context.result = "null"
        key = keys.job(context.ref, OUTCOME_PART)
        owner = outcome_owner(context.job, state)
        return RecordWrite(key, value, context.ref, self.task.status_ttl, owner)

    async def _read(self, key: str) -> StoredRecord | None:
        try:
            return await Records(self._host.store).get(key)
        except DatabaseError as error:
            raise Snooze(1) from error

    async def _must_run(self, context: TaskAttempt) -> bool:
        """Check for a cancellation and read earlier attempts. Return whether to call the task."""
        # Confirm the request in the database, because a redrive may have deleted it since the
        # worker read its list.
        if context.run.must_cancel or (
            context.ref in self._host.cancelled and await self._read(CANCEL_PREFIX + context.ref)
        ):
            await self._cancel_unstarted(context)
            return False
        if context.job.attempts <= 1:
            return True
        if self._keeper is not None:
            reader = Records(self._host.store).reader
            try:
                context.history = await read_history(reader(), context.ref)
            except DatabaseError as error:
                raise Snooze(1) from error
        return not (self.wake and await self._reuse_result(context))

    async def _with_stable_sets(self, context: TaskAttempt, sets: SetArguments) -> Arguments | None:
        """Return the arguments decoded again, if their sets must keep their order in a replay.

        Otherwise return `None`, and leave `sets` in the context, so that their order is tracked.
        """
        self.reads_first, saved = True, SavedSets(context)
        try:
            await saved.read(Records(self._host.store))
        except DatabaseError as error:
            raise Snooze(1) from error
        if not (self.task.is_workflow or saved.needs_stable_sets(sets)):
            context.sets, context.once_orders = sets, OnceOrders(sets, saved.markers)
            return None
        context.sets = saved if saved.sums else None
        context.once_orders = OnceOrders(None, saved.markers) if saved.once_sums else None
        return self._signature.decode(context.job.payload, context.job.headers, saved.apply)

    async def _reuse_result(self, context: TaskAttempt) -> bool:
        """Reuse a result that a killed 0.2 worker stored. Return whether one was found."""
        stored = await self._read(keys.job(context.ref, OUTCOME_PART))
        outcome = json.loads(stored.value) if stored else {}
        if outcome.get("state") != "succeeded" or "result" not in outcome:
            return False
        context.result = json.dumps(outcome["result"])
        return True

    def _start_log(self, run: Run) -> None:
        # The header says that the task has `keep_finished=0`. If this worker's code disagrees, a
        # deploy is under way, so be safe and store no log.
        is_secret = (run.job.headers or {}).get(KEEP_HEADER) == NEVER
        if run.log is None and run.ref and not (is_secret and self.task.keep_finished != 0):
            run.log = LogBuffer(self.task.published_ttl, self._host.now)

    async def _wrapped(self, run: Run) -> object:
        def invoke(_: JobHandle) -> Awaitable[object]:
            run.excused = None  # A middleware may call the task again after a failure.
            return self._invoke(run)

        wrapped_job.set(TaskAttempt(self._host, self.task, run))
        if self.task.keep_logs:
            self._start_log(run)
        try:
            try:
                return await wrapped(invoke, self._middlewares)(run.handle)
            finally:
                if (context := attempt_of(run)) and context.workflow:
                    context.workflow.check_commits()
        except _FAILURES as error:
            # Without a workflow, `_invoke` has already called `excuse` for the function's error.
            if (context := attempt_of(run)) is None or context.workflow:
                await excuse(run, error, self.task, self._host.store)
            raise

    def _plain(self, context: TaskAttempt, call: Callable[[], object]) -> Callable[[], object]:
        """Wrap a synchronous task's call with interruption and the `around` context managers.

        The context managers are the outer layer, so that `JobInterrupted` is never raised in their
        own code.
        """
        call = partial(call_and_await, call, context, asyncio.get_running_loop())
        if self.interrupts:
            context.interrupter = Interrupter()
            call = partial(context.interrupter.call, call)
            if context.cancellation or context.run.cause is not None:
                context.overdue_seen = True
                context.interrupter.interrupt()
        return partial(call_plain, self._around, call, asyncio.get_running_loop())

    async def _invoke(self, run: Run) -> object:  # noqa: C901, PLR0912, PLR0915 - inlined for speed.
        job, task = run.job, self.task
        context = run.context = TaskAttempt(self._host, task, run)
        if task.keep_logs:
            self._start_log(run)
        has_records = job.attempts > 1 or run.must_cancel or context.ref in self._host.cancelled
        if has_records and not await self._must_run(context):
            return None
        try:
            args, kwargs = self._signature.decode(job.payload, job.headers, context.note_sets)
        except CodecError as error:
            await excuse(run, error, task, self._host.store)
            if run.excused:
                raise
            raise undecodable(job, error) from error
        if (sets := context.set_arguments) is not None and sets.orders:
            args, kwargs = await self._with_stable_sets(context, sets) or (args, kwargs)
        # A cancellation that arrived during the reads above had no running function to interrupt.
        if context.cancellation:
            await self._cancel_unstarted(context)
            return None
        running_job.set(context)
        if not self._is_prepared:
            self._prepare(run)
        call: Callable[[], Any] = partial(task.function, *args, **kwargs)
        context.arguments = args, kwargs
        if task.is_workflow:
            call = (await context.start_workflow()).watched(call)
        elif self.checkpointing.names and context.task_name in self.checkpointing.names:
            self.reads_first = True
            await context.start_workflow()
        if INBOX_HEADER in (job.headers or ()):
            if await self._is_chain_cancelled(context):
                return None
            check_deadline(job)
        if task.at_most_once and not await mark_start(context, self._host):
            return None
        if self.reads_first or job.attempts > 1:
            self.on_late_start(run)
        context.has_started = True
        try:
            try:
                if task.is_async:
                    context.interruptible = asyncio.current_task()
                    if self._around:
                        value = await call_async(self._around, partial(context.follow, call))
                    else:
                        value = await context.follow(call)
                else:
                    value = await self._host.threads.run(self._plain(context, call))
            except (Exception, BaseExceptionGroup, Suspended, asyncio.CancelledError) as error:
                if context.workflow is not None:
                    context.workflow.finish(error)
                raise
            if context.workflow is not None:
                context.workflow.finish(None)
        except _FAILURES as error:
            if context.accept_cancel():
                return None
            context.interruptible = None
            if task.at_most_once:
                reject_wait(error)
            await excuse(run, error, task, self._host.store)
            raise
        finally:
            context.interruptible = None
        if run.cause is not None and not run.is_only_late:
            await excuse(run, None, task, self._host.store)
        if type(value) not in _DATA:
            checked_result(value, "task")
        if context.cancellation is None:
            check_writes()
        if context.successor is not None:
            await self._check_successor(context, context.successor)
        if self.wake or PARENT_HEADER in (job.headers or ()):
            self._keep_result(context, value)
        return value

    def _prepare(self, run: Run) -> None:
        """Do what is needed before the task's first job in this worker."""
        self._is_prepared = True
        watch_sessions(running_job)
        if self.task.interrupt and self.task.is_async:
            self._host.warn_once(
                "task.interrupt_ignored",
                "interrupt=True has no effect on an async function: a timeout or cancel stops it "
                "at an await, and a coroutine that blocks cannot be interrupted; if it blocks, "
                "define it with `def`, and otherwise remove the option",
                run,
            )

    async def _is_chain_cancelled(self, context: TaskAttempt) -> bool:
        """Return whether the job's chain was cancelled too late for its predecessor to notice."""
        self.reads_first = True
        if context.workflow is not None and context.workflow.last_wait():
            return False  # The job's first run has already checked this.
        request = await self._read(CANCEL_PREFIX + inbox_of(context.job))
        if request is not None:
            context.cancellation = "requested"
        return context.accept_cancel()

    async def _cancel_unstarted(self, context: TaskAttempt) -> None:
        """Cancel a job whose function has not been called in this attempt."""
        context.cancellation = "seen"
        if self.task.is_workflow:  # Read its records, as an earlier run may have set a clean-up.
            await context.start_workflow()

    async def _check_successor(self, context: TaskAttempt, successor: Successor) -> None:
        """Check the successor's key and the job's signals, or drop a cancelled job's successor."""
        if not context.cancellation:
            await successor.check_key(Records(self._host.store))
            if context.workflow is not None:
                await check_signals(context.workflow)
        context.accept_cancel()  # Otherwise an endless chain could not be cancelled.

    def _keep_result(self, context: TaskAttempt, value: object) -> None:
        if context.cancel_seen:
            return
        if layout.is_result_awaited(context.job):
            context.result, context.unset = child_result(self.task, value)
        elif self.wake:
            context.result = self._signature.encode_result(value)
            context.unset = self._signature.describe_result(value, context.result)


def _has_conversed(context: TaskAttempt) -> bool:
    """Return whether a workflow has used messages or published values, so it needs a status."""
    return context.workflow is not None and context.workflow.conversation.has_begun()
