"""Save, list and delete the schedules that an application makes at run time."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._state import keys
from alkstore_core._state.last_runs import LastRun, read_last_runs
from alkstore_core._state.schedule_notices import clock_reading
from alkstore_core._state.timetable import spec_of
from alkstore_core._store.records import record
from alkstore_core._tasks.enqueuing.on_enqueue import hooked_headers
from alkstore_core._tasks.schedules.control import delete_index, replace, scan_schedules
from alkstore_core._tasks.schedules.stored import (
    Schedule,
    key_of,
    key_prefix,
    overlap_options,
    schedule_in,
)
from alkstore_core.errors import InvalidArgument
from alkstore_core.integers import check_i64
from alkstore_core.payload import decode_payload
from alkstore_core.support.durations import to_seconds
from alkstore_core.support.quoting import quoted
from alkstore_core.support.released_names import released_in
from alkstore_core.support.stored_names import LAST_RUN_PREFIX, PAUSED_SCHEDULE_PREFIX

if TYPE_CHECKING:
    from alkstore_core._state.timetable import Timetable
    from alkstore_core._store.records import Records
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.enqueuing.call_options import CallOptions
    from alkstore_core.spi import Session, StoredRecord

MAX_ARGUMENT_BYTES: Final = 2**20
_NOT_STORED: Final = frozenset({"tx", "shard", "idempotency_key", "idempotency_ttl"})


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskSchedule:
    """A schedule that `Call.schedule` has saved. Times are Unix seconds."""

    __module__ = released_in("_tasks.schedules", __name__)

    name: str
    task: str
    arguments: dict[str, Any]
    """The arguments by name, as plain JSON."""
    cron: str | None
    timezone: str | None
    """The time zone of `cron`."""
    every: int | None
    catch_up: int
    next_run_at: int
    """The next run time. It can be in the past if no worker is enqueuing scheduled jobs."""
    last_run_at: int | None
    """The scheduled time of the latest run that was enqueued, or `None` if none was."""
    overlap: bool | None = True
    """`None` if its jobs take turns, and false if a run is skipped while one is unfinished."""
    paused: bool = False
    last_run: LastRun | None = field(default=None, compare=False)
    """The latest run and how it ended. Only the methods that list schedules fill it in."""

    @property
    def spec(self) -> str:
        """The run times as text, such as `0 9 * * 1 (UTC)` or `every 60 s`."""
        return spec_of(self.cron or self.every or 0, self.timezone or "")


def _check_options(name: str, options: CallOptions) -> None:
    """Reject the options that suit only a single job."""
    for option in ("run_at", "idempotency_key"):
        if (value := options.get(option)) is not None:
            raise InvalidArgument(
                f"schedule {name!r} cannot use {option}={quoted(value)}; remove it"
            )
    if options.get("replace"):
        raise InvalidArgument(f"schedule {name!r} cannot use replace=True; remove it")


class NewSchedule:
    """A validated schedule. Creating one calls the App's `on_enqueue` hooks."""

    def __init__(
        self,
        name: str,
        task: Definition,
        payload: bytes,
        options: CallOptions,
        times: Timetable,
        *,
        overlap: bool | None,
    ) -> None:
        self._key = key_of(name)
        self._times = times
        _check_options(name, options)
        if len(payload) > MAX_ARGUMENT_BYTES:
            raise InvalidArgument(
                f"schedule {name!r}: the arguments are {len(payload):,} bytes of JSON and the "
                f"limit is {MAX_ARGUMENT_BYTES:,}; store the data and pass its key"
            )
        kept: Any = {key: value for key, value in options.items() if key not in _NOT_STORED}
        if kept.get("unique_until") != "started":
            if overlap is None and kept.get("unique_key") is not None:
                overlap = False  # The call's own key already allows only one unfinished job.
        elif overlap is False:
            raise InvalidArgument(
                f"schedule {name!r} cannot use both overlap=False and unique_until='started'; "
                "remove one"
            )
        for option, value in overlap_options(self._key, overlap=overlap).items():
            if kept.get(option) is None:
                kept[option] = value
        kept["headers"] = hooked_headers(task, options.get("headers") or {})
        self._state = {
            "task": task.name,
            "when": times.when,
            "timezone": times.timezone,
            "catch_up": times.catch_up,
            "options": kept,
            "merges": overlap is None,
            "payload": payload.decode(),
        }
        # Validate the job now, so that an error reaches the caller and not a worker.
        Schedule(self._key, self._state, None).job_at(2**63, task, None)
        for key, value in kept.items():
            if value is not None and key in {"unique_key", "lock", "group"}:
                kept[key] = str(value)
            elif key in {"delay", "expires", "timeout"}:
                kept[key] = to_seconds(value)

    async def write(self, session: Session) -> TaskSchedule:
        """Create or replace the schedule in the session's transaction."""
        flag = PAUSED_SCHEDULE_PREFIX + self._key
        while True:
            stored = await _current(session, self._key)
            now, paused = stored.read_at, bool(await session.get_records((flag,)))
            old = schedule_in(self._key, stored, paused=paused)
            if old.exists:
                new = old.changed(**self._state).corrected()
            else:
                new = Schedule(self._key, {"last": now, "ran": None, **self._state}, stored)
            if not (old.exists and old.has_runs_of(self._times, now)):
                last = max(new.position, now)
                new = new.changed(last=last, next=self._times.next_after(last))
            elif new.spec != old.spec:
                new = new.changed(next=self._times.next_after(new.position))
            if new.state == old.state:
                return _describe(new)
            if await replace(session, new):
                if paused and not new.paused:  # The flag has outlived a deleted schedule.
                    await session.delete_record(flag, None)
                await session.put_records((clock_reading(now),))
                await session.signal((keys.SCHEDULE_CHANNEL,))
                return _describe(new)


async def delete_schedule(session: Session, key: str) -> bool:
    """Delete a schedule in the session's transaction. Return false if there is none."""
    while True:
        stored = await _current(session, key)
        if await session.delete_record(key, stored.version):
            await delete_index(session, stored)
            await session.delete_record(PAUSED_SCHEDULE_PREFIX + key, None)
            await session.delete_record(LAST_RUN_PREFIX + key, None)
            return schedule_in(key, stored, paused=False).exists


async def list_schedules(
    records: Records, prefix: str, after: str, limit: int | None
) -> list[TaskSchedule]:
    """Read schedules in the order of their names."""
    for label, text in (("prefix", prefix), ("after", after)):
        if not isinstance(text, str):
            raise InvalidArgument(f"{label} must be a str, not {text!r}")
    wanted = 2**63 if limit is None else check_i64("limit", limit)
    scan = scan_schedules(records, key_prefix(prefix), key_prefix(after), wanted)
    found = [schedule async for schedule in scan]
    runs = await read_last_runs(records, [schedule.key for schedule in found])
    return [_describe(schedule, runs.get(schedule.key)) for schedule in found]


async def _current(session: Session, key: str) -> StoredRecord:
    while True:
        # Write first: SQLite cannot upgrade a transaction that began by reading.
        await session.add_records((record(key, None, keys.SHORT_TTL),))
        if found := await session.get_records((key,)):
            # An old snapshot can show two records with this key: one that has since been deleted,
            # and the one that we just added. Take the newer.
            return max(found, key=lambda each: each.version)


def _describe(schedule: Schedule, run: LastRun | None = None) -> TaskSchedule:
    state = schedule.state
    if state["ran"] is not None and (run is None or run.at < state["ran"]):
        run = LastRun(at=state["ran"], state="unknown")  # No record of the run was kept.
    is_cron = isinstance(state["when"], str)
    return TaskSchedule(
        name=schedule.name,
        task=state["task"],
        arguments=decode_payload(state["payload"].encode()),
        cron=state["when"] if is_cron else None,
        timezone=state["timezone"] if is_cron else None,
        every=None if is_cron else state["when"],
        catch_up=state["catch_up"],
        next_run_at=state["next"],
        last_run_at=state["ran"],
        overlap=None if schedule.merges else schedule.overlaps,
        paused=schedule.paused,
        last_run=run,
    )
