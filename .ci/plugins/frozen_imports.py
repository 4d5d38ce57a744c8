"""A pytest plugin that keeps the garbage collector from scanning modules and collected tests.

With thousands of tests, those scans take up to a third of a run's CPU time. Objects that the tests
create are collected as usual.
"""

import gc


def pytest_collection_finish() -> None:
    """Exempt everything that exists before the first test from later collections."""
    gc.collect()
    gc.freeze()
