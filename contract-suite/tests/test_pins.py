"""An engine's requirement on core decides which contract it is held to."""

from types import SimpleNamespace

import pytest

from alkstore_contract._report import digests


@pytest.fixture
def engine(core, pin, monkeypatch):
    """Return the metadata of an engine that is installed beside this version of core."""
    found = SimpleNamespace(name="engine", requires=[f"alkstore-core{pin}"])
    installed = {"alkstore-core": SimpleNamespace(version=core), "engine": found}
    monkeypatch.setattr(digests, "distribution", installed.get)
    return found


@pytest.mark.parametrize(
    ("core", "pin", "contract"),
    [
        ("1.0.0", ">=1.0,<2", "1.0"),
        ("1.0.0", "~=1.0", "1.0"),
        ("1.0.0", ">=1.0.0,<1.1", "1.0"),
        ("1.0.0rc1", ">=1.0.0rc1,<2", "1.0"),
        ("1.1.0", ">=1.0,<2", "1.0"),
        ("1.1.0", "~=1.0", "1.0"),
        ("1.1.0", "==1.*", "1.0"),
        ("1.1.0", "~=1.1", "1.1"),
        ("2.0.0", ">=2.0,<3", "2.0"),
        ("2.3.0", "~=2.1", "2.1"),
    ],
)
def test_an_engine_is_held_to_the_oldest_contract_that_it_allows(engine, contract):
    """An engine may also allow the later minor versions of core."""
    assert (None, contract) == (digests.unpinned(engine), digests.contract_of("engine"))


@pytest.mark.parametrize(
    ("core", "pin", "advice"),
    [
        ("1.0.0", ">=1.0", ">=1.0.0,<2"),
        ("1.0.0", ">=1.0,<2.1", ">=1.0.0,<2"),
        ("1.0.0", ">=1.0,!=2.*", ">=1.0.0,<2"),
        ("1.0.0", "<2", ">=1.0.0,<2"),
        ("1.0.0", "~=1.1", ">=1.0.0,<2"),
        ("1.0.0rc1", "~=1.0", ">=1.0.0rc1,<2"),
        ("2.0.0", ">=1.0,<2", ">=2.0.0,<3"),
        ("2.0.0", ">=1.0,<3", ">=2.0.0,<3"),
    ],
)
def test_an_engine_cannot_allow_a_version_that_may_break_it(engine, advice):
    """An open, too old or too new requirement is rejected. The error has one that is accepted."""
    assert digests.unpinned(engine).endswith(f"use alkstore-core{advice}")
    engine.requires = [f"alkstore-core{advice}"]
    assert digests.unpinned(engine) is None
