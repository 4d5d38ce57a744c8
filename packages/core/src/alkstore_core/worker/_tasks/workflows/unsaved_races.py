"""Reject a run that decides a race between a checkpoint and another `await` differently.

A branch *races* if it polls, or awaits I/O or a sleep, while a task that it has started is at a
checkpoint. Only the checkpoint is saved, so a replay can have another winner. The checkpoints that
the branch enters afterwards are therefore saved as its *path*, before they have any effect.
"""

from __future__ import annotations

import asyncio
import functools
import json
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_core._attempts.exceptions import Fail
from alkstore_core._state.flows import layout
from alkstore_core._store.records import record
from alkstore_core.worker._tasks.workflows import branches
from alkstore_core.worker._tasks.workflows.branches import tick
from alkstore_core.worker._tasks.workflows.versions import version_of

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from alkstore_core.worker._tasks.workflows.branches import Branch, Branches
    from alkstore_core.worker._tasks.workflows.checkpoint import Checkpoint
    from alkstore_core.worker._tasks.workflows.run_state import RunState

_EARLIER_RUN: Final[tuple[layout.Part, ...]] = (
    "value",
    "tries",
    "until",
    "signal",
    "children",
    "items",
)
_DEPARTED: Final = (
    "an earlier run went on to {!r} instead, after a checkpoint had raced a polling loop or "
    "another await outside a step; put that await in a step, and use job.race"
)


class _Entry(NamedTuple):
    """The record of one checkpoint on a path."""

    race: str
    checkpoint: str
    version: str
    is_first: bool


class _Race(NamedTuple):
    name: str
    """The branch's `latest` when the race began, by which a later run finds that branch."""
    seen: int
    """The `tick` at which the branch was last racing."""
    is_followed: bool = False
    """Whether a checkpoint has been entered since."""


class UnsavedRaces:
    """The races of one run. `open_points` is a live view of its open checkpoints."""

    def __init__(
        self, workflow: RunState, tasks: Branches, open_points: Collection[Checkpoint]
    ) -> None:
        self._workflow = workflow
        self._branches = tasks
        self._open = open_points
        self._prefix = f"{layout.steps(workflow.context.ref)}path-"
        self._races: dict[Branch, _Race] = {}
        self._timers: dict[tuple[Branch, str], tuple[asyncio.Future[Any], str]] = {}
        """The first sleep of each rival after each checkpoint, and its race. Later ones poll."""

    def observe(self) -> None:
        """Note which branches are racing. Call this when all branches are blocked."""
        parents = filter(None, {point.branch.parent for point in self._open})
        for branch in {each for parent in parents for each in parent.lineage()}:
            rivals = self._branches.rivals(branch)
            # The branch may return what it has seen, so its ancestors have a path too.
            for each in branch.lineage() if rivals else ():
                race = self._races.get(each)
                name = race.name if race and not race.is_followed else each.latest
                self._races[each] = _Race(name, tick())
            for rival in rivals if self._workflow.host.has_real_clock else ():
                sleep = None if rival is branch else rival.awaited()
                if sleep is not None and sleep in self._branches.sleeps:
                    timer = sleep, self._races[branch].name
                    self._timers.setdefault((rival, rival.latest), timer)

    async def follow(self, point: Checkpoint) -> None:
        """Check a checkpoint that has been entered, and save it if it is on a path."""
        workflow, race = self._workflow, self._race_before(point)
        if (key := self._prefix + point.digest) in workflow.saved:
            return
        if not any(map(point.has, _EARLIER_RUN)):
            self.check(point, {point.branch})
        if race is not None:
            await point.flush()  # Or a sleep before the race could look new after a crash.
            entry = _Entry(race.name, point.name, self._version, not race.is_followed)
            await point.add(record(key, entry, workflow.task.status_ttl, point.ref))

    def check(self, point: Checkpoint, owners: Collection[Branch]) -> None:
        """Fail the job at a new checkpoint if one of `owners` has left its path."""
        for branch, name in self.unreached():
            since = self._races[branch].seen if branch in self._races else branch.born
            may_come = (each is branch or each.born > since for each in self._branches.busy())
            if branch in owners and not any(may_come):
                point.fail(_DEPARTED.format(name))

    def check_return(self) -> None:
        """Fail the job if its function has returned without completing a path."""
        for _, name in self.unreached():
            self._workflow.end(Fail(f"the workflow returned, but {_DEPARTED.format(name)}"))

    def unreached(self) -> Iterator[tuple[Branch, str]]:
        """Yield each checkpoint on a saved path that this run has not entered, after its branch."""
        for entry in self._saved:
            branch = self._branches.named.get(entry.race)
            if branch is None or entry.checkpoint in self._workflow.entered:
                continue
            # A deploy may change the rest of a path, but not the checkpoint that shows who won.
            if entry.version == self._version or (entry.is_first and branch in self._races):
                yield branch, entry.checkpoint

    def has_short_sleep(self) -> bool:
        """Return whether a sleep in a race ends so soon that the job should keep running."""
        return any(left <= branches.MAX_GRACE_S for _, left in self._sleeps())

    def limit_wait(self, point: Checkpoint) -> None:
        """Make the suspended job fail when a sleep in a race should have ended."""
        workflow, now = self._workflow, self._workflow.host.now()
        for name, left in sorted(self._sleeps(), reverse=True):
            stored = workflow.saved.get(key := f"{layout.steps(point.ref)}timer-{name}")
            due = json.loads(stored.value) if stored else now + left
            if due <= now:
                point.fail(
                    "it races an asyncio.sleep, which starts again in every run and should have "
                    "ended by now; use job.race with job.sleep"
                )
            point.defer(record(key, due, workflow.task.status_ttl, point.ref))
            workflow.waits.end_by(point.store.mark() + due - now)

    def _sleeps(self) -> list[tuple[str, float]]:
        """Return the race and the remaining seconds of each sleep that may be a deadline."""
        pending, now = self._branches.sleeps, asyncio.get_running_loop().time()
        timers = self._timers.values()
        return [(name, pending[sleep][0] - now) for sleep, name in timers if sleep in pending]

    def _race_before(self, point: Checkpoint) -> _Race | None:
        """Return the race on whose path a checkpoint is, and note that it has been followed."""
        born = 0
        for branch in point.branch.lineage():
            race = self._races.get(branch)
            if race and (branch is point.branch or self._begins_path(branch, born)):
                self._races[branch] = race._replace(is_followed=True)
                return race
            born = branch.born
        return None

    def _begins_path(self, branch: Branch, born: int) -> bool:
        """Return whether a task was started after a branch's race, and not as one more item."""
        race = self._races[branch]
        running = (each for each in self._open if each.entered < race.seen and not each.cancels)
        is_next = born > race.seen and not race.is_followed
        return is_next and not any(branch in each.branch.lineage() for each in running)

    @functools.cached_property
    def _saved(self) -> list[_Entry]:
        saved = self._workflow.saved.items()
        return [_Entry(*json.loads(v.value)) for key, v in saved if key.startswith(self._prefix)]

    @functools.cached_property
    def _version(self) -> str:
        return version_of(self._workflow.task.function)
