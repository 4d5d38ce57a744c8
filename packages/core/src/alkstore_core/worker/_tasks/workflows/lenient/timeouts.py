"""Give the asyncio timeouts and sleeps that expire beside checkpoints a turn in the saved order.

A saved step returns at once in a replay, so it would otherwise beat a timeout that beat it before.
A timeout has no name, so its token identifies its branch and the function that was waiting.
"""

from __future__ import annotations

import asyncio
import json
import math
from collections import Counter
from typing import TYPE_CHECKING, Final

from alkstore_core._job_records import layout
from alkstore_core._state.keys import digest
from alkstore_core._store.records import new_id, record
from alkstore_core.support.stored_names import SLEEP_PART
from alkstore_core.worker._tasks.workflows.lenient.branches import Sleep
from alkstore_core.worker._tasks.workflows.lenient.checkpoint import LenientCheckpoint

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from alkstore_core.worker._tasks.workflows.lenient.branches import Branch, Branches, Timeout
    from alkstore_core.worker._tasks.workflows.lenient.run_state import LenientState

PREFIX: Final = "@"
"""The start of a timeout's token."""


class Timeouts:
    """The asyncio timeouts of one run."""

    def __init__(self, workflow: LenientState, branches: Branches) -> None:
        self._workflow = workflow
        self._branches = branches
        self._named: dict[str, Branch] = {}
        """Each branch, keyed by every value that its `latest` has had."""
        self._deferred: list[Timeout] = []

    def entered(self, point: LenientCheckpoint) -> None:
        """Name a branch and its ancestors after a checkpoint, which is the same in every run."""
        for depth, branch in enumerate(point.branch.lineage()):
            branch.latest = f"{point.digest}-{depth}"
            self._named[branch.latest] = branch

    def defer(self, timeout: Timeout, open_points: list[LenientCheckpoint]) -> bool:
        """Defer a timeout until its turn if it may be racing a checkpoint. Return true if so."""
        branch = timeout.branch
        is_beside = open_points and all(point.branch is not branch for point in open_points)
        if must_wait := bool(is_beside and branch.latest) or self.limits_branches(timeout):
            self._deferred.append(timeout)
        return must_wait

    def deferred(self) -> list[Timeout]:
        """Return the timeouts whose time has come, and that wait for their turn."""
        self._deferred = [each for each in self._deferred if not each.cancelled()]
        return self._deferred

    def limits_branches(self, timeout: Timeout) -> bool:
        """Return whether a timeout belongs to an `asyncio.wait` for branches with checkpoints."""
        waited = map(self._branches.tasks.get, timeout.branch.waited_tasks())
        return any(branch and branch.latest for branch in waited)

    def are_racing(self, point: LenientCheckpoint) -> bool:
        """Return whether another branch has a timeout, which this checkpoint is about to beat."""
        branches = list(self._branches.tasks.values())
        return any(each.live_timeouts() for each in branches if each is not point.branch)

    def new_token(self, timeout: Timeout) -> str:
        """Return the token of a turn for this timeout."""
        if isinstance(timeout, Sleep):
            return f"{PREFIX} {timeout.name} sleep {new_id()}"
        return " ".join((PREFIX, timeout.branch.latest, self._place(timeout), new_id()))

    def find(self, token: str | None) -> Timeout | None:
        """Return the running timeout that a saved token stands for, if there is one."""
        if not (token and token.startswith(PREFIX)):
            return None
        _, name, place, _ = token.split(" ")
        if place == "sleep":
            return self._find_sleep(name)
        if name:
            branches = [self._named[name]] if name in self._named else []
        else:
            branches = [each for each in list(self._branches.tasks.values()) if not each.latest]
        live = (each for branch in branches for each in branch.live_timeouts())
        return next((each for each in live if self._place(each) == place), None)

    def as_failure(self, timeout: Timeout, token: str) -> LenientCheckpoint:
        """Return a stand-in checkpoint, so that a retry can undo a timeout that was not handled."""
        point = LenientCheckpoint(self._workflow, timeout.branch, "timeout", token, blocks=False)
        point.token, point.resets = token, ("turn",)
        return point

    def _find_sleep(self, name: str) -> Sleep | None:
        place, saved = name.partition(":")[0], self._workflow.saved
        sleeps = {s.name: s for s in self._branches.sleeps.values() if s.name.startswith(place)}
        # A deploy may have changed the sleep's length, which gives it a name that is not saved.
        new = (s for s in sleeps.values() if not any(key.endswith(s.name) for key in saved))
        # With several sleeps in this place, a new name may belong to a new item instead.
        return sleeps.get(name) or (next(new, None) if len(sleeps) == 1 else None)

    def _place(self, timeout: Timeout) -> str:
        branch = timeout.branch
        if not self.limits_branches(timeout):
            call = branch.function_name()
        elif branch.latest:
            call = ""
        else:
            waited = map(self._branches.tasks.get, branch.waited_tasks())
            call = max(each.latest for each in waited if each)
        return f"{branch.live_timeouts().index(timeout)}:{call}"


class Sleeps:
    """Ends an `asyncio.sleep` on time although the job is suspended, because it may be a deadline.

    Each run restarts the sleep, so a long one would never end. A suspension therefore saves its due
    time, and a later run ends it then, in a turn like a timeout's. This applies only to a branch's
    first sleep after a checkpoint. Later sleeps count as polls, which would keep resuming the job.

    The timeout of an `asyncio.wait` for steps is preserved likewise across their retry delays.
    """

    def __init__(self, workflow: LenientState, branches: Branches, timeouts: Timeouts) -> None:
        self._workflow = workflow
        self._branches = branches
        self._limits_branches = timeouts.limits_branches
        self._timers: list[Timeout] = []
        self._seen: set[tuple[Branch, str]] = set()
        self._counts: Counter[str] = Counter()

    def name(self, branch: Branch) -> None:
        """Give a blocked branch's sleep a stable name, if the sleep must outlast a suspension."""
        sleep: Timeout | None = self._branches.sleeps.get(branch.awaited())
        if sleep is None and (live := branch.live_timeouts()) and self._limits_branches(live[-1]):
            sleep = live[-1]
        if sleep is None or (branch, branch.latest) in self._seen or not branch.may_set_deadline():
            return
        self._seen.add((branch, branch.latest))
        latest = next((each.latest for each in branch.lineage() if each.latest), "")
        place = digest(f"{latest} {branch.function_name()}")
        # Put the length in the name, so that a long sleep never gets a short one's saved time.
        self._counts[kind := f"{place}:{digest(str(float(sleep.seconds)))}"] += 1
        sleep.name = f"{kind}:{self._counts[kind]}"
        self._timers.append(sleep)

    def seconds_left(self) -> float | None:
        """Return the time until the next sleep is due, among those that end during this run."""
        workflow = self._workflow
        dues = [due for _, _, due in self._named() if due is not None and due > workflow.began_at]
        return max(min(dues) - workflow.host.now(), 0) if dues else None

    def overdue(self, ready: Iterable[LenientCheckpoint]) -> list[Timeout]:
        """Return the sleeps whose saved time has passed and precedes the `ready` outcomes."""
        saved = [(due, sleep) for sleep, _, due in self._named() if due is not None]
        until = min([self._workflow.host.now(), *(each.due for each in ready)]) if saved else 0
        return [sleep for due, sleep in sorted(saved, key=lambda each: each[0]) if due <= until]

    def suspend(self, point: LenientCheckpoint) -> None:
        """Save when each sleep is due, and run the job again by then."""
        workflow, now = self._workflow, self._workflow.host.now()
        for sleep, key, due in self._named():
            left = sleep.due - asyncio.get_running_loop().time() if due is None else due - now
            # A sleep of random length gets a new name in every run, and would resume the job
            # forever.
            if due is None and sleep.seconds % 1 and now + left > self._last_due(key) + 1:
                continue
            if left < layout.FOREVER_S:
                point.defer(record(key, due or now + left, workflow.task.status_ttl, point.ref))
                workflow.waits.end_by(point.store.mark() + left)

    def _last_due(self, key: str) -> float:
        """Return the latest time that earlier runs have saved for a sleep in the same place."""
        place, saved = key.rsplit(":", 2)[0], self._workflow.saved.values()
        dues = (float(each.value) for each in saved if each.key.startswith(place))
        return max(dues, default=math.inf)

    def _named(self) -> Iterator[tuple[Timeout, str, float | None]]:
        workflow = self._workflow
        # A retry or a redrive that has undone a turn starts the sleeps afresh.
        prefix = f"{layout.steps(workflow.context.ref)}{SLEEP_PART}{len(workflow.void)}-"
        self._timers = [each for each in self._timers if not each.cancelled()]
        for sleep in self._timers:
            stored = workflow.saved.get(key := prefix + sleep.name)
            yield sleep, key, json.loads(stored.value) if stored else None
