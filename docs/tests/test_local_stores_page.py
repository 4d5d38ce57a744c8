"""The commands and the binding on the local stores' pages are valid."""

import re
import shlex

import pytest

from alkstore_localstores.bindings import queue_binding
from alkstore_localstores.cli import parser
from wheelhouse import ROOT

SERVER = ROOT / "docs/reference/local-queue-server.md"
PAGES = (SERVER, ROOT / "docs/reference/localkv.md", ROOT / "docs/reference/localqueue.md")


def commands():
    """Return each line of a page that calls the command line."""
    return [
        pytest.param(line, id=f"{page.stem}:{line}")
        for page in PAGES
        for line in re.findall(r"^alkstore-localstores (.+)$", page.read_text(), re.MULTILINE)
    ]


@pytest.mark.parametrize("line", commands())
def test_each_documented_command_parses(line):
    """Each `alkstore-localstores` command line that the documentation shows is accepted by that
    program's argument parser.
    """
    assert parser().parse_args(shlex.split(line, comments=True)).run


def test_the_documented_environment_variable_gives_the_queues_url():
    """The manual's page on the local queue server has an `export` line, which sets an environment
    variable to the address of a queue named `jobs`. With that variable, `queue_binding("jobs")`
    returns that queue's URL as its endpoint.
    """
    (shown,) = re.findall(r"^export (\w+_BINDING=.+)$", SERVER.read_text(), re.MULTILINE)
    (assignment,) = shlex.split(shown)
    name, _, value = assignment.partition("=")
    binding = queue_binding("jobs", {name: value})
    assert binding.endpoint == "http://127.0.0.1:8071/queues/jobs"
