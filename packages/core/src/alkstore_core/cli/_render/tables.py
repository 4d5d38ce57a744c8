"""Tables that become lists where the terminal is too narrow for them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from attrs import frozen
from rich.padding import Padding
from rich.table import Table
from rich.text import Text

from alkstore_core.cli._render.escaping import shown

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from rich.console import Console, ConsoleOptions, JustifyMethod, RenderResult

GAP: Final = 2
MIN_WIDTH: Final = 16
"""The minimum width of a `long` column. With less room, the table is printed as a list."""


@frozen
class Column:
    """A table column.

    `long` columns share the remaining width and truncate their text. With `wrap` they wrap it
    instead, which keeps names complete.
    """

    title: str
    right: bool = False
    long: bool = False
    wrap: bool = False


class Sheet:
    """A table with a title. Cells that are plain strings are escaped.

    Where the columns do not fit beside each other, each row becomes a paragraph that begins with
    its first cell.
    """

    def __init__(
        self, title: str, columns: Sequence[Column], rows: Iterable[Sequence[str | Text]]
    ) -> None:
        self._title = title
        self._columns = columns
        self._rows = [
            [cell if isinstance(cell, Text) else Text(shown(cell)) for cell in row] for row in rows
        ]

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        if self._title:
            yield Text(self._title, style="bold cyan")
        if self._least_width() > options.max_width:
            for row in self._rows:
                yield row[0] if row[0].style else Text.assemble(row[0], style="bold")
                fields = self._paragraph(row, options.max_width - GAP)
                yield Padding(fields, (0, 0, 0, GAP), expand=False)
            return
        for segments in console.render_lines(self._table(), options.update(height=None)):
            line = Text.assemble(*((each.text, each.style or "") for each in segments))
            line.rstrip()  # Rich pads each line to the width of the table.
            yield line

    def _least_width(self) -> int:
        """Return the width below which Rich would cut numbers short, or leave columns out."""
        total = GAP * (len(self._columns) - 1)
        for place, column in enumerate(self._columns):
            width = max([len(column.title), *(row[place].cell_len for row in self._rows)])
            total += min(width, MIN_WIDTH) if column.long else width
        return total

    def _table(self) -> Table:
        table = Table(box=None, padding=(0, 1), pad_edge=False, header_style="dim")
        for column in self._columns:
            justify: JustifyMethod = "right" if column.right else "left"
            table.add_column(column.title, justify=justify, no_wrap=not column.long)
        for row in self._rows:
            table.add_row(*map(_fitted, self._columns, row))
        return table

    def _paragraph(self, row: list[Text], room: int) -> Text:
        lines = [Text()]
        for column, cell in zip(self._columns[1:], row[1:], strict=True):
            pair = Text.assemble((f"{column.title} ", "dim"), cell)
            if column.long and not column.wrap:
                pair.truncate(room, overflow="ellipsis")
            if column.long or lines[-1].cell_len + GAP + pair.cell_len > room:
                lines.append(pair)
            elif lines[-1].cell_len:
                lines[-1].append_text(Text(" " * GAP)).append_text(pair)
            else:
                lines[-1].append_text(pair)
            if column.long:
                lines.append(Text())
        return Text("\n").join(line for line in lines if line.cell_len)


def _fitted(column: Column, cell: Text) -> Text:
    """Return a cell that wraps where it has too little room, or is truncated if its column is."""
    is_truncated = column.long and not column.wrap
    return Text.assemble(
        cell, no_wrap=is_truncated, overflow="ellipsis" if is_truncated else "fold"
    )
