"""An engine is certified for the oldest contract that its core requirement allows."""

import pytest
from fake_kit import BREAKING, CONTRACT, IDS, MAJOR, NEXT, SUITE, Place, install_kit, record

from alkstore_contract import properties

NEWER = f'''
@prop("fake.newer", decided="Names", since="{NEXT}")
async def newer(case):
    """The engine lacks this feature."""
    expect(False, "not supported")
'''


@pytest.fixture
def place(tmp_path):
    """Return an engine for today's contract, with the next minor release of core and the suite."""
    kit = install_kit(tmp_path / "kit", SUITE + NEWER, f"{NEXT}.0")
    record(tmp_path, "alkstore-core", f"{NEXT}.0").rename(kit / f"alkstore_core-{NEXT}.0.dist-info")
    made = Place(kit, tmp_path)
    made.engine(core=f"alkstore-core>={CONTRACT},<{BREAKING}")
    return made


@pytest.mark.slow
def test_a_new_property_applies_once_the_engine_raises_its_pin(place):
    """A minor release adds a property that the engine fails. The engine conforms and its report
    verifies, until it requires that release.
    """
    _, _, report = place.run(check=0)
    assert IDS == list(report["canonical"]["outcomes"])
    assert f"contract {CONTRACT}: verified" in place.cli("verify", "report.json", check=0)[1]
    place.papers(core=f"alkstore-core>={NEXT},<{BREAKING}")
    assert "fake.newer" in place.cli("verify", "report.json", check=1)[1]
    _, _, report = place.run(check=1)
    assert "failed" == report["canonical"]["outcomes"]["fake.newer"]["state"]


@pytest.mark.slow
def test_pytest_skips_newer_properties(place):
    """Under pytest, the property of the next minor release is skipped, and the engine conforms."""
    _, output = place.pytest("-rs", check=0)
    assert f"needs contract {NEXT}; the engine implements {CONTRACT}" in output
    assert "4 of 4 properties held: conforms" in output


@pytest.mark.slow
def test_pytest_requires_an_unreleased_property(tmp_path):
    """A property is newer than the suite's own version, so it applies to the current engines."""
    place = Place(install_kit(tmp_path / "kit", SUITE + NEWER), tmp_path)
    assert "4 of 5 properties held: does-not-conform" in place.pytest(check=1)[1]


@pytest.mark.slow
def test_a_contract_of_an_earlier_major_version_is_not_certified(place):
    """An engine also allows the previous major version of core. The error says what to do."""
    place.engine(core=f"alkstore-core>={MAJOR - 1},<{BREAKING}")
    assert "no longer certified; port it, and use alkstore-core>=" in place.run(check=1)[1]


@pytest.mark.parametrize(
    ("suite", "contract", "is_required"),
    [((2, 6), "2.6", True), ((2, 6), "2.5", False), ((2, 7), "2.6", False), ((2, 8), "2.7", True)],
)
def test_a_release_exempts_older_engines(suite, contract, is_required, monkeypatch):
    """A property of contract 2.7 applies to the current engines while it is unreleased. Once the
    suite's version is 2.7, it no longer applies to an engine of contract 2.6.
    """
    monkeypatch.setattr(properties, "_RELEASE", suite)
    assert is_required == properties.is_required("2.7", contract)
