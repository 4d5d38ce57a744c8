"""Work out the state and the lag of a stream's consumers."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Literal

from attrs import frozen

from alkstore_core._state.consumers import (
    ConsumerFailure,
    ConsumerKeys,
    is_past_the_end,
    pause_in,
    report_in,
)
from alkstore_core._store.records import OptionalRecords
from alkstore_core.errors import NotSupported

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._state.consumers import Pause, Report
    from alkstore_core.spi import Session
    from alkstore_core.store import Store
    from alkstore_core.streams import StreamHandle
    from alkstore_core.values import ConsumerPosition, LockInfo, StreamBounds

ConsumerState = Literal["running", "failing", "stopped", "paused", "offline", "unknown"]

STATES: Final[tuple[ConsumerState, ...]] = (
    *("running", "failing", "stopped"),
    *("paused", "offline", "unknown"),
)

COUNTED: Final = 100_000
"""The most events of a stream that are counted for all its consumers. A larger lag is estimated."""


@frozen(kw_only=True)
class ConsumerDetails:
    """What is known about one consumer of a stream. Times are Unix seconds."""

    stream: str
    name: str
    offset: int
    """The saved offset."""
    lag: int
    """The number of events after the saved offset."""
    lag_is_exact: bool
    """False if the lag is an upper bound, as when it exceeds 100,000 in a stream with gaps."""
    state: ConsumerState
    """One of these:

    * `running`, or `failing` while it retries an event.
    * `stopped` at an event that it has given up on.
    * `paused`, once it has finished its current event.
    * `offline` if no worker runs it.
    * `unknown` if no worker has reported on it, as for a `subscribe` loop, or if the database role
      may not read records and locks.
    """
    worker: str | None
    """The worker that runs the consumer, or else the last that did."""
    started_at: int | None
    """When that worker started or resumed it. `None` unless it runs it and has reported so."""
    advanced_at: int | None
    """When it last finished an event. This can be ten seconds out of date."""
    oldest_unread_at: int | None
    """When the first event after the saved offset was published."""
    paused_at: int | None
    """When a pause was requested. `state` says whether it has taken effect."""
    failure: ConsumerFailure | None
    """The event that blocks it, if any."""
    is_past_the_end: bool
    """Whether no event has had the saved offset yet, so that the consumer skips new events."""


async def read_locks(store: Store) -> Sequence[LockInfo] | None:
    """Return the locks for `read_details`, or `None` if the role may not read consumers' states."""
    runtime = OptionalRecords(store).runtime
    if await runtime.role_may("SELECT", "locks") and await runtime.role_may("SELECT", "records"):
        return await store.locks()
    return None


async def read_details(
    store: Store,
    stream: StreamHandle,
    positions: Sequence[ConsumerPosition],
    locks: Sequence[LockInfo] | None,
) -> tuple[StreamBounds, tuple[ConsumerDetails, ...]]:
    """Return a stream's bounds, and describe the consumers in `positions`."""
    records, held = OptionalRecords(store), {lock.name: lock for lock in locks or ()}
    names = [ConsumerKeys(each.stream, each.consumer) for each in positions]
    wanted = [key for keys in names for key in (keys.report, keys.control)]
    stored = {} if locks is None else {each.key: each async for each in records.get_many(wanted)}
    if stored:
        # A consumer saves its offset before it reports a pause or a stop. It may have done both
        # since `positions` was read, and operators rely on the offset at which it stands.
        latest = {each.consumer: each for each in await stream.consumers()}
        positions = [latest.get(each.consumer, each) for each in positions]
    # Read the bounds last, so that a concurrent publish cannot make a lag negative.
    bounds = await stream.bounds()
    found, session = [], records.reader()
    lags = await _lags(session, positions, bounds)
    for position, keys in zip(positions, names, strict=True):
        offset, lock = position.offset, held.get(keys.lock)
        report, pause = report_in(stored.get(keys.report)), pause_in(stored.get(keys.control))
        current = report if report and lock and lock.token == report.token else None
        is_retrying = current and current.retries_despite(offset)
        is_blocked = is_retrying or (report and report.is_blocked(offset))
        failure = report.failure if report and is_blocked else None
        lag, is_exact, oldest = lags[offset]
        found.append(
            ConsumerDetails(
                stream=keys.stream,
                name=keys.name,
                offset=offset,
                lag=lag,
                lag_is_exact=is_exact,
                state=_state(report, pause, lock, is_blocked=failure is not None),
                worker=lock.owner if lock else report.worker if report else None,
                started_at=current.started_at if current else None,
                advanced_at=report.advanced_at if report else None,
                oldest_unread_at=oldest,
                paused_at=pause.since if pause else None,
                failure=failure,
                is_past_the_end=offset > bounds.last
                and await records.runtime.role_may("SELECT", "offsets")
                and await is_past_the_end(session, offset),
            )
        )
    return bounds, tuple(found)


def _state(
    report: Report | None, pause: Pause | None, lock: LockInfo | None, *, is_blocked: bool
) -> ConsumerState:
    if report is None:
        return "unknown" if lock is None else "running"
    if lock is not None and lock.token != report.token:
        # The holder has yet to report, or is of a release that never does.
        return "failing" if is_blocked else "running"
    if pause and (lock is None or report.pause == pause.id):
        return "paused"
    if is_blocked and report.state == "stopped":
        return "stopped"
    if lock is None:
        return "offline"
    return "failing" if is_blocked else "running"


async def _lags(
    session: Session, positions: Sequence[ConsumerPosition], bounds: StreamBounds
) -> dict[int, tuple[int, bool, int | None]]:
    """Map each offset to its unread events, whether that is exact, and the time of the first.

    Each count continues that of the consumer ahead, so that no event is counted twice.
    """
    lags: dict[int, tuple[int, bool, int | None]] = {}
    until, total, oldest = bounds.last, 0, None
    for stream, offset in sorted({(each.stream, each.offset) for each in positions}, reverse=True):
        most = max(0, min(bounds.count, bounds.last - offset))
        if not most:
            lags[offset] = 0, True, None
            continue
        # Streams share their offsets, so the difference of two offsets is usually too high.
        is_exact = offset < bounds.first or bounds.count == bounds.last - bounds.first + 1
        limit = 1 if is_exact else max(COUNTED - total, 0) + 1
        try:
            counted = await session.count_events(stream, offset, until, limit)
        except NotSupported:
            lags[offset] = most, is_exact, None
            continue
        until, total = offset, total + counted.events
        oldest = counted.first_at if counted.events else oldest
        if is_exact or total > COUNTED:
            lags[offset] = most, is_exact, oldest
        else:
            lags[offset] = total, True, oldest
    return lags
