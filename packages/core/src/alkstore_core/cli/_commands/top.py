"""The `top` command, which shows the status and keeps refreshing it."""

from __future__ import annotations

import asyncio
import contextlib
import sys
from typing import TYPE_CHECKING, Final

import click
from rich.console import Group
from rich.live import Live
from rich.text import Text

from alkstore_core import DatabaseError
from alkstore_core.cli._open_store import opened
from alkstore_core.cli._params import Duration, url_option
from alkstore_core.cli._render.dashboard import board
from alkstore_core.cli._render.escaping import safe, shown
from alkstore_core.cli._render.findings import attention_section
from alkstore_core.cli._render.numbers import iso_time
from alkstore_core.cli._render.output import new_console
from alkstore_core.cli._shutdown import run_until_stopped
from alkstore_core.cli._snapshots import Rates, Snapshot, take_snapshot
from alkstore_core.support.platforms import on_keys
from alkstore_core.support.urls import shown_url

if TYPE_CHECKING:
    from rich.console import Console, ConsoleOptions, RenderableType, RenderResult

    from alkstore_core import StopToken, Store

PAUSE_FACTOR: Final = 10
"""The pause between refreshes is at least this multiple of the last refresh's duration.

A refresh scans every row, so this limits the load on the database.
"""


@click.command(short_help="Show the status live.")
@click.option(
    "--interval",
    "-n",
    type=Duration(0.2, 3600),
    default=2.0,
    show_default=True,
    help="Time between refreshes. Increases if the database is slow.",
)
@url_option
def top(url: str | None, interval: float) -> None:
    """Show a live status with rates of change. Press q or Ctrl-C to quit."""
    console = new_console()
    if not console.is_terminal:
        raise click.UsageError("top needs a terminal; use alkstore status instead")
    run_until_stopped(lambda stop: _top(url, interval, console, stop))


async def _top(url: str | None, interval: float, console: Console, stop: StopToken) -> None:
    async with opened(url) as store:
        with _keys(stop), Live(console=console, screen=True, auto_refresh=False) as live:
            before: Snapshot | None = None
            while True:
                before, screen = await _next(store, before, shown(shown_url(url or "")))
                live.update(Screen(screen), refresh=True)
                took = 0.0 if before is None else before.took
                await asyncio.sleep(max(interval, took * PAUSE_FACTOR))


async def _next(
    store: Store, before: Snapshot | None, where: str
) -> tuple[Snapshot | None, RenderableType]:
    """Return a new snapshot and its rendering.

    If the database fails, return the previous snapshot, rendered below the error.
    """
    try:
        now = await take_snapshot(store)
    except DatabaseError as error:
        trouble = Text(f"cannot refresh, retrying: {safe(str(error))}", style="bold red")
        old = (
            []
            if before is None
            else [*attention_section(before.problems, brief=True), *board(before, None)]
        )
        return before, Group(trouble, *old)
    rates = None if before is None else Rates(before, now)
    when = iso_time(now.seen.at)
    head = Text.assemble(
        (where, "bold"), "  ", (when, "dim"), "  ", ("q quits", "dim"), overflow="ellipsis"
    )
    head.no_wrap = True
    sheets = [*attention_section(now.problems, brief=True), *board(now, rates)]
    return now, Group(head, *sheets) if sheets else Group(head, Text("the store is empty"))


class Screen:
    """Crops content to the terminal's height and shows how many lines are hidden."""

    def __init__(self, content: RenderableType) -> None:
        self._content = content

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        room = options.height or console.size.height
        unbound = options.update(height=None)
        lines = console.render_lines(self._content, unbound, pad=False)
        fits = len(lines) <= room
        for place, line in enumerate(lines if fits else lines[: room - 1]):
            if place:
                yield Text("\n", end="")
            yield from line
        if not fits:
            rest = len(lines) - room + 1
            yield Text(f"\n{rest} more lines: enlarge the window", style="dim", end="")


def _keys(stop: StopToken) -> contextlib.AbstractContextManager[None]:
    """Turn off key echo during the block, and trigger `stop` when q is pressed."""
    if not sys.stdin.isatty():
        return contextlib.nullcontext()
    return on_keys(lambda key: stop.stop() if key in {b"", b"q", b"Q"} else None)
