"""The suite accepts engines that use the freedoms of the contract."""

from pathlib import Path

import pytest

from alkstore_contract import manifest
from alkstore_contract._runner.execute import run
from alkstore_contract.harness import load_harness

EXAMPLE = Path(__file__).parents[2] / "docs/examples/custom-engine/src"

CONCERNED = {
    "Sparse": ("copy.", "spi.", "streams.", "tasks.", "widths."),
    "Coalescing": ("notify.", "queues.wakes.", "receivers."),
    "Repeating": ("notify.", "queues.wakes.", "receivers.", "streams."),
}


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("concerned", [True, pytest.param(False, marks=pytest.mark.repeat)])
@pytest.mark.parametrize("variant", CONCERNED)
def test_a_variant_of_the_example_passes(variant, concerned, monkeypatch):
    """The example engine is changed in ways that the contract allows, such as gaps in its offsets.
    It passes the properties that the change concerns most, and in a second case all the others.
    """
    monkeypatch.syspath_prepend(EXAMPLE)
    harness = load_harness(f"variants:{variant}")
    chosen = [p for p in manifest().values() if p.id.startswith(CONCERNED[variant]) == concerned]
    assert {} == {p.id: error for p in chosen if (error := run(harness, p).error)}


def test_a_wake_may_arrive_after_that_of_a_later_commit(monkeypatch):
    """A queue's wake is forwarded, so it is delayed twice, and a channel's wake overtakes it."""
    monkeypatch.syspath_prepend(EXAMPLE)
    harness = load_harness("variants:Coalescing")
    harness.delay = 0.1
    assert run(harness, manifest()["receivers.level"]).error is None
