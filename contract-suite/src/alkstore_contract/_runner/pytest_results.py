"""Convert pytest's reports to property outcomes.

A property passes only if two sources agree that it did: the outcome that the suite puts in
`user_properties`, and pytest's result for setup, call and teardown. Neither is enough alone,
because hooks can rewrite reports and a test can be replaced.
"""

from __future__ import annotations

import json
import subprocess
import sys
from typing import TYPE_CHECKING, Any

from attrs import Factory, define, evolve

from alkstore_contract._report.digests import UncertifiableError, contract_of, installed, unpinned
from alkstore_contract._report.verdict import Expected, judge
from alkstore_contract._runner.execute import Outcome
from alkstore_contract.properties import is_required

if TYPE_CHECKING:
    import pytest

    from alkstore_contract._report.verdict import Verdict

RECORD = "alkstore_record"
_PHASES = {"setup", "call", "teardown"}


@define
class _Node:
    """The reports received so far for one property's test."""

    id: str
    passed: set[str] = Factory(set)
    failed: str | None = None
    lost: str | None = None
    records: list[Outcome] = Factory(list)


class Accounting:
    """Collects the reports of conformance tests. Duplicate reports are harmless."""

    def __init__(self) -> None:
        self._nodes: dict[str, _Node] = {}
        self._engines: set[str] = set()
        self._without: set[tuple[str, ...]] = set()

    def hear(self, report: pytest.TestReport, id_: str) -> None:
        """Record the report of one test phase."""
        node = self._nodes.setdefault(report.nodeid, _Node(id_))
        for key, value in report.user_properties:
            if key == RECORD:
                fields = dict(_object(value))
                self._engines.add(fields.pop("engine"))
                self._without.add(tuple(fields.pop("without")))
                outcome = Outcome(**fields)
                # If a plugin reruns a test, later reports repeat the outcomes of the earlier
                # attempts, so skip duplicates.
                if outcome not in node.records:
                    node.records.append(outcome)
        expected_failure = getattr(report, "wasxfail", None)
        # Typed as `str` because plugins add their own outcomes, such as "rerun".
        said: str = report.outcome
        if said == "passed" and expected_failure is not None:
            node.failed = f"it was expected to fail and passed: {expected_failure}"
        elif said == "passed":
            node.passed.add(report.when)
        elif said == "failed" and report.when == "setup":
            node.lost = f"its set-up failed: {_gist(report)}"
        elif said == "failed":
            node.failed = f"{report.when}: {_gist(report)}"
        elif expected_failure is not None:
            node.lost = f"it was marked as expected to fail: {expected_failure}"
        elif said == "skipped":
            node.lost = f"it was skipped: {_gist(report)}"
        else:
            node.lost = f"pytest reported it as {said}"

    def verdict(self) -> Verdict:
        """Compute the verdict from the collected reports."""
        outcomes: list[Outcome] = []
        lost: dict[str, str] = {}
        for node in self._nodes.values():
            outcomes += [evolve(r, error=r.error or node.failed) for r in node.records]
            if not node.records and node.failed:
                lost[node.id] = f"it left no record: {node.failed}"
            elif node.lost is not None:
                lost[node.id] = node.lost
            elif node.passed != _PHASES and node.failed is None:
                lost[node.id] = f"only its {', '.join(sorted(node.passed))} passed"
            elif not node.records:
                lost[node.id] = "it left no record: the test is not part of the suite"
        contract = contract_of(min(self._engines, default=None))
        # If the tests disagree on what the engine lacks, those that were skipped count as missing.
        without = min(self._without, key=len, default=())
        reasons = self._reasons()
        return judge(_pristine(contract), outcomes, lost=lost, reasons=reasons, without=without)

    def _reasons(self) -> list[str]:
        if len(self._engines) != 1:
            named = ", ".join(sorted(self._engines)) or "none"
            return [f"exactly one engine must be tested; found: {named}"]
        try:
            doubt = unpinned(installed(*self._engines))
        except UncertifiableError as error:
            return [str(error)]
        return [] if doubt is None else [doubt]


def _pristine(contract: str) -> dict[str, Expected]:
    """Return the source digest and case count of each property that `contract` requires.

    They come from a new process, because engine or test code may have patched the suite in this
    one.
    """
    listed = subprocess.run(
        [sys.executable, "-P", "-m", "alkstore_contract.cli", "list", "--json"],
        check=True,
        capture_output=True,
        text=True,
        encoding="utf-8",
    )
    return {
        prop["id"]: Expected(digest=prop["digest"], cases=prop["runs"], needs=prop["needs"])
        for prop in json.loads(listed.stdout)
        if is_required(prop["since"], contract)
    }


def _object(value: Any) -> dict[str, Any]:
    if not isinstance(value, dict):
        raise TypeError(f"a property's record must be an object, not {value!r}")
    return value


def _gist(report: pytest.TestReport) -> str:
    lines = report.longreprtext.strip().splitlines()
    return lines[-1] if lines else ""
