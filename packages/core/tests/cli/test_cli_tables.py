"""Tables adapt to the width of the terminal, and truncate only long text."""

import io

import pytest
from rich.cells import cell_len
from rich.console import Console

from alkstore_core.cli._render.tables import Column, Sheet

NAMES = ["mail", "a queue with a long name", "漢字"]


def drawn(sheet, width):
    """Return the lines of a table as printed on a terminal of this width."""
    file = io.StringIO()
    Console(file=file, width=width, markup=False, highlight=False).print(sheet)
    return file.getvalue().splitlines()


@pytest.fixture
def sheet():
    """A table whose rows have a name, two numbers and a long error text."""
    columns = [
        Column("name", long=True, wrap=True),
        Column("ready", right=True),
        Column("oldest", right=True),
        Column("error", long=True),
    ]
    return Sheet("Queues", columns, [(name, "1,000", "5m", "x" * 300) for name in NAMES])


def test_no_line_is_wider_than_the_terminal(sheet):
    """The command line prints a table on terminals from 12 to 200 columns wide. No line is wider
    than the terminal, and every number and every short name is still shown in full.
    """
    for width in (*range(12, 70), 80, 200):
        lines = drawn(sheet, width)

        assert width >= max(map(cell_len, lines))
        text = "".join("".join(lines).split())
        assert len(NAMES) == text.count("1,000") == text.count("5m")
        assert all("".join(name.split()) in text for name in NAMES[::2])


def test_columns_are_aligned_without_trailing_spaces():
    """A table that just fits has its numbers on the right. With one column less it is a list."""
    columns = [Column("id", right=True), Column("state")]
    sheet = Sheet("", columns, [("7", "dead"), ("1,000", "pending")])

    assert ["   id  state", "    7  dead", "1,000  pending"] == drawn(sheet, 14)
    assert ["7", "  state dead"] == [line.rstrip() for line in drawn(sheet, 13)[:2]]


def test_only_long_columns_give_up_width():
    """A ref stays on one line, although it is wider than the error beside it may be."""
    columns = [Column("ref"), Column("error", long=True)]
    _, line = drawn(Sheet("", columns, [("r" * 32, "e" * 50)]), 54)

    assert "r" * 32 + "  " + "e" * 19 + "…" == line


def test_a_long_name_wraps_and_stays_complete():
    """A name is needed for the next command, so it is not truncated."""
    columns = [Column("name", long=True, wrap=True), Column("ready", right=True)]
    _, *lines = drawn(Sheet("", columns, [("n" * 50, "1")]), 27)

    assert ["n" * 20 + "      1", "n" * 20, "n" * 10] == lines


def test_a_wide_terminal_shows_a_table(sheet):
    """On a terminal that is 100 columns wide, the command line prints a table with column headings
    and one line per row. Text that is too long for its column ends with an ellipsis.
    """
    lines = drawn(sheet, 100)

    assert ["Queues", "name"] == [lines[0].strip(), lines[1].split()[0]]
    assert 5 == len(lines)
    assert lines[2].rstrip().endswith("…")


def test_a_narrow_terminal_shows_paragraphs(sheet):
    """On a terminal that is too narrow for a table of queues, the command line prints each row as a
    paragraph. The queue's name comes first, followed by the row's values, each labelled with its
    column heading.
    """
    lines = [line.rstrip() for line in drawn(sheet, 30)]

    assert ["mail", "  ready 1,000  oldest 5m"] == lines[1:3]
    assert lines[3].startswith("  error xxx")


def test_cells_are_escaped_and_markup_stays_text():
    """In a table cell, a terminal escape sequence is escaped and Rich markup is printed
    literally.
    """
    (_, line) = drawn(Sheet("", [Column("name")], [("\x1b[2J[bold]x[/bold]",)]), 80)

    assert r"\x1b[2J[bold]x[/bold]" == line.strip()
