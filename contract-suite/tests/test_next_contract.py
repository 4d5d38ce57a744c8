"""Run the properties of the next contract, which `run` leaves out until the version is raised."""

import pytest

from alkstore_contract import manifest
from alkstore_contract._report.digests import contract_version
from alkstore_contract._runner.execute import run
from alkstore_contract.harness import load_harness
from alkstore_contract.properties import required_by


@pytest.mark.slow
@pytest.mark.parametrize("name", ["mem", "sqlite"])
def test_next_contract(name):
    """The embedded engines pass each property that is newer than their contract."""
    harness, newer = load_harness(name), manifest().keys() - required_by(contract_version())
    outcomes = [run(harness, manifest()[id_]) for id_ in sorted(newer)]
    assert {} == {outcome.id: outcome.error for outcome in outcomes if outcome.error}
