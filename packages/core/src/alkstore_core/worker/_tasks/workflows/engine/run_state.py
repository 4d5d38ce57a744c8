"""What the checkpoints of one run of a workflow share."""

from __future__ import annotations

import asyncio
import json
import logging
import os
from collections import defaultdict
from typing import TYPE_CHECKING, Any, Final, NoReturn

from alkstore_core._attempts.exceptions import Parked, Snooze, Suspended
from alkstore_core._state.flows import layout
from alkstore_core._store.records import record
from alkstore_core.support.logs import job_event
from alkstore_core.worker._tasks.workflows.deploy_checks import check_in
from alkstore_core.worker._tasks.workflows.engine.suspension import Waits

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi import RecordWrite, StoredRecord
    from alkstore_core.tasks._definition.definition import Definition
    from alkstore_core.tasks._running.job_context import JobContext
    from alkstore_core.worker._loop.state import Run
    from alkstore_core.worker._tasks.host import Host

PARTS: Final = (".value", ".tries", ".until", ".children", ".items")
"""The records that only a run which has entered their checkpoint writes."""

_log = logging.getLogger("alkstore_core.worker.tasks")


def unknown_order() -> int:
    """Return a value for `RunState.order` that no other run has."""
    return int.from_bytes(os.urandom(4))


class RunState:
    """The saved records of a job, and how its current run is going to end."""

    def __init__(self, context: JobContext, task: Definition, run: Run, host: Host) -> None:
        self.context = context
        self.task = task
        self.run = run
        self.host = host
        self.saved: dict[str, StoredRecord | RecordWrite] = {}
        self.size = 0
        self.is_loaded = False
        self.is_unordered = False
        """Whether release 0.3 has run the job. It did not save the order of its branches."""
        self.deferred: dict[str, RecordWrite] = {}
        """Records to commit with the attempt's outcome, if the worker still holds the claim."""
        self.flush_locks: defaultdict[object, asyncio.Lock] = defaultdict(asyncio.Lock)
        """One per event loop, so that steps which begin together do not each store `deferred`."""
        self.times: dict[str, RecordWrite] = {}
        """Like `deferred`, for the times that the timeline shows. They never commit earlier."""
        self.entered: dict[str, str] = {}
        """The key prefix of each checkpoint that the function has entered, by its name."""
        self.ending: Exception | None = None
        """The exception that will end this attempt, whatever the task function does from now on."""
        self.is_over = False
        """Whether the task function has returned or raised."""
        self.timed_out = ""
        """A checkpoint that an asyncio timeout has cancelled."""
        self.history: dict[str, None] = {}
        """The saved order of the outcomes that this run has not reached; see `sequencer.py`."""
        self.left_over: list[str] = []
        """The unsaved beginnings of the steps that the end of the run has left without a turn."""
        self.order = 0
        """A checksum of the order in which branches have run so far; see `arguments.py`."""
        self.replay: Any = None
        """The `Replay` of the job's strands, from its first fork on."""
        self.began_at = host.now()
        self.checked_at = context.job.claimed_at or 0
        """An engine time that precedes the next read, to tell which children have expired."""
        self.has_advanced = False
        """Whether this run has begun a step or children, or has ended one of the job's waits."""
        self.checked_waits: list[list[str]] = []
        """In a deploy check, the kind and name of each checkpoint at which the job was waiting."""
        self.has_raced = False
        """Whether an `await` outside steps has ended during a step; see `pacing.py`."""
        self.has_overtaken = False
        """Whether this run has got such a step's saved value earlier than the first run did."""
        self.waits = Waits()
        self._paced_key = f"{layout.steps(context.ref)}paced"
        self.stalls_key = f"{layout.steps(context.ref)}stalls"
        self.void_key = f"{layout.steps(context.ref)}void"
        self.void: list[str] = []
        """The turns whose outcome a redrive has replaced."""
        self._order_records = 0
        self._is_aborted = False

    @property
    def is_deploy_check(self) -> bool:
        """Whether the job was resumed only because its code has changed."""
        return check_in(self.saved.get(layout.wait(self.context.ref)), self.run.job) is not None

    @property
    def is_paced(self) -> bool:
        """Whether saved steps wait for the polls that they have outlasted; see `pacing.py`."""
        return self._paced_key in self.saved

    def has_reached(self, parts: tuple[str, ...]) -> bool:
        """Return whether this run has entered each checkpoint that has one of these records."""
        reached = set(self.entered.values())
        saved = (key for key in self.saved if key.endswith(parts))
        return all(key[: key.rindex(".") + 1] in reached for key in saved)

    def check_pace(self, *, has_departed: bool = False) -> bool:
        """End the run if a saved step's speed may have changed its path. Return whether so."""
        if (
            not self.has_overtaken
            or self.is_paced
            or self.run.cause
            or self.context.cancel_requested
        ):
            return False
        if not has_departed and self.has_reached((*PARTS, ".begun", ".waited")):
            return False
        if (key := self._paced_key) not in self.deferred:
            self.deferred[key] = record(key, None, self.task.status_ttl, self.context.ref)
            _log.warning(
                "%s: job %d has taken another path after a step raced an await outside steps, so "
                "it now replays that race at its original speed; use job.race",
                *(self.run.route.executor.label, self.run.job.id),
                extra=job_event("branch.paced", self.run.job),
            )
        self.end(Snooze(0))
        return True

    def stalls(self) -> int:
        """Return how many runs in a row were suspended beside a busy branch, and got no further."""
        stored = self.saved.get(self.stalls_key)
        entered, count = json.loads(stored.value) if stored else (0, 0)
        return min(int(count), 20) if entered >= len(self.entered) else 0

    def next_order_key(self) -> str:
        """Return the key of the next record that lists turns."""
        return f"{layout.steps(self.context.ref)}order-{self._order_records}"

    def read_order(self) -> None:
        """Add the turns from newly saved records to `history`."""
        while (stored := self.saved.get(self.next_order_key())) is not None:
            self.history.update(dict.fromkeys(json.loads(stored.value)))
            self._order_records += 1

    def remember(self, records: Sequence[StoredRecord | RecordWrite]) -> None:
        """Cache committed checkpoint records, and add the size of their values to the total."""
        for each in records:
            if each.key not in self.saved and each.key.endswith((".value", ".items")):
                self.size += len(each.value)
            self.saved[each.key] = each

    def is_interrupted(self) -> bool:
        """Return whether the worker is stopping the function, so that its steps must stop too."""
        context = self.context
        return bool(self._is_aborted or self.run.cause or context.cancel_requested)

    def stop(self, ending: Exception) -> NoReturn:
        """End the attempt with `ending`, an exception that the task function cannot catch."""
        self.end(ending)
        raise Suspended

    def end(self, ending: Exception) -> None:
        """Like `stop`, but return."""
        if self.ending is None or isinstance(self.ending, Parked):
            self.ending = ending
