"""An engine is certified for the oldest contract that its core requirement allows."""

import pytest
from fake_kit import IDS, SUITE, Place, install_kit

from alkstore_contract import properties

NEWER = '''
@prop("fake.newer", decided="Names", since="0.2")
async def newer(case):
    """The engine lacks this feature."""
    expect(False, "not supported")
'''


@pytest.fixture
def place(tmp_path):
    """Return an engine that has every feature of contract 0.1 and none of 0.2."""
    return Place(install_kit(tmp_path / "kit", SUITE + NEWER), tmp_path)


@pytest.mark.parametrize("core", ["alkstore-core>=0.1.0,<0.2", "alkstore-core>=0.1.7,<0.3"])
@pytest.mark.slow
def test_an_engine_that_allows_an_old_core_is_verified_for_the_old_contract(place, core):
    """An engine's dependency range includes alkstore-core 0.1, so the suite tests it against
    version 0.1 of the engine contract only. `alkstore-contract verify` accepts the resulting
    report. After the engine is changed to require a newer core, the same report is rejected.
    """
    place.engine(core=core)
    _, _, report = place.run(check=0)
    assert IDS == list(report["canonical"]["outcomes"])
    assert "contract 0.1: verified" in place.cli("verify", "report.json", check=0)[1]
    place.papers()
    assert "fake.newer" in place.cli("verify", "report.json", check=1)[1]


@pytest.mark.slow
def test_pytest_skips_newer_properties(place):
    """The contract suite is run under pytest on an engine that implements contract version 0.1.
    A property that needs version 0.2 is skipped, and the engine is still reported to conform.
    """
    place.engine(core="alkstore-core>=0.1.0,<0.3")
    _, output = place.pytest("-rs", check=0)
    assert "needs contract 0.2; the engine implements 0.1" in output
    assert "4 of 4 properties held: conforms" in output


@pytest.mark.slow
def test_an_engine_on_the_current_core_must_pass_newer_properties(place):
    """An engine requires the current alkstore-core, but violates a property that version 0.2 of the
    engine contract added. `alkstore-contract run` checks that newer property, and reports it as
    failed.
    """
    _, _, report = place.run(check=1)
    assert "failed" == report["canonical"]["outcomes"]["fake.newer"]["state"]


@pytest.mark.parametrize(
    ("suite", "contract", "is_required"),
    [((0, 6), "0.6", True), ((0, 6), "0.5", False), ((0, 7), "0.6", False), ((0, 7), "0.7", True)],
)
def test_a_release_exempts_older_engines(suite, contract, is_required, monkeypatch):
    """A property of contract 0.7 applies to the current engines while it is unreleased. Once the
    suite's version is 0.7, it no longer applies to an engine of contract 0.6.
    """
    monkeypatch.setattr(properties, "_RELEASE", suite)
    assert is_required == ("tasks.worker" in properties.required_by(contract))
