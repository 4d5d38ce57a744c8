"""An engine with only the required methods conforms without tasks, and no other engine does."""

import json
import shutil
import sys
from pathlib import Path

import pytest
from fake_kit import CONTRACT, IDS, SUITE, Place, install_kit

import alkstore_contract
from alkstore_contract import manifest
from alkstore_contract._report.schema import read, seal
from alkstore_contract._report.verify import objections
from alkstore_contract._runner.execute import run
from alkstore_contract._runner.groups import find_groups, lacking
from alkstore_contract.harness import load_harness
from alkstore_core.spi import OPTIONAL_GROUPS, Session

EXAMPLE = Path(__file__).parents[2] / "docs/examples/custom-engine/src"
NEEDING = [id_ for id_, prop in manifest().items() if prop.needs]

RECORDS = '''
@prop("fake.records", decided="Records", needs="tasks")
async def records(case):
    """Records can be read."""
    await (await case.store())._runtime.engine.auto.get_records(["key"])
'''

MINIMAL = """
from alkstore_core.spi import OPTIONAL_GROUPS, Session
from dictstore.harness import DictHarness
from dictstore.session import Primitives

for name in OPTIONAL_GROUPS["tasks"]:
    setattr(Primitives, name, getattr(Session, name))

class Engine(DictHarness, Engine):
    distribution = "fake-engine"
"""


def install_example(place, code=""):
    """Install the example engine without its group "tasks". `code` may change it further."""
    place.engine(MINIMAL + code)
    ignore = shutil.ignore_patterns("__pycache__")
    shutil.copytree(EXAMPLE / "dictstore", place.engine_home / "dictstore", ignore=ignore)
    place.papers()


@pytest.fixture
def place(tmp_path):
    """Return the minimal engine, and a small suite in which one property needs tasks."""
    made = Place(install_kit(tmp_path / "kit", SUITE + RECORDS), tmp_path)
    install_example(made)
    return made


@pytest.fixture
def minimal(monkeypatch):
    """Return the harness of the minimal engine, in this process."""
    monkeypatch.syspath_prepend(EXAMPLE)
    harness = load_harness("dictstore.harness:DictHarness")
    for name in OPTIONAL_GROUPS["tasks"]:
        monkeypatch.setattr(f"dictstore.session.Primitives.{name}", getattr(Session, name))
    return harness


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("runner", ["run", pytest.param("pytest", marks=pytest.mark.repeat)])
def test_the_required_methods_pass_the_real_suite(tmp_path, runner):
    """The example without tasks passes every property that does not need them."""
    real = Path(alkstore_contract.__file__).with_name("suite")
    place = Place(install_kit(tmp_path / "kit", real), tmp_path)
    install_example(place)
    if runner == "pytest":
        assert "held: conforms, without tasks" in place.pytest(check=0)[1]
        return
    outcomes = place.run("--jobs", "2", check=0)[2]["canonical"]["outcomes"]
    expected = dict.fromkeys(manifest(), "held") | dict.fromkeys(NEEDING, "inapplicable")
    assert expected == {id_: outcome["state"] for id_, outcome in outcomes.items()}
    assert "without tasks: verified" in place.cli("verify", "report.json", check=0)[1]


@pytest.mark.slow
def test_a_property_needs_tasks_only_if_it_uses_them(minimal):
    """Each marked property fails without tasks, or uses them only on other kinds of engine."""
    passed = {id_ for id_ in NEEDING if run(minimal, manifest()[id_]).error is None}
    joining = {id_ for id_ in NEEDING if id_.startswith("joins.operations.")}
    assert joining | {"spi.replace_jobs", "spi.waits.busy"} == passed


@pytest.mark.slow
def test_every_output_says_that_the_engine_has_no_tasks(place):
    """The terminal, both reports and `verify` name the group, and all but `verify` the property."""
    _, output, report = place.run("--markdown", "report.md", check=0)
    said = "the engine has no tasks, so 1 properties did not apply"
    assert output.endswith(f"conforms: {said}\n")
    for text in (output, (place.work / "report.md").read_text()):
        assert f"* {said}: fake.records" in text
        assert "inapplicable" in text.lower()
    assert ["tasks"] == report["canonical"]["without"]
    states = {id_: each["state"] for id_, each in report["canonical"]["outcomes"].items()}
    assert dict.fromkeys(IDS, "held") | {"fake.records": "inapplicable"} == states
    verified = place.cli("verify", "report.json", check=0)[1]
    assert f"contract {CONTRACT}, without tasks: verified" in verified


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("-n2",)], ids=["alone", "xdist"])
def test_pytest_says_that_the_engine_has_no_tasks(place, options):
    """The session passes, and its summary names the group and the property."""
    _, output = place.pytest(*options, check=0)
    assert "the engine has no tasks, so 1 properties did not apply: fake.records" in output
    assert "4 of 5 properties held: conforms, without tasks" in output


@pytest.mark.slow
def test_the_other_properties_cannot_be_left_out(place):
    """Lacking tasks excuses no property that does not need them."""
    assert "missing: fake.first" in place.pytest("-k", "not first", check=1)[1]


@pytest.mark.slow
def test_an_engine_with_part_of_the_group_does_not_conform(place):
    """With one of the group's methods, the engine must pass the properties that need the others."""
    install_example(place, "Primitives.promote = lambda *_: None")
    report = place.run(check=1)[2]["canonical"]
    assert ([], "failed") == (report["without"], report["outcomes"]["fake.records"]["state"])
    assert "failed: fake.records" in place.pytest(check=1)[1]


@pytest.mark.slow
def test_processes_must_agree_on_the_missing_group(place):
    """Only the first of two processes finds no tasks, so the run is incomplete."""
    code = """
import os
from dictstore.records import RecordPart
try:
    os.mkdir("first")
except FileExistsError:
    Primitives.get_records = RecordPart.get_records
"""
    install_example(place, code)
    assert "the same facts in all processes" in place.run("--jobs", "2", check=3)[1]


@pytest.mark.slow
def test_a_skip_is_not_excused_if_pytests_harnesses_disagree(place):
    """One test gets a harness whose engine has tasks, so the skipped property is missing."""
    module = """
    import pytest
    from alkstore_contract.conformance import *
    from alkstore_mem import MemStore
    from fake_engine import Engine

    class Full(Engine):
        def store(self, address, clock):
            return MemStore()

    @pytest.fixture
    def alkstore_harness(request):
        return Full() if "first" in request.node.name else Engine()
    """
    place.write("test_contract.py", module)
    assert "missing: fake.records" in place.pytest(check=1)[1]


@pytest.mark.parametrize("session", ["AutoSession", "DictTx"])
@pytest.mark.parametrize("member", [*OPTIONAL_GROUPS["tasks"], "settle", "stores_records"])
async def test_any_part_of_the_group_counts(minimal, monkeypatch, session, member):
    """One method in either kind of session is enough for every property to apply."""
    assert ["tasks"] == lacking("dictstore", await find_groups(minimal))
    monkeypatch.setattr(getattr(sys.modules["dictstore.session"], session), member, lambda *_: None)
    groups = await find_groups(minimal)
    assert ("partial", []) == (groups["tasks"]["implemented"], lacking("dictstore", groups))


@pytest.mark.parametrize("name", ["alkstore-mem", "Alkstore_SQLite", "alkstore-postgres"])
async def test_a_bundled_engine_cannot_lack_tasks(minimal, name):
    """Every property applies to a bundled engine, even if it has lost its tasks."""
    assert [] == lacking(name, await find_groups(minimal))


@pytest.mark.slow
def test_verify_squares_the_missing_group_with_the_outcomes(place):
    """A report is edited and sealed again, so that its `without` and its outcomes disagree."""
    text, path = json.dumps(place.run(check=0)[2]), place.work / "report.json"

    def write(without, states, engine="fake-engine"):
        report = json.loads(text)
        canonical = report["canonical"]
        canonical["without"], canonical["engine"]["name"] = without, engine
        for id_, state in states.items():
            canonical["outcomes"][id_].update(state=state, cases=1)
        path.write_text(json.dumps(report | {"seal": seal(canonical)}))

    for without, states, why in [
        ([], {}, "leaves out properties that apply to the engine: fake.records."),
        (["tasks"], {"fake.first": "inapplicable"}, "apply to the engine: fake.first."),
        (["tasks"], {"fake.records": "held"}, "a group that these need: fake.records."),
        (["tasks"], {"fake.records": "missing"}, "did not hold: fake.records."),
        (["batches", "tasks"], {}, "fake-engine cannot be certified without: batches."),
    ]:
        write(without, states)
        assert why in place.cli("verify", path, check=1)[1]
    write(["tasks"], {}, "alkstore-mem")
    assert "alkstore-mem cannot be certified without: tasks." in objections(read(path))
