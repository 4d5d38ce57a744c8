"""Every test belongs to a tier, and some `make` target runs it."""

import configparser
import itertools
import re
import sys
from argparse import Namespace
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parents[1]))

from run_tests import ROOT, SEPARATE_SUITES, TIERS, selection

TOX = configparser.ConfigParser(interpolation=None)
TOX.read(ROOT / "tox.ini")
NEED_THE_INTERNET = {"celery-upstream", "links", "prereleases"}
MEASURE_THE_TESTS = {"coverage", "mutation"}
SUITES = [
    *ROOT.glob("*/tests"),
    *ROOT.glob("packages/*/tests"),
    *(ROOT / "packages/core/tests" / name for name in sorted(SEPARATE_SUITES - {"windows"})),
]


def sections():
    """Map each environment to its section of `tox.ini`."""
    found = {}
    for title in TOX.sections():
        if match := re.fullmatch(r"testenv:([\w-]*)(?:\{(.*)\})?", title):
            found |= {match[1] + end: TOX[title] for end in (match[2] or "").split(",")}
    return found


def listed(variable):
    """Return the environments in a variable of the Makefile."""
    text = (ROOT / "Makefile").read_text().replace("\\\n", "").replace("$(WINDOWS)", "windows")
    words = set(re.search(rf"^{variable} = (.*)", text, re.MULTILINE)[1].split())
    return words - {"$(REPEATS)"} | listed("REPEATS") if "$(REPEATS)" in words else words


@pytest.mark.parametrize(("alone", "repeat", "slow"), list(itertools.product([0, 1], repeat=3)))
def test_markers_choose_the_tier(alone, repeat, slow):
    """A `repeat` runs only for a release. Any other test runs in CI, and in `make test` too unless
    it is `slow` or `alone`. No tier runs a test twice.
    """

    def selects(tier, is_alone):
        options = Namespace(tier=tier, alone=is_alone, marked=None, mentioning=None)
        return eval(selection(options)[0], {"alone": alone, "repeat": repeat, "slow": slow})

    expected = {"release"} if repeat else {"all"} if slow and not alone else {"quick", "all"}
    assert {tier for tier in TIERS if selects(tier, alone)} == expected
    assert not any(selects(tier, not alone) for tier in TIERS)
    assert "alone" not in TOX["tox"]["env_list"].split()


def test_every_environment_is_in_a_tier():
    """The Makefile names only environments that exist, and leaves out only the known ones."""
    in_tiers = listed("ALL") | listed("RELEASE")
    others = {name for name in sections().keys() - in_tiers if "-py3" not in name}
    assert in_tiers <= sections().keys()
    assert others == NEED_THE_INTERNET | MEASURE_THE_TESTS
    assert set(TOX["tox"]["env_list"].split()) - listed("ALL") == {"core"}


@pytest.mark.parametrize("suite", [str(suite.relative_to(ROOT)) for suite in SUITES])
def test_every_suite_follows_the_tier(suite):
    """Each suite has an environment that takes its tier from `make`, in CI and for a release."""
    names = {
        name
        for name, section in sections().items()
        for command in section["commands"].splitlines()
        if suite in command.split() and not {"--tier", "--alone"} & set(command.split())
    }
    assert names & (listed("ALL") | {"core"}) & listed("REPEATS")


def test_every_test_with_a_full_size_runs_at_it():
    """The environment `full-size` lists each file whose tests can scale."""
    scales = re.compile(r"\bif FULL\b|\bscaled\(|ALKSTORE_TEST_FULL")
    files = {
        str(path.relative_to(ROOT))
        for path in ROOT.glob("packages/*/tests/**/test_*.py")
        if path.parent.name != "compat" and scales.search(path.read_text())
    }
    assert files == set(re.findall(r"\S+\.py", sections()["full-size"]["commands"]))
