"""Test helpers that run enqueued jobs and check what was sent.

They work on every engine and without pytest. The fixtures are in `alkstore_mem.pytest_plugin`.
"""

from alkstore_mem.testing._assertions import assert_enqueued, assert_published
from alkstore_mem.testing._drain import drain
from alkstore_mem.testing._draining import Handled
from alkstore_mem.testing._eager import eager
from alkstore_mem.testing._matching import ANYTHING

__all__ = ["ANYTHING", "Handled", "assert_enqueued", "assert_published", "drain", "eager"]
