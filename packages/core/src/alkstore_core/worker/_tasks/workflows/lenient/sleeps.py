"""End an `asyncio.sleep` on time although the job is suspended, because it may be a deadline.

Each run restarts the sleep, so a long one would never end. A suspension therefore saves its due
time, and a later run ends it then, in a turn like a timeout's. This applies only to a branch's
first sleep after a checkpoint. Later sleeps count as polls, which would keep resuming the job.

The timeout of an `asyncio.wait` for steps is preserved in the same way across their retry delays.
"""

from __future__ import annotations

import asyncio
import json
import math
from collections import Counter
from typing import TYPE_CHECKING

from alkstore_core._job_records import layout
from alkstore_core._state.keys import digest
from alkstore_core._store.records import record
from alkstore_core.support.stored_names import SLEEP_PART

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from alkstore_core.worker._tasks.workflows.lenient.branches import Branch, Branches, Timeout
    from alkstore_core.worker._tasks.workflows.lenient.checkpoint import LenientCheckpoint
    from alkstore_core.worker._tasks.workflows.lenient.run_state import LenientState
    from alkstore_core.worker._tasks.workflows.lenient.timeouts import Timeouts


class Sleeps:
    """The sleeps of one run that outlast a suspension."""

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
