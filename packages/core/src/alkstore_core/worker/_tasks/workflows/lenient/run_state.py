"""What the checkpoints of one run of an `App.task` share, beyond the engine's state."""

from __future__ import annotations

import asyncio
import json
import logging
import os
from collections import defaultdict
from typing import TYPE_CHECKING

from alkstore_core._attempts.exceptions import Snooze
from alkstore_core._job_records import layout
from alkstore_core._store.records import record
from alkstore_core.support.logs import job_event
from alkstore_core.support.stored_names import ORDER_PART, PACED_PART, STALLS_PART, VOID_PART
from alkstore_core.worker._tasks.workflows.engine.advice import MOVED_STEPS
from alkstore_core.worker._tasks.workflows.engine.checkpoint import FORMAT
from alkstore_core.worker._tasks.workflows.engine.run_state import PARTS
from alkstore_core.worker._tasks.workflows.engine.workflow import Workflow

if TYPE_CHECKING:
    from alkstore_core.tasks._definition.definition import Definition
    from alkstore_core.tasks._running.job_context import JobContext
    from alkstore_core.worker._loop.state import Run
    from alkstore_core.worker._tasks.host import Host

_log = logging.getLogger("alkstore_core.worker.tasks")


def unknown_order() -> int:
    """Return a value for `LenientState.order` that no other run has."""
    return int.from_bytes(os.urandom(4))


class LenientState(Workflow):
    """The saved order of the asyncio branches, and what this run has inferred about them."""

    def __init__(self, context: JobContext, task: Definition, run: Run, host: Host) -> None:
        super().__init__(context, task, run, host)
        self.is_unordered = False
        """Whether release 0.3 has run the job. It did not save the order of its branches."""
        self.flush_locks: defaultdict[object, asyncio.Lock] = defaultdict(asyncio.Lock)
        """One per event loop, so that steps which begin together do not each store `deferred`."""
        self.timed_out = ""
        """A checkpoint that an asyncio timeout has cancelled."""
        self.history: dict[str, None] = {}
        """The saved order of the outcomes that this run has not reached; see `sequencer.py`."""
        self.left_over: list[str] = []
        """The start tokens of the steps that have a value, but got no turn before the run ended."""
        self.order = 0
        """A checksum of the order in which branches have run so far; see `arguments.py`."""
        self.has_raced = False
        """Whether an `await` outside steps has ended during a step; see `pacing.py`."""
        self.has_overtaken = False
        """Whether a replayed step has returned before an `await` that beat it in the first run."""
        self.is_patient = True
        """Whether a fork's replay still waits for branches that await a non-checkpoint."""
        self.has_moved = False
        """Whether a checkpoint has been rejected because it was saved outside its branch."""
        self._paced_key = f"{layout.steps(context.ref)}{PACED_PART}"
        self.stalls_key = f"{layout.steps(context.ref)}{STALLS_PART}"
        self.void_key = f"{layout.steps(context.ref)}{VOID_PART}"
        self.void: list[str] = []
        """The turns whose outcome a redrive has replaced."""
        self._order_records = 0

    @property
    def is_paced(self) -> bool:
        """Whether replayed steps wait for the polls that first ran beside them (`pacing.py`)."""
        return self._paced_key in self.saved

    def read_history(self) -> None:
        self.is_unordered = any(
            key.endswith(PARTS) and not each.value.startswith(FORMAT)
            for key, each in self.saved.items()
        )
        self.read_order()
        self.void = (
            json.loads(self.saved[self.void_key].value) if self.void_key in self.saved else []
        )
        for token in self.void:
            self.history.pop(token, None)

    def warn(self, event: str, problem: str) -> None:
        """Warn that the job's result may be wrong, in a case that cannot be corrected."""
        self.warn_once(event, f"{problem}; @app.workflow checks this, and holds the job instead")

    def check_pace(self, *, has_departed: bool = False) -> bool:
        """Restart the run, paced, if a fast replay may have changed its path. Return true if so."""
        if not self.has_overtaken or self.is_paced or self.run.cause or self.context.cancellation:
            return False
        if not has_departed and self.has_reached((*PARTS, ".begun", ".waited")):
            return False
        if (key := self._paced_key) not in self.deferred:
            self.deferred[key] = record(key, None, self.task.status_ttl, self.context.ref)
            _log.warning(
                "%s: job %d has taken another path after a step raced an await outside steps, so "
                "it now replays that race at its original speed; use job.race; %s",
                *(self.run.route.executor.label, self.run.job.id, MOVED_STEPS),
                extra=job_event("branch.paced", self.run.job),
            )
        self.end(Snooze(0))
        return True

    def stalls(self) -> int:
        """Return how many runs in a row were suspended with a busy branch and without progress."""
        stored = self.saved.get(self.stalls_key)
        entered, count = json.loads(stored.value) if stored else (0, 0)
        return min(int(count), 20) if entered >= len(self.entered) else 0

    def next_order_key(self) -> str:
        """Return the key of the next record that lists turns."""
        return f"{layout.steps(self.context.ref)}{ORDER_PART}{self._order_records}"

    def read_order(self) -> None:
        """Add the turns from newly saved records to `history`."""
        while (stored := self.saved.get(self.next_order_key())) is not None:
            self.history.update(dict.fromkeys(json.loads(stored.value)))
            self._order_records += 1
