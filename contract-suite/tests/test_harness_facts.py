"""The suite checks the facts that a harness declares about its engine."""

import pytest
from attrs import evolve

from alkstore_contract._runner.execute import run
from alkstore_contract.properties import manifest
from alkstore_mem.contract import MemHarness


class Liar(MemHarness):
    """A harness that wrongly declares the memory engine durable."""

    facts = evolve(MemHarness.facts, durability="durable")


@pytest.mark.slow
def test_a_false_durability_claim_fails():
    """The memory engine's test harness falsely declares that data survives a killed process. The
    contract property `durability.killed` then fails, although it passes with the honest harness.
    """
    killed = manifest()["durability.killed"]
    assert run(MemHarness(), killed).error is None
    assert run(Liar(), killed).error is not None
