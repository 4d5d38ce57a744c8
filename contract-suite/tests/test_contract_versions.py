"""An engine is certified for the oldest contract that its core requirement allows."""

import pytest
from fake_kit import IDS, SUITE, Place, install_kit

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
def test_older_contract(place, core):
    """An engine that allows core 0.1 is verified for contract 0.1 only. Its report is rejected once
    the engine requires a newer core.
    """
    place.engine(core=core)
    _, _, report = place.run(check=0)
    assert IDS == list(report["canonical"]["outcomes"])
    assert "contract 0.1: verified" in place.cli("verify", "report.json", check=0)[1]
    place.papers()
    assert "fake.newer" in place.cli("verify", "report.json", check=1)[1]


@pytest.mark.slow
def test_pytest_skips_newer_properties(place):
    """Under pytest, a property newer than the engine's contract is skipped, and the engine
    conforms.
    """
    place.engine(core="alkstore-core>=0.1.0,<0.3")
    _, output = place.pytest("-rs", check=0)
    assert "needs contract 0.2; the engine implements 0.1" in output
    assert "4 of 4 properties held: conforms" in output


@pytest.mark.slow
def test_current_contract(place):
    """An engine that requires the current core fails if it lacks a property added in
    contract 0.2.
    """
    _, _, report = place.run(check=1)
    assert "failed" == report["canonical"]["outcomes"]["fake.newer"]["state"]
