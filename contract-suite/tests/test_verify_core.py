"""A report identifies the core code that the engine ran on."""

import shutil
from importlib.metadata import version
from pathlib import Path

import pytest
from fake_kit import Place, install_kit, record

import alkstore_core

pytestmark = pytest.mark.slow


@pytest.fixture
def place(tmp_path):
    """Return a test installation that has its own copy of core."""
    kit = install_kit(tmp_path / "kit")
    shutil.copytree(Path(alkstore_core.__file__).parent, tmp_path / "core/alkstore_core")
    made = Place(kit, tmp_path)
    install_core(made)
    return made


def install_core(place):
    """Install the copy of core, with a record of its current files."""
    record(place.path / "core", "alkstore-core", version("alkstore-core"))
    shutil.copytree(place.path / "core", place.kit, dirs_exist_ok=True)


def test_different_core_is_rejected(place):
    """After a conformance report is made, alkstore-core is reinstalled with the same version number
    but an extra file. `verify` rejects the report, because core is a different build.
    """
    core = place.run(check=0)[2]["canonical"]["core"]
    assert (version("alkstore-core"), 64) == (core["version"], len(core["digest"]))
    place.cli("verify", "report.json", check=0)
    (place.path / "core/alkstore_core/added.py").write_text("")
    install_core(place)
    assert "different build of alkstore-core" in place.cli("verify", "report.json", check=1)[1]
