"""The `stream` commands: `read`, `trim`, and those about consumers."""

from __future__ import annotations

import asyncio
import functools
from typing import TYPE_CHECKING, Final

import click

from alkstore_core import DatabaseError
from alkstore_core._store.runtime.checkpoint import Checkpoint
from alkstore_core.cli._commands.consumers import COMMANDS
from alkstore_core.cli._errors import say
from alkstore_core.cli._open_store import opened
from alkstore_core.cli._params import (
    OFFSET,
    Integer,
    PastMoment,
    json_option,
    url_option,
    yes_option,
)
from alkstore_core.cli._prompts import ask, mention_absence
from alkstore_core.cli._render.escaping import payload_line, shown
from alkstore_core.cli._render.json_fields import value_fields
from alkstore_core.cli._render.numbers import some, until
from alkstore_core.cli._render.output import emit, report, show
from alkstore_core.cli._render.tables import Column, Sheet
from alkstore_core.cli._shutdown import run_until_stopped
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._actions.stream_plans import carry_out_trim, future_warning, trim_question

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core import Store, StreamEvent
    from alkstore_core.cli._params import Cutoff

PAGE: Final = 100
POLL_INTERVAL_S: Final = 0.25
"""How often `--follow` polls for new events. A read that finds none is cheap."""


@click.group(commands=COMMANDS)
def stream() -> None:
    """Read and trim streams, and control consumers."""


@stream.command(short_help="Print the events of a stream.")
@click.argument("name", metavar="STREAM")
@click.option("first", "--from", type=OFFSET, metavar="OFFSET", help="The first offset to show.")
@click.option("--consumer", metavar="NAME", help="Start after this consumer's saved offset.")
@click.option(
    "--limit", type=Integer(1), metavar="N", help="Maximum number of events.  [default: 100]"
)
@click.option("--follow", "-f", is_flag=True, help="Keep printing new events until Ctrl-C.")
@json_option
@url_option
def read(
    name: str,
    url: str | None,
    first: int | None,
    consumer: str | None,
    limit: int | None,
    *,
    follow: bool,
    as_json: bool,
) -> None:
    """Print the events of STREAM in order, by default from the start.

    No consumer's offset changes. With --json, each event is one line.
    """
    if first is not None and consumer is not None:
        raise click.UsageError("--from and --consumer are mutually exclusive")
    if limit is None and not follow:
        limit = PAGE
    reading = functools.partial(
        _read, url, name, first, consumer, limit, follow=follow, as_json=as_json
    )
    if follow:
        run_until_stopped(lambda _: reading())
    else:
        asyncio.run(reading())


@stream.command()
@click.argument("name", metavar="STREAM")
@click.option("--to", "horizon", type=OFFSET, metavar="OFFSET", help="The last offset to delete.")
@click.option(
    "--consumed", is_flag=True, help="Delete the events that every consumer has processed."
)
@click.option(
    "--older-than",
    type=PastMoment(),
    help="Delete the events before an age such as 30d, or a time, but keep unread ones.",
)
@click.option("--include-unread", is_flag=True, help="With --older-than, delete unread events too.")
@yes_option
@json_option
@url_option
async def trim(
    name: str,
    url: str | None,
    horizon: int | None,
    older_than: Cutoff | None,
    *,
    consumed: bool,
    include_unread: bool,
    yes: bool,
    as_json: bool,
) -> None:
    """Permanently delete the oldest events of STREAM."""
    if (consumed or older_than is not None) == (horizon is not None):
        raise click.UsageError("pass either --to OFFSET or --consumed, or else --older-than AGE")
    if include_unread and (consumed or older_than is None):
        raise click.UsageError("--include-unread applies only to --older-than")
    keep_unread = horizon is None and not include_unread
    async with opened(url) as store:
        handle = store.stream(name)
        if not (await handle.bounds()).count:
            await mention_absence(store, "stream", name)
        if older_than is not None:
            cutoff = older_than.as_datetime(await store.now())
            if warning := await future_warning(store, cutoff):
                say(warning)
            found = await Fleet(store).trim_stream(
                name, older_than=cutoff, keep_unread=keep_unread, dry_run=True
            )
            horizon = found.horizon
        elif horizon is None:
            if not (positions := await handle.consumers()):
                raise click.UsageError(f"stream {name!r} has no consumer; use --to OFFSET")
            horizon = min(position.offset for position in positions)
        trimmed = 0
        if question := await trim_question(store, name, horizon):
            ask(shown(question), yes=yes)
            trimmed = await carry_out_trim(store, name, horizon, keep_unread=keep_unread)
    fields = {"stream": name, "horizon": horizon, "trimmed": trimmed}
    report(f"{some(trimmed, 'event')} deleted", fields, as_json=as_json)


async def _read(
    url: str | None,
    name: str,
    first: int | None,
    consumer: str | None,
    limit: int | None,
    *,
    follow: bool,
    as_json: bool,
) -> None:
    async with opened(url) as store:
        handle = store.stream(name)
        position = max((first or 0) - 1, 0)
        if consumer is not None:
            position = await handle.get_offset(consumer)
        if not (await handle.bounds()).count:
            await mention_absence(store, "stream", name)
        saved = 0 if consumer is None else position
        checkpoint = Checkpoint(store._runtime, name, consumer or "", saved)  # noqa: SLF001 - internal to core.
        last: StreamEvent | None = None
        left = limit
        while left is None or left > 0:
            size = PAGE if left is None else min(PAGE, left)
            page = await handle.read_since(position, size)
            if not await checkpoint.verify(last):
                raise DatabaseError(
                    f"a failover or restore lost commits at or before offset {position}; "
                    "read again from an earlier offset"
                )
            await _print(store, page, as_json=as_json, by_line=follow)
            if page:
                last = page[-1]
                position = last.offset
                left = None if left is None else left - len(page)
            if len(page) < size:
                if not follow:
                    return
                await asyncio.sleep(POLL_INTERVAL_S)


async def _print(
    store: Store, page: Sequence[StreamEvent], *, as_json: bool, by_line: bool
) -> None:
    if as_json:
        for event in page:
            emit(value_fields(event))
    elif by_line:
        for event in page:
            key = "" if event.key is None else f"{shown(event.key)}  "
            click.echo(f"{event.offset}  {key}{payload_line(event.payload)}")
    elif page:
        show(_sheet(page, await store.now()))


def _sheet(page: Sequence[StreamEvent], now: int) -> Sheet:
    rows = [
        (
            str(event.offset),
            until(event.created_at, now),
            event.key or "-",
            payload_line(event.payload),
        )
        for event in page
    ]
    columns = [
        Column("offset", right=True),
        Column("published"),
        Column("key", long=True),
        Column("payload", long=True),
    ]
    return Sheet("", columns, rows)
