"""The page of the command line: what it shows works as it stands, and nothing is left out."""

import re

from click import Group
from walks import surroundings, walk

from alkstore_core.cli._root import root
from wheelhouse import ROOT

PAGE = ROOT / "docs/reference/command-line.md"


def test_walk(tmp_path):
    """Whoever follows the page in one shell sees what it prints."""
    here = tmp_path / "newcomer"
    here.mkdir()
    environment = surroundings(tmp_path)
    # What it installs is here already.
    errors = walk(PAGE, tmp_path, here, environment, patience=110)
    assert "Traceback" not in errors


def test_every_command_is_on_it():
    """The table lists exactly the commands and their subcommands."""
    table = PAGE.read_text().partition("| To | Commands |\n")[2].partition("\n\n")[0]
    listed = [re.split("[ /]", each) for each in re.findall("`(.+?)`", table)]
    assert {name: set(parts) for name, *parts in listed} == {
        name: set(command.commands if isinstance(command, Group) else ())
        for name, command in root.commands.items()
    }
