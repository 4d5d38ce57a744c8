"""Findings as the commands print them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from rich.text import Text

from alkstore_core.cli._render.escaping import safe
from alkstore_core.cli._target import ref_id, suggested
from alkstore_core.fleet._findings import by_severity

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from rich.console import Console, ConsoleOptions, RenderableType, RenderResult

    from alkstore_core.fleet import FleetFinding

SHOWN: Final = 8
"""How many findings `status` and `top` show."""

_STYLES: Final = {
    "ok": "green",
    "info": "cyan",
    "warning": "yellow",
    "error": "bold red",
    "ignored": "dim",
}


def message_of(found: FleetFinding) -> str:
    """Return a finding with its advice and its commands."""
    advice = found.advice or ("run" if found.commands and found.severity == "warning" else "")
    text = f"{found.text}; {advice}" if advice else found.text
    if ref := found.blocker or found.job:
        text += f" (its ref is {ref_id(ref)})"
    if found.commands:
        text += f": {'; '.join(map(suggested, found.commands))}"
    return text


class FindingLines:
    """Prints each severity beside its code and message, without padding the lines.

    With `brief`, a message is cut at the end of its first line.
    """

    def __init__(self, rows: Iterable[tuple[str, str, str]], *, brief: bool = False) -> None:
        self._rows, self._is_brief = list(rows), brief

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        indent = max(len(severity) for severity, _, _ in self._rows) + 2
        for severity, code, message in self._rows:
            text = Text.assemble((f"{code}: ", "dim"), safe(message))
            width = max(options.max_width - indent, 1)
            lines = text.wrap(
                console,
                width,
                overflow="ellipsis" if self._is_brief else "fold",
                no_wrap=self._is_brief,
            )
            for place, line in enumerate(lines):
                line.rstrip()
                label = "" if place else severity
                yield Text.assemble((label.ljust(indent), _STYLES[severity]), line)


def attention_section(
    found: Sequence[FleetFinding], *, brief: bool = False
) -> Iterator[RenderableType]:
    """Yield the heading and lines of the worst findings, or nothing if there are none."""
    if found:
        yield Text("Needs attention", style="bold cyan")
        worst = sorted(by_severity(found)[:SHOWN], key=found.index)
        rows = ((each.severity, each.code, message_of(each)) for each in worst)
        yield FindingLines(rows, brief=brief)
    if rest := len(found[SHOWN:]):
        yield Text(f"and {rest} more; to list all, run: {suggested('doctor')}", style="dim")
