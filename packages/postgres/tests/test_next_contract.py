"""Run the properties of the next contract, which `run` leaves out until the version is raised."""

import pytest

from alkstore_contract import manifest
from alkstore_contract._report.digests import contract_version
from alkstore_contract._runner.execute import run
from alkstore_contract.properties import required_by
from alkstore_postgres.contract import SERVER, PostgresHarness


@pytest.mark.slow
def test_next_contract(postgres_url, monkeypatch):
    """The engine passes each property that is newer than its contract."""
    monkeypatch.setenv(SERVER, postgres_url)
    harness, newer = PostgresHarness(), manifest().keys() - required_by(contract_version())
    outcomes = [run(harness, manifest()[id_]) for id_ in sorted(newer)]
    assert {} == {outcome.id: outcome.error for outcome in outcomes if outcome.error}
