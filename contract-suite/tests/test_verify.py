"""`alkstore-contract verify` and `diff`: a report is valid only for the code that it tested."""

import json
import shutil

import pytest
from fake_kit import SUITE, install_kit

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
    """`verify` accepts a conforming report that was made on the installed engine."""
    assert "fake-engine 1.0, contract 0.6: verified" in place.cli("verify", report, check=0)[1]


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
    """`verify` exits with 2 for a distribution that has no report or is not installed."""
    assert "without a contract-report.json" in place.cli("verify", "fake-engine", check=2)[1]
    for name in ("fake-nothing", ""):
        assert f"no distribution {name!r}" in place.cli("verify", name, check=2)[1]


def test_a_different_build_is_rejected(place, report):
    """`verify` rejects a report if the engine's code has changed under the same version."""
    place.engine("# changed\n")
    refused(place, "a different build than the installed fake-engine")


def test_a_changed_top_level_module_is_rejected(place):
    """`verify` rejects a report if a module that the engine installs beside its package has
    changed.
    """
    beside = place.engine_home / "fake_beside.py"
    beside.write_text("x = 1\n")
    place.papers()
    place.run(check=0)
    beside.write_text("x = 2\n")
    place.papers()
    refused(place, "a different build than the installed fake-engine")


@pytest.mark.parametrize("how", ["changed", "added", "removed", "bytecode", "link"])
def test_changed_after_installation(place, report, how):
    """`verify` rejects a report if the engine's files were changed, added or removed after
    installation.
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


def test_other_version(place, report):
    """`verify` rejects a report that was made on another version of the engine."""
    (info,) = place.engine_home.glob("*.dist-info")
    shutil.rmtree(info)
    place.papers(version="1.1")
    refused(place, "fake-engine 1.0, not 1.1")


def test_not_installed(place, report):
    """`verify` rejects a report whose engine is not installed."""
    shutil.rmtree(place.engine_home)
    refused(place, "no distribution 'fake-engine' is installed")


def test_editable(place, report):
    """`verify` rejects a report if the engine is now an editable installation."""
    (info,) = place.engine_home.glob("*.dist-info")
    (info / "direct_url.json").write_text('{"url": "file:///x", "dir_info": {"editable": true}}')
    refused(place, "editable installation")


def test_made_on_editable(place):
    """`verify` rejects a report that was made on an editable installation, since it has
    no digest.
    """
    (info,) = place.engine_home.glob("*.dist-info")
    mark = info / "direct_url.json"
    mark.write_text('{"url": "file:///x", "dir_info": {"editable": true}}')
    place.run(check=0)
    mark.unlink()
    refused(place, "has no engine digest")


def test_no_longer_pinned(place, report):
    """`verify` rejects a report if the installed engine no longer pins core's version."""
    place.papers(core="alkstore-core")
    refused(place, "does not pin the contract")


def test_other_contract(place, report):
    """`verify` rejects a report for another contract version than the engine implements."""
    edit(report, lambda r: r["canonical"].update(contract="0.7"))
    _, said = place.cli("verify", report, check=1)
    assert "The report is for contract 0.7; the installed engine implements contract 0.6." in said


def test_other_suite(place, report, tmp_path):
    """`verify` rejects a report that was made by a different build of the suite."""
    place.kit = install_kit(tmp_path / "other", SUITE + "\n# another\n")
    refused(place, "another suite than the installed alkstore-contract")


def test_other_property(place, report, tmp_path):
    """`verify` rejects a report if one of the suite's properties now has different cases."""
    place.kit = install_kit(tmp_path / "other", SUITE.replace("cases=(1, 2, 3)", "cases=(1, 2)"))
    assert "result of fake.second does not match" in place.cli("verify", report, check=1)[1]


def test_missing_property(place, report, tmp_path):
    """`verify` rejects a report that lacks one of the installed suite's properties."""
    more = '\n@prop("fake.new", decided="Names")\nasync def new(case):\n    """It is new."""\n'
    place.kit = install_kit(tmp_path / "other", SUITE + more)
    assert "The report lacks properties: fake.new." in place.cli("verify", report, check=1)[1]


def test_unknown_property(place, report):
    """`verify` rejects a report with a property that the installed suite does not have."""
    wrong = {"state": "held", "cases": 1, "source": "0"}
    edit(report, lambda r: r["canonical"]["outcomes"].update({"fake.gone": wrong}))
    assert "does not know: fake.gone" in place.cli("verify", report, check=1)[1]


def test_not_conforming(place):
    """`verify` rejects a report whose verdict is "incomplete"."""
    place.run("--select", "fake", check=3)
    refused(place, "The report's verdict is incomplete.")


def test_an_edited_verdict_is_rejected(place):
    """The report of a partial run is edited to say "conforms". `verify` rejects it as edited, and
    names the contract property that did not run.
    """
    place.run("--select", "fake", check=3)
    report = place.work / "report.json"
    edit(report, lambda r: r["canonical"].update(verdict="conforms"))
    _, said = place.cli("verify", report, check=1)
    assert "The report was edited after it was made." in said
    assert "verdict is conforms, but these did not hold: other.last" in said


def test_edited_outcomes_are_rejected(place):
    """The report of a partial run is edited to say "conforms", and to show the omitted property as
    passed. `verify` still rejects it, because the report's checksum no longer matches.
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
        ('{"canonical": {"format": 2}}', "format 2"),
        (
            '{"canonical": {"format": 1}}',
            "with \\['canonical'\\] is not an object with canonical, seal, run",
        ),
        ('{"canonical": {"format": 1}, "seal": "", "run": []}', "canonical: an object with"),
    ],
)
def test_a_file_that_is_not_a_report_is_rejected(tmp_path, text, why):
    """`read` raises `ReportError` with a reason for a missing file, bad JSON or another
    structure.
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
def test_a_malformed_report_field_is_named(report, where, value, why):
    """`read` raises a `ReportError` that names a report's invalid field."""

    def break_it(whole):
        part = whole["canonical"]
        for key in where[:-1]:
            part = part[key]
        part[where[-1]] = value

    edit(report, break_it)
    with pytest.raises(ReportError, match=why):
        read(report)


def test_diff_names_the_changed_fields(place, report):
    """`diff` prints nothing for two reports on the same code, and otherwise names each changed
    field.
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
