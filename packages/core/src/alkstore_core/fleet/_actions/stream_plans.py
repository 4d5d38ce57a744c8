"""Prepare the actions that skip, repeat or delete events, for the tools that confirm them first.

Each plan fixes its offsets, so that carrying it out does no more than its question has said.
"""

from __future__ import annotations

import contextlib
from datetime import datetime
from typing import TYPE_CHECKING, Literal

from alkstore_core._display.formatting import age, some
from alkstore_core._store.records import Records
from alkstore_core.errors import NotSupported
from alkstore_core.fleet._actions import consumers as actions
from alkstore_core.fleet._fleet import Fleet
from alkstore_core.integers import I64_MAX

if TYPE_CHECKING:
    from alkstore_core._state.consumer_details import ConsumerDetails
    from alkstore_core._store.store import Store
    from alkstore_core.fleet._streams_api import ConsumerMove


async def find_consumer(store: Store, stream: str, name: str) -> ConsumerDetails:
    """Describe one consumer, or raise `InvalidArgument` if there is no such consumer."""
    for found in await Fleet(store).consumers(stream):
        if found.name == name:
            return found
    raise actions.unknown(actions.keys_of(stream, name))


async def skip_question(store: Store, stream: str, name: str, offset: int) -> str | None:
    """Return the question for a skip, or `None` if the consumer is already past that event."""
    keys, session = actions.keys_of(stream, name), Records(store).reader()
    if (saved := await actions.finished_offset(session, keys)) >= offset:
        return None
    await actions.check_blocking(session, keys, saved, offset)
    return f"Skip 1 event, at offset {offset}, so that {keys} goes on without it?"


async def future_warning(store: Store, target: object) -> str | None:
    """Return a warning if the target of a trim or move is a future time, as with a wrong year."""
    if not isinstance(target, datetime) or int(target.timestamp()) <= await store.now():
        return None
    moment = target.isoformat(" ", "seconds")
    return f"{moment} is in the future, so every stored event is older than that."


async def plan_move(
    store: Store, stream: str, name: str, to: Literal["start", "end"] | int | datetime, wait: float
) -> tuple[ConsumerMove, str]:
    """Return what a move would do, and its question. Wait `wait` seconds for a pause."""
    move = await Fleet(store).move_consumer(stream, name, to, timeout=wait, dry_run=True)
    question = (
        f"Move {actions.keys_of(stream, name)} from offset {move.previous} to {move.offset}? "
        f"It will {move_effect(move)}."
    )
    for first in await store.stream(stream).read_since(0, 1):
        if move.offset < min(first.offset, move.previous):
            question += (
                f" The oldest stored event is {first.offset}, published "
                f"{age(max(await store.now() - first.created_at, 0))} ago; any earlier ones were "
                "trimmed, and cannot be repeated."
            )
    if (await find_consumer(store, stream, name)).state == "unknown":
        question += " Stop any loop of your own that reads under this name, or it undoes the move."
    return move, question


def move_effect(move: ConsumerMove) -> str:
    """Say what a consumer does after a move, such as `skip 3 events`."""
    if move.offset < move.previous:
        return f"repeat {some(move.repeated, 'event')}"
    return f"skip {some(move.skipped, 'event')}"


async def removal_question(store: Store, stream: str, name: str) -> str:
    """Return the question for removing a consumer."""
    keys, found = actions.keys_of(stream, name), await find_consumer(store, stream, name)
    await actions.check_retired(Records(store), keys)
    unread = f"{'' if found.lag_is_exact else 'up to '}{some(found.lag, 'unread event')}"
    return (
        f"Remove {keys}? Trims will no longer keep its {unread}. If it ever runs again, it comes "
        "back paused, before the first event."
    )


async def trim_question(store: Store, stream: str, horizon: int) -> str | None:
    """Return the question for a trim up to an offset, or `None` if it would delete nothing."""
    handle = store.stream(stream)
    positions, bounds = await handle.consumers(), await handle.bounds()
    if not bounds.count or horizon < bounds.first:
        return None
    session, events = Records(store).reader(), "all events"
    unread = [each for each in positions if each.offset < min(horizon, bounds.last)]
    with contextlib.suppress(NotSupported):
        events = some((await session.count_events(stream, 0, horizon, I64_MAX)).events, "event")
        unread = [
            each
            for each in unread
            if (await session.count_events(stream, each.offset, horizon, 1)).events
        ]
    question = f"Permanently delete {events} of stream {stream!r} up to offset {horizon}?"
    if names := ", ".join(repr(each.consumer) for each in unread):
        question += f" {names} may not have read all of them."
    return question


async def carry_out_trim(store: Store, stream: str, horizon: int, *, keep_unread: bool) -> int:
    """Delete the events of a confirmed trim, and return how many."""
    handle = store.stream(stream)
    if keep_unread:  # A consumer may have been added or moved back since the question.
        horizon = min([horizon, *(each.offset for each in await handle.consumers())])
    return await handle.trim_to(horizon)
