"""The records through which a stream's consumer and its operator communicate.

The process that holds the consumer's lock writes a `Report`. The operator writes the control
record, which holds the pause. Each action gives that record a new version, upon which the process
drops the events that it has loaded and starts again from the saved offset.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
from typing import TYPE_CHECKING, Final, Literal

from attrs import asdict, fields_dict, frozen

from alkstore_core._store.records import record
from alkstore_core._store.trims import consumer_key
from alkstore_core.errors import DatabaseError
from alkstore_core.support.stored_names import (
    CONSUMER_CONTROL_PREFIX,
    CONSUMER_PREFIX,
)

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite, Session, StoredRecord

LONGEST_NAME: Final = 255

CONTROL_TTL: Final = 7 * 86_400
"""How long a control record without a pause lasts. A frozen process must still find it."""

ADVANCE_S: Final = 10
"""The delay before progress is reported, so that many events share one write."""

UNREACHABLE: Final = 2**62
"""An offset that no event gets. An application may save a higher one to stop a consumer."""


@frozen(kw_only=True)
class ConsumerFailure:
    """The event that blocks a consumer, and the error of its last attempt."""

    offset: int
    attempts: int
    """The failed attempts at this event, in all processes."""
    since: int
    """The Unix time of the first failure."""
    error: str
    traceback: str
    is_retry: bool = False
    """Whether the function raised `Retry`."""


@frozen(kw_only=True)
class Report:
    """A consumer's state according to `worker`, which held its lock with `token`."""

    state: Literal["running", "failing", "stopped", "paused"]
    worker: str
    token: int
    started_at: int | None = None
    """When it took the lock, or continued after a pause."""
    advanced_at: int | None = None
    failure: ConsumerFailure | None = None
    pause: str | None = None
    """The id of the pause for which the worker has stopped and saved its offset."""
    own_offset: int | None = None
    """The offset that the failing handler has saved itself, if any."""
    is_running: bool | None = None
    """Whether code of the failed attempt is still running."""

    def retries_despite(self, saved: int) -> bool:
        """Return whether only the handler's own save has passed the failing event."""
        return self.failure is not None and self.failure.offset <= saved <= (self.own_offset or 0)

    def is_blocked(self, saved: int) -> bool:
        """Return whether the failure still applies to a consumer with this saved offset."""
        return self.failure is not None and saved < self.failure.offset


@frozen
class Pause:
    """An operator's request to stop a consumer."""

    id: str
    since: int


class ConsumerKeys:
    """The names of a consumer's lock and records, and how to read and write those records."""

    def __init__(self, stream: str, name: str) -> None:
        self.stream, self.name = stream, name
        self.lock = _lock_name("consumer", stream, name)
        """Also the channel that announces the lock's release and the operator's actions."""
        self.report = consumer_key(CONSUMER_PREFIX, stream, name)
        self.control = consumer_key(CONSUMER_CONTROL_PREFIX, stream, name)
        self.passed = f"{self.control}/passed"
        """The offset of the last skip or move, which a handler may have saved already."""

    def __str__(self) -> str:
        return f"consumer {self.name!r} of stream {self.stream!r}"

    def report_write(self, report: Report) -> RecordWrite:
        """Build the record of a report."""
        return record(self.report, asdict(report))

    def control_write(self, pause: Pause | None) -> RecordWrite:
        """Build a new version of the control record."""
        value = {"pause": pause and pause.id, "since": pause and pause.since}
        return record(self.control, value, None if pause else CONTROL_TTL)

    def passed_write(self, offset: int) -> RecordWrite:
        """Build the record that ends the retries of the events up to `offset`."""
        return record(self.passed, offset, CONTROL_TTL)


async def was_passed(session: Session, keys: ConsumerKeys, offset: int) -> bool:
    """Return whether a skip, a move or a dead letter has passed an event."""
    return any(int(each.value) >= offset for each in await session.get_records((keys.passed,)))


async def may_mark_passed(records: Records) -> bool:
    """Return whether the role may use that record. It may have rights to the streams alone."""
    return all(
        [await records.runtime.role_may(each, "records") for each in ("SELECT", "INSERT", "UPDATE")]
    )


def report_in(stored: StoredRecord | None) -> Report | None:
    """Decode a report, without any fields that a later release has added."""
    if stored is None:
        return None
    value = json.loads(stored.value)
    if failure := value["failure"]:
        known = {name: failure[name] for name in fields_dict(ConsumerFailure)}
        value["failure"] = ConsumerFailure(**known)
    return Report(**{name: value.get(name) for name in fields_dict(Report)})


def pause_in(stored: StoredRecord | None) -> Pause | None:
    """Return the pause in a control record, if there is one."""
    value = {} if stored is None else json.loads(stored.value)
    return Pause(value["pause"], value["since"]) if value.get("pause") else None


async def past_the_end(session: Session, offsets: Iterable[int]) -> set[int]:
    """Return the saved offsets with which a consumer would skip events that are yet to come."""
    if reachable := {offset for offset in offsets if 0 < offset < UNREACHABLE}:
        # This only serves a warning, and the engine or the role may be unable to tell.
        with contextlib.suppress(DatabaseError):
            last = await session.last_issued_offset()
            return {offset for offset in reachable if offset > last}
    return set()


def _lock_name(*parts: str) -> str:
    """Join parts into a lock name that is unambiguous and the same in every process."""
    escaped = "/".join(part.replace("%", "%25").replace("/", "%2F") for part in parts)
    if len(escaped.encode()) <= LONGEST_NAME:
        return escaped
    return f"{parts[0]}/sha256:{hashlib.sha256(escaped.encode()).hexdigest()}"
