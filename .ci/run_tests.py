"""Run pytest for one tox environment, once per path: the packages' `conftest` modules clash.

    python .ci/run_tests.py NAME [options] PATH... -- [pytest options]

Each run writes a JUnit file to `.tox/results/` for `.ci/total.py`.

Environments run in parallel, which can starve a test of a real process or timeout. A few failed
tests are therefore run once more, and the summary names those that passed only then. Set
ALKSTORE_TEST_RETRY=off to fail on them.
"""

import argparse
import os
import re
import subprocess
import sys
from pathlib import Path

from total import RESULTS, counts
from wheelhouse import ROOT

NONE_SELECTED = 5
MOST_RETRIES = 3
# These environments repeat tests on another interpreter or with other dependencies.
REPEATS = re.compile(r"-py3|lowest|sqlalchemy20")


def select(path: Path, pattern: str | None) -> list[Path]:
    """Return the test files whose name or text matches; collecting the others takes seconds."""
    if pattern is None:
        return [path]
    files = sorted(path.rglob("test_*.py"))
    return [f for f in files if re.search(pattern, f"{f.name}\n{f.read_text(encoding='utf-8')}")]


def run(command: list[str | Path], name: str) -> int:
    """Run pytest, retry a few failures once, and return the exit status."""
    command = [*command, "-o", f"cache_dir={RESULTS / name}.cache"]
    first, retry = RESULTS / f"{name}.xml", RESULTS / f"{name}.retry"
    retry.unlink(missing_ok=True)
    status = subprocess.call([*command, "--cache-clear", f"--junitxml={first}"])
    if status != 1 or os.environ.get("ALKSTORE_TEST_RETRY") == "off":
        return status
    if not 0 < counts(first)[1] <= MOST_RETRIES:
        return status
    if subprocess.call([*command, "-n0", "--last-failed", f"--junitxml={retry}"]):
        retry.unlink(missing_ok=True)
        return status
    return 0


def main() -> int:
    """Run every path; fail if any run fails or if no test was selected at all."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("name")
    only = parser.add_mutually_exclusive_group()
    only.add_argument("--alone", action="store_true", help="run the tests marked `alone`")
    only.add_argument("--matching", metavar="REGEX", help="run only the files that match")
    parser.add_argument("paths", nargs="+", type=Path)
    split = sys.argv.index("--")
    options = parser.parse_args(sys.argv[1:split])
    marks = "alone" if options.alone else "not alone"
    if REPEATS.search(options.name):
        marks += " and not once and not slow"
    pattern = options.matching
    if options.alone:
        pattern = r"mark\.alone"
    elif options.name.endswith("-slow"):
        marks, pattern = f"{marks} and slow", r"mark\.slow"
    elif pattern is None and not REPEATS.search(options.name):
        marks += " and not slow"
    statuses = set()
    for path in options.paths:
        tests = select(ROOT / path, pattern)
        if not tests:
            continue
        part = path.stem if path.suffix else path.parent.name
        name = f"{options.name}-{part}" if len(options.paths) > 1 else options.name
        command = [
            *(sys.executable, "-m", "pytest", "-q", "-m", marks),
            *(() if options.alone else ("-n2", "--dist=worksteal")),
            f"--config-file={ROOT / 'pyproject.toml'}",
            f"--rootdir={ROOT}",
            *tests,
            *sys.argv[split + 1 :],
        ]
        statuses.add(run(command, name))
    return 0 if statuses - {NONE_SELECTED} == {0} else 1


if __name__ == "__main__":
    sys.exit(main())
