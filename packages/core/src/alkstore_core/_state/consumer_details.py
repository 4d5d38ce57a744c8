"""Work out the state of a stream's consumers."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Literal

from attrs import frozen

from alkstore_core._state.consumers import (
    ConsumerFailure,
    ConsumerKeys,
    past_the_end,
    pause_in,
    report_in,
)
from alkstore_core._state.lags import read_lags
from alkstore_core._store.records import PAGE, OptionalRecords

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._state.consumers import Pause, Report
    from alkstore_core._store.records import Records
    from alkstore_core._store.store import Store
    from alkstore_core.values import LockInfo, StreamBounds

ConsumerState = Literal["running", "failing", "stopped", "paused", "offline", "unknown"]

STATES: Final[tuple[ConsumerState, ...]] = (
    *("running", "failing", "stopped"),
    *("paused", "offline", "unknown"),
)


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


_Found = dict[str, tuple["StreamBounds", tuple[ConsumerDetails, ...]]]


async def read_locks(store: Store) -> Sequence[LockInfo] | None:
    """Return the locks for `read_details`, or `None` if the role may not read consumers' states."""
    runtime = OptionalRecords(store).runtime
    if await runtime.role_may("SELECT", "locks") and await runtime.role_may("SELECT", "records"):
        return await store.locks()
    return None


async def read_details(
    store: Store, streams: Sequence[str], locks: Sequence[LockInfo] | None
) -> _Found:
    """Return each stream's bounds and consumers, with a few statements for each page of streams."""
    records, found = OptionalRecords(store), _Found()
    for start in range(0, len(streams), PAGE):
        found |= await _read_page(records, streams[start : start + PAGE], locks)
    return found


async def _read_page(
    records: Records, streams: Sequence[str], locks: Sequence[LockInfo] | None
) -> _Found:
    session, held = records.runtime.session(), {lock.name: lock for lock in locks or ()}
    positions = await session.list_consumers_many(streams)
    names = [ConsumerKeys(each.stream, each.consumer) for each in positions]
    wanted = [key for keys in names for key in (keys.report, keys.control)]
    stored = {} if locks is None else {each.key: each async for each in records.get_many(wanted)}
    if stored:
        # A consumer saves its offset before it reports a pause or a stop. It may have done both
        # since `positions` was read, and operators rely on the offset at which it stands.
        latest = {(e.stream, e.consumer): e for e in await session.list_consumers_many(streams)}
        positions = [latest.get((each.stream, each.consumer), each) for each in positions]
    # Read the bounds last, so that a concurrent publish cannot make a lag negative.
    bounds = await session.bounds_many(streams)
    lags = await read_lags(records.reader(), positions, bounds)
    beyond = {each.offset for each in positions if each.offset > bounds[each.stream].last}
    may_check = beyond and await records.runtime.role_may("SELECT", "offsets")
    too_high = await past_the_end(records.reader(), beyond if may_check else ())
    found: dict[str, list[ConsumerDetails]] = {stream: [] for stream in streams}
    for position, keys in zip(positions, names, strict=True):
        offset, lock = position.offset, held.get(keys.lock)
        report, pause = report_in(stored.get(keys.report)), pause_in(stored.get(keys.control))
        current = report if report and lock and lock.token == report.token else None
        is_retrying = current and current.retries_despite(offset)
        is_blocked = is_retrying or (report and report.is_blocked(offset))
        failure = report.failure if report and is_blocked else None
        lag = lags[keys.stream, offset]
        found[keys.stream].append(
            ConsumerDetails(
                stream=keys.stream,
                name=keys.name,
                offset=offset,
                lag=lag.events,
                lag_is_exact=lag.is_exact,
                state=_state(report, pause, lock, is_blocked=failure is not None),
                worker=lock.owner if lock else report.worker if report else None,
                started_at=current.started_at if current else None,
                advanced_at=report.advanced_at if report else None,
                oldest_unread_at=lag.oldest_at,
                paused_at=pause.since if pause else None,
                failure=failure,
                is_past_the_end=offset in too_high,
            )
        )
    return {stream: (bounds[stream], tuple(found[stream])) for stream in streams}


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
