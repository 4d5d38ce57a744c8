"""Log a lasting failure once for all the background loops of a store, and not at each retry.

All errors that say that the database is unavailable belong to one outage. Any other error has an
incident of its own, so that neither can hide the other.
"""

from __future__ import annotations

import asyncio
import dataclasses
import logging
import re
import threading
import time
from typing import Any, Final, Self

from alkstore_core.errors import AlkstoreError, DatabaseError
from alkstore_core.support.availability import unavailability
from alkstore_core.support.logs import event
from alkstore_core.support.shards import MAIN

REMINDER_S: Final = 60
"""Seconds between the warnings about one incident."""

QUIET_S: Final = 10
"""Seconds without a failure that must follow a success, before it counts as an outage's end.

During an outage, a loop can succeed because it has nothing to write.
"""

REJECTED_QUIET_S: Final = 90
"""The same for other errors. A chore that fails once a minute skips its work in between."""

FORGET_S: Final = 300
"""Seconds without a failure after which the next one starts a new incident."""

_OUTAGE: Final = None
"""The key of the incident in which the database is unavailable."""

_VARYING: Final = re.compile(r"\w*\d\w*|\. Nothing was written")
"""The parts in which the messages of one error differ, such as ids and durations."""


@dataclasses.dataclass(eq=False)
class _Incident:
    key: str | None
    is_down: bool
    began: float
    failed_at: float
    failures: int = 0
    error: str = ""
    """The message of the latest error."""
    warned_at: float | None = None
    failing: set[OutageLog] = dataclasses.field(default_factory=set["OutageLog"])
    recovered_at: float | None = None
    """When an operation that had failed first succeeded, if none has failed since."""


class Outages:
    """The open incidents of one store. Safe to use from any thread."""

    def __init__(self, timeout: float = 0) -> None:
        self.timeout = timeout
        """Seconds that a call can wait before it fails. Until then, silence proves nothing."""
        self.shard: str | None = None
        """The store's name in the log, if its App has shards."""
        self.incidents: dict[str | None, _Incident] = {}
        self.lock: threading.RLock = threading.RLock()

    def explain(self, error: BaseException) -> bool:
        """Return whether there is an outage, and it may be the cause of an error.

        It does not explain a bug, or a call that the database has rejected.
        """
        is_down = unavailability(error)
        if is_down is None:
            is_down = type(error) is DatabaseError
        return is_down and _OUTAGE in self.incidents


class LogsOutages:
    """An engine with background loops of its own. Its store's loops share their `outages`."""

    outages: Outages


def outages_of(store: Any) -> Outages:
    """Return the incidents of an asynchronous `Store`."""
    outages: Outages = store._runtime.outages  # noqa: SLF001 - not public API
    return outages


class OutageLog:
    """Logs the failures of one operation that is retried.

    A failure is a warning if it starts an incident or a reminder is due, and otherwise DEBUG.

    Args:
        outages: The incidents of the operation's store.
        log: The operation's logger.
        extra: The event name and fields of its records.
        text: The format of its messages. The error fills the last placeholder.
        args: The values of the first placeholders.
        optional: Whether the operation can fail to reach a database that is available, as when it
            has a connection of its own. It never starts an outage, and is quiet during one.

    """

    def __init__(
        self,
        outages: Outages,
        log: logging.Logger,
        extra: dict[str, Any],
        text: str,
        *args: object,
        optional: bool = False,
    ) -> None:
        self._outages, self._log, self._extra = outages, log, extra
        self._text, self._args = text, args
        self._is_optional = optional
        self._incidents: set[_Incident] = set()

    def __call__(
        self,
        error: BaseException,
        *args: object,
        level: int = logging.WARNING,
        exc_info: bool = False,
        grace: float = 0,
        **fields: Any,
    ) -> None:
        """Log a failure, with further values for the placeholders and further fields.

        The first `grace` seconds of an incident bring no warning.
        """
        now, is_down = time.monotonic(), unavailability(error)
        text, args, extra = self._text, (*self._args, *args, error), {**self._extra, **fields}
        with self._outages.lock:
            incident = self._join(error, now, is_down=bool(is_down))
            incident.error, lasted = str(error), now - incident.began
            if incident.key is _OUTAGE:
                text = f"the database is unavailable: {text}"
            if lasted < grace or not self._is_due(incident, now, error):
                level = logging.DEBUG
            elif incident.warned_at is None:
                incident.warned_at, extra["outage"] = now, "started"
            else:
                incident.warned_at, extra["outage"] = now, "continues"
                text, args = f"for %.0f s now, {text}", (lasted, *args)
            extra.update(duration_s=round(lasted, 3), failures=incident.failures)
        is_bug = not isinstance(error, AlkstoreError) and is_down is None
        cause = error if exc_info or is_bug else None
        self._write(level, text, args, extra, cause)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        """Note that a block with all the retries has succeeded, or has given up."""
        if error is None:
            self.recovered()
        else:
            self.stopped()

    def recovered(self) -> None:
        """Note a success. It ends the operation's incidents, unless another failure follows."""
        if self._incidents:
            self._leave(recovered_at=time.monotonic())

    def stopped(self) -> None:
        """Note that the operation is no longer retried, so that it keeps no incident open."""
        if self._incidents:
            self._leave(recovered_at=None)

    def _join(self, error: BaseException, now: float, *, is_down: bool) -> _Incident:
        key = self._text if self._is_optional else _OUTAGE
        if not is_down:
            key = f"{type(error).__name__}: {_VARYING.sub('', str(error))}"
        incidents = self._outages.incidents
        for stale in [each for each in incidents.values() if now - each.failed_at > FORGET_S]:
            del incidents[stale.key]
        incident = incidents.setdefault(key, _Incident(key, is_down, now, now))
        incident.failed_at, incident.recovered_at = now, None
        incident.failures += 1
        incident.failing.add(self)
        self._incidents = {each for each in self._incidents if self._is_open(each)} | {incident}
        return incident

    def _is_open(self, incident: _Incident) -> bool:
        return self._outages.incidents.get(incident.key) is incident

    def _is_due(self, incident: _Incident, now: float, error: BaseException) -> bool:
        if incident.key is not _OUTAGE and self._outages.explain(error):
            return False
        return incident.warned_at is None or now >= incident.warned_at + REMINDER_S

    def _leave(self, *, recovered_at: float | None) -> None:
        with self._outages.lock:
            left, self._incidents = self._incidents, set()
            for incident in filter(self._is_open, sorted(left, key=lambda each: each.began)):
                incident.failing.discard(self)
                if incident.recovered_at is not None:
                    continue
                if recovered_at is not None:
                    self._end_later(incident, recovered_at)
                elif not incident.failing:
                    del self._outages.incidents[incident.key]

    def _end_later(self, incident: _Incident, recovered_at: float) -> None:
        try:
            loop = asyncio.get_running_loop()
        except RuntimeError:
            # A synchronous caller has no timer, so the last one to succeed ends the incident.
            if not incident.failing:
                incident.recovered_at = recovered_at
                self._end(incident, recovered_at)
        else:
            incident.recovered_at = recovered_at
            quiet = QUIET_S if incident.is_down else REJECTED_QUIET_S
            loop.call_later(quiet + self._outages.timeout, self._end, incident, recovered_at)

    def _end(self, incident: _Incident, recovered_at: float) -> None:
        with self._outages.lock:
            if incident.recovered_at != recovered_at or not self._is_open(incident):
                return
            del self._outages.incidents[incident.key]
        if incident.warned_at is None:
            return
        lasted, count = recovered_at - incident.began, incident.failures
        fields = event("retry.succeeded", outage="ended", count=count, duration_s=round(lasted, 3))
        what = "the database is available again"
        if incident.key is not _OUTAGE:
            what, fields = f'recovered from "{incident.error}"', {**self._extra, **fields}
        text = "%s after %.0f s and %d failures"
        self._write(logging.INFO, text, (what, lasted, count), fields, None)

    def _write(
        self,
        level: int,
        text: str,
        args: tuple[object, ...],
        extra: dict[str, Any],
        cause: BaseException | None,
    ) -> None:
        if (shard := self._outages.shard) is not None:
            text, args = f"shard %r: {text}", (shard, *args)
            # As in all other records, the main store's have no such field.
            extra = extra if shard == MAIN else {**extra, "shard": shard}
        self._log.log(level, text, *args, exc_info=cause, extra=extra)
