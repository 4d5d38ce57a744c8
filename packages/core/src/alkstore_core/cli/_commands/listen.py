"""The `listen` command, which prints a channel's notifications."""

from __future__ import annotations

import asyncio
import time

import click

from alkstore_core.cli._errors import Refused, say
from alkstore_core.cli._open_store import opened
from alkstore_core.cli._params import Integer, Seconds, json_option, url_option
from alkstore_core.cli._render.escaping import shown
from alkstore_core.cli._render.numbers import iso_time
from alkstore_core.cli._render.output import report
from alkstore_core.cli._shutdown import run_until_stopped


@click.command(short_help="Print a channel's notifications.")
@click.argument("channel")
@click.option("--count", type=Integer(1), metavar="N", help="Exit after this many notifications.")
@click.option("--timeout", type=Seconds(), help="Exit with status 1 after this long.")
@json_option
@url_option
def listen(
    channel: str, url: str | None, count: int | None, timeout: int | None, *, as_json: bool
) -> None:
    """Print a line for each notification on CHANNEL, until Ctrl-C.

    Payloads are not shown, and several notifications may be merged into one line. The channel
    `__alkstore_listener_reconnected__` appears after a lost connection.
    """
    try:
        run_until_stopped(lambda _: _listen(url, channel, count, timeout, as_json=as_json))
    except TimeoutError:
        raise Refused(f"timed out after {timeout} s") from None


async def _listen(
    url: str | None, channel: str, count: int | None, seconds: int | None, *, as_json: bool
) -> None:
    async with asyncio.timeout(seconds), opened(url) as store, store.listen(channel) as wakes:
        say(f"listening to {channel!r}")
        seen = 0
        async for wake in wakes:
            now = int(time.time())
            text = f"{iso_time(now)}  {shown(wake.channel)}"
            report(text, {"at": now, "channel": wake.channel}, as_json=as_json)
            seen += 1
            if seen == count:
                return
