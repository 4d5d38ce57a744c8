"""Print a job's log and stacks."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

import attrs
import click

from alkstore_core._display.formatting import frame_text, some
from alkstore_core._display.job_logs import UNFINISHED, numbered
from alkstore_core.cli._render.escaping import lines, shown
from alkstore_core.cli._render.numbers import iso_time
from alkstore_core.cli._render.output import emit

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from alkstore_core._display.job_logs import ShownRun
    from alkstore_core.fleet import Frame, LogLine


class LogPrinter:
    """Prints what each reading of a job's log adds to the earlier ones."""

    def __init__(self, *, as_json: bool, follow: bool) -> None:
        self._as_json, self._follows = as_json, follow
        self._seen: dict[object, tuple[str, Sequence[LogLine]]] = {}
        self._heading: object = None
        self.last_number = 0
        """The number of the latest run that was printed."""

    def print(self, runs: Iterable[ShownRun]) -> None:
        """Print the runs that have new lines or a new state."""
        before, self._seen, starts = self._seen, {}, Counter[float]()
        for run in runs:
            # A run's number changes if an overlapping run is stored before it.
            starts[start := run.log.started_at] += 1
            state, printed = before.get(key := (start, starts[start]), (None, ()))
            self._seen[key] = run.state, run.log.lines
            added = tuple(_new_lines(run.log.lines, printed))
            if not added and state == run.state:
                continue
            missed = max(run.number - self.last_number - 1, 0)
            self.last_number = max(self.last_number, run.number)
            log = attrs.evolve(run.log, lines=added, omitted_before=missed)
            if self._as_json:
                emit({"run": run.number, "state": run.state, **attrs.asdict(log)})
            else:
                for text in self._text(run._replace(log=log), has_heading=key != self._heading):
                    click.echo(text)
            self._heading = key

    def _text(self, run: ShownRun, *, has_heading: bool) -> Iterator[str]:
        number, state, log = run
        if log.omitted_before:
            yield f"-- {some(log.omitted_before, 'run')} omitted"
        if has_heading:
            start = f"started {iso_time(int(log.started_at))} on {shown(log.worker or '-')}"
            yield f"-- run {number} ({state}): attempt {log.attempt}, {start}"
        for line in log.lines:
            if line.omitted_before:
                yield f"-- {some(line.omitted_before, 'line')} omitted"
            step = "" if line.step is None else f" [{line.step}]"
            source = shown(f"{line.level} {line.logger}{step}")
            # Mark a message's further lines, so that none can pass for another record or a frame.
            message = lines(line.message).replace("\n", "\n  | ")
            yield f"{iso_time(int(line.time))} {source}: {message}"
        if state == "unfinished":
            yield f"-- {UNFINISHED}"
        if not (self._follows and state == "running"):
            yield from stack_lines(log.stacks, int(log.saved_at))


def _new_lines(stored: Sequence[LogLine], printed: Sequence[LogLine]) -> Iterator[LogLine]:
    """Yield the lines that an earlier reading lacks, each with how many were missed before it."""
    last = sum(line.omitted_before + 1 for line in printed)
    for number, line in numbered(stored):
        if number > last:
            yield attrs.evolve(line, omitted_before=number - last - 1)
            last = number


def stack_lines(stacks: Iterable[Iterable[Frame]], at: int) -> Iterator[str]:
    """Yield a heading for each stack, and a line for each of its frames."""
    for stack in stacks:
        yield f"-- stack as of {iso_time(at)}, most recent call last"
        yield from (f"--   {frame_text(frame)}" for frame in stack)
