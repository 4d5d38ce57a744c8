"""The `stream` commands that list and control consumers."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any, Final, Literal, TypeVar

import attrs
import click

from alkstore_core.cli._errors import Refused, invalid_argument_as, say
from alkstore_core.cli._open_store import opened
from alkstore_core.cli._params import OFFSET, PastMoment, json_option, url_option, yes_option
from alkstore_core.cli._prompts import ask, mention_absence
from alkstore_core.cli._render.escaping import indented, shown
from alkstore_core.cli._render.numbers import age, count, some, until
from alkstore_core.cli._render.output import emit, report, show
from alkstore_core.cli._render.tables import Column, Sheet
from alkstore_core.cli._target import suggested
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._actions import stream_plans as plans
from alkstore_core.fleet._findings import operand

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Sequence

    from rich.text import Text

    from alkstore_core import Store
    from alkstore_core.cli._params import Cutoff
    from alkstore_core.fleet import ConsumerDetails

F = TypeVar("F", bound="Callable[..., Any]")

PAUSE_WAIT_S: Final = 15


def _names(command: F) -> F:
    """Add the arguments STREAM and CONSUMER."""
    return click.argument("stream")(click.argument("consumer")(command))


@click.command()
@click.argument("name", metavar="[STREAM]", required=False)
@json_option
@url_option
async def consumers(name: str | None, url: str | None, *, as_json: bool) -> None:
    """Show each consumer's state and lag, and the error that blocks it."""
    async with opened(url) as store:
        found, now = await Fleet(store).consumers(name), await store.now()
        absent = name and not found and await mention_absence(store, "stream", name)
    if as_json:
        emit({"consumers": [attrs.asdict(each) for each in found]})
    elif found:
        show(_sheet(found, now))
        for each in found:
            _print_failure(each, now)
    elif not absent:
        click.echo("no consumer has saved an offset", err=True)


@click.command(short_help="Pause a consumer.")
@_names
@json_option
@url_option
async def pause(stream: str, consumer: str, url: str | None, *, as_json: bool) -> None:
    """Ask CONSUMER to stop after its current event. The pause survives restarts."""
    async with _opened(url) as store:
        changed = await Fleet(store).pause_consumer(stream, consumer)
        if (await plans.find_consumer(store, stream, consumer)).state == "unknown":
            say("no worker has reported on this consumer, and your own loops ignore a pause")
    text = "pauses after its current event" if changed else "was already paused"
    _report(stream, consumer, text, {"paused": True, "changed": changed}, as_json=as_json)


@click.command(short_help="Resume a paused or stopped consumer.")
@_names
@json_option
@url_option
async def resume(stream: str, consumer: str, url: str | None, *, as_json: bool) -> None:
    """End the pause of CONSUMER. If it has stopped at an event, it tries that event again."""
    async with _opened(url) as store:
        changed = await Fleet(store).resume_consumer(stream, consumer)
    text = "is resumed" if changed else "was neither paused nor stopped"
    _report(stream, consumer, text, {"paused": False, "changed": changed}, as_json=as_json)


@click.command(short_help="Skip the event that blocks a consumer.")
@_names
@click.argument("offset", type=OFFSET)
@yes_option
@json_option
@url_option
async def skip(
    stream: str, consumer: str, offset: int, url: str | None, *, yes: bool, as_json: bool
) -> None:
    """Make CONSUMER skip the event at OFFSET, which must be the one that blocks it.

    `stream consumers` shows that offset. Repeating the command skips no second event.
    """
    async with _opened(url) as store:
        if (question := await plans.skip_question(store, stream, consumer, offset)) is not None:
            ask(shown(question), yes=yes)
        skipped = question is not None and await Fleet(store).skip_event(stream, consumer, offset)
    text = f"{'skips' if skipped else 'is already past'} the event at offset {offset}"
    _report(stream, consumer, text, {"offset": offset, "skipped": int(skipped)}, as_json=as_json)


@click.command(short_help="Move a consumer forwards or backwards.")
@_names
@click.option("--start", is_flag=True, help="Repeat all stored events.")
@click.option("--end", is_flag=True, help="Skip all stored events.")
@click.option("--offset", type=OFFSET, metavar="OFFSET", help="Continue after this offset.")
@click.option(
    "--since", type=PastMoment(), help="Continue with the first event since a time, or an age: 2h."
)
@yes_option
@json_option
@url_option
async def move(
    stream: str,
    consumer: str,
    url: str | None,
    offset: int | None,
    since: Cutoff | None,
    *,
    start: bool,
    end: bool,
    yes: bool,
    as_json: bool,
) -> None:
    """Change the saved offset of CONSUMER. Pause it first, and resume it afterwards."""
    given: list[Literal["start", "end"] | int | Cutoff | None] = [
        *("start" if start else None, "end" if end else None),
        *(offset, since),
    ]
    if len(targets := [each for each in given if each is not None]) != 1:
        raise click.UsageError("pass one of --start, --end, --offset OFFSET and --since TIME")
    (to,) = targets
    async with _opened(url) as store:
        target = to if isinstance(to, (str, int)) else to.as_datetime(await store.now())
        if warning := await plans.future_warning(store, target):
            say(warning)
        plan, question = await plans.plan_move(store, stream, consumer, target, PAUSE_WAIT_S)
        ask(shown(question), yes=yes)
        done = await Fleet(store).move_consumer(
            stream, consumer, plan.offset, previous=plan.previous
        )
        if (await plans.find_consumer(store, stream, consumer)).paused_at is not None:
            say(f"it is still paused: {suggested(f'stream resume {operand(stream, consumer)}')}")
    text = f"is at offset {done.offset}, and will {plans.move_effect(done)}"
    _report(stream, consumer, text, attrs.asdict(done), as_json=as_json)


@click.command(short_help="Remove a retired consumer.")
@_names
@yes_option
@json_option
@url_option
async def remove(stream: str, consumer: str, url: str | None, *, yes: bool, as_json: bool) -> None:
    """Delete the offset of CONSUMER, so that it no longer holds back trimming."""
    async with _opened(url) as store:
        ask(shown(await plans.removal_question(store, stream, consumer)), yes=yes)
        removed = await Fleet(store).remove_consumer(stream, consumer)
    _report(stream, consumer, "is removed", {"removed": removed}, as_json=as_json)


COMMANDS: Final = (consumers, move, pause, remove, resume, skip)


@contextlib.asynccontextmanager
async def _opened(url: str | None) -> AsyncGenerator[Store]:
    """Open the store for an action, which is refused if the consumer's state does not allow it."""
    with invalid_argument_as(Refused):
        async with opened(url) as store:
            yield store


def _sheet(found: Sequence[ConsumerDetails], now: int) -> Sheet:
    columns = [
        Column("stream", long=True, wrap=True),
        Column("consumer", long=True, wrap=True),
        Column("offset", right=True),
        Column("lag", right=True),
        Column("state"),
        Column("oldest", right=True),
        Column("advanced"),
        Column("worker", long=True, wrap=True),
    ]
    rows: list[Sequence[str | Text]] = [
        (
            *(each.stream, each.name, str(each.offset), count(each.lag, "yellow")),
            each.state + (", pause requested" if each.paused_at and each.state != "paused" else ""),
            age(None if each.oldest_unread_at is None else max(now - each.oldest_unread_at, 0)),
            "-" if each.advanced_at is None else until(min(each.advanced_at, now - 1), now),
            each.worker or "-",
        )
        for each in found
    ]
    return Sheet("", columns, rows)


def _print_failure(consumer: ConsumerDetails, now: int) -> None:
    if (failure := consumer.failure) is not None:
        heading = (
            f"consumer {consumer.name!r} of stream {consumer.stream!r} is blocked at offset "
            f"{failure.offset}, after {some(failure.attempts, 'attempt')} in "
            f"{age(max(now - failure.since, 0))}:"
        )
        command = f"stream skip {operand(consumer.stream, consumer.name)} {failure.offset}"
        click.echo(f"\n{shown(heading)}\n{indented(failure.traceback.rstrip())}")
        click.echo(f"To skip it: {shown(suggested(command))}")


def _report(stream: str, name: str, text: str, fields: dict[str, Any], *, as_json: bool) -> None:
    line = shown(f"consumer {name!r} of stream {stream!r} {text}")
    report(line, {"stream": stream, "consumer": name, **fields}, as_json=as_json)
