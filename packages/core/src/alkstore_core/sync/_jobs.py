"""The synchronous handle of a claimed job."""

from __future__ import annotations

from typing import TYPE_CHECKING, final

if TYPE_CHECKING:
    from datetime import timedelta

    from alkstore_core._blocking.bridge import Bridge
    from alkstore_core._store.jobs import JobHandle
    from alkstore_core.values import Job


@final
class SyncJobHandle:
    """The synchronous version of `JobHandle`. Safe to use from any thread."""

    __slots__ = ("_bridge", "_handle")

    def __init__(self, bridge: Bridge, handle: JobHandle) -> None:
        self._bridge = bridge.pinned()
        self._handle = handle

    @property
    def wrapped(self) -> JobHandle:
        """The asynchronous handle."""
        return self._handle

    @property
    def job(self) -> Job:
        """The job as it was claimed."""
        return self._handle.job

    @property
    def settled(self) -> bool:
        """Whether `ack`, `retry` or `fail` has returned, or `release` has been called."""
        return self._handle.settled

    def ack(self) -> bool:
        """Delete the finished job. Return false if this worker no longer holds its claim."""
        return self._bridge.call(self._handle.ack)

    def retry(
        self, err: str | BaseException | None = None, delay: int | timedelta | None = None
    ) -> bool:
        """Retry the job later, or mark it as dead if it is out of attempts."""
        return self._bridge.call(self._handle.retry, err, delay)

    def fail(self, err: str | BaseException | None = None) -> bool:
        """Mark the job as dead, with `err` or `"failed"` as its `last_error`."""
        return self._bridge.call(self._handle.fail, err)

    def heartbeat(self, extend: int | timedelta) -> bool:
        """Set the claim to expire `extend` seconds from now."""
        return self._bridge.call(self._handle.heartbeat, extend)

    def release(self, delay: int | timedelta = 0) -> bool:
        """Return the job to the queue. This attempt does not count towards `max_attempts`."""
        return self._bridge.call(self._handle.release, delay)
