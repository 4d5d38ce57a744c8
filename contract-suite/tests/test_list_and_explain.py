"""`alkstore-contract list` and `explain`, and the help of `bench`."""

import json
import os
import shlex
import subprocess
import sys

import pytest
from fake_kit import IDS

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("arguments", [("list",), ("list", "--json"), ("explain", "fake.second")])
def test_a_closed_stdout_is_not_an_error(place, arguments):
    """`alkstore-contract list` and `alkstore-contract explain` are run with stdout closed. Each
    exits with 0 and prints nothing to stderr.
    """
    command = shlex.join((sys.executable, "-m", "alkstore_contract.cli", *arguments))
    done = subprocess.run(
        f"{command} >&-",
        shell=True,
        check=False,
        env=os.environ | {"PYTHONPATH": f"{place.kit}{os.pathsep}{place.engine_home}"},
        stderr=subprocess.PIPE,
        text=True,
    )
    assert (0, "") == (done.returncode, done.stderr)


def test_list_prints_the_properties(place):
    """`alkstore-contract list` prints the contract properties that the suite checks, as text,
    Markdown or JSON.
    """
    assert "The first holds." in place.cli("list", check=0)[1]
    rows = place.cli("list", "--markdown", check=0)[1].splitlines()
    assert "| `fake.first` | The first holds. | Names | 1.0 |  |" == rows[2]
    listed = json.loads(place.cli("list", "--json", check=0)[1])
    assert IDS == [entry["id"] for entry in listed]


def test_explain_describes_a_property(place):
    """`alkstore-contract explain ID` prints details of the contract property with that id, such as
    its description and source code. For an unknown id, the command exits with 2.
    """
    _, said = place.cli("explain", "fake.second", check=0)
    for part in (
        "The second holds three times.",
        "Names",
        "1.0",
        "required methods",
        "1, 2, 3",
        "async def second",
    ):
        assert part in said
    place.cli("explain", "fake.fourth", check=2)


def test_bench_has_its_own_help(place):
    """`alkstore-contract bench --help` lists the benchmark's own options."""
    _, said = place.cli("bench", "--help", check=0)
    assert "--quick" in said
