"""Read the table from the page, and reject anything in it that no probe checks."""

import re
from pathlib import Path

from guarantees.mechanisms import ROWS

PAGE = Path(__file__).parents[2] / "tasks/what-can-run-twice.md"
COLUMNS = ["Exception", "Timeout", "Deploy", "Crash", "Lost claim", "Lost commits"]
LINK = re.compile(r"\[([^]]+)\]\([^)]+\)")
NOTE_MARK = re.compile("[¹²³⁴⁵⁶⁷⁸⁹]")


def read_table(text):
    """Return the page's words, as `table[column][row]`.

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
            if cell not in (words := ROWS[label].measure.value):
                raise ValueError(f"the cell {cell!r} may only have the words {words}")
            table[column][label] = cell
    return table


def _cells(line):
    plain = NOTE_MARK.sub("", LINK.sub(r"\1", line))
    return [cell.strip() for cell in plain.strip().strip("|").split("|")]
