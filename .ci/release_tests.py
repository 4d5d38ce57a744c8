"""Run the parts of `make test-release` that have yet to pass, and print a table of all parts.

    python .ci/release_tests.py --parts A,B,C --run A,B -- TOX_COMMAND...

A part is a tox environment. The results are kept in `.tox/.release/<fingerprint>`, so that a later
run on the same source leaves out the parts that have passed. In an unfinished part, `resume.py`
leaves out the tests that have passed.
"""

import argparse
import hashlib
import json
import os
import platform
import shutil
import subprocess
import sys
import time
from collections import Counter
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

import progress
import resume
import total
from wheelhouse import ROOT

RECORDS = ROOT / ".tox/.release"
OUTCOMES = ("passed", "failed", "skipped")
ROW = "{:20} {:10} {:>7} {:>7} {:>8} {:>5} {:>8}"


@dataclass
class Part:
    """What the runs of one tox environment on this source have shown."""

    result: str = "not run"
    runs: int = 0
    seconds: float = 0
    summaries: list[str] = field(default_factory=list)
    """The last line of each command that has no log of tests, such as the conformance suite."""

    def add_run(self, environment: dict[str, Any]) -> None:
        """Take in an environment's entry in the result file of tox."""
        result, commands = environment.get("result"), environment.get("test", [])
        if result is None:
            self.result = "unfinished"
        elif result["skipped"]:
            self.result = "left out"
        else:
            self.result = "passed" if result["success"] else "FAILED"
        self.runs += 1
        self.seconds += sum(command["elapsed"] for command in commands)
        self.summaries = [
            command["output"].strip().rpartition("\n")[2]
            for command in commands
            if result
            and not command["run_id"].startswith("commands_pre")
            and not any(Path(word).name == "run_tests.py" for word in command["command"])
        ]


class Records:
    """The results of all runs on one source."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._path = folder / "parts.json"
        folder.mkdir(parents=True, exist_ok=True)
        saved = json.loads(self._path.read_bytes()) if self._path.exists() else {}
        self._parts = {name: Part(**fields) for name, fields in saved.get("parts", {}).items()}
        self.remarks: list[str] = saved.get("remarks", [])
        self.seconds: float = saved.get("seconds", 0)
        """The time of all runs. Parts overlap, so it is less than the sum of theirs."""

    def part(self, name: str) -> Part:
        """Return a part, also if it has never run."""
        return self._parts.setdefault(name, Part())

    def add_run(self, seconds: float) -> None:
        """Save the results that tox has left in `.tox/results`."""
        environments = total.environments()
        for name, environment in environments.items():
            # An interrupted run also lists the environments that it has not started.
            if environment.keys() & {"test", "result"}:
                self.part(name).add_run(environment)
        self.remarks = list(dict.fromkeys([*self.remarks, *total.remarks(environments)]))
        self.seconds += seconds
        parts = {name: asdict(part) for name, part in self._parts.items()}
        saved = {"parts": parts, "remarks": self.remarks, "seconds": self.seconds}
        self._path.write_text(json.dumps(saved, indent=1))

    def tests(self, name: str) -> list[tuple[str, list[str]]]:
        """Return each test that a part has run, with its outcomes."""
        logs = sorted(self.folder.glob(f"{name}/*.log"))
        return [test for log in logs for test in resume.read_log(log).items()]


def fingerprint() -> str:
    """Hash what a result depends on: the files, the Python version and the tests' settings."""

    def files(*options: str) -> list[str]:
        listed = subprocess.check_output(["git", "ls-files", "-z", *options], cwd=ROOT)  # noqa: S607
        return os.fsdecode(listed).split("\0")

    # A new file at the top level is no source, and may well be the output of this run.
    untracked = [name for name in files("--others", "--exclude-standard") if "/" in name]
    settings = sorted(item for item in os.environ.items() if item[0].startswith("ALKSTORE_TEST_"))
    digest = hashlib.sha256(repr((platform.python_version(), settings)).encode())
    for name in sorted([*files("--cached"), *untracked]):
        if (ROOT / name).is_file():
            digest.update(os.fsencode(name) + hashlib.sha256((ROOT / name).read_bytes()).digest())
    return digest.hexdigest()[:16]


def print_table(records: Records, names: list[str]) -> None:
    """Print each part with the latest outcomes of its tests, and the totals."""
    lines = [ROW.format("Part", "Result", "Passed", "Failed", "Skipped", "Runs", "Minutes")]
    totals = Counter[str]()
    for name in names:
        part, tests = records.part(name), records.tests(name)
        counts = Counter(outcomes[-1] for _, outcomes in tests)
        totals += counts
        # A killed run has recorded its tests, but not the part.
        result = "unfinished" if tests and not part.runs else part.result
        cells = (counts[outcome] if tests else "" for outcome in OUTCOMES)
        lines.append(ROW.format(name, result, *cells, part.runs, f"{part.seconds / 60:.1f}"))
        lines += [f"    {summary}" for summary in part.summaries]
        for test, outcomes in tests:
            if outcomes[-1] == "passed" and "failed" in outcomes:
                print(f"FLAKY, has also failed on this source: {name} {test}")
    passed = sum(records.part(name).result == "passed" for name in names)
    cells, minutes = (totals[outcome] for outcome in OUTCOMES), f"{records.seconds / 60:.1f}"
    lines.append(ROW.format("All", f"{passed} of {len(names)}", *cells, "", minutes))
    print(*records.remarks, *lines, sep="\n")


def main(arguments: list[str]) -> int:
    """Run the selected parts that have not passed, and succeed if none of them fails."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--parts", required=True, help="all parts, for the table")
    parser.add_argument("--run", required=True, help="the selected parts")
    parser.add_argument("command", nargs="+", help="tox, without its environments")
    options = parser.parse_args(arguments)
    selected, source = options.run.split(","), fingerprint()
    records = Records(RECORDS / source)
    if pending := [name for name in selected if records.part(name).result != "passed"]:
        command, began = [*options.command, "-e", ",".join(pending)], time.monotonic()
        progress.run(command, os.environ | {resume.VARIABLE: str(records.folder)})
        total.print_slowest()
        total.print_failures(total.environments())
        if fingerprint() != source:
            shutil.rmtree(records.folder)
            print("The source has changed during this run, so its results were discarded.")
            return 1
        records.add_run(time.monotonic() - began)
    print_table(records, options.parts.split(","))
    print(f"To run the passed tests again, delete {records.folder.relative_to(ROOT)}")
    results = {records.part(name).result for name in selected}
    return 0 if results <= {"passed", "left out"} else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
