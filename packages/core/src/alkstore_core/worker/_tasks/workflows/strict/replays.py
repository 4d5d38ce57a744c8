"""Hold a job whose run contradicts the earlier ones. In tests, replay it as it goes."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final, NoReturn, TypeVar

from alkstore_core._attempts.decision import ending_of
from alkstore_core._attempts.exceptions import (
    ClaimLost,
    Rehearsal,
    Retry,
    Snooze,
    Suspended,
    Unhandled,
)
from alkstore_core._attempts.outcomes import Outcome
from alkstore_core._policy.error_text import storable_error
from alkstore_core._state.waits import identity
from alkstore_core._store.records import Records
from alkstore_core.errors import DatabaseError
from alkstore_core.worker._tasks.workflows.engine.workflow import Workflow
from alkstore_core.worker._tasks.workflows.strict.arguments import Arguments
from alkstore_core.worker._tasks.workflows.strict.past import Past

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from alkstore_core._attempts.decision import Decision
    from alkstore_core.spi import Settlement
    from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint

T = TypeVar("T")

REHEARSALS: Final = 20
"""A test replays after each of this many checkpoints, and then whenever their number doubles."""

_RAISES: Final = "code that an earlier run had passed now raises"


class CheckedWorkflow(Workflow):
    """The rules about a job's history, which a test can also apply to an `App.task`."""

    starts_early = True
    past: Past
    arguments: Arguments
    is_rehearsed: bool
    """Whether a test ends runs early, so that the job is replayed."""
    has_left_branch = False
    """Whether the run has ended in a branch whose code an earlier run had passed."""

    async def start(self, call: Callable[[], Any]) -> Callable[[], Any]:
        """Read the saved checkpoints now, because the function may return before its first one."""
        try:
            self.set_records(await self.read_records(Records(self.context.store)))
        except DatabaseError as error:
            raise Snooze(1) from error
        self.is_rehearsed = self.host.replays is not False
        self.past = Past(self)
        self.arguments = Arguments(self.past, is_rehearsed=self.is_rehearsed)
        return call

    def declare_changes(self, names: Sequence[str]) -> None:
        self.past.declare(names)

    async def run_checked(self, point: Checkpoint, work: Callable[[], Awaitable[T]]) -> T:
        """Return `await work()` for a checkpoint that agrees with the saved ones."""
        self.past.enter(point)
        value = await work()
        if self.is_rehearsed:
            self.arguments.check_unchanged(point)
            if point.strand is None and self._is_replay_due():
                self.stop(Rehearsal(0))
        return value

    def check_new(self, point: Checkpoint) -> None:
        self.past.check_new(point)

    def differs(self, point: Checkpoint, problem: str) -> None:
        self.past.differs(point, problem)

    def mismatch(self, point: Checkpoint, problem: str) -> NoReturn:
        self.hold(f"{point}: {problem}")
        raise Suspended

    def check_end(self, error: BaseException | None) -> None:
        if self.run.cause or self.context.cancel_requested:
            return
        if (failure := self.ending or error) is None:
            self.past.check_return("")
            if self.is_rehearsed and self.has_advanced:
                self.end(Rehearsal(0))
        elif self._is_in_replay() and self._must_hold(failure):
            shown = failure.__cause__ if isinstance(failure, Unhandled) else failure
            self.ending = None
            self.hold(f"{_RAISES} {storable_error(shown)}")

    def with_writes(self, decision: Decision, settlement: Settlement) -> Settlement:
        # A new wait may have ended at once. After a rollback, its records would hold the job again.
        for writes in (self.deferred, self.times) if self.waits.hold else ():
            for key in [key for key in writes if key.endswith((".until", ".waited"))]:
                if json.loads(writes[key].value)["name"] not in self.past.kinds:
                    del writes[key]
        return super().with_writes(decision, settlement)

    def _is_replay_due(self) -> bool:
        # A replay has only the text of a step's error, and the test should see its traceback.
        if not self.has_advanced or any(each.original for each in self.failures.raised):
            return False
        return len(self.entered) <= REHEARSALS or len(self.entered) >= 2 * len(self.past.kinds)

    def _is_in_replay(self) -> bool:
        return self.has_left_branch or self.past.is_early("", self.uncaught)

    def _must_hold(self, failure: BaseException) -> bool:
        """Return whether to hold a job that has failed in its replay. The error may be passing."""
        is_outage = isinstance(failure, Retry) and isinstance(failure.__cause__, DatabaseError)
        if is_outage or isinstance(failure, ClaimLost):
            return False
        if self.is_deploy_check and not self.has_advanced:
            return False  # The job goes back to its wait; see `failed_checks.py`.
        outcome = ending_of(self.run.job, failure, policy=self.task.policy).outcome
        wait = self.last_wait()
        # Each further bad deploy must not use up another attempt.
        has_raised = wait.get("held", {}).get("reason", "").startswith(_RAISES)
        is_repeated = has_raised and wait["run"] == identity(self.run.job)["run"]
        return outcome is Outcome.DEAD or (outcome is Outcome.RETRIED and is_repeated)
