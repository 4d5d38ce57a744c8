"""Summarize the JUnit files and tox results in `.tox/results/`.

Prints the slowest tests, the counts, the output of failed environments, what was left out and how
to include it, and finally `N passed, N failed`. Exits with 1 if anything failed or nothing ran.
"""

import json
import sys
from collections import Counter, defaultdict
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

RESULTS = Path(__file__).resolve().parent.parent / ".tox/results"
LINES = 15
SLOWEST = 25


def counts(path: Path) -> tuple[int, int, int]:
    """Return passed, failed and skipped counts of one environment. Errors are failures."""
    passed = failed = skipped = 0
    for suite in ET.parse(path).getroot().iter("testsuite"):  # noqa: S314 - our own pytest wrote it
        bad = int(suite.get("failures", 0)) + int(suite.get("errors", 0))
        out = int(suite.get("skipped", 0))
        passed += int(suite.get("tests", 0)) - bad - out
        failed += bad
        skipped += out
    if path.with_suffix(".retry").exists():
        return passed + failed, 0, skipped
    return passed, failed, skipped


def environments() -> dict[str, Any]:
    """Return what tox has reported about each environment."""
    found = {}
    for path in sorted(RESULTS.glob("*.json")):
        found |= json.loads(path.read_bytes())["testenvs"]
    return found


def print_slowest() -> None:
    """List the test functions that took longest, with their cases and fixtures."""
    times = defaultdict(list)
    for path in RESULTS.glob("*.xml"):
        for case in ET.parse(path).iter("testcase"):  # noqa: S314 - our own pytest wrote it
            module = case.get("classname", "").rpartition(".tests.")[2]
            function = case.get("name", "").partition("[")[0]
            times[f"{path.stem}: {module}.{function}"].append(float(case.get("time", 0)))
    ranked = sorted(times.items(), key=lambda item: -sum(item[1]))[:SLOWEST]
    lines = [f"{sum(each):7.1f} s {len(each):4} cases  {name}" for name, each in ranked]
    if lines:
        print("Slowest tests:", *lines, sep="\n")


def retried() -> list[str]:
    """Name the tests that passed only on their retry."""
    return [
        f"{path.stem} {case.get('name')}"
        for path in sorted(RESULTS.glob("*.retry"))
        for case in ET.parse(path).iter("testcase")  # noqa: S314 - our own pytest wrote it
    ]


def measurements() -> list[str]:
    """Return what tests have passed to `record_testsuite_property` under the name "measured"."""
    return [
        f"Measured in {path.stem}: {each.get('value')}"
        for path in sorted(RESULTS.glob("*.xml"))
        for each in ET.parse(path).iterfind(".//property[@name='measured']")  # noqa: S314 - our own pytest wrote it
    ]


def left_out(environments: dict[str, Any]) -> list[str]:
    """Describe the skipped tests, databases and environments."""
    reasons = Counter(
        skip.get("message")
        for path in RESULTS.glob("*.xml")
        for skip in ET.parse(path).iter("skipped")  # noqa: S314 - our own pytest wrote it
    )
    lines = [f"{reason} ({count} tests)" for reason, count in sorted(reasons.items())]
    lines += [path.read_text().strip() for path in sorted(RESULTS.glob("*.missing"))]
    return lines + [
        f"{name}: put its Python version on PATH to include it (see `make pythons`)"
        for name, environment in environments.items()
        if environment.get("result", {}).get("skipped")
    ]


def remarks(environments: dict[str, Any]) -> list[str]:
    """Describe what was measured and what was left out."""
    return [*measurements(), *(f"Left out: {line}" for line in left_out(environments))]


def print_failures(legs: dict[str, Any]) -> bool:
    """Print the last lines of each failed command, and return whether an environment has failed."""
    broken = [name for name, leg in legs.items() if not leg.get("result", {}).get("success", True)]
    for name in broken:
        print(f"{name:32} FAILED")
        for command in legs[name].get("test", []):
            if command["retcode"]:
                for line in (command["output"] + command["err"]).splitlines()[-LINES:]:
                    print(f"    {line}")
    return bool(broken)


def main() -> int:
    """Print one line per tox environment, then the total."""
    print_slowest()
    legs = {path.stem: counts(path) for path in sorted(RESULTS.glob("*.xml"))}
    for name, (passed, failed, skipped) in legs.items():
        if passed or failed or skipped:
            print(f"{name:32} {passed:6} passed {failed:4} failed {skipped:4} skipped")
    reported = environments()
    broken = print_failures(reported)
    for name in retried():
        print(f"FLAKY, passed only on retry: {name}")
    for line in remarks(reported):
        print(line)
    passed, failed, skipped = (
        (sum(c) for c in zip(*legs.values(), strict=True)) if legs else (0, 0, 0)
    )
    is_empty = bool(legs) and not (passed or failed or skipped)
    if is_empty:
        print("No test was selected. `slow` ones need `make test-all`, and `make test-release`")
        print("runs only a suite's repeats.")
    print(f"{passed} passed, {failed} failed" + (f", {skipped} skipped" if skipped else ""))
    return 1 if failed or broken or is_empty or not (passed or reported) else 0


if __name__ == "__main__":
    sys.exit(main())
