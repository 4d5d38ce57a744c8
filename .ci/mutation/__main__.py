"""Plant random one-line bugs in a copy of the source, and report those that no test catches.

    .venv/bin/tox run -e mutation -- --seed 1 --size 50
    .venv/bin/python .ci/mutation --since HEAD~5 --tests packages/core/tests/cli
    .venv/bin/python .ci/mutation --work /tmp/mutation alkstore_core/support/sizes.py:25:1

mutmut supplies the changes. Its own runner cannot run several suites, and skips properties and
other decorated functions. The run fails if the tests catch less than the share `--at-least`.
"""

import argparse
import compileall
import contextlib
import itertools
import os
import re
import secrets
import shutil
import sys
import tempfile
from pathlib import Path

import mutants
from changed import SOURCES, lines_since
from covering import Covering
from suites import ROOT, Suite

QUICK = "not (alone or repeat or slow)"
SLOW = "slow and not (alone or repeat)"
BOTH = "not (alone or repeat)"
FEATURES = (
    "consumers fleet limits schedules shards store supervisor tasks testing transactions worker "
    "workflows"
)
# The tests of the areas: each suite's folder, markers and paths.
# Most tests of joining need a driver, and are slow.
SUITES = [
    ("core/tests", QUICK, "consumers sql store sync tasks worker"),
    ("core/tests/integration", QUICK, FEATURES),
    ("core/tests/integration", SLOW, "*/test_joined* **/test_*drivers.py */test_shard_workers.py"),
    ("mem/tests", QUICK, "test_drain* test_task* test_workflow*"),
    ("postgres/tests", BOTH, "test_join* test_*_url* test_*_routes.py test_*_tls.py *standby.py"),
    ("sqlite/tests", BOTH, "test_join* test_urls.py test_prepare* test_file* test_batching_w*"),
]
# The suite that a test's path belongs to.
SUITE = re.compile(r".*/tests(/(browser|compat|integration|windows)\b)?")


def copy_source(source: Path) -> None:
    """Copy the packages, and make every process that we start import the copy."""
    shutil.rmtree(source, ignore_errors=True)
    for package in mutants.matching(ROOT, SOURCES):
        ignored = shutil.ignore_patterns("__pycache__")
        shutil.copytree(package, source, ignore=ignored, dirs_exist_ok=True)
    sys.path.insert(0, str(source))
    # Bytecode of one mutant could pass for that of the next, if their size and second are equal.
    os.environ.update(PYTHONPATH=str(source), PYTHONDONTWRITEBYTECODE="1")


def choose_mutants(
    source: Path, options: argparse.Namespace
) -> tuple[list[mutants.Mutant], set[Path]]:
    """Return the mutants to try, and the files that they were chosen from."""
    if options.names:
        chosen = [mutants.named(source, name) for name in options.names]
        return chosen, {mutant.path for mutant in chosen}
    if options.since or options.files:
        pool = mutants.files(source, options.files or ["*"])
        if options.since:
            changed = lines_since(ROOT, options.since)
            pool = {source / file: changed[file] for file in changed if source / file in pool}
            if not pool:
                sys.exit(f"No line of the selected source is new or changed since {options.since}.")
        pools = {f"{len(pool)} files": pool}
    else:
        pools = {area: mutants.files(source, paths) for area, paths in mutants.AREAS.items()}
    print(f"Seed {options.seed}")
    if not (chosen := mutants.sample(source, pools, options.seed, options.size)):
        sys.exit("The selected lines have no mutants. Only code inside functions is mutated.")
    return chosen, set().union(*pools.values())


def choose_tests(
    source: Path, files: set[Path], options: argparse.Namespace
) -> list[tuple[str, list[Path]]]:
    """Return the markers and paths of each suite that tests the mutated files."""
    if options.tests:
        by_suite = {}
        for path in mutants.matching(ROOT, options.tests):
            if not (suite := SUITE.match(str(path.relative_to(ROOT)))):
                sys.exit(f"--tests needs paths in a package's `tests` folder, not {path}.")
            by_suite.setdefault(suite[0], []).append(path)
        return [(options.markers, paths) for paths in by_suite.values()]
    of_areas = [
        (marks, mutants.matching(ROOT / "packages" / folder, patterns.split()))
        for folder, marks, patterns in SUITES
    ]
    if not (options.names or options.since or options.files):
        return of_areas
    packages = {path.relative_to(source).parts[0] for path in files}
    sources = mutants.matching(ROOT, SOURCES)
    folders = [src.with_name("tests") for src in sources for p in packages if (src / p).exists()]
    if "alkstore_core" in packages:
        folders.append(ROOT / "packages/core/tests/integration")
    elif files.isdisjoint(mutants.files(source, itertools.chain(*mutants.AREAS.values()))):
        of_areas = []
    return [(options.markers, [folder]) for folder in folders] + of_areas


def start(marks: str, paths: list[Path]) -> Suite:
    """Collect the tests of one suite."""
    options = ["-q", "--tb=line", "-m", marks, f"--config-file={ROOT / 'pyproject.toml'}"]
    plugins = ["-o", f"pythonpath={ROOT / '.ci'}", "-p", "frozen_heap", "-p", "repeat_cases"]
    # The tox environment does not install the fuzzer.
    return Suite([*options, *plugins, "--ignore-glob=*/test_fuzz.py", *map(str, paths)])


def catcher(
    mutant: mutants.Mutant, tests: list[str], suite: Suite, seconds: dict[str, float]
) -> str | None:
    """Return the first test that fails or hangs because of the mutant."""
    while tests:
        limits = {test: 3 + 3 * seconds[test] for test in tests}
        passed = len(suite.run(limits, mutant))
        if passed == len(tests):
            break
        failed, *tests = tests[passed:]
        # A busy machine fails tests too, so it must pass without the mutant and then fail again.
        alone = {failed: limits[failed]}
        if suite.run(alone) and not suite.run(alone, mutant):
            return failed
    return None


def is_caught(
    mutant: mutants.Mutant, suites: list[Suite], covering: Covering, budget: float
) -> bool:
    """Run the most promising tests that fit in the budget of seconds, and print the outcome."""
    ranked = covering.ranked(mutant)
    spent = itertools.accumulate((covering.seconds[test] for test in ranked), initial=0)
    chosen = [test for test, before in zip(ranked, spent, strict=False) if before < budget]
    by_suite = {}
    for test in chosen:
        by_suite.setdefault(next(s for s in suites if test in s.tests), []).append(test)
    for suite, tests in by_suite.items():
        if test := catcher(mutant, tests, suite, covering.seconds):
            print(f"caught   {mutant.name} by {test}")
            return True
    print(f"SURVIVED {mutant.name}, in {len(chosen)} of the {len(ranked)} tests that run it")
    print(*mutant.diff(), sep="\n")
    return False


def main() -> int:
    """Try a sample of mutants, or the named ones."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("names", nargs="*", help="mutants to try instead of a sample")
    parser.add_argument("--since", metavar="COMMIT", help="mutate only lines changed since then")
    parser.add_argument("--files", nargs="+", metavar="GLOB", help="to mutate, relative to `src`")
    parser.add_argument("--tests", nargs="+", metavar="GLOB", help="relative to the repository")
    parser.add_argument("--markers", default=QUICK, help="of the tests, as for `pytest -m`")
    parser.add_argument("--seed", type=int, default=secrets.randbelow(10**6))
    parser.add_argument("--size", type=int, default=200, help="the number of mutants")
    parser.add_argument("--seconds", type=float, default=30, help="of tests for each mutant")
    parser.add_argument("--at-least", type=float, default=0, metavar="SHARE")
    parser.add_argument("--work", type=Path, help="a folder that keeps the coverage")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        work = Path(options.work or stack.enter_context(tempfile.TemporaryDirectory())).resolve()
        source = work / "mutated-source"
        copy_source(source)
        chosen, files = choose_mutants(source, options)
        tests = choose_tests(source, {mutant.path for mutant in chosen}, options)
        compileall.compile_dir(source, quiet=1)
        suites = [stack.enter_context(contextlib.closing(start(*suite))) for suite in tests]
        if not any(suite.tests for suite in suites):
            sys.exit(f"No selected test has the markers {options.markers!r}. Change --markers.")
        covering = Covering(source, files, suites)
        caught = sum(is_caught(mutant, suites, covering, options.seconds) for mutant in chosen)
    print(f"The tests caught {caught} of {len(chosen)} mutants.")
    return 0 if caught >= options.at_least * len(chosen) else 1


if __name__ == "__main__":
    sys.exit(main())
