"""The command-line reference: its examples work, and it lists every command."""

import re

from click import Group
from walks import surroundings, walk

from alkstore_core.cli._root import root
from wheelhouse import ROOT

PAGE = ROOT / "docs/reference/command-line.md"


def test_the_pages_commands_print_what_it_shows(tmp_path):
    """The shell examples in the manual's page about the command line are run in order, in one
    shell. Each prints the output that the page shows.
    """
    here = tmp_path / "newcomer"
    here.mkdir()
    environment = surroundings(tmp_path)
    # What it installs is here already.
    errors = walk(PAGE, tmp_path, here, environment, patience=110)
    assert "Traceback" not in errors


def test_the_page_lists_every_command():
    """The command-line page's table lists exactly the CLI's commands and subcommands."""
    table = PAGE.read_text().partition("| To | Commands |\n")[2].partition("\n\n")[0]
    listed = [re.split("[ /]", each) for each in re.findall("`(.+?)`", table)]
    assert {name: set(parts) for name, *parts in listed} == {
        name: set(command.commands if isinstance(command, Group) else ())
        for name, command in root.commands.items()
    }
