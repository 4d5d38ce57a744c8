"""One call of `step`, `sleep` or another checkpoint, and its records."""

from __future__ import annotations

import asyncio
import functools
import json
import logging
import math
import time
from typing import TYPE_CHECKING, Any, Final, NoReturn, TypeVar

from alkstore_core._attempts.decision import Cause, after_loss
from alkstore_core._attempts.deliberate import imposed_failure
from alkstore_core._attempts.exceptions import (
    ClaimLost,
    JobInterrupted,
    Parked,
    Retry,
    Snooze,
    Suspended,
)
from alkstore_core._codec.unset import unset_suffix
from alkstore_core._state import keys
from alkstore_core._store.basis import LostCommitsError, MissingClaimError
from alkstore_core._store.fencing import fenced
from alkstore_core._store.job_records import layout
from alkstore_core._store.joined import JoinedStore
from alkstore_core._store.process.timers import Backoff
from alkstore_core._store.records import new_id
from alkstore_core._tasks.stores import stores
from alkstore_core._worker.jobs.heartbeat import confirm_claim
from alkstore_core.errors import AlkstoreError, DatabaseError, InvalidArgument, NotSupported
from alkstore_core.spi import RecordWrite
from alkstore_core.support.availability import is_locked
from alkstore_core.support.logs import job_event
from alkstore_core.support.outages import REMINDER_S

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core._workflows.engine.run_state import RunState
    from alkstore_core.spi import StoredRecord
    from alkstore_core.support.stored_names import CheckpointPart

T = TypeVar("T")

FORMAT: Final = '{"v": 2, '
"""The start of a checkpoint's record, unless it is an old one or a signal's sender wrote it."""

_log = logging.getLogger("alkstore_core.worker.tasks")


def _round_of(completed: str) -> tuple[str, int]:
    """Return the outcome that a record of defaults is for, and how often it has been extended."""
    fields = json.loads(completed)
    return fields["of"], fields.get("round", 0)


class MustWait(BaseException):
    """Raised internally when a checkpoint must wait while other branches may keep running."""


class Checkpoint:
    """A checkpoint that a branch has entered. `blocks` is true for a synchronous caller."""

    due: float = 0
    """The deadline or event time that decides its outcome, or 0. Earlier outcomes go first."""
    wait: tuple[float, str | None, tuple[str, int] | None]
    error: BaseException | None = None
    """The failure that the task function gets."""
    original: BaseException | None = None
    """The step's own exception in this run, which is hidden from the task function."""
    resets: Sequence[CheckpointPart] = ()
    """The records to delete so that a redrive runs this checkpoint again."""
    signal = ""
    messages = ""
    """The key prefix of the messages for which a `receive` waits."""
    has_message = False
    """Whether its value is a message, which would be lost if its branch lost a race now."""
    received: Sequence[Checkpoint] = ()
    """For a fork, the `receive` calls whose messages are in the results of its branches."""
    follows_message = False
    """Whether the branch's previous checkpoint returned a message for this one to handle."""
    is_mistyped = False
    """Whether it failed because a signal's value does not fit the expected type."""
    stranger: object = None
    """The asyncio task or thread that has entered it, unless that is the function's own."""
    is_enqueuing = False
    """Whether a batch has yet to enqueue some children, which it must even if it loses a race."""
    outages = 0
    epoch: str | None = None
    """The epoch of the application's transaction that wrote the checkpoint's value."""
    inner: Sequence[Checkpoint] = ()
    """For a fork, the failed checkpoints in its branches, which a redrive runs again with it."""
    may_recover = False
    """Whether this fork or branch failed in a way that the job's next attempt may not repeat."""
    on_begin: Callable[[Checkpoint], Awaitable[None]] | None = None
    find_altered: Callable[[], dict[str, Any]] = dict
    """Returns the record's fields for the data that has changed in place since a step's entry."""
    calls: Any = None
    """The children of a `gather`, kept because their iterator cannot be read again after a wait."""
    wakes_at = math.inf
    """The time, by `Store.mark`, at which its wait ends if the job keeps running."""
    wall: float = 0
    """When a signal was sent or a child ended, by that host's clock. Breaks ties of `due`."""

    def __init__(
        self, workflow: RunState, fork_branch: Any, kind: str, name: str, *, blocks: bool
    ) -> None:
        self.workflow = workflow
        self.fork_branch = fork_branch
        """The `ForkBranch` that has entered it, or `None` outside `map`, `parallel` and `race`."""
        self.kind = kind
        self.name = name
        self.blocks = blocks
        self.ref: str = workflow.context.ref
        self.store = workflow.context.store
        self.digest = self.token = keys.digest(name)
        """`token` identifies the checkpoint's next attempt or its outcome."""
        self.prefix = f"{layout.steps(self.ref)}{self.token}."
        self.fields: dict[str, Any] = {}
        """Extra fields to save in each of the checkpoint's records."""
        self.started_at = workflow.host.now()
        self._position = len(workflow.entered) + 1

    def __str__(self) -> str:
        return f"{self.kind} {self.name!r}"

    @property
    def max_bytes(self) -> int:
        """The limit on the total size of the job's saved values, including this checkpoint's."""
        return layout.MAX_JOB_BYTES if self.fork_branch is None else layout.MAX_BRANCH_BYTES

    def count_size(self) -> None:
        """Add the size of its saved values to `RunState.passed_size`, when the checkpoint ends."""
        for key in (self.prefix + "value", self.prefix + "items"):
            if stored := self.workflow.saved.get(key):
                self.workflow.passed_size += len(stored.value)

    def stop(self, ending: Exception) -> NoReturn:
        """End the attempt with `ending`, an exception that the task function cannot catch."""
        self.workflow.stop(ending)

    def fail(self, problem: str) -> NoReturn:
        """Stop the task function and dead-letter the job, because the workflow's code is wrong."""
        self.stop(imposed_failure(f"{self}: {problem}"))

    def mismatch(self, problem: str) -> NoReturn:
        """Stop the task function, because this run contradicts an earlier one."""
        self.workflow.hold(f"{self}: {problem}")
        raise Suspended

    def is_alone(self) -> bool:
        """Return whether no other checkpoint is calling a step's function."""
        return self.fork_branch.is_alone() if self.fork_branch else not self.stranger

    def outer_tasks(self) -> list[asyncio.Task[Any]]:
        """Return the asyncio tasks of the branches that this checkpoint's branch is inside."""
        if self.stranger and (root := self.workflow.context.root):
            return [root]
        forks = self.fork_branch.path if self.fork_branch else ()
        return [fork.owner.runner for fork in forks if fork.owner]

    async def check_claim(self) -> None:
        """Stop the task function if the job's claim may have expired."""
        run = self.workflow.run
        if self.store.mark() < run.lost_at:
            return
        if not await self.on_store(functools.partial(confirm_claim, run)):
            self.stop(ClaimLost(f"the claim of job {self.ref} may have expired"))

    def park(
        self,
        seconds: float = layout.FOREVER_S,
        *,
        signal: str | None = None,
        children: tuple[str, int] | None = None,
    ) -> NoReturn:
        """Wait for `seconds`, or until a signal arrives or children end.

        For a `receive`, `signal` is the topic.
        """
        self.wait = self.store.mark() + seconds, signal, children
        self.wakes_at = self.wait[0]
        if self.due and self.workflow.host.has_real_clock:
            # `seconds` counts from the start of the engine's current second, so subtract the part
            # of that second that has passed.
            self.wakes_at -= min(max(seconds - (self.due - self.workflow.host.now()), 0), 1) - 0.01
        if self.fork_branch is not None:
            raise MustWait
        self.suspend()
        raise Suspended

    def suspend(self) -> None:
        """End the attempt, and make the job wait for what this checkpoint waits for."""
        workflow = self.workflow
        workflow.waits.add(self.kind, self.name, *self.wait)
        workflow.ending = ending = workflow.ending or Parked(0)
        ending.__cause__, self.original = ending.__cause__ or self.original, None

    async def begin(self) -> None:
        """Wait until the checkpoint may have an effect."""
        self.workflow.check_new(self)
        self._check_room(0)  # Fail before any effect if the job is already over its size limit.
        if self.on_begin is not None:
            await self.on_begin(self)
        self.workflow.has_advanced, self.original = True, None
        self.workflow.run.progressed_at = self.store.mark()
        if self.fork_branch is None:
            self.workflow.conversation.catch_up()
        await self.store_defaults()
        await self.workflow.conversation.flush(self)

    async def store_defaults(self) -> None:
        """Store the deferred defaults of outcomes, because what follows may depend on them."""
        deferred = self.workflow.deferred
        # Copy it first, because another thread may change it.
        if not (writes := {k: w for k, w in deferred.copy().items() if k.endswith(".completed")}):
            return

        async def add(records: Records) -> list[StoredRecord]:
            added = await (await records.writer()).add_records(list(writes.values()))
            return [] if added == len(writes) else await records.reader().get_records(list(writes))

        await self.check_claim()
        others = [e for e in await self.on_store(add) if e.version != writes[e.key].version]
        for key in writes:
            deferred.pop(key, None)
        if any(_round_of(each.value) == _round_of(writes[each.key].value) for each in others):
            # An overlapping delivery saved its defaults first, so replay with those.
            self.stop(Snooze(0))
        if others:  # These are for a signal that was corrected, or lack a field that was added.
            await self.put([writes[each.key] for each in others])
        self.workflow.remember(list(writes.values()))

    async def confirm_call(self) -> None:
        """Unwind if the claim, run or race has ended while a step was waiting to be called."""
        await self.check_claim()
        if self.workflow.run.cause is Cause.LOST:  # The worker cannot cancel a plain function.
            self.stop(ClaimLost(f"job {self.ref} has lost its claim"))
        if self.fork_branch is not None:
            await self.fork_branch.confirm_call()

    def had_turn(self) -> bool:
        """Return whether an earlier run got past this wait, whatever the clock says now."""
        return self.kind == "sleep" and self.has("turn")

    def raise_failure(self, error: BaseException, *resets: CheckpointPart) -> NoReturn:
        """Raise a saved failure. Deleting the records in `resets` makes the checkpoint rerun."""
        self.error, self.resets = error, resets
        raise error

    async def on_store(self, work: Callable[[Records], Coroutine[Any, Any, T]]) -> T:
        """Run `work` on the worker's store, and retry it during an outage while the claim lasts.

        Any other store error stops the task function instead of being raised in it, where it could
        be mistaken for an error of the step.
        """
        backoff, waited, warn_at, run = Backoff(), 0.0, 0.0, self.workflow.run
        checked = fenced(work, run.basis)
        while True:
            try:
                if self.blocks:
                    return stores.call_sync(self.store, checked)
                return await stores.call(self.store, checked)
            except LostCommitsError:
                self.stop(after_loss(run.job))
            except MissingClaimError as error:
                self.stop(ClaimLost(str(error)))
            except InvalidArgument as error:
                self.fail(str(error))
            except AlkstoreError as error:
                hint = "; is it inside an open transaction?" if is_locked(error) else ""
                problem = f"{self} cannot reach the database: {error}{hint}"
                # A manual clock may stand still, so count the real time too.
                late = 0 if self.workflow.host.has_real_clock else waited
                if (
                    not isinstance(error, DatabaseError)
                    or isinstance(error, NotSupported)
                    or isinstance(self.store, JoinedStore)
                    or run.finished
                    or run.cause is Cause.LOST
                    or self.store.mark() + late >= run.until
                ):
                    retry = Retry(problem)
                    retry.__cause__ = error
                    self.stop(retry)
            if waited >= warn_at:
                warn_at = waited + REMINDER_S
                label, extra = run.route.executor.label, job_event("settling.refused", run.job)
                _log.warning("%s: job %d: retrying: %s", label, run.job.id, problem, extra=extra)
            self.outages += 1
            waited += (pause := backoff.take())
            if self.blocks:
                time.sleep(pause)  # noqa: ASYNC251 - there is no event loop.
            else:
                await asyncio.sleep(pause)

    async def now(self) -> int:
        """Return the engine's time."""
        return await self.on_store(lambda records: records.store.now())

    def key(self, part: CheckpointPart) -> str:
        """Return the key of one of the checkpoint's records."""
        if self.signal and self.signal != self.name and part in {"signal", "rejected"}:
            return layout.step(self.ref, self.signal, part)
        return self.prefix + part

    def get(self, part: CheckpointPart) -> dict[str, Any] | None:
        """Return what is saved in one of the checkpoint's records."""
        key = self.key(part)
        return self.workflow.take(key) if key in self.workflow.saved else None

    def outcome(self, part: CheckpointPart) -> dict[str, Any]:
        """Return the fields of the record that holds the checkpoint's outcome."""
        stored = self.workflow.saved[self.key(part)]
        self.token, self.resets = stored.version, ()
        if self.fork_branch is None and [self.kind, self.name] in self.workflow.checked_waits:
            self.workflow.has_advanced = True  # The wait has ended since the check was queued.
        return self.workflow.take(stored.key)

    def has(self, part: CheckpointPart) -> bool:
        """Return whether one of the checkpoint's records is saved."""
        return self.key(part) in self.workflow.saved

    def write(self, part: CheckpointPart, text: str | None = None, **fields: Any) -> RecordWrite:
        """Build one of the checkpoint's records. `text` is the JSON of its `value`."""
        head: dict[str, Any] = {"name": self.name, "kind": self.kind, "n": self._position}
        head |= {"from": round(self.started_at, 3), "to": round(self.workflow.host.now(), 3)}
        head |= {"worker": self.workflow.run.job.worker_id, **self.fields, **fields}
        unset = head.pop("unset", None)
        value = FORMAT + json.dumps(head)[1:]
        if text is not None:
            value = f'{value[:-1]}, "value": {text}{unset_suffix(unset)}}}'
            self._check_room(len(value))
        return RecordWrite(self.key(part), value, new_id(), self.workflow.task.status_ttl, self.ref)

    def _check_room(self, size: int) -> None:
        if self.workflow.size + size > self.max_bytes:
            self.fail(
                f"the job's saved values exceed {self.max_bytes} bytes; save ids instead, or run "
                "many items with job.batch, which saves no results"
            )

    def defer(self, write: RecordWrite) -> None:
        """Queue a record to be committed together with this attempt's outcome."""
        self.workflow.deferred[write.key] = write

    def note_wait(self, *, is_over: bool, had_value: bool = False, fits: bool = False) -> None:
        """Record the start or end of a wait for a signal or message, unless already saved."""
        noted = self.get("waited")
        if noted is None or (noted["to"] is not None) != is_over:
            times = {"from": noted["from"]} if noted else {}
        elif (had_value and not noted.get("had_value")) or (fits and not noted.get("fits")):
            times = {"from": noted["from"], "to": noted["to"]}
        else:
            return
        outcome = {"had_value": had_value, "fits": fits}
        fields: dict[str, Any] = {**times, **outcome} if is_over else {"to": None}
        write = self.write("waited", **fields)
        self.workflow.times[write.key] = write

    async def flush(self) -> None:
        """Store all deferred records now, such as deadlines, because the run is continuing."""
        await self.check_claim()
        if deferred := list(self.workflow.deferred.values()):
            await self.put(deferred)

    async def put(self, deferred: Sequence[RecordWrite]) -> None:
        """Store deferred records now."""

        async def put(records: Records) -> None:
            await (await records.writer()).put_records(deferred)

        await self.on_store(put)
        self.workflow.remember(deferred)
        for write in deferred:
            if self.workflow.deferred.get(write.key) is write:
                del self.workflow.deferred[write.key]

    async def discard(self, versions: Sequence[tuple[str, str]]) -> None:
        """Delete the records with these keys and versions."""

        async def discard(records: Records) -> None:
            await (await records.writer()).discard_records(versions)

        await self.on_store(discard)

    async def add(self, write: RecordWrite) -> StoredRecord | RecordWrite:
        """Store a record unless its key exists. Return whichever record was stored first."""

        async def add(records: Records) -> StoredRecord | RecordWrite:
            while not await (await records.writer()).add_records((write,)):
                if (first := await records.get(write.key)) is not None:
                    return first
            return write

        try:
            if self.fork_branch is not None and await self.fork_branch.board.batcher.add(
                self, write
            ):
                return write
            stored = await self.on_store(add)
        except (asyncio.CancelledError, JobInterrupted):
            if not (
                self.fork_branch and write.key.startswith(self.fork_branch.board.replay.turn_prefix)
            ):
                # Never defer a turn: it could overwrite an overlapping delivery's.
                self.defer(write)
            raise
        self.workflow.remember((stored,))
        return stored

    async def decide(self, write: RecordWrite) -> None:
        """Store a decision. If an overlapping delivery stored its own first, restart the run."""
        if (await self.add(write)).version != write.version:
            self.stop(Snooze(0))

    async def save_value(self, write: RecordWrite) -> None:
        """Store the outcome of a function. In a branch, store its turn at the same time."""
        if (fork_branch := self.fork_branch) is None or "inserted" in self.fields:
            await self.add(write)
        else:
            await fork_branch.save_turn(self.prefix, write, fork_branch.now())

    async def read(self, part: CheckpointPart) -> bool:
        """Read one of the checkpoint's records again, and return whether it exists."""
        stored = await self.on_store(lambda records: records.get(self.key(part)))
        self.workflow.remember([stored] if stored else ())
        return stored is not None
