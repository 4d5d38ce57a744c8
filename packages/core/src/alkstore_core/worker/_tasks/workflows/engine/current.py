"""Where in a workflow the current code runs."""

from __future__ import annotations

import itertools
from contextvars import ContextVar
from typing import Any, Final

inside: Final[ContextVar[Any]] = ContextVar("alkstore_checkpoint", default=None)
"""The `Checkpoint` or `ForkBranch` in which the current code runs, or `None` outside both."""
tick: Final = itertools.count(1).__next__
"""Returns a larger number on each call, to compare the order of events in this process."""
