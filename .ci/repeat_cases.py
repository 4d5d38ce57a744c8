"""A pytest plugin that gives every suite the marker `repeat_on(REGEX)`."""

import re

import pytest


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark the cases whose id matches as a `repeat`."""
    for item in items:
        for cases in item.iter_markers("repeat_on"):
            if hasattr(item, "callspec") and re.search(cases.args[0], item.callspec.id):
                item.add_marker("repeat")
