"""Freezing the heap does not change what a test can see."""

import gc
import subprocess
import sys
from pathlib import Path

import pytest

PROGRAM = """
import gc, frozen_heap
holder = [[]]
frozen_heap.pytest_configure()
frozen_heap.pytest_collection_finish()
assert any(found is holder for found in gc.{search})
"""


@pytest.mark.parametrize("search", ["get_objects()", "get_referrers(holder[0])"])
def test_searches_find_objects_from_before_the_freeze(search):
    """The `frozen_heap` pytest plugin calls `gc.freeze`, which normally hides existing objects from
    `gc.get_objects` and `gc.get_referrers`. With the plugin, both functions still find an object
    that was created before the freeze.
    """
    command = [sys.executable, "-c", PROGRAM.format(search=search)]
    subprocess.run(command, cwd=Path(__file__).parents[1], check=True)


def test_the_collector_is_on_during_tests():
    """Under `make`, the plugin pauses the collector only until the tests are collected."""
    assert gc.isenabled()
