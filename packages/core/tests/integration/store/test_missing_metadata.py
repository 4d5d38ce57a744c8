"""The packages can be imported without their metadata, as under PyInstaller."""

import subprocess
import sys

PROGRAM = """
import importlib.metadata

importlib.metadata.Distribution.discover = lambda **_: iter(())
for name in ("core", "localstores", "mem", "postgres", "sqlite"):
    print(importlib.import_module(f"alkstore_{name}").__version__)
"""


def test_the_version_is_unknown_without_metadata():
    """It is still a valid version number."""
    output = subprocess.check_output([sys.executable, "-c", PROGRAM], text=True)

    assert output.split() == ["0+unknown"] * 5
