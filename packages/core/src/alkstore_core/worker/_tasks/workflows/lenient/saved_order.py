"""Save the order of the turns of asyncio branches, and notice when a replay departs from it."""

from __future__ import annotations

import asyncio
import functools
import itertools
import json
import zlib
from collections import Counter
from typing import TYPE_CHECKING, Final

from alkstore_core._job_records import layout
from alkstore_core._store.records import record
from alkstore_core.worker._tasks.workflows.lenient import branches, timeouts

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from alkstore_core.worker._tasks.workflows.lenient.branches import Branch, Branches
    from alkstore_core.worker._tasks.workflows.lenient.checkpoint import LenientCheckpoint
    from alkstore_core.worker._tasks.workflows.lenient.run_state import LenientState

_NOT_OUTCOMES: Final = ("+", timeouts.PREFIX)

Change = tuple[str, str | None, str]
"""A changed argument: its parameter, the digest of its old value if any, and of its new one."""


def start_of(point: LenientCheckpoint) -> str:
    """Return the token of the turn in which a checkpoint begins its first attempt."""
    return "+" + point.digest


class SavedOrder:
    """One run's position in `LenientState.history`."""

    def __init__(self, workflow: LenientState, tasks: Branches) -> None:
        self._branches = tasks
        self._workflow = workflow
        self._passed: set[str] = set()
        """The saved turns that this run has skipped, and no longer waits for."""
        self._overtaken: set[str] = set()
        """The saved turns that an outcome from later in the order has overtaken."""
        self._has_departed = False
        self._is_partial = False
        """Whether a branch has awaited a non-checkpoint, so that the saved order is incomplete."""
        self._lost: set[tuple[str, str]] = set()
        self._gained: set[tuple[str, str]] = set()
        self._released: set[str | None] = set()
        """The saved arguments that their steps have given up. No other step may get them."""

    def head(self) -> str | None:
        """Return the saved turn that should come next."""
        return next((each for each in self._workflow.history if each not in self._passed), None)

    def arrived(self, point: LenientCheckpoint) -> None:
        """Note that a checkpoint waits for its turn."""
        if point.token in self._passed:
            self._passed.clear()  # The skipped turns were only late, so follow the order again.
        # Skip the saved beginnings of the attempts that are over.
        history, start = self._workflow.history, start_of(point)
        has_tried = point.has("tries") or self._workflow.void  # A redrive deletes `tries`.
        retries = [each for each in history if each.startswith(start)] if has_tried else []
        for token in {start, *retries} - {point.token}:
            history.pop(token, None)
        self._pass_omitted(point)

    def _pass_omitted(self, point: LenientCheckpoint) -> None:
        """Stop waiting for the saved steps just before `point` that its branch no longer enters.

        After a deploy has removed them, delaying `point` would let an await outside steps beat it.
        """
        workflow, tokens = self._workflow, set[str]()
        prefix, previous = layout.steps(point.ref), point.fields["after"]
        digest = (point.get("value") or {}).get("after", previous)
        while digest != previous:
            stored = workflow.saved.get(f"{prefix}{digest}.value")
            if stored is None or stored.version in tokens:
                return
            if (fields := json.loads(stored.value))["name"] in workflow.entered:
                return
            tokens |= {stored.version, *(t for t in workflow.history if t.startswith(f"+{digest}"))}
            digest = fields.get("after")
        self._passed |= tokens

    def take(self, token: str) -> None:
        """Record that a turn begins. A checkpoint without rivals has no entry in `history`."""
        workflow, earlier = self._workflow, []
        if token in workflow.history:
            earlier = list(itertools.takewhile(token.__ne__, workflow.history))
            self._passed.update(earlier)
            del workflow.history[token]
        if not token.startswith(_NOT_OUTCOMES):
            self._overtaken.update(earlier)
            self._has_departed |= not all(each.startswith(_NOT_OUTCOMES) for each in earlier)
            if self._has_departed:
                # With a checksum, two runs that depart in the same way still agree.
                workflow.order = zlib.crc32(token.encode(), workflow.order)

    def is_late(self, point: LenientCheckpoint) -> bool:
        """Return whether an outcome has overtaken the turn in which this checkpoint first began."""
        return start_of(point) in self._overtaken

    def has_moved(self, changes: Collection[Change]) -> bool:
        """Return whether one step's saved argument has been passed to another step.

        This counts only if the first step has released the argument, or if the cause may be awaits
        whose order is not saved.
        """
        if any(new in self._released for _, _, new in changes):
            return True
        lost = {(parameter, old) for parameter, old, _ in changes if old}
        if lost and not self._is_partial:
            self.note_busy(self._branches.busy())
        self._lost |= lost
        self._gained.update((parameter, new) for parameter, _, new in changes)
        moved = self._lost & self._gained if self._is_partial else ()
        # Ignore a value that several steps had, such as a randomly chosen server: it is no item.
        return any(self._saved_arguments[each] == 1 for each in moved)

    def release_arguments(self, changes: Collection[Change]) -> bool:
        """Let a step give up its saved arguments. Return false if another has already got one."""
        self._released.update(old for _, old, _ in changes)
        return self._released.isdisjoint(new for _, new in self._gained)

    def has_time(self, blocked: Iterable[LenientCheckpoint]) -> bool:
        """Return whether the `blocked` checkpoints should keep waiting for a busy branch."""
        workflow, tasks = self._workflow, self._branches
        run, is_real = workflow.run, workflow.host.has_real_clock
        self.note_busy(busy := tasks.busy())
        if run.timeout and workflow.context.store.mark() > run.ends_at - run.timeout / 4:
            return False
        # Wait longer if a blocked branch's parent is polling or doing I/O, since that would restart
        # after a suspension and lose its race. Waits for children do not count, because a child job
        # may need this job's slot.
        waits = (point for point in blocked if not point.has("children"))
        parents = {each for point in waits for each in point.branch.lineage()}.intersection(busy)
        is_racing = is_real and any(
            tasks.is_outside(each) and not each.is_idle() for each in parents
        )
        grace = branches.MAX_GRACE_S
        # If saved turns are left, an earlier run got further, so the busy branch will probably too.
        if not (self.head() or is_racing):
            grace = min(grace, branches.GRACE_S * 4 ** (workflow.stalls() if is_real else 0))
        now = asyncio.get_running_loop().time()
        return sum(each.has_time(grace, now) for each in busy) > 0

    def note_busy(self, busy: list[Branch]) -> None:
        """Note the branches that await something other than a checkpoint."""
        self._is_partial = self._is_partial or not all(each.is_acquiring() for each in busy)

    @functools.cached_property
    def _saved_arguments(self) -> Counter[tuple[str, str]]:
        values = (
            each.value for key, each in self._workflow.saved.items() if key.endswith(".value")
        )
        calls = filter(None, (json.loads(value).get("args") for value in values))
        return Counter(
            (f"{signature} {n}", value)
            for signature, arguments in calls
            for n, value in enumerate(arguments.split())
        )

    async def append(self, point: LenientCheckpoint, begun: list[str], tokens: list[str]) -> None:
        """Save the turns that have already `begun`, and those that come next."""
        workflow = self._workflow
        await point.flush()  # These turns may depend on a deadline or a failed attempt.
        key, ttl = workflow.next_order_key(), workflow.task.status_ttl
        await point.decide(record(key, begun + tokens, ttl, point.ref))
        workflow.read_order()
        for token in begun:
            del workflow.history[token]
