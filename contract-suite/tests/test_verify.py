"""`alkstore-contract verify` and `diff`: a report is valid only for the code that it tested."""

import json
import shutil

import pytest
from fake_kit import CONTRACT, NEXT, SUITE, install_kit

from alkstore_contract._report.schema import ReportError, read

pytestmark = pytest.mark.slow


@pytest.fixture
def report(place):
    """Return the file of a report that conforms."""
    place.run(check=0)
    return place.work / "report.json"


def edit(report, change):
    """Change a report in place, as an editor would."""
    value = json.loads(report.read_text())
    change(value)
    report.write_text(json.dumps(value))


def refused(place, why, subject="report.json"):
    """Run `verify`, and check that it rejects the report for exactly one reason."""
    _, said = place.cli("verify", subject, check=1)
    first, *rest = said.strip().splitlines()
    assert why in first, said
    assert ["refused"] == rest, said


def test_a_matching_report_is_verified(place, report):
    """An engine passes the contract suite, and nothing changes afterwards.
    `alkstore-contract verify` accepts the report of that run.
    """
    _, said = place.cli("verify", report, check=0)
    assert f"fake-engine 1.0, contract {CONTRACT}: verified" in said


def test_a_report_can_ship_inside_the_package(place, report):
    """An engine ships its conformance report inside its own package. `verify` finds and accepts the
    report, because that file does not count towards the hash of the engine's files.
    """
    shutil.copy(report, place.engine_home / "fake_engine/contract-report.json")
    place.papers()
    assert "verified" in place.cli("verify", "fake-engine", check=0)[1]
    again = place.run(check=0)[2]
    assert json.loads(report.read_text())["canonical"] == again["canonical"]


def test_a_missing_report_or_distribution_exits_with_2(place):
    """`alkstore-contract verify` is given a package name instead of a report file. It exits
    with 2 if that package is not installed, or ships no conformance report.
    """
    assert "without a contract-report.json" in place.cli("verify", "fake-engine", check=2)[1]
    for name in ("fake-nothing", ""):
        assert f"no distribution {name!r}" in place.cli("verify", name, check=2)[1]


def test_a_different_build_is_rejected(place, report):
    """After a conformance report is made for an engine, the engine is reinstalled with
    different code but the same version number. `alkstore-contract verify` rejects the report.
    """
    place.engine("# changed\n")
    refused(place, "a different build than the installed fake-engine")


def test_a_changed_top_level_module_is_rejected(place):
    """An engine installs a top-level module beside its package. After a conformance report is
    made, the engine is reinstalled with a change in only that module.
    `alkstore-contract verify` rejects the report.
    """
    beside = place.engine_home / "fake_beside.py"
    beside.write_text("x = 1\n")
    place.papers()
    place.run(check=0)
    beside.write_text("x = 2\n")
    place.papers()
    refused(place, "a different build than the installed fake-engine")


@pytest.mark.parametrize("how", ["changed", "added", "removed", "bytecode", "link"])
def test_files_changed_after_installation_are_rejected(place, report, how):
    """After a conformance report is made for an engine, a file in the engine's installed
    package is edited, added or removed. `alkstore-contract verify` rejects the report.
    """
    package = place.engine_home / "fake_engine"
    if how == "changed":
        with (package / "__init__.py").open("a") as file:
            file.write("# late\n")
    elif how == "added":
        (package / "late.py").write_text("")
    elif how == "bytecode":
        (package / "late.pyc").write_bytes(b"")
    elif how == "link":
        (package / "late").symlink_to(place.work)
    else:
        place.engine("# first\n")
        (package / "more.py").write_text("")
        place.papers()
        place.run(check=0)
        (package / "more.py").unlink()
    said = {"changed": "was changed after", "removed": "is gone"}
    refused(place, said.get(how, "was not installed"))


def test_a_report_for_another_engine_version_is_rejected(place, report):
    """A conformance report is made for version 1.0 of an engine, and then version 1.1 is
    installed. `alkstore-contract verify` rejects the report.
    """
    (info,) = place.engine_home.glob("*.dist-info")
    shutil.rmtree(info)
    place.papers(version="1.1")
    refused(place, "fake-engine 1.0, not 1.1")


def test_a_report_for_an_uninstalled_engine_is_rejected(place, report):
    """After a conformance report is made for an engine, the engine is uninstalled.
    `alkstore-contract verify` rejects the report.
    """
    shutil.rmtree(place.engine_home)
    refused(place, "no distribution 'fake-engine' is installed")


def test_an_engine_that_is_now_editable_is_rejected(place, report):
    """After a conformance report is made for an engine, the engine's installation is changed to
    editable mode. `alkstore-contract verify` rejects the report.
    """
    (info,) = place.engine_home.glob("*.dist-info")
    (info / "direct_url.json").write_text('{"url": "file:///x", "dir_info": {"editable": true}}')
    refused(place, "editable installation")


def test_a_report_made_on_an_editable_engine_is_rejected(place):
    """A conformance report is made while an engine is installed in editable mode. Such a report
    has no hash of the engine's files. `alkstore-contract verify` rejects that report even after
    the engine is installed normally.
    """
    (info,) = place.engine_home.glob("*.dist-info")
    mark = info / "direct_url.json"
    mark.write_text('{"url": "file:///x", "dir_info": {"editable": true}}')
    place.run(check=0)
    mark.unlink()
    refused(place, "has no engine digest")


def test_an_engine_that_no_longer_pins_core_is_rejected(place, report):
    """After a conformance report is made for an engine, the engine's dependency on
    alkstore-core loses its version range. `alkstore-contract verify` rejects the report.
    """
    place.papers(core="alkstore-core")
    refused(place, "does not pin the contract")


def test_a_report_for_another_contract_version_is_rejected(place, report):
    """A conformance report is edited to name a later contract version than the installed engine
    implements. `alkstore-contract verify` rejects the report, and names both versions.
    """
    edit(report, lambda r: r["canonical"].update(contract=NEXT))
    _, said = place.cli("verify", report, check=1)
    assert f"is for contract {NEXT}; the installed engine implements contract {CONTRACT}." in said


def test_a_report_from_another_build_of_the_suite_is_rejected(place, report, tmp_path):
    """After a conformance report is made for an engine, the contract suite is replaced by a
    build with slightly different source code. `alkstore-contract verify` rejects the report.
    """
    place.kit = install_kit(tmp_path / "other", SUITE + "\n# another\n")
    refused(place, "another suite than the installed alkstore-contract")


def test_a_report_is_rejected_if_a_property_has_changed(place, report, tmp_path):
    """After a conformance report is made for an engine, the inputs that one contract property
    is checked with are changed. `alkstore-contract verify` rejects the report, and names that
    property.
    """
    place.kit = install_kit(tmp_path / "other", SUITE.replace("cases=(1, 2, 3)", "cases=(1, 2)"))
    assert "result of fake.second does not match" in place.cli("verify", report, check=1)[1]


def test_a_report_that_lacks_a_property_is_rejected(place, report, tmp_path):
    """After a conformance report is made for an engine, a new property is added to the contract
    suite. `alkstore-contract verify` rejects the report, and names the property that the report
    lacks.
    """
    more = '\n@prop("fake.new", decided="Names")\nasync def new(case):\n    """It is new."""\n'
    place.kit = install_kit(tmp_path / "other", SUITE + more)
    assert "The report lacks properties: fake.new." in place.cli("verify", report, check=1)[1]


def test_a_report_with_an_unknown_property_is_rejected(place, report):
    """A conformance report is edited to include a property that the installed contract suite
    does not have. `alkstore-contract verify` rejects the report, and names that property.
    """
    wrong = {"state": "held", "cases": 1, "source": "0"}
    edit(report, lambda r: r["canonical"]["outcomes"].update({"fake.gone": wrong}))
    assert "does not know: fake.gone" in place.cli("verify", report, check=1)[1]


def test_a_report_of_an_incomplete_run_is_rejected(place):
    """Only part of the contract suite is run, so the resulting report says "incomplete".
    `alkstore-contract verify` rejects the report.
    """
    place.run("--select", "fake", check=3)
    refused(place, "The report's verdict is incomplete.")


def test_a_report_edited_to_say_conforms_is_rejected(place):
    """Only part of the contract suite is run, and the resulting report is edited to say "conforms".
    `alkstore-contract verify` rejects the report as edited, and names the property that did not
    run.
    """
    place.run("--select", "fake", check=3)
    report = place.work / "report.json"
    edit(report, lambda r: r["canonical"].update(verdict="conforms"))
    _, said = place.cli("verify", report, check=1)
    assert "The report was edited after it was made." in said
    assert "verdict is conforms, but these did not hold: other.last" in said


def test_edited_outcomes_are_rejected(place):
    """A run of the contract suite leaves out one property. Its report is then edited to show that
    property as passed, and to say "conforms". `alkstore-contract verify` rejects the report, saying
    that it was edited.
    """
    place.run("--select", "fake", check=3)
    report = place.work / "report.json"

    def beautify(value):
        value["canonical"].update(verdict="conforms", reasons=[])
        value["canonical"]["outcomes"]["other.last"].update(state="held", cases=1)

    edit(report, beautify)
    refused(place, "The report was edited after it was made.")


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("", "cannot be read"),
        ("{", "cannot be read"),
        ("[" * 100_000, "cannot be read"),
        ("[]", "not an alkstore-contract report"),
        ('{"canonical": {}}', "not an alkstore-contract report"),
        ('{"canonical": {"format": 1}}', "format 1.*write a new report"),
        (
            '{"canonical": {"format": 2}}',
            "with \\['canonical'\\] is not an object with canonical, seal, run",
        ),
        ('{"canonical": {"format": 2}, "seal": "", "run": []}', "canonical: an object with"),
    ],
)
def test_a_file_that_is_not_a_report_is_rejected(tmp_path, text, why):
    """`read` loads a conformance report from a file. If the file is missing, is not JSON or
    lacks a report's structure, `read` raises a `ReportError` that gives the reason.
    """
    file = tmp_path / "x.json"
    file.write_text(text)
    with pytest.raises(ReportError, match=why):
        read(file)
    with pytest.raises(ReportError, match="cannot be read"):
        read(tmp_path / "none.json")


@pytest.mark.parametrize(
    ("where", "value", "why"),
    [
        (("verdict",), "perfect", "canonical.verdict: 'perfect' is not conforms or"),
        (("outcomes", "fake.first", "state"), "great", "fake.first.state"),
        (("outcomes", "fake.first", "cases"), "many", "fake.first.cases"),
        (("outcomes",), [], "canonical.outcomes"),
        (("engine", "digest"), 5, "canonical.engine.digest"),
        (("suite",), None, "canonical.suite"),
        (("reasons",), [1], r"canonical.reasons\[0\]"),
        (("facts", "reach"), [], "canonical.facts.reach"),
        (("more",), 1, "canonical: "),
    ],
)
@pytest.mark.repeat_on("where[4-7]")
def test_a_malformed_report_field_is_named(report, where, value, why):
    """One field of a conformance report is given an invalid value. Loading the report with
    `read` raises a `ReportError` that says where the invalid value is.
    """

    def break_it(whole):
        part = whole["canonical"]
        for key in where[:-1]:
            part = part[key]
        part[where[-1]] = value

    edit(report, break_it)
    with pytest.raises(ReportError, match=why):
        read(report)


def test_diff_names_the_changed_fields(place, report):
    """`alkstore-contract diff` compares two conformance reports. It prints nothing if both come
    from the same engine code. If the engine was broken between the two runs, it names the
    fields that changed.
    """
    old = place.work / "old.json"
    shutil.copy(report, old)
    place.run("--jobs", "1", check=0)
    assert (0, "") == place.cli("diff", old, report)
    place.engine("Engine.last = lambda self: 1 / 0")
    place.run(check=1)
    _, said = place.cli("diff", old, report, check=1)
    assert "outcomes.other.last.state: 'held' -> 'failed'" in said
    assert "verdict: 'conforms' -> 'does-not-conform'" in said
    assert "engine.digest: " in said
    place.cli("diff", old, "nothing.json", check=2)
