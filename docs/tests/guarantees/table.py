"""Read the table from the page, and reject anything in it that no probe checks."""

import re
from pathlib import Path

from guarantees.mechanisms import ROWS

PAGE = Path(__file__).parents[2] / "tasks/what-can-run-twice.md"
COLUMNS = ["Exception", "Timeout", "Deploy", "Crash", "Lost claim", "Lost commits"]
QUALIFIERS = {"`def`": "def", "`async def`": "async", "slow call": "slow_thread"}
"""The style that each qualifier names, in a cell such as "again (`def`: overlap)"."""

CELL = re.compile(r"(?P<word>[a-z ]+?)(?: \((?P<qualifier>[^:]+): (?P<other>[a-z ]+)\))?")
LINK = re.compile(r"\[([^]]+)\]\([^)]+\)")
NOTE_MARK = re.compile("[¹²³⁴⁵⁶⁷⁸⁹]")


def read_table(text):
    """Return the page's word for each style, as `table[column][row][style]`.

    Raises:
        ValueError: A column, row or word is unknown, or a column, row or cell is missing.
    """
    heading, _, *lines = [_cells(line) for line in text.splitlines() if line.startswith("|")]
    if heading != ["Mechanism", *COLUMNS]:
        raise ValueError(f"the columns must be {COLUMNS}, not {heading[1:]}")
    labels = [label for label, *_ in lines]
    if wrong := [label for label in {*labels, *ROWS} if labels.count(label) != (label in ROWS)]:
        raise ValueError(f"these rows must be once on the page, and in `mechanisms.ROWS`: {wrong}")
    table = {column: {} for column in COLUMNS}
    for label, *cells in lines:
        if len(cells) != len(COLUMNS):
            raise ValueError(f"the row {label!r} has {len(cells)} cells")
        for column, cell in zip(COLUMNS, cells, strict=True):
            table[column][label] = _words(ROWS[label], cell)
    return table


def _cells(line):
    plain = NOTE_MARK.sub("", LINK.sub(r"\1", line))
    return [cell.strip() for cell in plain.strip().strip("|").split("|")]


def _words(row, cell):
    """Return the word that a cell has for each of its row's styles."""
    if (match := CELL.fullmatch(cell)) is None:
        raise ValueError(f"cannot read the cell {cell!r}")
    words = dict.fromkeys(row.styles, match["word"])
    if match["qualifier"]:
        style = QUALIFIERS.get(match["qualifier"])
        if style not in row.styles or len(row.styles) == 1:
            raise ValueError(f"no probe of {row.mechanisms} has the qualifier in {cell!r}")
        words[style] = match["other"]
    if not set(words.values()) <= set(row.measure.value):
        raise ValueError(f"the cell {cell!r} may only have the words {row.measure.value}")
    return words
