"""Check a report against the installed packages, and compare two reports."""

from __future__ import annotations

from importlib.metadata import version
from pathlib import Path
from typing import TYPE_CHECKING, Any

from alkstore_contract._report.digests import (
    CORE,
    DISTRIBUTION,
    REPORT,
    UncertifiableError,
    code_digest,
    contract_of,
    installed,
    report_of,
    unpinned,
)
from alkstore_contract._report.schema import ReportError, read, seal
from alkstore_contract._report.verdict import expectations
from alkstore_contract.properties import may_lack, required_by

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from alkstore_contract._report.schema import Report

Change = tuple[str, str, str]


def find(subject: str) -> Report:
    """Read the report at a path or inside an installed distribution, or raise `ReportError`."""
    path = Path(subject)
    if path.suffix == ".json" or path.is_file():
        return read(path)
    try:
        found = report_of(installed(subject))
    except UncertifiableError as error:
        raise ReportError(f"{error}, and there is no file of that name") from error
    if found is None:
        raise ReportError(f"{subject} is installed without a {REPORT}{_how_to_test(subject)}")
    return read(found)


def objections(report: Report) -> list[str]:
    """Return the reasons why a report does not certify the installed engine, if any."""
    return [
        *_about_itself(report),
        *_about_the_engine(report),
        *_about_core(report),
        *_about_the_suite(report),
        *_about_missing_groups(report),
    ]


def changes(old: Report, new: Report) -> list[Change]:
    """Return `(path, old, new)` for each value that differs in the reports' `canonical` data."""
    before, after = _flat(old.canonical), _flat(new.canonical)
    return [
        (where, before.get(where, "absent"), after.get(where, "absent"))
        for where in sorted(before.keys() | after.keys())
        if before.get(where) != after.get(where)
    ]


def _how_to_test(name: str) -> str:
    engine = installed(name)
    harnesses = engine.entry_points.select(group="alkstore.harnesses").names
    if not harnesses or unpinned(engine):
        return ""
    return (
        f". It is held to version {contract_of(name)} of the suite; "
        f"test it with `alkstore-contract run {min(harnesses)}`"
    )


def _contract(report: Report) -> str:
    return contract_of((report.canonical["engine"] or {}).get("name"))


def _about_itself(report: Report) -> Iterator[str]:
    if seal(report.canonical) != report.seal:
        yield "The report was edited after it was made."
    if report.verdict != "conforms":
        yield f"The report's verdict is {report.verdict}."
    elif wanting := report.in_state("failed", "missing"):
        yield f"The verdict is conforms, but these did not hold: {', '.join(wanting)}."
    elif report.canonical["reasons"]:
        yield f"The verdict is conforms, despite: {'; '.join(report.canonical['reasons'])}."
    if report.canonical["contract"] != _contract(report):
        yield (
            f"The report is for contract {report.canonical['contract']}; "
            f"the installed engine implements contract {_contract(report)}."
        )


def _about_the_engine(report: Report) -> Iterator[str]:
    engine = report.canonical["engine"]
    if engine is None:
        yield "The report names no engine."
        return
    if report.canonical["facts"] is None:
        yield "The report has no facts."
    if engine["digest"] is None:
        yield "The report has no engine digest: the engine was an editable installation."
    try:
        found = installed(engine["name"])
        digest = code_digest(found)
    except UncertifiableError as error:
        yield f"The engine cannot be checked: {error}."
        return
    if found.version != engine["version"]:
        yield (f"The report is for {engine['name']} {engine['version']}, not {found.version}.")
    if engine["digest"] not in (None, digest):
        yield f"The report is for a different build than the installed {engine['name']}."
    doubt = unpinned(found)
    if doubt is not None:
        yield f"The engine does not pin the contract: {doubt}."


def _about_core(report: Report) -> Iterator[str]:
    core = report.canonical["core"]
    # An engine may work with several releases of core, so compare digests only if the installed
    # release is the one in the report.
    if core["digest"] is None or core["version"] != version(CORE):
        return
    try:
        if core["digest"] != code_digest(installed(CORE)):
            yield f"The report was made with a different build of {CORE} {core['version']}."
    except UncertifiableError as error:
        yield f"Core cannot be checked: {error}."


def _about_the_suite(report: Report) -> Iterator[str]:
    suite = report.canonical["suite"]
    if suite["digest"] is None:
        yield "The report has no suite digest: the suite was an editable installation."
    expected = expectations(required_by(_contract(report)))
    outcomes = report.canonical["outcomes"]
    if absent := sorted(expected.keys() - outcomes.keys()):
        yield f"The report lacks properties: {', '.join(absent)}."
    if unknown := sorted(outcomes.keys() - expected.keys()):
        yield f"The report has properties that this suite does not know: {', '.join(unknown)}."
    if suite["version"] != version(DISTRIBUTION):
        return  # Digests cannot be compared across versions of the suite.
    try:
        digest = code_digest(installed(DISTRIBUTION))
    except UncertifiableError as error:
        yield f"The suite cannot be checked: {error}."
        return
    if suite["digest"] not in (None, digest):
        suite_name = f"{DISTRIBUTION} {version(DISTRIBUTION)}"
        yield f"The report was made with another suite than the installed {suite_name}."
    for id_ in sorted(expected.keys() & outcomes.keys()):
        wanted, outcome = expected[id_], outcomes[id_]
        partly = outcome["state"] == "held" and outcome["cases"] != wanted.cases
        if partly or outcome["source"] != wanted.digest:
            yield f"The result of {id_} does not match this suite's property."


def _about_missing_groups(report: Report) -> Iterator[str]:
    without, engine = report.canonical["without"], report.canonical["engine"]
    if engine and (needed := sorted({*without} - may_lack(engine["name"]))):
        yield f"{engine['name']} cannot be certified without: {', '.join(needed)}."
    exempt = {id_ for id_, p in required_by(_contract(report)).items() if p.needs in without}
    omitted = {*report.in_state("inapplicable")}
    if dropped := sorted(omitted - exempt):
        yield f"The report leaves out properties that apply to the engine: {', '.join(dropped)}."
    if tested := sorted(exempt - omitted):
        yield f"The engine is said to lack a group that these need: {', '.join(tested)}."


def _flat(value: Any, where: str = "") -> Mapping[str, str]:
    if isinstance(value, dict) and value:
        found: dict[str, str] = {}
        for key, inner in value.items():
            found |= _flat(inner, f"{where}.{key}" if where else key)
        return found
    return {where: repr(value)}
