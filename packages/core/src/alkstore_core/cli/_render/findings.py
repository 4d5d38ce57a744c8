"""Findings as the commands print them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from rich.text import Text

from alkstore_core.cli._render.escaping import safe
from alkstore_core.cli._target import ref_id, suggested

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from rich.console import Console, ConsoleOptions, RenderableType, RenderResult

    from alkstore_core.fleet import FleetFinding

SHOWN: Final = 8
"""How many findings `status` and `top` show."""

_STYLES: Final = {"ok": "green", "info": "cyan", "warning": "yellow", "error": "bold red"}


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
    """Prints each severity beside its code and message, without padding the lines."""

    def __init__(self, rows: Iterable[tuple[str, str, str]]) -> None:
        self._rows = list(rows)

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        indent = max(len(severity) for severity, _, _ in self._rows) + 2
        for severity, code, message in self._rows:
            text = Text.assemble((f"{code}: ", "dim"), safe(message))
            for place, line in enumerate(text.wrap(console, max(options.max_width - indent, 1))):
                line.rstrip()
                label = "" if place else severity
                yield Text.assemble((label.ljust(indent), _STYLES[severity]), line)


def attention_section(found: Sequence[FleetFinding]) -> Iterator[RenderableType]:
    """Yield the heading and lines of the worst findings, or nothing if there are none."""
    if found:
        yield Text("Needs attention", style="bold cyan")
        yield FindingLines((each.severity, each.code, message_of(each)) for each in found[:SHOWN])
    if rest := len(found[SHOWN:]):
        yield Text(f"and {rest} more; to list all, run: {suggested('doctor')}", style="dim")
