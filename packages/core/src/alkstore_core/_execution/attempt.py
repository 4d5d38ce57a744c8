"""One attempt of a task: the worker's side of `CurrentJob`."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
import json
import weakref
from typing import TYPE_CHECKING, Any, Literal, NoReturn

from alkstore_core._attempts.deliberate import imposed_failure
from alkstore_core._attempts.exceptions import Snooze, Suspended
from alkstore_core._execution.bases import begin_basis
from alkstore_core._execution.follow_ups import Successor, clean_up_job, clean_up_name
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.clean_ups import encode_clean_up
from alkstore_core._store.records import record
from alkstore_core._tasks.running.job_context import JobContext, StepOptions, TransactionCall
from alkstore_core._worker.ticker import Ticker
from alkstore_core._workflows.engine import batch, children, messages, steps, waits
from alkstore_core._workflows.engine.batch_calls import save_calls
from alkstore_core._workflows.engine.current import caller, inside, is_collecting
from alkstore_core._workflows.engine.forks import calls as forks
from alkstore_core._workflows.engine.replaying import has_left_replay, position
from alkstore_core._workflows.engine.set_arguments import SetArguments
from alkstore_core._workflows.strict.tasks import TaskWorkflow
from alkstore_core._workflows.strict.workflow import StrictWorkflow
from alkstore_core._workflows.strict.writes import watch_writes
from alkstore_core.errors import CodecError, InvalidArgument
from alkstore_core.support.job_calls import CALLS, tracking_threads
from alkstore_core.support.pool_threads import retire_thread

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Generator, Iterable, Sequence

    from alkstore_core._attempts.decision import RetryPolicy
    from alkstore_core._execution.interruption import Interrupter
    from alkstore_core._state.flows.counting import ChildCounts
    from alkstore_core._store.basis import Basis
    from alkstore_core._store.job_records.history import History
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.running.job_context import Child, When, Work
    from alkstore_core._worker.host import Host
    from alkstore_core._worker.state import Run


class TaskAttempt(JobContext):
    """The state of one call of a task's function."""

    __slots__ = (
        *("_host", "_name", "_sessions", "_task", "history", "interrupter", "interruptible"),
        *("_tick", "has_started", "result", "run", "start_marker", "successor"),
        "_ticker",
        "set_arguments",
        "unset",
    )

    def __init__(self, host: Host, task: Definition, run: Run) -> None:
        self.store, self.shard = host.store, host.shard
        self.job, self.ref, self.function = run.job, run.ref, task.function
        self.overdue = self.overdue_seen = self.progress_queued = False
        self.progress = self.cancellation = None
        self.once_names = {}
        self._host, self._task = host, task
        self._name: str | None = None
        self._ticker = host.ticker
        self._tick: int | None = None
        """`Ticker.ticks` when an `App.task` last began to run its own code."""
        self.run: Run = run
        self.has_started: bool = False
        """Whether the task's function has been called."""
        self.start_marker: tuple[str, str] | None = None
        """With `at_most_once`, the start marker's key and version, even if its write failed."""
        self.result: str = "null"
        self.unset: Any = None
        """The unset fields and time zones in the result."""
        self.workflow: StrictWorkflow | None = None
        self.successor: Successor | None = None
        self.set_arguments: SetArguments | None = None
        """The sets in the arguments, if there are any."""
        self.history: History | None = None
        """The records of earlier attempts, if the job is going to be kept."""
        self.root = self.stray = self.sets = self.once_orders = self.arguments = None
        self._sessions: weakref.WeakKeyDictionary[Any, weakref.WeakSet[Any]] | None = None
        self.interruptible: asyncio.Task[Any] | None = None
        self.interrupter: Interrupter | None = None

    @property
    def policy(self) -> RetryPolicy:
        return self.run.policy

    @property
    def task_name(self) -> str | None:
        # For `django.tasks`, finding the name decodes the payload.
        self._name = self._name or self.run.route.executor.task_of(self.job)
        return self._name

    @property
    def has_ended(self) -> bool:
        return self.run.finished

    def accept_overdue(self) -> bool:
        self.overdue_seen |= (is_overdue := self.overdue)
        told = [calls for calls in CALLS.get() if is_overdue or calls.is_overdue]
        for calls in told:
            calls.was_told = True
            retire_thread()
        return is_overdue or bool(told)

    def note_sets(self, name: str, value: Any) -> Any:
        """Call `SetArguments.note` for an argument that may have sets."""
        self.set_arguments = self.set_arguments or SetArguments()
        return self.set_arguments.note(name, value)

    def position(self) -> tuple[str | None, bool]:
        return (None, False) if (workflow := self.workflow) is None else position(workflow)

    def check_replay(self) -> None:
        """Log the last replayed lines after all, if the run ended or diverged during its replay."""
        log, workflow = self.run.log, self.workflow
        if log is not None and log.replayed and workflow and has_left_replay(workflow):
            log.keep_replayed()

    def cancel(self) -> None:
        """Cancel an async task function. Interrupt a synchronous one, or ask it to return."""
        if self.cancellation is None:
            self.cancellation = "requested"
            if self.run.log is not None:
                self.run.log.set_stacks(self.run.stacks())
            if self.interruptible is not None:
                self.accept_cancel()
                self.interruptible.cancel("the job was cancelled")
            elif self.interrupter is not None and self.interrupter.interrupt():
                self.accept_cancel()

    async def start_workflow(self) -> StrictWorkflow:
        """Read the job's checkpoints without waiting for the function to enter one."""
        await (workflow := self._begun()).start()
        return workflow

    def note_task(self, coro: Any) -> None:
        """Note that the job is about to start an asyncio task."""
        self._note_stray("starts an asyncio task outside steps")
        if self.workflow is not None:
            self.workflow.guard.check_task(coro)

    def note_timer(self, kind: str) -> None:
        """Note that the job is starting an asyncio sleep or timeout."""
        self._note_stray(f"starts an asyncio {kind} outside steps")
        if self.workflow is not None:
            self.workflow.guard.note_timer(kind)

    def _note_stray(self, what: str) -> None:
        # Only the function's own asyncio task counts: others may belong to an `around` function.
        if not (self.stray or inside.get() or self.root is not caller() or is_collecting()):
            self.stray = what

    @contextlib.contextmanager
    def may_await(self) -> Generator[None]:
        if self._tick is None or self.root is not caller() or inside.get():
            yield
            return
        self._check_awaits()
        try:
            yield
        finally:
            self._tick = self._ticker.tick()

    def _check_awaits(self) -> None:
        if self._tick not in {None, self._ticker.ticks}:
            self._note_stray("awaits something other than a checkpoint")

    def check_return(self) -> None:
        if (workflow := self.workflow) is not None and not workflow.is_cut_short:
            if workflow.ending is None:
                workflow.check_end(None)
            if workflow.ending is not None:
                raise Suspended

    def skip_checkpoints(self) -> None:
        if self.workflow is not None:
            self.workflow.declare_changes(["*"])

    def drop_reporter(self, method: object) -> Callable[[], None] | None:
        if self.run.finished:
            return None
        if isinstance(workflow := self._begun(), TaskWorkflow) and inside.get() is None:
            return workflow.dropped_calls.reporter(method)
        return workflow.guard.drop_reporter()

    def declare_changes(self, names: Sequence[str]) -> None:
        self._begun().declare_changes(names)

    def drop_workflow(self) -> None:
        """Break the reference cycle with the workflow, unless a thread may still need its rules."""
        if self.run.cause is None or self._task.is_async:
            self.workflow = self.sets = None

    def basis(self) -> Basis | None:
        run = self.run
        # If a middleware has saved the outcome in advance, the job cannot start over.
        if run.basis is None and run.epoch and not run.handle.settled:
            begin_basis(run, run.epoch, self._task.name, self.store)
        return run.basis

    def stop(self, ending: Exception) -> NoReturn:
        self._begun().stop(ending)

    def start_over(self) -> NoReturn:
        self.stop(Snooze(0))

    def skip(self) -> None:
        if self.workflow is not None and (branch := self.workflow.current_fork_branch()):
            branch.may_skip = True

    def progressed(self) -> None:
        self.run.progressed_at = self.store.mark()
        if not self.progress_queued:
            self.progress_queued = True
            self._host.progressed(self.run)

    def count_wait(self, task: str, change: int) -> None:
        self._host.waits(self.run, task, change)

    def remember(self, part: str, make: Callable[[], object]) -> Any:
        if (workflow := self.workflow) is None or not workflow.is_loaded:
            return None
        key = layout.steps(self.ref) + part
        if (stored := workflow.saved.get(key)) is not None:
            return json.loads(stored.value)
        workflow.deferred[key] = record(key, make(), self._task.status_ttl, self.ref)
        return None

    def sessions(self, owner: object = None) -> weakref.WeakSet[Any]:
        owner = owner or caller()
        if self._sessions is None:
            self._sessions = weakref.WeakKeyDictionary()
        if (found := self._sessions.get(owner)) is None:
            found = self._sessions[owner] = weakref.WeakSet()
        return found

    async def follow(self, call: Callable[[], Awaitable[object]]) -> object:
        """Await the task function, and the steps that it has left running."""
        self.root = root = asyncio.current_task()
        if not self._task.is_workflow:
            self._tick = self._ticker.tick()
            if self.workflow is not None:
                watch_writes()
        try:
            value = await call()
        except (Exception, BaseExceptionGroup, Suspended, asyncio.CancelledError) as error:
            if self.workflow is not None:
                self._check_awaits()
                is_cancelled = isinstance(error, asyncio.CancelledError)
                await self.workflow.close(abort=bool(is_cancelled and root and root.cancelling()))
            raise
        else:
            if self.workflow is not None:
                await self.workflow.close(abort=False)
            return value
        finally:
            self.root = self._tick = root = None

    async def follow_on_own_loop(self, call: Callable[[], Awaitable[object]]) -> object:
        self._ticker = Ticker()
        with tracking_threads(asyncio.get_running_loop()):
            return await self.follow(call)

    def follow_sync(self, call: Callable[[], object]) -> object:
        """Like `follow`, for a plain function in its thread."""
        self.root, value = caller(), None
        if type(self.workflow) is TaskWorkflow:
            watch_writes()
        try:
            return (value := call())
        finally:
            self.root = None
            if type(self.workflow) is TaskWorkflow and not inspect.iscoroutine(value):
                self.workflow.close_sync()

    def step(
        self, name: str, call: functools.partial[Any], options: StepOptions, *, blocks: bool
    ) -> Work[Any]:
        return self._begun().checkpoint("step", name, steps.step, call, options, blocks=blocks)

    def fork(self, kind: Literal["map", "parallel", "race"], name: str, *args: Any) -> Work[Any]:
        work: Any = {"map": forks.map_items, "parallel": forks.parallel, "race": forks.race}[kind]
        return self._begun().checkpoint(kind, name, work, *args, blocks=False)

    def transaction(self, name: str, call: TransactionCall, *, blocks: bool) -> Work[Any]:
        return self._begun().checkpoint("transaction", name, steps.transaction, call, blocks=blocks)

    def sleep(self, name: str, duration: When, *, blocks: bool) -> Work[None]:
        return self._begun().checkpoint("sleep", name, waits.sleep, duration, blocks=blocks)

    async def wait_for(
        self,
        name: str,
        kind: Any,
        limit: When | None,
        signal: str | None,
        *,
        blocks: bool,
    ) -> Any:
        workflow = self._begun()
        if isinstance(awaited := signal or name, str):
            workflow.awaited_signals.add(awaited)
        # Count the signal as read only here, because a branch that has loaded its value can still
        # lose its race.
        try:
            value = await workflow.checkpoint(
                "wait_for", name, waits.wait_for, kind, limit, signal, blocks=blocks
            )
        except CodecError:
            workflow.read_signals.add(signal or name)
            raise
        workflow.read_signals.add(signal or name)
        return value

    def gather(
        self,
        name: str,
        calls: Iterable[Child[Any]],
        *,
        blocks: bool,
        return_exceptions: bool = False,
        kind: Literal["gather", "call"] = "gather",
    ) -> Work[list[Any]]:
        return self._begun().checkpoint(
            kind, name, children.gather, calls, return_exceptions, blocks=blocks
        )

    async def batch(
        self,
        name: str,
        function: object,
        args: Sequence[Any],
        *,
        check: bool,
        blocks: bool,
    ) -> ChildCounts:
        workflow = self._begun()
        if not callable(function):
            problem = "needs a function that yields the calls, as in batch(name, function, x)"
            workflow.reject("batch", name, f"{problem}; to pass a list, use gather")
        listing = functools.partial(save_calls, function, *args)
        listed = await self.step(f"{name}: calls", listing, StepOptions(), blocks=blocks)
        return await workflow.checkpoint("batch", name, batch.batch, listed, check, blocks=blocks)

    def receive(
        self, topic: str, kind: Any, limit: When | None, *, close: bool, blocks: bool
    ) -> Work[Any]:
        workflow = self._conversing("receive")
        return messages.receive(workflow, topic, kind, limit, close=close, blocks=blocks)

    def publish(self, name: str, value: object) -> None:
        self._conversing("publish").conversation.publish(name, value)

    def on_cancel(self, call: Child[Any] | None, name: object) -> None:
        conversation = self._conversing("on_cancel").conversation
        with self._failing("on_cancel"):
            job = None if call is None else clean_up_job(self, call)
            conversation.set_clean_up(clean_up_name(name), encode_clean_up(job))

    def continue_with(self, call: Child[Any]) -> None:
        self._check_replayed("continue_with")
        if self.successor is not None:
            self._begun().hold(
                "it has called continue_with twice, and can have only one successor; continue_with "
                "does not end the function, so return after it",
                ends_with_deploy=self._task.is_workflow,  # A task may have effects outside steps.
            )
            raise Suspended
        with self._failing("continue_with"):
            self.successor = Successor(self, self._task, call, self._host.now)

    def _conversing(self, method: str) -> StrictWorkflow:
        """Return the workflow, or fail the job if the caller must not use this method."""
        if not self._task.is_workflow:
            problem = f"{method} needs a workflow; define {self._task.name!r} with @app.workflow"
            self._begun().stop(imposed_failure(problem))
        self._check_replayed(method)
        return self._begun()

    def _check_replayed(self, method: str) -> None:
        """Fail the job if the caller is in code that a replay may skip."""
        workflow, outer = self.workflow, inside.get()
        if workflow is None or outer is None or outer.workflow is not workflow:
            return
        if workflow.current_fork_branch() is None:
            problem = (
                f"{method} is inside {outer}, which a replay may skip; call it before or after"
            )
            workflow.stop(imposed_failure(problem))

    @contextlib.contextmanager
    def _failing(self, method: str) -> Generator[None]:
        """Fail the job if the block raises an argument error, which no retry would correct."""
        try:
            yield
        except (InvalidArgument, TypeError, ValueError) as error:
            self._begun().stop(imposed_failure(f"{method}: {error}"))

    def _begun(self) -> StrictWorkflow:
        """Return the attempt's workflow, creating it at the first call."""
        if self.run.finished:
            # The task function has already ended. The caller is a thread or asyncio task that it
            # left running.
            raise Suspended
        if self.workflow is None:
            rules = StrictWorkflow if self._task.is_workflow else TaskWorkflow
            self.workflow = rules(self, self._task, self.run, self._host)
        return self.workflow


def attempt_of(run: Run) -> TaskAttempt | None:
    """Return a job's attempt, or `None` if its task function has not been called."""
    return run.context if type(run.context) is TaskAttempt else None
