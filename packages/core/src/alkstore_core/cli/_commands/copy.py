"""The `copy` command, which copies a store to another database."""

from __future__ import annotations

import asyncio
import contextlib
import os
from pathlib import Path
from typing import TYPE_CHECKING, Final

import attrs
import click
from rich.progress import (
    BarColumn,
    MofNCompleteColumn,
    Progress,
    ProgressColumn,
    TextColumn,
    TimeElapsedColumn,
)
from rich.text import Text

from alkstore_core import Closed, DatabaseError, copy_store
from alkstore_core.cli._commands.copy_map import atomic_file
from alkstore_core.cli._errors import NotWritten, say
from alkstore_core.cli._open_store import file_of, opened
from alkstore_core.cli._params import Integer, json_option
from alkstore_core.cli._render.numbers import count
from alkstore_core.cli._render.output import emit, new_console, show
from alkstore_core.cli._render.tables import Column, Sheet
from alkstore_core.copying._checks import KINDS, check_two_files

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

    from rich.progress import TaskID

    from alkstore_core import CopyProgress, CopyReport

_WIDE: Final = 60
"""The narrowest terminal, in columns, that has room for a progress bar."""


@click.command(name="copy", short_help="Copy a store to another database.")
@click.argument("source", metavar="SRC")
@click.argument("target", metavar="DST")
@click.option(
    "map_file",
    "--map",
    type=click.Path(dir_okay=False, path_type=Path),
    metavar="FILE",
    help="Write the old and new job ids and event offsets as JSON lines.",
)
@click.option(
    "--batch",
    type=Integer(1, 100_000),
    default=1000,
    show_default=True,
    help="Rows per transaction.",
)
@json_option
def copy(source: str, target: str, map_file: Path | None, batch: int, *, as_json: bool) -> None:
    """Copy jobs, events, consumers, schedules and task state from SRC to DST, and verify them.

    Each is a URL, or @NAME to read the URL from an environment variable. DST must be empty or an
    unfinished copy of SRC. Stop all processes that use either store first. To resume an
    interrupted copy, run the same command again. A refused copy exits with status 1.
    """
    report = asyncio.run(_copy(_url(source), _url(target), map_file, batch))
    if as_json:
        emit({**attrs.asdict(report), "digests": dict(report.digests)})
    else:
        _show(report)


def _url(given: str) -> str:
    if not given.startswith("@"):
        return given
    url = os.environ.get(given[1:])
    if not url:
        raise click.UsageError(f"the environment has no {given[1:]!r} with a URL in it")
    return url


async def _copy(source: str, target: str, map_file: Path | None, batch: int) -> CopyReport:
    # Check before opening either store, because opening one can write to it.
    check_two_files(*(str(file_of(url) or "") for url in (source, target)))
    report = None
    try:
        # Open the `--map` file first, so that a bad path fails before the target is created.
        with atomic_file(map_file, (source, target)) as file:
            async with opened(source) as old, opened(target, create=True) as new:
                with _progress() as on_progress:
                    try:
                        report = await copy_store(
                            old, new, map_to=file, progress=on_progress, batch=batch
                        )
                    except (asyncio.CancelledError, Closed, DatabaseError, NotWritten):
                        say("the copy is incomplete; run the same command again to resume it")
                        raise
    except NotWritten:
        if report is not None:
            say("the copy is complete, but its map is not; run the same command again")
        raise
    return report


@contextlib.contextmanager
def _progress() -> Generator[Callable[[CopyProgress], object] | None]:
    console = new_console(err=True)
    if not console.is_terminal:
        yield None
        return
    wide = console.width >= _WIDE
    columns: list[ProgressColumn] = [TextColumn("{task.description}"), MofNCompleteColumn()]
    columns += [BarColumn(bar_width=None), TimeElapsedColumn()] if wide else []
    with Progress(*columns, console=console, expand=wide) as bars:
        tasks: dict[tuple[str, str], TaskID] = {}

        def end_reading() -> None:
            for task in bars.tasks:
                if task.total is None:
                    bars.update(task.id, total=task.completed)

        def on_progress(at: CopyProgress) -> None:
            key = (at.step, at.kind)
            if key not in tasks:
                end_reading()
                name = f"{at.step} {at.kind.replace('_', ' ')}"
                tasks[key] = bars.add_task(name, total=at.total)
            bars.update(tasks[key], completed=at.done, total=at.total)

        yield on_progress
        end_reading()


def _show(report: CopyReport) -> None:
    columns = [Column("kind"), Column("copied", right=True), Column("sha256", long=True)]
    rows = [
        (kind.replace("_", " "), count(getattr(report, kind)), report.digests.get(kind, "-"))
        for kind in KINDS
    ]
    rows.append(("records", count(report.records), "-"))
    if report.finished_jobs:
        rows.append(("finished jobs", count(report.finished_jobs), "-"))
    show(Sheet("", columns, rows))
    how = " (begun by an earlier run)" if report.resumed else ""
    show(Text(f"The copy is complete and verified.{how}"))
