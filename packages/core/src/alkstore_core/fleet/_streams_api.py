"""The methods of `Fleet` for streams, their consumers and locks."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Literal

from attrs import frozen

from alkstore_core._state.consumer_details import read_details, read_locks
from alkstore_core.errors import InvalidArgument
from alkstore_core.fleet._access import FleetAccess
from alkstore_core.fleet._actions import consumers as actions
from alkstore_core.integers import I64_MAX, check_i64
from alkstore_core.support.durations import check_duration_text, round_up, to_seconds
from alkstore_core.support.failed_writes import commits_in_steps
from alkstore_core.support.names import check_label
from alkstore_core.support.quoting import quoted
from alkstore_core.support.times import unix_time

if TYPE_CHECKING:
    from alkstore_core._state.consumer_details import ConsumerDetails


@frozen(kw_only=True)
class ConsumerMove:
    """A change of a consumer's saved offset, and how many events that skips or repeats."""

    previous: int
    offset: int
    skipped: int
    repeated: int


@frozen(kw_only=True)
class StreamTrim:
    """A deletion of a stream's events up to and including the offset `horizon`."""

    horizon: int
    trimmed: int
    """The number of events."""
    unread_by: tuple[str, ...]
    """The consumers that have not read all of them."""


class FleetStreams(FleetAccess):
    """The part of `Fleet` that controls streams and their consumers, and releases locks."""

    async def consumers(self, stream: str | None = None) -> list[ConsumerDetails]:
        """List the consumers of one stream or of all, sorted by stream and name."""
        store = self._store
        names = await store.streams() if stream is None else [store.stream(stream).name]
        # Leave out the streams without consumers, whose events need not be counted.
        positions = await self._records.runtime.session().list_consumers_many(names)
        consumed = sorted({each.stream for each in positions})
        found = await read_details(store, consumed, await read_locks(store))
        return [each for _, details in found.values() for each in details]

    async def pause_consumer(self, stream: str, consumer: str) -> bool:
        """Ask a consumer to stop after its current event. Return false if it was already paused.

        The pause survives restarts. It does not affect your own `subscribe` loops.

        Raises:
            InvalidArgument: The stream has no such consumer.

        """
        return await actions.pause(self._records, actions.keys_of(stream, consumer))

    async def resume_consumer(self, stream: str, consumer: str) -> bool:
        """End a pause, or make a stopped consumer try its event again.

        Returns:
            False if the consumer was neither paused nor stopped.

        Raises:
            InvalidArgument: The stream has no such consumer.

        """
        return await actions.resume(self._records, actions.keys_of(stream, consumer))

    async def skip_event(self, stream: str, consumer: str, offset: int) -> bool:
        """Skip the event that blocks a consumer. An attempt that has started is not interrupted.

        Args:
            stream: The stream's name.
            consumer: The consumer's name.
            offset: The offset in the consumer's `failure`. Naming it makes the call safe to repeat.

        Returns:
            False if the consumer is already past that event.

        Raises:
            InvalidArgument: There is no such consumer, or that event does not block it.

        """
        keys = actions.keys_of(stream, consumer)
        return await actions.skip(self._records, keys, check_i64("offset", offset))

    @commits_in_steps
    async def move_consumer(
        self,
        stream: str,
        consumer: str,
        to: Literal["start", "end"] | int | datetime,
        *,
        previous: int | None = None,
        timeout: float | timedelta | str = 15,  # noqa: ASYNC109 - it only limits the wait.
        dry_run: bool = False,
    ) -> ConsumerMove:
        """Change a consumer's saved offset, also backwards. Pause it first if a worker runs it.

        Args:
            stream: The stream's name.
            consumer: The consumer's name.
            to: `"start"`, `"end"`, the offset after which to continue, or the time of the first
                event to handle.
            previous: Move the consumer only if this is its saved offset, as after a `dry_run`.
            timeout: The seconds to wait for a pause to take effect.
            dry_run: Only return what the move would do.

        Raises:
            InvalidArgument: There is no such consumer, a worker still runs it, or the offset is
                past the stream's last event.

        """
        keys, session = actions.keys_of(stream, consumer), self._records.reader()
        await actions.saved_offset(session, keys)
        offset = await self._offset_for(keys.stream, to)
        has_advanced = False
        while True:
            await actions.wait_until_still(self._records, keys, _seconds("timeout", timeout))
            saved = await actions.saved_offset(session, keys)
            if previous is not None and saved != check_i64("previous", previous):
                raise InvalidArgument(
                    f"{keys} is at offset {saved}, not {previous}; it was not moved"
                )
            count = await self._count(keys.stream, min(saved, offset), max(saved, offset))
            skipped, repeated = (count, 0) if offset > saved else (0, count)
            try:
                if not dry_run:
                    await actions.set_offset(self._records, keys, saved, offset)
            except actions.BusyError:  # A worker has just taken the lock.
                continue
            except InvalidArgument:
                # A worker whose lock has expired can still commit one transaction. If the offset
                # changes again, something consumes without the lock and would undo the move.
                if has_advanced:
                    raise
                has_advanced = True
                continue
            return ConsumerMove(previous=saved, offset=offset, skipped=skipped, repeated=repeated)

    @commits_in_steps
    async def remove_consumer(self, stream: str, consumer: str) -> bool:
        """Forget a retired consumer, so that it no longer holds back trimming.

        If a worker ever declares it again, it comes back paused, before the stream's first event.

        Returns:
            False if the stream has no such consumer.

        Raises:
            InvalidArgument: A live worker still has it, even if it is paused or stopped.

        """
        return await actions.remove(self._records, actions.keys_of(stream, consumer))

    @commits_in_steps
    async def trim_stream(
        self,
        stream: str,
        *,
        older_than: float | timedelta | str | datetime,
        keep_unread: bool = True,
        dry_run: bool = False,
    ) -> StreamTrim:
        """Permanently delete a stream's oldest events, up to the first that is too young.

        Args:
            stream: The stream's name.
            older_than: An age, such as 3600 or `"30d"`, or a time.
            keep_unread: Keep the events that some consumer has not passed, however old they are.
            dry_run: Only return what the trim would do.

        Raises:
            InvalidArgument: `older_than` is not an age or an aware time.

        """
        handle = self._store.stream(stream)
        if isinstance(older_than, datetime):
            since = unix_time("older_than", older_than, round_up=False)
        else:
            since = await self._store.now() - round_up(_seconds("older_than", older_than))
        horizon = await self._offset_before(handle.name, since)
        positions = await handle.consumers()
        if keep_unread:
            horizon = min([horizon, *(each.offset for each in positions)])
        unread_by = [
            each.consumer
            for each in positions
            if await self._count(handle.name, each.offset, horizon, limit=1)
        ]
        trimmed = await (
            self._count(handle.name, 0, horizon) if dry_run else handle.trim_to(horizon)
        )
        return StreamTrim(horizon=horizon, trimmed=trimmed, unread_by=tuple(unread_by))

    async def release_lock(self, name: str, token: int) -> bool:
        """Release a named lock whose holder is gone, instead of waiting for its lease to expire.

        A holder that is still alive is not interrupted, and learns of it at its next renewal.

        Args:
            name: The lock's name.
            token: The token from `Store.locks`, so that a later holder keeps the lock.

        Returns:
            False if the lock is not held with this token.

        """
        label, number = check_label("lock", name), check_i64("token", token)
        return await (await self._records.writer()).release_lock(label, number)

    async def _offset_for(self, stream: str, to: object) -> int:
        if to == "start":
            return 0
        if to == "end":
            return await self._store.stream(stream).end()
        if isinstance(to, datetime):
            return await self._offset_before(stream, unix_time("to", to, round_up=False))
        if not isinstance(to, int) or isinstance(to, bool) or to < 0:
            raise InvalidArgument(
                f"to must be 'start', 'end', an offset or a datetime, not {quoted(to)}"
            )
        if to > (last := (await self._store.stream(stream).bounds()).last):
            raise InvalidArgument(f"offset {to} is past the end of stream {stream!r}, at {last}")
        return to

    async def _offset_before(self, stream: str, since: int) -> int:
        """Return an offset up to which every event is older than a Unix time."""
        # Find the end first, so that the search sees every event up to it.
        end = await self._store.stream(stream).end()
        first = await self._records.reader().first_offset_since(stream, max(since, 0))
        return end if first is None else min(end, first - 1)

    async def _count(self, stream: str, after: int, until: int, limit: int = I64_MAX) -> int:
        if until <= after:
            return 0
        return (await self._records.reader().count_events(stream, after, until, limit)).events


def _seconds(what: str, value: float | timedelta | str) -> float:
    check_duration_text(what, value)
    seconds: object = to_seconds(value)
    if (
        isinstance(seconds, bool)
        or not isinstance(seconds, (int, float))
        or not 0 <= seconds < I64_MAX
    ):
        raise InvalidArgument(f"{what} must be a duration of 0 or more, not {quoted(value)}")
    return seconds
