"""Help, version and shell completion of the `alkstore` command."""

import re

import click
import pytest
from cli_invocation import run

from alkstore_core import (
    __version__,
)
from alkstore_core.cli._root import PARTS


@pytest.mark.parametrize("group", [(), ("dead",), ("schedules",), ("stream",)])
def test_no_summary_of_a_command_is_cut(group):
    """Each fits beside the command's name on a terminal of 80 columns."""
    listed = run(*group, "--help", COLUMNS="80").stdout.partition("Commands:")[2]

    assert listed.count("\n") > 3
    assert "..." not in listed
    assert all(re.match(r"  \w", line) for line in listed.splitlines()[1:])


def test_no_help_shows_a_range_of_numbers():
    """A number is an INTEGER, and what it may be is said where it is wrong."""
    for arguments in (["jobs"], ["enqueue"], ["dead", "show"], ["doctor"], ["web"]):
        text = run(*arguments, "--help").stdout
        assert "INTEGER" in text or "ID" in text
    for part in PARTS:
        assert "<=x" not in run(part.name, "--help").stdout


def test_version():
    """That of the package."""
    assert f"alkstore, version {__version__}\n" == run("--version").stdout


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_completion(shell):
    """A script for each shell that asks this very command."""
    assert "_ALKSTORE_COMPLETE" in run("completion", shell).stdout


def test_what_a_shell_completes():
    """The script's question is answered with the parts of the command."""
    done = run(_ALKSTORE_COMPLETE="bash_complete", COMP_WORDS="alkstore d", COMP_CWORD="1")

    assert {"plain,dead", "plain,doctor"} == set(done.stdout.split())


@pytest.mark.parametrize("part", PARTS, ids=lambda part: part.name)
def test_every_part_has_its_help(part):
    """With a sentence of its own for each option but --help."""
    commands = part.commands.values() if isinstance(part, click.Group) else [part]

    assert part.help
    assert 0 == run(part.name, "-h").exit_code
    for command in commands:
        assert command.help
        for option in command.params:
            assert isinstance(option, click.Argument) or option.help, (command.name, option.name)
