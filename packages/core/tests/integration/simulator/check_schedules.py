"""The promises about periodic tasks and task schedules."""

import itertools
import json
import math
from collections import Counter

from alkstore_core._execution.scheduling.committing import LEASE_S

from .events import timetable_of

RESUME_S = 68
"""How long a schedule may take to notice that the clock was corrected."""


def check_schedules(history):
    """Run this module's checks."""
    options = history.scenario["tasks"].get("tick", {}).get("options", {})
    if options.keys() & {"every", "cron"}:
        yield from _Schedule(history, "tick").check([(1000, history.ended, timetable_of(options))])
    for name in sorted({each.name for each in history.schedules}):
        changes = [each for each in history.schedules if each.name == name]
        spans = [(a.ended, b.began, a.value) for a, b in itertools.pairwise(changes) if a.value]
        yield from _Schedule(history, name).check(spans)


class _Schedule:
    def __init__(self, history, name):
        self._history = history
        self._name = name
        jobs = [job for job in history.jobs.values() if job.key == name and job.scheduled_at]
        # An extra run is scheduled at the time of the request.
        extra = [each for each in history.extra_runs if each.name == name]
        self._jobs = [
            job
            for job in jobs
            if not any(
                -1 < job.scheduled_at - self._wall(each.began) < 1 + each.ended - each.began
                for each in extra
            )
        ]
        self._times = {job.scheduled_at for job in jobs}

    def _wall(self, at):
        return self._history.wall_at(at)

    def check(self, spans):
        """Check the jobs against the times from which and until which each timetable applied."""
        history, name = self._history, self._name
        if all(seconds > -900 for _, seconds in history.jumps):
            for at, count in Counter(job.scheduled_at for job in self._jobs).items():
                if count > 1 + self._recreations(at):
                    yield "schedule repeats", f"{name} ran {count} times for {at}"
        for job in self._jobs:
            if job.runs[0].wall < job.scheduled_at or job.scheduled_at % 3:
                yield "schedule times", f"{job} was for {job.scheduled_at}, at {job.runs[0].wall}"
            is_due = any(
                self._wall(began - 5) < job.scheduled_at <= self._wall(ended + 5)
                for began, ended, _ in spans
            )
            if not (is_due or history.went_back):
                yield "schedule times", f"{job} ran for a time at which it had no schedule"
        for began, ended, timetable in spans:
            yield from self._lateness(began, ended)
            yield from self._gaps(began, ended, timetable)
            yield from self._pauses(timetable, len(spans))
        if len(spans) == 1 and spans[0][2].get("overlap") is False:
            yield from self._overlaps()

    def _recreations(self, due):
        """Count the new schedules of this name for which a time had come again.

        A schedule that was deleted is forgotten, so its successor starts "at its next time from
        now", even if the clock has been set back to before a time that had run.
        """
        history = self._history
        changes = [each for each in history.schedules if each.name == self._name]
        return sum(
            self._wall(new.began) < due
            and any(
                when <= new.ended and due <= self._wall(when - 1e-6) for when, _ in history.jumps
            )
            for old, new in itertools.pairwise(changes)
            if new.value and not old.value
        )

    def _lateness(self, began, ended):
        """A job is enqueued within a second of its time, unless it catches up."""
        for job in self._jobs if not self._history.went_back else ():
            row, due = self._history.claims[job.id][0].row, job.scheduled_at
            at = began + due - self._wall(began)
            is_due = began + 1 < at < ended and abs(self._wall(at) - due) < 0.1
            # A merge enqueues a waiting run again, at the place of the oldest one.
            is_due &= row.run_at >= row.created_at
            if is_due and self._is_settled(at) and row.created_at > due + 1:
                yield "schedule late", f"{job} was enqueued {row.created_at - due} s late"

    def _is_settled(self, at):
        """Return whether nothing kept the schedule from firing at a time."""
        history = self._history
        # After a fault, a schedule may wait for the lease of its former worker.
        spans = [(each.began - 3, each.recovered + LEASE_S) for each in history.troubles]
        spans += [(when, when + RESUME_S) for when, _ in history.jumps]
        spans += [(when - 1, when + 1) for when in history.stops]
        spans += [
            (a.began - 2, b.ended + 2) for _, name, a, b in history.pauses if name == self._name
        ]
        queue = history.task_options("tick").get("queue")
        return not any(start < at < end for start, end in spans) and any(
            each.began + 1 < at < each.ended and (self._name != "tick" or each.serves(queue))
            for each in history.workers
            if not each.options.get("burst")
        )

    def _is_live(self, at):
        """Return whether this schedule had a job of its own at about this time."""
        return any(
            row["queue"].startswith(self._name[:4])
            and json.loads(row["payload"]).get("key", "tick") == self._name
            for when, rows in self._history.snapshots
            if abs(when - at) < 1.3
            for row in rows.values()
        )

    def _gaps(self, began, ended, timetable):
        """No occurrence is missed in calm times, also after the clock was corrected."""
        history, period = self._history, 60 if "cron" in timetable else 3
        fired = history.occurrences[self._name] | self._times
        for at in range(math.ceil(began) + 2, int(min(ended, history.ended)) - 2):
            wall = int(self._wall(at))
            is_due = not wall % period and self._is_settled(at)
            if is_due and wall not in fired and (timetable.get("overlap") or not self._is_live(at)):
                yield "schedule gap", f"{self._name} did not run for {wall}, at {at - 1000} s"

    def _pauses(self, timetable, versions):
        """A pause counts as downtime."""
        for method, name, pause, resume in self._history.pauses:
            if (method, name) == ("pause_schedule", self._name) and not self._history.jumps:
                first, last = self._wall(pause.ended), self._wall(resume.began)
                missed = [job for job in self._jobs if first < job.scheduled_at < last]
                if any(job.runs[0].began < resume.began for job in missed) and versions == 1:
                    yield "schedule pause", f"{name} ran while it was paused"
                # With `catch_up=0`, occurrences under a minute late still run.
                if versions == 1 and len(missed) > (timetable.get("catch_up", 1) or math.inf):
                    yield "schedule pause", f"{name} caught up with {len(missed)} runs"

    def _overlaps(self):
        """With `overlap=False`, a job ends before the next is enqueued."""
        jobs = sorted(self._jobs, key=lambda job: job.runs[0].began)
        for job, later in itertools.pairwise(jobs):
            runs = [run for run in job.runs if not run.is_disturbed]
            if (
                any(run.ended > later.runs[0].began for run in runs)
                and not later.runs[0].is_disturbed
            ):
                yield "schedule overlap", f"two jobs of {self._name} were in progress at once"
