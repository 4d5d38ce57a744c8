"""Run pytest for one tox environment, once per suite: the packages' `conftest` modules clash.

    python .ci/run_tests.py NAME [options] PATH... -- [pytest options]

`make` sets ALKSTORE_TEST_TIER to one of `TIERS`, which selects the tests by their markers.
Each run writes a JUnit file to `.tox/results/` for `.ci/total.py`.

Environments run in parallel, which can starve a test that depends on real time. If only a few
tests fail and all of them are marked `realtime`, they run once more, and the summary names them.
Any other failure is final, so that no race is hidden. ALKSTORE_TEST_RETRY=off disables the retry.
"""

import argparse
import os
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree as ET

import resume
from total import RESULTS
from wheelhouse import ROOT

TIERS = {"quick": "not slow and not repeat", "all": "not repeat", "release": "repeat"}
PLUGINS = ("frozen_heap", "preloaded", "progress", "repeat_cases", "resume")
NONE_SELECTED = 5
MOST_RETRIES = 3
# Folders of tests that run only when they are named.
SEPARATE_SUITES = {"agents", "browser", "cluster", "compat", "integration", "windows"}
# These suites check how processes exit, so their children keep Python's defaults; see lazy_gc.py.
CHECK_EXITS = {ROOT / "packages" / name / "tests" for name in ("celery", "core", "sqlite")}


def select(path: Path, text: str | None) -> list[Path]:
    """Return the test files that contain a text; collecting the others takes seconds."""
    if text is None or path.is_file():
        return [path]
    matches = [
        f
        for f in sorted(path.rglob("*.py"))
        if f.relative_to(path).parts[0] not in SEPARATE_SUITES
        and text in f"{f.name}\n{f.read_text(encoding='utf-8')}"
    ]
    tests = [f for f in matches if f.name.startswith("test_")]
    # A shared fixture's parameter can carry a marker to tests in any file.
    return [path] if text.startswith("mark.") and tests != matches else tests


def suite_of(path: Path) -> Path:
    """Return the folder of the suite that has this file or folder."""
    return next(p for p in (path, *path.parents) if p.name in {"tests", *SEPARATE_SUITES})


def selection(options: argparse.Namespace) -> tuple[str, str | None]:
    """Return the marker expression of an environment, and a text that its test files contain."""
    if options.alone:  # None of these tests is quick.
        tier = "all" if options.tier == "quick" else options.tier
        return f"alone and {TIERS[tier]}", "mark.alone"
    marks = f"not alone and {TIERS[options.tier]}"
    if options.marked:
        return f"{marks} and {options.marked}", f"mark.{options.marked}"
    return marks, options.mentioning


def cases(report: Path, element: str) -> set[tuple[str, str]]:
    """Return the tests of a JUnit file that have this element; `.` matches every test."""
    return {
        (case.attrib["classname"], case.attrib["name"])
        for case in ET.parse(report).iter("testcase")  # noqa: S314 - our own pytest wrote it
        if case.find(element) is not None
    }


def run(command: list[str | Path], name: str) -> int:
    """Run pytest, retry a few failed `realtime` tests once, and return the exit status."""
    command = [*command, "-o", f"cache_dir={RESULTS / name}.cache"]
    first, retry = RESULTS / f"{name}.xml", RESULTS / f"{name}.retry"
    for stale in (first, retry):
        stale.unlink(missing_ok=True)
    status = subprocess.call([*command, "--cache-clear", f"--junitxml={first}"])
    if status != 1 or not first.exists():
        return status
    if cases(first, "error") or not cases(first, "failure"):
        # A shared fixture or the final check for leaks has failed. Any test may be the cause.
        resume.forget_passes(name)
    if os.environ.get("ALKSTORE_TEST_RETRY") == "off":
        return status
    failed = cases(first, "failure") | cases(first, "error")
    if not 0 < len(failed) <= MOST_RETRIES:
        return status
    again = [*command, "-n0", "--last-failed", "-m", "realtime", f"--junitxml={retry}"]
    if subprocess.call(again) == 0 and failed <= cases(retry, ".") - cases(retry, "skipped"):
        return 0
    retry.unlink(missing_ok=True)
    return status


def main() -> int:
    """Run every suite; fail if any run fails or if no test was selected at all."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("name")
    only = parser.add_mutually_exclusive_group()
    only.add_argument("--alone", action="store_true", help="run the tests marked `alone`")
    only.add_argument("--marked", metavar="MARKER", help="run only the tests with this marker")
    only.add_argument("--mentioning", metavar="TEXT", help="collect only files with this text")
    tier = os.environ.get("ALKSTORE_TEST_TIER", "quick")
    parser.add_argument("--tier", choices=TIERS, default=tier, help="ignore the tier of `make`")
    parser.add_argument("paths", nargs="+", type=Path)
    split = sys.argv.index("--")
    options = parser.parse_args(sys.argv[1:split])
    marks, text = selection(options)
    # Each further process collects the tests again, which a quick run does not make up for.
    processes = 0 if options.alone or options.tier == "quick" else 2
    statuses = set()
    suites: dict[Path, list[Path]] = {}
    for path in options.paths:
        suites.setdefault(suite_of(ROOT / path), []).extend(select(ROOT / path, text))
    for suite, tests in suites.items():
        if not tests:
            continue
        part = suite.parent.name if suite.name == "tests" else suite.name
        name = f"{options.name}-{part}" if len(suites) > 1 else options.name
        command = [
            *(sys.executable, "-m", "pytest", "-q", "-m", marks),
            *(f"-n{processes}", "--dist=worksteal"),
            *("-o", f"pythonpath={ROOT / '.ci'}"),
            *(word for plugin in PLUGINS for word in ("-p", plugin)),
            f"--config-file={ROOT / 'pyproject.toml'}",
            f"--rootdir={ROOT}",
            *tests,
            *sys.argv[split + 1 :],
        ]
        os.environ["TESTS_LAZY_GC"] = "" if options.alone or suite in CHECK_EXITS else "1"
        statuses.add(run(command, name))
    if options.tier == "release":
        statuses.add(0)  # Not every suite has repeats.
    return 0 if statuses - {NONE_SELECTED} == {0} else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("Interrupted")
