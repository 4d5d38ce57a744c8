"""Record which tests run each line, and rank them for a mutant."""

import hashlib
import json
import tempfile
from collections import defaultdict
from pathlib import Path

import coverage
from mutants import Mutant
from suites import ROOT, Suite

# A process that a test starts finds the test's name in its environment.
# The contract suite's tests run copies of it, in folders named `kit` and a number.
SETTINGS = """
[run]
parallel = true
data_file = {folder}/lines
context = ${{MUTATION_TEST}}
concurrency = greenlet,thread
disable_warnings = no-data-collected,trace-changed
include = {files}
[paths]
copies = {source}/alkstore_contract,*/kit*/alkstore_contract
"""
LIMIT_S = 120


class Covering:
    """The duration and the lines of each test that passes without a mutant.

    They are saved in the working folder. A later run there measures only the tests in changed
    files, unless the source has changed or the run needs a file that was not measured.
    """

    def __init__(self, source: Path, files: set[Path], suites: list[Suite]) -> None:
        self._source = source
        path = source.with_suffix(".json")
        saved = json.loads(path.read_text()) if path.exists() else {}
        digest = _digest(source, "**/*.py")
        if saved.get("source") != digest or not files <= set(map(Path, saved["files"])):
            if saved:
                print("Measuring again, because the source or the choice of files has changed.")
            saved = {"source": digest, "files": sorted(map(str, files)), "tests": {}}
        self._files = saved["files"]
        digests = {t: _digest(ROOT, t.partition("::")[0]) for s in suites for t in s.tests}
        known = saved["tests"]
        for suite in suites:
            stale = [t for t in suite.tests if known.get(t, {}).get("digest") != digests[t]]
            print(f"Measuring {len(stale)} of a suite's {len(suite.tests)} tests", flush=True)
            for test in stale:
                known.pop(test, None)
            for test, result in self._measure(suite, stale).items():
                known[test] = result | {"digest": digests[test]}
            path.write_text(json.dumps(saved))
        self.seconds = {t: known[t]["seconds"] for s in suites for t in s.tests if t in known}
        self._tests = defaultdict(lambda: defaultdict(set))
        for test in self.seconds:
            for path, lines in known[test]["lines"].items():
                for line in lines:
                    self._tests[path][line].add(test)

    def ranked(self, mutant: Mutant) -> list[str]:
        """Return the tests that run the changed statement, the most promising first.

        A test is promising if it is quick, and runs nearby lines that few other tests run.
        """
        by_line = self._tests[str(mutant.path)]
        rarity = {test: 0.0 for line in mutant.statement for test in by_line[line]}
        for line, tests in by_line.items():
            for test in tests & rarity.keys():
                rarity[test] += (10 if line in mutant.function else 1) / len(tests)
        return sorted(rarity, key=lambda t: (-rarity[t] / (self.seconds[t] + 0.05), t))

    def _measure(self, suite: Suite, tests: list[str]) -> dict[str, dict]:
        found = {}
        with tempfile.TemporaryDirectory() as folder:
            settings = Path(folder, "settings")
            copies = [path.replace(str(self._source), "*/kit*") for path in self._files]
            paths = ",".join(self._files + copies)
            settings.write_text(SETTINGS.format(folder=folder, files=paths, source=self._source))
            while tests:
                passed = suite.run(dict.fromkeys(tests, LIMIT_S), measure=settings)
                found |= {test: {"seconds": passed[test], "lines": {}} for test in passed}
                if len(passed) < len(tests):
                    print(f"Left out, because it fails without a mutant: {tests[len(passed)]}")
                tests = tests[len(passed) + 1 :]
            measured = coverage.Coverage(config_file=settings)
            measured.combine()
            data = measured.get_data()
            for path in data.measured_files():
                for line, contexts in data.contexts_by_lineno(path).items():
                    for test in found.keys() & contexts:
                        found[test]["lines"].setdefault(path, []).append(line)
        return found


def _digest(root: Path, pattern: str) -> str:
    files = sorted(root.glob(pattern))
    return hashlib.sha256(b"".join(bytes(path) + path.read_bytes() for path in files)).hexdigest()
