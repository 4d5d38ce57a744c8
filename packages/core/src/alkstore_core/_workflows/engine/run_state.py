"""The state that the checkpoints of one workflow run share."""

from __future__ import annotations

import json
from abc import ABC, abstractmethod
from collections import Counter
from typing import TYPE_CHECKING, Any, Final, NoReturn

from alkstore_core._attempts.deliberate import imposed_failure
from alkstore_core._attempts.exceptions import Held, Parked, Suspended, WorkflowHeld
from alkstore_core._state.flows.holds import PREFIX, Hold
from alkstore_core._store.job_records import layout
from alkstore_core._workflows.deploy_checks import check_in
from alkstore_core._workflows.engine.conversation import Conversation
from alkstore_core._workflows.engine.received import Received
from alkstore_core._workflows.engine.suspension import Waits
from alkstore_core.support.policy.error_text import storable_error

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from alkstore_core._attempts.exceptions import Fail
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.running.job_context import JobContext
    from alkstore_core._worker.host import Host
    from alkstore_core._worker.late_commits import LateCommit
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import RecordWrite, Settlement, StoredRecord

PARTS: Final = (".value", ".tries", ".until", ".children", ".items")
"""The key suffixes of the records whose existence proves that a run entered their checkpoint."""

_FLAG: Final = ', "uncommitted": true}'


class RunState(ABC):
    """The saved records of a job, and how its current run is going to end.

    `StrictWorkflow` implements the abstract methods. Their checkpoints and branches have the type
    `Any`, because the modules of those classes import this one.
    """

    def __init__(self, context: JobContext, task: Definition, run: Run, host: Host) -> None:
        self.context = context
        self.task = task
        self.run = run
        self.host = host
        self.basis = context.basis()
        self.saved: dict[str, StoredRecord | RecordWrite] = {}
        self._parsed: dict[str, dict[str, Any]] = {}
        """The fields of the saved records that `peek` has parsed."""
        self.size = 0
        self.passed_size = 0
        """The part of `size` whose checkpoints this run has passed. Every replay counts alike."""
        self.is_loaded = False
        self.deferred: dict[str, RecordWrite] = {}
        """Records to commit with the attempt's outcome, if the worker still holds the claim."""
        self.times: dict[str, RecordWrite] = {}
        """Like `deferred`, but for the timeline's times, which `flush` does not store early."""
        self.entered: dict[str, str] = {}
        """The key prefix of each checkpoint that the function has entered, by its name."""
        self.counts: Counter[str] = Counter()
        """How many checkpoints each branch has entered. The key "" is the task function."""
        self.ending: Exception | None = None
        """The exception that will end this attempt, whatever the task function does from now on."""
        self.is_over = False
        """Whether the task function has returned or raised."""
        self.replay: Any = None
        """The `Replay` of the job's branches, from its first fork on."""
        self.began_at = host.now()
        self.checked_at = context.job.claimed_at or 0
        """An engine time from before the next read, used to decide which children have expired."""
        self.has_advanced = False
        """Whether this run has begun a step or children, or has ended one of the job's waits."""
        self.checked_waits: list[list[str]] = []
        """In a deploy check, the kind and name of each checkpoint at which the job was waiting."""
        self.awaited_signals: set[str] = set()
        """The names of the signals that the function has called `wait_for` for."""
        self.read_signals: set[str] = set()
        """The names of the signals whose values the function has received."""
        self.received = Received(context)
        self.waits = Waits()
        self.open_steps = OpenSteps()
        self.conversation = Conversation(self)

    @property
    def is_deploy_check(self) -> bool:
        """Whether the job was resumed only because its code has changed."""
        return check_in(self.saved.get(layout.wait(self.context.ref)), self.run.job) is not None

    @property
    def is_cut_short(self) -> bool:
        """Whether the attempt is interrupted. A plain function that is only late can succeed."""
        return self.run.cause is not None and not self.run.is_only_late

    @property
    def is_wrapped(self) -> bool:
        """Whether middlewares or `around` hooks enclose the run. They may limit its time."""
        task = self.task
        return bool(self.run.route.executor.has_middlewares or task.hooks.around or task.around)

    @property
    def turn(self) -> int:
        """The highest turn number that a fork's branch has taken in this run, or 0."""
        return int(self.replay.taken) if self.replay else 0

    def last_wait(self) -> dict[str, Any]:
        """Return the record of the job's last suspension or hold, which is empty if it had none."""
        stored = self.saved.get(layout.wait(self.context.ref))
        return json.loads(stored.value) if stored else {}

    def peek(self, key: str) -> dict[str, Any]:
        """Return a saved record's fields, or `{}`.

        They are cached, so do not modify them or pass them to the application's code.
        """
        if (stored := self.saved.get(key)) is None:
            return {}
        if key not in self._parsed:
            self._parsed[key] = json.loads(stored.value)
        return self._parsed[key]

    def peek_many(self, keys: Sequence[str]) -> list[dict[str, Any]]:
        """Like `peek`, for records that exist. Parsing them as one text takes half the time."""
        text = ",".join([self.saved[key].value for key in keys])
        parsed: list[dict[str, Any]] = json.loads(f"[{text}]")
        self._parsed.update(zip(keys, parsed, strict=True))
        return parsed

    def take(self, key: str) -> dict[str, Any]:
        """Like `peek`, but remove the fields from the cache, so the caller may modify them."""
        return self._parsed.pop(key, None) or json.loads(self.saved[key].value)

    def has_reached(self, parts: tuple[str, ...]) -> bool:
        """Return whether this run has entered every checkpoint that has saved one of `parts`."""
        reached = set(self.entered.values())
        saved = (key for key in self.saved if key.endswith(parts))
        return all(key[: key.rindex(".") + 1] in reached for key in saved)

    def remember(self, records: Sequence[StoredRecord | RecordWrite]) -> None:
        """Cache committed checkpoint records, and make later writes depend on them."""
        if self.basis is not None:
            self.basis.add_records(records)
        self.cache(records)

    def cache(self, records: Sequence[StoredRecord | RecordWrite]) -> None:
        """Put records into `saved`, and add the size of their values to the total."""
        for each in records:
            self._parsed.pop(each.key, None)
            if each.key not in self.saved and each.key.endswith((".value", ".items")):
                self.size += len(each.value)
            self.saved[each.key] = each

    def is_interrupted(self) -> bool:
        """Return whether the worker is stopping the function, so that its steps must stop too."""
        return bool(self.run.cause or self.context.cancellation)

    def stop_if_interrupted(self) -> None:
        """End the run if the job has been cancelled or timed out, or its worker is stopping."""
        if self.context.cancellation or self.context.overdue or self.run.cause:
            self.context.overdue_seen = True
            self.stop(Parked(0))

    @abstractmethod
    def has_saved_ahead(self) -> bool:
        """Return whether the function may have saved checkpoints still to replay."""

    @abstractmethod
    def check_new(self, point: Any) -> None:
        """Hold the job if a checkpoint is not allowed to wait, have an effect or be saved yet."""

    @abstractmethod
    def check_call(self, point: Any, call: Callable[..., Any]) -> None:
        """Compare the arguments of a step or transaction with those of earlier runs."""

    @abstractmethod
    def check_children(self, point: Any, calls: Sequence[Any]) -> None:
        """Like `check_call`, for the children of a `gather` or `call`."""

    @abstractmethod
    def differs(self, point: Any, problem: str) -> None:
        """Hold the job for contradicting an earlier run, unless `job.changed` names `point`."""

    @abstractmethod
    async def open_fork(self, point: Any, given: Any) -> list[Any]:
        """Save the items or functions of a fork, or compare them. Return the items of a `map`."""

    @abstractmethod
    async def run_fork(
        self, point: Any, functions: Mapping[str, Callable[[], Any]], limit: int | None
    ) -> list[Any]:
        """Run a branch for each function, and return those whose outcome counts."""

    @abstractmethod
    async def run_branch(self, branch: Any, function: Callable[[], Any]) -> None:
        """Call a branch's function, and set `branch.value` or `branch.error`."""

    def hold(self, reason: str, *, ends_with_deploy: bool = True) -> None:
        """End the run without using an attempt, and keep the job pending; see `flows/holds.py`."""
        held, reason = Held(layout.FOREVER_S), storable_error(reason)
        held.__cause__ = WorkflowHeld(PREFIX + reason)
        self.end(held)
        if self.ending is held:
            self.waits.hold = Hold(reason, ends_with_deploy)

    def reject(self, kind: str, name: object, problem: str) -> NoReturn:
        """Fail the job instead of entering a checkpoint."""
        self.stop(imposed_failure(f"{kind} {name!r:.{layout.MAX_NAME}} {problem}"))

    def stop(self, ending: Exception) -> NoReturn:
        """End the attempt with `ending`, an exception that the task function cannot catch."""
        self.end(ending)
        raise Suspended

    def end(self, ending: Exception) -> None:
        """Like `stop`, but without raising. The first ending wins, unless it is a suspension."""
        if self.ending is None or isinstance(self.ending, Parked):
            self.ending = ending

    async def let_others_start(self, *, blocks: bool) -> None:  # noqa: B027 - only a task has any.
        """Wait for the steps that are about to start, before a retry's delay ends the run."""


class OpenSteps:
    """The steps whose writes the job commits only after they have returned.

    Such a step's value is saved at once, to keep its place among the checkpoints, with an
    `uncommitted` flag that is removed after the commit. The job fails if a run ends before the
    commit, or finds a flag that a crash left behind. The value is then deleted, so that a redrive
    repeats the step.
    """

    def __init__(self) -> None:
        self._own: dict[str, tuple[RecordWrite, list[LateCommit]]] = {}
        self._found: list[StoredRecord] = []

    def __bool__(self) -> bool:
        return bool(self._own or self._found)

    def add(self, write: RecordWrite, commits: list[LateCommit]) -> RecordWrite:
        """Return the record to store for a step until its transactions have committed."""
        self._own[write.key] = write, commits
        return write._replace(value=write.value[:-1] + _FLAG)

    def find(self, records: Iterable[StoredRecord]) -> None:
        """Note the values that an earlier run has left flagged."""
        self._found = [each for each in records if each.value.endswith(_FLAG)]

    def take_committed(
        self, saved: Mapping[str, StoredRecord | RecordWrite], *, is_over: bool
    ) -> list[RecordWrite]:
        """Return unflagged records for the steps in `saved` whose writes have been committed."""
        writes = []
        for key, (write, commits) in list(self._own.items()):
            if key in saved and all(c.is_committed or (is_over and c.stays_open) for c in commits):
                self._own.pop(key, None)
                if saved[key].version == write.version:  # Otherwise another delivery saved it.
                    writes.append(write)
        return writes

    def failure(self, *, may_commit: bool) -> Fail | None:
        """Return an error if a step's writes are lost. `may_commit` allows open transactions."""
        for stored in self._found:
            return _failure(stored, "its run was interrupted, so check whether that has committed")
        for write, commits in list(self._own.values()):
            if not all(
                (c.is_open if may_commit else c.stays_open) or c.is_committed for c in commits
            ):
                return _failure(write, "the job has not committed that before it waited or ended")
        return None

    def without_values(self, settlement: Settlement) -> Settlement:
        """Make the settlement that ends a job delete the values that are still flagged."""
        flagged = {each.key: each.version for each in self._found}
        flagged |= {key: write.version for key, (write, _) in self._own.items()}
        # Also drop the records of a wait that followed the step but never began, because they would
        # keep a redrive from repeating the step.
        dropped = (*flagged, ".until", ".waited")
        return settlement._replace(
            records=[each for each in settlement.records if not each.key.endswith(dropped)],
            deletions=(*settlement.deletions, *flagged.items()),
        )


def _failure(value: StoredRecord | RecordWrite, problem: str) -> Fail:
    return imposed_failure(
        f"step {json.loads(value.value)['name']!r}: it returned with a transaction still open, and "
        f"{problem}; a redrive repeats the step; commit in the step, or use "
        "job.transaction with its name"
    )
