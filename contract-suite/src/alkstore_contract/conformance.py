"""The contract as pytest tests: `from alkstore_contract.conformance import *` in a test module.

There is one test for each property, named after its id. The harness comes from the fixture
`alkstore_harness`, which takes it from `--alkstore-harness` or from the configuration.
"""

from __future__ import annotations

import asyncio
import sys
from typing import TYPE_CHECKING, Any

import pytest
from attrs import asdict

from alkstore_contract._report.digests import contract_of
from alkstore_contract._runner.execute import run
from alkstore_contract._runner.groups import find_groups, lacking
from alkstore_contract._runner.pytest_results import RECORD
from alkstore_contract.properties import manifest, quickest_first, required_by
from alkstore_contract.pytest_plugin import PROPERTY, WATCH

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_contract.harness import Harness
    from alkstore_contract.properties import Property

if sys.flags.optimize:
    raise RuntimeError("the suite cannot run under `python -O`, which disables assertions")

_WITHOUT: dict[type[Harness], list[str]] = {}


def _without(harness: Harness) -> list[str]:
    if type(harness) not in _WITHOUT:
        _WITHOUT[type(harness)] = lacking(harness.distribution, asyncio.run(find_groups(harness)))
    return _WITHOUT[type(harness)]


def _test(prop: Property) -> Callable[..., None]:
    def test(alkstore_harness: Harness, request: pytest.FixtureRequest) -> None:
        if not request.config.pluginmanager.has_plugin(WATCH):
            pytest.fail("the alkstore-contract pytest plugin is disabled", pytrace=False)
        contract = contract_of(alkstore_harness.distribution)
        if prop.id not in required_by(contract):
            pytest.skip(f"needs contract {prop.since}; the engine implements {contract}")
        if prop.needs in (without := _without(alkstore_harness)):
            pytest.skip(f"the engine lacks the optional group {prop.needs!r}")
        outcome = run(alkstore_harness, prop)
        record = {**asdict(outcome), "engine": alkstore_harness.distribution, "without": without}
        request.node.user_properties.append((RECORD, record))
        if outcome.error is not None:
            pytest.fail(f"{prop.id}: {prop.sentence}\n\n{outcome.error}", pytrace=False)

    test.__name__ = test.__qualname__ = f"test_{prop.id.replace('.', '_')}"
    test.__doc__ = f"{prop.sentence} ({prop.id})"
    setattr(test, PROPERTY, prop.id)
    return test


def _tests() -> dict[str, Any]:
    tests: dict[str, Any] = {}
    for prop in quickest_first(manifest().values()):
        test = _test(prop)
        if test.__name__ in tests:
            raise RuntimeError(f"two properties would be the test {test.__name__}")
        tests[test.__name__] = test
    return tests


_TESTS = _tests()
globals().update(_TESTS)
__all__ = list(_TESTS)
