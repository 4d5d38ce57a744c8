"""A stored schedule: when its runs are due, which job each run is, and how to save it.

A periodic task and a task schedule differ only in their records. Each has one record for its state.
Its `last` field is the schedule's *position*: no run at or before that time is enqueued any more.

A task schedule also has an index record, whose key starts with the next run time, so that workers
find the due schedules without reading the others. That key ends with the version of the state
record, and the two change in one transaction. A periodic task needs no index, because its workers
know its run times.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final, NamedTuple
from urllib.parse import unquote

from alkstore_core._state import keys
from alkstore_core._state.timetable import Timetable, plan, spec_of, timetable_for
from alkstore_core._store.records import record, segment
from alkstore_core._tasks.enqueuing.producer import NewJob
from alkstore_core._tasks.enqueuing.sending import RemoteTask
from alkstore_core.support.names import RESERVED_PREFIX, check_name
from alkstore_core.support.stored_names import (
    PAUSED_SCHEDULE_PREFIX,
    PERIODIC_PREFIX,
    SCHEDULE_PREFIX,
    SCHEDULED_HEADER,
    SENT_HEADER,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._store.records import Records
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.enqueuing.call_options import CallOptions
    from alkstore_core.clock import Clock
    from alkstore_core.spi import RecordWrite, StoredRecord

KEEP_S: Final = 366 * 86_400
"""How long a periodic task's record outlives its next run time if no worker updates it."""

SMALL_CORRECTION_S: Final = 900
"""A schedule waits for a clock that was set back this far, so that it repeats no run."""

LONE_RUN_S: Final = 3 * 3600
"""A schedule waits this long if that skips nothing but the one run that it has enqueued."""


class Schedule(NamedTuple):
    """A periodic task or a task schedule. `stored` is the record that `state` derives from."""

    key: str
    state: dict[str, Any]
    stored: StoredRecord | None
    paused: bool = False

    @property
    def is_periodic(self) -> bool:
        """Whether a task's decorator declares the schedule."""
        return self.key.startswith(PERIODIC_PREFIX)

    @property
    def exists(self) -> bool:
        """Whether operators see the schedule."""
        return bool(self.state.get("listed") if self.is_periodic else self.state)

    @property
    def name(self) -> str:
        """The name of the periodic task or of the task schedule."""
        encoded = self.key.partition("/")[2]
        return unquote(encoded) if self.is_periodic else bytes.fromhex(encoded).decode()

    @property
    def task(self) -> str:
        """The name of the task."""
        return self.name if self.is_periodic else str(self.state["task"])

    @property
    def label(self) -> str:
        """The kind and name, for messages."""
        if self.is_periodic:
            return f"periodic task {self.name!r}"
        return f"schedule {self.name!r} of task {self.task!r}"

    @property
    def spec(self) -> str:
        """The run times as text."""
        state = self.state
        return str(state["spec"]) if self.is_periodic else spec_of(state["when"], state["timezone"])

    @property
    def position(self) -> int:
        """The time after which runs are still to be enqueued."""
        return int(max(self.state["last"], self.state.get("since", {}).get(self.spec, 0)))

    @property
    def options(self) -> CallOptions:
        """The `using` options of each job."""
        options: CallOptions = self.state.get("using" if self.is_periodic else "options", {})
        return options

    @property
    def overlaps(self) -> bool:
        """Whether a run is enqueued even while the previous one is pending or running."""
        options = self.options
        return options.get("unique_key") is None or options.get("unique_until") == "started"

    @property
    def merges(self) -> bool:
        """Whether its jobs take turns under a lock, and the runs that wait are merged."""
        # Release 1.0 keeps the field when it saves a task schedule again, but drops the lock.
        return bool(self.state.get("merges")) and self.options.get("lock") is not None

    def changed(self, **fields: Any) -> Schedule:
        """Return a copy with other values in its state."""
        return self._replace(state={**self.state, **fields})

    def has_runs_of(self, timetable: Timetable, now: int) -> bool:
        """Return whether `timetable` has the same due runs and next run, however it is spelled."""
        if timetable.spec == self.spec:
            return True
        try:
            own = timetable_for(self.spec, timetable.catch_up)
        except ValueError:
            return False
        start = self.position
        return all(own.next_after(at) == timetable.next_after(at) for at in (start, now)) and (
            own.due(start, now) == timetable.due(start, now)
        )

    def corrected(self) -> Schedule:
        """Move the position back to the present if a clock that ran far ahead has set it."""
        if self.stored is None:
            return self
        # Use the time of the read. To a worker that was frozen after it read the clock, a correct
        # position would seem to be in the future.
        state, now = self.state, self.stored.read_at
        since = state.get("since", {})
        if max([state["last"], *since.values()]) <= now + SMALL_CORRECTION_S:
            return self
        last, ran = state["last"], state.get("ran", state["last"])
        timetable = timetable_for(self.spec, 1)
        if last > now + SMALL_CORRECTION_S:
            last = ran if ran == timetable.next_after(now) and ran <= now + LONE_RUN_S else now
        fields = (
            {"since": {spec: min(start, now) for spec, start in since.items()}} if since else {}
        )
        return self.changed(last=last, next=timetable.next_after(max(last, now)), **fields)

    def advanced(self, now: int) -> tuple[Schedule, Sequence[int]]:
        """Return the schedule after `now`, and the run times to enqueue with that change."""
        start, catch_up = self.position, self.state["catch_up"]
        first = timetable_for(self.spec, catch_up).next_after(start)
        if self.paused or first > now:
            return self.changed(next=first), ()
        times, upcoming = plan(
            self.spec, catch_up if self.overlaps else min(catch_up, 1), start, now
        )
        return self.changed(last=times[-1] if times else now, next=upcoming), times

    def job_at(
        self,
        time: int,
        task: Definition | RemoteTask,
        clock: Clock | None,
        *,
        ref: str = "",
        hooks: bool = True,
        run_at: int | None = None,
    ) -> NewJob:
        """Build the job for the run at `time`.

        The `on_enqueue` hooks of a task schedule ran when it was saved. Those of a periodic task
        run now, or in the worker that claims the job if this process lacks the task.
        """
        headers = {**(self.options.get("headers") or {}), SCHEDULED_HEADER: str(time)}
        options: CallOptions = {**self.options, "headers": headers}
        if run_at is not None:
            options["run_at"] = run_at
        if isinstance(task, RemoteTask):
            if self.state.get("hooks"):
                headers[SENT_HEADER] = keys.NEEDS_HOOKS
            task, options = task.stand_in(options)
        payload = self.state.get("payload", "{}").encode()
        is_hooked = hooks and self.is_periodic
        return NewJob(task, payload, options, clock, ref, hooks="log" if is_hooked else "skip")

    def writes(self, now: int) -> tuple[RecordWrite, ...]:
        """Build the state record and, for a task schedule that is not paused, its index record."""
        if self.is_periodic:
            ttl = None if self.paused else max(self.state["next"] - now, 0) + KEEP_S
            return (record(self.key, self.state, ttl),)
        write = record(self.key, self.state)
        if self.paused:
            return (write,)
        return write, record(keys.due(self.state["next"], write.version), self.key)


async def read_schedules(records: Records, wanted: Sequence[str]) -> list[Schedule]:
    """Read the schedules with these keys. One that is not stored has an empty state."""
    both = [each for key in wanted for each in (key, PAUSED_SCHEDULE_PREFIX + key)]
    found = {stored.key: stored async for stored in records.get_many(both)}
    return [
        schedule_in(key, found.get(key), paused=PAUSED_SCHEDULE_PREFIX + key in found)
        for key in wanted
    ]


def schedule_in(key: str, stored: StoredRecord | None, *, paused: bool) -> Schedule:
    """Parse a schedule's record, which may be missing or the placeholder for a new schedule."""
    return Schedule(key, (stored and json.loads(stored.value)) or {}, stored, paused)


def periodic_key(name: str) -> str:
    """Validate a periodic task's name, and return the key of its record."""
    return PERIODIC_PREFIX + segment(check_name("queue", name))


def key_of(name: str) -> str:
    """Validate a task schedule's name, and return the key of its record."""
    return key_prefix(check_name("schedule", name))


def key_prefix(text: str) -> str:
    """Return what the keys of task schedules start with if their names start with `text`."""
    # Keys must be ASCII. Hex keeps the sort order of the names, unlike percent-encoding.
    return SCHEDULE_PREFIX + text.encode(errors="surrogatepass").hex()


def overlap_options(key: str, *, overlap: bool | None) -> CallOptions:
    """Return the options that keep the jobs of the schedule with this key apart.

    A lock allows one running job, and is free while a job waits for a retry. A unique key allows
    one job in any unfinished state.
    """
    if overlap is None:
        return {"lock": RESERVED_PREFIX + key}
    return {} if overlap else {"unique_key": RESERVED_PREFIX + key}
