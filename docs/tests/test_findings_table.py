"""The reference lists every finding once, with the severity that the source gives it."""

import ast
import re
from collections import defaultdict

from alkstore_core.fleet._findings import FINDING_LABELS
from wheelhouse import ROOT

PAGE = ROOT / "docs/reference/findings.md"
CREATES_FINDINGS = re.compile(r"Finding\(|\bResult\(")
ENGINE_CODE = re.compile(r'"((?:postgres|sqlite)\.[\w.]+)"')


def rows():
    """Yield each code on the page with its severities, if it has a meaning and a remedy."""
    entry = r"^(`.+`) \((.+)\)\n: \S.+\n\n  \S"
    for codes, severities in re.findall(entry, PAGE.read_text(encoding="utf-8"), re.MULTILINE):
        for code in re.findall(r"`(.+?)`", codes):
            yield code, set(severities.replace("information", "info").split(" or "))


def sources():
    """Return the text of each module that creates findings."""
    texts = (path.read_text(encoding="utf-8") for path in ROOT.glob("packages/*/src/**/*.py"))
    return [text for text in texts if CREATES_FINDINGS.search(text)]


def literal_severities():
    """Return the severities of each code that the source spells out where it creates a finding."""
    found = defaultdict(set)
    nodes = (node for text in sources() for node in ast.walk(ast.parse(text)))
    for call in (node for node in nodes if isinstance(node, ast.Call)):
        name = ast.unparse(call.func)
        if name not in {"Finding", "FleetFinding", "Result", "finding"}:
            continue
        given = {each.arg: each.value for each in call.keywords}
        if name == "Result":
            given |= zip(("code", "severity"), call.args, strict=False)
        if isinstance(code := given.get("code"), ast.Constant):
            severity = ast.unparse(given.get("severity", ast.Constant("warning")))
            found[code.value].update(re.findall(r"'(info|warning|error)'", severity))
    return {code: severities for code, severities in found.items() if severities}


def test_each_finding_has_one_entry():
    """The page has one entry for each code of the status page, `doctor` and the engines."""
    engines = {code for text in sources() for code in ENGINE_CODE.findall(text)}
    # The source names `latency` only where that check passes.
    codes = {*FINDING_LABELS, *literal_severities(), *engines, "latency"}
    assert sorted(code for code, _ in rows()) == sorted(codes)


def test_the_severities_match_the_source():
    """Where the source spells out a finding's code, the page gives it the same severities."""
    expected = literal_severities()
    assert {"queue.failing", "stream.lag", "clock", "sqlite.wal.large"} <= expected.keys()
    assert {code: each for code, each in rows() if code in expected} == expected
