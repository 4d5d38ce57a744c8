"""Fixtures that install a small conformance suite and a fake engine, which tests may change."""

import pytest
from fake_kit import Place, install_kit


@pytest.fixture(scope="session")
def kit(tmp_path_factory):
    """Return the directory in which the small suite is installed. Tests must not change it."""
    return install_kit(tmp_path_factory.mktemp("kit"))


@pytest.fixture
def place(kit, tmp_path):
    """Return a working directory with its own installed fake engine."""
    return Place(kit, tmp_path)
