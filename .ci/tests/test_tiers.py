"""Every test belongs to a tier, and some `make` target runs it."""

import configparser
import itertools
import os
import re
import subprocess
import sys
from argparse import Namespace
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parents[1]))

import run_tests
import total
from run_tests import ROOT, SEPARATE_SUITES, TIERS, selection

TOX = configparser.ConfigParser(interpolation=None)
TOX.read(ROOT / "tox.ini")
NEED_THE_INTERNET = {"celery-upstream", "links", "prereleases"}
MEASURE_THE_TESTS = {"coverage", "mutation"}
# CI runs core's tests in `lowest`, and leaves the conformance suite's slow ones to a release.
SPLIT_OR_REPLACED = {"core", "contract-suite"}
IN_ONE_TIER = {"agents", "cluster", "windows"}
SUITES = [
    *ROOT.glob("*/tests"),
    *ROOT.glob("packages/*/tests"),
    *(ROOT / "packages/core/tests" / name for name in sorted(SEPARATE_SUITES - IN_ONE_TIER)),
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
    text = (ROOT / "Makefile").read_text().replace("\\\n", "")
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
    assert set(TOX["tox"]["env_list"].split()) - listed("ALL") == SPLIT_OR_REPLACED
    assert "contract-suite-quick" in listed("ALL")
    assert "contract-suite-slow" in listed("RELEASE")


@pytest.mark.parametrize("suite", [str(suite.relative_to(ROOT)) for suite in SUITES])
def test_every_suite_follows_the_tier(suite):
    """Each suite has an environment that takes its tier from `make`, in CI and for a release."""
    names = {
        name
        for name, section in sections().items()
        for command in section["commands"].splitlines()
        if suite in command.split() and not {"--tier", "--alone"} & set(command.split())
    }
    assert names & (listed("ALL") | SPLIT_OR_REPLACED) & listed("REPEATS")


def test_every_test_with_a_full_size_runs_at_it():
    """The environment `full-size` lists each file whose tests can scale."""
    scales = re.compile(r"\bif FULL\b|\bscaled\(|ALKSTORE_TEST_FULL")
    files = {
        str(path.relative_to(ROOT))
        for path in ROOT.glob("packages/*/tests/**/test_*.py")
        if path.parent.name != "compat" and scales.search(path.read_text())
    }
    assert files == set(re.findall(r"\S+\.py", sections()["full-size"]["files"]))


@pytest.mark.parametrize("arguments", ["", "-x"])
@pytest.mark.parametrize(
    ("target", "tier"), [("test", "quick"), ("test-all", "all"), ("test-release", "release")]
)
def test_each_target_names_its_tier(target, tier, arguments):
    """With the wrong tier, a target would pass without most of its tests. Only a release run
    without pytest options records its results.
    """
    command = ["make", "--dry-run", "--old-file=.venv/.dev", target, f"ARGS={arguments}"]
    printed = subprocess.check_output(command, cwd=ROOT, text=True)
    assert [tier] == re.findall(r"ALKSTORE_TEST_TIER=(\w+)", printed)
    assert ("release_tests.py" in printed) == (tier == "release" and not arguments)


def test_ci_runs_the_agents_without_their_plugin():
    """CI runs the tests of the monitoring agents, and pytest itself does not start ddtrace."""
    assert "agents" in listed("ALL")
    assert "-p no:ddtrace" in sections()["agents"]["commands"]


def test_ci_runs_every_python():
    """CI has an environment for each version from Python 3.11 to 3.15."""
    assert {"lowest", "django6", "mem-py313", "tasks-py314", "newest"} <= listed("ALL")


def test_every_test_marked_alone_runs():
    """The environment `alone` is in both longer tiers, and covers each suite with that marker."""
    marked = {str(s.relative_to(ROOT)) for s in SUITES if run_tests.select(s, "mark.alone")}
    commands = sections()["alone"]["commands"]
    paths = commands.replace("{[testenv]packages}", TOX["testenv"]["packages"]).split()
    assert marked - {".ci/tests"} <= set(paths)  # This file only mentions the marker.
    assert "alone" in listed("ALL") & listed("REPEATS")


def test_other_parts_of_a_release_fix_their_tier():
    """A part such as `behaviour` would otherwise select only repeats, and pass with none."""
    for name in listed("RELEASE") - listed("REPEATS"):
        for command in sections()[name]["commands"].splitlines():
            if "{[testenv]pytest" in command and not command.startswith(("!lowest:", "quick:")):
                assert "--tier all" in command


@pytest.fixture
def run_main(monkeypatch):
    """Return a function that runs the script for a tier of `make`, with a fake pytest."""

    def run_main(tier, *options, suite="sqlite", status=0):
        commands = []
        monkeypatch.setattr(run_tests, "run", lambda command, _: commands.append(command) or status)
        monkeypatch.setattr(sys, "argv", ["", suite, *options, f"packages/{suite}/tests", "--"])
        monkeypatch.setenv("ALKSTORE_TEST_TIER", tier)
        monkeypatch.setenv("TESTS_LAZY_GC", "inherited")
        return Namespace(status=run_tests.main(), command=commands[0])

    return run_main


@pytest.mark.parametrize("tier", TIERS)
def test_pytest_gets_the_tier_of_make(run_main, tier):
    """Pytest selects the tier that `make` names, and reports its progress."""
    assert {f"not alone and {TIERS[tier]}", "progress"} <= set(run_main(tier).command)


@pytest.mark.parametrize("tier", TIERS)
def test_a_failed_test_fails_each_tier(run_main, tier):
    """The script exits with 1 if pytest does."""
    assert run_main(tier, status=1).status == 1


@pytest.mark.parametrize(("tier", "status"), [("quick", 1), ("all", 1), ("release", 0)])
def test_only_repeats_may_be_missing(run_main, tier, status):
    """A run that selects no test fails, unless it looks for a suite's repeats."""
    assert run_main(tier, status=run_tests.NONE_SELECTED).status == status


def test_files_of_one_suite_share_a_run(monkeypatch):
    """Files of one suite run together, so that they keep both processes busy."""
    runs = {}
    monkeypatch.setattr(run_tests, "run", lambda command, name: runs.update({name: command}) or 0)
    monkeypatch.setenv("TESTS_LAZY_GC", "inherited")
    files = re.findall(r"\S+\.py", sections()["full-size"]["files"])
    monkeypatch.setattr(sys, "argv", ["", "full", "--tier", "all", *files, "--"])
    assert run_tests.main() == 0
    assert list(runs) == ["full-integration", "full-postgres", "full-sqlite"]
    given = [word for command in runs.values() for word in command if isinstance(word, Path)]
    assert given == [ROOT / file for file in files]


def test_timing_tests_run_one_at_a_time(run_main):
    """Tests marked `alone` get no second process."""
    assert "-n0" in run_main("all", "--alone").command


@pytest.mark.parametrize(("suite", "is_lazy"), [("sqlite", False), ("postgres", True)])
def test_suites_that_check_exits_collect_garbage(run_main, suite, is_lazy):
    """Child processes keep Python's defaults where a test may look for a leak at exit."""
    run_main("all", suite=suite)
    assert bool(os.environ["TESTS_LAZY_GC"]) == is_lazy


def test_workflows_and_guides_name_existing_environments():
    """Each `LEGS=` in a workflow or a contributor's guide still works."""
    patterns = ".github/workflows/*", "*.md", "docs/*/*.md", "packages/core/tests/*/*.md"
    text = "".join(path.read_text() for each in patterns for path in ROOT.glob(each))
    named = {name for found in re.findall(r'LEGS="?([\w,-]+)', text) for name in found.split(",")}
    assert named - sections().keys() == {"repeats"}


def test_the_summary_shows_measurements(tmp_path, monkeypatch, capsys):
    """The summary prints what a test has measured, since tox hides the output of a passing run."""
    monkeypatch.setattr(total, "RESULTS", tmp_path)
    properties = '<properties><property name="measured" value="3 s"/></properties>'
    (tmp_path / "cluster.xml").write_text(f'<testsuite tests="1">{properties}</testsuite>')
    assert total.main() == 0
    assert "Measured in cluster: 3 s" in capsys.readouterr().out


def test_a_run_without_any_test_fails(tmp_path, monkeypatch, capsys):
    """A mistyped filter selects no repeat in any suite. tox succeeds, but the summary fails."""
    monkeypatch.setattr(total, "RESULTS", tmp_path)
    (tmp_path / "tox.json").write_text('{"testenvs": {"mem": {}}}')
    assert total.main() == 0
    (tmp_path / "mem.xml").write_text('<testsuite tests="0"/>')
    assert total.main() == 1
    assert "No test was selected" in capsys.readouterr().out
