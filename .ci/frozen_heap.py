"""A pytest plugin that keeps imported modules and collected tests out of garbage collection.

They live as long as the process, and each full collection would traverse them again.
"""

import gc


def pytest_collection_finish() -> None:
    """Freeze the objects that exist before the first test."""
    gc.collect()
    gc.freeze()


def pytest_sessionfinish() -> None:
    """Unfreeze before Hypothesis's plugin runs, which looks for objects with `gc.get_referrers`."""
    gc.unfreeze()
