"""Track the checkpoints of one execution of a workflow's function, and decide how it ends."""

from __future__ import annotations

import asyncio
import contextlib
import json
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final, NamedTuple, NoReturn, TypeVar

from alkstore_core._records import new_id
from alkstore_core._state.flows import layout
from alkstore_core._state.flows.layout import MAX_JOB_BYTES, MAX_NAME
from alkstore_core.errors import AlkstoreError, InvalidArgument
from alkstore_core.spi import RecordWrite
from alkstore_core.support.exceptions import (
    ClaimLost,
    Fail,
    Parked,
    Retry,
    Suspended,
    Unhandled,
)
from alkstore_core.support.outcomes import Outcome
from alkstore_core.tasks._running.factories import in_atomic_block
from alkstore_core.tasks._stores import stores
from alkstore_core.worker._tasks.workflows.suspension import Waits

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Coroutine, Sequence

    from alkstore_core._records import Records
    from alkstore_core.spi import Settlement, StoredRecord
    from alkstore_core.support.decision import Decision
    from alkstore_core.tasks._definition.definition import Definition
    from alkstore_core.tasks._running.job_context import JobContext
    from alkstore_core.worker._loop.state import Run
    from alkstore_core.worker._tasks.host import Host

T = TypeVar("T")

MAX_CHECKPOINTS: Final = 1000
"""The most checkpoints per job. Each resumption rereads them all, so total cost is quadratic."""

IDLE_ITERATIONS: Final = 16
"""A workflow's concurrent asyncio tasks count as idle after this many event loop iterations.

The count restarts whenever one of them enters a checkpoint.
"""

_inside: Final[ContextVar[Checkpoint | None]] = ContextVar("alkstore_checkpoint", default=None)


class _MustWait(BaseException):
    """Raised inside a checkpoint that has to wait. The task function gets `Suspended` instead."""


class _Raised(NamedTuple):
    """An error that a checkpoint has raised in the task function.

    If the error makes the job dead, `deletions` and `records` reset the checkpoint, so that a
    redrive runs it again. `entered` is the number of checkpoints that the function had entered when
    the error was raised.
    """

    error: BaseException
    entered: int
    deletions: Sequence[tuple[str, str]]
    records: Sequence[RecordWrite]


class Workflow:
    """The state of one execution of a task function, created at its first checkpoint."""

    def __init__(self, context: JobContext, task: Definition, run: Run, host: Host) -> None:
        self.context = context
        self.task = task
        self.run = run
        self.host = host
        self.saved: dict[str, StoredRecord | RecordWrite] = {}
        self.size = 0
        self.is_loaded = False
        self.deferred: dict[str, RecordWrite] = {}
        """Records to commit with the attempt's outcome, if the worker still holds the claim."""
        self.raised: list[_Raised] = []
        self.names: set[str] = set()
        self.ending: Exception | None = None
        """The exception that will end this attempt, whatever the task function does from now on."""
        self._waits = Waits()
        self._is_over = False
        self._unhandled: list[_Raised] = []
        self._in_flight: dict[asyncio.Future[None], asyncio.Task[Any] | None] = {}
        self._retried: BaseException | None = None

    @contextlib.asynccontextmanager
    async def checkpoint(self, kind: str, name: str, *, blocks: bool) -> AsyncGenerator[Checkpoint]:
        """Enter a checkpoint. `blocks` is true for a synchronous caller without an event loop."""
        self._check(kind, name)
        self.names.add(name)
        point = Checkpoint(self, kind, name, blocks=blocks)
        done = None if blocks else asyncio.get_running_loop().create_future()
        if done is not None:
            self._in_flight[done] = asyncio.current_task()
        token = _inside.set(point)
        try:
            if not self.is_loaded:
                self.remember(await point.on_store(self._read))
                self.is_loaded = True
            yield point
        except _MustWait:
            pass
        else:
            return
        finally:
            # `reset` raises if the garbage collector closes this generator in another context.
            with contextlib.suppress(ValueError):
                _inside.reset(token)
            if done is not None:
                del self._in_flight[done]
                done.cancel()
        if not blocks:
            await self._let_branches_continue()
        if self.ending is None and not self._is_over:
            self.ending = Parked(0)
            self.ending.__cause__, self._retried = self._retried, None
        raise Suspended

    async def _let_branches_continue(self) -> None:
        """Let the task function's other asyncio tasks run until they also have to wait.

        One of them may cause the event that this checkpoint is waiting for.
        """
        idle = 0
        while idle < IDLE_ITERATIONS and self.ending is None and not self._is_over:
            entered = len(self.names)
            if self._in_flight:
                await asyncio.wait(self._in_flight)
                idle = 0
            await asyncio.sleep(0)
            idle = idle + 1 if entered == len(self.names) else 0

    def remember(self, records: Sequence[StoredRecord | RecordWrite]) -> None:
        """Cache committed checkpoint records, and add their size to the job's total."""
        for each in records:
            self.size += 0 if each.key in self.saved else len(each.value)
            self.saved[each.key] = each

    def stop(self, ending: Exception) -> NoReturn:
        """End the attempt with `ending`, an exception that the task function cannot catch."""
        if self.ending is None or isinstance(self.ending, Parked):
            self.ending = ending
        raise Suspended

    def check_claim(self) -> None:
        """Stop the task function if the job's claim may have expired."""
        if self.context.store.mark() >= self.run.lost_at:
            self.stop(ClaimLost(f"the claim of job {self.context.ref} may have expired"))

    def park(
        self,
        point: Checkpoint,
        seconds: float = layout.FOREVER_S,
        *,
        signal: bool = False,
        children: tuple[str, int] | None = None,
        error: BaseException | None = None,
    ) -> NoReturn:
        """Suspend the job for `seconds`, or until its signal arrives or its children end."""
        due = self.context.store.mark() + seconds
        self._waits.add(point.kind, point.name, due, point.name if signal else None, children)
        self._retried = self._retried or error
        raise _MustWait

    async def finish(self, error: BaseException | None) -> None:
        """Wait for the running steps, then raise the exception that must end the attempt, if any.

        `error` is what the task function raised. If this method returns normally, the attempt ends
        with the function's own result or error.
        """
        self._is_over = True
        is_cancelled = isinstance(error, asyncio.CancelledError)
        try:
            if self._in_flight and not is_cancelled:
                # Let concurrent steps finish and save their values, or the next run would repeat
                # them.
                await asyncio.wait(self._in_flight)
        finally:
            # Cancel the steps that are still running, so that none outlives the job's claim.
            for task in self._in_flight.values():
                if task is not None and not task.cancelling():
                    task.cancel()
            if self._in_flight:
                await asyncio.wait(self._in_flight)
            self._retried = None
        if is_cancelled:
            return
        self._unhandled = [each for each in self.raised if _contains(error, each.error)]
        self.raised = []
        if self._unhandled and (self.ending is None or isinstance(self.ending, Parked)):
            self.ending = None
            raise Unhandled(first := self._unhandled[0].error) from first
        self._unhandled = []
        if (ending := self.ending) is not None:
            # Store a new exception in place of the one that is about to be raised. The raised
            # exception's traceback refers to this object, so keeping it would create a reference
            # cycle.
            self.ending = Parked(0) if isinstance(ending, Parked) else Fail()
            try:
                raise ending from ending.__cause__
            finally:
                del ending

    def with_writes(self, decision: Decision, settlement: Settlement) -> Settlement:
        """Return `settlement` with the checkpoint records that have not been saved yet.

        If the job is being suspended, also add its delay and a record of what it is waiting for.
        """
        context, ref = self.context, self.context.ref
        records, deletions = {**self.deferred}, []
        is_parked = isinstance(self.ending, Parked) and bool(self._waits.checkpoints)
        if decision.outcome is Outcome.ACKED:
            records = {}
            # Detach the children of each unfinished `gather`, so that they keep running after the
            # parent is deleted. If the parent was cancelled, leave them attached, so that they are
            # cancelled too.
            for each in self.saved.values() if not context.cancel_seen else ():
                if each.key.endswith(".children") and each.key[:-8] + "value" not in self.saved:
                    base = json.loads(each.value)["base"]
                    deletions.append((layout.fan_outs(ref) + base, base))
        elif decision.outcome is Outcome.DEAD:
            # Reset the failed checkpoint so that a redrive runs it again. Skip the reset if the
            # function has entered another checkpoint since the failure, because it has then already
            # acted on that failure.
            for raised in self._unhandled:
                if raised.entered == len(self.names):
                    deletions += raised.deletions
                    records.update({write.key: write for write in raised.records})
        elif is_parked and decision.requested and decision.outcome is Outcome.RELEASED:
            settlement = self._waits.suspend(context, self.task, settlement)
        self._unhandled = []
        merged = {write.key: write for write in (*settlement.records, *records.values())}
        return settlement._replace(
            records=list(merged.values()), deletions=(*settlement.deletions, *deletions)
        )

    async def _read(self, records: Records) -> list[StoredRecord]:
        return [stored async for stored in records.scan(layout.steps(self.context.ref))]

    def _check(self, kind: str, name: object) -> None:
        context = self.context
        if self.ending is not None or self._is_over:
            raise Suspended
        if context.cancel_requested or context.overdue:
            self.stop(Parked(0))
        self.check_claim()
        if not isinstance(name, str) or not 0 < len(name) <= MAX_NAME:
            problem = f"needs a name of 1 to {MAX_NAME} characters as its first argument"
        elif (outer := _inside.get()) is not None and outer.workflow is self:
            problem = f"is inside {outer}; checkpoints cannot be nested"
        elif in_atomic_block():
            problem = (
                "is inside atomic(), which a wait would roll back; use job.transaction instead"
            )
        elif name in self.names:
            problem = "repeats the name of another checkpoint; in a loop, add the index to it"
        elif len(self.names) >= MAX_CHECKPOINTS:
            problem = f"exceeds the limit of {MAX_CHECKPOINTS} checkpoints; continue in a new job"
        else:
            return
        self.stop(Fail(f"{kind} {name!r:.{MAX_NAME}} {problem}"))


class Checkpoint:
    """One call of `step`, `sleep` or another checkpoint, and its records."""

    def __init__(self, workflow: Workflow, kind: str, name: str, *, blocks: bool) -> None:
        self.workflow = workflow
        self.kind = kind
        self.name = name
        self.blocks = blocks
        self.ref: str = workflow.context.ref
        self.store = workflow.context.store
        self._position = len(workflow.names)

    def __str__(self) -> str:
        return f"{self.kind} {self.name!r}"

    async def on_store(self, work: Callable[[Records], Coroutine[Any, Any, T]]) -> T:
        """Run `work` on the worker's store.

        A store error stops the task function instead of being raised in it, where it could be
        mistaken for an error of the step.
        """
        try:
            if self.blocks:
                return stores.call_sync(self.store, work)
            return await stores.call(self.store, work)
        except InvalidArgument as error:
            self.fail(str(error))
        except AlkstoreError as error:
            hint = "; is it inside an open transaction?" if "locked" in str(error) else ""
            retry = Retry(f"{self} cannot reach the database: {error}{hint}")
            retry.__cause__ = error
            self.workflow.stop(retry)

    async def now(self) -> int:
        """Return the engine's time."""
        return await self.on_store(lambda records: records.store.now())

    def fail(self, problem: str) -> NoReturn:
        """Stop the task function and dead-letter the job, because the workflow's code is wrong."""
        self.workflow.stop(Fail(f"{self}: {problem}"))

    def key(self, part: layout.Part) -> str:
        """Return the key of one of the checkpoint's records."""
        return layout.step(self.ref, self.name, part)

    def get(self, part: layout.Part) -> dict[str, Any] | None:
        """Return what is saved in one of the checkpoint's records."""
        stored = self.workflow.saved.get(self.key(part))
        return None if stored is None else json.loads(stored.value)

    def write(self, part: layout.Part, text: str | None = None, **fields: Any) -> RecordWrite:
        """Build one of the checkpoint's records. `text` is the JSON of its `value`."""
        value = json.dumps({"name": self.name, "kind": self.kind, "n": self._position, **fields})
        if text is not None:
            value = f'{value[:-1]}, "value": {text}}}'
            if self.workflow.size + len(value) > MAX_JOB_BYTES:
                self.fail(f"the job's saved values exceed {MAX_JOB_BYTES} bytes; save ids instead")
        return RecordWrite(self.key(part), value, new_id(), self.workflow.task.status_ttl, self.ref)

    def defer(self, write: RecordWrite) -> None:
        """Queue a record to be committed together with this attempt's outcome."""
        self.workflow.deferred[write.key] = write

    async def save(self, write: RecordWrite) -> dict[str, Any]:
        """Store a record, unless another run of the job has already stored one with its key.

        Return the parsed value of whichever record was stored first.
        """

        async def add(records: Records) -> StoredRecord | RecordWrite:
            while not await (await records.writer()).add_records((write,)):
                if (first := await records.get(write.key)) is not None:
                    return first
            return write

        stored = await self.on_store(add)
        self.workflow.remember((stored,))
        value: dict[str, Any] = json.loads(stored.value)
        return value

    def raise_failure(
        self, error: BaseException, parts: Sequence[layout.Part], *records: RecordWrite
    ) -> NoReturn:
        """Raise a checkpoint's saved failure in the task function.

        If the failure makes the job dead, the checkpoint's records named in `parts` are deleted and
        `records` are written, so that a redrive runs the checkpoint again.
        """
        workflow = self.workflow
        found = [workflow.saved.get(self.key(part)) for part in parts]
        deletions = [(stored.key, stored.version) for stored in found if stored is not None]
        workflow.raised.append(_Raised(error, len(workflow.names), deletions, records))
        raise error


def _contains(outer: BaseException | None, error: BaseException) -> bool:
    if isinstance(outer, BaseExceptionGroup):
        return any(_contains(inner, error) for inner in outer.exceptions)
    return outer is error
