"""Store the schedules that an application makes at run time.

Each schedule has one record for its state, and a second record that serves as an index. The index
record's key starts with the next run time, so workers can find the due schedules without reading
the others. That key ends with the version of the state record, and the two records always change in
one transaction.
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from alkstore_core._records import PAGE, PREVIEW_LENGTH, load_previews, record
from alkstore_core._state import keys
from alkstore_core._state.timetable import spec_of
from alkstore_core.errors import InvalidArgument
from alkstore_core.integers import check_i64
from alkstore_core.payload import decode_payload
from alkstore_core.support.durations import to_seconds
from alkstore_core.support.names import check_name
from alkstore_core.support.released_names import released_in
from alkstore_core.tasks._enqueuing.on_enqueue import hooked_headers
from alkstore_core.tasks._enqueuing.producer import NewJob
from alkstore_core.tasks._enqueuing.sending import RemoteTask

if TYPE_CHECKING:
    from alkstore_core._records import Records
    from alkstore_core._state.timetable import Timetable
    from alkstore_core.clock import Clock
    from alkstore_core.spi import RecordWrite, Session, StoredRecord
    from alkstore_core.tasks._definition.definition import Definition
    from alkstore_core.tasks._enqueuing.producer import CallOptions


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

    @property
    def spec(self) -> str:
        """The run times as text, such as `0 9 * * 1 (UTC)` or `every 60 s`."""
        return spec_of(self.cron or self.every or 0, self.timezone or "")


class NewSchedule:
    """A validated schedule. Creating one calls the App's `on_enqueue` hooks."""

    def __init__(
        self, name: str, task: Definition, payload: bytes, options: CallOptions, times: Timetable
    ) -> None:
        self._key = key_of(name)
        self._times = times
        if (run_at := options.get("run_at")) is not None:
            raise InvalidArgument(f"schedule {name!r} cannot use run_at={run_at!r}; remove it")
        kept: Any = {key: value for key, value in options.items() if key not in {"tx", "shard"}}
        kept["headers"] = hooked_headers(task, options.get("headers") or {})
        # Validate the job now, so that an error reaches the caller and not a worker.
        NewJob(task, payload, _at_time(kept, 2**63), hooks="skip")
        for key, value in kept.items():
            if value is not None:
                is_name = key in {"unique_key", "lock", "group"}
                kept[key] = str(value) if is_name else to_seconds(value)
        self._state = {
            "task": task.name,
            "when": times.when,
            "timezone": times.timezone,
            "catch_up": times.catch_up,
            "options": kept,
            "payload": payload.decode(),
        }

    async def write(self, session: Session) -> TaskSchedule:
        """Create or replace the schedule in the session's transaction."""
        while True:
            stored = await _current(session, self._key)
            old, now = state_of(stored), stored.read_at
            state = {"last": now, "ran": None, **(old or {}), **self._state}
            if old is None or spec_of(old["when"], old["timezone"]) != self._times.spec:
                state["last"] = max(state["last"], now)
                state["next"] = self._times.next_after(state["last"])
            if state == old:
                return _describe(self._key, state)
            write, due = writes_of(self._key, state)
            if await session.swap_record(write, stored.version):
                await session.put_records((due,))
                if old is not None:
                    await session.delete_record(keys.due(old["next"], stored.version), None)
                await session.signal((keys.SCHEDULE_CHANNEL,))
                return _describe(self._key, state)


async def delete_schedule(session: Session, key: str) -> bool:
    """Delete a schedule in the session's transaction. Return false if there is none."""
    while True:
        stored = await _current(session, key)
        if await session.delete_record(key, stored.version):
            if (state := state_of(stored)) is not None:
                await session.delete_record(keys.due(state["next"], stored.version), None)
            return state is not None


async def list_schedules(
    records: Records, prefix: str, after: str, limit: int | None
) -> list[TaskSchedule]:
    """Read schedules in the order of their names."""
    for label, text in (("prefix", prefix), ("after", after)):
        if not isinstance(text, str):
            raise InvalidArgument(f"{label} must be a str, not {text!r}")
    wanted = 2**63 if limit is None else check_i64("limit", limit)
    start, position = _key(prefix), _key(after)
    found: list[TaskSchedule] = []
    while (size := min(PAGE, wanted - len(found))) > 0:
        page = await records.reader().scan_previews(start, position, size, PREVIEW_LENGTH)
        found += [
            _describe(stored.key, state)
            async for stored in load_previews(records.reader, page)
            if (state := state_of(stored)) is not None
        ]
        if len(page) < size:
            break
        position = page[-1].record.key
    return found


async def enqueue_extra(records: Records, name: str) -> int | None:
    """Enqueue an extra run of a schedule without changing its next run time.

    Return the job's id, or `None` if there is no such schedule.
    """
    stored = await records.get(key_of(name))
    if stored is None or (state := state_of(stored)) is None:
        return None
    task = await RemoteTask.read(records, state["task"])
    job = job_at(state, stored.read_at, task, records.runtime.engine.clock)
    async with records.transaction() as session:
        holder = await job.write(session)
        found = await session.locate_jobs((holder,))
    # If no job is found, nothing was enqueued because another job held the unique key, and that job
    # has since finished. The key is now free, so try again.
    return found[0].id if found else await enqueue_extra(records, name)


def job_at(
    state: dict[str, Any], time: int, task: Definition | RemoteTask, clock: Clock | None
) -> NewJob:
    """Build the job for the run of a schedule at `time`."""
    options = _at_time(state["options"], time)
    if isinstance(task, RemoteTask):
        task, options = task.stand_in(options)
    # Skip the `on_enqueue` hooks. They ran when the application saved the schedule.
    return NewJob(task, state["payload"].encode(), options, clock, hooks="skip")


def key_of(name: str) -> str:
    """Validate a schedule's name, and return the key of its record."""
    return _key(check_name("schedule", name))


def name_of(key: str) -> str:
    """Return the schedule name in a key that `key_of` built."""
    return bytes.fromhex(key.removeprefix(keys.SCHEDULES)).decode()


def state_of(stored: StoredRecord) -> dict[str, Any] | None:
    """Parse a schedule's record. Return `None` if it is only the placeholder for a new schedule."""
    state: dict[str, Any] | None = json.loads(stored.value)
    return state


def writes_of(key: str, state: dict[str, Any]) -> tuple[RecordWrite, RecordWrite]:
    """Build the two records of a schedule: its new state, and the index entry for its next run."""
    write = record(key, state)
    return write, record(keys.due(state["next"], write.version), key)


def _at_time(options: CallOptions, time: int) -> CallOptions:
    """Return `options` with a header that gives the scheduled time of one run."""
    headers = {**(options.get("headers") or {}), keys.SCHEDULED_HEADER: str(time)}
    return {**options, "headers": headers}


def _key(name: str) -> str:
    # Keys must be ASCII. Hex keeps the sort order of the names, unlike percent-encoding.
    return keys.SCHEDULES + name.encode(errors="surrogatepass").hex()


async def _current(session: Session, key: str) -> StoredRecord:
    while True:
        # Write first: SQLite cannot upgrade a transaction that began by reading.
        await session.add_records((record(key, None, keys.SHORT_TTL),))
        if found := await session.get_records((key,)):
            # An old snapshot can show two records with this key: one that has since been deleted,
            # and the one that we just added. Take the newer.
            return max(found, key=lambda each: each.version)


def _describe(key: str, state: dict[str, Any]) -> TaskSchedule:
    is_cron = isinstance(state["when"], str)
    return TaskSchedule(
        name=name_of(key),
        task=state["task"],
        arguments=decode_payload(state["payload"].encode()),
        cron=state["when"] if is_cron else None,
        timezone=state["timezone"] if is_cron else None,
        every=None if is_cron else state["when"],
        catch_up=state["catch_up"],
        next_run_at=state["next"],
        last_run_at=state["ran"],
    )
