"""Store what a workflow shows to other processes: its published values and its clean-ups.

A replay repeats every earlier `publish` and `on_cancel`, so it sets outdated values again. Each
value is therefore *staged* in memory first, and stored only in these cases:

* This run has set it more often than the run that last stored it, and not in an earlier turn of the
  branches. The turn is compared because a deploy can raise the count.
* This run has *caught up*, that is, finished its replay. A deploy or a redrive can lower the count,
  so the first rule is not enough.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import sys
import weakref
from collections import Counter, deque
from typing import TYPE_CHECKING, Any, Final, Protocol, TypeAlias, TypeVar

from alkstore_core._attempts.exceptions import ClaimLost, Parked
from alkstore_core._state import keys
from alkstore_core._state.flows.inboxes import heads_prefix
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.clean_ups import clean_up_jobs, clean_up_key
from alkstore_core._store.job_records.conversations import (
    passed_key,
    published_key,
    published_prefix,
    renewed,
)
from alkstore_core._store.job_records.history import READ, fields_of
from alkstore_core._store.job_records.ids import inbox_of
from alkstore_core._store.records import new_id
from alkstore_core._tasks.refs.published import check_value_name
from alkstore_core._tasks.refs.signals import encode_value
from alkstore_core._workflows.engine.clean_ups import CleanUps
from alkstore_core._workflows.engine.error_chains import wraps
from alkstore_core.errors import InvalidArgument
from alkstore_core.spi import RecordWrite
from alkstore_core.support.stored_names import INBOX_PREFIX

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.running.job_context import JobContext
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import Session, Settlement, StoredRecord

    Checkpoint: TypeAlias = Any  # Its module imports this one.
    from alkstore_core._workflows.engine.suspension import Waits

T = TypeVar("T")

MAX_NAMES: Final = 10_000
MAX_BYTES: Final = 16 * 2**20


class _Workflow(Protocol):
    """The parts of `RunState` that this module uses. Importing that class would be circular."""

    context: JobContext
    task: Definition
    run: Run
    saved: dict[str, StoredRecord | RecordWrite]
    ending: Exception | None
    waits: Waits

    @property
    def turn(self) -> int: ...

    @property
    def is_cut_short(self) -> bool: ...
    def has_saved_ahead(self) -> bool: ...

    def remember(self, records: Sequence[StoredRecord | RecordWrite]) -> None: ...


class _Room:
    """Enforces `MAX_NAMES` and `MAX_BYTES` on the latest text of each name."""

    def __init__(self) -> None:
        self.sizes: dict[str, int] = {}
        self._total = 0

    def take(self, name: str, text: str) -> bool:
        """Count a text, unless it would exceed a limit. Return whether it fits."""
        total = self._total - self.sizes.get(name, 0) + (size := len(text.encode()))
        if total > MAX_BYTES or (name not in self.sizes and len(self.sizes) >= MAX_NAMES):
            return False
        self._total, self.sizes[name] = total, size
        return True


class Conversation:
    """The topics that one run receives, and the values that it has staged."""

    def __init__(self, workflow: _Workflow) -> None:
        self._workflow: _Workflow = weakref.proxy(workflow)
        self.receives: Counter[tuple[str, str]] = Counter()
        """How often each branch has called `receive` for each topic."""
        self.receiving: set[str] = set()
        """The topics on which a branch is currently inside `receive`."""
        self.received_at: deque[float] = deque([0, 0], maxlen=2)
        """When the job took its last two messages, by the engine's clock."""
        self._staged: dict[str, str] = {}
        self._counts: Counter[str] = Counter()
        self._value_room, self._clean_up_room = _Room(), _Room()
        self._clean_ups = CleanUps(self._workflow)
        self._error: BaseException | None = None
        self._before_error: dict[str, tuple[str | None, int]] = {}
        """The previous text and count of each value that was set while handling `_error`."""
        self._has_caught_up = False
        self._storing = asyncio.Lock()

    def load(self, records: Sequence[StoredRecord]) -> None:
        """Index the clean-ups among the records that were loaded at the start of the run."""
        self._clean_ups.leftovers.load(records)

    def has_begun(self) -> bool:
        """Return whether the job is known to have messages or published values."""
        context = self._workflow.context
        if self.receives or self._value_room.sizes or inbox_of(context.job) != context.ref:
            return True
        prefixes = heads_prefix(context.ref), published_prefix(context.ref)
        return any(key.startswith(prefixes) for key in list(self._workflow.saved))

    def publish(self, name: str, value: object) -> None:
        """Stage a value for clients."""
        check_value_name(name)
        context, text = self._workflow.context, encode_value(value)
        if not self._value_room.take(name, text):
            raise InvalidArgument(
                f"cannot publish {name!r}: a job can have {MAX_NAMES} values with {MAX_BYTES} "
                "bytes in all; reuse names, publish ids, or go on in a new job with continue_with"
            )
        self._stage(published_key(context.ref, name), text, name=name, task=context.job.queue)

    def set_clean_up(self, name: str | None, text: str) -> None:
        """Stage a job to enqueue after a cancel."""
        workflow = self._workflow
        key = clean_up_key(workflow.context.ref, name)
        if not self._clean_up_room.take(key, text):
            raise InvalidArgument(
                f"a job can have {MAX_NAMES} clean-ups with {MAX_BYTES} bytes in all; reuse names"
            )
        shown = name and name[: layout.MAX_NAME]
        if self._is_going_on():
            self._clean_ups.note(key, shown, text)
        self._stage(key, text, name=shown)

    def catch_up(self) -> None:
        """Record that the replay is over, unless saved checkpoints are known to lie ahead."""
        self._has_caught_up = self._has_caught_up or not self._workflow.has_saved_ahead()

    def finish(self, error: BaseException | None) -> None:
        """Note that the function has returned or raised `error`."""
        if not wraps(error, self._error):
            self._before_error = {}
        self._error = None  # Its traceback refers to this object.

    def check_successor(self) -> None:
        """Hold the job if a clean-up would end with it, although its chain goes on."""
        self._clean_ups.for_successor()

    async def flush(self, point: Checkpoint) -> None:
        """Store the staged values before the job starts work or waits in the worker."""
        if self._staged or self._storing.locked() or self._writes():
            await self.commit(point, None)

    async def commit(
        self, point: Checkpoint, work: Callable[[Session], Awaitable[T]] | None
    ) -> T | None:
        """Run `work` and store the staged values in one transaction, if the claim is still valid.

        A worker that has lost the job must neither take its messages nor show older values.
        """
        workflow, run = self._workflow, self._workflow.run

        async def commit(records: Records) -> list[T | None]:
            async with records.transaction() as session:
                if not await session.extend(run.route.queue, (run.handle.claim,), run.seconds):
                    return []
                if writes:
                    await session.put_records(writes)
                    await session.signal((keys.result_channel(workflow.task.name),))
                return [await work(session) if work else None]

        await point.store_defaults()
        # Let one branch commit at a time, or an older value could commit last.
        async with contextlib.nullcontext() if point.blocks else self._storing:
            if not (writes := self._writes()) and work is None:
                return None
            if run.basis is not None:
                run.basis.expect([(write.key, write.version) for write in writes])
            result: list[T | None] = await point.on_store(commit)
            if not result:
                point.stop(
                    ClaimLost(f"the claim of job {point.ref} has expired, or it was deleted")
                )
            workflow.remember(writes)
            return result[0]

    def with_writes(self, settlement: Settlement) -> Settlement:
        """Add the staged values to an attempt's outcome, and a cancelled job's clean-ups."""
        workflow, context = self._workflow, self._workflow.context
        is_suspended = workflow.waits.hold or isinstance(workflow.ending, Parked)
        if settlement.action not in {"ack", "dead"} and not is_suspended:
            # An error or a snooze has run `finally` blocks, but the job will run again, so restore
            # the values from before the error. Store only those that are newer than the stored
            # ones, because a step in a `finally` block may have stored later values.
            self._has_caught_up &= not self._before_error
            for key, (value, count) in self._before_error.items():
                self._staged.pop(key, None)
                if value is not None:
                    self._staged[key], self._counts[key] = value, count
        has_ended = settlement.action == "ack"
        if (has_ended and not context.cancel_seen) or workflow.waits.checkpoints:
            self.catch_up()
        writes = {each.key: each for each in self._writes()}
        latest, jobs = workflow.saved | writes, []
        if has_ended and context.cancel_seen:
            prefix = clean_up_key(context.ref)
            jobs = clean_up_jobs(context.job, (latest[k] for k in latest if k.startswith(prefix)))
        if has_ended and not context.cancel_seen:
            writes |= {each.key: each for each in self._clean_ups.for_successor()}
        if not (writes or jobs or (settlement.action in {"ack", "dead"} and self.has_begun())):
            return settlement
        workflow.run.wake = keys.result_channel(workflow.task.name)
        records = [*settlement.records]
        if has_ended:
            writes |= {each.key: each for each in self._last_values(latest)}
            records.append(layout.watch(INBOX_PREFIX + inbox_of(context.job)))
        records += writes.values()
        return settlement._replace(records=records, jobs=(*settlement.jobs, *jobs))

    def _last_values(self, saved: Mapping[str, StoredRecord | RecordWrite]) -> list[RecordWrite]:
        """Renew the published values of a job that ends, and copy them for its chain."""
        context, prefix = self._workflow.context, published_prefix(self._workflow.context.ref)
        values = [renewed(each) for key, each in saved.items() if key.startswith(prefix)]
        if context.successor and not context.cancel_seen:
            inbox, owner = inbox_of(context.job), context.successor.ref
            values += [e._replace(key=passed_key(inbox, e.key), owner=owner) for e in values]
        return values

    def _is_going_on(self) -> bool:
        # Ignore the values that `finally` blocks set while a wait or a cancel unwinds the function.
        workflow = self._workflow
        is_stopped = workflow.context.cancel_seen or workflow.is_cut_short
        return workflow.ending is None and not is_stopped

    def _stage(self, key: str, text: str, **fields: str | None) -> None:
        workflow = self._workflow
        if self._is_going_on():
            if not wraps(error := sys.exception(), self._error):
                self._error, self._before_error = error, {}
            if error is not None:
                self._before_error.setdefault(key, (self._staged.get(key), self._counts[key]))
            self._counts[key] += 1
            place = {"count": self._counts[key], "turn": workflow.turn}
            head = {**place, "ttl": workflow.task.published_ttl, **fields}
            self._staged[key] = f'{json.dumps(head)[:-1]}, "value": {text}}}'

    def _is_newer(self, key: str, value: str) -> bool:
        """Return whether a value that was staged during the replay is newer than the stored one."""
        if (stored := self._workflow.saved.get(key)) is None:
            return True
        new, old = fields_of(value[:READ]), fields_of(stored.value[:READ])
        return bool(new["count"] > old["count"] and new["turn"] >= old.get("turn", 0))

    def _writes(self) -> list[RecordWrite]:
        """Return the staged values that are newer than the stored ones."""
        workflow, leftovers = self._workflow, self._clean_ups.leftovers
        writes = leftovers.after_replay() if self._has_caught_up else []
        if not self._staged or workflow.has_saved_ahead():
            return writes
        for key, value in list(self._staged.items()):
            stored = workflow.saved.get(key)
            if stored and stored.value == value:
                del self._staged[key]
            elif self._has_caught_up or self._is_newer(key, value):
                ttl, ref = workflow.task.published_ttl, workflow.context.ref
                writes.append(RecordWrite(key, value, new_id(), ttl, ref))
        return writes if self._has_caught_up else leftovers.during_replay(writes)
